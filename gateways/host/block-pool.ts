// Blocks of memory that outboxes write into. A connection has one only from the first byte that it
// writes in a turn until the kernel has taken it. So 10,000 idle connections have none.

import { blockBytes } from './protocol.ts'

/**
 * The size of the block that a connection begins with. It is enough for confirms and small replies.
 */
export const smallBlockBytes: number = 4096

// 64 large blocks are 8 MiB, as much as the busy connections of one thread usually send at the same time.
// The small ones are 4 MiB, enough for a turn that writes to 1000 connections. Further blocks stay
// while they are used, since allocating and collecting them for each broadcast would take most of its time.
export const largeBlocksKept = 64
export const smallBlocksKept = 1024
export const trimAfterMs = 10_000

/** The free blocks of one size. */
class FreeBlocks {
  private readonly size: number
  private readonly kept: number
  private readonly blocks: Buffer[] = []
  /** So many have not been needed since the last trim. */
  private unused = 0

  constructor(size: number, kept: number) {
    this.size = size
    this.kept = kept
  }

  get surplus(): number {
    return this.blocks.length - this.kept
  }

  take(): Buffer {
    const block = this.blocks.pop() ?? Buffer.allocUnsafeSlow(this.size)
    this.unused = Math.min(this.unused, this.blocks.length)
    return block
  }

  give(block: Buffer): void {
    this.blocks.push(block)
  }

  trim(): void {
    this.blocks.splice(0, Math.min(this.unused, this.surplus))
    this.unused = this.blocks.length
  }
}

/** The blocks of one thread, in two sizes. */
export class BlockPool {
  private readonly small = new FreeBlocks(smallBlockBytes, smallBlocksKept)
  private readonly large = new FreeBlocks(blockBytes, largeBlocksKept)
  private trimAt = 0

  /** Gives a block of at least `size` bytes, which may be at most `blockBytes`. */
  take(size: number): Buffer {
    return (size > smallBlockBytes ? this.large : this.small).take()
  }

  /** Takes a block back. */
  give(block: Buffer): void {
    if (block.length === blockBytes) this.large.give(block)
    else this.small.give(block)
  }

  /** Whether `trim` may still find something to free. */
  hasSurplus(): boolean {
    return this.small.surplus > 0 || this.large.surplus > 0
  }

  /** Leaves the blocks that have not been needed for a while to the garbage collector. */
  trim(now: number): void {
    if (now < this.trimAt) return
    this.trimAt = now + trimAfterMs
    this.small.trim()
    this.large.trim()
  }
}
