// A member's own log, on a disk in memory that outlives its processes.

import type { SyncedLog } from '../../../core/cluster/rules/member.ts'
import type { BlockId, FeedBlock } from '../../../core/store/format/feed-record.ts'
import { feedStart } from '../../../core/store/format/feed-record.ts'

export class MemoryLog implements SyncedLog {
  blocks: FeedBlock[] = []
  /** The disk refuses everything. */
  isFull = false
  private syncedBlocks = 0
  private readonly onWrite: (block: FeedBlock, index: number) => void

  constructor(onWrite: (block: FeedBlock, index: number) => void) {
    this.onWrite = onWrite
  }

  get id(): BlockId {
    return this.blocks.at(-1)?.id ?? feedStart
  }

  get seen(): readonly number[] {
    return this.blocks.at(-1)?.seen ?? [0, 0]
  }

  write(block: FeedBlock): void {
    if (this.isFull) throw new Error('ENOSPC')
    this.onWrite(block, this.blocks.length)
    this.blocks.push(block)
  }

  sync(): readonly number[] {
    if (!this.isFull) this.syncedBlocks = this.blocks.length
    return this.blocks[this.syncedBlocks - 1]?.seen ?? [0, 0]
  }

  /** What was not synced is lost from a random block on. */
  losePower(keep: (unsynced: number) => number): void {
    const unsynced = this.blocks.length - this.syncedBlocks
    this.blocks.length = this.syncedBlocks + keep(unsynced)
  }
}
