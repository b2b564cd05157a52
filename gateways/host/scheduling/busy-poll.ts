// Keeps a gateway thread from sleeping when a client is about to send, or another thread is about to answer.
//
// Waking a sleeping processor can take as long as all the rest of a round trip, above all in a virtual
// machine. So after a write, the event loop polls its sockets for a moment. It does that only while nearly
// all reads are small and quickly follow a write to the same client. Idle, distant and bulk clients never
// cause it, and it stops when clients are slow because processors are short.
//
// It also polls while a shard on this thread pauses bulk work for other clients (see its FanOutScheduler),
// whatever the other reads were.
//
// After a read from a quick client it polls the bus in the same way, while nearly all answers come soon. They
// do if the client waits for a fast disk.

import type { TimeSource } from '../time-source.ts'

/** A client that sends more at once is busy for longer than a wake takes. */
const quickBytesMax = 4096
/** An answer may include a sync, so it may take so many times as long as a client's next request. */
const answerWindows = 3
/** A hit counts one up, and a miss so many down. The thread polls in the upper half of the range. */
const missPenalty = 8
const scoreMax = 64

/** Tells whether something has nearly always come within its time lately. */
class Punctuality {
  private score = 0

  get isHigh(): boolean {
    return this.score >= scoreMax / 2
  }

  count(isInTime: boolean): void {
    this.score = Math.max(0, Math.min(this.score + (isInTime ? 1 : -missPenalty), scoreMax))
  }
}

export class BusyPoll {
  private readonly time: Pick<TimeSource, 'now'>
  private readonly windowMs: number
  private readonly pollBus: () => void
  private readonly requests = new Punctuality()
  private readonly answers = new Punctuality()
  /** What the thread polls for, and until when. */
  private awaited: Punctuality | undefined
  private until = 0
  /** When the answer to the last read is late; 0 once something was written. */
  private answerDueAt = 0
  private isPlanned = false

  /** With a `windowMs` of 0, it never polls. `pollBus` handles what other threads have sent. */
  constructor(time: Pick<TimeSource, 'now'>, windowMs: number, pollBus: () => void) {
    this.time = time
    this.windowMs = windowMs
    this.pollBus = pollBus
  }

  // HOT: once per read
  onRead(now: number, bytes: number, msSinceWrite: number): void {
    this.requests.count(bytes <= quickBytesMax && msSinceWrite < this.windowMs)
    this.answerDueAt = now + answerWindows * this.windowMs
    this.pollFor(this.answers, this.answerDueAt)
  }

  // HOT: once per write
  /** `isAwaited`: other work is paused until the next request, so the thread polls for it in any case. */
  onWrite(now: number, isAwaited = false): void {
    if (this.answerDueAt !== 0) this.answers.count(now < this.answerDueAt)
    this.answerDueAt = 0
    this.pollFor(this.requests, now + this.windowMs, isAwaited && this.windowMs > 0)
  }

  private pollFor(what: Punctuality, until: number, isForced = false): void {
    this.awaited = isForced || (this.requests.isHigh && what.isHigh) ? what : undefined
    this.until = until
    if (this.awaited === undefined || this.isPlanned) return
    this.isPlanned = true
    setImmediate(this.poll)
  }

  /** The event loop does not wait for its sockets while an immediate is pending. */
  private readonly poll = (): void => {
    if (this.awaited === this.answers) this.pollBus()
    this.isPlanned = this.awaited !== undefined && this.time.now() < this.until
    if (this.isPlanned) setImmediate(this.poll)
    else this.awaited?.count(false)
  }
}
