// The priority levels of a queue; a queue without priorities has one. Each has a list of waiting
// messages, and in a durable queue its own part of the log.

import type { DeathReason } from '../log/delivery-history.ts'
import type { QueueLog } from '../log/log.ts'
import { levelOf, levelSpan } from '../log/log.ts'
import type { BacklogContext, BacklogQueue } from './backlog.ts'
import { Backlog } from './backlog.ts'
import { browse } from './browse.ts'
import { ClearedMessages } from './cleared-messages.ts'
import type { LengthLimit } from './length-limit.ts'
import { ReadyList } from './ready-list.ts'
import { releaseRows } from './row-release.ts'

/** What this file needs of the queue. */
export interface PrioritizedQueue extends BacklogQueue {
  readonly id: number
  readonly durable: boolean
}

export class PriorityLevels {
  readonly lowest: ReadyList
  /** The log of the lowest level; undefined in a transient queue. */
  readonly log: QueueLog | undefined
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

  /** Makes the list of a level, when its first message comes. */
  open(level: number): ReadyList {
    const { queue, context, backlogs } = this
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
    return position < levelSpan ? this.log : this.backlogs[levelOf(position)]?.log
  }

  isLogged(position: number): boolean {
    const log = this.logOf(position)
    return log !== undefined && this.context.log.isAlive(log, position)
  }

  /** The lists of the levels that have ever had a message, the lowest first. */
  lists(): ReadyList[] {
    return this.backlogs.flatMap((backlog) => backlog?.list ?? [])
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
    if (this.log !== undefined) this.context.log.deleteQueue(this.log)
  }
}
