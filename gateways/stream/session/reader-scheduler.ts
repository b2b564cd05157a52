// Decides when the subscriptions of one connection read their streams. A few small chunks are read at once, so that
// a reader at the end of a stream has no delay. Anything more is read in steps, between which the thread serves other
// clients. The subscriptions take turns, so that a long replay does not hold up the others of its connection.
//
// The cost of a chunk is given in bytes: so many could be sent in the time that it takes.

import type { SessionHost } from '../../host/protocol.ts'
import type { Follower } from './follower.ts'

/** How much may be written before the socket has taken it: some large chunks, or many small ones. */
export const unflushedMax: number = 1024 * 1024
/** What a connection may spend without waiting for a step. */
export const immediateCostMax: number = 16 * 1024
/** A step takes about a millisecond, and less beside an interactive client. */
export const stepCost: number = 1024 * 1024
export const shortStepCost: number = 128 * 1024
const searchCost: number = 32 * 1024

type Reader = Pick<Follower, 'sendChunks'>
type Host = Pick<SessionHost, 'deferReplay' | 'isSlicing'>

export class ReaderScheduler {
  private readonly host: Host
  /** The first of these reads next. */
  private readonly waiting = new Set<Reader>()
  private unflushed = 0
  private budget: number = immediateCostMax
  private state: 'idle' | 'planned' | 'running' = 'idle'

  constructor(host: Host) {
    this.host = host
  }

  /** Whether a chunk may be read now. If not, its reader has to `wait`. A step may overdraw its budget by one chunk. */
  admits(cost: number): boolean {
    if (this.unflushed >= unflushedMax) return false
    if (this.state === 'running') return this.budget > 0
    return this.state === 'idle' && cost <= this.budget
  }

  /** Whether a reader may search the index for its start now. While the thread is slicing, that takes a step. */
  takeSearch(): boolean {
    if (this.state !== 'running') return this.host.isSlicing?.() !== true
    this.charge(searchCost)
    return true
  }

  charge(cost: number): void {
    this.budget -= cost
  }

  onWritten(bytes: number): void {
    this.unflushed += bytes
    this.charge(bytes)
  }

  /** The socket has taken what was written. */
  onFlushed(): void {
    this.unflushed = 0
    this.budget = immediateCostMax
    this.planStep()
  }

  wait(reader: Reader): void {
    this.waiting.add(reader)
    this.planStep()
  }

  isWaiting(reader: Reader): boolean {
    return this.waiting.has(reader)
  }

  forget(reader: Reader): void {
    this.waiting.delete(reader)
  }

  private planStep(): void {
    if (this.state !== 'idle' || this.waiting.size === 0 || this.unflushed >= unflushedMax) return
    this.state = 'planned'
    this.host.deferReplay((isShort) => this.runStep(isShort))
  }

  private runStep(isShort: boolean): void {
    this.state = 'running'
    this.budget = isShort ? shortStepCost : stepCost
    for (const reader of this.waiting) {
      if (!this.admits(0)) break
      this.waiting.delete(reader)
      reader.sendChunks()
    }
    this.state = 'idle'
    this.budget = immediateCostMax
    this.planStep()
  }
}
