// Decides when the disk alarm begins and ends. While it lasts, publishers are blocked
// (`connection.blocked`).

import type { Config } from '../../../shared/config/schema.ts'

/** The state of the disk at one moment. */
export interface DiskSample {
  /** How many bytes are free for the node; undefined: the system does not say. */
  readonly freeBytes: number | undefined
  /** How many threads can't write to the disk. */
  readonly refused: number
  /** On the leader of a cluster, the other nodes that have too little free space. */
  readonly lowNodes?: readonly string[]
}

/** How many bytes have to stay free on the disk. With less, publishers are blocked. */
export function diskLimitBytes(config: Config, machineMemory: number): number {
  const relative = config['disk_free_limit.relative']
  return relative > 0 ? Math.floor(relative * machineMemory) : config['disk_free_limit.absolute']
}

/**
 * How far the free space has fallen although the alarm blocks publishers. When it is severe, a cluster refuses the
 * publishes that still arrive. When it is critical, dead letters and delayed messages wait.
 */
export const DiskShortage = { none: 0, severe: 1, critical: 2 } as const

/** A limit beyond this is an early warning, and says nothing about how soon the disk will be full. */
const reserveBytesMax = 4e9

/** Each measure takes a moment to have an effect, so the alarm and the two shortages have a third of the space each. */
export function diskShortage(freeBytes: number, limitBytes: number): number {
  const reserve = Math.min(limitBytes, reserveBytesMax)
  if (freeBytes < reserve / 3) return DiskShortage.critical
  return freeBytes < (2 * reserve) / 3 ? DiskShortage.severe : DiskShortage.none
}

/** The files of a busy log take about this much, even if all queues are empty. */
const logBytes = 110e6

/**
 * Whether the logs have to keep their files small, although that slows them down. No consumer can free those files, so
 * they must not raise the alarm. Once they are small, they stay so until there is room for them to grow again.
 */
export function needsSmallLogs(
  bytesAboveLimit: number,
  shards: number,
  areSmall: boolean,
): boolean {
  return bytesAboveLimit < shards * logBytes * (areSmall ? 2 : 1)
}

export class DiskWatch {
  limitBytes: number
  private raised: boolean

  constructor(limitBytes: number) {
    this.limitBytes = limitBytes
    this.raised = false
  }

  /** Returns true if the alarm has to begin now, false if it has to end, undefined if nothing changes. */
  look({ freeBytes, refused, lowNodes = [] }: DiskSample): boolean | undefined {
    const low = freeBytes !== undefined && freeBytes < this.limitBytes
    const over = low || refused > 0 || lowNodes.length > 0
    if (over === this.raised) return undefined
    // Nobody knows how much is free, so the alarm stays: publishers could fill the disk.
    if (!over && freeBytes === undefined) return undefined
    this.raised = over
    return over
  }
}
