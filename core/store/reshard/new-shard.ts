// Writes the files of a new shard: all messages go to segments, and the log has nothing but a checkpoint. Messages are
// collected in a spool, a generation at a time, from which the store's own compaction lays them out by queue.

import { join } from 'node:path'
import { assert } from '../../../shared/assert.ts'
import { highWord, lowWord } from '../../../shared/bytes/words.ts'
import { AliveSet } from '../../model/log/alive-set.ts'
import { DeliveryHistory } from '../../model/log/delivery-history.ts'
import { levelOf, levelSpan } from '../../model/log/log.ts'
import type { Disk } from '../files/disk.ts'
import { writeFileRange } from '../files/file-range.ts'
import { asideFolder, logMark, segmentFolder, walFolder } from '../files/layout.ts'
import { BlockBuilder } from '../format/block-builder.ts'
import { Op, segmentName, targetWordsOf, timedTargetWords } from '../format/wal-format.ts'
import { levelKey } from '../format/wal-queue.ts'
import type { ReplayQueue } from '../recovery/replay-queue.ts'
import { LogCompaction } from '../segments/log-compaction.ts'
import { SegmentWriter } from '../segments/segment-writer.ts'
import { Checkpoint } from '../wal/checkpoint.ts'
import { WalFiles } from '../wal/wal-files.ts'
import type { Message, Target } from './old-shard.ts'

/**
 * A start goes through all positions between the first and the last message of a queue in a segment. So a generation
 * ends before it spans more empty ones than this, as between a message that is stuck and the newest.
 */
const emptyPositionsMax = 4_000_000

export interface NewShardPlace {
  readonly disk: Disk
  readonly folder: string
  readonly salt: number
  readonly generationBytes: number
}

/** A queue, or one priority level of it. */
interface Level {
  readonly queue: number
  readonly base: number
  readonly alive: AliveSet
  readonly owner: {
    readonly history: DeliveryHistory
    readonly annotations: Map<number, Uint8Array>
  }
  /** See ReplayQueue. */
  deliveredTo: number
}

export class NewShard {
  private readonly place: NewShardPlace
  /** Has the spool, and the segments that are being made of it. */
  private readonly workFolder: string
  private readonly levels = new Map<number, Level>()
  private readonly segments: { generation: number; number: number; deadAt: 0 }[] = []
  private generation = 1
  private spool: SegmentWriter | undefined
  private emptyPositions = 0

  constructor(place: NewShardPlace) {
    const { disk, folder } = place
    this.place = place
    this.workFolder = join(folder, 'work')
    for (const each of [walFolder(folder), segmentFolder(folder), this.workFolder])
      disk.makeFolder(each)
  }

  /** The position behind all that the queue has had at its lowest level. */
  nextPosition(queue: number): number {
    return this.levelAt(queue, 0).alive.next
  }

  /** No message of the queue will get a position below this one. */
  skipTo(queue: number, position: number): void {
    this.levelAt(queue, position).alive.skipTo(position)
  }

  /** To be called after the last message of a level that keeps its positions. */
  endLevel(queue: number, { base, next, deliveredTo }: ReplayQueue): void {
    const level = this.levelAt(queue, base)
    level.alive.skipTo(next)
    level.deliveredTo = deliveredTo
  }

  add({ words, w, end, parts }: Message, targets: readonly Target[]): void {
    for (const { queue, position } of targets) {
      const run = this.spool?.runs.get(levelKey(queue, position))
      if (run !== undefined) this.emptyPositions += position - run.to
    }
    if (this.emptyPositions > emptyPositionsMax) this.endGeneration()
    const isTimed = targetWordsOf(words[w + 1] as number) === timedTargetWords
    const targetWords: number[] = []
    for (const { queue, position, expiresAt, history, annotation } of targets) {
      const { alive, owner } = this.levelAt(queue, position)
      assert(position >= alive.next, 'segments have the messages of a queue in order')
      alive.add(position)
      if (history !== 0) owner.history.set(position, history)
      if (annotation !== undefined) owner.annotations.set(position, annotation)
      targetWords.push(queue, lowWord(position), highWord(position))
      if (isTimed) targetWords.push(lowWord(expiresAt), highWord(expiresAt))
    }
    this.spool ??= this.newSpool()
    this.spool.add(words, w, end, targetWords, parts)
    if (this.spool.at >= this.place.generationBytes) this.endGeneration()
  }

  /** Everything is durable when this returns. `isTracked` is that of Replay. */
  finish(isTracked: boolean): void {
    const { disk, folder } = this.place
    this.endGeneration()
    disk.removeFolder(this.workFolder)
    disk.syncFolder(segmentFolder(folder))
    this.writeLog(this.records(isTracked))
    disk.syncFolder(folder)
  }

  private levelAt(queue: number, position: number): Level {
    const key = levelKey(queue, position)
    let level = this.levels.get(key)
    if (level === undefined) {
      level = {
        queue,
        base: levelOf(position) * levelSpan,
        alive: new AliveSet(),
        owner: { history: new DeliveryHistory(), annotations: new Map() },
        deliveredTo: Number.POSITIVE_INFINITY,
      }
      level.alive.skipTo(level.base)
      this.levels.set(key, level)
    }
    return level
  }

  private get spoolPath(): string {
    return join(this.workFolder, 'spool')
  }

  private newSpool(): SegmentWriter {
    const { disk, salt } = this.place
    const id = { generation: this.generation, number: 0 }
    return new SegmentWriter({ ...disk, sync: () => {} }, this.spoolPath, salt, id)
  }

  private endGeneration(): void {
    if (this.spool === undefined) return
    const { generation, spoolPath, workFolder } = this
    const { disk, folder, salt } = this.place
    this.spool.finish()
    // In the folder of all segments, each compaction would have to list all earlier ones.
    const folders = { wal: walFolder(folder), segments: workFolder, aside: asideFolder(folder) }
    const sources = [{ path: spoolPath, file: generation }]
    const all = { isAlive: () => true }
    const compaction = new LogCompaction({ disk, folders, salt }, generation, sources, all, false)
    while (!compaction.step(this.place.generationBytes)) {}
    const copied = compaction.finished.flatMap(({ runs }) => runs)
    assert(countOf(copied) === countOf(this.spool.runs.values()), 'the spool reads as written')
    for (const { number } of compaction.finished) {
      const name = segmentName(generation, number)
      disk.rename(join(workFolder, name), join(segmentFolder(folder), name))
      this.segments.push({ generation, number, deadAt: 0 })
    }
    disk.remove(spoolPath)
    this.spool = undefined
    this.emptyPositions = 0
    this.generation++
  }

  /** Each has the type of an op, and then its other words. */
  private *records(isTracked: boolean): Generator<readonly number[]> {
    const checkpoint = new Checkpoint(this.levels, this.segments, this.generation - 1)
    while (checkpoint.next()) yield checkpoint.record
    for (const { queue, deliveredTo } of this.levels.values()) {
      if (Number.isFinite(deliveredTo))
        yield [Op.delivered, queue, lowWord(deliveredTo), highWord(deliveredTo)]
    }
    if (isTracked) yield [Op.tracking, 1]
  }

  private writeLog(records: Iterable<readonly number[]>): void {
    const { disk, folder, salt } = this.place
    const { generation } = this
    const start = { file: 1, sequence: 1, first: 1, generation, oldFiles: [], spares: [] }
    const log = new WalFiles(disk, walFolder(folder), salt, start)
    const block = new BlockBuilder(salt)
    for (const record of records) {
      if (block.room() < record.length) {
        log.append(block)
        block.clear()
      }
      block.words.set(record, block.at)
      block.words[block.at] = (record.length << 8) | (record[0] as number)
      block.at += record.length
    }
    log.append(block)
    log.sync()
    const { file } = log.end()
    log.roll(generation + 1)
    // A broker can do without the mark, but here it has to replace that of the old shard.
    if (!writeFileRange(disk, logMark(folder), [0, file], true))
      throw new Error(`${logMark(folder)} cannot be written`)
  }
}

function countOf(runs: Iterable<{ readonly count: number }>): number {
  return Iterator.from(runs).reduce((sum, { count }) => sum + count, 0)
}
