// The clock that a test moves.

import type { EmbeddedClock } from '../../shared/bus/embedded-gateway.ts'
import { monotonicNow } from '../../shared/clock.ts'
import type { BrokerOptions } from './api.ts'

export class TestClock implements EmbeddedClock {
  readonly isManual: boolean
  /** A whole number, since timers are: a TTL of one second is over after exactly 1000 ms. */
  private readonly start = Math.floor(monotonicNow())
  private readonly wallStart: number
  private skipped = 0

  constructor({ clock = 'manual', now = Date.now() }: BrokerOptions) {
    this.isManual = clock === 'manual'
    this.wallStart = Number(now)
  }

  now(): number {
    return this.isManual ? this.start + this.skipped : Math.floor(this.running())
  }

  wall(): number {
    return this.wallStart + this.now() - this.start
  }

  running(): number {
    return monotonicNow() + this.skipped
  }

  skip(ms: number): void {
    this.skipped += ms
  }
}
