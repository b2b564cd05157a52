// The definitions of federation: the values of the runtime parameters `federation-upstream` and
// `federation-upstream-set`. The keys are RabbitMQ's, and docs/messaging/federation.md explains them.

import type { JsonObject } from '../message/json-table.ts'
import { isJsonObject } from '../message/json-table.ts'
import type { AckMode } from './keys.ts'
import {
  DefinitionError,
  defaultPrefetch,
  Keys,
  prefetchMax,
  readAckMode,
  readReconnectDelay,
} from './keys.ts'
import type { LinkUri } from './uri.ts'
import { readUris } from './uri.ts'

export interface UpstreamDefinition {
  readonly uris: readonly LinkUri[]
  readonly prefetch: number
  readonly reconnectDelayMs: number
  readonly ackMode: AckMode
  readonly trustsUserId: boolean
  /** The names at the upstream; undefined: the same as here. */
  readonly exchange: string | undefined
  readonly queue: string | undefined
  readonly consumerTag: string | undefined
  readonly maxHops: number
  // The rest is about the upstream queue in which the messages of a federated exchange wait.
  readonly expiresMs: number | undefined
  readonly messageTtlMs: number | undefined
  readonly queueType: 'classic' | 'quorum'
  /** Whether it stays when the exchange is no longer federated. */
  readonly keepsQueue: boolean
}

// Each of the thousands of links that an upstream may have keeps its own copy of the URIs.
const urisMax = 16
const uriCharactersMax = 16_384

function readUpstreamUris(keys: Keys): LinkUri[] {
  const texts = keys.texts('uri')
  if (texts.length <= urisMax && texts.join('').length <= uriCharactersMax)
    return readUris(keys, 'uri')
  throw new DefinitionError(
    `uri may have at most ${urisMax} URIs, with ${uriCharactersMax} characters in all`,
  )
}

/** Throws DefinitionError. */
export function readUpstream(json: unknown): UpstreamDefinition {
  const keys = new Keys(json)
  const upstream: UpstreamDefinition = {
    uris: readUpstreamUris(keys),
    prefetch: keys.integer('prefetch-count', 0, prefetchMax) ?? defaultPrefetch,
    reconnectDelayMs: readReconnectDelay(keys),
    ackMode: readAckMode(keys),
    trustsUserId: keys.flag('trust-user-id') ?? false,
    // Client libraries send an empty string or 0 for what their user has not set.
    exchange: keys.name('exchange') || undefined,
    queue: keys.name('queue') || undefined,
    consumerTag: keys.name('consumer-tag') || undefined,
    maxHops: keys.integer('max-hops', 0, 32_767) || 1,
    expiresMs: keys.integer('expires', 0) || undefined,
    messageTtlMs: keys.integer('message-ttl', 0),
    queueType: keys.oneOf('queue-type', ['classic', 'quorum']) ?? 'classic',
    keepsQueue: keys.oneOf('resource-cleanup-mode', ['default', 'never']) === 'never',
  }
  keys.ignore('bind-nowait', 'channel-use-mode', 'ha-policy')
  keys.finish()
  return upstream
}

/** An upstream in a set, with keys that replace its own. */
export interface SetMember {
  readonly name: string
  readonly overrides: JsonObject
}

/** The members of a set; undefined if the value is no list of them. */
export function membersOf(json: unknown): SetMember[] | undefined {
  if (!Array.isArray(json)) return undefined
  if (!json.every((each) => isJsonObject(each) && typeof each['upstream'] === 'string')) {
    return undefined
  }
  return json.map(({ upstream: name, ...overrides }) => ({ name, overrides }))
}

/** The values of the upstreams of a vhost, by their names. */
export type Upstreams = ReadonlyMap<string, unknown>

/** Gives the URIs of the members that override any key: their own, or else those of their upstreams. Throws DefinitionError. */
export function checkUpstreamSet(json: unknown, upstreams?: Upstreams): LinkUri[] {
  const members = membersOf(json)
  if (members === undefined) {
    throw new DefinitionError('the value must be a list such as [{"upstream": "name"}]')
  }
  const own = members.flatMap(({ overrides }) => {
    const { uris } = readUpstream({ uri: 'amqp://', ...overrides })
    return 'uri' in overrides ? uris : []
  })
  const heirs = members.filter(
    ({ overrides }) => Object.keys(overrides).length > 0 && !('uri' in overrides),
  )
  const inherited = [...new Set(heirs.map(({ name }) => name))].flatMap((name) =>
    upstreams?.has(name) ? readUris(new Keys(upstreams.get(name)), 'uri') : [],
  )
  return [...own, ...inherited]
}
