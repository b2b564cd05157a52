// Spreads a storm of new connections over a few seconds, for the sake of clients that were there before.
//
// Time slices alone do not protect those clients. A thread that opens connections back to back never
// sleeps, so it competes for its processor, and collects garbage many times a second.

import type { TimeSource } from './time-source.ts'

/** Connections are admitted at least this fast. Without TLS, they then take about a sixth of the thread. */
const connectionsPerMs = 0.6
/** So many more than that are no storm yet. */
const burstMax = 32
/** A storm is over, and a client no longer counts as active, after at most so many milliseconds. */
const calmMs = 1000
/** A timer that is later than this, in milliseconds, does not catch up at once. */
const tickMsMax = 3

export class StormGate {
  private readonly time: TimeSource
  private readonly spreadMs: number
  private readonly pass: (accept: () => void) => void
  private readonly waiting: (() => void)[] = []
  /** Since when connections have come faster than `connectionsPerMs`, and when they will have been paid for. */
  private beganAt = 0
  private paidAt = 0
  /** When a client that is older than the storm was last seen waiting for an answer. */
  private activeAt = Number.NEGATIVE_INFINITY
  private releasedAt = 0
  private credit = 0

  /** No connection is held for longer than `spreadMs` from the beginning of its storm. */
  constructor(time: TimeSource, spreadMs: number, pass: (accept: () => void) => void) {
    this.time = time
    this.spreadMs = spreadMs
    this.pass = pass
  }

  // HOT: once per read of an interactive client
  onInteractive(now: number, connectedAt: number): void {
    if (connectedAt < this.beganAt || now >= this.paidAt) this.activeAt = now
  }

  /** Passes on the step that sets up a new connection, now or later. */
  admit(accept: () => void): void {
    const now = this.time.now()
    const isFirst = this.waiting.length === 0
    if (isFirst && now >= this.paidAt) this.beganAt = Math.floor(now)
    this.paidAt = Math.min(Math.max(this.paidAt, now) + 1 / connectionsPerMs, now + calmMs)
    const isStorm = (this.paidAt - now) * connectionsPerMs > burstMax
    if (isFirst && !(isStorm && this.msLeft(now) > 0)) return this.pass(accept)
    this.waiting.push(accept)
    if (isFirst) this.planRelease(now)
  }

  /** For how long connections may still be held. */
  private msLeft(now: number): number {
    return now - this.activeAt < calmMs ? Math.max(0, this.beganAt + this.spreadMs - now) : 0
  }

  private planRelease(now: number): void {
    this.releasedAt = now
    this.time.callAt(now + 1, this.release)
  }

  private readonly release = (): void => {
    const { waiting } = this
    const now = this.time.now()
    const msLeft = this.msLeft(now)
    const perMs = Math.max(connectionsPerMs, waiting.length / msLeft)
    this.credit = msLeft > 0 ? this.credit + perMs * Math.min(now - this.releasedAt, tickMsMax) : 0
    const due = waiting.splice(0, msLeft > 0 ? Math.floor(this.credit) : waiting.length)
    this.credit %= 1
    if (waiting.length > 0) this.planRelease(now)
    for (const accept of due) this.pass(accept)
  }
}
