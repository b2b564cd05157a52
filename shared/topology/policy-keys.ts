// The keys that a policy can set. A table says for each key which values are valid, whether operator
// policies can set it too, and which value holds if both do. All of this, with the error texts, is as in
// RabbitMQ 4.0.5. Values are JSON.

import { fitsShortstr } from '../bytes/utf8.ts'
import type { QueueTypeName } from '../queue-settings.ts'
import { erlangTerm } from './erlang-term.ts'

/** The values that a policy sets, by key. */
export type PolicyDefinition = Readonly<Record<string, unknown>>

/**
 * Which value holds if a policy and an operator policy set the same key. `limit` is the lower one, where a
 * negative value means that there is no limit.
 */
type Merge = 'least' | 'limit' | 'greatest' | 'operator'

interface PolicyKey {
  readonly valid: (value: unknown) => boolean
  /** Names a valid value in the error text `-1 is not <noun>`. */
  readonly noun: string
  /** Undefined: operator policies can't set the key. */
  readonly merge: Merge | undefined
}

/** RabbitMQ has no such limit. A list of queues repeats the values for each queue that the policy applies to. */
const textLengthMax = 4096

const leaderLocators = ['client-local', 'balanced', 'random', 'least-leaders', 'min-masters']
const masterLocators = ['client-local', 'random', 'min-masters']
const retryTypes = ['all', 'failed', 'returned', 'disabled']

const keys: Readonly<Record<string, PolicyKey>> = {
  'alternate-exchange': key(isText, 'a valid alternate exchange name'),
  'consumer-disconnected-timeout': key(isCount, 'a valid consumer disconnected timeout'),
  'consumer-timeout': key(isCount, 'a valid consumer timeout', 'least'),
  'dead-letter-exchange': key(isText, 'a valid dead letter exchange name'),
  'dead-letter-routing-key': key(
    (value) => typeof value === 'string' && fitsShortstr(value),
    'a valid dead letter routing key',
  ),
  'dead-letter-strategy': key(
    oneOf(['at-most-once', 'at-least-once']),
    'a valid dead letter strategy',
  ),
  'delayed-retry-max': key(isCount, 'a valid delayed retry maximum', 'least'),
  'delayed-retry-min': key(isCount, 'a valid delayed retry minimum', 'greatest'),
  'delayed-retry-type': key(oneOf(retryTypes), 'a valid delayed retry type', 'operator'),
  'delivery-limit': key(Number.isSafeInteger, 'a valid delivery limit', 'limit'),
  expires: key(isPositive, 'a valid queue expiry', 'least'),
  'federation-upstream': key(isText, 'a valid federation upstream name'),
  'federation-upstream-pattern': key(isText, 'a valid federation upstream pattern name'),
  'federation-upstream-set': key(isText, 'a valid federation upstream set name'),
  'initial-cluster-size': key(isCount, 'a valid cluster size'),
  'max-age': key(isAge, 'a valid max age'),
  'max-in-memory-bytes': key(isCount, 'a valid maximum memory in bytes', 'least'),
  'max-in-memory-length': key(isCount, 'a valid maximum memory in bytes', 'least'),
  'max-length': key(isCount, 'a valid maximum length', 'least'),
  'max-length-bytes': key(isCount, 'a valid maximum length in bytes', 'least'),
  'message-ttl': key(isCount, 'a valid message TTL', 'least'),
  overflow: key(
    oneOf(['drop-head', 'reject-publish', 'reject-publish-dlx']),
    'a valid overflow value',
    'operator',
  ),
  'queue-leader-locator': key(oneOf(leaderLocators), 'a valid queue leader locator value'),
  'queue-master-locator': key(oneOf(masterLocators), 'a valid master locator', 'operator'),
  'queue-mode': key(oneOf(['default', 'lazy']), 'a valid queue-mode value'),
  'queue-version': key(isVersion, 'a valid queue-version value', 'operator'),
  'stream-filter-size-bytes': key(isFilterSize, 'a valid filter size. Valid range is 16-255'),
  'stream-max-segment-size-bytes': key(isSegmentSize, 'a valid segment size'),
  'target-group-size': key(isPositive, 'a valid qq target count value', 'greatest'),
  // RabbitMQ does not have these keys.
  'cache-size': key(isPositive, 'a valid cache size'),
  'cache-ttl': key(isPositive, 'a valid cache TTL'),
  'delayed-message': key(isBool, 'a valid delayed-message value'),
  'delivery-limit-counts': key(oneOf(['all', 'failed']), "'all' or 'failed'", 'operator'),
  'max-publish-rate': key(isRate, 'a valid publish rate', 'least'),
  'message-deduplication': key(isBool, 'a valid message-deduplication value'),
}

export const federationKeys: readonly string[] = [
  'federation-upstream',
  'federation-upstream-set',
  'federation-upstream-pattern',
]

// If a queue type does not support one key of a policy, the whole policy does not apply to queues of that
// type. These are the keys that not every type supports.
const classicOnly = ['queue-mode', 'queue-master-locator']
const quorumOnly = [
  'dead-letter-strategy',
  'delivery-limit',
  'delivery-limit-counts',
  'max-in-memory-bytes',
  'max-in-memory-length',
  'target-group-size',
]
const streamOnly = ['initial-cluster-size', 'max-age', 'stream-max-segment-size-bytes']
const notForStreams = [
  'dead-letter-exchange',
  'dead-letter-routing-key',
  'expires',
  'max-length',
  'message-ttl',
  'overflow',
]
const uselessKeys: Readonly<Record<QueueTypeName, ReadonlySet<string>>> = {
  classic: new Set([...quorumOnly, ...streamOnly]),
  quorum: new Set([...classicOnly, ...streamOnly]),
  stream: new Set([...classicOnly, ...quorumOnly, ...notForStreams]),
}

/** Returns the keys of a definition that policies, or operator policies, can't set. */
export function unknownKeys(definition: PolicyDefinition, operator: boolean): string[] {
  return Object.keys(definition).filter((name) => {
    const known = Object.hasOwn(keys, name) ? keys[name] : undefined
    return known === undefined || (operator && known.merge === undefined)
  })
}

/** Checks the values of the known keys of a definition. Returns the text of the error, or undefined. */
export function checkPolicyValues(definition: PolicyDefinition): string | undefined {
  for (const name of Object.keys(definition).sort()) {
    const known = Object.hasOwn(keys, name) ? keys[name] : undefined
    const value = definition[name]
    if (typeof value === 'string' && value.length > textLengthMax)
      return `${name} may have at most ${textLengthMax} characters`
    if (known !== undefined && !known.valid(value)) {
      return `${erlangTerm(value)} is not ${known.noun}`
    }
  }
  if (federationKeys.filter((name) => Object.hasOwn(definition, name)).length < 2) return undefined
  return (
    'cannot specify federation-upstream, federation-upstream-set, or ' +
    'federation-upstream-pattern together'
  )
}

/** Whether a policy with this definition can apply to queues of this type. */
export function suitsQueueType(definition: PolicyDefinition, type: QueueTypeName): boolean {
  const useless = uselessKeys[type]
  return !Object.keys(definition).some((name) => useless.has(name))
}

/** Merges the definitions of a policy and an operator policy. */
export function mergeDefinitions(
  policy: PolicyDefinition | undefined,
  operator: PolicyDefinition | undefined,
): PolicyDefinition {
  if (operator === undefined) return policy ?? {}
  const merged: Record<string, unknown> = { ...policy }
  for (const [name, value] of Object.entries(operator)) {
    merged[name] = Object.hasOwn(merged, name) ? mergeValues(name, merged[name], value) : value
  }
  return merged
}

/** The lower one of two limits. A negative value means that there is no limit. */
export function lowerLimit(one: number, other: number): number {
  return one < 0 || other < 0 ? Math.max(one, other) : Math.min(one, other)
}

function mergeValues(name: string, value: unknown, operator: unknown): unknown {
  const merge = keys[name]?.merge
  if (typeof value !== 'number' || typeof operator !== 'number') return operator
  if (merge === 'least') return Math.min(value, operator)
  if (merge === 'greatest') return Math.max(value, operator)
  return merge === 'limit' ? lowerLimit(value, operator) : operator
}

function key(valid: (value: unknown) => boolean, noun: string, merge?: Merge): PolicyKey {
  return { valid, noun, merge }
}

function isText(value: unknown): boolean {
  return typeof value === 'string'
}

function isBool(value: unknown): boolean {
  return typeof value === 'boolean'
}

function isCount(value: unknown): boolean {
  return Number.isSafeInteger(value) && Number(value) >= 0
}

function isPositive(value: unknown): boolean {
  return Number.isSafeInteger(value) && Number(value) > 0
}

/** Messages a second. With 0.1, there is one message every 10 seconds. */
function isRate(value: unknown): boolean {
  return typeof value === 'number' && Number.isFinite(value) && value > 0
}

function isVersion(value: unknown): boolean {
  return value === 1 || value === 2
}

function isAge(value: unknown): boolean {
  return typeof value === 'string' && /^0*[1-9]\d*[YMDhms]$/.test(value)
}

function isSegmentSize(value: unknown): boolean {
  return isCount(value) && Number(value) <= 3_000_000_000
}

function isFilterSize(value: unknown): boolean {
  return isCount(value) && Number(value) >= 16 && Number(value) <= 255
}

function oneOf(words: readonly string[]): (value: unknown) => boolean {
  return (value) => typeof value === 'string' && words.includes(value)
}
