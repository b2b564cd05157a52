// Spreads the handshakes of new connections over the rounds of the event loop. When thousands of clients
// connect at once, one round would otherwise take a step for each of them, and messages of the other
// clients would wait for hundreds of milliseconds.

/** So many steps may run at once in each round, so that a few new clients never wait here. */
const immediateSteps = 2
/**
 * Waiting steps get this share of the time that the rest of the round took, so that they also advance
 * when the gateway is busy. At least one runs in each round.
 */
const timeShare = 0.5
const sliceMsMax = 5

export class HandshakeQueue {
  private readonly steps: (() => void)[] = []
  private immediateCount = 0
  private isPlanned = false
  private plannedAt = 0

  /** Whether a step may run right now. If not, it has to be given to `add`. */
  admits(): boolean {
    this.plan()
    return this.steps.length === 0 && this.immediateCount++ < immediateSteps
  }

  add(step: () => void): void {
    this.steps.push(step)
    this.plan()
  }

  private plan(): void {
    if (this.isPlanned) return
    this.isPlanned = true
    this.plannedAt = performance.now()
    setImmediate(this.serve)
  }

  private readonly serve = (): void => {
    const { steps } = this
    const now = performance.now()
    const until = now + Math.min(sliceMsMax, (now - this.plannedAt) * timeShare)
    do steps.shift()?.()
    while (steps.length > 0 && performance.now() < until)
    this.immediateCount = 0
    this.isPlanned = false
    if (steps.length > 0) this.plan()
  }
}
