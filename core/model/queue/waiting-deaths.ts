// Messages that are to be dead-lettered and have to wait: too many of the queue are on their way
// already, or the message is on disk only and has to be read first.
//
// They are in no list of waiting messages, so no consumer gets them. Those in memory are released
// as soon as they can be read back. Those on disk are read little by little, as others reach their
// dead-letter queues.

import { AliveSet } from '../log/alive-set.ts'
import type { DeathReason } from '../log/delivery-history.ts'
import type { QueueLog, SomeSink } from '../log/log.ts'
import type { TimerOwner } from '../time/timer-wheel.ts'
import type { PagingContext } from './paging-context.ts'
import { PositionHeap } from './position-heap.ts'

/** What this file needs of the queue. */
export interface WaitingDeathsQueue {
  /** Messages that are on their way to the dead-letter exchange. */
  readonly dyingCount: number
  /** Why the message is to be dead-lettered; undefined: its delivery history does not say. */
  dyingOf(position: number): DeathReason | undefined
  die(row: number, position: number, reason: DeathReason): void
  deadLetter(row: number, position: number, reason: DeathReason): void
}

/** The priority level that the messages belong to. */
export interface WaitingDeathsLevel {
  /** Undefined in a transient queue. */
  readonly log: QueueLog | undefined
  readonly readableTo: number
  annotated(row: number, position: number): number
  beginTransit(position: number): void
  forget(position: number): void
}

/**
 * The most messages of a queue that are on their way to the dead-letter exchange at a time. Further
 * ones wait here.
 */
export const dyingMax = 2000
/** When only this many are on their way, waiting messages follow. */
export const dyingRefill: number = dyingMax / 2
/**
 * So many milliseconds pass before the disk is read. Messages that expire meanwhile are read
 * together.
 */
const passMs = 20
/** A message that so many passes over the disk in a row have not found is lost. */
const emptyPassesMax = 3

export class WaitingDeaths implements SomeSink, TimerOwner {
  private readonly queue: WaitingDeathsQueue
  private readonly context: PagingContext
  private readonly level: WaitingDeathsLevel
  private readonly inMemory: PositionHeap
  /** Positions of the messages that are on disk only. */
  private readonly stored: AliveSet
  /**
   * The messages of `stored` that exceeded the length limit. All others die for the reason in their
   * delivery history or, without one, because they expired.
   */
  private readonly overLength: AliveSet
  /**
   * Set while a message that was just read from disk is handed to `die`. If the queue passes it to
   * `put` again, it stays in memory, so that it is not read over and over.
   */
  private taking: boolean
  /** Reads the next piece of the pass over the disk; undefined: no pass is under way. */
  private readOn: (() => void) | undefined
  /** Whether this pass has found anything, and how many in a row have not. */
  private found: boolean
  private emptyPasses: number
  /** Timer for the next pass; -1: none is set. */
  private timer: number

  constructor(queue: WaitingDeathsQueue, context: PagingContext, level: WaitingDeathsLevel) {
    this.queue = queue
    this.context = context
    this.level = level
    this.inMemory = new PositionHeap()
    this.stored = new AliveSet()
    this.overLength = new AliveSet()
    this.taking = false
    this.readOn = undefined
    this.found = false
    this.emptyPasses = 0
    this.timer = -1
  }

  count(): number {
    return this.inMemory.count + this.stored.count
  }

  /** Whether a message below this position has still to be read from disk. */
  hasStoredBefore(position: number): boolean {
    return this.stored.count > 0 && this.stored.firstAlive(0) < position
  }

  /**
   * Keeps a message that is in the log until it can be dead-lettered, and takes over the queue's
   * hold on its row.
   */
  put(row: number, position: number): void {
    if (this.taking || position >= this.level.readableTo) {
      this.inMemory.push(row, position)
      return
    }
    this.context.messages.release(row)
    this.stored.add(position)
  }

  /** `put` for a message that is on disk only and has been taken out of its list. */
  putStored(position: number, reason: DeathReason): void {
    this.level.beginTransit(position)
    this.stored.add(position)
    if (reason === 'maxlen') this.overLength.add(position)
    if (this.readOn === undefined) this.wait()
  }

  /** All persistent messages below `to` can be read back from disk, so those here leave memory. */
  pageOut(to: number): void {
    if (this.inMemory.count === 0) return
    this.inMemory.removeIf((row, position) => {
      if (position >= to) return false
      this.context.messages.release(row)
      this.stored.add(position)
      return true
    })
    if (!this.isFull() && this.readOn === undefined) this.wait()
  }

  /**
   * The queue has read the message at `position` for its consumers. True if it is to be
   * dead-lettered instead; then the hold on `row` has been taken over.
   */
  meets(row: number, position: number): boolean {
    if (this.stored.count === 0 || !this.stored.has(position)) return false
    // A message dropped by the length limit is at the front of the queue, and would be read again
    // and again.
    if (this.isFull() && !this.overLength.has(position)) this.context.messages.release(row)
    else this.take(row, position)
    return true
  }

  /** Other messages have reached their dead-letter queues, so those that wait here may go on. */
  goOn(): void {
    const { inMemory } = this
    while (inMemory.count > 0 && this.queue.dyingCount < dyingMax) {
      const position = inMemory.position()
      const row = inMemory.pop()
      this.queue.deadLetter(row, position, this.reasonOf(position))
    }
    if (this.stored.count === 0 || this.isFull()) return
    if (this.readOn === undefined) this.wait()
    else this.readOn()
  }

  /** SomeSink: the pass has read a message. It may have been taken meanwhile. */
  loadSome(row: number, position: number): void {
    if (this.stored.has(position)) this.take(this.level.annotated(row, position), position)
    else this.context.messages.release(row)
  }

  /** SomeSink: a piece of the pass, or all of it, has been read. */
  someEnd(exhausted: boolean): void {
    const { stored } = this
    if (stored.count === 0) {
      this.readOn = undefined
      return
    }
    if (!exhausted) {
      if (!this.isFull()) this.readOn?.()
      return
    }
    this.readOn = undefined
    this.emptyPasses = this.found ? 0 : this.emptyPasses + 1
    if (this.emptyPasses >= emptyPassesMax) this.giveUp()
    else if (!this.isFull()) this.wait()
  }

  /** TimerOwner: begins a pass over the disk. */
  onTimer(): number {
    this.timer = -1
    const { log } = this.level
    if (this.stored.count === 0 || log === undefined || this.readOn !== undefined) return 1
    this.found = false
    this.readOn = this.context.log.readSome(log, this.stored, this)
    this.readOn()
    return 1
  }

  /** The queue is gone. */
  destroy(): void {
    while (this.inMemory.count > 0) this.context.messages.release(this.inMemory.pop())
    this.stored.removeRange(0, Number.POSITIVE_INFINITY)
    this.overLength.removeRange(0, Number.POSITIVE_INFINITY)
    this.readOn = undefined
    if (this.timer >= 0) this.context.timers.cancel(this.timer)
    this.timer = -1
  }

  private take(row: number, position: number): void {
    this.stored.remove(position)
    this.found = true
    this.taking = true
    const reason = this.overLength.remove(position) ? 'maxlen' : this.reasonOf(position)
    this.queue.deadLetter(row, position, reason)
    this.taking = false
  }

  private reasonOf(position: number): DeathReason {
    return this.queue.dyingOf(position) ?? 'expired'
  }

  private isFull(): boolean {
    return this.queue.dyingCount >= dyingMax || this.inMemory.count > 0
  }

  private wait(): void {
    if (this.timer >= 0) return
    const { clock, timers } = this.context
    this.timer = timers.add(clock.now + passMs, this, 0)
  }

  /**
   * Messages that can't be read back can't be dead-lettered. They are settled in the log and lost.
   */
  private giveUp(): void {
    this.emptyPasses = 0
    const { stored } = this
    const { log } = this.level
    for (let at = stored.firstAlive(0); log !== undefined && at < Number.POSITIVE_INFINITY;) {
      stored.remove(at)
      this.overLength.remove(at)
      this.level.forget(at)
      this.context.log.settle(log, at, 1)
      at = stored.firstAlive(at + 1)
    }
  }
}
