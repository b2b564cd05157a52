// The TLS options with which a backend connects to its server.

import { readFileSync } from 'node:fs'
import type { ConnectionOptions } from 'node:tls'
import { createSecureContext } from 'node:tls'
import type { Config } from '../../shared/config/schema.ts'
import { versionRange } from '../../shared/config/tls-settings.ts'
import { checkKeyPair, requirePem } from '../../shared/tls-check.ts'
import { withoutDhe } from '../host/tls/outgoing-tls.ts'
import type { Warn } from './backend.ts'
import { renewedFiles } from './renewed-files.ts'

type Prefix = 'auth_http.ssl_options' | 'auth_ldap.ssl_options' | 'auth_oauth2.https'

/** Gives the same object until the files have changed. */
export type CurrentTls = () => ConnectionOptions

/** Throws if the files are unusable. */
export function clientTls(config: Config, prefix: Prefix, warn: Warn): CurrentTls {
  return renewedFiles(
    prefix,
    () => readOptions(config, prefix),
    (options) => checked(options, config, prefix),
    warn,
  )
}

function checked(options: ConnectionOptions, config: Config, prefix: Prefix): ConnectionOptions {
  const { ca, cert, key, passphrase = '' } = options
  const [certFile, keyFile] = [config[`${prefix}.certfile`], config[`${prefix}.keyfile`]]
  if (ca) requirePem(config[`${prefix}.cacertfile`], ca as Buffer, 'CERTIFICATE')
  if (cert && key) checkKeyPair({ certFile, keyFile, passphrase }, cert as Buffer, key as Buffer)
  createSecureContext({ ...options, ciphers: withoutDhe(options.ciphers) })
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
    ciphers: config[`${prefix}.ciphers`].join(':'),
    passphrase: config[`${prefix}.password`],
  }
}
