// Delivery tags of one channel that wait for an acknowledgement, and for each the shard and
// delivery id that it stands for.
//
// The table is a ring of columns, in the order of the tags. Tags that were settled out of order
// leave holes. These are removed before the table grows, so its size follows the number of tags in
// it and not the distance between the first and the last.

import { idleCapacityMax, noDoubles, noInts } from '../../shared/bytes/empty.ts'

const firstCapacity = 16
const hole = -1

/** `take`, `takeUpTo` and `takeRange` leave their results in the public fields. */
export class UnackedTags {
  /** How many tags wait for an acknowledgement. */
  live: number
  /** After `take`: where the delivery came from. */
  shard: number
  deliveryId: number
  /**
   * After `take`: 1 if the delivery counts for the channel's prefetch. After `takeRange`: how many
   * did.
   */
  counted: number
  private tags: Float64Array
  // shard * 2 + counted, or `hole`.
  private origins: Int32Array
  private ids: Int32Array
  private head: number
  // Entries from `head` on, including holes.
  private size: number

  constructor() {
    this.live = 0
    this.shard = 0
    this.deliveryId = 0
    this.counted = 0
    this.tags = noDoubles
    this.origins = noInts
    this.ids = noInts
    this.head = 0
    this.size = 0
  }

  // HOT: once per delivery that wants an acknowledgement
  /** Adds a tag larger than all before. `counted` is 1 if it counts for the channel's prefetch. */
  add(tag: number, shard: number, deliveryId: number, counted: number): void {
    if (this.size === this.tags.length) this.makeRoom()
    const slot = (this.head + this.size) & (this.tags.length - 1)
    this.tags[slot] = tag
    this.origins[slot] = shard * 2 + counted
    this.ids[slot] = deliveryId
    this.size++
    this.live++
  }

  // HOT: once per acknowledgement
  /** Removes one tag. False if it does not wait for an acknowledgement. */
  take(tag: number): boolean {
    const place = this.find(tag)
    if (place < 0) return false
    const slot = (this.head + place) & (this.tags.length - 1)
    const origin = this.origins[slot] as number
    this.shard = origin >> 1
    this.counted = origin & 1
    this.deliveryId = this.ids[slot] as number
    this.origins[slot] = hole
    this.live--
    this.trim()
    return true
  }

  /**
   * Removes `tag` and all before it, and calls `onEach` for them in order. False if the tag does
   * not wait for an acknowledgement; nothing is removed then.
   */
  takeUpTo(
    tag: number,
    onEach: (tag: number, shard: number, id: number, counted: number) => void,
  ): boolean {
    const place = this.find(tag)
    if (place < 0) return false
    this.takeFirst(place + 1, onEach)
    return true
  }

  /** Removes all tags. */
  takeAll(onEach: (tag: number, shard: number, id: number, counted: number) => void): void {
    this.takeFirst(this.size, onEach)
  }

  /**
   * Removes `tag` and all before it, or all tags if it is 0. Notes for each shard the last delivery
   * id in `lastIds` and 1 in `present`, and in `counted` how many counted for the prefetch.
   */
  takeRange(tag: number, lastIds: Int32Array, present: Uint8Array): boolean {
    this.counted = 0
    const place = tag === 0 ? this.size - 1 : this.find(tag)
    if (place < 0) return tag === 0
    const mask = this.tags.length - 1
    for (let i = 0; i <= place; i++) {
      const slot = (this.head + i) & mask
      const origin = this.origins[slot] as number
      if (origin === hole) continue
      lastIds[origin >> 1] = this.ids[slot] as number
      present[origin >> 1] = 1
      this.counted += origin & 1
      this.live--
    }
    this.drop(place + 1)
    return true
  }

  /** How many entries fit before the table grows. */
  capacity(): number {
    return this.tags.length
  }

  private takeFirst(
    count: number,
    onEach: (tag: number, shard: number, id: number, counted: number) => void,
  ): void {
    const mask = this.tags.length - 1
    for (let i = 0; i < count; i++) {
      const slot = (this.head + i) & mask
      const origin = this.origins[slot] as number
      if (origin === hole) continue
      this.live--
      onEach(this.tags[slot] as number, origin >> 1, this.ids[slot] as number, origin & 1)
    }
    this.drop(count)
  }

  private drop(count: number): void {
    this.head = (this.head + count) & (this.tags.length - 1)
    this.size -= count
    this.trim()
  }

  // Removes the holes at both ends.
  private trim(): void {
    const mask = this.tags.length - 1
    while (this.size > 0 && this.origins[this.head] === hole) {
      this.head = (this.head + 1) & mask
      this.size--
    }
    while (this.size > 0 && this.origins[(this.head + this.size - 1) & mask] === hole) this.size--
    if (this.size === 0 && mask >= idleCapacityMax) this.resize(firstCapacity)
  }

  // The position of a tag, counted from the head, or -1. Tags rise by at least one per entry, so an
  // entry is never further back than the distance between its tag and the first one. Usually it is
  // exactly there.
  private find(tag: number): number {
    if (this.size === 0) return -1
    const mask = this.tags.length - 1
    const distance = tag - (this.tags[this.head] as number)
    if (!(distance >= 0)) return -1
    let high = Math.min(distance, this.size - 1)
    let low = 0
    let place = high
    while (low <= high) {
      const found = this.tags[(this.head + place) & mask] as number
      if (found === tag) {
        return this.origins[(this.head + place) & mask] === hole ? -1 : place
      }
      if (found < tag) low = place + 1
      else high = place - 1
      place = (low + high) >> 1
    }
    return -1
  }

  private makeRoom(): void {
    const old = this.tags.length
    this.resize(
      old === 0 ? firstCapacity : this.live * 2 <= old && old > firstCapacity ? old : old * 2,
    )
  }

  private resize(capacity: number): void {
    const old = this.tags.length
    const tags = new Float64Array(capacity)
    const origins = new Int32Array(capacity)
    const ids = new Int32Array(capacity)
    let count = 0
    for (let i = 0; i < this.size; i++) {
      const slot = (this.head + i) & (old - 1)
      const origin = this.origins[slot] as number
      if (origin === hole) continue
      tags[count] = this.tags[slot] as number
      origins[count] = origin
      ids[count] = this.ids[slot] as number
      count++
    }
    this.tags = tags
    this.origins = origins
    this.ids = ids
    this.head = 0
    this.size = count
  }
}
