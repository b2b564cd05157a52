// Keeps the write-ahead log of a shard from growing. It ends a generation that is full, writes the checkpoint after
// which the older files can be retired, and finds the segments that no queue needs any more.

import { LogRecord, retireWords, rollWords } from '../format/log-wire.ts'
import type { WalQueue } from '../format/wal-queue.ts'
import type { Segments } from '../segments/segments.ts'
import { Checkpoint } from './checkpoint.ts'
import type { EarlyRemovals } from './early-removals.ts'
import type { Generations } from './generations.ts'

export interface UpkeepParts {
  readonly queues: Map<number, WalQueue>
  readonly segments: Segments
  readonly generations: Generations
  readonly earlyRemovals: EarlyRemovals
  /** Whether space is short, so that generations have to be much smaller. */
  readonly staysSmall: () => boolean
  readonly isFailing: () => boolean
  /** Whether the ring takes so many words now. */
  readonly takes: (words: number) => boolean
  readonly put: (record: readonly number[], size: number) => void
  /** The log repeats here what a checkpoint does not say. */
  readonly onCheckpoint: () => void
}

/**
 * A checkpoint continues only while this many words of the ring are free, to leave room for
 * publishes and acknowledgements.
 */
const checkpointRoom = 16 * 1024
/** Looking through all segments takes time, so a busy shard does it only once in this many flushes. */
const flushesPerCollect = 256

/** The methods get `settles`, the log's count of settled messages and deleted queues. */
export class LogUpkeep {
  private readonly parts: UpkeepParts
  private checkpoint: Checkpoint | undefined = undefined
  /** That count and the committed position at the last look for segments. If neither has changed, nothing is new. */
  private collected = 0
  private collectedAt = 0
  private flushes = 0

  constructor(parts: UpkeepParts) {
    this.parts = parts
  }

  get isCheckpointing(): boolean {
    return this.checkpoint !== undefined
  }

  /** `generation` is the last one that has ended. */
  beginCheckpoint(generation: number): void {
    const { onCheckpoint, queues, segments } = this.parts
    onCheckpoint()
    this.checkpoint = new Checkpoint(queues, segments.needed(), generation)
  }

  /** To be called before the records of a turn are published. */
  step(settles: number): void {
    if (this.checkpoint === undefined && this.isRollDue(settles)) this.roll()
    if (this.checkpoint !== undefined) this.stepCheckpoint(this.checkpoint)
  }

  /** To be called at the end of a flush. Deletes the segments that are no longer needed. */
  collect(settles: number, committedUpTo: number, isBusy: boolean): void {
    if (++this.flushes < flushesPerCollect && isBusy) return
    this.flushes = 0
    const { earlyRemovals, segments } = this.parts
    const isFailing = this.parts.isFailing()
    if (!isFailing && settles === this.collected && committedUpTo === this.collectedAt) return
    this.collected = settles
    this.collectedAt = committedUpTo
    if (isFailing) earlyRemovals.request(segments.needed(), committedUpTo)
    segments.collect(committedUpTo)
  }

  private isRollDue(settles: number): boolean {
    const { generations, isFailing, segments, staysSmall } = this.parts
    const isSpaceShort = staysSmall()
    if (generations.isFull(isSpaceShort)) return true
    return isSpaceShort && !isFailing() && segments.wantsRetirement(settles)
  }

  private roll(): void {
    const { generations, put } = this.parts
    const ended = generations.roll()
    put([LogRecord.roll, generations.current], rollWords)
    this.beginCheckpoint(ended)
  }

  /**
   * Writes the next part of a checkpoint, which repeats what is settled. When it is complete, the
   * older records that said so first may be deleted.
   */
  private stepCheckpoint(checkpoint: Checkpoint): void {
    const { put, takes } = this.parts
    while (takes(checkpointRoom)) {
      if (!checkpoint.next()) {
        put([LogRecord.retire, checkpoint.generation], retireWords)
        this.checkpoint = undefined
        return
      }
      put(checkpoint.record, checkpoint.size)
    }
  }
}
