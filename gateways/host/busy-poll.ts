// Keeps a gateway thread from sleeping when a client is about to send.
//
// Waking a sleeping processor can take as long as all the rest of a round trip, above all in a virtual
// machine. So after a write, the event loop polls its sockets for a moment. It does that only while nearly
// all reads are small and quickly follow a write to the same client. Idle, distant and bulk clients never
// cause it, and it stops when clients are slow because processors are short.

import type { TimeSource } from './time-source.ts'

/** A client that sends more at once is busy for longer than a wake takes. */
const quickBytesMax = 4096
/** A quick read counts one up, and a miss so many down. The thread polls in the upper half of the range. */
const missPenalty = 8
const scoreMax = 64

export class BusyPoll {
  private readonly time: Pick<TimeSource, 'now'>
  private readonly windowMs: number
  private score = 0
  /** When the poll ends; 0 once a read has come. */
  private until = 0
  private isPlanned = false

  /** With a `windowMs` of 0, it never polls. */
  constructor(time: Pick<TimeSource, 'now'>, windowMs: number) {
    this.time = time
    this.windowMs = windowMs
  }

  // HOT: once per read
  onRead(bytes: number, msSinceWrite: number): void {
    this.until = 0
    if (bytes > quickBytesMax || msSinceWrite >= this.windowMs) this.miss()
    else if (this.score < scoreMax) this.score++
  }

  // HOT: once per write
  onWrite(now: number): void {
    if (this.score < scoreMax / 2) return
    this.until = now + this.windowMs
    if (this.isPlanned) return
    this.isPlanned = true
    setImmediate(this.poll)
  }

  /** The event loop does not wait for its sockets while an immediate is pending. */
  private readonly poll = (): void => {
    this.isPlanned = this.time.now() < this.until
    if (this.isPlanned) setImmediate(this.poll)
    else if (this.until !== 0) this.miss()
  }

  private miss(): void {
    this.score = Math.max(0, this.score - missPenalty)
  }
}
