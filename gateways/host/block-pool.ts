// Blocks of memory that outboxes write into. A connection has one only from the first byte that it
// writes in a turn until the kernel has taken it. So 10,000 idle connections have none.

import { blockBytes } from './protocol.ts'

/**
 * The size of the block that a connection begins with. It is enough for confirms and small replies.
 */
export const smallBlockBytes: number = 4096
/** It holds any message whose body is copied, so a broadcast needs no large block for each connection. */
export const mediumBlockBytes: number = 32 * 1024

// 64 large blocks are 8 MiB, as much as the busy connections of one thread usually send at the same time.
// The small ones are 4 MiB, enough for a turn that writes to 1000 connections. Further blocks stay
// while they are used, since allocating and collecting them for each broadcast would take most of its time.
export const largeBlocksKept = 64
const mediumBlocksKept = 128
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

/** The blocks of one thread, in three sizes. */
export class BlockPool {
  /** The size of all blocks that outboxes and sockets hold. */
  takenBytes = 0
  private readonly small = new FreeBlocks(smallBlockBytes, smallBlocksKept)
  private readonly medium = new FreeBlocks(mediumBlockBytes, mediumBlocksKept)
  private readonly large = new FreeBlocks(blockBytes, largeBlocksKept)
  private trimAt = 0

  /** Gives a block of at least `size` bytes, which may be at most `blockBytes`. */
  take(size: number): Buffer {
    const block = this.freeFor(size).take()
    this.takenBytes += block.length
    return block
  }

  /** Takes a block back. */
  give(block: Buffer): void {
    this.takenBytes -= block.length
    this.freeFor(block.length).give(block)
  }

  /** Whether `trim` may still find something to free. */
  hasSurplus(): boolean {
    return this.small.surplus > 0 || this.medium.surplus > 0 || this.large.surplus > 0
  }

  /** Leaves the blocks that have not been needed for a while to the garbage collector. */
  trim(now: number): void {
    if (now < this.trimAt) return
    this.trimAt = now + trimAfterMs
    this.small.trim()
    this.medium.trim()
    this.large.trim()
  }

  private freeFor(size: number): FreeBlocks {
    if (size <= smallBlockBytes) return this.small
    return size <= mediumBlockBytes ? this.medium : this.large
  }
}
