// The main thread of a node relays HTTP clients, and carries all messages and pings too. When thousands of those clients
// send or leave at one moment, only some are served in each round of the event loop, so that messages pass between them.

/** A step takes about 0.1 ms. */
export const stepsPerRound = 16

export class RoundBudget {
  private readonly waiting: (() => void)[] = []
  private taken = 0

  /** Returns false if this round has had all its steps. */
  take(): boolean {
    if (this.taken === stepsPerRound) return false
    if (this.taken++ === 0) setImmediate(this.beginRound)
    return true
  }

  /** After `take` has failed, `retry` is called in a later round, in the order of these calls. */
  wait(retry: () => void): void {
    this.waiting.push(retry)
  }

  run(step: () => void): void {
    if (this.take()) step()
    else this.wait(() => this.run(step))
  }

  private readonly beginRound = (): void => {
    const retries = this.waiting.splice(0, stepsPerRound - 1)
    this.taken = 0
    // A socket may have closed while it waited, and then takes no step that would plan the next round.
    if (this.waiting.length > 0) this.take()
    for (const retry of retries) retry()
  }
}
