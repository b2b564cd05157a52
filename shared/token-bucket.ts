// Limits how often something happens, and allows for bursts.

export class TokenBucket {
  private readonly burst: number
  private readonly intervalMs: number
  /** When the bucket is full again, if nothing more is taken. */
  private fullAt = Number.NEGATIVE_INFINITY

  /** The bucket holds `burst` tokens, and gets a new one every `intervalMs`. */
  constructor(burst: number, intervalMs: number) {
    this.burst = burst
    this.intervalMs = intervalMs
  }

  /** How long it takes until there are `cost` tokens; 0 if they are there. */
  waitMs(now: number, cost = 1): number {
    return Math.max(0, Math.max(this.fullAt, now) - (this.burst - cost) * this.intervalMs - now)
  }

  /** Takes `cost` tokens. If there are fewer, it takes none and returns false. */
  take(now: number, cost = 1): boolean {
    if (this.waitMs(now, cost) > 0) return false
    this.fullAt = Math.max(this.fullAt, now) + cost * this.intervalMs
    return true
  }

  /** Makes this bucket at least as empty as `other`, which has the same size and rate. */
  drainTo(other: TokenBucket): void {
    this.fullAt = Math.max(this.fullAt, other.fullAt)
  }

  /** Takes a token even if there is none. The debt makes nobody wait for longer than `waitMsMax`. */
  borrow(now: number, waitMsMax: number): void {
    if (this.waitMs(now) + this.intervalMs <= waitMsMax)
      this.fullAt = Math.max(this.fullAt, now) + this.intervalMs
  }
}
