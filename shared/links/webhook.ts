// The destination of a shovel that is a URL. docs/messaging/webhooks.md explains the keys.

import { Buffer } from 'node:buffer'
import { textOf } from '../message/value.ts'
import type { Keys } from './keys.ts'
import { DefinitionError } from './keys.ts'
import { readSecrets } from './signature.ts'
import type { LinkUri } from './uri.ts'
import { denyLoopbackKey, parseUri } from './uri.ts'

export interface WebhookEnd {
  readonly protocol: 'http'
  /** The server. Its query has the TLS options. */
  readonly uris: readonly [LinkUri]
  /** Path and query of the requests. They are never shown, since many services put a token there. */
  readonly path: string
  /** Their names are in lower case. */
  readonly headers: Readonly<Record<string, string>>
  /** The headers of messages, in lower case, whose values the receiver takes as `X-NAME`. */
  readonly messageHeaders: readonly string[]
  readonly secrets: readonly Uint8Array[]
  readonly timeoutMs: number
  readonly attemptsMax: number
  /** The author's word that a source on another broker keeps what is rejected, which AMQP cannot ask. */
  readonly hasRemoteDeadLetters: boolean
  readonly retryDelayMs: number
  readonly retryDelayMsMax: number
  /** Undefined: the body of a request is that of one message. */
  readonly batchSize: number | undefined
  readonly batchDelayMs: number
  readonly concurrency: number
}

/** What the name of an HTTP header may consist of. */
export const headerNamePattern: RegExp = /^[\w!#$%&'*+.^`|~-]+$/

/** Throws DefinitionError. */
export function readWebhook(keys: Keys): WebhookEnd {
  const { path, uri } = readUrl(keys)
  const login = Buffer.from(`${uri.user}:${uri.password ?? ''}`).toString('base64')
  return {
    protocol: 'http',
    uris: [uri],
    path,
    headers: { ...(uri.user && { authorization: `Basic ${login}` }), ...readHeaders(keys) },
    messageHeaders: readMessageHeaders(keys),
    secrets: keys.any('dest-secret') === undefined ? [] : readSecrets(keys, 'dest-secret'),
    timeoutMs: keys.duration('dest-timeout') || 30_000,
    attemptsMax: keys.integer('dest-max-attempts', 1) ?? Number.POSITIVE_INFINITY,
    hasRemoteDeadLetters: keys.flag('src-dead-letters') ?? false,
    retryDelayMs: keys.duration('dest-retry-delay') || 1000,
    retryDelayMsMax: keys.duration('dest-max-retry-delay') || 300_000,
    batchSize: keys.integer('dest-batch-size', 1, 10_000),
    batchDelayMs: keys.duration('dest-batch-delay') ?? 100,
    concurrency: keys.integer('dest-concurrency', 1, 256) ?? 1,
  }
}

const tlsOption = /^(?:cacertfile|certfile|keyfile|server_name_indication)=|^verify=verify_/

function readUrl(keys: Keys): { readonly uri: LinkUri; readonly path: string } {
  const [text = '', ...others] = keys.texts('dest-uri')
  if (others.length > 0 || !/^https?:\/\/[^/]/.test(text) || !URL.canParse(text)) {
    throw new DefinitionError('dest-uri must be one URL, such as https://example.com/hook')
  }
  const { host, password, pathname, protocol, search, username } = new URL(text)
  // The rest of the query stays as it is written, since the receiver may have signed it.
  const query = search.slice(1).split('&')
  const hasKey = query.some((part) => part.startsWith('certfile='))
  const isOption = (part: string): boolean =>
    tlsOption.test(part) || (hasKey && part.startsWith('password='))
  const server = `${protocol}//${username}:${password}@${host}?${query.filter(isOption).join('&')}`
  const rest = query.filter((part) => !isOption(part)).join('&')
  return {
    uri: parseUri(server, 'dest-uri', { http: 80, https: 443 }, keys.flag(denyLoopbackKey)),
    path: rest === '' ? pathname : `${pathname}?${rest}`,
  }
}

function readMessageHeaders(keys: Keys): string[] {
  const key = 'dest-message-headers'
  return keys.any(key) === undefined ? [] : keys.texts(key).map((name) => name.toLowerCase())
}

function readHeaders(keys: Keys): Record<string, string> {
  const headers = keys.table('dest-headers').map(([name, field]) => {
    const value = textOf(field)
    const isFraming = /^(?:content-length|transfer-encoding|connection|upgrade|expect)$/i.test(name)
    if (isFraming || !headerNamePattern.test(name))
      throw new DefinitionError(`dest-headers cannot have the header '${name}'`)
    if (value !== undefined && /^[ -~]*$/.test(value)) return [name.toLowerCase(), value]
    throw new DefinitionError(
      `dest-headers: the value of '${name}' must be a string of printable ASCII`,
    )
  })
  return Object.fromEntries(headers)
}
