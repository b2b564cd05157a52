// Collects the part ops of a large message, until its enqueue op is read.

import { partHeadWords } from './wal-format.ts'

export class MessageParts {
  bytes = 0
  private parts: Buffer[] = []

  get count(): number {
    return this.parts.length
  }

  /** Copies the part op at `words[w..]`, since the memory of its block is used again. */
  add(words: Int32Array, bytes: Buffer, w: number): void {
    const from = (w + partHeadWords) * 4
    this.parts.push(Buffer.from(bytes.subarray(from, from + (words[w + 1] as number))))
    this.bytes += words[w + 1] as number
  }

  /**
   * The parts of the message that ends here and has `size` bytes; undefined if some are missing. Parts
   * before those are left from a write that a disk error or a crash has interrupted.
   */
  last(size: number): Buffer[] | undefined {
    let from = this.parts.length
    let left = size
    while (left > 0 && from > 0) left -= (this.parts[--from] as Buffer).length
    return left === 0 ? this.parts.slice(from) : undefined
  }

  /** Forgets all parts but the first `count`. */
  truncate(count: number): void {
    while (this.parts.length > count) this.bytes -= (this.parts.pop() as Buffer).length
  }
}
