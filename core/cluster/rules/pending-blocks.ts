// Blocks that a member knows and has not written to its own log yet: they are not committed, or an
// earlier one is missing.

import type { BlockId, FeedBlock } from '../../store/format/feed-record.ts'

/** Bytes of blocks that are kept. Of the others it is known where they are. */
const bytesMax: number = 16 * 1024 * 1024

/** Where a block lies in the feed. */
export interface StreamPlace {
  readonly stream: number
  readonly sequence: number
}

export interface PendingBlock {
  readonly id: BlockId
  readonly after: BlockId | undefined
  /** Undefined if the block came straight from the leader: no stream may ever have it. */
  place: StreamPlace | undefined
  /** Undefined if it has to be read again, at `place`. */
  block: FeedBlock | undefined
}

export class PendingBlocks {
  private readonly blocks: Map<string, PendingBlock>
  private bytes: number

  constructor() {
    this.blocks = new Map()
    this.bytes = 0
  }

  get size(): number {
    return this.blocks.size
  }

  get(epoch: number, number: number): PendingBlock | undefined {
    return this.blocks.get(`${epoch}:${number}`)
  }

  put(block: FeedBlock, place: StreamPlace | undefined): void {
    const { id, after, bytes } = block
    const known = this.get(id.epoch, id.number)
    // A member that is catching up needs room for what it reads, however much the leader sends meanwhile.
    const hasRoom = this.bytes + bytes.length <= (place === undefined ? bytesMax / 2 : bytesMax)
    if (known === undefined) {
      if (!hasRoom && place === undefined) return
      const kept = hasRoom ? block : undefined
      this.blocks.set(`${id.epoch}:${id.number}`, { id, after, place, block: kept })
      if (hasRoom) this.bytes += bytes.length
      return
    }
    known.place ??= place
    if (known.block === undefined && hasRoom) {
      known.block = block
      this.bytes += bytes.length
    }
  }

  /** Forgets a block, and all of earlier epochs. */
  remove(id: BlockId): void {
    this.forget(`${id.epoch}:${id.number}`)
    if (id.number > 1) return
    for (const [key, pending] of this.blocks) if (pending.id.epoch < id.epoch) this.forget(key)
  }

  private forget(key: string): void {
    this.bytes -= this.blocks.get(key)?.block?.bytes.length ?? 0
    this.blocks.delete(key)
  }

  /** The highest epoch after `epoch` of which a stream has the first block; 0 if there is none. */
  lastEpoch(epoch: number): number {
    let last = 0
    for (const { id, place } of this.blocks.values()) {
      if (id.number === 1 && id.epoch > epoch && place !== undefined)
        last = Math.max(last, id.epoch)
    }
    return last
  }

  /** The last block behind `id` that streams have, with all blocks of the epoch in between. */
  endOf(id: BlockId): BlockId {
    let { number } = id
    while (this.get(id.epoch, number + 1)?.place !== undefined) number++
    return { epoch: id.epoch, number }
  }
}
