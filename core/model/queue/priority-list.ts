// The waiting messages of a queue with priorities: one list for each priority level that is in use.
// The positions of a level begin at `level * levelSpan`, so a position tells the level. The highest
// priority that has messages comes next. In a quorum queue, returned messages go before that.

import { levelOf } from '../log/log.ts'
import type { MessageTable } from '../message/message-table.ts'
import type { PriorityLevels } from './priority-levels.ts'
import type { ReadyList } from './ready-list.ts'
import { ReturnOrder } from './return-order.ts'
import type { WaitingList } from './waiting-list.ts'

const levelsMax = 256

export class PriorityList implements WaitingList {
  takenRow: number
  takenPosition: number
  takenReturned: boolean
  removedBytes: number
  private readonly levels: PriorityLevels
  /** The lists by the ranks of their levels; undefined where no message has ever come. */
  private readonly ranks: (ReadyList | undefined)[] = []
  /** The same lists without gaps, in no order. */
  readonly lists: ReadyList[] = []
  /**
   * A bit for each rank that may have messages. Ranks found empty are cleared, and not looked at
   * again.
   */
  private readonly filled: Int32Array
  /** Quorum queues only. */
  private readonly returns: ReturnOrder | undefined

  constructor(levels: PriorityLevels) {
    this.takenRow = -1
    this.takenPosition = 0
    this.takenReturned = false
    this.removedBytes = 0
    this.levels = levels
    this.filled = new Int32Array(levelsMax / 32).fill(-1)
    for (const list of levels.lists()) this.level(levelOf(list.endPosition()))
    this.returns = levels.isQuorum ? new ReturnOrder() : undefined
    this.returns?.add(levels.lowest, levels.lowest.returnedCount())
  }

  /** The list of a level, which is made if it is missing. The caller may add messages to it. */
  level(level: number): ReadyList {
    const { filled, levels, ranks } = this
    const rank = levels.rankOf(level)
    filled[rank >> 5] = (filled[rank >> 5] as number) | (1 << (rank & 31))
    const known = ranks[rank]
    if (known !== undefined) return known
    while (ranks.length <= rank) ranks.push(undefined)
    const made = levels.open(level)
    ranks[rank] = made
    this.lists.push(made)
    return made
  }

  // HOT: once per publish to a queue with priorities and a limit
  size(): number {
    let size = 0
    for (let i = 0; i < this.lists.length; i++) size += (this.lists[i] as ReadyList).size()
    return size
  }

  isEmpty(): boolean {
    return this.next() === undefined
  }

  push(row: number, level: number): number {
    return this.level(level).push(row)
  }

  pass(level: number): number {
    return this.level(level).pass()
  }

  skip(level: number): number {
    return this.level(level).skip()
  }

  take(): boolean {
    const list = this.next()
    if (list === undefined || !list.take()) return false
    this.returns?.taken()
    this.takenRow = list.takenRow
    this.takenPosition = list.takenPosition
    this.takenReturned = list.takenReturned
    return true
  }

  first(): number {
    return this.next()?.first() ?? -1
  }

  firstPosition(): number {
    return this.next()?.firstPosition() ?? Number.POSITIVE_INFINITY
  }

  oldestArrival(messages: MessageTable): number {
    let oldest = Number.POSITIVE_INFINITY
    for (const list of this.lists) {
      if (list.isEmpty()) continue
      oldest = Math.min(oldest, list.oldestArrival(messages))
    }
    return oldest === Number.POSITIVE_INFINITY ? 0 : oldest
  }

  /** The level whose next messages should be read from disk now; -1: none. */
  levelToRead(): number {
    return this.next()?.levelToRead() ?? -1
  }

  giveBack(row: number, position: number): void {
    const list = this.level(levelOf(position))
    list.giveBack(row, position)
    if (position < list.deliveredTo) this.returns?.add(list, 1)
  }

  remove(position: number, logged: boolean): number {
    const list = this.level(levelOf(position))
    const row = list.remove(position, logged)
    this.removedBytes = list.removedBytes
    return row
  }

  returnedCount(): number {
    let count = 0
    for (const list of this.lists) count += list.returnedCount()
    return count
  }

  removeReturnedAt(position: number): number {
    return this.level(levelOf(position)).removeReturnedAt(position)
  }

  removeReturned(go: (row: number, position: number) => boolean): void {
    for (const list of this.lists) list.removeReturned(go)
  }

  each(from: number, most: number, onMessage: (row: number, position: number) => void): void {
    for (const list of this.lists) list.each(from, most, onMessage)
  }

  bytes(messages: MessageTable): number {
    let bytes = 0
    for (const list of this.lists) bytes += list.bytes(messages)
    return bytes
  }

  doubtfulBytes(): number {
    let bytes = 0
    for (const list of this.lists) bytes += list.doubtfulBytes()
    return bytes
  }

  /** The list that has the next message to deliver. */
  private next(): ReadyList | undefined {
    const returned = this.returns?.first()
    if (returned !== undefined) return returned
    const { filled, ranks } = this
    for (let word = (ranks.length - 1) >> 5; word >= 0; word--) {
      while (filled[word] !== 0) {
        const rank = (word << 5) + 31 - Math.clz32(filled[word] as number)
        const list = ranks[rank]
        if (list !== undefined && list.size() > 0) return list
        filled[word] = (filled[word] as number) & ~(1 << (rank & 31))
      }
    }
    return undefined
  }

  /** Messages may have come to any level without `push`, for example from disk. */
  lookAgain(): void {
    this.filled.fill(-1)
  }
}
