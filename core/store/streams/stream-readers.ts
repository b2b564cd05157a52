// What the reader thread of a shard does; stream-reader-worker.ts is the thread itself. It reads
// streams for consumers, each of which has a cursor. Stored messages are turned into entries in
// slabs and sent to the shard, as many as each cursor allows.

import type { Buffer } from 'node:buffer'
import { StoredFormReader } from '../../../shared/amqp10/stored-form.ts'
import type { Arena } from '../../../shared/bus/arena.ts'
import { unpack } from '../../../shared/bus/control.ts'
import type { Lane } from '../../../shared/bus/lane.ts'
import { ControlAssembler } from '../../../shared/bus/lane.ts'
import type { RingReader } from '../../../shared/bus/ring.ts'
import { SlabWriter } from '../../../shared/bus/slab-writer.ts'
import { EntryFlag, entryWords, extentWords } from '../../../shared/bus/wire.ts'
import { copyBytes } from '../../../shared/bytes/copy.ts'
import { viewOf } from '../../../shared/bytes/view.ts'
import { highWord, joinWords, lowWord } from '../../../shared/bytes/words.ts'
import { hashText } from '../../../shared/placement.ts'
import { BloomMatcher } from '../../../shared/stream/bloom.ts'
import type { StreamEnd } from '../../../shared/stream/chunk.ts'
import {
  BatchCodec,
  batchHeaderBytes,
  ChunkType,
  chunkHeaderBytes,
} from '../../../shared/stream/chunk.ts'
import type { OffsetSpec } from '../../../shared/stream/log-cursor.ts'
import {
  isMissing,
  isSystemError,
  LogCursor,
  readRetryMs,
} from '../../../shared/stream/log-cursor.ts'
import { ReadWindow } from '../../../shared/stream/read-window.ts'
import { SharedFiles } from '../../../shared/stream/shared-files.ts'
import type { Disk } from '../files/disk.ts'
import { checksum } from '../format/checksum.ts'
import { freeBatch, unpackBatch } from './batch-packing.ts'
import type { OpenCursor } from './stream-reader-wire.ts'
import {
  advancedWords,
  caughtUpWords,
  ReaderReply,
  ReaderRequest,
  readerEntryAt,
} from './stream-reader-wire.ts'

/**
 * Limits of bytes that were sent and that the shard has not taken yet: for all cursors together,
 * and for one cursor at least and at most.
 */
const bytesOutMax: number = 64 * 1024 * 1024
const cursorBytesMin: number = 16 * 1024
const cursorBytesMax: number = 512 * 1024
/** Messages that are read for one cursor before it is the turn of the next. */
const entriesPerStep = 512
const windowBytes: number = 128 * 1024
/**
 * A decompressed batch is kept for the next cursor that needs it, unless it is larger than this.
 */
const keptBatchBytesMax: number = 4 * 1024 * 1024

export interface StreamReadersParts {
  readonly in: RingReader
  readonly out: Lane
  readonly arena: Arena
  /**
   * Marks the slabs that this thread writes. `spareSlabs` is how many free slabs it must leave to
   * others.
   */
  readonly slabOwner: number
  readonly spareSlabs: number
  readonly disk: Disk
  /**
   * A larger message in a compressed batch is skipped. Each consumer gets a copy of its own, so a few
   * kilobytes could otherwise take more memory than any publisher may.
   */
  readonly messageBytesMax: number
  readonly onDamage: (folder: string, position: number) => void
  /** The system refuses to open or read a file. Called once for a cursor, until it reads again. */
  readonly onRefused?: (folder: string, cause: string) => void
  /** Called for a batch of `messages` from `offset` on that cannot be decompressed, or is too large. */
  readonly onPacked: (folder: string, offset: number, messages: number, codec: number) => void
}

interface ReadStream {
  readonly id: number
  end: StreamEnd
  readonly cursors: Set<ReadCursor>
  /** Its buffers grow to the size of the largest headers, so the cursors must not each have one. */
  readonly form: StoredFormReader
}

/** The place of one consumer in a stream. */
class ReadCursor {
  readonly id: number
  readonly stream: ReadStream
  readonly folder: string
  readonly log: LogCursor
  readonly matcher: BloomMatcher | undefined
  readonly tellsTimes: boolean
  /** Where to go before the first read; undefined once there. */
  from: OffsetSpec | undefined
  /** How many more messages may be sent. */
  allowed: number
  /** Bytes that were sent and that the shard has not taken yet. */
  bytesOut: number
  /** The cursor is in `busy`, the list of those that have work. */
  listed: boolean
  inChunk: boolean
  /** How many bytes of the current chunk's data are read. `offset` is that of the next message. */
  dataAt: number
  offset: number
  /** How many messages of the batch at `dataAt` are read, and how many bytes these have. */
  batchDone: number
  batchAt: number
  toldOffset: number
  /** Position of the damage that was reported last, so that it is reported only once. */
  damageAt: number
  /** When to try again after the system has refused a file; -1 if it has not. */
  retryAt: number
  closed: boolean
  permit: 'none' | 'wanted' | 'given' = 'none'

  constructor(open: OpenCursor, stream: ReadStream, files: SharedFiles) {
    this.id = open.cursor
    this.stream = stream
    this.folder = open.folder
    this.log = new LogCursor(files, open.folder)
    const { filter, matchUnfiltered } = open
    const hashes = filter?.map((value) => hashText(value))
    this.matcher = hashes && new BloomMatcher(hashes, matchUnfiltered)
    this.tellsTimes = open.tellsTimes
    this.from = { kind: open.kind, value: open.value } as OffsetSpec
    this.allowed = 0
    this.bytesOut = 0
    this.listed = false
    this.inChunk = false
    this.dataAt = 0
    this.offset = 0
    this.batchDone = 0
    this.batchAt = 0
    this.toldOffset = -1
    this.damageAt = -1
    this.retryAt = -1
    this.closed = false
  }
}

type Step = 'more' | 'end' | 'full'

export class StreamReaders {
  private readonly parts: StreamReadersParts
  private readonly assembler: ControlAssembler
  private readonly streams: Map<number, ReadStream>
  private readonly cursors: Map<number, ReadCursor>
  private readonly files: SharedFiles
  private readonly window: ReadWindow
  private readonly slabs: SlabWriter
  private busy: ReadCursor[]
  /** The sum over all cursors. */
  private bytesOut = 0
  /** The last batch that was decompressed. */
  private batch:
    | { readonly fd: number; readonly position: number; readonly bytes: Buffer }
    | undefined
  private readonly extents: number[]

  constructor(parts: StreamReadersParts) {
    this.parts = parts
    this.assembler = new ControlAssembler()
    this.streams = new Map()
    this.cursors = new Map()
    const { disk } = parts
    this.files = new SharedFiles(disk, (fd) => {
      this.window.forget(fd)
      if (this.batch?.fd === fd) this.dropBatch()
    })
    this.window = new ReadWindow(
      (fd, bytes, at, size, position) => parts.disk.read(fd, bytes, at, size, position),
      windowBytes,
    )
    this.slabs = new SlabWriter(parts.arena, parts.slabOwner, parts.spareSlabs, (slab) =>
      parts.out.short(ReaderReply.seal, slab),
    )
    this.busy = []
    this.batch = undefined
    this.extents = []
  }

  /**
   * Handles requests, and reads for all cursors that have work. 'waiting': there is work but no
   * free slab, or a file was refused. Nobody wakes the thread then, so it must look again by itself.
   */
  turn(): 'busy' | 'idle' | 'waiting' {
    const any = this.takeRequests()
    const { busy } = this
    this.busy = []
    let full = false
    let moved = false
    for (const cursor of busy) {
      cursor.listed = false
      if (cursor.closed) continue
      const step = this.step(cursor)
      if (step === 'end') continue
      if (step === 'full') full = true
      else moved = true
      this.list(cursor)
    }
    this.parts.out.flush()
    if (any || moved) return 'busy'
    return full ? 'waiting' : 'idle'
  }

  private takeRequests(): boolean {
    const { in: ring, out } = this.parts
    if (!ring.look()) return false
    const { words } = ring
    for (let i = ring.next(); i >= 0; i = ring.next()) {
      const type = (words[i] as number) & 255
      if (type === ReaderRequest.allow) {
        const cursor = this.cursors.get(words[i + 1] as number)
        if (cursor === undefined) continue
        cursor.allowed += words[i + 2] as number
        cursor.bytesOut -= words[i + 3] as number
        this.bytesOut -= words[i + 3] as number
        this.list(cursor)
      } else if (type === ReaderRequest.permit) {
        const cursor = this.cursors.get(words[i + 1] as number)
        if (cursor === undefined) continue
        cursor.permit = 'given'
        this.list(cursor)
      } else if (type === ReaderRequest.advanced) this.onAdvanced(words, i)
      else if (type === ReaderRequest.close) {
        this.close(words[i + 1] as number)
        out.short(ReaderReply.closed, words[i + 1] as number)
      } else {
        const payload = this.assembler.take(ring, i)
        if (payload !== undefined) this.open(unpack<OpenCursor>(payload))
      }
    }
    if (ring.release()) out.wake()
    return true
  }

  private open(open: OpenCursor): void {
    let stream = this.streams.get(open.stream)
    if (stream === undefined) {
      const form = new StoredFormReader(open.queue)
      stream = { id: open.stream, end: open.end, cursors: new Set(), form }
      this.streams.set(open.stream, stream)
    }
    stream.end = open.end
    const cursor = new ReadCursor(open, stream, this.files)
    stream.cursors.add(cursor)
    this.cursors.set(cursor.id, cursor)
  }

  private close(id: number): void {
    const cursor = this.cursors.get(id)
    if (cursor === undefined) return
    cursor.closed = true
    this.bytesOut -= cursor.bytesOut
    cursor.log.close()
    cursor.stream.cursors.delete(cursor)
    if (cursor.stream.cursors.size === 0) this.streams.delete(cursor.stream.id)
    this.cursors.delete(id)
  }

  private onAdvanced(words: Int32Array, i: number): void {
    const stream = this.streams.get(words[i + 1] as number)
    if (stream === undefined || (words[i] as number) >>> 8 !== advancedWords) return
    stream.end = {
      next: numberAt(words, i + 2),
      lastChunk: numberAt(words, i + 4),
      base: numberAt(words, i + 6),
      position: numberAt(words, i + 8),
    }
    for (const cursor of stream.cursors) this.list(cursor)
  }

  private list(cursor: ReadCursor): void {
    if (cursor.listed || cursor.closed || cursor.allowed <= 0) return
    cursor.listed = true
    this.busy.push(cursor)
  }

  private step(cursor: ReadCursor): Step {
    if (cursor.retryAt >= 0 && performance.now() < cursor.retryAt) return 'full'
    try {
      const step = this.read(cursor)
      cursor.retryAt = -1
      return step
    } catch (error) {
      return this.onTrouble(cursor, error)
    }
  }

  /** Reads for one cursor until it has enough, or until it is the turn of the next. */
  private read(cursor: ReadCursor): Step {
    if (cursor.from !== undefined) this.attach(cursor)
    const share = Math.floor(bytesOutMax / Math.max(1, this.cursors.size))
    const bytesMax = Math.min(cursorBytesMax, Math.max(cursorBytesMin, share))
    for (let count = 0; count < entriesPerStep && cursor.allowed > 0;) {
      if (cursor.bytesOut >= bytesMax || cursor.permit === 'wanted') return 'end'
      if (!cursor.inChunk) {
        const found = this.nextChunk(cursor)
        if (found === 'end') return this.sayCaughtUp(cursor)
        if (found === 'skipped') {
          count += 16
          continue
        }
      }
      const before = cursor.allowed
      if (!this.readChunk(cursor, Math.min(cursor.allowed, entriesPerStep - count), bytesMax)) {
        return 'full'
      }
      count += Math.max(1, before - cursor.allowed)
    }
    return cursor.allowed > 0 ? 'more' : 'end'
  }

  private attach(cursor: ReadCursor): void {
    if (cursor.from === undefined) return
    cursor.log.attach(cursor.from, cursor.stream.end)
    cursor.from = undefined
    cursor.inChunk = false
  }

  /**
   * A segment that can't be found was deleted by retention just before it was opened. The cursor
   * tries again, with the oldest segment if it had begun to read. After another error of the system,
   * it waits and goes on from the same place. Anything else is reported as damage.
   */
  private onTrouble(cursor: ReadCursor, error: unknown): Step {
    if (isMissing(error)) cursor.from ??= { kind: 'first' }
    else if (isSystemError(error)) {
      if (cursor.retryAt < 0) this.parts.onRefused?.(cursor.folder, error.message)
      cursor.retryAt = performance.now() + readRetryMs
    } else {
      this.parts.onDamage(cursor.folder, cursor.log.position)
      return 'end'
    }
    return 'full'
  }

  private nextChunk(cursor: ReadCursor): 'chunk' | 'skipped' | 'end' {
    const { log, matcher, stream } = cursor
    const found = log.look(stream.end, this.window)
    if (found === 'end') return 'end'
    if (found === 'damaged') {
      return this.leaveDamage(cursor) ? 'skipped' : 'end'
    }
    const { header } = log
    const isWanted =
      header.type === ChunkType.user && header.firstOffset + header.records > log.startOffset
    if (!isWanted || (matcher !== undefined && !this.isMatch(cursor, matcher))) {
      log.pass()
      return 'skipped'
    }
    if (!this.isSound(cursor)) return this.leaveDamage(cursor) ? 'skipped' : 'end'
    cursor.inChunk = true
    cursor.dataAt = 0
    cursor.offset = header.firstOffset
    if (cursor.tellsTimes) {
      const { timestamp } = header
      this.parts.out.short(ReaderReply.chunk, cursor.id, lowWord(timestamp), highWord(timestamp))
    }
    return 'chunk'
  }

  /** Whether the data of the chunk at the cursor fits its checksum. */
  private isSound({ log, stream }: ReadCursor): boolean {
    const { window } = this
    const { header } = log
    const dataFrom = log.position + chunkHeaderBytes + header.bloomSize
    const limit = log.limit(stream.end)
    let crc = 0
    for (let done = 0; done < header.dataSize;) {
      const size = Math.min(windowBytes, header.dataSize - done)
      const at = window.find(log.fd, dataFrom + done, size, limit)
      if (at < 0) return false
      crc = checksum(window.bytes.subarray(at, at + size), crc)
      done += size
    }
    return crc === header.crc
  }

  private isMatch({ log, stream }: ReadCursor, matcher: BloomMatcher): boolean {
    const size = log.header.bloomSize
    const position = log.position + chunkHeaderBytes
    const at = this.window.find(log.fd, position, size, log.limit(stream.end))
    return matcher.matches(this.window.bytes, at, at < 0 ? 0 : size)
  }

  // HOT: the loop over the messages of a chunk
  /** Sends up to `countMax` messages of the chunk. False when there is no room for more now. */
  private readChunk(cursor: ReadCursor, countMax: number, bytesMax: number): boolean {
    const { log, stream } = cursor
    const { header } = log
    const { window } = this
    const dataFrom = log.position + chunkHeaderBytes + header.bloomSize
    const limit = log.limit(stream.end)
    let count = 0
    while (cursor.dataAt < header.dataSize) {
      if (count >= countMax || cursor.bytesOut >= bytesMax) return true
      const position = dataFrom + cursor.dataAt
      const headAt = window.find(log.fd, position, 4, limit)
      if (headAt < 0) return this.leaveTorn(cursor)
      const head = viewOf(window.bytes).getUint32(headAt)
      if (head >= 0x80000000) {
        const sent = this.readBatch(cursor, position, limit, countMax - count, bytesMax)
        if (sent < 0) return false
        if (!cursor.inChunk || cursor.permit === 'wanted') return true
        count += sent
        continue
      }
      if (cursor.offset >= log.startOffset) {
        if (head > bytesMax && !this.mayReadLarge(cursor)) return true
        const at = window.find(log.fd, position + 4, head, limit)
        if (at < 0) return this.leaveTorn(cursor)
        if (!this.send(cursor, window.bytes, at, head)) return false
        count++
      }
      cursor.dataAt += 4 + head
      cursor.offset++
    }
    log.pass()
    cursor.inChunk = false
    return true
  }

  /** Whether the cursor may read a message that is larger than its share. If not, it asks the shard for a permit. */
  private mayReadLarge(cursor: ReadCursor): boolean {
    if (this.bytesOut < bytesOutMax || cursor.permit === 'given') return true
    cursor.permit = 'wanted'
    this.parts.out.short(ReaderReply.permitWanted, cursor.id)
    return false
  }

  /** A message in the chunk can't be read to its end, so the chunk is damaged. */
  private leaveTorn(cursor: ReadCursor): true {
    this.leaveDamage(cursor)
    return true
  }

  /** Reports the damaged chunk at the cursor and skips it. False if no chunk follows. */
  private leaveDamage(cursor: ReadCursor): boolean {
    const { log, stream } = cursor
    cursor.inChunk = false
    cursor.batchDone = 0
    cursor.batchAt = 0
    if (cursor.damageAt !== log.position) this.parts.onDamage(cursor.folder, log.position)
    cursor.damageAt = log.position
    return log.skipDamage(stream.end)
  }

  /**
   * Sends messages of a batch, as far as the limits allow. A batch that can't be decompressed is
   * reported and skipped, as RabbitMQ does with all compressed ones. Returns how many messages were
   * sent, or -1 if there was no room. The next call continues with the message that was reached.
   */
  private readBatch(
    cursor: ReadCursor,
    position: number,
    limit: number,
    countMax: number,
    bytesMax: number,
  ): number {
    const { log } = cursor
    const { window } = this
    const headAt = window.find(log.fd, position, batchHeaderBytes, limit)
    if (headAt < 0) {
      this.leaveTorn(cursor)
      return 0
    }
    const view = viewOf(window.bytes)
    const codec = (view.getUint8(headAt) >> 4) & 7
    const records = view.getUint16(headAt + 1)
    const plainSize = view.getUint32(headAt + 3)
    const size = view.getUint32(headAt + 7)
    const batchFrom = cursor.offset - cursor.batchDone
    const data = this.unpacked(cursor, position, size, codec, plainSize, limit)
    let sent = 0
    if (data === undefined) this.parts.onPacked(cursor.folder, batchFrom, records, codec)
    else {
      for (; cursor.batchDone < records && cursor.batchAt + 4 <= data.length;) {
        if (sent >= countMax || cursor.bytesOut >= bytesMax) return sent
        const from = cursor.batchAt + 4
        const end = from + data.readUInt32BE(cursor.batchAt)
        if (end > data.length) break
        if (codec !== BatchCodec.none && end - from > this.parts.messageBytesMax) {
          this.parts.onPacked(cursor.folder, cursor.offset, 1, codec)
        } else if (cursor.offset >= log.startOffset) {
          if (end - from > bytesMax && !this.mayReadLarge(cursor)) return sent
          if (!this.send(cursor, data, from, end - from)) return -1
          sent++
        }
        cursor.batchDone++
        cursor.batchAt = end
        cursor.offset++
      }
    }
    cursor.offset = batchFrom + records
    cursor.batchDone = 0
    cursor.batchAt = 0
    if (data !== undefined && data.length > keptBatchBytesMax) this.dropBatch()
    cursor.dataAt += batchHeaderBytes + size
    return sent
  }

  /**
   * The uncompressed bytes of the batch at `position`. Those of the last compressed batch are kept,
   * because it is often read in several steps or by several cursors.
   */
  private unpacked(
    { log }: ReadCursor,
    position: number,
    size: number,
    codec: number,
    plainSize: number,
    limit: number,
  ): Buffer | undefined {
    const { window, batch } = this
    if (batch?.fd === log.fd && batch.position === position) return batch.bytes
    const at = window.find(log.fd, position + batchHeaderBytes, size, limit)
    if (at < 0) return undefined
    if (codec !== BatchCodec.none) this.dropBatch()
    const bytes = unpackBatch(window.bytes.subarray(at, at + size), codec, plainSize)
    // A batch that is not compressed is not kept: its bytes are in the read window, which moves on.
    if (codec === BatchCodec.none || bytes === undefined) return bytes
    this.batch = { fd: log.fd, position, bytes }
    return bytes
  }

  private dropBatch(): void {
    const { batch } = this
    this.batch = undefined
    if (batch !== undefined && batch.bytes.length > keptBatchBytesMax) freeBatch(batch.bytes)
  }

  // HOT: once per message read
  /** Sends one message as an entry. False when there is no room; nothing happened then. */
  private send(cursor: ReadCursor, bytes: Buffer, at: number, size: number): boolean {
    const { form } = cursor.stream
    const { slabs } = this
    const { arena, out } = this.parts
    form.prepare(bytes, at, size)
    const prefix = form.exchangeAndKeySize + form.extraSize + form.propsSize
    const { body, bodyAt, bodySize } = form
    const needed = slabs.slabsFor(prefix, bodySize)
    if (!out.hasRoom(readerEntryAt + entryWords + (needed + 1) * extentWords)) return false
    if (needed > 0 && needed > arena.left() - this.parts.spareSlabs) return false
    if (!slabs.takeSome(prefix, bodySize)) return false
    form.setOffset(cursor.offset)
    const { slab, at: to } = slabs
    const first = slabs.size - prefix
    const target = arena.slab(slab)
    copyBytes(form.bytes, 0, target, to, prefix)
    if (first > 0) copyBytes(body, bodyAt, target, to + prefix, first)
    this.extents.length = 0
    if (first < bodySize && !this.copyRest(body, bodyAt + first, bodySize - first)) {
      slabs.close(slab)
      return false
    }
    this.announce(cursor, slab, to)
    cursor.allowed--
    cursor.permit = 'none'
    cursor.bytesOut += prefix + bodySize
    this.bytesOut += prefix + bodySize
    return true
  }

  private copyRest(body: Uint8Array, from: number, size: number): boolean {
    const { slabs, extents } = this
    let done = 0
    while (done < size) {
      if (!slabs.takeSome(0, size - done)) {
        for (let i = 0; i < extents.length; i += extentWords) slabs.close(extents[i] as number)
        return false
      }
      extents.push(slabs.slab, slabs.at, slabs.size)
      copyBytes(body, from + done, this.parts.arena.slab(slabs.slab), slabs.at, slabs.size)
      done += slabs.size
    }
    return true
  }

  // HOT: once per message read
  private announce(cursor: ReadCursor, slab: number, at: number): void {
    const { form } = cursor.stream
    const { out } = this.parts
    const { extents, slabs } = this
    const size = readerEntryAt + entryWords + extents.length
    const index = out.reserve(size)
    const { words } = out.ring
    words[index] = (size << 8) | ReaderReply.entry
    words[index + 1] = cursor.id
    words[index + 2] = lowWord(cursor.offset)
    words[index + 3] = highWord(cursor.offset)
    words[index + 4] = EntryFlag.headers
    words[index + 5] = slab
    words[index + 6] = at
    words[index + 7] = form.exchangeAndKeySize
    words[index + 8] = form.extraSize
    words[index + 9] = form.propsSize
    words[index + 10] = form.bodySize
    words[index + 11] = extents.length / extentWords
    for (let i = 0; i < extents.length; i++) words[index + 12 + i] = extents[i] as number
    out.ring.commit(size)
    slabs.close(slab)
    for (let i = 0; i < extents.length; i += extentWords) slabs.close(extents[i] as number)
  }

  private sayCaughtUp(cursor: ReadCursor): Step {
    const { next } = cursor.stream.end
    if (cursor.toldOffset === next) return 'end'
    const { out } = this.parts
    const index = out.reserve(caughtUpWords)
    if (index < 0) return 'full'
    cursor.toldOffset = next
    const { words } = out.ring
    words[index] = (caughtUpWords << 8) | ReaderReply.caughtUp
    words[index + 1] = cursor.id
    words[index + 2] = lowWord(next)
    words[index + 3] = highWord(next)
    out.ring.commit(caughtUpWords)
    return 'end'
  }
}

function numberAt(words: Int32Array, at: number): number {
  return joinWords(words[at] as number, words[at + 1] as number)
}
