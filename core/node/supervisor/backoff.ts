// Decides how long to wait before a crashed gateway is started again.

const delayMsMin = 100
const delayMsMax = 10_000
/** After a gateway has run for this long, its next crash counts as the first one again. */
const healthyMs = 60_000

/** The delay before each restart of one gateway. It doubles with each crash in a row. */
export class Backoff {
  private delayMs: number
  private startedAt: number

  constructor(now: number) {
    this.delayMs = delayMsMin
    this.startedAt = now
  }

  /** Counts a crash, and returns after how many milliseconds the gateway should be started again. */
  crashed(now: number): number {
    if (now - this.startedAt >= healthyMs) this.delayMs = delayMsMin
    const delayMs = this.delayMs
    this.delayMs = Math.min(delayMsMax, delayMs * 2)
    this.startedAt = now + delayMs
    return delayMs
  }
}
