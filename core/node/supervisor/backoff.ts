// Decides how long to wait before a crashed gateway is started again.

import { backoffMs } from '../../../shared/backoff.ts'

const delayMsMin = 100
const delayMsMax = 10_000
/** After a gateway has run for this long, its next crash counts as the first one again. */
const healthyMs = 60_000

/** The delay before each restart of one gateway. It doubles with each crash in a row. */
export class Backoff {
  private crashes = 0
  private startedAt: number

  constructor(now: number) {
    this.startedAt = now
  }

  /** Counts a crash, and returns after how many milliseconds the gateway should be started again. */
  crashed(now: number): number {
    if (now - this.startedAt >= healthyMs) this.crashes = 0
    const delayMs = backoffMs(delayMsMin, this.crashes++, delayMsMax)
    this.startedAt = now + delayMs
    return delayMs
  }
}
