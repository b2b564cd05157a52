// The slabs for what queues read back from disk. No alarm stops consumers, so their reads could fill the arena. But it
// can take memory to free that again: a dead letter is copied before it leaves its queue, and in a cluster the
// acknowledgements of a node wait behind its publishes. So reads leave a reserve.

import type { Arena } from '../../../shared/bus/arena.ts'
import { SlabWriter } from '../../../shared/bus/slab-writer.ts'

/** Reads go on while less than this share of the arena is used. Beyond it, nothing that frees memory may wait for one. */
export const readableShare = 0.75
const reserveSlabsMax = 64
/** Consumers have to go on however short the memory is. */
const roomSlabsMin = 32
/** All shards mark their slabs for reads with this. It is just below their own marks. */
const owner = 2 ** 30 - 1

export class ReadSlabs {
  /** Takes pieces of files. Often little of them is kept, so they lie in slabs of their own. */
  readonly pieces: SlabWriter
  /** Takes the messages that are copied out of those. */
  readonly copies: SlabWriter
  private readonly arena: Arena

  constructor(arena: Arena, onSealed: (slab: number) => void) {
    this.arena = arena
    this.pieces = new SlabWriter(arena, owner, 0, onSealed)
    this.copies = new SlabWriter(arena, owner, 0, onSealed)
  }

  /** Whether a further read may begin, while those under way may still copy `bytesToCopy`. */
  hasRoom(bytesToCopy: number): boolean {
    const { arena } = this
    // In a small container, the arena is larger than the memory.
    const room = Math.max(roomSlabsMin, arena.criticalRoomBytes() / arena.slabBytes)
    const slabs = Math.min(arena.usable(), room)
    const reserve = Math.min(reserveSlabsMax, (1 - readableShare) * slabs)
    let held = bytesToCopy / arena.slabBytes
    if (arena.used() + held < slabs - reserve) return true
    // If publishers have filled the arena, consumers have to go on all the same.
    for (let slab = arena.usable() - 1; slab >= 0 && held < reserve; slab--)
      if (arena.owner(slab) === owner) held++
    return held < reserve
  }
}
