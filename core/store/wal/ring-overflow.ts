// Records that have found no room in the ring to the log thread, in order. A publisher can be made to
// wait, but an acknowledgement or a deletion has already happened and must be logged. So must a
// message that some of its queues have taken.

import type { RingWriter } from '../../../shared/bus/ring.ts'

/** While it is not empty, nothing else may be written to the ring. */
export class RingOverflow {
  isEmpty = true
  private readonly ring: RingWriter
  /** The words of the records, from index `from` on. */
  private words: number[] = []
  private from = 0
  /** The `total` that the ring will have behind the last record. */
  private end = 0

  constructor(ring: RingWriter) {
    this.ring = ring
  }

  /**
   * Adds a record of `size` words, whose first word need only have the type. Returns the log position
   * at which it will be durable.
   */
  add(record: ArrayLike<number>, size: number): number {
    const { ring, words } = this
    words.push((size << 8) | (record[0] as number))
    for (let i = 1; i < size; i++) words.push(record[i] as number)
    this.end = ring.totalAfter(this.position(), size)
    this.isEmpty = false
    return this.end
  }

  /** The log position behind the last record, be it here or in the ring. */
  position(): number {
    return this.isEmpty ? this.ring.total : this.end
  }

  /** Moves as many records to the ring as fit. Returns whether any did. */
  drain(): boolean {
    const { ring, words } = this
    const before = this.from
    while (this.from < words.length) {
      const size = (words[this.from] as number) >>> 8
      if (!ring.hasRoom(size)) return this.from > before
      const index = ring.reserve(size)
      for (let i = 0; i < size; i++) ring.words[index + i] = words[this.from + i] as number
      ring.commit(size)
      this.from += size
    }
    this.words = []
    this.from = 0
    this.isEmpty = true
    return words.length > 0
  }
}
