// Repeats work for clients that are gone, when it has found no room on the bus. A connection is
// asked by its host to try again, but the host has forgotten these. It also serves waits whose end no event tells.

/** Does something. False means that it has to be tried again. */
export type Attempt = () => boolean

export class Retries {
  private attempts: Attempt[]

  constructor() {
    this.attempts = []
  }

  /** Makes an attempt now, and again at each deadline until it returns true. */
  untilDone(attempt: Attempt): void {
    if (!attempt()) this.attempts.push(attempt)
  }

  /** Calls `act` at the first deadline at which `isReady` returns true. */
  when(isReady: () => boolean, act: () => void): void {
    this.attempts.push(() => {
      if (!isReady()) return false
      act()
      return true
    })
  }

  /** When `onDeadline` has to be called: at once, or never. */
  deadline(): number {
    return this.attempts.length > 0 ? 0 : Number.POSITIVE_INFINITY
  }

  onDeadline(): void {
    const { attempts } = this
    this.attempts = []
    for (const attempt of attempts) this.untilDone(attempt)
  }
}
