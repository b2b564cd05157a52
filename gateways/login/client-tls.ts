// The TLS options with which a backend connects to its server. Their files are read again, so a renewed
// certificate needs no restart.

import { readFileSync } from 'node:fs'
import type { ConnectionOptions } from 'node:tls'
import { createSecureContext } from 'node:tls'
import { isDeepStrictEqual } from 'node:util'
import type { Config } from '../../shared/config/schema.ts'
import { versionRange } from '../../shared/config/tls-settings.ts'
import { checkKeyPair, requirePem } from '../../shared/tls-check.ts'

type Prefix = 'auth_http.ssl_options' | 'auth_ldap.ssl_options' | 'auth_oauth2.https'

/** Gives the same object until the files have changed. */
export type CurrentTls = () => ConnectionOptions

/** Files are read at most once a second, however many clients log in. */
const checkMs = 1000

/** Throws if a file cannot be read. If the files become unusable later, the last usable ones stay. */
export function clientTls(config: Config, prefix: Prefix): CurrentTls {
  let current = readOptions(config, prefix)
  let checkedAt = performance.now()
  let problem = ''
  return () => {
    if (performance.now() - checkedAt < checkMs) return current
    checkedAt = performance.now()
    try {
      const options = readOptions(config, prefix)
      if (!isDeepStrictEqual(options, current)) current = checked(options, config, prefix)
      problem = ''
    } catch (error) {
      const { message } = error as Error
      if (message !== problem)
        process.emitWarning(`the files of ${prefix} are unusable, so the old ones stay: ${message}`)
      problem = message
    }
    return current
  }
}

function checked(options: ConnectionOptions, config: Config, prefix: Prefix): ConnectionOptions {
  const { ca, cert, key, passphrase = '' } = options
  const [certFile, keyFile] = [config[`${prefix}.certfile`], config[`${prefix}.keyfile`]]
  if (ca) requirePem(config[`${prefix}.cacertfile`], ca as Buffer, 'CERTIFICATE')
  if (cert && key) checkKeyPair({ certFile, keyFile, passphrase }, cert as Buffer, key as Buffer)
  createSecureContext(options)
  return options
}

function readOptions(config: Config, prefix: Prefix): ConnectionOptions {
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
