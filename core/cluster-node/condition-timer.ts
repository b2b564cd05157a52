// Measures for how long a condition has held. The time counts from when it was first seen, so a process that
// was frozen gets the whole timeout to hear from the others before it draws conclusions.

export class ConditionTimer {
  private since: number | undefined

  /** Returns the milliseconds for which the condition has held, or 0 if it does not. */
  observe(holds: boolean, now: number): number {
    this.since = holds ? (this.since ?? now) : undefined
    return now - (this.since ?? now)
  }
}
