// Measures for how long a condition has held. A process that was frozen has heard nothing meanwhile, so a
// long gap between two looks counts only as a short one.

export class ConditionTimer {
  private readonly gapMaxMs: number
  private lookedAt: number | undefined
  private heldMs = 0

  /** `gapMaxMs` is somewhat more than the usual time between two looks. */
  constructor(gapMaxMs = 250) {
    this.gapMaxMs = gapMaxMs
  }

  /** Returns the milliseconds for which the condition has held, or 0 if it does not. */
  observe(holds: boolean, now: number): number {
    this.heldMs = holds ? this.heldMs + Math.min(now - (this.lookedAt ?? now), this.gapMaxMs) : 0
    this.lookedAt = holds ? now : undefined
    return this.heldMs
  }
}
