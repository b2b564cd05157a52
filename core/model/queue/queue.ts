// What a shard needs of any queue, whatever its type. The hottest calls go through this interface.
// That stays fast: V8 inlines a call that has met one or two classes (bench/micro/queue.ts).

import type { QueueSettings } from '../../../shared/queue-settings.ts'
import type { Consumer, ConsumerChannel, ConsumerRing } from './consumer.ts'
import type { DeliveryHolder, QueueEnd } from './delivery-holder.ts'
import type { QueueCounts } from './queue-counts.ts'
import type { AnswerListener } from './receipt.ts'

/**
 * What became of a `basic.get`. 'full': the ring to the gateway has no room; nothing has changed,
 * try again later.
 */
export type GetOutcome = 'sent' | 'empty' | 'full'

/**
 * Where a route can lead: to a queue, or to an exchange that delays or deduplicates messages on
 * their way.
 */
export interface MessageTarget {
  /** Never used twice. Reply queues have negative numbers. */
  readonly id: number
  readonly durable: boolean
  /** Needs room in the log for every message, not only for persistent ones. Streams do. */
  readonly logsAll: boolean
  /**
   * How far the log must be committed before the last message that `accept` took is safe; 0: there
   * is nothing to wait for.
   */
  readonly logPosition: number
  /** `accept` has refused its last message, and the publisher has to be told. */
  readonly refused: boolean
  /** See LateTarget. */
  readonly answersLater?: boolean
  /**
   * Takes a message. Its entry words are at `words[e..]`. `row` is its row if another queue keeps
   * it already, else -1. Returns the row, still -1 if nobody keeps the message. If the message
   * needs room in the log, the caller has made sure of it.
   */
  accept(words: Int32Array, e: number, flags: number, row: number): number
}

/**
 * A target that may learn only later whether a message is safe, such as an exchange that has to
 * look for duplicates first.
 */
export interface LateTarget extends MessageTarget {
  /**
   * Whether the fate of the last message that `accept` took is still open. Call `tell` to hear of
   * it.
   */
  readonly answersLater: boolean
  /** Calls `listener` with `sequence` when the last accepted message is safe, or is refused. */
  tell(listener: AnswerListener, sequence: number): void
}

export interface Queue extends QueueEnd, MessageTarget {
  readonly counts: QueueCounts
  /** Only one consumer is served, until it leaves (`x-single-active-consumer`). */
  readonly singleActive: boolean
  readonly consumers: ConsumerRing
  /** Deliveries that consumers have neither acknowledged, nor rejected, nor given back. */
  readonly unackedCount: number
  /** Size of their bodies together. */
  readonly unackedBytes: number
  /** What its arguments and the policy that applies to it add up to. */
  readonly settings: QueueSettings
  readonly deleted: boolean
  /** Set by the shard while the queue is on its list of queues to `pump`. */
  woken: boolean

  /** Applies settings that a policy or an alteration has changed. */
  configure(settings: QueueSettings): void
  /** Somebody has used the queue without consuming: the time of `x-expires` begins anew. */
  used(): void
  /** Messages that wait for a consumer. */
  readyCount(): number
  /** Messages that wait for their delivery time, or for a delayed retry. They are not ready. */
  delayedCount(): number
  /** Size of the bodies of both together: an estimate for those that a restart has found on disk. */
  readyBytes(): number
  /** When the oldest ready one came, in the clock's milliseconds; 0: there is none, or nobody knows. */
  oldestArrival(): number
  /** The timestamp that the publisher of the next one has given it, in seconds since 1970; 0: none. */
  headTimestamp(): number
  /**
   * Delivers what consumers can take now. The shard calls this after the queue has asked for it by
   * `wake`.
   */
  pump(): void
  /** Answers a `basic.get` with one message, if there is one. */
  get(channel: ConsumerChannel, getter: DeliveryHolder, request: number, noAck: boolean): GetOutcome
  /** A delivery of `consumer` was settled, which may have brought it below its prefetch. */
  afterSettle(consumer: Consumer): void
  /** A reason (`Block`) not to serve `consumer` has gone. */
  unblock(consumer: Consumer, reason: number): void
  /** An AMQP 1.0 receiver grants credit. The parameters are those of `Record.linkCredit`. */
  grantCredit(consumer: Consumer, deliveryCount: number, credit: number, flags: number): void
  addConsumer(consumer: Consumer): void
  /** The consumer gets no more messages, and may still settle those that it has. */
  removeConsumer(consumer: Consumer): void
  /** Drops all messages that wait for a consumer; returns how many. */
  purge(): number
  /** The queue is gone, with all that it holds. */
  destroy(): void
}

/** The messages that a purge would drop. */
export function waitingCount(queue: Queue): number {
  return queue.readyCount() + queue.delayedCount()
}
