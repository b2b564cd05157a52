// Reads the bytes of an entry in order, whether they are in one slab or spread over several
// extents. Used to copy it to another shard's slabs or to the disk.

import type { Arena } from '../../../shared/bus/arena.ts'
import { entryWords, extentWords } from '../../../shared/bus/wire.ts'
import { copyViewed } from '../../../shared/bytes/copy.ts'
import type { ByteView } from '../../../shared/bytes/view.ts'
import { viewOf } from '../../../shared/bytes/view.ts'

export class EntrySource {
  private readonly arena: Arena
  private words: Int32Array
  private nextExtent: number
  private view: ByteView
  private at: number
  private left: number
  /** The parts that have yet to be read, from the last to the first. */
  private parts: Buffer[] | undefined = undefined

  constructor(arena: Arena) {
    this.arena = arena
    this.words = new Int32Array(0)
    this.nextExtent = 0
    this.view = viewOf(Buffer.alloc(0))
    this.at = 0
    this.left = 0
  }

  // HOT: once per persistent or forwarded message
  /** Begins with the entry whose entry words are at `words[e..]`; it has `size` bytes in all. */
  start(words: Int32Array, e: number, size: number): void {
    this.words = words
    this.parts = undefined
    this.nextExtent = e + entryWords
    this.view = this.arena.slabView(words[e] as number)
    this.at = words[e + 1] as number
    this.left = size
    const end = this.nextExtent + (words[e + 6] as number) * extentWords
    for (let x = this.nextExtent; x < end; x += extentWords) this.left -= words[x + 2] as number
  }

  /** Begins with an entry that is in one piece at `bytes[at..]`. */
  startAt(bytes: Buffer, at: number, size: number): void {
    this.view = viewOf(bytes)
    this.at = at
    this.left = size
  }

  /** Begins with an entry that consists of these parts. */
  startInParts(parts: readonly Buffer[]): void {
    this.parts = parts.toReversed()
    this.left = 0
  }

  /** Skips the next `size` bytes, which have to be in the first extent. */
  skip(size: number): void {
    this.at += size
    this.left -= size
  }

  // HOT: once per persistent or forwarded message
  /** Copies the next `size` bytes to `at` in `to`. */
  copyTo(to: ByteView, at: number, size: number): void {
    let done = 0
    while (done < size) {
      if (this.left === 0) this.turn()
      const piece = Math.min(this.left, size - done)
      copyViewed(this.view, this.at, to, at + done, piece)
      this.at += piece
      this.left -= piece
      done += piece
    }
  }

  private turn(): void {
    const part = this.parts?.pop()
    if (part !== undefined) return this.startAt(part, 0, part.length)
    this.view = this.arena.slabView(this.words[this.nextExtent] as number)
    this.at = this.words[this.nextExtent + 1] as number
    this.left = this.words[this.nextExtent + 2] as number
    this.nextExtent += extentWords
  }
}
