// Computes the settings of a queue from its arguments and the policies that apply to it. If both set the same
// thing, each key has a rule for which one holds, as in RabbitMQ 4.0: of most limits the lower one, for other
// keys the argument, and for some keys of quorum queues and streams the policy.

import type { FieldTable } from '../message/value.ts'
import { fieldOf, integerOf, textOf } from '../message/value.ts'
import type {
  Alteration,
  DeduplicationSettings,
  DelayedRetrySettings,
  QueueSettings,
  QueueTypeName,
} from '../queue-settings.ts'
import { initialOffsetMax } from '../queue-settings.ts'
import type { PolicyDefinition } from './policy-keys.ts'
import { lowerLimit } from './policy-keys.ts'

/**
 * Which value holds if both argument and policy set a key. `limit` is the lower one, where a negative value
 * means that there is no limit.
 */
type Precedence = 'least' | 'limit' | 'argument' | 'policy'

/** Computes the settings of a queue. `definition` is that of its policies, merged. */
export function queueSettings(
  args: FieldTable,
  type: QueueTypeName = 'classic',
  definition: PolicyDefinition = {},
  alteration: Alteration | undefined = undefined,
): QueueSettings {
  const number = (key: string, precedence: Precedence): number | undefined =>
    numberSetting(args, definition, key, precedence)
  const text = (key: string, precedence: Precedence): string | undefined =>
    textSetting(args, definition, key, precedence)
  const typeDecides = type === 'classic' ? 'argument' : 'policy'
  const overflow = text('overflow', typeDecides)
  // Quorum queues don't support reject-publish-dlx. RabbitMQ uses drop-head for them instead.
  const rejects =
    overflow === 'reject-publish' || (overflow === 'reject-publish-dlx' && type !== 'quorum')
  const atLeastOnce = text('dead-letter-strategy', 'policy') === 'at-least-once'
  const named = text('dead-letter-exchange', 'argument')
  // The API and permissions call the default exchange so, and no other exchange can have that name.
  const deadLetterExchange = named === 'amq.default' ? '' : named
  const deliveryLimit = number('delivery-limit', 'limit')
  const retry = delayedRetry(
    text('delayed-retry-type', 'policy'),
    number('delayed-retry-min', 'least'),
    number('delayed-retry-max', 'least'),
  )
  return {
    type,
    messageTtlMs: number('message-ttl', 'least'),
    // Messages keep the time that they have got under earlier arguments.
    declaredTtlMs: alteration === undefined ? argumentNumber(args, 'x-message-ttl') : undefined,
    expiresMs: number('expires', 'least'),
    lengthMax: number('max-length', 'least'),
    bytesMax: number('max-length-bytes', type === 'stream' ? 'policy' : 'least'),
    overflow: rejects ? overflow : 'drop-head',
    deadLetterExchange,
    deadLetterRoutingKey: text('dead-letter-routing-key', 'argument'),
    deadLetterStrategy: atLeastOnce ? 'at-least-once' : 'at-most-once',
    deliveryLimit,
    nacksCount: nacksCount(definition, deliveryLimit, deadLetterExchange, retry),
    consumerTimeoutMs: number('consumer-timeout', 'least'),
    delayedRetry: retry,
    priorityMax: number('max-priority', 'argument'),
    singleActiveConsumer: fieldOf(args, 'x-single-active-consumer')?.value === true,
    maxAge: text('max-age', 'policy'),
    segmentBytesMax: number('stream-max-segment-size-bytes', 'policy'),
    filterBytes: number('stream-filter-size-bytes', 'policy'),
    initialOffset: initialOffset(args),
    messageGroups: textOf(fieldOf(args, 'x-message-groups')),
    publishRateMax: number('max-publish-rate', 'least'),
    deduplication: deduplicationSettings(args, definition),
    alteration,
  }
}

/** The settings of a classic queue without arguments and policies. */
export const plainSettings: QueueSettings = queueSettings([])

/** How a queue or exchange finds duplicates, by its arguments and policies; undefined: it does not. */
export function deduplicationSettings(
  args: FieldTable,
  definition: PolicyDefinition,
): DeduplicationSettings | undefined {
  const asked = fieldOf(args, 'x-message-deduplication')?.value
  if ((asked ?? definition['message-deduplication']) !== true) return undefined
  // Most types of exchanges take any arguments.
  const limit = (key: 'cache-size' | 'cache-ttl'): number | undefined => {
    const value = numberSetting(args, definition, key, 'argument')
    return value !== undefined && value >= 0 ? value : undefined
  }
  return {
    sizeMax: limit('cache-size'),
    ttlMs: limit('cache-ttl'),
    durable: textOf(fieldOf(args, 'x-cache-persistence')) !== 'memory',
  }
}

/**
 * RabbitMQ counts nacks up to 4.2, and not from 4.3 on. Unless a policy chooses, they count where that loses
 * nothing. A queue that delays them was made for 4.3, and expects them to be free.
 */
function nacksCount(
  definition: PolicyDefinition,
  limit: number | undefined,
  deadLetterExchange: string | undefined,
  retry: DelayedRetrySettings | undefined,
): QueueSettings['nacksCount'] {
  const chosen = definition['delivery-limit-counts']
  if (chosen !== undefined) return chosen === 'all' ? 'always' : 'never'
  if (retry !== undefined && retry.type !== 'failed') return 'never'
  return limit === undefined || deadLetterExchange === undefined ? 'never' : 'ifDeadLettered'
}

/** Release 0.1.0 has stored this argument without checking it. */
function initialOffset(args: FieldTable): number {
  const offset = Number(integerOf(fieldOf(args, 'x-stream-initial-offset')))
  return offset > 0 && offset <= initialOffsetMax ? offset : 0
}

function delayedRetry(
  type: string | undefined,
  minMs: number | undefined,
  maxMs: number | undefined,
): DelayedRetrySettings | undefined {
  if (type !== 'all' && type !== 'failed' && type !== 'returned') return undefined
  if (minMs === undefined || minMs === 0) return undefined
  return { type, minMs, maxMs: maxMs || minMs }
}

function numberSetting(
  args: FieldTable,
  definition: PolicyDefinition,
  key: string,
  precedence: Precedence,
): number | undefined {
  const argument = argumentNumber(args, `x-${key}`)
  const policy = definition[key]
  if (typeof policy !== 'number') return argument
  if (argument === undefined) return policy
  if (precedence === 'least') return Math.min(argument, policy)
  if (precedence === 'limit') return lowerLimit(argument, policy)
  return precedence === 'argument' ? argument : policy
}

function textSetting(
  args: FieldTable,
  definition: PolicyDefinition,
  key: string,
  precedence: Precedence,
): string | undefined {
  const argument = textOf(fieldOf(args, `x-${key}`))
  const policy = definition[key]
  if (typeof policy !== 'string') return argument
  return argument === undefined || precedence === 'policy' ? policy : argument
}

function argumentNumber(args: FieldTable, key: string): number | undefined {
  const field = fieldOf(args, key)
  if (field === undefined) return undefined
  if (field.type === 'f' || field.type === 'd') return field.value
  if (field.type === 'S') return Number(field.value)
  const value = integerOf(field)
  return value === undefined ? undefined : Number(value)
}
