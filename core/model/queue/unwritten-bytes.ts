// Counts what a gateway was sent and has not written to its sockets yet. The shard learns that by asking it.

import type { ShardClock } from '../time/clock.ts'
import type { TimerOwner, TimerWheel } from '../time/timer-wheel.ts'

interface ShardTime {
  readonly clock: ShardClock
  readonly timers: TimerWheel
}

export interface UnwrittenLimit {
  readonly bytesMax: number
  /** An answer that has not come after so many milliseconds counts as given. */
  readonly patienceMs: number
}

export class UnwrittenBytes implements TimerOwner {
  private readonly time: ShardTime
  private readonly limit: UnwrittenLimit
  private readonly askGateway: () => void
  private bytes = 0
  /** How many of those the gateway was asked about; 0: no question is open. */
  private askedBytes = 0
  private timer = -1

  /** `askGateway` makes the gateway call `onWritten` when it has written all that it was sent. */
  constructor(time: ShardTime, limit: UnwrittenLimit, askGateway: () => void) {
    this.time = time
    this.limit = limit
    this.askGateway = askGateway
  }

  get isFull(): boolean {
    return this.bytes >= this.limit.bytesMax
  }

  /** `askIfDue` has to follow. */
  add(bytes: number): void {
    this.bytes += bytes
  }

  /** The question comes early, so that nobody waits for a gateway that keeps up. */
  askIfDue(): void {
    const { limit, time } = this
    if (this.askedBytes > 0 || this.bytes < limit.bytesMax / 2) return
    this.askedBytes = this.bytes
    this.timer = time.timers.add(time.clock.now + limit.patienceMs, this, 0)
    this.askGateway()
  }

  onTimer(): number {
    this.timer = -1
    this.onWritten()
    return 1
  }

  onWritten(): void {
    this.stopTimer()
    this.bytes -= this.askedBytes
    this.askedBytes = 0
    this.askIfDue()
  }

  stopTimer(): void {
    if (this.timer >= 0) this.time.timers.cancel(this.timer)
    this.timer = -1
  }
}
