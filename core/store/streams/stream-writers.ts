// Writes the streams of a shard, in its log thread. The messages of one commit are gathered for
// each stream, written as chunks and synced. Then the shard is told how far each stream is.

import type { Arena } from '../../../shared/bus/arena.ts'
import type { RingWriter } from '../../../shared/bus/ring.ts'
import { highWord, joinWords, lowWord } from '../../../shared/bytes/words.ts'
import { keepNewest } from '../../../shared/keep-newest.ts'
import { TrackingType } from '../../../shared/stream/chunk.ts'
import { isMissing } from '../../../shared/stream/log-cursor.ts'
import { joinId } from '../../../shared/stream/publishing-id.ts'
import type { StreamSettings } from '../../model/log/stream-log.ts'
import { copyWriter } from '../../model/log/stream-log.ts'
import type { Disk } from '../files/disk.ts'
import { isNoSpace, isOutOfDescriptors, placeMarks } from '../files/disk.ts'
import { writeFileRange } from '../files/file-range.ts'
import { streamFolder, streamMark, streamMarksFolder } from '../files/layout.ts'
import {
  StreamRecord,
  StreamReply,
  streamAdvancedWords,
  streamBatchEntryAt,
  streamEntryAt,
  streamWritersMax,
} from '../format/log-wire.ts'
import { ChunkBuilder } from './chunk-builder.ts'
import type { WriterLimits } from './open-writers.ts'
import { OpenWriters } from './open-writers.ts'
import { segmentBases, segmentPath, streamBytes } from './stream-files.ts'
import { trackingRecord } from './stream-tracking.ts'
import { removalsPerStep, StreamWriter } from './stream-writer.ts'

/**
 * Milliseconds between two checks of limits. Size limits are also checked whenever a segment is
 * full.
 */
const retainMs = 5000

/** Commits wait for a look at the files of streams, so it ends after this many names. */
const namesPerLook = 2000

export interface StreamWritersParts {
  readonly arena: Arena
  readonly disk: Disk
  /** The shard's folder. */
  readonly folder: string
  readonly replies: RingWriter
  /** Milliseconds since 1970. */
  readonly clock: () => number
  /** Without them, all streams may have their files open. */
  readonly limits?: WriterLimits
  /** Gets the segments that `lookForMissing` finds. */
  readonly onMissing?: (path: string) => void
}

/** A stream, and its records in the current commit. */
interface OpenStream {
  readonly id: number
  settings: StreamSettings
  /** Opened when it is first needed, since opening many streams would delay a start. */
  writer: StreamWriter | undefined
  /** The size of its files, which does not change while it has no writer. Measured when first needed. */
  unopenedBytes: number | undefined
  readonly references: Map<number, string>
  /** Indexes of records in the ring. */
  readonly records: number[]
  /** The names whose offsets are removed before these records are written. */
  readonly removedOffsets: string[]
  dirty: boolean
  /** The stream has advanced, and the shard is not told yet. */
  changed: boolean
  /** See `streamMark`. */
  hasMark: boolean
  /** The last segment that the mark names; -1 if it was not written yet. */
  markedBase: number
  /** The segments that were there at the last look. */
  seen: readonly number[]
  /** The newest segment that a look has expected. */
  seenTo: number
}

export class StreamWriters {
  private readonly parts: StreamWritersParts
  private readonly builder: ChunkBuilder
  private readonly streams: Map<number, OpenStream>
  /** Streams with records in the current commit, until it is complete. */
  private dirty: OpenStream[]
  private changed: OpenStream[]
  private readonly openWriters: OpenWriters
  private retainAt: number
  /** The streams whose limits have still to be checked. */
  private readonly unchecked: Set<OpenStream> = new Set()

  /** The streams that `lookForMissing` has not come to in this round. */
  private unseen: OpenStream[] = []

  constructor(parts: StreamWritersParts) {
    this.parts = parts
    this.builder = new ChunkBuilder(parts.arena)
    this.streams = new Map()
    this.dirty = []
    this.changed = []
    this.openWriters = new OpenWriters(parts.limits)
    this.retainAt = 0
  }

  // HOT: once per message, or batch, published to a stream
  /**
   * Takes the record of type `type` at index `i`; it stays in the ring until `commit`. Returns the
   * bytes that are to be written for it.
   */
  take(words: Int32Array, i: number, type: number): number {
    const id = words[i + 1] as number
    if (type === StreamRecord.open) {
      this.open(id, words, i + 2)
      return 0
    }
    const stream = this.streams.get(id)
    if (stream === undefined) return 0
    if (type === StreamRecord.deleted) this.delete(stream)
    else if (type === StreamRecord.writer) {
      stream.references.set(words[i + 2] as number, textAt(words, i + 3))
    } else {
      if (!stream.dirty) {
        stream.dirty = true
        this.dirty.push(stream)
      }
      if (type === StreamRecord.offsetRemoved) this.takeRemoval(stream, words, i)
      else stream.records.push(i)
      if (type === StreamRecord.entry) return words[i + streamEntryAt + 5] as number
      if (type === StreamRecord.batch) return words[i + streamBatchEntryAt + 5] as number
    }
    return 0
  }

  /** A removal is written first, so what was stored under the name earlier in this commit must not follow it. */
  private takeRemoval(stream: OpenStream, words: Int32Array, i: number): void {
    const name = textAt(words, i + 2)
    const isOfName = (at: number): boolean =>
      ((words[at] as number) & 255) === StreamRecord.offset && textAt(words, at + 4) === name
    for (const at of stream.records.splice(0)) if (!isOfName(at)) stream.records.push(at)
    stream.removedOffsets.push(name)
  }

  /** Writes the records that were taken. Throws on disk errors: then call `fail`. */
  write(words: Int32Array): void {
    if (this.dirty.length === 0) return
    const now = this.parts.clock()
    this.openWriters.inGroups(this.dirty, now, (group) => this.writeGroup(group, words, now))
  }

  private writeGroup(group: readonly OpenStream[], words: Int32Array, now: number): void {
    const { disk, folder } = this.parts
    // Each step is taken for all streams before the next, so that in a cluster they share its round trip.
    for (const { id, writer } of group)
      if (writer === undefined) disk.makeFolder(streamFolder(folder, id))
    const writers = group.map((stream) => {
      const writer = this.writerOf(stream)
      writer.prepare()
      while (stream.removedOffsets.length > 0)
        writer.removeOffset(stream.removedOffsets.pop() as string)
      return writer
    })
    StreamWriter.snapshotWhereDue(disk, writers, now)
    for (const stream of group) {
      const writer = this.writerOf(stream)
      this.builder.begin(writer, now)
      const changes: Buffer[] = []
      for (const i of stream.records) this.add(stream, writer, words, i, changes)
      this.builder.end()
      if (changes.length > 0) writer.appendTracking(Buffer.concat(changes), now)
      stream.records.length = 0
    }
  }

  /** Syncs what was written. Throws on disk errors: then call `fail`. */
  sync(): void {
    if (this.dirty.length === 0) return
    const writers = this.dirty.map(({ writer }) => writer).filter((writer) => writer !== undefined)
    StreamWriter.syncTogether(this.parts.disk, writers)
  }

  /** Commits what is synced in all streams. */
  commit(): void {
    if (this.dirty.length === 0) return
    const now = this.parts.clock()
    for (const stream of this.dirty) {
      stream.writer?.commit(now)
      keepNewest(stream.references, streamWritersMax)
      stream.dirty = false
      this.markChanged(stream)
    }
    this.placeMissingMarks()
    for (const stream of this.dirty) this.markLastSegment(stream)
    this.dirty = []
  }

  /** Gives up the current commit after an error. Its records will be taken again. */
  fail(error: unknown): void {
    if (isOutOfDescriptors(error)) this.openWriters.onOutOfDescriptors(this.parts.clock())
    for (const stream of this.dirty) {
      stream.records.length = 0
      stream.removedOffsets.length = 0
      stream.dirty = false
      stream.writer?.fail()
    }
    this.dirty = []
  }

  /** Deletes a stream or changes its limits between two commits, ahead of the records that it still has. */
  takeEarly(words: Int32Array, i: number): void {
    try {
      if (this.streams.has(words[i + 1] as number)) this.take(words, i, words[i] as number)
    } catch {
      // The next start removes the files of streams that are gone.
    }
  }

  /** Deletes all segments that are beyond the limits of their stream. */
  retain(): void {
    while (this.retainSome());
  }

  /** Deletes a few of them, so that commits need not wait for all. False if there were none. */
  retainSome(): boolean {
    const { unchecked } = this
    const now = this.parts.clock()
    // The next check can be further away than `retainMs` only if the clock was set back: then check
    // now.
    if (now >= this.retainAt || this.retainAt - now > retainMs) {
      this.retainAt = now + retainMs
      for (const stream of this.streams.values()) unchecked.add(stream)
    }
    for (const stream of unchecked) {
      unchecked.delete(stream)
      if (!this.shorten(stream, now)) continue
      this.markChanged(stream)
      unchecked.add(stream)
      return true
    }
    return false
  }

  /**
   * Tells the shard which streams have advanced, as far as the ring has room. True if any was told.
   */
  announce(): boolean {
    if (this.changed.length === 0) return false
    const { replies } = this.parts
    let told = 0
    for (const stream of this.changed) {
      if (!this.tell(stream)) break
      stream.changed = false
      told++
    }
    this.changed.splice(0, told)
    replies.publish()
    return told > 0
  }

  /**
   * A mark must follow the first commit, or the next start could report a loss that never happened.
   * If the disk refuses, the next commit of the stream tries again.
   */
  private placeMissingMarks(): void {
    const streams = this.dirty.filter(({ hasMark }) => !hasMark)
    if (streams.length === 0) return
    const { disk, folder } = this.parts
    const paths = streams.map(({ id }) => streamMark(folder, id))
    const arePlaced = placeMarks(disk, streamMarksFolder(folder), paths)
    for (const stream of streams) stream.hasMark = arePlaced
  }

  private markLastSegment(stream: OpenStream): void {
    const { hasMark, id, markedBase, writer } = stream
    const base = writer?.segments.at(-1)?.base ?? markedBase
    if (writer === undefined || !hasMark || base === markedBase) return
    const { disk, folder } = this.parts
    if (writeFileRange(disk, streamMark(folder, id), [writer.first(), base]))
      stream.markedBase = base
  }

  /** The mark has to change before a segment goes, or the next start could report a loss that never happened. */
  private markFirstSegment(id: number, first: number, last: number): void {
    const { disk, folder } = this.parts
    const mark = streamMark(folder, id)
    if (writeFileRange(disk, mark, [first, last], true)) return
    // Retention has to free space also if the disk takes no writes. Without a mark, removals must last in their order.
    disk.remove(mark)
    try {
      disk.syncFolder(streamMarksFolder(folder))
      disk.syncFolder(streamFolder(folder, id))
    } catch (error) {
      if (!isNoSpace(error)) throw error
    }
  }

  /** Reports the segments that somebody has removed, for the next few streams. To be called between commits. */
  lookForMissing(): void {
    if (this.unseen.length === 0) this.unseen = [...this.streams.values()]
    for (let names = 0; names < namesPerLook;) {
      const stream = this.unseen.pop()
      if (stream === undefined) return
      if (this.streams.get(stream.id) === stream) this.lookAt(stream)
      // Opening a folder costs about as much as reading ten names.
      names += 10 + 2 * stream.seen.length
    }
  }

  private lookAt(stream: OpenStream): void {
    const { disk, folder, onMissing } = this.parts
    const { writer, seen } = stream
    const path = streamFolder(folder, stream.id)
    const last = stream.seenTo
    const written = writer?.segments.map(({ base }) => base).filter((base) => base > last) ?? []
    stream.seen = basesIfThere(disk, path)
    stream.seenTo = Math.max(last, written.at(-1) ?? -1, stream.seen.at(-1) ?? -1)
    const there = new Set(stream.seen)
    for (const base of [...seen, ...written]) {
      if (there.has(base) || base < (writer?.first() ?? 0)) continue
      onMissing?.(segmentPath(path, base))
      writer?.onMissing(base)
    }
  }

  private shorten(stream: OpenStream, now: number): boolean {
    try {
      if (stream.writer === undefined && !this.mayExceedLimits(stream)) return false
      return this.writerOf(stream).retain(now, 0, removalsPerStep)
    } catch {
      // A stream that can't be opened now is tried again later.
      return false
    }
  }

  /** Opening a stream reads the end of its last segment, so one that is small enough stays closed. */
  private mayExceedLimits(stream: OpenStream): boolean {
    const { ageMaxMs, bytesMax } = stream.settings
    if (ageMaxMs !== undefined) return true
    if (bytesMax === undefined) return false
    const { disk, folder } = this.parts
    stream.unopenedBytes ??= streamBytes(disk, streamFolder(folder, stream.id))
    return stream.unopenedBytes > bytesMax
  }

  private tell({ id, writer }: OpenStream): boolean {
    if (writer === undefined) return true
    const { replies } = this.parts
    const index = replies.reserve(streamAdvancedWords)
    if (index < 0) return false
    const { words } = replies
    const { next, lastChunk, base, position } = writer.end()
    words[index] = (streamAdvancedWords << 8) | StreamReply.advanced
    words[index + 1] = id
    putNumber(words, index + 2, next)
    putNumber(words, index + 4, lastChunk)
    putNumber(words, index + 6, base)
    putNumber(words, index + 8, position)
    putNumber(words, index + 10, writer.first())
    putNumber(words, index + 12, writer.bytes())
    replies.commit(streamAdvancedWords)
    return true
  }

  private add(
    stream: OpenStream,
    writer: StreamWriter,
    words: Int32Array,
    i: number,
    changes: Buffer[],
  ): void {
    const type = (words[i] as number) & 255
    const { builder } = this
    if (type === StreamRecord.entry) {
      builder.addEntry(words, i + streamEntryAt, words[i + 2] as number)
    } else if (type === StreamRecord.sequence) {
      const id = joinId(words[i + 2] as number, words[i + 3] as number)
      const reference = textAt(words, i + 4)
      writer.tracking.setSequence(reference, writer.next, id)
      changes.push(trackingRecord(TrackingType.sequence, reference, id))
    } else if (type === StreamRecord.batch && words[i + 5] === copyWriter) {
      builder.addCopy(words, i + streamBatchEntryAt, words[i + 3] as number, words[i + 4] as number)
    } else if (type === StreamRecord.batch) {
      const reference = stream.references.get(words[i + 5] as number)
      const at = i + streamBatchEntryAt
      const skipped = words[i + 2] as number
      builder.addBatch(words, at, skipped, words[i + 3] as number, words[i + 4] as number)
      if (reference !== undefined) {
        builder.addSequence(reference, joinId(words[i + 6] as number, words[i + 7] as number))
      }
    } else {
      const offset = numberAt(words, i + 2)
      const name = textAt(words, i + 4)
      writer.tracking.offsets.set(name, offset)
      changes.push(trackingRecord(TrackingType.offset, name, offset))
    }
  }

  private open(id: number, words: Int32Array, at: number): void {
    const settings = {
      bytesMax: limitAt(words, at),
      ageMaxMs: limitAt(words, at + 2),
      segmentBytesMax: numberAt(words, at + 4),
      filterBytes: words[at + 6] as number,
      initialOffset: numberAt(words, at + 7),
    }
    const known = this.streams.get(id)
    if (known === undefined) {
      this.streams.set(id, {
        id,
        settings,
        writer: undefined,
        unopenedBytes: undefined,
        references: new Map(),
        records: [],
        removedOffsets: [],
        dirty: false,
        changed: false,
        hasMark: false,
        markedBase: -1,
        seen: [],
        seenTo: -1,
      })
      return
    }
    known.settings = settings
    if (known.writer !== undefined) known.writer.settings = settings
    this.retainAt = 0
  }

  private delete(stream: OpenStream): void {
    stream.records.length = 0
    this.streams.delete(stream.id)
    this.openWriters.onDeleted(stream)
    this.unchecked.delete(stream)
    this.dirty = this.dirty.filter((other) => other !== stream)
    this.changed = this.changed.filter((other) => other !== stream)
    const { disk, folder } = this.parts
    disk.remove(streamMark(folder, stream.id))
    if (stream.writer === undefined) disk.removeFolder(streamFolder(folder, stream.id))
    else stream.writer.remove()
  }

  private markChanged(stream: OpenStream): void {
    if (stream.changed) return
    stream.changed = true
    this.changed.push(stream)
  }

  private writerOf(stream: OpenStream): StreamWriter {
    const { disk, folder } = this.parts
    if (stream.writer !== undefined) return stream.writer
    // A new writer takes the files as it finds them.
    if (stream.seen.length > 0) this.lookAt(stream)
    stream.writer = new StreamWriter(
      disk,
      streamFolder(folder, stream.id),
      stream.settings,
      (first, last) => this.markFirstSegment(stream.id, first, last),
    )
    return stream.writer
  }
}

function basesIfThere(disk: Disk, folder: string): number[] {
  try {
    return segmentBases(disk, folder)
  } catch (error) {
    if (isMissing(error)) return []
    throw error
  }
}

function putNumber(words: Int32Array, at: number, value: number): void {
  words[at] = lowWord(value)
  words[at + 1] = highWord(value)
}

function numberAt(words: Int32Array, at: number): number {
  return joinWords(words[at] as number, words[at + 1] as number)
}

function limitAt(words: Int32Array, at: number): number | undefined {
  return words[at + 1] === -1 ? undefined : numberAt(words, at)
}

function textAt(words: Int32Array, at: number): string {
  const size = words[at] as number
  return Buffer.from(words.buffer, words.byteOffset + (at + 1) * 4, size).toString('utf8')
}
