// The messages that wait in a queue, or in one of its priority levels, in the order of their
// positions. They are in three places:
//
// - New messages are in a ring buffer. Their positions follow from their places in it, and are not
//   stored.
// - Before them comes the part that was moved to disk (stored-part.ts), if memory was short.
// - Messages that consumers gave back are in a heap by position. So are those that are not
//   persistent and can't be moved to disk while their neighbours are.

import { EntryFlag } from '../../../shared/bus/wire.ts'
import { idleCapacityMax, noInts } from '../../../shared/bytes/empty.ts'
import type { SizedSpan } from '../log/log.ts'
import { levelOf } from '../log/log.ts'
import type { MessageTable } from '../message/message-table.ts'
import type { ClearedMessages } from './cleared-messages.ts'
import { ReturnedMessages } from './returned-messages.ts'
import { StoredPart } from './stored-part.ts'
import type { WaitingList } from './waiting-list.ts'
import { notThere, removedOnDisk } from './waiting-list.ts'

const firstCapacity = 16
/**
 * Bytes that a message in memory costs beside its entry: its row, its place here, its share of the
 * unused rest of a slab.
 */
const messageOverhead = 64

/**
 * So many places in the ring may be empty because their messages have died at once, or because a
 * restart has not brought them back.
 */
const holesMax = 4096

/**
 * The position of a message is its number in the queue. It keeps that when a consumer gives it
 * back.
 */
export class ReadyList implements WaitingList {
  /** The message that `take` has taken last. */
  takenRow: number
  takenPosition: number
  takenReturned: boolean
  removedBytes: number
  /** Rows of new messages. A removed one leaves -1, but never at the head. */
  private ring: Int32Array
  private head: number
  private count: number
  private holes: number
  private base: number
  private readonly returned: ReturnedMessages
  readonly stored: StoredPart
  /** Size of the bodies that the last `dropReturned` has released. */
  private droppedBytes: number
  /**
   * Messages below this position may have been delivered before. Since they go out in order, it is
   * one more than the highest position ever delivered.
   */
  deliveredTo: number
  /** Positions from here on were given out since the start, so an earlier broker may have used them too. */
  restoredTo: number

  /** Positions begin at `base`. */
  constructor(base: number = 0) {
    this.takenRow = -1
    this.takenPosition = 0
    this.takenReturned = false
    this.removedBytes = 0
    this.ring = noInts
    this.head = 0
    this.count = 0
    this.holes = 0
    this.base = base
    this.returned = new ReturnedMessages()
    this.stored = new StoredPart()
    this.droppedBytes = 0
    this.deliveredTo = base
    this.restoredTo = base
  }

  size(): number {
    return this.count - this.holes + this.returned.count + this.stored.size()
  }

  isEmpty(): boolean {
    return this.size() === 0
  }

  // HOT: once per queued message
  /** Adds a new message at the end; returns its position. */
  push(row: number): number {
    if (this.count === this.ring.length) this.grow()
    this.ring[(this.head + this.count) & (this.ring.length - 1)] = row
    return this.base + this.count++
  }

  // HOT: once per message that goes straight to a consumer
  /**
   * Gives a position to a new message that is delivered at once. No other new one may be waiting.
   */
  pass(): number {
    this.deliveredTo = this.base + 1
    return this.base++
  }

  skip(): number {
    const position = this.base + this.count
    this.reach(position + 1)
    return position
  }

  // HOT: once per delivery from a backlog
  /** Takes the first message and sets the `taken` fields. False when there is none in memory. */
  take(): boolean {
    if (this.returned.count > 0 || this.stored.size() > 0) return this.takeOld()
    if (this.count === 0) return false
    this.takenRow = this.ring[this.head] as number
    this.takenPosition = this.base
    this.takenReturned = this.base < this.deliveredTo
    this.head = (this.head + 1) & (this.ring.length - 1)
    this.count--
    if (++this.base > this.deliveredTo) this.deliveredTo = this.base
    if (this.holes > 0) this.skipHoles()
    if (this.count === 0 && this.ring.length > idleCapacityMax) this.dropRing()
    return true
  }

  remove(position: number, logged: boolean): number {
    const place = position - this.base
    if (place < 0) {
      const row = this.stored.remove(position, logged)
      if (row === removedOnDisk) this.removedBytes = this.stored.removedBytes
      return row
    }
    if (place >= this.count) return notThere
    const at = (this.head + place) & (this.ring.length - 1)
    const row = this.ring[at] as number
    if (row < 0) return notThere
    this.ring[at] = -1
    this.holes++
    if (place === 0) this.skipHoles()
    return row
  }

  /** Takes out all messages that are in memory. */
  clear(cleared: ClearedMessages): void {
    this.returned.clear(cleared)
    this.stored.clear(cleared)
    if (this.holes === 0) cleared.addPositions(this.base, this.count)
    else this.each(0, this.count, (_, position) => cleared.addPositions(position, 1))
    cleared.addRows(this.ring, this.head, this.count)
    this.base += this.count
    this.dropRing()
  }

  private dropRing(): void {
    this.ring = noInts
    this.head = 0
    this.count = 0
    this.holes = 0
  }

  returnedCount(): number {
    return this.returned.count
  }

  eachReturned(onMessage: (row: number, position: number) => void): void {
    this.returned.each(0, this.returned.count, onMessage)
  }

  removeReturnedAt(position: number): number {
    return this.returned.remove(position)
  }

  removeReturned(go: (row: number, position: number) => boolean): void {
    this.returned.removeIf(go)
  }

  each(from: number, most: number, onMessage: (row: number, position: number) => void): void {
    this.returned.each(from, most, onMessage)
    this.stored.each(from, most, onMessage)
    let left = most
    for (let i = Math.max(0, from - this.base); i < this.count && left > 0; i++) {
      const row = this.ring[(this.head + i) & (this.ring.length - 1)] as number
      if (row < 0) continue
      left--
      onMessage(row, this.base + i)
    }
  }

  bytes(messages: MessageTable): number {
    let bytes = this.stored.bytes(messages) + this.returned.bytes(messages)
    for (let i = 0; i < this.count; i++) {
      const row = this.ring[(this.head + i) & (this.ring.length - 1)] as number
      if (row >= 0) bytes += messages.bodySize[row] as number
    }
    return bytes
  }

  doubtfulBytes(): number {
    return this.stored.doubtfulBytes()
  }

  /** The row that `take` would take; -1: there is none, or it has to be read from disk first. */
  first(): number {
    const { returned, stored } = this
    if (returned.count > 0 && returned.position() < stored.firstPosition()) return returned.row()
    if (stored.size() > 0) return stored.firstRow()
    return this.count === 0 ? -1 : (this.ring[this.head] as number)
  }

  firstPosition(): number {
    const { returned, stored } = this
    const first = stored.firstPosition()
    if (returned.count > 0 && returned.position() < first) return returned.position()
    return stored.size() > 0 ? first : this.base
  }

  /** The position that the next new message will get. */
  endPosition(): number {
    return this.base + this.count
  }

  oldestArrival(messages: MessageTable): number {
    if (this.isEmpty()) return 0
    const row = this.first()
    if (row >= 0) return messages.arrivedAt[row] as number
    return this.stored.arrivals?.at(this.firstPosition()) ?? 0
  }

  /**
   * After a restart: the message of `row` is at `position`. To be called in rising order, before
   * `startAt`.
   */
  restore(row: number, position: number): void {
    this.reach(position)
    this.push(row)
  }

  /**
   * After a restart: new messages get positions from `next` on. Those below `deliveredTo` may have
   * been delivered before.
   */
  startAt(next: number, deliveredTo: number): void {
    this.reach(next)
    this.deliveredTo = deliveredTo
    this.restoredTo = next
  }

  /**
   * Treats the messages up to `position` as delivered and given back, so that any of them can be removed without
   * leaving a gap in what is on disk. False if more of them have to be read from there first.
   */
  returnUpTo(position: number): boolean {
    const { returned, stored } = this
    this.deliveredTo = Math.max(this.deliveredTo, position + 1)
    while (stored.firstPosition() <= position) {
      if (!stored.take()) return false
      returned.push(stored.takenRow, stored.takenPosition)
    }
    this.returnNew(position + 1)
    return true
  }

  /**
   * Moves the messages in memory that are below `to`, and before the part on disk, to those that were
   * given back. Returns the position at which that part begins or, without one, the new messages.
   */
  gatherFront(to: number): number {
    const { returned, stored } = this
    while (stored.take()) returned.push(stored.takenRow, stored.takenPosition)
    if (stored.onDisk > 0) return stored.diskFrom
    this.returnNew(to)
    return this.base
  }

  private returnNew(to: number): void {
    while (this.count > 0 && this.base < to) {
      this.returned.push(this.ring[this.head] as number, this.base)
      this.remove(this.base, false)
    }
  }

  levelToRead(): number {
    return this.stored.wantsMore() ? levelOf(this.base) : -1
  }

  /** After a restart: the `count` messages in [from, to) that are on disk only. */
  restoreStored(
    count: number,
    from: number,
    to: number,
    bytes: number,
    spans: readonly SizedSpan[],
  ): void {
    this.stored.extend(count, bytes, from, to, spans)
  }

  /**
   * All persistent messages below `to` can be read back from disk. Releases the rows of those for
   * which `budget` bytes of memory are not enough. Messages that are not persistent stay in memory.
   */
  pageOut(to: number, budget: number, messages: MessageTable): void {
    const { stored } = this
    let dropped = 0
    this.droppedBytes = 0
    if (stored.onDisk === 0) stored.arrivals = undefined
    if (stored.size() === 0) {
      if (!this.keepHead(to, budget, messages)) return
    } else if (this.returned.count > 0) {
      // Restored and returned messages that could not be read back yet come after those on disk.
      dropped = this.dropReturned(to, messages)
    }
    const from = dropped > 0 ? stored.to : this.base
    const end = Math.min(to, this.base + this.count)
    let bytes = this.droppedBytes
    let largest = bytes
    while (this.base < end) {
      const row = this.ring[this.head] as number
      if (row < 0) this.holes--
      else if (((messages.flags[row] as number) & EntryFlag.persistent) !== 0) {
        bytes += messages.bodySize[row] as number
        largest = Math.max(largest, messages.bodySize[row] as number)
        stored.noteArrival(this.base, messages.arrivedAt[row] as number)
        messages.release(row)
        dropped++
      } else this.returned.push(row, this.base)
      this.head = (this.head + 1) & (this.ring.length - 1)
      this.count--
      this.base++
    }
    if (this.holes > 0) this.skipHoles()
    if (dropped === 0) return
    const span = { to: Math.max(end, stored.to), bytes, unmeasured: 0, largest }
    stored.extend(dropped, bytes, from, span.to, [span])
  }

  private dropReturned(to: number, messages: MessageTable): number {
    const before = this.returned.count
    const { stored } = this
    this.returned.removeIf((row, position) => {
      if (position < stored.to || position >= to) return false
      if (((messages.flags[row] as number) & EntryFlag.persistent) === 0) return false
      this.droppedBytes += messages.bodySize[row] as number
      messages.release(row)
      return true
    })
    return before - this.returned.count
  }

  /**
   * Keeps the first messages in memory, as many as the budget allows, by moving them to the front
   * of the (empty) stored part. False, and nothing happens, if the budget is enough for all.
   */
  private keepHead(to: number, budget: number, messages: MessageTable): boolean {
    const mask = this.ring.length - 1
    const most = Math.min(this.count, to - this.base)
    let kept = 0
    let bytes = 0
    while (kept < most) {
      const row = this.ring[(this.head + kept) & mask] as number
      if (row >= 0) bytes += messages.entrySize(row) + messageOverhead
      if (bytes > budget) break
      kept++
    }
    if (kept >= most) return false
    for (let i = 0; i < kept; i++) {
      const row = this.ring[(this.head + i) & mask] as number
      if (row >= 0) this.stored.keep(row, this.base + i)
      else this.holes--
    }
    this.head = (this.head + kept) & mask
    this.count -= kept
    this.base += kept
    return true
  }

  /**
   * Makes `position` that of the next `push`. Leaves empty places in the ring, or if these were too
   * many, moves the messages before them to the heap.
   */
  private reach(position: number): void {
    const gap = position - this.base - this.count
    if (this.count > 0 && this.holes + gap <= holesMax + 8 * (this.count - this.holes)) {
      for (let i = 0; i < gap; i++) this.push(-1)
      this.holes += gap
      return
    }
    for (let i = 0; i < this.count; i++) {
      const row = this.ring[(this.head + i) & (this.ring.length - 1)] as number
      if (row >= 0) this.returned.push(row, this.base + i)
    }
    this.head = 0
    this.count = 0
    this.holes = 0
    this.base = position
  }

  private skipHoles(): void {
    const mask = this.ring.length - 1
    while (this.count > 0 && (this.ring[this.head] as number) < 0) {
      this.head = (this.head + 1) & mask
      this.count--
      this.holes--
      this.base++
    }
  }

  private takeOld(): boolean {
    const { returned, stored } = this
    if (returned.count > 0 && returned.position() < stored.firstPosition()) {
      this.takenPosition = returned.position()
      this.takenRow = returned.pop()
    } else {
      if (!stored.take()) return false
      this.takenRow = stored.takenRow
      this.takenPosition = stored.takenPosition
    }
    this.takenReturned = this.takenPosition < this.deliveredTo
    if (!this.takenReturned) this.deliveredTo = this.takenPosition + 1
    return true
  }

  /** Puts a message that was taken back in its place. */
  giveBack(row: number, position: number): void {
    const place = position - this.base
    if (place < 0 || place >= this.count) {
      this.returned.push(row, position)
      return
    }
    // It was removed from the middle of the ring. In the heap it would overtake those before it.
    this.ring[(this.head + place) & (this.ring.length - 1)] = row
    this.holes--
  }

  private grow(): void {
    const wider = new Int32Array(Math.max(firstCapacity, this.ring.length * 2))
    const tail = this.ring.length - this.head
    wider.set(this.ring.subarray(this.head), 0)
    wider.set(this.ring.subarray(0, this.head), tail)
    this.ring = wider
    this.head = 0
  }
}
