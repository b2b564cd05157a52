// Decides when the memory alarm begins and ends. While it lasts, publishers are blocked
// (`connection.blocked`).

import { slabBytes } from '../../../shared/bus/arena.ts'

/** The memory of the process at one moment. */
export interface MemorySample {
  /** How much memory the process has, as the system counts it (resident set size). */
  readonly residentBytes: number
  /** How many slabs are in use now. */
  readonly slabsUsed: number
  /** Free slabs whose pages are still resident, in all arenas of the process: it has one for each group of shards that it leads. */
  readonly slabsIdle: number
}

/**
 * How many bytes count against the watermark. Idle slabs do not, since they go back to the system as soon as the
 * process is beyond it. Where that cannot be done, they would keep the alarm on for ever.
 */
export function usedBytes({ residentBytes, slabsIdle }: MemorySample): number {
  return residentBytes - slabsIdle * slabBytes
}

/** Compares the memory in use with the watermark. */
export class MemoryWatch {
  watermark: number
  private readonly groups: number
  private raised: boolean

  constructor(watermark: number, groups = 1) {
    this.groups = groups
    this.watermark = watermark
    this.raised = false
  }

  /** With several groups of shards, the messages of each may take only its share of the watermark. */
  private get messageBytesMax(): number {
    return this.groups === 1 ? Number.POSITIVE_INFINITY : this.watermark / this.groups
  }

  /** Returns true if the alarm has to begin now, false if it has to end, undefined if nothing changes. */
  look(sample: MemorySample): boolean | undefined {
    const over =
      usedBytes(sample) > this.watermark || sample.slabsUsed * slabBytes > this.messageBytesMax
    if (over === this.raised) return undefined
    this.raised = over
    return over
  }

  /** How many bytes the slabs may take together before the alarm begins. */
  roomBytes(sample: MemorySample): number {
    return Math.min(this.messageBytesMax, this.watermark - otherBytes(sample))
  }
}

/** The memory that is no slab of this arena. */
export function otherBytes(sample: MemorySample): number {
  return usedBytes(sample) - sample.slabsUsed * slabBytes
}
