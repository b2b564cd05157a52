// The messages that a queue holds, whoever is to get them. They are kept in memory and, in a durable
// queue, in the log. Each leaves in one of two ways: it is dropped, or it is dead-lettered.

import { EntryFlag, extentWords, Outcome } from '../../../shared/bus/wire.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import type { DeduplicationSettings, QueueSettings } from '../../../shared/queue-settings.ts'
import { endlessRounds } from '../../../shared/statistics/columns.ts'
import type { QueueIds } from '../dedup/queue-ids.ts'
import type { DeathReason, DeliveryHistory } from '../log/delivery-history.ts'
import type { QueueLog } from '../log/log.ts'
import { levelSpan, scheduledLevel } from '../log/log.ts'
import type { MessageTable } from '../message/message-table.ts'
import { publishFlagsOf } from '../message/publish-flags.ts'
import type { Annotations } from './annotations.ts'
import type { BoundedQueue } from './bounds.ts'
import { Bounds, needsBounds } from './bounds.ts'
import { takeOut } from './browse.ts'
import type { ClassicFailures } from './classic-failures.ts'
import type { DyingQueue } from './death.ts'
import { keepsDeadLetters } from './death.ts'
import { DelayedRetries } from './delayed-retry.ts'
import { DeliveryCounts } from './delivery-counts.ts'
import type { LengthLimit } from './length-limit.ts'
import type { PrioritizedQueue } from './priority-levels.ts'
import { PriorityLevels } from './priority-levels.ts'
import { PriorityList } from './priority-list.ts'
import type { Queue } from './queue.ts'
import { waitingCount } from './queue.ts'
import type { QueueContext } from './queue-context.ts'
import { dueLevel, lastLevelOf, quorumFlags } from './quorum-levels.ts'
import type { ReturningQueue } from './quorum-return.ts'
import { countReturn } from './quorum-return.ts'
import type { ReadyList } from './ready-list.ts'
import type { SchedulingQueue } from './scheduled-messages.ts'
import { ScheduledMessages } from './scheduled-messages.ts'
import { dyingMax, dyingRefill } from './waiting-deaths.ts'
import type { WaitingList } from './waiting-list.ts'

/** What this file needs of the queue. */
export interface HoldingQueue extends Queue {
  /** Other than by a publish or a delivery: a message was dropped, dead-lettered or moved. */
  readyCountChanged(): void
}

export class QueueMessages
  implements PrioritizedQueue, DyingQueue, BoundedQueue, ReturningQueue, SchedulingQueue
{
  readonly id: number
  readonly durable: boolean
  /** What the queue's arguments and the policy that applies to it add up to. */
  settings: QueueSettings
  deleted: boolean
  /** The waiting messages of all priorities. */
  ready: WaitingList
  readonly lowest: ReadyList
  readonly levels: PriorityLevels
  /** Size of the bodies that wait or are delivered and unsettled, without those of `levels.scheduled`. */
  bytes: number
  /** How many messages are on their way to the dead-letter exchange. */
  dyingCount: number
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
  private counts: DeliveryCounts | undefined = undefined
  /** Returned messages that wait before the next attempt. Undefined until there is one. */
  retries: DelayedRetries | undefined
  /** Undefined until a message of a classic queue comes back from, or again to, a receiver of AMQP 1.0. */
  failures: ClassicFailures | undefined = undefined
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
    this.bounds = undefined
    this.ids = undefined
    this.retries = undefined
    this.watched = 0
    this.configure(settings)
  }

  /** How often messages were delivered in vain, and which are dying. Quorum queues only. */
  get history(): DeliveryHistory | undefined {
    return this.counts?.history
  }

  configure(settings: QueueSettings): void {
    const { context, levels, settings: before } = this
    const hadQuorumLevels = levels.hasQuorumLevels
    this.settings = settings
    if (!levels.isQuorum) this.counts = undefined
    else this.counts ??= new DeliveryCounts(context, (position) => levels.logOf(position))
    this.watched = settings.isVerbatim
      ? 0
      : EntryFlag.expiration | (levels.isQuorum ? quorumFlags : 0)
    if (!levels.canSchedule) this.watched &= ~EntryFlag.deliveryTime
    if (settings.type !== before.type || levels.hasQuorumLevels !== hadQuorumLevels) {
      // The type decides in which order levels and returned messages are delivered.
      if (this.ready instanceof PriorityList) this.ready = new PriorityList(levels)
      if (levels.isQuorum) levels.trackDeliveries()
    }
    if (this.bounds !== undefined) this.bounds.configure(settings)
    else if (needsBounds(settings)) this.ensureBounds()
    if ((settings.priorityMax ?? 0) > 0) this.prioritise()
    if (settings.deduplication?.durable !== before.deduplication?.durable) this.forgetIds()
    if (settings.deduplication !== undefined) this.deduplicate(settings.deduplication)
  }

  private forgetIds(): void {
    this.ids?.destroy()
    this.ids = undefined
  }

  private deduplicate(settings: DeduplicationSettings): void {
    if (this.ids !== undefined) this.ids.configure(settings)
    else this.ids = this.context.newIds?.(this, settings)
    if (this.ids !== undefined) this.watched |= EntryFlag.headers
  }

  ensureBounds(): Bounds {
    this.bounds ??= new Bounds(this, this.context, this.settings)
    return this.bounds
  }

  /** Messages that wait for their delivery time, or for a delayed retry. */
  delayedCount(): number {
    return (this.retries?.count() ?? 0) + (this.levels.scheduled?.count() ?? 0)
  }

  delayedBytes(): number {
    return (this.retries?.bytes ?? 0) + (this.levels.scheduled?.waitingBytes() ?? 0)
  }

  endFirstDelay(): boolean {
    if (this.retries?.putBackFirst() === true) return true
    return this.levels.scheduled?.releaseFirst(Number.POSITIVE_INFINITY) === true
  }

  /** Size of the bodies that wait, delayed or not. */
  waitingBytes(): number {
    const { unackedBytes } = this.queue
    // The size of messages on disk may be an estimate. An empty queue forgets what that was off by.
    if (this.queue.readyCount() === 0) this.bytes = unackedBytes + (this.retries?.bytes ?? 0)
    return Math.max(0, this.bytes - unackedBytes) + (this.levels.scheduled?.waitingBytes() ?? 0)
  }

  isIdle(): boolean {
    return this.queue.unackedCount === 0 && this.dyingCount === 0 && waitingCount(this.queue) === 0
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
    const level = this.levels.levelOfNew(flags)
    if (level !== 0) this.prioritise()
    return level
  }

  lists(): readonly ReadyList[] {
    return this.ready instanceof PriorityList ? this.ready.lists : [this.lowest]
  }

  prioritise(): PriorityList {
    if (this.ready instanceof PriorityList) return this.ready
    const ready = new PriorityList(this.levels)
    this.ready = ready
    this.ensureBounds()
    return ready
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
    this.wake()
  }

  private giveBack(row: number, position: number): void {
    this.ready.giveBack(row, position)
    this.levels.at(position)?.returnedPaging?.schedule()
  }

  /** A delivery has ended with an `outcome` that requeues the message. */
  takeBack(row: number, position: number, outcome: number): void {
    const { context, counts } = this
    if (outcome !== Outcome.requeue) this.follow(position)
    if (this.bounds?.returned(row, position) === true) this.die(row, position, 'expired')
    else if (counts === undefined || !countReturn(this, counts, context, row, position, outcome)) {
      this.giveBack(row, position)
      this.wake()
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

  dieOfDeliveries(row: number, position: number): void {
    this.bounds?.left(row)
    this.die(row, position, 'delivery_limit')
  }

  delayRetry(row: number, position: number, delayMs: number): void {
    this.bounds?.held(row, position)
    this.retryLater(row, position, delayMs)
  }

  private retryLater(row: number, position: number, delayMs: number): void {
    // A length limit that comes later may have to end the wait while it is being set up.
    this.ensureBounds()
    this.retries ??= new DelayedRetries(this.context, this)
    this.retries.add(row, position, delayMs)
  }

  offerDeadLetter(row: number, position: number, delayMs: number): void {
    this.beginMove(row, position)
    this.context.deaths.add(this, row, position, 'delivery_limit', (isTaken) => {
      if (!isTaken) return this.cancelMove(row, position, delayMs)
      this.countDeath('delivery_limit')
      this.queue.consumers.tap?.died(row, 'delivery_limit')
      this.queue.readyCountChanged()
      this.completeMove(row, position)
    })
  }

  /** Keeps a message that has no position yet until the monotonic time `due`. Returns its position. */
  schedule(row: number, due: number): number {
    this.bytes -= this.table.bodySize[row] as number
    return this.ensureScheduled().add(row, due)
  }

  private ensureScheduled(): ScheduledMessages {
    this.prioritise()
    this.levels.scheduled ??= new ScheduledMessages(this, this.context)
    return this.levels.scheduled
  }

  reschedule(row: number, position: number, history: number, due: number): void {
    const next = this.schedule(row, due)
    this.move(row, position, next, history)
    this.bounds?.held(row, next)
  }

  /** Returns the new position. `passes`: it is delivered at once, and no other due message waits. */
  makeDue(row: number, position: number, passes = false): number {
    this.bytes += this.table.bodySize[row] as number
    this.bounds?.entered(row)
    const next = passes ? this.ready.pass(dueLevel) : this.ready.push(row, dueLevel)
    this.move(row, position, next, this.history?.get(position) ?? 0)
    return next
  }

  moveToEnd(row: number, position: number, history: number): boolean {
    if (!this.canMove(row)) return false
    const level = position < levelSpan ? 0 : lastLevelOf(publishFlagsOf(this.table, row))
    this.move(row, position, this.ready.push(row, level), history)
    return true
  }

  canMove(row: number): boolean {
    const { log } = this.context
    if (this.ids?.hasUnread === true) return false
    const extents = (this.table.extentsOf(row)?.length ?? 0) / extentWords
    return this.log === undefined || (!log.holdsBackCopies() && log.hasRoom(extents, 1))
  }

  /** A message has got the position `next`. Its id, its expiry and the `history` of its deliveries follow. */
  move(row: number, position: number, next: number, history: number): void {
    const { table } = this
    table.hold(row)
    this.bytes += table.bodySize[row] as number
    this.bounds?.moved(position, next)
    if (this.log !== undefined) this.context.log.beginAtomic()
    this.append(table.flags[row] as number, next, row, this.bounds)
    this.ids?.moved(position, next)
    if (position === this.followed) this.followed = next
    this.drop(row, position)
    if (history !== 0) this.counts?.set(next, history)
    if (this.log !== undefined) this.context.log.endAtomic()
    this.wake()
  }

  wake(): void {
    this.context.wake(this.queue)
  }

  /** Forgets the delivery count, the expiry and the id of a message. */
  forget(position: number): void {
    if (position === this.followed) this.followed = nowhere
    this.counts?.forget(position)
    this.failures?.forget(position)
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
    this.failures = undefined
    this.followed = nowhere
    const { scheduled } = this.levels
    const count = this.ready.size() + (scheduled?.dropBelow(scheduled.endPosition()) ?? 0)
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
    this.queue.counts.died(reason, this.settings.deadLetterExchange !== undefined)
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
    this.ensureBounds().restoreExpiry(position, at, !this.levels.isScheduled(position))
  }

  restoreLevel(level: number): void {
    if (this.levels.canSchedule && level === scheduledLevel) this.ensureScheduled()
    else this.prioritise().level(level)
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
    if (counts.published === 0)
      this.bytes = this.ready.bytes(this.table) + unackedBytes + (this.retries?.bytes ?? 0)
    this.wake()
  }
}

/** Stands for the position of a message that never entered the queue. */
const nowhere = -1
