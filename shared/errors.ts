// The reply codes of AMQP 0-9-1 and errors as values: what a peer did wrong is told, never thrown.

import type { Limit } from './limit-names.ts'

/** AMQP 0-9-1 reply codes by the name that opens their text (RabbitMQ's spelling). */
export const ReplyCode = {
  CONTENT_TOO_LARGE: 311,
  NO_ROUTE: 312,
  NO_CONSUMERS: 313,
  CONNECTION_FORCED: 320,
  INVALID_PATH: 402,
  ACCESS_REFUSED: 403,
  NOT_FOUND: 404,
  RESOURCE_LOCKED: 405,
  PRECONDITION_FAILED: 406,
  FRAME_ERROR: 501,
  SYNTAX_ERROR: 502,
  COMMAND_INVALID: 503,
  CHANNEL_ERROR: 504,
  UNEXPECTED_FRAME: 505,
  RESOURCE_ERROR: 506,
  NOT_ALLOWED: 530,
  NOT_IMPLEMENTED: 540,
  INTERNAL_ERROR: 541,
} as const

/** The name of a reply code: what a text starts with. */
export type ReplyName = keyof typeof ReplyCode

/** What an error ends. */
export type ErrorScope = 'channel' | 'connection'

/** An error a peer is told: `text` is whole (`NAME - explanation`) and at most 255 bytes of UTF-8. */
export interface PeerError {
  readonly scope: ErrorScope
  readonly code: number
  readonly text: string
}

/**
 * Why a shard refuses something. Each protocol decides by the reason what its client is told: texts are
 * for people, and they hold names that clients have chosen.
 */
export type Reason =
  /** Name, password or mechanism do not prove who the client is. */
  | 'login'
  /** They do, but this user may log in only from the machine that the node runs on. */
  | 'notFromHere'
  /** The password or token has expired. */
  | 'expired'
  /** A directory or another backend has failed, so the login could not be checked. Or a shard's leader has. */
  | 'unavailable'
  /** The queue is in a shard group that is absent from its cluster. */
  | 'down'
  /** The password has a slow hash. The gateway has to check it and ask again; no client sees this. */
  | 'slowHash'
  | 'noVhost'
  /** The user has no permissions at all in the vhost. */
  | 'vhostAccess'
  /** The user's permissions do not cover what is asked. */
  | 'access'
  /** There is no queue, exchange or other thing of that name. */
  | 'notFound'
  /** There are already as many connections, channels, queues, exchanges or vhosts as there may be. */
  | 'limit'
  /** Only the broker may give such a name, or use what has it. */
  | 'reservedName'
  | 'defaultExchange'
  | 'systemExchange'
  | 'internalExchange'
  /** Another consumer has the queue for itself, or this one wants it and is not alone. */
  | 'exclusiveUse'
  /** The queue belongs to another connection. */
  | 'locked'
  /** Arguments are wrong, or something that exists does not fit them. */
  | 'precondition'
  /** Queues or exchanges of this type cannot do it, there is no such type, or it is switched off. */
  | 'notSupported'
  /** The disk takes no declarations now, or those of a cluster no messages. */
  | 'diskFull'
  /** The connection or channel is closed, or has to be since its user or vhost is deleted. */
  | 'ended'

/** What a shard answers when it does not do what it was asked. */
export interface Refusal extends PeerError {
  readonly reason: Reason
  /** The explanation for people, where `text` has RabbitMQ's Erlang terms for the sake of its clients. */
  readonly plain?: string
  /** The limit that is reached, if it is one that operators can look at. */
  readonly limit?: Limit
  /** For a login that is throttled: when its password would be checked again. */
  readonly retryAfterMs?: number
  /** For such a login: what else is sure to be refused, so that its gateway need not ask. */
  readonly block?: LoginBlock
  /** The queue is on another shard, which the gateway knows by now, so it has to ask again: see QueuePlaces. */
  readonly isElsewhere?: true
}

/** For `ms`, no password from the address of a throttled login would be checked. */
export interface LoginBlock {
  readonly ms: number
  /** If given, that holds for all users but those with these folded names. Otherwise it holds for that login's user. */
  readonly allUsersExcept?: readonly string[]
}

/** A refusal that closes the channel in AMQP 0-9-1; `explanation` is what follows `NAME - `. */
export function channelRefusal(reason: Reason, name: ReplyName, explanation: string): Refusal {
  return { ...peerError('channel', name, explanation), reason }
}

/** A refusal that closes the connection in AMQP 0-9-1. */
export function connectionRefusal(reason: Reason, name: ReplyName, explanation: string): Refusal {
  return { scope: 'connection', code: ReplyCode[name], text: replyText(name, explanation), reason }
}

/** Builds the error value a peer is told; `explanation` is what follows `NAME - `. */
export function peerError(scope: ErrorScope, name: ReplyName, explanation: string): PeerError {
  return { scope, code: ReplyCode[name], text: replyText(name, explanation) }
}

/** `peerError` that closes the channel. */
export function channelError(name: ReplyName, explanation: string): PeerError {
  return peerError('channel', name, explanation)
}

/** `peerError` that closes the connection. */
export function connectionError(name: ReplyName, explanation: string): PeerError {
  return peerError('connection', name, explanation)
}

/** What follows `NAME - ` in the text of a refusal: for protocols without these names. */
export function explanationOf({ text }: Pick<PeerError, 'text'>): string {
  const at = text.indexOf(' - ')
  return at < 0 ? text : text.slice(at + 3)
}

/** What the HTTP API and the command line say of a refusal. */
export function plainTextOf(error: PeerError & Pick<Refusal, 'plain'>): string {
  // What is refused to operators has no name of AMQP in front.
  return error.plain ?? error.text.replace(/^[A-Z_]+ - /, '')
}

/** `NAME - explanation`, cut so that it fits a shortstr. */
export function replyText(name: ReplyName, explanation: string): string {
  return cutToShortstr(`${name} - ${explanation}`)
}

// A shortstr holds 255 bytes; a longer text ends in three dots, as RabbitMQ's does.
const SHORTSTR_BYTES_MAX = 255
const ELLIPSIS = '...'

function cutToShortstr(text: string): string {
  // A UTF-16 unit takes at most 3 bytes of UTF-8, so short texts need no count.
  if (text.length * 3 <= SHORTSTR_BYTES_MAX) return text
  if (text.length <= SHORTSTR_BYTES_MAX && /^[ -~]*$/.test(text)) return text
  const bytes = new TextEncoder().encode(text)
  if (bytes.length <= SHORTSTR_BYTES_MAX) return text
  let end = SHORTSTR_BYTES_MAX - ELLIPSIS.length
  // 10xxxxxx bytes go on with a character: step back to its first byte, so none is cut in two.
  while (((bytes[end] as number) & 0xc0) === 0x80) end--
  return new TextDecoder().decode(bytes.subarray(0, end)) + ELLIPSIS
}

/** A consumer has not settled a delivery in time, in protocols whose consumers know of no channel. */
export function deliveryTimedOut(timeoutMs: number): Refusal {
  return channelRefusal(
    'precondition',
    'PRECONDITION_FAILED',
    `delivery acknowledgement timed out. Timeout value used: ${timeoutMs} ms`,
  )
}

/** How texts name a thing: `queue 'q' in vhost '/'`. */
export function resourceText(kind: 'exchange' | 'queue', name: string, vhost: string): string {
  return `${kind} '${name}' in vhost '${vhost}'`
}
