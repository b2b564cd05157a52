// Delayed retries of quorum queues (`x-delayed-retry-type`, -min, -max; RabbitMQ 4.3). A message
// that a consumer gave back waits before it is delivered again, the longer the more often it
// failed. The wait is not written to disk: after a restart the message can be delivered at once.

import type { DelayedRetrySettings } from '../../../shared/queue-settings.ts'
import type { TimerOwner } from '../time/timer-wheel.ts'
import type { PagingContext } from './paging-context.ts'

/** The queue that gets the messages back when they have waited. */
export interface RetryQueue {
  putBack(row: number, position: number): void
}

/**
 * How many milliseconds a message waits that a consumer gave back; 0: not at all. `failed` is about
 * this delivery, `failures` counts all failed ones.
 */
export function retryDelay(
  settings: DelayedRetrySettings | undefined,
  failed: boolean,
  failures: number,
): number {
  if (settings === undefined) return 0
  const { type, minMs, maxMs } = settings
  if (type !== 'all' && (type === 'failed') !== failed) return 0
  return Math.min(minMs * Math.max(1, failures), maxMs)
}

interface Retry {
  readonly row: number
  readonly due: number
  readonly timer: number
}

/** The messages of one queue that wait for their next attempt. */
export class DelayedRetries implements TimerOwner {
  /** Size of the bodies. */
  bytes = 0
  private readonly context: PagingContext
  private readonly queue: RetryQueue
  /** By position. */
  private readonly waiting: Map<number, Retry>

  constructor(context: PagingContext, queue: RetryQueue) {
    this.context = context
    this.queue = queue
    this.waiting = new Map()
  }

  count(): number {
    return this.waiting.size
  }

  add(row: number, position: number, delayMs: number): void {
    const { clock, messages, timers } = this.context
    const due = clock.now + delayMs
    this.bytes += messages.bodySize[row] as number
    this.waiting.set(position, { row, due, timer: timers.add(due, this, position) })
  }

  /** Visits all, in any order. `due` is a monotonic time. */
  each(visit: (row: number, position: number, due: number) => void): void {
    for (const [position, { row, due }] of this.waiting) visit(row, position, due)
  }

  /** TimerOwner: the message at `position` has waited long enough. */
  onTimer(position: number): number {
    const found = this.waiting.get(position)
    if (found !== undefined) this.putBack(found.row, position)
    return 1
  }

  /** Ends the wait that has begun first. False if there is none. */
  putBackFirst(): boolean {
    const [first] = this.waiting
    if (first !== undefined) this.cutShort(...first)
    return first !== undefined
  }

  /** Ends all waits: the messages go back to the queue. */
  putBackAll(): void {
    for (const retry of [...this.waiting]) this.cutShort(...retry)
  }

  private cutShort(position: number, { row, timer }: Retry): void {
    this.context.timers.cancel(timer)
    this.putBack(row, position)
  }

  private putBack(row: number, position: number): void {
    this.waiting.delete(position)
    this.bytes -= this.context.messages.bodySize[row] as number
    this.queue.putBack(row, position)
  }
}
