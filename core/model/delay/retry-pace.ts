// When delayed messages that a queue has refused are tried again. They take turns at a limited rate, so that
// a queue which stays full costs the shard the same however many messages wait for it.

/** The shortest time between two attempts with one message. */
export const retryMs = 500
/** The wait is a hundredth of the time in which all attempts have failed, up to this. */
const retryMsMax = 60_000
const messagesPerMs = 2
const bytesPerMs = 4096
const routeStepsPerMs = 1000
/** Attempts are made in batches, so that the shard can sleep in between. */
const batchMs = 10

export class RetryPace {
  private refusedSince: number | undefined = undefined
  private freeAt: number = Number.NEGATIVE_INFINITY

  /** The time of the next attempt with a message of `bytes` whose route takes `steps` to find. */
  next(now: number, bytes: number, steps: number): number {
    this.refusedSince ??= now
    const waitMs = Math.min(Math.max((now - this.refusedSince) / 100, retryMs), retryMsMax)
    const at = Math.max(this.freeAt, now + waitMs)
    this.freeAt = at + Math.max(1 / messagesPerMs, bytes / bytesPerMs, steps / routeStepsPerMs)
    return Math.ceil(at / batchMs) * batchMs
  }

  /** A message has left the exchange. */
  onProgress(): void {
    this.refusedSince = undefined
  }
}
