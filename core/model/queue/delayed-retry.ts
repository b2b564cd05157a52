// Delayed retries of quorum queues (`x-delayed-retry-type`, -min, -max; RabbitMQ 4.3). A message
// that a consumer gave back waits before it is delivered again, the longer the more often it
// failed. The wait is not written to disk: after a restart the message can be delivered at once.

import type { DelayedRetrySettings } from '../../shared/queue-settings.ts'
import type { ShardClock } from '../time/clock.ts'
import type { TimerOwner, TimerWheel } from '../time/timer-wheel.ts'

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
  private readonly clock: ShardClock
  private readonly timers: TimerWheel
  private readonly queue: RetryQueue
  /** By position. */
  private readonly waiting: Map<number, Retry>

  constructor(clock: ShardClock, timers: TimerWheel, queue: RetryQueue) {
    this.clock = clock
    this.timers = timers
    this.queue = queue
    this.waiting = new Map()
  }

  count(): number {
    return this.waiting.size
  }

  add(row: number, position: number, delayMs: number): void {
    const due = this.clock.now + delayMs
    this.waiting.set(position, { row, due, timer: this.timers.add(due, this, position) })
  }

  /** Visits all, in any order. `due` is a monotonic time. */
  each(visit: (row: number, position: number, due: number) => void): void {
    for (const [position, { row, due }] of this.waiting) visit(row, position, due)
  }

  /** TimerOwner: the message at `position` has waited long enough. */
  onTimer(position: number): number {
    const found = this.waiting.get(position)
    this.waiting.delete(position)
    if (found !== undefined) this.queue.putBack(found.row, position)
    return 1
  }

  /** Ends all waits: the messages go back to the queue. */
  putBackAll(): void {
    const all = [...this.waiting]
    this.waiting.clear()
    for (const [position, { row, timer }] of all) {
      this.timers.cancel(timer)
      this.queue.putBack(row, position)
    }
  }
}
