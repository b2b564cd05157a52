// Tells damage in a log from what a failed commit has left. Such a commit may have reached the disk with
// gaps, and was then written again. Recovery leaves out its blocks behind the first gap, and so must
// whoever copies messages, or they would come before earlier ones.

import type { BlockReader } from './block-reader.ts'

export class BlockGaps {
  /** Bytes that could not be read, apart from those of failed commits. */
  damagedBytes = 0
  /** Sequence number that the next block should have; undefined before the first. */
  private next: number | undefined
  /** The first missing block since the last commit, and `damagedBytes` before it. */
  private gap: { readonly sequence: number; readonly damagedBefore: number } | undefined
  private readonly replaced: { readonly from: number; readonly to: number }[] = []

  /** To be called for all valid blocks in order, with the bytes before each that are not valid. */
  note(block: BlockReader, unreadable: number): void {
    const sequence = block.sequence()
    const from = sequence - block.skipped()
    const next = this.next ?? block.synced()
    this.next = sequence + 1
    if (this.gap !== undefined && from <= this.gap.sequence) {
      this.replaced.push({ from: this.gap.sequence, to: sequence })
      this.damagedBytes = this.gap.damagedBefore
      this.gap = undefined
      return
    }
    if (this.gap !== undefined && block.synced() > this.gap.sequence) this.gap = undefined
    if (from > next && block.synced() <= next) {
      this.gap ??= { sequence: next, damagedBefore: this.damagedBytes }
    }
    this.damagedBytes += unreadable
  }

  /** Whether the block is to be left out. That is known only when all blocks were noted. */
  isReplaced(block: BlockReader): boolean {
    const sequence = block.sequence()
    return this.replaced.some(({ from, to }) => sequence >= from && sequence < to)
  }
}
