// Shares the time of a gateway thread between interactive clients, which wait for each answer (see
// ReadPace), and work that comes in bulk: full-speed publishers, broadcasts, thousands of handshakes.
//
// That work waits here as small steps. Each round of the event loop runs one time slice of them, so an
// interactive client waits for one slice at most.
//
// Bulk work is sliced while connections open, too. libuv accepts one connection in each round, so rounds that a
// few full-speed publishers have made long would let only some dozen clients in each second.

import type { TimeSource } from '../time-source.ts'

/**
 * These kinds take turns by slices, since their steps differ much in length. A `sweep` goes over many connections,
 * to write to them or to check their deadlines. A `handshake` opens or closes one. A `replay` sends chunks of
 * streams or retained messages to one.
 */
const turns = ['read', 'sweep', 'handshake', 'replay'] as const
/**
 * A `hello` begins a TLS handshake. It waits until no `handshake` does, and an `accept` until neither does,
 * since the timeouts of the other clients run already. So what a client can repeat at will must be a `read`.
 */
export type StepKind = (typeof turns)[number] | 'hello' | 'accept'

/** A slice begins no further step after this time, in milliseconds, unless the thread is busy anyway. */
const sliceMs = 0.2
const sliceMsMax = 2
/** While no client is interactive or connects, readers of streams may have so many milliseconds of a round. */
export const replayMsMax = 50
/** On a busy thread, slices grow until they have this share of a round. */
const timeShare = 0.4
/**
 * Each interactive read buys so many milliseconds of slicing, up to a limit. So a client that sends now
 * and then costs bulk traffic little. Slicing also goes on for so long after the last step of a handshake.
 */
const slicingMs = 5
const slicingMsMax = 100
/** A client that had to wait for a long round does not look interactive, so it is remembered for this long. */
export const interactiveMemoryMs = 2000
/** A turn of so many milliseconds is a stall. The answers that it has delayed may come in for so long afterwards. */
const stallMs = 20
const afterStallMs = 500
/** So many handshake steps need not wait in each round, while no client is interactive. */
const immediateSteps = 2

export class SliceScheduler {
  private readonly time: TimeSource
  private readonly finishTurn: () => void
  private readonly isEnabled: boolean
  private readonly steps: Record<StepKind, (() => void)[]> = {
    read: [],
    sweep: [],
    handshake: [],
    replay: [],
    hello: [],
    accept: [],
  }
  private isPlanned = false
  private plannedAt = 0
  private stepCount = 0
  private turn = 0
  private immediateCount = 0
  private lastRoundMs = 0
  private slicingUntil = Number.NEGATIVE_INFINITY
  private handshakesUntil = Number.NEGATIVE_INFINITY
  private interactiveAt = Number.NEGATIVE_INFINITY
  private stalledAt = Number.NEGATIVE_INFINITY

  /**
   * `finishTurn` does the work that is left to the end of a round, so that it counts for whoever caused it.
   * A scheduler that is not enabled asks nobody to wait.
   */
  constructor(time: TimeSource, finishTurn: () => void, isEnabled: boolean) {
    this.time = time
    this.finishTurn = finishTurn
    this.isEnabled = isEnabled
  }

  /** An interactive client has sent something. */
  onInteractive(now: number): void {
    if (!this.isEnabled) return
    this.slicingUntil = Math.min(Math.max(this.slicingUntil, now) + slicingMs, now + slicingMsMax)
    this.interactiveAt = now
  }

  /**
   * No client could be read for so long, which must not count as its silence. Otherwise one slow step would end
   * the slicing, and all other bulk work would follow in one piece.
   */
  onLongTurn(ms: number): void {
    this.slicingUntil = Math.min(this.slicingUntil + ms, this.interactiveAt + interactiveMemoryMs)
    if (ms >= stallMs) this.stalledAt = this.time.now()
  }

  isAfterStall(now: number): boolean {
    return now < this.stalledAt + afterStallMs
  }

  /** Whether traffic in bulk has to be divided into steps. */
  isSlicing(now: number): boolean {
    return now < this.slicingUntil || now < this.handshakesUntil
  }

  hadInteractiveClient(now: number): boolean {
    return now < this.interactiveAt + interactiveMemoryMs
  }

  /** Whether a step of a handshake may run right now. If not, it has to be given to `add`. */
  admitsHandshake(now: number): boolean {
    if (!this.isEnabled) return true
    this.handshakesUntil = Number.POSITIVE_INFINITY
    if (now < this.slicingUntil || this.stepCount > 0) return false
    if (!this.isPlanned) this.plan(now)
    return this.immediateCount++ < immediateSteps
  }

  /** Runs a step right now if `admitsHandshake` allows that, or else later. */
  pace(kind: StepKind, step: () => void): void {
    if (this.admitsHandshake(this.time.now())) step()
    else this.add(kind, step)
  }

  add(kind: StepKind, step: () => void): void {
    this.steps[kind].push(step)
    this.stepCount++
    if (!this.isPlanned) this.plan(this.time.now())
  }

  private plan(now: number): void {
    this.plannedAt = now
    this.isPlanned = true
    setImmediate(this.runSlice)
  }

  private readonly runSlice = (): void => {
    const { time } = this
    // What was read in this round is answered first.
    this.finishTurn()
    const start = time.now()
    // Slices grow with the rest of the round, so that steps also advance on a busy thread. One long round
    // says little: the thread may have been preempted.
    const roundMs = start - this.plannedAt
    const usualMs = Math.min(roundMs, this.lastRoundMs)
    const fairMs = (usualMs * timeShare) / (1 - timeShare)
    const until = start + Math.min(Math.max(sliceMs, fairMs), sliceMsMax)
    this.lastRoundMs = roundMs
    this.immediateCount = 0
    if (this.stepCount > 0) {
      // An accept or a hello ends the slice, since most of its cost comes after the step.
      const { accept, hello } = this.steps
      const waiting = accept.length + hello.length
      this.turn = (this.turn + 1) % turns.length
      do this.takeStep()()
      while (this.stepCount > 0 && accept.length + hello.length === waiting && time.now() < until)
      if (!this.hadInteractiveClient(start) && !this.isSlicing(start))
        this.runReplays(start + replayMsMax)
      this.finishTurn()
    }
    const end = time.now()
    if (!this.hasHandshakes())
      this.handshakesUntil = Math.min(this.handshakesUntil, end + slicingMs)
    this.isPlanned = false
    if (this.stepCount > 0) this.plan(end)
  }

  private hasHandshakes(): boolean {
    const { accept, handshake, hello } = this.steps
    return accept.length + handshake.length + hello.length > 0
  }

  /** Readers of streams do not slow their publishers, so they fall behind unless each has a step in each round. */
  private runReplays(until: number): void {
    const { replay } = this.steps
    for (let left = replay.length; left > 0 && this.time.now() < until; left--) {
      this.stepCount--
      replay.shift()?.()
    }
  }

  /** The turn passes on within a slice only if its kind has no more steps. */
  private takeStep(): () => void {
    this.stepCount--
    for (; ; this.turn = (this.turn + 1) % turns.length) {
      const kind = turns[this.turn] as StepKind
      let step = this.steps[kind].shift()
      if (kind === 'handshake') step ??= this.steps.hello.shift() ?? this.steps.accept.shift()
      if (step !== undefined) return step
    }
  }
}
