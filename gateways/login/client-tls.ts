// The TLS options with which a backend connects to its server.

import { readFileSync } from 'node:fs'
import type { ConnectionOptions } from 'node:tls'
import type { Config } from '../../shared/config/schema.ts'
import { versionRange } from '../../shared/config/tls-settings.ts'

export function clientTls(
  config: Config,
  prefix: 'auth_http.ssl_options' | 'auth_ldap.ssl_options' | 'auth_oauth2.https',
): ConnectionOptions {
  const read = (file: string): Buffer | undefined => (file === '' ? undefined : readFileSync(file))
  const common = {
    rejectUnauthorized: config[`${prefix}.verify`] === 'verify_peer',
    ca: read(config[`${prefix}.cacertfile`]),
    cert: read(config[`${prefix}.certfile`]),
    key: read(config[`${prefix}.keyfile`]),
  }
  if (prefix === 'auth_oauth2.https') return common
  const servername = config[`${prefix}.sni`]
  return {
    ...common,
    ...versionRange(config[`${prefix}.versions`]),
    ...(servername !== '' && servername !== 'none' && { servername }),
    passphrase: config[`${prefix}.password`],
  }
}
