// The clock of a gateway: that of the system, or in tests one that is moved by hand.

import { wallNow } from '../../shared/bus/wall-clock.ts'
import { monotonicNow } from '../../shared/clock.ts'
import type { Clock } from './protocol.ts'

export interface TimeSource extends Clock {
  /** Calls `call` once `now()` has reached `at`. This does not keep the process alive. */
  callAt(at: number, call: () => void): void
  /** The time of the shards, if they have another clock than `now`. Latencies are measured by it. */
  shardNow?(): number
}

export const systemTime: TimeSource = {
  now: monotonicNow,
  wall: () => wallNow(),
  callAt(at, call) {
    // A timer can fire up to a millisecond early. Whoever is called then finds that it is not time, and
    // would never be called again.
    const check = (): void => (monotonicNow() < at ? wait() : call())
    const wait = (): void => {
      setTimeout(check, Math.max(0, Math.ceil(at - monotonicNow()))).unref()
    }
    wait()
  },
}
