// Deletes a queue that nobody has used for as long as `x-expires` says. To consume from it, to get
// from it or to declare it again is to use it; to publish to it or to bind it is not (as in
// RabbitMQ).

import type { ShardClock } from '../time/clock.ts'
import type { TimerOwner, TimerWheel } from '../time/timer-wheel.ts'

export class IdleExpiry implements TimerOwner {
  private readonly clock: ShardClock
  private readonly timers: TimerWheel
  private readonly onEnd: () => void
  private ms: number
  /** -1: no timer is set. */
  private timer: number

  /** `onEnd` is called when the queue has not been used for as long as it may. */
  constructor(clock: ShardClock, timers: TimerWheel, onEnd: () => void) {
    this.clock = clock
    this.timers = timers
    this.onEnd = onEnd
    this.ms = 0
    this.timer = -1
  }

  /** The queue was used, and may stay unused for `ms` from now on. */
  renew(ms: number): void {
    this.stop()
    this.ms = ms
    this.timer = this.timers.add(this.clock.now + ms, this, 0)
  }

  /** The queue has a consumer now, or `x-expires` does not hold any more. */
  stop(): void {
    if (this.timer >= 0) this.timers.cancel(this.timer)
    this.timer = -1
  }

  /** The milliseconds that `renew` was given last. */
  period(): number {
    return this.ms
  }

  onTimer(): number {
    this.timer = -1
    this.onEnd()
    return 1
  }
}
