// What becomes of a message that a consumer gives back to a quorum queue: it may be over the delivery limit,
// or have to wait for a delivery time that the consumer has given it, or for a delayed retry.

import { Outcome } from '../../../shared/bus/wire.ts'
import type { QueueSettings } from '../../../shared/queue-settings.ts'
import { deliveryTimeOfRow } from '../delay/delivery-time.ts'
import { acquiredOf, failedOf } from '../log/delivery-history.ts'
import { keepsDeadLetters } from './death.ts'
import { retryDelay } from './delayed-retry.ts'
import type { DeliveryCounts } from './delivery-counts.ts'
import type { QueueContext } from './queue-context.ts'

/** What this file needs of the queue. `history` is a word of DeliveryHistory. */
export interface ReturningQueue {
  readonly settings: QueueSettings
  readonly levels: { readonly canSchedule: boolean }
  dieOfDeliveries(row: number, position: number): void
  /** Dead-letters a message for the delivery limit if a queue takes it. Otherwise it waits again, after `delayMs`. */
  offerDeadLetter(row: number, position: number, delayMs: number): void
  /** False if the log is full. */
  moveToEnd(row: number, position: number, history: number): boolean
  /** `due` is a monotonic time. */
  reschedule(row: number, position: number, history: number, due: number): void
  delayRetry(row: number, position: number, delayMs: number): void
}

/** Counts the return, and acts on it. Returns false if the message goes back to its place now. */
export function countReturn(
  queue: ReturningQueue,
  counts: DeliveryCounts,
  { clock, log, messages }: QueueContext,
  row: number,
  position: number,
  outcome: number,
): boolean {
  const { delayedRetry, deliveryLimit: limit, nacksCount } = queue.settings
  const failed = outcome === Outcome.requeueFailed
  const word = counts.returned(position, failed)
  const isAnnotated = counts.annotations?.tables.has(position) === true
  const askedMs = isAnnotated ? deliveryTimeOfRow(messages, row) - clock.wall : 0
  // A consumer that asks for a delay was written for RabbitMQ 4.3, in which that is free.
  const isCounted = askedMs > 0 ? nacksCount === 'always' : nacksCount !== 'never'
  // Nacks are not added to the failures, which AMQP 1.0 forbids for `released`, and which could later drop the message.
  const isOverByNacks =
    isCounted && outcome !== Outcome.requeue && counts.isOver(acquiredOf(word), limit)
  const mayDie = nacksCount === 'always' || keepsDeadLetters(queue.settings)
  if (counts.isOver(failedOf(word), limit) || (isOverByNacks && mayDie)) {
    queue.dieOfDeliveries(row, position)
    return true
  }
  // While the disk refuses, the message waits in memory, as for a retry.
  if (askedMs > 0 && queue.levels.canSchedule && !log.holdsBackCopies()) {
    queue.reschedule(row, position, word, clock.now + askedMs)
    return true
  }
  const delay = askedMs > 0 ? askedMs : retryDelay(delayedRetry, failed, failedOf(word))
  // With no limit, a message that keeps coming back must not hold up others.
  const isUnlimited = limit !== undefined && limit < 0
  if (isUnlimited && delay === 0 && queue.moveToEnd(row, position, word)) return true
  counts.set(position, word)
  if (isOverByNacks) queue.offerDeadLetter(row, position, delay)
  else if (delay > 0) queue.delayRetry(row, position, delay)
  return isOverByNacks || delay > 0
}
