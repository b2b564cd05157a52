// The types of queues, and what can be set for one. What holds for a queue is worked out from its
// arguments and policies in shared/topology/effective-settings.ts.

import type { FieldTable } from './message/value.ts'

/** The queue types by the name of `x-queue-type`. */
export type QueueTypeName = 'classic' | 'quorum' | 'stream'

/**
 * A message of a quorum queue that failed more often is dead-lettered, unless another limit is set. It is
 * that of RabbitMQ 4.0.
 */
export const deliveryLimitDefault = 20

/** What a queue goes by; undefined: not set. */
export interface QueueSettings {
  readonly type: QueueTypeName
  readonly messageTtlMs: number | undefined
  /** The part of the arguments in `messageTtlMs`: whatever policies say or said, it was never more. */
  readonly declaredTtlMs: number | undefined
  readonly expiresMs: number | undefined
  readonly lengthMax: number | undefined
  readonly bytesMax: number | undefined
  readonly overflow: 'drop-head' | 'reject-publish' | 'reject-publish-dlx'
  readonly deadLetterExchange: string | undefined
  readonly deadLetterRoutingKey: string | undefined
  readonly deadLetterStrategy: 'at-most-once' | 'at-least-once'
  /** Failed deliveries allowed; negative: any number. */
  readonly deliveryLimit: number | undefined
  /** Whether a nack counts towards the limit too. `ifDeadLettered`: only if a queue takes the dead letter. */
  readonly nacksCount: 'always' | 'ifDeadLettered' | 'never'
  readonly consumerTimeoutMs: number | undefined
  readonly delayedRetry: DelayedRetrySettings | undefined
  readonly priorityMax: number | undefined
  readonly singleActiveConsumer: boolean
  /** Retention of a stream, as `7D`. */
  readonly maxAge: string | undefined
  readonly segmentBytesMax: number | undefined
  readonly filterBytes: number | undefined
  /** The offset of the first message of a stream. */
  readonly initialOffset: number
  /** Header whose value is the key of a message's group. */
  readonly messageGroups: string | undefined
  /** Messages a second that the queue takes. */
  readonly publishRateMax: number | undefined
  readonly deduplication: DeduplicationSettings | undefined
  /** The queue heeds no expiration, priority or delivery time of its messages. */
  readonly isVerbatim?: true
  /** Undefined: the queue still has the arguments that it was declared with. */
  readonly alteration: Alteration | undefined
}

/** What a queue remembers of the changes to its arguments. It is stored with its declaration. */
export interface Alteration {
  /** Goes up with each change, also of the fields below. */
  readonly revision: number
  /** Clients may still declare the queue with one of these tables. The oldest comes first. */
  readonly earlier: readonly FieldTable[]
  /** It is or was a quorum queue, so its stored levels have that meaning (core/model/queue/quorum-levels.ts). */
  readonly hasQuorumLevels: boolean
  /** Messages of a high classic priority may be in the level in which a quorum queue keeps delayed ones. */
  readonly fillsScheduledLevel: boolean
  /** Waiting messages may not be in the level of their priority yet (core/shard/operator/priority-sort.ts). */
  readonly isUnsorted: boolean
}

/** Which messages wait, and how long, when they come back: see core/model/queue/delayed-retry.ts. */
export interface DelayedRetrySettings {
  readonly type: 'all' | 'failed' | 'returned'
  readonly minMs: number
  readonly maxMs: number
}

/** Which messages count as the same, and for how long. */
export interface DeduplicationSettings {
  /** Ids remembered at most; undefined: those of the messages that are in the queue. */
  readonly sizeMax: number | undefined
  readonly ttlMs: number | undefined
  /** Whether ids survive a restart of the node. */
  readonly durable: boolean
}

/** Offsets are exact up to 2^53, so this leaves room for as many messages again. */
export const initialOffsetMax: number = 2 ** 52
