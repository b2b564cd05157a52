// Copies messages that are still alive (not settled) from old generations of the log to segments,
// in small steps between two commits. A first pass counts the bytes of each queue, and a second one
// copies them to the places that segment-layout.ts chooses. Messages that
// are settled by then are never written a second time.

import { join } from 'node:path'
import { joinWords } from '../../../shared/bytes/words.ts'
import type { Disk } from '../files/disk.ts'
import { BlockGaps } from '../format/block-gaps.ts'
import { BlockReader } from '../format/block-reader.ts'
import type { DeadPositions } from '../format/dead-positions.ts'
import { MessageParts } from '../format/message-parts.ts'
import {
  blockAlign,
  blockBytesMax,
  entryBytes,
  inParts,
  Op,
  segmentId,
  segmentName,
  targetCountOf,
  targetWordsOf,
} from '../format/wal-format.ts'
import { levelKey } from '../format/wal-queue.ts'
import { GatheredMessages } from './gathered-messages.ts'
import type { QueueGroup } from './segment-layout.ts'
import { SegmentLayout } from './segment-layout.ts'
import type { Run } from './segment-writer.ts'
import { SegmentWriter } from './segment-writer.ts'

/** A file is read through a window of this size; a block is at most half of it. */
const windowBytes: number = 2 * blockBytesMax
/** An enqueue op takes about so many bytes besides its message and its targets. */
const opBytes = 44
const noParts: readonly Buffer[] = []

export interface FinishedSegment {
  readonly generation: number
  readonly number: number
  readonly size: number
  readonly runs: readonly Run[]
}

export interface StoreFolders {
  readonly wal: string
  readonly segments: string
  /** The folder for damaged files. */
  readonly aside: string
}

/** The files on which a compaction works. */
export interface CompactionPlace {
  readonly disk: Disk
  readonly folders: StoreFolders
  readonly salt: number
}

/** A file to read from: a file of the log, or a segment that is rewritten. */
export interface Source {
  readonly path: string
  /** The file number that its blocks must have in their headers. */
  readonly file: number
}

export class LogCompaction {
  readonly generation: number
  readonly finished: FinishedSegment[]
  private readonly disk: Disk
  private readonly folders: StoreFolders
  private readonly salt: number
  private readonly sources: readonly Source[]
  private readonly dead: Pick<DeadPositions, 'isAlive'>
  /** Whether a message may be stored more than once. */
  private readonly mayCopy: boolean
  private readonly layout: SegmentLayout = new SegmentLayout()
  private gathered: GatheredMessages = new GatheredMessages(0)
  private readonly ownWriters: Map<QueueGroup, SegmentWriter> = new Map()
  private readonly writers: SegmentWriter[]
  private shared: SegmentWriter | undefined
  private phase: 'count' | 'copy' | 'done'
  private fileIndex: number
  /** The file that is being read, or -1. */
  private fd: number
  private readonly memory: Buffer
  private reader: BlockReader
  /** Where the window in `memory` begins in the file. `at` is where to continue in the window. */
  private start: number
  private at: number
  /** Number of the next segment; -1 before the first. */
  private number: number
  private readonly targets: number[]
  private readonly parts: MessageParts
  /** Sequence number of the block that was read last. */
  private sequence: number
  /** Bytes before the current block that are not a valid block. */
  private unreadable: number
  readonly gaps: BlockGaps

  /** `sources`: all files of generations up to `generation`, oldest first; or a segment of it. */
  constructor(
    { disk, folders, salt }: CompactionPlace,
    generation: number,
    sources: readonly Source[],
    dead: Pick<DeadPositions, 'isAlive'>,
    mayCopy: boolean,
  ) {
    this.mayCopy = mayCopy
    this.disk = disk
    this.folders = folders
    this.salt = salt
    this.generation = generation
    this.sources = sources
    this.dead = dead
    this.finished = []
    this.writers = []
    this.shared = undefined
    this.phase = 'count'
    this.fileIndex = 0
    this.fd = -1
    this.memory = Buffer.from(new ArrayBuffer(windowBytes))
    this.reader = new BlockReader(this.memory, 0, 0, salt)
    this.start = 0
    this.at = 0
    this.number = -1
    this.targets = []
    this.parts = new MessageParts()
    this.sequence = 0
    this.unreadable = 0
    this.gaps = new BlockGaps()
  }

  /**
   * Processes about `bytes` more of the files. True when all is copied and the new segments are
   * synced.
   */
  step(bytes: number): boolean {
    let left = bytes
    while (left > 0 && this.phase !== 'done') {
      if (this.fd < 0 && !this.open()) {
        if (!this.gathered.isEmpty) {
          this.gathered.writeSome(this.sharedWriter(), left)
          return false
        }
        this.endPass()
        continue
      }
      const reader = this.nextBlock()
      if (reader === undefined) {
        this.close()
        continue
      }
      if (this.phase === 'count') this.gaps.note(reader, this.unreadable)
      this.unreadable = 0
      if (!this.gaps.isReplaced(reader)) this.readBlock(reader)
      left -= reader.following() - reader.at
      this.at = reader.following()
    }
    return this.phase === 'done'
  }

  /** The reader at the next valid block, or undefined at the end of the file. */
  private nextBlock(): BlockReader | undefined {
    if (this.reader.look(this.at) === 'valid') return this.reader
    // The block may continue behind the window, so read again from where the block begins.
    if (this.at > 0 && this.load(this.start + this.at) && this.reader.look(0) === 'valid') {
      return this.reader
    }
    const from = this.start + this.at
    for (;;) {
      const next = this.reader.findValid(this.at)
      if (next >= 0) {
        this.unreadable = this.start + next - from
        this.at = next
        return this.reader
      }
      if (!this.load(this.start + windowBytes - blockBytesMax)) return undefined
    }
  }

  /** Reads the window that begins at `start`; false when the file ends before. */
  private load(start: number): boolean {
    const size = this.disk.read(this.fd, this.memory, 0, windowBytes, start)
    this.reader = new BlockReader(
      this.memory,
      size,
      this.sources[this.fileIndex]?.file ?? 0,
      this.salt,
    )
    this.start = start
    this.at = 0
    return size >= blockAlign
  }

  /** Gives up and removes the unfinished segments. Throws if the disk refuses that. */
  abandon(): void {
    this.phase = 'done'
    this.close()
    for (const writer of this.writers) writer.abandon()
    if (this.writers.length > 0) this.disk.syncFolder(this.folders.segments)
  }

  private open(): boolean {
    const source = this.sources[this.fileIndex]
    if (source === undefined) return false
    this.fd = this.disk.open(source.path, false)
    this.load(0)
    return true
  }

  private close(): void {
    const { fd } = this
    this.fd = -1
    this.fileIndex++
    if (fd >= 0) this.disk.close(fd)
  }

  private endPass(): void {
    this.fileIndex = 0
    if (this.phase === 'count' && !this.layout.isEmpty) {
      this.layout.decide(this.mayCopy)
      this.gathered = new GatheredMessages(this.layout.gatheredBytes)
      this.phase = 'copy'
      return
    }
    this.phase = 'done'
    for (const writer of this.writers) {
      writer.finish()
      const { at: size, number } = writer
      this.finished.push({
        generation: this.generation,
        number,
        size,
        runs: [...writer.runs.values()],
      })
    }
    if (this.writers.length > 0) this.disk.syncFolder(this.folders.segments)
    this.writers.length = 0
  }

  private readBlock(reader: BlockReader): void {
    // If missing blocks held parts of a large message, the other parts are useless.
    if (reader.sequence() !== this.sequence + 1) this.parts.truncate(0)
    this.sequence = reader.sequence()
    const { words } = reader
    const end = reader.opsTo()
    for (let w = reader.opsFrom(); w < end;) {
      const size = (words[w] as number) >>> 8
      const type = (words[w] as number) & 255
      if (type === Op.enqueue) this.readEnqueue(reader, w, size)
      else if (type === Op.part && this.phase === 'copy') this.parts.add(words, reader.bytes, w)
      w += size
    }
  }

  // HOT: once per message of an old generation
  private readEnqueue(reader: BlockReader, w: number, size: number): void {
    const { words } = reader
    const each = targetWordsOf(words[w + 1] as number)
    const from = w + size - targetCountOf(words[w + 1] as number) * each
    const { targets } = this
    let filled = 0
    for (let t = from; t < w + size; t += each) {
      const position = joinWords(words[t + 1] as number, words[t + 2] as number)
      if (!this.dead.isAlive(words[t] as number, position)) continue
      for (let k = 0; k < each; k++) targets[filled++] = words[t + k] as number
    }
    if (targets.length !== filled) targets.length = filled
    if (filled > 0) {
      if (this.phase === 'count') this.count(words, w, each)
      else this.copy(words, w, from, each)
    }
    this.parts.truncate(0)
  }

  private count(words: Int32Array, w: number, each: number): void {
    const bytes = entryBytes(words, w) + opBytes
    let group: QueueGroup | undefined
    for (let i = 0; i < this.targets.length; i += each)
      group = this.layout.count(this.keyOf(i), bytes, this.targets.length / each, group)
  }

  /** The `levelKey` of a target: the messages of one priority level are kept together. */
  private keyOf(i: number): number {
    const [queue, low, high] = [this.targets[i], this.targets[i + 1], this.targets[i + 2]]
    return levelKey(queue as number, joinWords(low as number, high as number))
  }

  private copy(words: Int32Array, w: number, end: number, each: number): void {
    const { layout, targets } = this
    const partWise = ((words[w + 1] as number) & inParts) !== 0
    const parts = partWise ? this.parts.last(entryBytes(words, w)) : noParts
    if (parts === undefined) return
    if (!layout.hasCopies || targets.length === each) {
      this.copyFor(layout.groupOf(this.keyOf(0)), words, w, end, targets, parts)
      return
    }
    const byGroup = new Map<QueueGroup, number[]>()
    for (let i = 0; i < targets.length; i += each) {
      const group = layout.groupOf(this.keyOf(i))
      const some = byGroup.get(group)
      if (some === undefined) byGroup.set(group, targets.slice(i, i + each))
      else for (let k = 0; k < each; k++) some.push(targets[i + k] as number)
    }
    for (const [group, some] of byGroup) this.copyFor(group, words, w, end, some, parts)
  }

  private copyFor(group: QueueGroup, ...message: Parameters<SegmentWriter['add']>): void {
    if (group.place === 'gathered') this.gathered.add(group, ...message)
    else (group.place === 'own' ? this.ownWriter(group) : this.sharedWriter()).add(...message)
  }

  private ownWriter(group: QueueGroup): SegmentWriter {
    let writer = this.ownWriters.get(group)
    if (writer === undefined) {
      writer = this.newWriter()
      this.ownWriters.set(group, writer)
    }
    return writer
  }

  private sharedWriter(): SegmentWriter {
    this.shared ??= this.newWriter()
    return this.shared
  }

  private newWriter(): SegmentWriter {
    this.disk.makeFolder(this.folders.segments)
    if (this.number < 0) this.number = this.firstFree()
    const name = segmentName(this.generation, this.number)
    const path = join(this.folders.segments, name)
    const id = { generation: this.generation, number: this.number++ }
    const writer = new SegmentWriter(this.disk, path, this.salt, id)
    this.writers.push(writer)
    return writer
  }

  /**
   * A number that no segment of this generation has yet. Finished segments must not be overwritten,
   * nor unfinished ones that could not be removed.
   */
  private firstFree(): number {
    let free = 0
    for (const name of this.disk.list(this.folders.segments)) {
      const id = segmentId(name)
      if (id?.generation === this.generation) free = Math.max(free, id.number + 1)
    }
    return free
  }
}
