// The messages of a quorum queue that wait for their delivery time (`x-opt-delivery-time`). They are in a
// level of their own, which no consumer is served from. One that is due moves to the level that is served
// first, in one atomic step of the log.

import { deliveryTimeOfRow } from '../delay/delivery-time.ts'
import { DueHeap } from '../delay/due-heap.ts'
import type { ScheduleContext } from '../delay/schedule.ts'
import { Schedule } from '../delay/schedule.ts'
import type { DeliveryHistory } from '../log/delivery-history.ts'
import { levelSpan, scheduledLevel } from '../log/log.ts'
import type { Consumer } from './consumer.ts'
import { DeferredMessages, deferralTokenOf } from './deferred-messages.ts'
import type { QueueContext } from './queue-context.ts'

/** What this file needs of the queue. */
export interface SchedulingQueue {
  readonly id: number
  readonly durable: boolean
  readonly history: DeliveryHistory | undefined
  /** Whether the message can get a new position now, for which the log needs room. */
  canMove(row: number): boolean
  /** Moves a message that was taken out of here to those that wait for a consumer. */
  makeDue(row: number, position: number): number
  /** Forgets what is noted of a message that is gone. */
  forget(position: number): void
  wake(): void
  restoreHistory(position: number, word: number): void
  restoreExpiry(position: number, at: number): void
}

/** What this file needs to hand a message to the consumer that has claimed it. */
export interface ClaimedQueue {
  canServeClaim(consumer: Consumer): boolean
  deliverClaimed(consumer: Consumer, row: number, position: number): void
}

interface Context extends ScheduleContext {
  readonly lost: QueueContext['lost']
}

/** So many messages become due at once. Then other work of the shard has its turn. */
const sliceMax = 500
/** A message that cannot move tries again after so many milliseconds. */
const moveWaitMs = 10
/** So many claimed messages are read from disk at once. */
const claimedReadMax = 32
/** With a larger budget, the smallest messages would be more than a Map can hold. */
const budgetMax: number = 128 * 1024 * 1024

export class ScheduledMessages extends Schedule<Context> {
  /** Size of the bodies. After a restart, a message counts once it has been read. */
  private bodyBytes = 0
  private readonly queue: SchedulingQueue
  /** Undefined until a message has a token. */
  private deferred: DeferredMessages | undefined = undefined
  private isReadingClaimed = false

  constructor(queue: SchedulingQueue, context: QueueContext) {
    const { clock, log, lost, messages, timers } = context
    const memoryBudget = Math.min(context.queueMemoryBudget, budgetMax)
    const own = { clock, log, lost, memoryBudget, messages, timers }
    super(queue.id, queue.durable, scheduledLevel, own)
    this.queue = queue
  }

  get history(): DeliveryHistory | undefined {
    return this.queue.history
  }

  /** The position that the next message will get. */
  endPosition(): number {
    return this.next
  }

  waitingBytes(): number {
    if (this.count() === 0) this.bodyBytes = 0
    return Math.max(0, this.bodyBytes)
  }

  /** Keeps a message until the monotonic time `due`. Returns its position, at which the caller logs it. */
  add(row: number, due: number): number {
    this.bodyBytes += this.context.messages.bodySize[row] as number
    this.noteToken(row, this.next)
    this.insert(row, this.next, due)
    return this.next++
  }

  /** Hands the first message to the queue if it is due `by` that time. Otherwise the queue is woken when it can be. */
  releaseFirst(by: number): boolean {
    const position = this.due(by)
    if (position < 0) return false
    const row = this.dueRow()
    if (!this.queue.canMove(row)) {
      this.armAt(this.context.clock.now + moveWaitMs)
      return false
    }
    this.take()
    this.leave(row, position)
    this.queue.makeDue(row, position)
    return true
  }

  get hasClaims(): boolean {
    return this.deferred?.hasClaims === true
  }

  /** The consumer wants the messages that have one of these tokens now. Unknown tokens are ignored. */
  claim(consumer: Consumer, tokens: readonly string[]): void {
    this.deferred ??= new DeferredMessages()
    for (const token of tokens)
      this.deferred.claim(consumer, token, this.next, this.unindexed === 0)
  }

  /** Delivers claimed messages as far as their consumers can take them. */
  serveClaims(to: ClaimedQueue): void {
    const { deferred } = this
    if (deferred === undefined || this.unindexed > 0) return
    for (const consumer of deferred.claimants()) {
      for (const position of deferred.claimedBy(consumer)) {
        if (!to.canServeClaim(consumer)) break
        const row = this.rows.get(position)
        if (row === undefined) {
          this.readClaimed(deferred.claimedBy(consumer).take(claimedReadMax).toArray())
          break
        }
        if (!this.queue.canMove(row)) return this.armAt(this.context.clock.now + moveWaitMs)
        this.gone.add(position)
        this.forget(position, row)
        this.leave(row, position)
        to.deliverClaimed(consumer, row, position)
      }
    }
    // The places of claimed messages would stay until their times, which may be years away.
    if (this.gone.size > sliceMax && 2 * this.gone.size > this.heap.size) this.dropGone()
  }

  private readClaimed(positions: readonly number[]): void {
    if (this.isReadingClaimed) return
    this.isReadingClaimed = true
    const unread = new Set(positions.filter((position) => !this.rows.has(position)))
    const onRow = (row: number, position: number): void => {
      unread.delete(position)
      if (this.deleted || this.deferred?.has(position) !== true || this.rows.has(position)) return
      this.context.messages.hold(row)
      this.keep(row, position)
    }
    this.readSome([...unread], onRow, () => {
      this.isReadingClaimed = false
      // What cannot be read is reported as lost when it is due.
      for (const position of unread) this.deferred?.remove(position)
      if (!this.deleted) this.queue.wake()
    })
  }

  private dropGone(): void {
    const { gone, heap } = this
    this.heap = new DueHeap()
    for (let i = 0; i < heap.size; i++) {
      const position = heap.positionAt(i)
      if (!gone.delete(position)) this.heap.push(heap.dueAt(i), position, heap.valueAt(i))
    }
  }

  private noteToken(row: number, position: number): void {
    const token = deferralTokenOf(this.context.messages, row)
    if (token === undefined) return
    this.deferred ??= new DeferredMessages()
    this.deferred.add(position, token)
  }

  private leave(row: number, position: number): void {
    this.bodyBytes -= this.context.messages.bodySize[row] as number
    this.deferred?.remove(position)
  }

  /**
   * Drops the messages below the position `to` without reading them; returns how many. `to` is an
   * `endPosition` since the start, so all that a restart has found are among them.
   */
  dropBelow(to: number): number {
    const { context, gone, heap, log, queue } = this
    const before = this.count()
    this.heap = new DueHeap()
    for (let i = 0; i < heap.size; i++) {
      const position = heap.positionAt(i)
      if (position >= to) this.heap.push(heap.dueAt(i), position, heap.valueAt(i))
      else if (!gone.delete(position)) this.onDropped(position)
    }
    for (const [position, row] of this.rows) {
      if (position >= to) continue
      this.forget(position, row)
      context.messages.release(row)
    }
    if (log !== undefined) {
      const from = scheduledLevel * levelSpan
      let at = this.unindexed > 0 ? context.log.nextAlive(log, from) : to
      for (; at < to; at = context.log.nextAlive(log, at + 1)) queue.forget(at)
      context.log.settle(log, from, to - from)
    }
    this.unindexed = 0
    // The sizes of single bodies on disk are not known.
    if (before > 0) this.bodyBytes = Math.round((this.bodyBytes * this.count()) / before)
    return before - this.count()
  }

  restoreHistory(position: number, word: number): void {
    this.queue.restoreHistory(position, word)
  }

  restoreExpiry(position: number, at: number): void {
    this.queue.restoreExpiry(position, at)
  }

  pageOut(to: number, bytes: number): void {
    this.keepWithin(to, Math.min(bytes, this.context.memoryBudget))
  }

  protected wake(): void {
    this.armAt(this.context.clock.now)
  }

  protected override onTime(): number {
    const { now } = this.context.clock
    let done = 0
    while (done < sliceMax && this.releaseFirst(now)) done++
    if (done === sliceMax) this.wake()
    // A length limit may have waited for a message from disk.
    this.queue.wake()
    return done + 1
  }

  protected dueOf(row: number): number {
    const { clock, messages } = this.context
    return clock.fromWall(deliveryTimeOfRow(messages, row))
  }

  protected restoredDue(row: number, position: number): number {
    this.noteToken(row, position)
    this.bodyBytes += this.context.messages.bodySize[row] as number
    return this.dueOf(row)
  }

  protected onLost(count: number, positions: readonly number[]): void {
    for (const position of positions) this.onDropped(position)
    this.context.lost?.(this.id, count)
  }

  private onDropped(position: number): void {
    this.deferred?.remove(position)
    this.queue.forget(position)
  }
}
