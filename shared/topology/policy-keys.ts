// The keys that a policy can set. A table says for each key which values are valid, whether operator
// policies can set it too, and which value holds if both do. All of this is as in RabbitMQ 4.0.5.
// Values are JSON.

import { fitsShortstr } from '../bytes/utf8.ts'
import { anyOf, wrongValue } from '../message/wrong-value.ts'
import type { QueueTypeName } from '../queue-settings.ts'

/** The values that a policy sets, by key. */
export type PolicyDefinition = Readonly<Record<string, unknown>>

/**
 * Which value holds if a policy and an operator policy set the same key. `limit` is the lower one, where a
 * negative value means that there is no limit.
 */
type Merge = 'least' | 'limit' | 'greatest' | 'operator'

/** The values that a key can have. */
interface Values {
  readonly valid: (value: unknown) => boolean
  /** Names them in errors, after "has to be". */
  readonly wanted: string
}

interface PolicyKey extends Values {
  /** Undefined: operator policies can't set the key. */
  readonly merge: Merge | undefined
}

/** RabbitMQ has no such limit. A list of queues repeats the values for each queue that the policy applies to. */
const textLengthMax = 4096

const leaderLocators = ['client-local', 'balanced', 'random', 'least-leaders', 'min-masters']
const masterLocators = ['client-local', 'random', 'min-masters']
const retryTypes = ['all', 'failed', 'returned', 'disabled']

const text: Values = { valid: (value) => typeof value === 'string', wanted: 'a text' }
const bool: Values = { valid: (value) => typeof value === 'boolean', wanted: 'true or false' }
const integer: Values = { valid: Number.isSafeInteger, wanted: 'a whole number' }
const count = wholeNumber(0)
const positive = wholeNumber(1)
const version = wholeNumber(1, 2)
const filterSize = wholeNumber(16, 255)
const segmentSize = wholeNumber(0, 3_000_000_000)
const routingKey: Values = {
  valid: (value) => typeof value === 'string' && fitsShortstr(value),
  wanted: 'a text of at most 255 bytes',
}
/** Messages a second. With 0.1, there is one message every 10 seconds. */
const rate: Values = {
  valid: (value) => typeof value === 'number' && Number.isFinite(value) && value > 0,
  wanted: 'a number above 0',
}
const age: Values = {
  valid: (value) => typeof value === 'string' && /^0*[1-9]\d*[YMDhms]$/.test(value),
  wanted: 'a number with one of the units Y, M, D, h, m and s, such as 7D',
}

const keys: Readonly<Record<string, PolicyKey>> = {
  'alternate-exchange': key(text),
  'consumer-disconnected-timeout': key(count),
  'consumer-timeout': key(count, 'least'),
  'dead-letter-exchange': key(text),
  'dead-letter-routing-key': key(routingKey),
  'dead-letter-strategy': key(oneOf(['at-most-once', 'at-least-once'])),
  'delayed-retry-max': key(count, 'least'),
  'delayed-retry-min': key(count, 'greatest'),
  'delayed-retry-type': key(oneOf(retryTypes), 'operator'),
  'delivery-limit': key(integer, 'limit'),
  expires: key(positive, 'least'),
  'federation-upstream': key(text),
  'federation-upstream-pattern': key(text),
  'federation-upstream-set': key(text),
  'initial-cluster-size': key(count),
  'max-age': key(age),
  'max-in-memory-bytes': key(count, 'least'),
  'max-in-memory-length': key(count, 'least'),
  'max-length': key(count, 'least'),
  'max-length-bytes': key(count, 'least'),
  'message-ttl': key(count, 'least'),
  overflow: key(oneOf(['drop-head', 'reject-publish', 'reject-publish-dlx']), 'operator'),
  'queue-leader-locator': key(oneOf(leaderLocators)),
  'queue-master-locator': key(oneOf(masterLocators), 'operator'),
  'queue-mode': key(oneOf(['default', 'lazy'])),
  'queue-version': key(version, 'operator'),
  'stream-filter-size-bytes': key(filterSize),
  'stream-max-segment-size-bytes': key(segmentSize),
  'target-group-size': key(positive, 'greatest'),
  // RabbitMQ does not have these keys.
  'cache-size': key(positive),
  'cache-ttl': key(positive),
  'delayed-message': key(bool),
  'delivery-limit-counts': key(oneOf(['all', 'failed']), 'operator'),
  'max-publish-rate': key(rate, 'least'),
  'message-deduplication': key(bool),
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
  const problems: string[] = []
  for (const name of Object.keys(definition).sort()) {
    const known = Object.hasOwn(keys, name) ? keys[name] : undefined
    const value = definition[name]
    if (typeof value === 'string' && value.length > textLengthMax)
      problems.push(`${name} may have at most ${textLengthMax} characters`)
    else if (known !== undefined && !known.valid(value))
      problems.push(wrongValue(`the setting ${name}`, known.wanted, value))
  }
  if (federationKeys.filter((name) => Object.hasOwn(definition, name)).length > 1) {
    problems.push(
      'cannot specify federation-upstream, federation-upstream-set, or ' +
        'federation-upstream-pattern together',
    )
  }
  return problems.length === 0 ? undefined : problems.join('; ')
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

function key(values: Values, merge?: Merge): PolicyKey {
  return { ...values, merge }
}

function wholeNumber(min: number, max?: number): Values {
  return {
    valid: (value) =>
      Number.isSafeInteger(value) &&
      Number(value) >= min &&
      (max === undefined || Number(value) <= max),
    wanted:
      max === undefined ? `a whole number, ${min} or more` : `a whole number from ${min} to ${max}`,
  }
}

function oneOf(words: readonly string[]): Values {
  return { valid: (value) => words.some((word) => word === value), wanted: anyOf(words) }
}
