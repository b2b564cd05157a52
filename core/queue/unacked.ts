// The deliveries from one shard to one channel that are not settled. They are numbered one after
// another (an int32 that wraps around) and kept in a ring buffer, so "all up to this number" is a
// range.

import { noDoubles, noInts } from '../../shared/bytes/empty.ts'

/** V8 keeps typed arrays of up to 64 bytes in its heap, which is much cheaper. */
const firstCapacity = 8

/** A clock for channels that do not need the times of deliveries. */
const stopped = { now: 0 }

/** The arrays are columns of one table. `rows` has -1 where the delivery is settled. */
export class Unacked {
  rows: Int32Array
  positions: Float64Array
  /** When each was delivered, in the clock's milliseconds. */
  times: Float64Array
  /** Slot of the holder (see DeliveryHolder) that has the delivery. */
  holders: Int32Array
  /** The lowest id that may not be settled yet. */
  base: number
  /** The id that the next delivery gets. */
  next: number
  private mask: number

  private readonly clock: { readonly now: number }

  constructor(clock: { readonly now: number } = stopped) {
    this.clock = clock
    this.rows = noInts
    this.positions = noDoubles
    this.times = noDoubles
    this.holders = noInts
    this.base = 1
    this.next = 1
    this.mask = -1
  }

  // HOT: once per delivery that must be acknowledged
  /** Adds a delivery and returns its id. */
  push(row: number, position: number, holder: number): number {
    if (((this.next - this.base) | 0) > this.mask) this.grow()
    const id = this.next
    const slot = id & this.mask
    this.rows[slot] = row
    this.positions[slot] = position
    this.times[slot] = this.clock.now
    this.holders[slot] = holder
    this.next = (id + 1) | 0
    return id
  }

  /** Leaves out an id. */
  skip(): void {
    this.clear(this.push(-1, 0, 0) & this.mask)
  }

  /** Makes all deliveries unknown, without settling them. */
  forget(): void {
    this.base = this.next
  }

  // HOT: once per settled delivery
  /** The slot of a delivery that is not settled; -1 for any other `id`. */
  slotOf(id: number): number {
    if (((id - this.base) | 0) < 0 || ((this.next - id) | 0) <= 0) return -1
    const slot = id & this.mask
    return (this.rows[slot] as number) < 0 ? -1 : slot
  }

  // HOT: once per settled delivery
  /** Marks a slot as settled, and moves `base` past settled ones. */
  clear(slot: number): void {
    this.rows[slot] = -1
    while (this.base !== this.next && (this.rows[this.base & this.mask] as number) < 0) {
      this.base = (this.base + 1) | 0
    }
  }

  /** When the oldest unsettled delivery was made; `Infinity`: all are settled. */
  oldestTime(): number {
    return this.base === this.next
      ? Number.POSITIVE_INFINITY
      : (this.times[this.base & this.mask] as number)
  }

  private grow(): void {
    const capacity = Math.max(firstCapacity, this.rows.length * 2)
    const rows = new Int32Array(capacity)
    const positions = new Float64Array(capacity)
    const times = new Float64Array(capacity)
    const holders = new Int32Array(capacity)
    for (let id = this.base; id !== this.next; id = (id + 1) | 0) {
      const from = id & this.mask
      const to = id & (capacity - 1)
      rows[to] = this.rows[from] as number
      positions[to] = this.positions[from] as number
      times[to] = this.times[from] as number
      holders[to] = this.holders[from] as number
    }
    this.rows = rows
    this.positions = positions
    this.times = times
    this.holders = holders
    this.mask = capacity - 1
  }
}
