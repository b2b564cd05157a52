// Deliveries that wait until the client can take more. They lie in one array of integers, so that
// keeping one allocates nothing. The message itself stays in its slab, which is pinned: the record
// that told of it on the bus is gone by then.
//
//   size of the whole | queue (index) | shard | delivery id | flags | entry words, extents, place

import type { GatewayPort } from '../../../shared/bus/gateway-port.ts'
import { entryWords, extentWords } from '../../../shared/bus/wire.ts'

/** Integers in front of an entry. */
export const waitingHead = 5
const firstCapacity = 512
/** Integers behind an entry that say where in its queue the message is. */
const placeWords = 2

export class WaitingDeliveries {
  count: number
  words: Int32Array
  private readonly port: GatewayPort
  /** Where the first delivery begins. The others follow it without gaps. */
  private head: number
  private end: number

  constructor(port: GatewayPort) {
    this.port = port
    this.count = 0
    this.words = noWords
    this.head = 0
    this.end = 0
  }

  // HOT: once per delivery that has to wait
  /** Keeps the delivery whose message is described at `words[at]`. */
  push(
    queueIndex: number,
    shard: number,
    words: Int32Array,
    at: number,
    deliveryId: number,
    flags: number,
  ): void {
    const entry = entryWords + (words[at + 6] as number) * extentWords + placeWords
    const size = waitingHead + entry
    if (this.end + size > this.words.length) this.makeRoom(size)
    const to = this.words
    const { end } = this
    to[end] = size
    to[end + 1] = queueIndex
    to[end + 2] = shard
    to[end + 3] = deliveryId
    to[end + 4] = flags
    for (let i = 0; i < entry; i++) to[end + waitingHead + i] = words[at + i] as number
    this.end = end + size
    this.count++
    this.pin(end, true)
  }

  /** Index of the first one in `words`. */
  first(): number {
    return this.head
  }

  /** Removes the first one. */
  shift(): void {
    this.pin(this.head, false)
    this.head += this.words[this.head] as number
    this.count--
    if (this.count > 0) return
    this.head = 0
    this.end = 0
  }

  *queueIndexes(): Generator<number> {
    const { words, end } = this
    for (let at = this.head; at < end; at += words[at] as number) yield words[at + 1] as number
  }

  clear(): void {
    while (this.count > 0) this.shift()
  }

  /** Removes those that have come from these shards. */
  removeFrom(shards: readonly number[]): void {
    const { words, end } = this
    this.end = this.head
    for (let at = this.head, size = 0; at < end; at += size) {
      size = words[at] as number
      if (shards.includes(words[at + 2] as number)) {
        this.pin(at, false)
        this.count--
      } else {
        words.copyWithin(this.end, at, at + size)
        this.end += size
      }
    }
  }

  private makeRoom(size: number): void {
    const used = this.end - this.head
    let capacity = Math.max(firstCapacity, this.words.length)
    while (used + size > capacity / 2) capacity *= 2
    const words = capacity === this.words.length ? this.words : new Int32Array(capacity)
    words.set(this.words.subarray(this.head, this.end))
    this.words = words
    this.head = 0
    this.end = used
  }

  private pin(at: number, hold: boolean): void {
    const { words } = this
    const link = this.port.link(words[at + 2] as number)
    const entry = at + waitingHead
    const extents = words[entry + 6] as number
    if (hold) link.pin(words[entry] as number)
    else link.unpin(words[entry] as number)
    for (let i = 0; i < extents; i++) {
      const slab = words[entry + entryWords + i * extentWords] as number
      if (hold) link.pin(slab)
      else link.unpin(slab)
    }
  }
}

const noWords = new Int32Array(0)
