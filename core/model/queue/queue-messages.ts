// The messages that a queue holds, whoever is to get them. They are kept in memory and, in a durable
// queue, in the log. Each leaves in one of two ways: it is dropped, or it is dead-lettered.

import {
  EntryFlag,
  extentWords,
  Outcome,
  priorityOf,
  priorityShift,
} from '../../shared/bus/wire.ts'
import type { FieldTable } from '../../shared/message/value.ts'
import type { DeduplicationSettings, QueueSettings } from '../../shared/queue-settings.ts'
import { endlessRounds } from '../../shared/statistics/columns.ts'
import type { QueueIds } from '../dedup/queue-ids.ts'
import type { DeathReason, DeliveryHistory } from '../log/delivery-history.ts'
import { acquiredOf, failedOf } from '../log/delivery-history.ts'
import type { QueueLog } from '../log/log.ts'
import { levelOf } from '../log/log.ts'
import type { MessageTable } from '../message/message-table.ts'
import type { Annotations } from './annotations.ts'
import type { BoundedQueue } from './bounds.ts'
import { Bounds, needsBounds } from './bounds.ts'
import { takeOut } from './browse.ts'
import type { DyingQueue } from './death.ts'
import { keepsDeadLetters } from './death.ts'
import { DelayedRetries, retryDelay } from './delayed-retry.ts'
import { DeliveryCounts } from './delivery-counts.ts'
import type { LengthLimit } from './length-limit.ts'
import type { PrioritizedQueue } from './priority-levels.ts'
import { PriorityLevels } from './priority-levels.ts'
import type { PriorityRule } from './priority-list.ts'
import { PriorityList } from './priority-list.ts'
import type { Queue } from './queue.ts'
import type { QueueContext } from './queue-context.ts'
import type { ReadyList } from './ready-list.ts'
import { dyingMax, dyingRefill } from './waiting-deaths.ts'
import type { WaitingList } from './waiting-list.ts'

/** What this file needs of the queue. */
export interface HoldingQueue extends Queue {
  /** Other than by a publish or a delivery: a message was dropped, dead-lettered or moved. */
  readyCountChanged(): void
}

export class QueueMessages implements PrioritizedQueue, DyingQueue, BoundedQueue {
  readonly id: number
  readonly durable: boolean
  /** What the queue's arguments and the policy that applies to it add up to. */
  settings: QueueSettings
  deleted: boolean
  /** The waiting messages of all priorities. */
  ready: WaitingList
  readonly lowest: ReadyList
  readonly levels: PriorityLevels
  /** Size of the bodies that wait or are delivered and unsettled. */
  bytes: number
  /** How many messages are on their way to the dead-letter exchange. */
  dyingCount: number
  /** How often messages were delivered in vain, and which are dying. Quorum queues only. */
  readonly history: DeliveryHistory | undefined
  /** Message TTL and length limit. Undefined until the queue needs them. */
  bounds: Bounds | undefined
  /** The message ids that were seen. Only in queues that drop duplicates. */
  ids: QueueIds | undefined
  /** A publish with one of these flags needs `bounds`, `ids` or priorities. */
  watched: number
  private readonly queue: HoldingQueue
  private readonly context: QueueContext
  private readonly table: MessageTable
  /** Undefined in a transient queue. */
  private readonly log: QueueLog | undefined
  /** Delivery counts, which the delivery limit needs. Quorum queues only. */
  private readonly counts: DeliveryCounts | undefined
  /** Returned messages that wait before the next attempt. Undefined until there is one. */
  retries: DelayedRetries | undefined
  /**
   * One message that has come back is followed until it leaves, and then the next one. That finds
   * one that never leaves without a count for each message, which classic queues do not have.
   */
  private followed: number = nowhere
  private followedReturns = 0

  constructor(queue: HoldingQueue, settings: QueueSettings, context: QueueContext) {
    this.id = queue.id
    this.durable = queue.durable
    this.settings = settings
    this.deleted = false
    this.dyingCount = 0
    this.queue = queue
    this.context = context
    this.table = context.messages
    this.levels = new PriorityLevels(this, context)
    this.lowest = this.levels.lowest
    this.bytes = 0
    this.ready = this.lowest
    this.log = this.levels.log
    const counts = settings.type === 'quorum'
    this.counts = counts
      ? new DeliveryCounts(context, (position) => this.levels.logOf(position))
      : undefined
    this.history = this.counts?.history
    this.bounds = undefined
    this.ids = undefined
    this.retries = undefined
    this.watched = EntryFlag.expiration | (counts ? priorityFlags : 0)
    this.configure(settings)
    if ((settings.priorityMax ?? 0) > 0) this.prioritise('strict')
  }

  /** Applies settings that a policy has changed. What a queue has for life, as its type, stays. */
  configure(settings: QueueSettings): void {
    this.settings = settings
    if (this.bounds !== undefined) this.bounds.configure(settings)
    else if (needsBounds(settings)) this.ensureBounds()
    this.deduplicate(settings.deduplication)
  }

  private deduplicate(settings: DeduplicationSettings | undefined): void {
    if (settings === undefined) this.ids?.destroy()
    else if (this.ids !== undefined) return this.ids.configure(settings)
    this.ids = settings === undefined ? undefined : this.context.newIds?.(this, settings)
    this.watched &= ~EntryFlag.headers
    if (this.ids !== undefined) this.watched |= EntryFlag.headers
  }

  ensureBounds(): Bounds {
    this.bounds ??= new Bounds(this, this.context, this.settings)
    return this.bounds
  }

  /** Messages that wait to be delivered, now or after the delay of a retry. */
  waitingCount(): number {
    return this.ready.size() + (this.retries?.count() ?? 0)
  }

  /** Size of the bodies that wait. */
  waitingBytes(): number {
    const { unackedBytes } = this.queue
    // The size of messages on disk may be an estimate. An empty queue forgets what that was off by.
    if (this.queue.readyCount() === 0) this.bytes = unackedBytes
    return Math.max(0, this.bytes - unackedBytes)
  }

  isIdle(): boolean {
    return this.queue.unackedCount === 0 && this.dyingCount === 0 && this.queue.readyCount() === 0
  }

  /** BoundedQueue: at-least-once dead letters that others do not have yet. */
  keptCount(): number {
    return this.atLeastOnce() ? this.dyingCount + this.levels.waitingDeathCount() : 0
  }

  /** When the oldest message that can be delivered came; 0: there is none, or nobody knows. */
  oldestArrival(): number {
    return this.ready.oldestArrival(this.table)
  }

  /** The timestamp that the publisher of the next message has given it; 0: none. */
  headTimestamp(): number {
    const row = this.ready.first()
    return row < 0 ? 0 : this.table.timestampOf(row)
  }

  // HOT: once per publish and queue
  keep(words: Int32Array, e: number, flags: number, row: number): number {
    this.bytes += words[e + 5] as number
    if (row < 0) return this.table.add(words, e, flags)
    this.table.hold(row)
    this.table.arrivedAt[row] = this.table.arrival
    return row
  }

  // HOT: once per publish and queue
  /**
   * Writes a persistent message to the log. `bounds` know when it expires. Returns how far the log
   * must be committed before the message is safe; 0: there is nothing to wait for.
   */
  append(flags: number, position: number, row: number, bounds: Bounds | undefined): number {
    if (!this.logs(flags)) return 0
    const log = this.levels.logOf(position) as QueueLog
    const expiry = bounds === undefined ? 0 : bounds.wallExpiry()
    return this.context.log.enqueue(log, position, row, expiry)
  }

  // HOT: once per publish to a bounded queue
  /** As `append`. If the queue deduplicates, the id of the message is stored together with it. */
  appendWithId(flags: number, position: number, row: number): number {
    const { ids, bounds } = this
    const isAtomic = ids?.storesLastId === true && this.logs(flags)
    if (isAtomic) this.context.log.beginAtomic()
    const logPosition = this.append(flags, position, row, bounds)
    ids?.kept(position, logPosition)
    if (isAtomic) this.context.log.endAtomic()
    return logPosition
  }

  /** Whether a message with these flags goes to the log. */
  logs(flags: number): boolean {
    return this.log !== undefined && (flags & EntryFlag.persistent) !== 0
  }

  /** The priority level that a new message with these flags belongs to. */
  levelFor(flags: number): number {
    const priority = priorityOf(flags)
    if (this.counts === undefined) return Math.min(priority, this.settings.priorityMax ?? 0)
    // As in RabbitMQ 4.0, quorum queues have two priorities: above 4, and the others.
    if (priority <= 4) return 0
    if (!(this.ready instanceof PriorityList)) this.prioritise('twoToOne')
    return 1
  }

  private prioritise(rule: PriorityRule): void {
    const { levels } = this
    this.ready = new PriorityList(rule, levels.lowest, (level) => levels.open(level))
    this.ensureBounds()
  }

  /** Notes a delivery. Returns its flags, which say whether and how often the message was delivered before. */
  beginDelivery(position: number, returned: boolean): number {
    if (this.counts === undefined) return returned ? EntryFlag.redelivered : 0
    const counted = this.counts.flagsOf(position)
    this.counts.delivering(position)
    return returned ? counted | EntryFlag.redelivered : counted
  }

  /** Adds a consumer's headers to a message. As in RabbitMQ 4.0, only quorum queues do. */
  annotate(row: number, position: number, headers: FieldTable): number {
    return this.counts === undefined || this.deleted
      ? row
      : this.counts.annotate(row, position, headers)
  }

  /** Lets a message that was taken out of `ready` die if its TTL is over; true if so. */
  isLate(row: number, position: number): boolean {
    if (this.bounds?.taken(row, position) !== true) return false
    this.die(row, position, 'expired')
    return true
  }

  /** Puts a message that was set aside back in its place, unless it has expired meanwhile. */
  putBack(row: number, position: number): void {
    if (this.bounds?.returned(row, position) === true) {
      this.die(row, position, 'expired')
      return
    }
    if (this.levels.at(position)?.takeBack(row, position) !== true) this.giveBack(row, position)
    this.context.wake(this.queue)
  }

  private giveBack(row: number, position: number): void {
    this.ready.giveBack(row, position)
    this.levels.at(position)?.returnedPaging?.schedule()
  }

  /** A delivery has ended with an `outcome` that requeues the message. */
  takeBack(row: number, position: number, outcome: number): void {
    if (outcome !== Outcome.requeue) this.follow(position)
    if (this.bounds?.returned(row, position) === true) this.die(row, position, 'expired')
    else if (this.counts === undefined || !this.countReturn(this.counts, row, position, outcome)) {
      this.giveBack(row, position)
      this.context.wake(this.queue)
    }
  }

  private follow(position: number): void {
    if (this.followed === nowhere) {
      this.followed = position
      this.followedReturns = 0
    }
    if (position === this.followed && ++this.followedReturns > endlessRounds)
      this.queue.counts.endlessReturns++
  }

  /** Applies the delivery limit and the delay of retries. Returns false if the message goes back to its place now. */
  private countReturn(
    counts: DeliveryCounts,
    row: number,
    position: number,
    outcome: number,
  ): boolean {
    const { delayedRetry, deliveryLimit: limit, nacksCount } = this.settings
    const failed = outcome === Outcome.requeueFailed
    const word = counts.returned(position, failed)
    // Nacks are not added to the failures, which AMQP 1.0 forbids for `released`, and which could later drop the message.
    const isOverByNacks =
      nacksCount !== 'never' &&
      outcome !== Outcome.requeue &&
      counts.isOver(acquiredOf(word), limit)
    const mayDie = nacksCount === 'always' || this.atLeastOnce()
    if (counts.isOver(failedOf(word), limit) || (isOverByNacks && mayDie)) {
      this.bounds?.left(row)
      this.die(row, position, 'delivery_limit')
      return true
    }
    // With no limit, a message that keeps coming back must not hold up others (RabbitMQ 4.0).
    if (limit !== undefined && limit < 0 && this.moveToEnd(row, position, word)) return true
    counts.set(position, word)
    const delay = retryDelay(delayedRetry, failed, failedOf(word))
    if (isOverByNacks) this.offerDeadLetter(row, position, delay)
    else if (delay > 0) {
      this.bounds?.taken(row, position)
      this.retryLater(row, position, delay)
    }
    return isOverByNacks || delay > 0
  }

  private retryLater(row: number, position: number, delayMs: number): void {
    this.retries ??= new DelayedRetries(this.context.clock, this.context.timers, this)
    this.retries.add(row, position, delayMs)
  }

  /** Dead-letters a message for the delivery limit if a queue takes it. Otherwise it waits again, after `delayMs`. */
  private offerDeadLetter(row: number, position: number, delayMs: number): void {
    this.beginMove(row, position)
    this.context.deaths.add(this, row, position, 'delivery_limit', (isTaken) => {
      if (!isTaken) return this.cancelMove(row, position, delayMs)
      this.countDeath('delivery_limit')
      this.queue.consumers.tap?.died(row, 'delivery_limit')
      this.queue.readyCountChanged()
      this.completeMove(row, position)
    })
  }

  /** Moves a message with its id and the `history` of its deliveries to the queue's end. False if the log is full. */
  private moveToEnd(row: number, position: number, history: number): boolean {
    const { table } = this
    const extents = table.extentsOf(row)
    const count = extents === undefined ? 0 : extents.length / extentWords
    const { log } = this.context
    if (this.log !== undefined && (log.holdsBackCopies() || !log.hasRoom(count, 1))) return false
    table.hold(row)
    this.bytes += table.bodySize[row] as number
    const next = this.ready.push(row, levelOf(position))
    this.bounds?.moved(position, next)
    if (this.log !== undefined) this.context.log.beginAtomic()
    this.append(table.flags[row] as number, next, row, this.bounds)
    this.ids?.moved(position, next)
    if (position === this.followed) this.followed = next
    this.drop(row, position)
    this.counts?.set(next, history)
    if (this.log !== undefined) this.context.log.endAtomic()
    this.context.wake(this.queue)
    return true
  }

  /** Forgets the delivery count, the expiry and the id of a message. */
  private forget(position: number): void {
    if (position === this.followed) this.followed = nowhere
    this.counts?.forget(position)
    this.bounds?.gone(position)
    this.ids?.gone(position)
  }

  drop(row: number, position: number): void {
    if (position !== nowhere) this.forget(position)
    this.bytes -= this.table.bodySize[row] as number
    if (position !== nowhere && this.logs(this.table.flags[row] as number)) {
      const log = this.levels.logOf(position) as QueueLog
      this.context.log.settle(log, position, 1)
    }
    this.table.release(row)
  }

  /** Drops the message that waits at `position`. If it is on disk only, it is not read. */
  dropAt(position: number): void {
    const level = this.levels.at(position)
    if (level?.isStored(position) === true) {
      level.list.remove(position, true)
      this.bounds?.measured(0, level.list.removedBytes)
      this.bytes -= level.list.removedBytes
      this.forget(position)
      this.context.log.settle(level.log as QueueLog, position, 1)
      return
    }
    const row = takeOut(this.ready, position)
    this.bounds?.left(row)
    this.drop(row, position)
  }

  /** Ends the waits of delayed retries. */
  putBackRetries(): void {
    this.retries?.putBackAll()
  }

  /** Drops all messages that wait; returns how many. */
  purge(): number {
    this.putBackRetries()
    this.followed = nowhere
    const count = this.ready.size()
    this.counts?.forgetIf((position) => this.levels.at(position)?.isStored(position) === true)
    this.levels.dropStored()
    this.ids?.emptied((position) => this.isLogged(position))
    const hasNotes =
      this.bounds !== undefined || this.ids !== undefined || this.counts?.isEmpty() === false
    for (const { from, to } of this.levels.dropInMemory()) {
      if (hasNotes) for (let position = from; position < to; position++) this.forget(position)
      const log = this.levels.logOf(from)
      if (log !== undefined) this.context.log.settle(log, from, to - from)
    }
    this.bytes = this.queue.unackedBytes
    this.bounds?.emptied()
    return count
  }

  /** The queue is deleted. Waiting messages go now, unsettled ones when they are settled. */
  destroy(): void {
    this.retries?.putBackAll()
    this.deleted = true
    this.bounds?.destroy()
    this.ids?.destroy()
    this.levels.destroy()
    this.levels.dropInMemory()
  }

  /**
   * A message that is in no list any more goes to the dead-letter exchange if there is one, else it
   * is dropped. Its row is held for the queue until then.
   */
  die(row: number, position: number, reason: DeathReason): void {
    this.countDeath(reason)
    this.bytes -= this.table.bodySize[row] as number
    this.deadLetter(row, position, reason)
  }

  /** The rest of `die`, for a message whose death is counted already. */
  deadLetter(row: number, position: number, reason: DeathReason): void {
    this.bounds?.dying(position)
    // It may wait for its targets for long, but is no message of this queue any more.
    if (position === this.followed) this.followed = nowhere
    this.ids?.gone(position)
    this.queue.readyCountChanged()
    const level = position === nowhere ? undefined : this.levels.at(position)
    // Nobody has asked for a message to be dropped at the delivery limit, so dead-lettering reports that.
    if (this.settings.deadLetterExchange === undefined && reason !== 'delivery_limit') {
      this.queue.consumers.tap?.died(row, reason)
      level?.forget(position)
      // `drop` subtracts them again.
      this.bytes += this.table.bodySize[row] as number
      this.drop(row, position)
      return
    }
    level?.beginTransit(position)
    if (this.atLeastOnce() && position !== nowhere) {
      this.counts?.setDying(position, reason)
      if (this.dyingCount >= dyingMax && this.levels.postponeDeath(row, position)) return
    }
    this.queue.consumers.tap?.died(row, reason)
    this.dyingCount++
    this.context.deaths.add(this, row, position, reason)
  }

  private countDeath(reason: DeathReason): void {
    const { counts } = this.queue
    if (reason === 'expired') counts.expired++
    else if (reason === 'maxlen') {
      counts.overflowed++
      counts.diedOfLength++
    } else if (reason === 'delivery_limit') counts.diedOfDeliveries++
    if (this.settings.deadLetterExchange !== undefined) counts.deadLettered++
  }

  countDropped(): void {
    this.queue.counts.deadLettersDropped++
    this.context.counted(this.queue)
  }

  /** Dead-letters a message that never entered the queue: it was refused, or its TTL is 0. Returns its row, or -1. */
  dieAtOnce(words: Int32Array, e: number, flags: number, row: number, reason: DeathReason): number {
    if (this.settings.deadLetterExchange === undefined) {
      this.countDeath(reason)
      return row
    }
    const kept = this.keep(words, e, flags, row)
    this.die(kept, nowhere, reason)
    return this.table.isAlive(kept) ? kept : -1
  }

  /** `die` for a message on disk only. It is read back only if it has to be dead-lettered. */
  dieOnDisk(position: number, reason: DeathReason): void {
    this.queue.readyCountChanged()
    const log = this.levels.logOf(position)
    if (log === undefined) return
    this.countDeath(reason)
    this.bytes -= this.ready.removedBytes
    this.ids?.gone(position)
    if (this.settings.deadLetterExchange === undefined) {
      this.forget(position)
      this.context.log.settle(log, position, 1)
      return
    }
    this.bounds?.dying(position)
    this.levels.deadLetterStored(position, reason)
  }

  wouldOvertakeDeadLetter(position: number): boolean {
    // Dead letters that find no target may wait for ever.
    if (this.dyingCount >= dyingMax && this.atLeastOnce()) return false
    return this.levels.at(position)?.waitingDeaths?.hasStoredBefore(position) === true
  }

  /** Whether a dead letter stays until its targets have it. RabbitMQ wants reject-publish too. */
  atLeastOnce(): boolean {
    return keepsDeadLetters(this.settings)
  }

  isLogged(position: number): boolean {
    return this.levels.isLogged(position)
  }

  /** Has the next messages read back from disk. */
  fetch(): void {
    this.levels.fetch(this.ready.levelToRead())
  }

  measureBeyond(limit: LengthLimit, doubtfulBytes: number): void {
    this.levels.measureBeyond(limit, doubtfulBytes)
  }

  /** Prepares `takeRecalled`. False while some of the messages are being read from disk. */
  recall(positions: readonly number[]): boolean {
    // The last one usually lies furthest back, so a call that has to wait is over at once.
    const unread = positions.findLast(
      (position) =>
        this.wasRestored(position) && !this.levels.at(position)?.list.returnUpTo(position),
    )
    if (unread !== undefined) this.levels.fetch(levelOf(unread))
    return unread === undefined
  }

  /** Takes out those of the messages that an earlier leader has delivered, and that wait. Returns their rows. */
  takeRecalled(positions: readonly number[]): Map<number, number> {
    const wanted = new Set(positions.filter((position) => this.wasRestored(position)))
    const rows = new Map<number, number>()
    this.ready.removeReturned((row, position) => {
      if (wanted.has(position)) rows.set(position, row)
      return wanted.has(position)
    })
    for (const [position, row] of rows) this.bounds?.held(row, position)
    return rows
  }

  private wasRestored(position: number): boolean {
    return position < (this.levels.at(position)?.list.restoredTo ?? 0)
  }

  /** Messages that are on disk only. */
  onDiskCount(): number {
    return this.levels.onDiskCount()
  }

  /** The first message from position `from` on that waits on disk only, and the log that has it. */
  nextStored(from: number): { readonly position: number; readonly log: QueueLog } | undefined {
    return this.levels.nextStored(from)
  }

  /**
   * Takes a waiting message that is in memory out of the queue, to move it elsewhere.
   * `completeMove` or `cancelMove` must follow. Returns false if there is none at `position`.
   */
  takeAt(position: number): boolean {
    const row = takeOut(this.ready, position)
    if (row >= 0) this.beginMove(row, position)
    return row >= 0
  }

  private beginMove(row: number, position: number): void {
    this.levels.at(position)?.beginTransit(position)
    this.bounds?.held(row, position)
    this.bytes -= this.table.bodySize[row] as number
    this.dyingCount++
    this.queue.readyCountChanged()
  }

  /**
   * `takeAt` for a message that was on disk only and has been read into `row`, held for this call.
   * Returns the row that it has now, or a negative number if it does not wait any more.
   */
  takeStored(row: number, position: number): number {
    let found = row
    const level = this.levels.at(position)
    const bytes = this.table.bodySize[row] as number
    if (level?.takeStored(position, bytes) === true) {
      this.bounds?.measured(bytes, level.list.stored.removedBytes)
    } else {
      this.table.release(row)
      found = takeOut(this.ready, position)
      if (found < 0) return found
      level?.beginTransit(position)
    }
    if (this.isLate(found, position)) return -1
    this.bytes -= this.table.bodySize[found] as number
    this.dyingCount++
    this.queue.readyCountChanged()
    return found
  }

  /** The message could not be moved, and waits again, after `delayMs`. */
  cancelMove(row: number, position: number, delayMs = 0): void {
    this.oneLessDying()
    this.bytes += this.table.bodySize[row] as number
    if (this.deleted) {
      this.table.release(row)
      return
    }
    if (delayMs > 0) this.retryLater(row, position, delayMs)
    else this.putBack(row, position)
    this.queue.readyCountChanged()
  }

  completeMove(row: number, position: number): void {
    if (this.deleted) this.table.release(row)
    else {
      this.levels.at(position)?.forget(position)
      const log = position === nowhere ? undefined : this.levels.logOf(position)
      if (log !== undefined) this.context.log.noteMove(log, position)
      this.bytes += this.table.bodySize[row] as number
      this.drop(row, position)
    }
    this.oneLessDying()
  }

  private oneLessDying(): void {
    this.dyingCount--
    if (this.dyingCount === dyingRefill && !this.deleted) this.levels.goOnDying()
  }

  dyingOf(position: number): DeathReason | undefined {
    return this.counts?.reasonOf(position)
  }

  get annotations(): Annotations | undefined {
    return this.counts?.annotations
  }

  restoreExpiry(position: number, at: number): void {
    // A message that was dying when the node stopped goes on dying, and can't expire.
    if (this.dyingOf(position) !== undefined) return
    this.ensureBounds().restoreExpiry(position, at)
  }

  restoreLevel(level: number): void {
    if (!(this.ready instanceof PriorityList)) this.prioritise('twoToOne')
    if (this.ready instanceof PriorityList) this.ready.level(level)
  }

  restoreHistory(position: number, word: number): void {
    this.history?.set(position, word)
  }

  restoreAnnotation(position: number, table: Uint8Array): void {
    this.counts?.restoreAnnotation(position, table)
  }

  finishSweep(): void {
    this.bounds?.finishSweep()
  }

  storedAgain(position: number): void {
    this.bounds?.storedAgain(position)
  }

  readBack(): void {
    if (this.ready instanceof PriorityList) this.ready.lookAgain()
    this.bounds?.readBack()
    // Before anything is published, the messages are those that a restart has found.
    const { counts, unackedBytes } = this.queue
    if (counts.published === 0) this.bytes = this.ready.bytes(this.table) + unackedBytes
    this.context.wake(this.queue)
  }
}

/** The bits of a publish's flags that are its priority. */
const priorityFlags: number = 255 << priorityShift

/** Stands for the position of a message that never entered the queue. */
const nowhere = -1
