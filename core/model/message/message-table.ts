// The messages that a shard keeps. Their bytes are in slabs; this table has a row of integers for
// each, which says where. A message that is in several queues has one row and a count of its
// holders. The bytes can be reused when the last holder has released it.

import type { Arena } from '../../../shared/bus/arena.ts'
import type { SlabReclaimer } from '../../../shared/bus/slab-reclaimer.ts'
import { EntryFlag, entryWords, extentWords } from '../../../shared/bus/wire.ts'
import { idleCapacityMax } from '../../../shared/bytes/empty.ts'
import { readTimestamp } from '../../../shared/message/timestamp.ts'

const firstCapacity = 1024

/**
 * An entry is described in shared/bus/wire.ts. A row is in use from `add` to the last `release`,
 * and is then used again.
 */
export class MessageTable {
  slab: Int32Array
  at: Int32Array
  exchangeAndKeySize: Int32Array
  extraSize: Int32Array
  propsSize: Int32Array
  bodySize: Int32Array
  flags: Int32Array
  /** When each came to its queue, in the clock's milliseconds; 0: before the last restart. */
  arrivedAt: Float64Array
  /** What `add` enters there: when the messages came that are being handled. */
  arrival: number
  /** How many rows are in use. */
  count: number
  /** How many holders all rows have together. */
  holds = 0
  /** The size of all messages, and of the dead letters among them. */
  bytes = 0
  deadBytes = 0
  /** For each slab, the bytes of messages that are still held. */
  readonly slabLiveBytes: Int32Array
  private holders: Int32Array
  private readonly extents: Map<number, Int32Array>
  private readonly reclaimer: SlabReclaimer
  private readonly arena: Arena
  private readonly slabBytes: number
  private free: Int32Array
  private freeCount: number
  private capacity: number
  private top: number

  constructor(arena: Arena, reclaimer: SlabReclaimer) {
    this.slab = new Int32Array(firstCapacity)
    this.at = new Int32Array(firstCapacity)
    this.exchangeAndKeySize = new Int32Array(firstCapacity)
    this.extraSize = new Int32Array(firstCapacity)
    this.propsSize = new Int32Array(firstCapacity)
    this.bodySize = new Int32Array(firstCapacity)
    this.flags = new Int32Array(firstCapacity)
    this.arrivedAt = new Float64Array(firstCapacity)
    this.arrival = 0
    this.holders = new Int32Array(firstCapacity)
    this.free = new Int32Array(firstCapacity)
    this.freeCount = 0
    this.extents = new Map()
    this.reclaimer = reclaimer
    this.arena = arena
    this.slabBytes = arena.slabBytes
    this.capacity = firstCapacity
    this.top = 0
    this.count = 0
    this.slabLiveBytes = new Int32Array(arena.slabCount)
  }

  // HOT: once per message kept
  /**
   * Adds the message with entry words at `words[e..]`, which has one holder then. Returns its row.
   */
  add(words: Int32Array, e: number, flags: number): number {
    const row = this.freeCount > 0 ? (this.free[--this.freeCount] as number) : this.grow()
    const slab = words[e] as number
    this.slab[row] = slab
    this.at[row] = words[e + 1] as number
    this.exchangeAndKeySize[row] = words[e + 2] as number
    this.extraSize[row] = words[e + 3] as number
    this.propsSize[row] = words[e + 4] as number
    this.bodySize[row] = words[e + 5] as number
    this.flags[row] = flags
    this.arrivedAt[row] = this.arrival
    this.holders[row] = 1
    this.count++
    this.holds++
    this.countBytes(row, this.entrySize(row))
    this.retain(slab, this.firstExtentSize(row))
    const count = words[e + 6] as number
    if (count !== 0) this.addExtents(row, words, e + entryWords, count)
    return row
  }

  // HOT: once per further queue
  hold(row: number): void {
    this.holders[row] = (this.holders[row] as number) + 1
    this.holds++
  }

  // HOT: once per settled delivery
  /** Removes one holder. After the last one, the row is free and the bytes may be reused. */
  release(row: number): void {
    const left = (this.holders[row] as number) - 1
    this.holders[row] = left
    this.holds--
    if (left !== 0) return
    this.countBytes(row, -this.entrySize(row))
    if (this.extents.size !== 0) this.dropExtents(row)
    const slab = this.slab[row] as number
    this.slabLiveBytes[slab] = (this.slabLiveBytes[slab] as number) - this.firstExtentSize(row)
    this.reclaimer.release(slab)
    this.count--
    this.free[this.freeCount++] = row
  }

  /**
   * The further extents of a message that did not fit into one slab, as (slab, offset, size);
   * undefined: it has none.
   */
  extentsOf(row: number): Int32Array | undefined {
    return this.extents.size === 0 ? undefined : this.extents.get(row)
  }

  /** Writes the entry words of a row to `words[e..]`, followed by its further extents. */
  writeEntry(row: number, words: Int32Array, e: number): void {
    const extents = this.extentsOf(row)
    words[e] = this.slab[row] as number
    words[e + 1] = this.at[row] as number
    words[e + 2] = this.exchangeAndKeySize[row] as number
    words[e + 3] = this.extraSize[row] as number
    words[e + 4] = this.propsSize[row] as number
    words[e + 5] = this.bodySize[row] as number
    words[e + 6] = extents === undefined ? 0 : extents.length / extentWords
    if (extents !== undefined) words.set(extents, e + entryWords)
  }

  /** How many bytes of the entry are in its first slab. */
  firstExtentSize(row: number): number {
    return Math.min(this.entrySize(row), this.slabBytes - (this.at[row] as number))
  }

  /** Size of the whole entry. */
  entrySize(row: number): number {
    return (
      (this.exchangeAndKeySize[row] as number) +
      (this.extraSize[row] as number) +
      (this.propsSize[row] as number) +
      (this.bodySize[row] as number)
    )
  }

  /** Where the properties begin in the message's slab. */
  propsAt(row: number): number {
    return (
      (this.at[row] as number) +
      (this.exchangeAndKeySize[row] as number) +
      (this.extraSize[row] as number)
    )
  }

  /** The property `timestamp` of a message, in seconds since 1970; 0: it has none. */
  timestampOf(row: number): number {
    if ((this.propsSize[row] as number) === 0) return 0
    return readTimestamp(this.arena.slab(this.slab[row] as number), this.propsAt(row))
  }

  slabBytesOf(slab: number): Buffer {
    return this.arena.slab(slab)
  }

  /** All rows in use are below this. */
  rowsEnd(): number {
    return this.top
  }

  isAlive(row: number): boolean {
    return (this.holders[row] as number) > 0
  }

  isShared(row: number): boolean {
    return (this.holders[row] as number) > 1
  }

  /**
   * The first extent of `row` was copied to offset `at` of `slab`, and is found there from now on.
   */
  move(row: number, slab: number, at: number): void {
    const size = this.firstExtentSize(row)
    const old = this.slab[row] as number
    this.retain(slab, size)
    this.slab[row] = slab
    this.at[row] = at
    this.slabLiveBytes[old] = (this.slabLiveBytes[old] as number) - size
    this.reclaimer.release(old)
  }

  /** Gives back the rows behind the last one in use, since a table that has held millions would keep an alarm on. */
  shrink(): void {
    if (this.capacity <= idleCapacityMax || this.count > this.capacity / 4) return
    while (this.top > 0 && !this.isAlive(this.top - 1)) this.top--
    // The lowest rows are used first, so that the high ones are free the next time.
    this.freeCount = 0
    for (let row = this.top - 1; row >= 0; row--)
      if (!this.isAlive(row)) this.free[this.freeCount++] = row
    const capacity = Math.max(firstCapacity, 2 * this.top)
    if (capacity < this.capacity) this.resize(capacity)
  }

  private countBytes(row: number, bytes: number): void {
    this.bytes += bytes
    if (((this.flags[row] as number) & EntryFlag.died) !== 0) this.deadBytes += bytes
  }

  private retain(slab: number, size: number): void {
    this.reclaimer.retain(slab)
    this.slabLiveBytes[slab] = (this.slabLiveBytes[slab] as number) + size
  }

  private addExtents(row: number, words: Int32Array, from: number, count: number): void {
    const kept = words.slice(from, from + count * extentWords)
    this.extents.set(row, kept)
    for (let i = 0; i < kept.length; i += extentWords) {
      this.retain(kept[i] as number, kept[i + 2] as number)
    }
  }

  private dropExtents(row: number): void {
    const kept = this.extents.get(row)
    if (kept === undefined) return
    this.extents.delete(row)
    for (let i = 0; i < kept.length; i += extentWords) {
      const slab = kept[i] as number
      this.slabLiveBytes[slab] = (this.slabLiveBytes[slab] as number) - (kept[i + 2] as number)
      this.reclaimer.release(slab)
    }
  }

  private grow(): number {
    if (this.top < this.capacity) return this.top++
    this.resize(this.capacity * 2)
    return this.top++
  }

  private resize(capacity: number): void {
    this.slab = resized(this.slab, capacity)
    this.at = resized(this.at, capacity)
    this.exchangeAndKeySize = resized(this.exchangeAndKeySize, capacity)
    this.extraSize = resized(this.extraSize, capacity)
    this.propsSize = resized(this.propsSize, capacity)
    this.bodySize = resized(this.bodySize, capacity)
    this.holders = resized(this.holders, capacity)
    this.free = resized(this.free, capacity)
    this.flags = resized(this.flags, capacity)
    const arrivedAt = new Float64Array(capacity)
    arrivedAt.set(this.arrivedAt.subarray(0, capacity))
    this.arrivedAt = arrivedAt
    this.capacity = capacity
  }
}

function resized(column: Int32Array, capacity: number): Int32Array {
  const made = new Int32Array(capacity)
  made.set(column.subarray(0, capacity))
  return made
}
