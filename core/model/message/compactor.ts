// Moves messages out of slabs that are almost empty. A slab can be used again only when no message
// is left in it, so without this a few old messages could occupy all of the memory.

import type { Arena } from '../../../shared/bus/arena.ts'
import { slabBytes } from '../../../shared/bus/arena.ts'
import type { SlabReclaimer } from '../../../shared/bus/slab-reclaimer.ts'
import type { SlabWriter } from '../../../shared/bus/slab-writer.ts'
import { copyBytes } from '../../../shared/bytes/copy.ts'
import type { MessageTable } from './message-table.ts'

/** A pass starts when so many more slabs are in use than after the last one (64 MiB). */
const growthSlabs = 32
/**
 * Only slabs with less than a quarter of live bytes are emptied. So a pass frees at least four for
 * each one that it fills.
 */
const liveBytesMax: number = slabBytes / 4
/** Rows looked at in one step, which takes about 50 us. */
const rowsPerStep = 4096

/**
 * A pass looks at all rows of the message table, in small steps, so that it does not hold up the
 * shard.
 */
export class Compactor {
  private readonly arena: Arena
  private readonly messages: MessageTable
  private readonly reclaimer: SlabReclaimer
  private readonly slabs: SlabWriter
  private readonly sparse: Uint8Array
  private usedAtLastPass: number
  /** The row to look at next; -1: no pass is under way. */
  private next: number

  constructor(arena: Arena, messages: MessageTable, reclaimer: SlabReclaimer, slabs: SlabWriter) {
    this.arena = arena
    this.messages = messages
    this.reclaimer = reclaimer
    this.slabs = slabs
    this.sparse = new Uint8Array(arena.slabCount)
    this.usedAtLastPass = 0
    this.next = -1
  }

  /** Does one step. True while a pass is under way. */
  step(): boolean {
    if (this.next < 0 && !this.begin()) return false
    const end = Math.min(this.next + rowsPerStep, this.messages.rowsEnd())
    for (let row = this.next; row < end; row++) {
      if (this.isStranded(row) && !this.moveOut(row)) return this.finish()
    }
    this.next = end
    return end < this.messages.rowsEnd() || this.finish()
  }

  private begin(): boolean {
    const used = this.arena.used()
    if (used < this.usedAtLastPass) this.usedAtLastPass = used
    if (used - this.usedAtLastPass < growthSlabs) return false
    this.usedAtLastPass = used
    let candidates = 0
    for (let slab = 0; slab < this.arena.slabCount; slab++) {
      const live = this.messages.slabLiveBytes[slab] as number
      const sparse = live > 0 && live < liveBytesMax && this.reclaimer.isSealed(slab)
      this.sparse[slab] = sparse ? 1 : 0
      if (sparse) candidates++
    }
    if (candidates < growthSlabs / 4) return false
    this.next = 0
    return true
  }

  private finish(): false {
    this.next = -1
    this.usedAtLastPass = this.arena.used()
    return false
  }

  private isStranded(row: number): boolean {
    return (
      this.messages.isAlive(row) &&
      this.sparse[this.messages.slab[row] as number] === 1 &&
      // A message with several extents stays: its first part has to reach to the end of its slab,
      // and can't be moved alone.
      this.messages.extentsOf(row) === undefined
    )
  }

  /** Moves one message. False if there is no free slab. */
  private moveOut(row: number): boolean {
    const size = this.messages.firstExtentSize(row)
    if (!this.slabs.take(size)) return false
    const from = this.arena.slab(this.messages.slab[row] as number)
    const { slab, at } = this.slabs
    copyBytes(from, this.messages.at[row] as number, this.arena.slab(slab), at, size)
    this.messages.move(row, slab, at)
    this.slabs.close(slab)
    return true
  }
}
