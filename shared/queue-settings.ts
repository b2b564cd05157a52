// The types of queues, and what can be set for one. What holds for a queue is worked out from its
// arguments and policies in shared/topology/effective-settings.ts.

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
  /** Header whose value is the key of a message's group. */
  readonly messageGroups: string | undefined
  /** Messages a second that the queue takes. */
  readonly publishRateMax: number | undefined
  readonly deduplication: DeduplicationSettings | undefined
}

/** Which messages wait, and how long, when they come back: see core/queue/delayed-retry.ts. */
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
