// The latest blocks of a feed, in memory. Every holder of a group keeps them, so a new leader can go on where the old
// one has left a standby.

import type { BlockId, FeedBlock } from '../../../store/format/feed-record.ts'
import type { Block } from './wire.ts'

/** About what the objects of one block take. */
const overheadBytes = 400

const keyOf = (group: number, { epoch, number }: BlockId): string => `${group}.${epoch}.${number}`

export class BlockHistory {
  /** By group and the id of the block before, oldest first. */
  private readonly blocks: Map<string, Block> = new Map()
  /** It stays valid while entries are added, and a new one would pass all that were deleted again. */
  private readonly oldest: Iterator<[string, Block]> = this.blocks.entries()
  private room: number

  /** All groups of the node share `bytesMax`, which is larger than any block. */
  constructor(bytesMax: number) {
    this.room = bytesMax
  }

  add(group: number, before: BlockId, { id, ops }: Pick<FeedBlock, 'id' | 'ops'>): void {
    const key = keyOf(group, before)
    if (this.blocks.has(key)) return
    // The first op says which block this is. Without the copy, a block would keep all memory that it was read into.
    const block = { id, ops: new Uint8Array(ops.slice((ops[0] as number) >>> 8).buffer) }
    this.blocks.set(key, block)
    this.room -= block.ops.length + overheadBytes
    while (this.room < 0) {
      const [dropped, { ops: bytes }] = this.oldest.next().value as [string, Block]
      this.blocks.delete(dropped)
      this.room += bytes.length + overheadBytes
    }
  }

  next(group: number, after: BlockId): Block | undefined {
    return this.blocks.get(keyOf(group, after))
  }
}
