// `warren tls self-signed`: certificates for development. The key of their authority is never stored, so
// trusting that authority means trusting these certificates and no others.

import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { hostname } from 'node:os'
import { resolve } from 'node:path'
import { domainToASCII } from 'node:url'
import { Authority } from '../node/config/x509.ts'

export interface SelfSignedOptions {
  readonly dir: string
  readonly days: string
  /** The common name of a client certificate, if one is wanted. */
  readonly client?: string
  readonly force?: boolean
}

/** Writes the files, and returns the settings that use them. Throws an Error that says what is wrong. */
export function writeSelfSigned(hosts: readonly string[], options: SelfSignedOptions): string {
  const { client, days, dir, force } = options
  if (!/^[1-9]\d{0,3}$/.test(days))
    throw new Error(`--days is a number from 1 to 9999, not '${days}'`)
  const names =
    hosts.length > 0 ? hosts.map(asciiName) : ['localhost', '127.0.0.1', '::1', hostname()]
  const authority = Authority.forDevelopment(Number(days))
  const files = new Map([['ca.pem', authority.certificate]])
  const server = authority.forServer(names)
  files.set('server.pem', server.certificate).set('server.key', server.key)
  if (client !== undefined) {
    const { certificate, key } = authority.forClient(client)
    files.set('client.pem', certificate).set('client.key', key)
  }
  const path = (name: string): string => resolve(dir, name)
  const taken = [...files.keys()].map(path).find(existsSync)
  if (taken !== undefined && force !== true) throw new Error(`${taken} exists; --force replaces it`)
  mkdirSync(dir, { recursive: true })
  for (const [name, text] of files) {
    writeFileSync(path(name), text, { mode: name.endsWith('.key') ? 0o600 : 0o644 })
  }
  const forClient = [
    `# The user ${client} logs in with client.pem and client.key.`,
    `ssl_options.cacertfile = ${path('ca.pem')}`,
    'ssl_options.verify = verify_peer',
    'ssl_options.fail_if_no_peer_cert = false',
    'ssl_cert_login_from = common_name',
    'auth_mechanisms.1 = PLAIN',
    'auth_mechanisms.2 = EXTERNAL',
  ]
  return [
    `# For development: valid for ${days} days for ${names.join(', ')}.`,
    `# Clients have to trust ${path('ca.pem')}.`,
    'listeners.ssl.default = 5671',
    `ssl_options.certfile = ${path('server.pem')}`,
    `ssl_options.keyfile = ${path('server.key')}`,
    ...(client === undefined ? [] : forClient),
  ].join('\n')
}

function asciiName(host: string): string {
  const name = isIP(host) === 0 ? domainToASCII(host) : host
  if (name === '') throw new Error(`'${host}' is neither a host name nor an address`)
  return name
}
