// The shard's side of streams. Messages go through the ring to the log thread, which says how far
// each stream is synced. Consumers read through cursors, which a reader thread serves: it is
// started with the first of them.

import { Buffer } from 'node:buffer'
import { pack } from '../../../shared/bus/control.ts'
import type { Doorbell } from '../../../shared/bus/doorbell.ts'
import type { Lane } from '../../../shared/bus/lane.ts'
import type { RingReader } from '../../../shared/bus/ring.ts'
import type { SlabReclaimer } from '../../../shared/bus/slab-reclaimer.ts'
import { SlotTable } from '../../../shared/bus/slot-table.ts'
import { entryWords, extentWords } from '../../../shared/bus/wire.ts'
import { highWord, joinWords, lowWord } from '../../../shared/bytes/words.ts'
import type { StreamEnd } from '../../../shared/stream/chunk.ts'
import { emptyEnd } from '../../../shared/stream/chunk.ts'
import type { OffsetSpec } from '../../../shared/stream/log-cursor.ts'
import type { PublishingId } from '../../../shared/stream/publishing-id.ts'
import { putId } from '../../../shared/stream/publishing-id.ts'
import type {
  CursorOptions,
  CursorOwner,
  StreamCursor,
  StreamLog,
  StreamOwner,
  StreamSettings,
} from '../../model/log/stream-log.ts'
import { streamFolder } from '../files/layout.ts'
import {
  StreamRecord,
  streamBatchEntryAt,
  streamEntryAt,
  streamWritersMax,
} from '../format/log-wire.ts'
import type { OpenCursor } from './stream-reader-wire.ts'
import {
  advancedWords,
  allowWords,
  ReaderReply,
  ReaderRequest,
  readerEntryAt,
} from './stream-reader-wire.ts'

/** What streams need of the shard's log, whose ring and commits they share. */
export interface StreamAppender {
  /**
   * Reserves room for the record of a message, after `hasRoom` has said that there is some. Returns
   * its index in `words`.
   */
  reserveEntry(words: number): number
  /**
   * Appends that record, whose words are all written. Its entry is at `e`, and its
   * messages have `bytes`. Returns the log position at which they are safe.
   */
  commitEntry(words: number, e: number, bytes: number): number
  /** Appends a record (its type, then its words from the second on) now or when there is room. */
  putRecord(words: readonly number[]): void
  readonly words: Int32Array
}

export interface ShardStreamsParts {
  readonly appender: StreamAppender
  /** The shard's folder. */
  readonly folder: string
  readonly replies: RingReader
  /** Wakes the log thread. */
  readonly logBell: Doorbell
  readonly toReader: Lane
  readonly fromReader: RingReader
  readonly readerBell: Doorbell
  readonly reclaimer: SlabReclaimer
  /** Called with the first cursor, to start the reader thread. */
  readonly onReaderNeeded: () => void
}

export class ShardStreams {
  readonly appender: StreamAppender
  private readonly parts: ShardStreamsParts
  private readonly streams: Map<number, DiskStream>
  private readonly cursors: SlotTable<DiskCursor>
  private readerNeeded: boolean

  constructor(parts: ShardStreamsParts) {
    this.appender = parts.appender
    this.parts = parts
    this.streams = new Map()
    this.cursors = new SlotTable()
    this.readerNeeded = false
  }

  /** Adds a stream. */
  open(id: number, name: string, settings: StreamSettings, owner: StreamOwner): DiskStream {
    const stream = new DiskStream(this, id, name, owner, streamFolder(this.parts.folder, id))
    stream.end = emptyEnd(settings.initialOffset)
    this.streams.set(id, stream)
    stream.configure(settings)
    return stream
  }

  /**
   * Sets what recovery has found out about a stream: where it ends and begins, its size, the last publishing
   * ids of publishers, and the offsets that consumers have stored.
   */
  restore(
    id: number,
    end: StreamEnd,
    first: number,
    bytes: number,
    sequences: ReadonlyMap<string, PublishingId>,
    offsets: ReadonlyMap<string, number>,
  ): void {
    const stream = this.streams.get(id)
    // One without files stays at its initial offset.
    if (stream === undefined || end.base < 0) return
    stream.end = end
    stream.owner.restored(sequences, offsets)
    stream.owner.advanced(end, first, bytes)
  }

  ids(): Iterable<number> {
    return this.streams.keys()
  }

  /** Handles what the log thread and the reader thread have sent. True if there was anything. */
  poll(): boolean {
    const { replies, logBell, fromReader } = this.parts
    let any = false
    if (replies.look()) {
      any = true
      for (let i = replies.next(); i >= 0; i = replies.next()) this.onAdvanced(replies.words, i)
      if (replies.release()) logBell.ring()
    }
    if (fromReader.look()) {
      any = true
      this.takeEntries()
    }
    return any
  }

  /** Shows the reader thread all requests of this turn. */
  flush(): void {
    this.parts.toReader.flush()
  }

  forget(id: number): void {
    this.streams.delete(id)
  }

  openCursor(stream: DiskStream, options: CursorOptions, owner: CursorOwner): StreamCursor {
    if (!this.readerNeeded) {
      this.readerNeeded = true
      this.parts.onReaderNeeded()
    }
    const cursor = new DiskCursor(this.parts.toReader, stream, owner)
    cursor.id = this.cursors.add(cursor)
    stream.cursors++
    const from = fixedFrom(options.from, stream.end)
    const open: OpenCursor = {
      cursor: cursor.id,
      stream: stream.id,
      folder: stream.folder,
      queue: stream.name,
      kind: from.kind,
      value: 'value' in from ? from.value : 0,
      filter: options.filter,
      matchUnfiltered: options.matchUnfiltered,
      tellsTimes: owner.onChunk !== undefined,
      end: stream.end,
    }
    this.parts.toReader.control(ReaderRequest.control, 0, pack(open))
    return cursor
  }

  private onAdvanced(words: Int32Array, i: number): void {
    const stream = this.streams.get(words[i + 1] as number)
    if (stream === undefined) return
    stream.end = {
      next: numberAt(words, i + 2),
      lastChunk: numberAt(words, i + 4),
      base: numberAt(words, i + 6),
      position: numberAt(words, i + 8),
    }
    if (stream.cursors > 0) this.tellReader(words, i)
    stream.owner.advanced(stream.end, numberAt(words, i + 10), numberAt(words, i + 12))
  }

  private tellReader(words: Int32Array, i: number): void {
    const { toReader } = this.parts
    const index = toReader.reserve(advancedWords)
    if (index < 0) {
      toReader.short(ReaderRequest.advanced, ...words.subarray(i + 1, i + advancedWords))
      return
    }
    const to = toReader.ring.words
    to[index] = (advancedWords << 8) | ReaderRequest.advanced
    for (let k = 1; k < advancedWords; k++) to[index + k] = words[i + k] as number
    toReader.ring.commit(advancedWords)
  }

  // HOT: the loop over what was read
  private takeEntries(): void {
    const { fromReader, readerBell, reclaimer } = this.parts
    const { words } = fromReader
    for (let i = fromReader.next(); i >= 0; i = fromReader.next()) {
      const type = (words[i] as number) & 255
      if (type === ReaderReply.entry) {
        const cursor = this.cursors.get(words[i + 1] as number)
        if (cursor === undefined || cursor.closed) continue
        const flags = words[i + 4] as number
        cursor.owner.onEntry(numberAt(words, i + 2), words, i + readerEntryAt, flags)
      } else if (type === ReaderReply.seal) reclaimer.seal(words[i + 1] as number)
      else if (type === ReaderReply.closed) this.cursors.remove(words[i + 1] as number)
      else {
        const cursor = this.cursors.get(words[i + 1] as number)
        if (cursor === undefined || cursor.closed) continue
        if (type === ReaderReply.permitWanted) cursor.owner.onPermitWanted()
        else if (type === ReaderReply.chunk) cursor.owner.onChunk?.(numberAt(words, i + 2))
        else cursor.owner.onCaughtUp(numberAt(words, i + 2))
      }
    }
    if (fromReader.release()) readerBell.ring()
  }
}

/**
 * Turns a start that is relative to the end of the stream into an offset. The reader thread gets to
 * it later, and must not count messages that are published in between.
 */
function fixedFrom(from: OffsetSpec, end: StreamEnd): OffsetSpec {
  if (from.kind === 'next') return { kind: 'offset', value: end.next }
  if (from.kind === 'fromEnd') return { kind: 'offset', value: Math.max(0, end.next - from.value) }
  if (from.kind !== 'last') return from
  return { kind: 'offset', value: end.lastChunk < 0 ? end.next : end.lastChunk }
}

class DiskStream implements StreamLog {
  readonly id: number
  readonly name: string
  readonly owner: StreamOwner
  readonly folder: string
  end: StreamEnd
  cursors: number
  private readonly streams: ShardStreams
  private readonly writers: Map<string, number>
  private lastWriter = 0

  constructor(streams: ShardStreams, id: number, name: string, owner: StreamOwner, folder: string) {
    this.streams = streams
    this.id = id
    this.name = name
    this.owner = owner
    this.folder = folder
    this.end = emptyEnd()
    this.cursors = 0
    this.writers = new Map()
  }

  // HOT: once per message published to a stream
  append(words: Int32Array, e: number, flags: number): number {
    const { appender } = this.streams
    const entrySize = entryWords + (words[e + 6] as number) * extentWords
    const size = streamEntryAt + entrySize
    const index = appender.reserveEntry(size)
    const to = appender.words
    to[index] = (size << 8) | StreamRecord.entry
    to[index + 1] = this.id
    to[index + 2] = flags
    const at = index + streamEntryAt
    for (let i = 0; i < entrySize; i++) to[at + i] = words[e + i] as number
    const bytes =
      (words[e + 2] as number) +
      (words[e + 3] as number) +
      (words[e + 4] as number) +
      (words[e + 5] as number)
    return appender.commitEntry(size, at, bytes)
  }

  // HOT: once per batch of a stream client
  appendBatch(
    words: Int32Array,
    e: number,
    skipped: number,
    entries: number,
    records: number,
    writer: number,
    sequence: PublishingId,
  ): number {
    const { appender } = this.streams
    const entrySize = entryWords + (words[e + 6] as number) * extentWords
    const size = streamBatchEntryAt + entrySize
    const index = appender.reserveEntry(size)
    const to = appender.words
    to[index] = (size << 8) | StreamRecord.batch
    to[index + 1] = this.id
    to[index + 2] = skipped
    to[index + 3] = entries
    to[index + 4] = records
    to[index + 5] = writer
    putId(to, index + 6, sequence)
    const at = index + streamBatchEntryAt
    for (let i = 0; i < entrySize; i++) to[at + i] = words[e + i] as number
    const bytes = (words[e + 4] as number) + (words[e + 5] as number)
    return appender.commitEntry(size, at, bytes)
  }

  writer(reference: string): number {
    let writer = this.writers.get(reference)
    if (writer === undefined) {
      if (this.writers.size === streamWritersMax) this.writers.clear()
      this.lastWriter = (this.lastWriter % 0x7fffffff) + 1
      writer = this.lastWriter
      this.writers.set(reference, writer)
      this.put(StreamRecord.writer, [writer], reference)
    }
    return writer
  }

  storeOffset(name: string, offset: number): void {
    this.put(StreamRecord.offset, [lowWord(offset), highWord(offset)], name)
  }

  storeSequence(reference: string, sequence: PublishingId): void {
    const id = new Int32Array(2)
    putId(id, 0, sequence)
    this.put(StreamRecord.sequence, [...id], reference)
  }

  removeOffset(name: string): void {
    this.put(StreamRecord.offsetRemoved, [], name)
  }

  configure(settings: StreamSettings): void {
    const {
      bytesMax = -1,
      ageMaxMs = -1,
      segmentBytesMax,
      filterBytes,
      initialOffset = 0,
    } = settings
    const words: number[] = [StreamRecord.open, this.id]
    for (const limit of [bytesMax, ageMaxMs, segmentBytesMax]) {
      // A larger one could turn negative in two words.
      const value = Math.min(limit, Number.MAX_SAFE_INTEGER)
      words.push(lowWord(value), highWord(value))
    }
    words.push(filterBytes, lowWord(initialOffset), highWord(initialOffset))
    this.streams.appender.putRecord(words)
  }

  openCursor(options: CursorOptions, owner: CursorOwner): StreamCursor {
    return this.streams.openCursor(this, options, owner)
  }

  delete(): void {
    this.streams.forget(this.id)
    this.streams.appender.putRecord([StreamRecord.deleted, this.id])
  }

  private put(type: number, fields: readonly number[], text: string): void {
    const bytes = Buffer.from(text)
    const padded = Buffer.alloc((bytes.length + 3) & ~3)
    bytes.copy(padded)
    const words: number[] = [type, this.id, ...fields, bytes.length]
    for (let i = 0; i < padded.length; i += 4) words.push(padded.readInt32LE(i))
    this.streams.appender.putRecord(words)
  }
}

class DiskCursor implements StreamCursor {
  id: number
  readonly owner: CursorOwner
  /**
   * The consumer is gone, so messages still on their way are dropped. The id is free for another
   * cursor only when the reader thread says that nothing more comes.
   */
  closed: boolean
  private readonly lane: Lane
  private readonly stream: DiskStream

  constructor(lane: Lane, stream: DiskStream, owner: CursorOwner) {
    this.id = 0
    this.owner = owner
    this.closed = false
    this.lane = lane
    this.stream = stream
  }

  allow(messages: number, bytes: number): void {
    const index = this.lane.reserve(allowWords)
    if (index < 0) {
      this.lane.short(ReaderRequest.allow, this.id, messages, bytes)
      return
    }
    const { words } = this.lane.ring
    words[index] = (allowWords << 8) | ReaderRequest.allow
    words[index + 1] = this.id
    words[index + 2] = messages
    words[index + 3] = bytes
    this.lane.ring.commit(allowWords)
  }

  permit(): void {
    this.lane.short(ReaderRequest.permit, this.id)
  }

  close(): void {
    if (this.closed) return
    this.closed = true
    this.stream.cursors--
    this.lane.short(ReaderRequest.close, this.id)
  }
}

function numberAt(words: Int32Array, at: number): number {
  return joinWords(words[at] as number, words[at + 1] as number)
}
