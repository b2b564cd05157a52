// The deliveries from one shard to one channel that are not settled. They are numbered one after
// another (an int32 that wraps around, so 0 is an id too) and kept in that order in a ring buffer.
// When it is full, the settled ones are squeezed out. So a delivery that is held for long costs
// one row, however many come after it.

import { idleCapacityMax, noDoubles, noInts } from '../../../shared/bytes/empty.ts'

/** V8 keeps typed arrays of up to 64 bytes in its heap, which is much cheaper. */
const firstCapacity = 8
/** Ids can be compared only while they are less than 2^31 apart. */
const spanMax = 2_000_000_000

/** A clock for channels that do not need the times of deliveries. */
const stopped = { now: 0 }

/** The arrays are columns of one table. `rows` has -1 where the delivery is settled. */
export class Unacked {
  ids: Int32Array = noInts
  rows: Int32Array = noInts
  positions: Float64Array = noDoubles
  /** When each was delivered, in the clock's milliseconds. */
  times: Float64Array = noDoubles
  /** Slot of the holder (see DeliveryHolder) that has the delivery. */
  holders: Int32Array = noInts
  /** The id that the next delivery gets. It may be raised to leave out ids. */
  next = 1
  /** So many deliveries have followed the oldest one that the channel has to be closed. */
  isOutOfIds = false
  /** The slot of the oldest delivery, and how many slots are in use from there on. */
  private head = 0
  private used = 0
  private mask = -1
  private readonly clock: { readonly now: number }

  constructor(clock: { readonly now: number } = stopped) {
    this.clock = clock
  }

  /** The id of the oldest delivery, or `next` if all are settled. */
  get base(): number {
    return this.idBehind(0)
  }

  /** An id that has at most `count` unsettled deliveries before it; `next` if there are no more than that. */
  idBehind(count: number): number {
    return count < this.used ? (this.ids[(this.head + count) & this.mask] as number) : this.next
  }

  // HOT: once per delivery that must be acknowledged
  /** Adds a delivery and returns its id. The others may get new slots. */
  push(row: number, position: number, holder: number): number {
    if (this.used > this.mask) this.makeRoom()
    const id = this.next
    const slot = (this.head + this.used++) & this.mask
    this.ids[slot] = id
    this.rows[slot] = row
    this.positions[slot] = position
    this.times[slot] = this.clock.now
    this.holders[slot] = holder
    this.next = (id + 1) | 0
    return id
  }

  /** Makes all deliveries unknown, without settling them. */
  forget(): void {
    this.used = 0
  }

  // HOT: once per settled delivery
  /** The slot of a delivery that is not settled; -1 for any other `id`. */
  slotOf(id: number): number {
    // This is its place unless later ids are missing.
    let place = this.used - ((this.next - id) | 0)
    if (place < 0 || this.idBehind(place) !== id) place = this.search(id)
    const slot = (this.head + place) & this.mask
    return place < this.used && this.ids[slot] === id && (this.rows[slot] as number) >= 0
      ? slot
      : -1
  }

  // HOT: once per settled delivery
  /** The slot of the oldest delivery; -1 if there is none up to `id`. */
  oldestUpTo(id: number): number {
    return this.used > 0 && ((id - (this.ids[this.head] as number)) | 0) >= 0 ? this.head : -1
  }

  // HOT: once per settled delivery
  /** Marks a slot as settled. Its columns cannot be read afterwards. */
  clear(slot: number): void {
    this.rows[slot] = -1
    while (this.used > 0 && (this.rows[this.head] as number) < 0) {
      this.head = (this.head + 1) & this.mask
      this.used--
    }
    if (this.used > 0 || this.mask < idleCapacityMax) return
    this.allocate(firstCapacity)
    this.head = 0
  }

  /** The slots of all unsettled deliveries, the oldest first. They may be cleared meanwhile. */
  *slots(): Generator<number> {
    const { head, used, mask, rows } = this
    for (let i = head; i < head + used; i++) if ((rows[i & mask] as number) >= 0) yield i & mask
  }

  /** When the oldest unsettled delivery was made; `Infinity`: all are settled. */
  oldestTime(): number {
    return this.used === 0 ? Number.POSITIVE_INFINITY : (this.times[this.head] as number)
  }

  /** When each of these holders got the newest of its unsettled deliveries. */
  newestTimes(holders: ReadonlySet<number>): Map<number, number> {
    const found = new Map<number, number>()
    for (let place = this.used - 1; place >= 0 && found.size < holders.size; place--) {
      const slot = (this.head + place) & this.mask
      const holder = this.holders[slot] as number
      if ((this.rows[slot] as number) >= 0 && holders.has(holder))
        found.getOrInsert(holder, this.times[slot] as number)
    }
    return found
  }

  /** How many of the slots in use have ids before `id`. */
  private search(id: number): number {
    let low = 0
    for (let high = this.used; low < high;) {
      const middle = (low + high) >> 1
      if (((id - this.idBehind(middle)) | 0) > 0) low = middle + 1
      else high = middle
    }
    return low
  }

  private makeRoom(): void {
    const { ids, rows, positions, times, holders, head, used, mask } = this
    this.isOutOfIds = (this.next - this.base) >>> 0 > spanMax
    let unsettled = 0
    for (let slot = 0; slot < used; slot++) if ((rows[slot] as number) >= 0) unsettled++
    if (unsettled * 2 >= used) this.allocate(Math.max(firstCapacity, used * 2))
    this.used = 0
    for (let i = head; i < head + used; i++) {
      const from = i & mask
      if ((rows[from] as number) < 0) continue
      const to = (head + this.used++) & this.mask
      this.ids[to] = ids[from] as number
      this.rows[to] = rows[from] as number
      this.positions[to] = positions[from] as number
      this.times[to] = times[from] as number
      this.holders[to] = holders[from] as number
    }
  }

  private allocate(capacity: number): void {
    this.ids = new Int32Array(capacity)
    this.rows = new Int32Array(capacity)
    this.positions = new Float64Array(capacity)
    this.times = new Float64Array(capacity)
    this.holders = new Int32Array(capacity)
    this.mask = capacity - 1
  }
}
