// Blocks of memory that outboxes write into. A connection has one only from the first byte that it
// writes in a turn until the kernel has taken it. So 10,000 idle connections have none.

import { blockBytes } from './protocol.ts'

/**
 * The size of the block that a connection begins with. It is enough for confirms and small replies.
 */
export const smallBlockBytes: number = 4096

// 64 large blocks are 8 MiB, as much as the busy connections of one thread send at the same time.
// The small ones are 4 MiB, enough for a turn that writes to 1000 connections. Further small ones
// stay while they are used, since allocating them for each broadcast would take most of its time.
const largeBlocksKept = 64
export const smallBlocksKept = 1024
export const trimAfterMs = 10_000

/** The blocks of one thread, in two sizes. */
export class BlockPool {
  private readonly small: Buffer[]
  private readonly large: Buffer[]
  /** So many small blocks have not been needed since the last trim. */
  private unused = 0
  private trimAt = 0

  constructor() {
    this.small = []
    this.large = []
  }

  /** Gives a block of at least `size` bytes, which may be at most `blockBytes`. */
  take(size: number): Buffer {
    if (size > smallBlockBytes) return this.large.pop() ?? Buffer.allocUnsafeSlow(blockBytes)
    const block = this.small.pop() ?? Buffer.allocUnsafeSlow(smallBlockBytes)
    this.unused = Math.min(this.unused, this.small.length)
    return block
  }

  /** Takes a block back. */
  give(block: Buffer): void {
    if (block.length !== blockBytes) this.small.push(block)
    else if (this.large.length < largeBlocksKept) this.large.push(block)
  }

  /** Whether `trim` may still find something to free. */
  hasSurplus(): boolean {
    return this.small.length > smallBlocksKept
  }

  /** Leaves the small blocks that have not been needed for a while to the garbage collector. */
  trim(now: number): void {
    if (now < this.trimAt) return
    this.trimAt = now + trimAfterMs
    this.small.splice(0, Math.min(this.unused, this.small.length - smallBlocksKept))
    this.unused = this.small.length
  }
}
