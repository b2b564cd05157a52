// Collects the part ops of a large message, until its enqueue op is read.

import { copyBytes } from '../../../shared/bytes/copy.ts'
import { partHeadWords } from './wal-format.ts'

const pieceBytes = 64 * 1024
/**
 * The thread uses its pieces again. As garbage they would take some 60 MB, which an idle thread never gives back, and
 * which could keep a memory alarm on. These are enough for a message of the largest usual size and the starts of others.
 */
const freePiecesMax = 384
const freePieces: ArrayBufferLike[] = []

export class MessageParts {
  bytes = 0
  private parts: Buffer[] = []

  get count(): number {
    return this.parts.length
  }

  /** Copies the part op at `words[w..]`, since the memory of its block is used again. */
  add(words: Int32Array, bytes: Buffer, w: number): void {
    const from = (w + partHeadWords) * 4
    const to = from + (words[w + 1] as number)
    for (let at = from; at < to; at += pieceBytes) {
      const size = Math.min(pieceBytes, to - at)
      const part = Buffer.from(freePieces.pop() ?? new ArrayBuffer(pieceBytes), 0, size)
      copyBytes(bytes, at, part, 0, size)
      this.parts.push(part)
    }
    this.bytes += to - from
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

  /** Forgets all parts but the first `count`. The next `add` of this thread may overwrite their bytes. */
  truncate(count: number): void {
    while (this.parts.length > count) {
      const { buffer, length } = this.parts.pop() as Buffer
      this.bytes -= length
      if (freePieces.length < freePiecesMax) freePieces.push(buffer)
    }
  }
}
