// Decides when the memory alarm begins and ends. While it lasts, publishers are blocked
// (`connection.blocked`).

import { slabBytes } from '../../shared/bus/arena.ts'

/** The memory of the process at one moment. */
export interface MemorySample {
  /** How much memory the process has, as the system counts it (resident set size). */
  readonly residentBytes: number
  /** How many slabs are in use now. */
  readonly slabsUsed: number
  /** Number of the highest slab in use, plus one. Only slabs below it can take memory. */
  readonly slabsTouched: number
  /** What `idleSlabs` is for the other arenas of the process. A node has one for each group of shards that it leads. */
  readonly idleElsewhere?: number
}

/**
 * Compares the memory in use with the watermark. The process never gives the memory of a slab back to the
 * system, so its resident size does not fall when a backlog is consumed. Therefore slabs that were used
 * once and are free now are subtracted. The arena takes low slabs first, so these lie below the highest
 * one that was ever in use.
 */
export class MemoryWatch {
  /** Slabs that were used once, and were free at the last look. */
  idleSlabs = 0
  private readonly watermark: number
  private readonly messageBytesMax: number
  private slabsTouched: number
  private raised: boolean

  /** With several `groups` of shards, the messages of each may take only its share of the watermark. */
  constructor(watermark: number, groups = 1) {
    this.messageBytesMax = groups === 1 ? Number.POSITIVE_INFINITY : watermark / groups
    this.watermark = watermark
    this.slabsTouched = 0
    this.raised = false
  }

  /** Returns true if the alarm has to begin now, false if it has to end, undefined if nothing changes. */
  look(sample: MemorySample): boolean | undefined {
    const over =
      this.usedBytes(sample) > this.watermark || sample.slabsUsed * slabBytes > this.messageBytesMax
    if (over === this.raised) return undefined
    this.raised = over
    return over
  }

  /** How many bytes count against the watermark. */
  usedBytes(sample: MemorySample): number {
    this.slabsTouched = Math.max(this.slabsTouched, sample.slabsTouched)
    this.idleSlabs = this.slabsTouched - sample.slabsUsed
    return sample.residentBytes - (this.idleSlabs + (sample.idleElsewhere ?? 0)) * slabBytes
  }
}
