// What holds for a queue, and who says so: its arguments, its policies, or nobody.

import type { QueueSettings } from '../../shared/queue-settings.ts'
import { deliveryLimitDefault } from '../../shared/queue-settings.ts'
import type { QueueRecord } from '../../shared/topology/records.ts'
import { tableToJson } from './arguments.ts'

type Source = 'argument' | 'policy' | 'operator_policy' | 'default'

interface EffectiveSetting {
  readonly value: unknown
  readonly source: Source
}

/** By the keys of policies. Arguments have the same names, with `x-` before them. */
const values: Readonly<Record<string, (settings: QueueSettings) => unknown>> = {
  'message-ttl': ({ messageTtlMs }) => messageTtlMs,
  expires: ({ expiresMs }) => expiresMs,
  'max-length': ({ lengthMax }) => lengthMax,
  'max-length-bytes': ({ bytesMax }) => bytesMax,
  // Without a limit, there is nothing that could overflow.
  overflow: ({ bytesMax, lengthMax, overflow, type }) =>
    type === 'stream' || (lengthMax ?? bytesMax) === undefined ? undefined : overflow,
  'dead-letter-exchange': ({ deadLetterExchange }) => deadLetterExchange,
  'dead-letter-routing-key': ({ deadLetterRoutingKey }) => deadLetterRoutingKey,
  'dead-letter-strategy': ({ deadLetterExchange, deadLetterStrategy, type }) =>
    type === 'quorum' && deadLetterExchange !== undefined ? deadLetterStrategy : undefined,
  'delivery-limit': ({ deliveryLimit, type }) =>
    deliveryLimit ?? (type === 'quorum' ? deliveryLimitDefault : undefined),
  'delayed-retry-type': ({ delayedRetry }) => delayedRetry?.type,
  'delayed-retry-min': ({ delayedRetry }) => delayedRetry?.minMs,
  'max-priority': ({ priorityMax }) => priorityMax,
  'single-active-consumer': ({ singleActiveConsumer }) => singleActiveConsumer || undefined,
  'max-age': ({ maxAge }) => maxAge,
  'stream-max-segment-size-bytes': ({ segmentBytesMax }) => segmentBytesMax,
  'stream-filter-size-bytes': ({ filterBytes }) => filterBytes,
  'message-groups': ({ messageGroups }) => messageGroups,
  'max-publish-rate': ({ publishRateMax }) => publishRateMax,
  'message-deduplication': ({ deduplication }) => deduplication !== undefined || undefined,
}

/** `consumerTimeoutMs` is that of quorum queues which do not set one. */
export function effectiveSettings(
  queue: QueueRecord,
  consumerTimeoutMs: number,
): Readonly<Record<string, EffectiveSetting>> {
  const { operatorPolicy, policy, settings } = queue
  const args = tableToJson(queue.arguments)
  const sourceOf = (key: string, value: unknown): Source => {
    // Numbers may have been given as text.
    if (String(args[`x-${key}`]) === String(value)) return 'argument'
    if (policy?.definition[key] === value) return 'policy'
    return operatorPolicy?.definition[key] === value ? 'operator_policy' : 'default'
  }
  const found = Object.entries(values).flatMap(([key, read]) => {
    const value = read(settings)
    return value === undefined ? [] : [[key, { value, source: sourceOf(key, value) }] as const]
  })
  if (settings.type === 'stream') return Object.fromEntries(found)
  const timeout = settings.consumerTimeoutMs ?? (settings.type === 'quorum' ? consumerTimeoutMs : 0)
  const source = sourceOf('consumer-timeout', timeout)
  return Object.fromEntries([...found, ['consumer-timeout', { value: timeout, source }]])
}
