// The URIs of links: where to connect, as whom, and with which options. Errors never quote a URI, since
// nobody can tell where the password is in a malformed one.

import { Buffer } from 'node:buffer'
import { hidden } from '../redaction.ts'
import type { Keys } from './keys.ts'
import { DefinitionError } from './keys.ts'

export interface LinkUri {
  /** The URI without credentials and query, for status, headers and logs. */
  readonly shown: string
  /** Empty for this node, which is reached without a socket. */
  readonly host: string
  readonly port: number
  readonly isTls: boolean
  readonly user: string | undefined
  readonly password: string | undefined
  /** The decoded path without its first slash; undefined if that is empty. */
  readonly vhost: string | undefined
  readonly query: URLSearchParams
  /** Whether the host may not be this machine, where services trust whoever connects. */
  readonly deniesLoopback: boolean
}

/** The key of a definition that sets `deniesLoopback` for all its URIs. */
export const denyLoopbackKey = 'deny-loopback'

/** The schemes of a protocol with their default ports. Those that end in `s` use TLS. */
export type Schemes = Readonly<Record<string, number>>

const amqpSchemes: Schemes = { amqp: 5672, amqps: 5671 }

// The class URL does not accept credentials without a host, as in amqp://user@/vhost.
const uriPattern =
  /^(\w+):\/\/(?:([^:/?#]*)(?::([^/?#]*))?@)?(\[[\da-f:.]+\]|[\w.-]*)(?::(\d+))?(\/[^/?#@]*)?(?:\?([^#]*))?$/i

/** The URI or list of URIs under `key`. Throws DefinitionError. */
export function readUris(keys: Keys, key: string, schemes: Schemes = amqpSchemes): LinkUri[] {
  const deniesLoopback = keys.flag(denyLoopbackKey)
  return keys.texts(key).map((text) => parseUri(text, key, schemes, deniesLoopback))
}

export function parseUri(
  text: string,
  key: string,
  schemes: Schemes,
  deniesLoopback = false,
): LinkUri {
  const [, scheme = '', user, password, host = '', port, path = '', query] =
    uriPattern.exec(text) ?? []
  if (!Object.hasOwn(schemes, scheme) || Number(port) > 65_535 || (host === '' && port)) {
    throw new DefinitionError(
      `${key} must have the form ${Object.keys(schemes).join('|')}://user:password@host:port/vhost, ` +
        'with special characters percent-encoded, such as %2F for /',
    )
  }
  const decode = (part: string | undefined): string | undefined => {
    try {
      return part === undefined ? undefined : decodeURIComponent(part)
    } catch {
      throw new DefinitionError(`${key} has a wrong percent-encoding; write %25 for %`)
    }
  }
  const vhost = decode(path.slice(1)) || undefined
  if (Buffer.byteLength(vhost ?? '') > 255) throw new DefinitionError(`${key}: vhost is too long`)
  return {
    shown: `${scheme}://${host}${port === undefined ? '' : `:${port}`}${path}`,
    host: host.replace(/^\[|\]$/g, ''),
    port: Number(port ?? schemes[scheme]),
    isTls: scheme.endsWith('s'),
    user: decode(user) || undefined,
    password: decode(password),
    vhost,
    query: readQuery(query ?? '', key),
    deniesLoopback,
  }
}

/** Whether the text is a URI without a host, which means this node. */
export function isLocalUri(text: string): boolean {
  return text.startsWith('amqp') && uriPattern.exec(text)?.[4] === ''
}

const queryRules: readonly (readonly [name: string, pattern: RegExp, expected: string])[] = [
  ['heartbeat', /^\d{1,4}$/, 'a number of seconds below 10000'],
  ['connection_timeout', /^[1-9]\d{0,7}$/, 'a number of milliseconds'],
  ['verify', /^verify_(peer|none)$/, 'verify_peer or verify_none'],
  ['auth_mechanism', /^(plain|amqplain|external|anonymous)$/i, 'plain, external or anonymous'],
  ['sasl', /^(plain|external|anon|none)$/, 'plain, external, anon or none'],
]

const queryParametersMax = 32

function readQuery(text: string, key: string): URLSearchParams {
  const query = new URLSearchParams(text)
  if (query.size > queryParametersMax)
    throw new DefinitionError(`${key} may have at most ${queryParametersMax} query parameters`)
  for (const [name, pattern, expected] of queryRules) {
    if (query.getAll(name).every((value) => pattern.test(value))) continue
    throw new DefinitionError(`${key}: the query parameter ${name} must be ${expected}`)
  }
  return query
}

const userAndPassword = /^(\w+:\/\/[^:/?#]*):[^/?#]*@/
/** Each letter of a parameter's name may be percent-encoded. */
const passwordName = [...'password']
  .map((letter) => `(?:${letter}|%${letter.charCodeAt(0).toString(16)})`)
  .join('')
const passwordParameter = new RegExp(`(?<=[?&])(${passwordName}=)[^&]*(&?)`, 'gi')

/** The same URI without the password of its user and that of its key file. It may be malformed. */
export function withoutPasswords(uri: string): string {
  // In a URL, a user without a password is a token.
  const rest = uri
    .replace(/^(https?:\/\/)(?![^:/?#]*:[^/?#]*@)[^:/?#]*@/, '$1')
    .replace(passwordParameter, '')
    .replace(/[?&]$/, '')
  // A malformed URI may have any character in its password, so all up to the last @ is left out.
  const credentials =
    isUrl(rest) || uriPattern.test(rest) ? userAndPassword : /^((?:\w+:\/\/)?[^:]*):(?!\/\/).*@/s
  return rest.replace(credentials, '$1@')
}

/** The URI with a mask for its passwords. Of a URL only the server is left, since any part may be a token. */
export function maskedUri(uri: string): string {
  if (isUrl(uri)) {
    const { href, origin } = new URL(uri)
    return href === `${origin}/` ? uri : `${origin}/${hidden}`
  }
  if (!uriPattern.test(uri)) return hidden
  return uri.replace(userAndPassword, `$1:${hidden}@`).replace(passwordParameter, `$1${hidden}$2`)
}

/** The opposite of `maskedUri`: `uri`, whose other parts may have been changed, with the secrets of `stored`. */
export function unmaskedUri(uri: string, stored: string): string {
  if (!uri.includes(hidden)) return uri
  if (uri === maskedUri(stored)) return stored
  if (isUrl(uri) && isUrl(stored)) {
    const { href, origin } = new URL(uri)
    const { hash, password, pathname, search, username } = new URL(stored)
    if (href !== `${origin}/${hidden}`) return uri
    return Object.assign(new URL(origin), { hash, password, pathname, search, username }).href
  }
  const password = uriPattern.exec(stored)?.[3] ?? hidden
  const [parameter] = stored.matchAll(passwordParameter)
  return uri
    .replace(`:${hidden}@`, () => `:${password}@`)
    .replace(passwordParameter, (whole, name: string, end: string) =>
      whole === name + hidden + end && parameter ? parameter[0].replace(/&$/, '') + end : whole,
    )
}

function isUrl(uri: string): boolean {
  return /^https?:\/\//.test(uri) && URL.canParse(uri)
}
