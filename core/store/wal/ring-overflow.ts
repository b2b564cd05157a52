// Records that have found no room in the ring to the log thread, in order. A publisher can be made to
// wait, but an acknowledgement or a deletion has already happened and must be logged. So must a
// message that some of its queues have taken.

import type { RingWriter } from '../../../shared/bus/ring.ts'
import { LogRecord, logRingWords } from '../format/log-wire.ts'

/** A larger group of records might never find room as a whole. */
const atomicWordsMax = logRingWords / 4

/** While it is not empty, nothing else may be written to the ring. */
export class RingOverflow {
  isEmpty = true
  /**
   * Whether a message was taken without room in the ring. The records from `beginAtomic` to `endAtomic` then have to
   * wait until all of them fit, since the log thread commits whatever it finds.
   */
  keepsAtomic = false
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
      if (!ring.hasRoom(size) || (this.keepsAtomic && this.waitsForRest()))
        return this.from > before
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

  /** Whether the first record begins an atomic group that is not complete, or has no room as a whole. */
  private waitsForRest(): boolean {
    const { from, words } = this
    if (((words[from] as number) & 255) !== LogRecord.beginAtomic) return false
    for (let at = from; at < words.length; at += (words[at] as number) >>> 8) {
      if (at - from >= atomicWordsMax) return false
      if (((words[at] as number) & 255) === LogRecord.endAtomic)
        return !this.ring.hasRoom(at - from + 1)
    }
    return true
  }
}
