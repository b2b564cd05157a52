// Counts the generations of a log: how large the current one has grown, when it has to end, and which deleted queues
// the files of each one still name.

import { walFileBytes } from '../format/wal-format.ts'

/**
 * A new generation begins when the records of the current one reach this size. It is about half a
 * file, some 450 000 small messages. A whole file would be too much, because waiting messages can
 * leave memory only after their generation has ended.
 */
export const generationBytes: number = walFileBytes / 2 - 2 * 1024 * 1024

export class Generations {
  current = 0
  /** The bytes of the records of the current generation. */
  size = 0
  /**
   * Messages leave memory only when their generation is retired, while the next one fills. So neither a generation nor
   * what waits for a sync may be larger than this part of the memory that is free.
   */
  memoryShare: number = Number.POSITIVE_INFINITY
  private readonly bytesMax: number
  /** By generation, the ids of the queues that it is the last to name. */
  private readonly goneIds: Map<number, number[]> = new Map()

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax
  }

  /** `ids` are those that the files of earlier generations name. */
  startAt(generation: number, ids: number[]): void {
    this.current = generation
    this.goneIds.set(generation - 1, ids)
  }

  /** Begins the next generation, and returns the one that has ended. */
  roll(): number {
    this.size = 0
    return this.current++
  }

  isFull(isSpaceShort: boolean): boolean {
    return this.size >= Math.min(this.memoryShare, isSpaceShort ? this.bytesMax / 8 : this.bytesMax)
  }

  onFreeMemory(bytes: number): void {
    this.memoryShare = Math.max(memoryShareMin, bytes / 6)
  }

  onQueueDeleted(queue: number): void {
    this.goneIds.getOrInsertComputed(this.current, () => []).push(queue)
    // So queues that come and go without messages end a generation too, and the list stays short.
    this.size += deletionBytes
  }

  onRetired(retired: number): void {
    // The files of the generation that was just retired may not be gone yet.
    for (const each of this.goneIds.keys()) if (each < retired) this.goneIds.delete(each)
  }

  /** The ids of deleted queues that files may still name. */
  deletedIds(): number[] {
    return [...this.goneIds.values()].flat()
  }
}

/** What the deletion of a queue counts towards the size of a generation. */
const deletionBytes = 128
/** Each generation costs a checkpoint and a file. */
const memoryShareMin: number = 2 * 1024 * 1024
