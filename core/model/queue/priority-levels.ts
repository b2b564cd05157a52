// The priority levels of a queue; a queue without priorities has one. Each has a list of waiting
// messages, and in a durable queue its own part of the log.

import { priorityOf, priorityShift } from '../../../shared/bus/wire.ts'
import type { QueueSettings } from '../../../shared/queue-settings.ts'
import type { DeathReason } from '../log/delivery-history.ts'
import type { QueueLog } from '../log/log.ts'
import { levelOf, levelSpan, scheduledLevel } from '../log/log.ts'
import type { BacklogContext, BacklogQueue } from './backlog.ts'
import { Backlog } from './backlog.ts'
import { browse } from './browse.ts'
import { ClearedMessages } from './cleared-messages.ts'
import type { LengthLimit } from './length-limit.ts'
import { classicLevelOf, quorumLevelOf, quorumRankOf } from './quorum-levels.ts'
import { ReadyList } from './ready-list.ts'
import { releaseRows } from './row-release.ts'
import type { ScheduledMessages } from './scheduled-messages.ts'

/** What this file needs of the queue. */
export interface PrioritizedQueue extends BacklogQueue {
  readonly id: number
  readonly durable: boolean
  readonly settings: QueueSettings
}

export class PriorityLevels {
  /** The list of level 0, which has the messages without a priority. */
  readonly lowest: ReadyList
  /** The log of that level; undefined in a transient queue. */
  readonly log: QueueLog | undefined
  /** Undefined until a message of a quorum queue has to wait for its delivery time. */
  scheduled: ScheduledMessages | undefined = undefined
  /** Set while the messages of an altered queue are sorted (core/shard/operator/priority-sort.ts). */
  isUnsorted = false
  private readonly queue: PrioritizedQueue
  private readonly context: BacklogContext
  private readonly backlogs: (Backlog | undefined)[]

  constructor(queue: PrioritizedQueue, context: BacklogContext) {
    this.queue = queue
    this.context = context
    // An array that grows from nothing gets room for 17 levels at once.
    this.backlogs = [undefined]
    this.lowest = this.open(0)
    this.log = this.backlogs[0]?.log
  }

  get isQuorum(): boolean {
    return this.queue.settings.type === 'quorum'
  }

  get hasQuorumLevels(): boolean {
    return this.isQuorum || this.queue.settings.alteration?.hasQuorumLevels === true
  }

  /** False if the level for delivery times is, or may have been until a crash, that of a classic priority. */
  get canSchedule(): boolean {
    const isFilled = this.queue.settings.alteration?.fillsScheduledLevel === true
    return this.hasQuorumLevels && !isFilled && this.backlogs[scheduledLevel] === undefined
  }

  // HOT: once per publish to a bounded queue
  /** The level that the priority in these flags belongs to. */
  levelOfPriority(flags: number): number {
    if (this.isQuorum) return quorumLevelOf(flags)
    const priority = Math.min(priorityOf(flags), this.queue.settings.priorityMax ?? 0)
    return this.hasQuorumLevels ? classicLevelOf(priority) : priority
  }

  // HOT: once per publish to a bounded queue
  /** The level for a new message. While earlier ones of its priority may be in any, it goes behind all. */
  levelOfNew(flags: number): number {
    let level = this.levelOfPriority(flags)
    if (!this.isUnsorted) return level
    for (const [other, backlog] of this.backlogs.entries())
      if (backlog?.list.isEmpty() === false && this.rankOf(other) < this.rankOf(level))
        level = other
    return level
  }

  highestRank(): number {
    return this.rankOf(this.levelOfPriority(255 << priorityShift))
  }

  /** The queue has become a quorum queue, and has delivered messages without telling the log. */
  trackDeliveries(): void {
    for (const backlog of this.backlogs)
      if (backlog?.log !== undefined)
        this.context.log.trackFrom(backlog.log, backlog.list.deliveredTo)
  }

  /** Of two levels, the one with the higher rank is delivered first. */
  rankOf(level: number): number {
    return this.hasQuorumLevels ? quorumRankOf(level) : level
  }

  /** `rankOf` the level that the message at `position` belongs to. */
  rankAt(position: number): number {
    return this.rankOf(levelOf(position))
  }

  /** The list of a level, which is made when its first message comes. */
  open(level: number): ReadyList {
    const { queue, context, backlogs } = this
    const known = backlogs[level]
    if (known !== undefined) return known.list
    const list = new ReadyList(level * levelSpan)
    const backlog = new Backlog(queue, list, context)
    while (backlogs.length <= level) backlogs.push(undefined)
    backlogs[level] = backlog
    if (queue.durable) backlog.log = context.log.openQueue(queue.id, backlog, level)
    return list
  }

  // HOT: once per message of a queue with priorities
  /**
   * The log of the level that the message at `position` belongs to; undefined in a transient queue.
   */
  logOf(position: number): QueueLog | undefined {
    if (position < levelSpan) return this.log
    return (this.isScheduled(position) ? this.scheduled : this.at(position))?.log
  }

  isScheduled(position: number): boolean {
    return this.scheduled !== undefined && levelOf(position) === scheduledLevel
  }

  isLogged(position: number): boolean {
    const log = this.logOf(position)
    return log !== undefined && this.context.log.isAlive(log, position)
  }

  /** The lists of the levels that have ever had a message, the highest priority first. */
  lists(): ReadyList[] {
    return this.backlogs
      .flatMap((backlog) => backlog?.list ?? [])
      .sort((one, other) => this.rankAt(other.endPosition()) - this.rankAt(one.endPosition()))
  }

  /** Whether a message waits at `position`, in memory or on disk. */
  isWaiting(position: number): boolean {
    const backlog = this.at(position)
    if (backlog === undefined) return false
    return backlog.isStored(position) || browse(backlog.list, position, 1)[0]?.position === position
  }

  /** Reads the next messages of a level from disk. */
  fetch(level: number): void {
    const log = this.backlogs[level]?.log
    if (log !== undefined) this.context.log.fetch(log)
  }

  /** Has messages on disk measured, if they may turn out to be over the limit. */
  measureBeyond(limit: LengthLimit, doubtfulBytes: number): void {
    let bytes = 0
    for (const backlog of this.backlogs) bytes += backlog?.list.stored.unmeasuredBytes() ?? 0
    if (limit.isOver(0, doubtfulBytes - bytes))
      for (const backlog of this.backlogs) backlog?.measure()
  }

  /** Messages that are on disk only. */
  onDiskCount(): number {
    let count = 0
    for (const backlog of this.backlogs) count += backlog?.list.stored.onDisk ?? 0
    return count
  }

  /** Drops the messages that are on disk only, without reading them. */
  dropStored(): void {
    for (const backlog of this.backlogs) backlog?.dropStored()
  }

  /** Drops the messages that wait in memory, and returns their positions. The log is not told. */
  dropInMemory(): ClearedMessages['ranges'] {
    const cleared = new ClearedMessages()
    for (const backlog of this.backlogs) backlog?.list.clear(cleared)
    for (const rows of cleared.rows) releaseRows(this.context, rows)
    return cleared.ranges
  }

  /**
   * Dead-letters a message that is on disk only, once it is read. It has to be out of its list
   * already.
   */
  deadLetterStored(position: number, reason: DeathReason): void {
    this.at(position)?.ensureWaitingDeaths().putStored(position, reason)
  }

  /**
   * Makes a message wait because too many are being dead-lettered already. False, and nothing
   * happens, if it is not in the log.
   */
  postponeDeath(row: number, position: number): boolean {
    if (!this.isLogged(position)) return false
    this.at(position)?.ensureWaitingDeaths().put(row, position)
    return true
  }

  /** How many messages are to be dead-lettered and have to wait for it. */
  waitingDeathCount(): number {
    let count = 0
    for (const backlog of this.backlogs) count += backlog?.waitingDeaths?.count() ?? 0
    return count
  }

  /** The level that the message at `position` belongs to. */
  at(position: number): Backlog | undefined {
    return this.backlogs[levelOf(position)]
  }

  /**
   * The first message from position `from` on that waits on disk only, and the log of its level.
   */
  nextStored(from: number): { readonly position: number; readonly log: QueueLog } | undefined {
    for (let level = levelOf(from); level < this.backlogs.length; level++) {
      const backlog = this.backlogs[level]
      if (backlog?.log === undefined) continue
      const position = backlog.nextStored(Math.max(from, level * levelSpan))
      if (position < Number.POSITIVE_INFINITY) return { position, log: backlog.log }
    }
    return undefined
  }

  /** Messages that wait to be dead-lettered may go on. */
  goOnDying(): void {
    for (const backlog of this.backlogs) backlog?.waitingDeaths?.goOn()
  }

  /** The queue is gone. */
  destroy(): void {
    for (const backlog of this.backlogs) backlog?.destroy()
    this.scheduled?.destroy()
    if (this.log !== undefined) this.context.log.deleteQueue(this.log)
  }
}
