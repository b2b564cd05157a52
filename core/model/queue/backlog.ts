// The part of a queue, or of one of its priority levels, that deals with the log: messages leave
// memory when they can be read back from disk, are read back before their turn comes, and are
// restored when the node starts.

import { AliveSet } from '../log/alive-set.ts'
import type { DeathReason, DeliveryHistory } from '../log/delivery-history.ts'
import { reasonOf } from '../log/delivery-history.ts'
import type { BacklogOwner, QueueLog, SizedSpan } from '../log/log.ts'
import type { Annotations } from './annotations.ts'
import type { PagingContext } from './paging-context.ts'
import type { ReadyList } from './ready-list.ts'
import type { PagingQueue } from './returned-paging.ts'
import { ReturnedPaging } from './returned-paging.ts'
import type { WaitingDeathsQueue } from './waiting-deaths.ts'
import { WaitingDeaths } from './waiting-deaths.ts'

/** What this file needs of the queue. */
export interface BacklogQueue extends WaitingDeathsQueue, PagingQueue {
  readonly history: DeliveryHistory | undefined
  /** Headers that consumers have added to messages when they gave them back. */
  readonly annotations: Annotations | undefined
  restoreExpiry(position: number, at: number): void
  restoreHistory(position: number, word: number): void
  restoreAnnotation(position: number, table: Uint8Array): void
  restoreLevel(level: number): void
  /** A read from disk has ended, with messages or without. Deliveries may go on. */
  readBack(): void
}

export interface BacklogContext extends PagingContext {
  readonly queueMemoryBudget: number
  /** The backlog that measures its messages on disk, followed by those that wait for their turn. */
  readonly measuring: Set<Backlog>
}

export class Backlog implements BacklogOwner {
  readonly list: ReadyList
  /** Undefined in a transient queue. */
  log: QueueLog | undefined
  /** All persistent messages below this position can be read back from disk. */
  readableTo: number
  private readonly queue: BacklogQueue
  private readonly context: BacklogContext
  /** Messages that are to be dead-lettered and have to wait. Undefined until it is needed. */
  waitingDeaths: WaitingDeaths | undefined
  /** Undefined until there are messages that can be read back. */
  returnedPaging: ReturnedPaging | undefined
  /**
   * Positions of messages that the log has but `list` does not count, because they are being moved
   * or dead-lettered, or wait for that. They may lie among those that wait on disk only.
   */
  private inTransit: AliveSet | undefined
  /**
   * Of the messages that a restart has put into memory, the lowest position. `Infinity`: there are
   * none.
   */
  private restoredFrom: number

  constructor(queue: BacklogQueue, list: ReadyList, context: BacklogContext) {
    this.queue = queue
    this.list = list
    this.context = context
    this.log = undefined
    this.readableTo = 0
    this.waitingDeaths = undefined
    this.returnedPaging = undefined
    this.inTransit = undefined
    this.restoredFrom = Number.POSITIVE_INFINITY
  }

  ensureWaitingDeaths(): WaitingDeaths {
    this.waitingDeaths ??= new WaitingDeaths(this.queue, this.context, this)
    return this.waitingDeaths
  }

  /**
   * Takes a message that is on disk only out of the queue, for a caller who has read it and moves
   * it elsewhere. `forget` or `takeBack` must follow. Returns false if no such message waits at
   * `position`.
   */
  takeStored(position: number, bytes: number): boolean {
    if (!this.isStored(position)) return false
    this.list.stored.remove(position, true, bytes)
    this.beginTransit(position)
    return true
  }

  // HOT: once per dead letter
  /** A message was taken out of `list` to go elsewhere. `forget` or `takeBack` must follow. */
  beginTransit(position: number): void {
    if (this.log === undefined || !this.context.log.isAlive(this.log, position)) return
    this.inTransit ??= new AliveSet()
    this.inTransit.add(position)
  }

  /** Whether the message at `position` waits for a consumer, and is on disk only. */
  isStored(position: number): boolean {
    const { log } = this
    return (
      log !== undefined &&
      this.list.stored.spans(position) &&
      this.context.log.isAlive(log, position) &&
      this.inTransit?.has(position) !== true
    )
  }

  /** A message that was in transit has left the queue. */
  forget(position: number): void {
    this.inTransit?.remove(position)
  }

  /**
   * A message that was in transit could not be moved. It is on disk only again, and `row`
   * is released. Returns false if it has to stay in memory.
   */
  takeBack(row: number, position: number): boolean {
    if (this.inTransit?.remove(position) !== true) return false
    const { messages } = this.context
    if (!this.list.stored.putBack(position, messages.bodySize[row] as number)) return false
    messages.release(row)
    return true
  }

  /**
   * The position of the first message from `from` on that waits on disk only; `Infinity`: there is
   * none.
   */
  nextStored(from: number): number {
    const { stored } = this.list
    if (this.log === undefined || stored.onDisk === 0) return Number.POSITIVE_INFINITY
    let at = Math.max(from, stored.diskFrom)
    for (;;) {
      at = this.context.log.nextAlive(this.log, at)
      if (at >= stored.to) return Number.POSITIVE_INFINITY
      if (this.inTransit?.has(at) !== true) return at
      at++
    }
  }

  /** Reads the first span on disk whose size is uncertain. The backlogs of a shard take turns, since each read takes memory. */
  measure(): void {
    const { measuring } = this.context
    if (measuring.has(this) || this.list.stored.unmeasuredBytes() === 0) return
    if (measuring.add(this).size === 1) this.measureNext()
  }

  private measureNext(): void {
    const { measuring } = this.context
    for (const backlog of measuring) {
      if (backlog.beginMeasuring()) return
      measuring.delete(backlog)
    }
  }

  private endMeasuring(): void {
    const { measuring } = this.context
    const [first] = measuring
    measuring.delete(this)
    if (first === this) this.measureNext()
  }

  /** False if there is nothing to read. */
  private beginMeasuring(): boolean {
    const { log, context } = this
    const { stored } = this.list
    if (log === undefined || stored.unmeasuredBytes() === 0) return false
    const span = stored.sure?.recount((from) =>
      context.log.nextAlive(log, Math.max(from, stored.diskFrom)),
    )
    if (span === undefined) return false
    const wanted = new AliveSet()
    for (let at = span.from; at < span.to; at++) if (this.isStored(at)) wanted.add(at)
    const readOn = context.log.readSome(log, wanted, {
      loadSome: (row, position) => {
        const bytes = context.messages.bodySize[row] as number
        if (this.isStored(position)) stored.sure?.add(position, bytes)
        context.messages.release(row)
      },
      someEnd: (exhausted) => {
        if (!exhausted && stored.spans(span.to - 1)) return readOn()
        this.endMeasuring()
        this.queue.readBack()
      },
    })
    readOn()
    return true
  }

  /** Drops the messages that wait on disk only, without reading them. Those in transit stay. */
  dropStored(): void {
    const { diskFrom, to } = this.list.stored
    if (this.list.stored.drop() === 0 || this.log === undefined) return
    for (let at = diskFrom; at < to;) {
      const end = Math.min(to, this.inTransit?.firstAlive(at) ?? to)
      if (end > at) this.context.log.settle(this.log, at, end - at)
      at = end + 1
    }
  }

  /** The queue is gone. */
  destroy(): void {
    this.list.stored.drop()
    this.endMeasuring()
    this.waitingDeaths?.destroy()
    this.returnedPaging?.destroy()
    this.inTransit = undefined
  }

  /**
   * Puts the headers that consumers have added into a message read from disk. Returns the row to
   * use from now on; `row` itself may have been released.
   */
  annotated(row: number, position: number): number {
    const { annotations } = this.queue
    return annotations === undefined ? row : annotations.apply(row, position)
  }

  get history(): DeliveryHistory | undefined {
    return this.queue.history
  }

  get annotations(): ReadonlyMap<number, Uint8Array> | undefined {
    return this.queue.annotations?.tables
  }

  restore(plain: number, position: number): void {
    this.restoredFrom = Math.min(this.restoredFrom, position)
    const row = this.annotated(plain, position)
    this.context.messages.arrivedAt[row] = 0
    const reason = this.queue.dyingOf(position)
    if (reason !== undefined) {
      this.queue.die(row, position, reason)
      return
    }
    this.list.restore(row, position)
  }

  restoreStored(
    count: number,
    from: number,
    to: number,
    bytes: number,
    spans: readonly SizedSpan[],
  ): void {
    this.list.restoreStored(count, from, to, bytes, spans)
  }

  restoreEnd(next: number, deliveredTo: number): void {
    this.list.startAt(next, deliveredTo)
    const readableTo = Math.min(this.list.stored.to, this.restoredFrom)
    if (readableTo > 0 || this.waitingDeaths !== undefined) this.noteReadable(readableTo)
    this.postponeDying()
    this.queue.readBack()
  }

  restoreExpiry(position: number, at: number): void {
    this.queue.restoreExpiry(position, at)
  }

  restoreHistory(position: number, word: number): void {
    this.queue.restoreHistory(position, word)
  }

  restoreAnnotation(position: number, table: Uint8Array): void {
    this.queue.restoreAnnotation(position, table)
  }

  restoreLevel(level: number): void {
    this.queue.restoreLevel(level)
  }

  pageOut(to: number, bytes: number): void {
    const { messages, queueMemoryBudget } = this.context
    this.queue.finishSweep()
    this.list.pageOut(to, Math.min(queueMemoryBudget, bytes), messages)
    this.noteReadable(to)
  }

  /** All persistent messages below `to` can be read back from disk. */
  private noteReadable(to: number): void {
    const { queue, log, context } = this
    this.readableTo = Math.max(this.readableTo, to)
    this.ensureWaitingDeaths().pageOut(to)
    this.returnedPaging ??= new ReturnedPaging(queue, this, log as QueueLog, context)
    this.returnedPaging.schedule()
  }

  undeliveredFrom(): number {
    return this.list.deliveredTo
  }

  storedFrom(): number {
    const { stored } = this.list
    return stored.onDisk === 0 ? stored.to : stored.diskFrom
  }

  storedTo(): number {
    return this.list.stored.to
  }

  load(plain: number, position: number): void {
    const row = this.annotated(plain, position)
    const { messages } = this.context
    const bytes = messages.bodySize[row] as number
    const { stored } = this.list
    stored.arrivals?.forgetBefore(position)
    messages.arrivedAt[row] = stored.arrivals?.at(position) ?? 0
    if (this.waitingDeaths?.meets(row, position) === true) return
    if (this.inTransit?.has(position) === true) {
      messages.release(row)
      stored.passBy(position)
      return
    }
    stored.load(row, position, bytes)
  }

  loadEnd(exhausted: boolean): number {
    const missing = this.list.stored.loadEnd(exhausted)
    this.queue.readBack()
    return missing
  }

  /**
   * After a restart: messages that were being dead-lettered when the node stopped must not be
   * delivered again.
   */
  private postponeDying(): void {
    if (this.list.stored.onDisk === 0) return
    // There can be more of them than a Map can have entries.
    const { history } = this.queue
    const dying = new Float64Array(history?.count ?? 0)
    let count = 0
    history?.each((position, word) => {
      if (reasonOf(word) !== undefined && this.isStored(position)) dying[count++] = position
    })
    for (const position of dying.subarray(0, count).sort()) {
      this.list.remove(position, true)
      this.ensureWaitingDeaths().putStored(position, this.queue.dyingOf(position) as DeathReason)
    }
  }
}
