// Gives the pages of free slabs back to the system, which counts them as the process's memory until then.

import type { Arena } from './arena.ts'

/** A page that was given back costs a fault at its next use, so a slab has to be free for so long. */
const idleMs = 5000
/** So many take about 50 ms. */
const slabsPerLook = 256

/** Afterwards the bytes have any value. */
export type DiscardPages = (bytes: Buffer) => void

export class IdleSlabs {
  private readonly arena: Arena
  private readonly discard: DiscardPages | undefined
  /** For each slab, the generation in which it was last seen free, and since when; `Infinity`: it has no pages. */
  private readonly generations: Int32Array
  private readonly freeSince: Float64Array

  /** Without `discard`, the slabs are only counted. */
  constructor(arena: Arena, discard: DiscardPages | undefined) {
    this.arena = arena
    this.discard = discard
    this.generations = new Int32Array(arena.slabCount)
    this.freeSince = new Float64Array(arena.slabCount)
  }

  /** Gives back those that were free for a while, or all if `isUrgent`. Returns how many free slabs still have pages. */
  look(now: number, isUrgent: boolean): number {
    const { arena, discard, generations, freeSince } = this
    let [kept, given] = [0, 0]
    for (let slab = 0; slab < arena.slabCount; slab++) {
      if (arena.owner(slab) !== 0) continue
      const generation = arena.generation(slab)
      // Slabs are taken from the bottom, so those above were never used either.
      if (generation === 0) break
      if (generations[slab] !== generation) freeSince[slab] = now
      generations[slab] = generation
      const since = freeSince[slab] as number
      if (since === Number.POSITIVE_INFINITY) continue
      const isDue = given < slabsPerLook && (isUrgent || now - since >= idleMs)
      if (!isDue || discard === undefined) kept++
      else if (arena.whileFree(slab, discard)) {
        freeSince[slab] = Number.POSITIVE_INFINITY
        given++
      }
    }
    return kept
  }
}
