// Gathers what was published to one stream into chunks. Messages of other protocols are converted
// to the form in which streams store them. Batches of the stream protocol are stored as they are.

import { Buffer } from 'node:buffer'
import { StoredFormWriter } from '../../../shared/amqp10/stored-form.ts'
import type { Arena } from '../../../shared/bus/arena.ts'
import { viewOf } from '../../../shared/bytes/view.ts'
import { BloomWriter } from '../../../shared/stream/bloom.ts'
import { chunkHeaderBytes, TrackingType } from '../../../shared/stream/chunk.ts'
import { readCopyHead } from '../../../shared/stream/copy.ts'
import type { PublishingId } from '../../../shared/stream/publishing-id.ts'
import { EntrySource } from '../../model/message/entry-source.ts'
import { checksumRecordBytes, sealTrailer, trackingRecord } from './stream-tracking.ts'
import type { StreamWriter } from './stream-writer.ts'

/**
 * A chunk is sent to readers as a whole, and skipped by filters as a whole. Small chunks would mean
 * many writes, and large ones many messages that are read in vain. RabbitMQ's chunks end at 4096
 * entries too.
 */
const entriesMax = 4096
const dataBytesMax: number = 512 * 1024
const bloomBytesMax = 255
const dataAt: number = chunkHeaderBytes + bloomBytesMax
const publishersMax = 255
/** Room behind the data for the trailer: a checksum, and the ids of publishers with the longest names. */
const trailerBytesMax: number = (1 + publishersMax) * 270
const idleBytesMax: number = 4 * 1024 * 1024

export class ChunkBuilder {
  private readonly source: EntrySource
  private readonly arena: Arena
  private readonly form: StoredFormWriter
  private readonly blooms: Map<number, BloomWriter>
  /** Publishers in the chunk, with their last publishing ids. */
  private readonly sequences: Map<string, PublishingId>
  private bytes: Buffer
  private at: number
  private entries: number
  private records: number
  private writer: StreamWriter | undefined
  private bloom: BloomWriter
  private now: number

  constructor(arena: Arena) {
    this.arena = arena
    this.source = new EntrySource(arena)
    this.form = new StoredFormWriter()
    this.blooms = new Map()
    this.sequences = new Map()
    this.bytes = Buffer.allocUnsafeSlow(dataAt + dataBytesMax + trailerBytesMax)
    this.at = dataAt
    this.entries = 0
    this.records = 0
    this.writer = undefined
    this.bloom = this.bloomOf(16)
    this.now = 0
  }

  /** Begins to gather messages for `writer`. Their chunks get the time `now`. */
  begin(writer: StreamWriter, now: number): void {
    this.writer = writer
    this.bloom = this.bloomOf(writer.settings.filterBytes)
    this.now = now
    this.clear()
  }

  // HOT: once per message published to a stream by another protocol
  /** Adds the message whose entry words are at `words[e..]`; `flags` are those of its publish. */
  addEntry(words: Int32Array, e: number, flags: number): void {
    const exchangeAndKeySize = words[e + 2] as number
    const extraSize = words[e + 3] as number
    const propsSize = words[e + 4] as number
    const bodySize = words[e + 5] as number
    const headSize = exchangeAndKeySize + extraSize + propsSize
    const { form, source } = this
    const slab = this.arena.slab(words[e] as number)
    const contiguous = words[e + 6] === 0 ? bodySize : -1
    form.prepare(
      slab,
      words[e + 1] as number,
      exchangeAndKeySize,
      extraSize,
      propsSize,
      contiguous,
      flags,
    )
    const size = form.size(bodySize)
    this.makeRoom(4 + size, 1)
    viewOf(this.bytes).setUint32(this.at, size)
    source.start(words, e, headSize + bodySize)
    source.skip(headSize)
    form.write(this.bytes, this.at + 4, source, bodySize)
    this.at += 4 + size
    this.entries++
    this.records++
    this.bloom.add(form.filter, 0, form.filter.length)
  }

  // HOT: once per batch published by a stream client
  /** Adds entries as they are: see StreamLog.appendBatch. */
  addBatch(words: Int32Array, e: number, skipped: number, entries: number, records: number): void {
    this.addData(words, e, skipped, entries, records)
    this.addFilters(
      this.arena.slab(words[e] as number),
      words[e + 1] as number,
      words[e + 4] as number,
    )
  }

  /** Appends a chunk of the old broker of a migration. Its filter values are not known, so it matches all. */
  addCopy(words: Int32Array, e: number, entries: number, records: number): void {
    const head = readCopyHead(this.arena.slab(words[e] as number), words[e + 1] as number)
    this.end()
    if (head.place !== undefined) this.writer?.skipTo(head.place.offset, head.place.time)
    this.addData(words, e, 0, entries, records)
    if (head.hasFilter) this.bloom.addAll()
    this.end(head.place?.time)
  }

  private addData(
    words: Int32Array,
    e: number,
    skipped: number,
    entries: number,
    records: number,
  ): void {
    const headSize = words[e + 4] as number
    const bodySize = words[e + 5] as number
    const size = bodySize - skipped
    this.makeRoom(size, entries)
    const { source } = this
    source.start(words, e, headSize + bodySize)
    source.skip(headSize + skipped)
    source.copyTo(viewOf(this.bytes), this.at, size)
    this.at += size
    this.entries += entries
    this.records += records
  }

  /** Notes the last publishing id of a publisher, for the trailer of the chunk. */
  addSequence(reference: string, id: PublishingId): void {
    this.sequences.delete(reference)
    this.sequences.set(reference, id)
    if (this.sequences.size >= publishersMax) this.end()
  }

  /** Appends the gathered messages to the stream as a chunk. Only a copied one has its `time`. */
  end(time?: number): void {
    const { writer } = this
    if (writer === undefined || this.entries === 0) return
    const dataSize = this.at - dataAt
    const bloomSize = this.bloom.used ? this.bloom.bytes.length : 0
    if (bloomSize > 0) this.bloom.bytes.copy(this.bytes, dataAt - bloomSize)
    const trailerSize = this.sequences.size === 0 ? 0 : this.writeTrailer()
    const { entries, records } = this
    const chunk = writer.next
    writer.append(
      this.bytes,
      dataAt,
      dataSize,
      entries,
      records,
      bloomSize,
      trailerSize,
      time ?? this.now,
      time !== undefined,
    )
    for (const [reference, id] of this.sequences) writer.tracking.setSequence(reference, chunk, id)
    this.clear()
  }

  /** Returns the size of the trailer. */
  private writeTrailer(): number {
    let size = checksumRecordBytes
    for (const [reference, id] of this.sequences) {
      const record = trackingRecord(TrackingType.sequence, reference, id)
      size += record.copy(this.bytes, this.at + size)
    }
    sealTrailer(this.bytes.subarray(this.at, this.at + size))
    return size
  }

  private clear(): void {
    this.at = dataAt
    this.entries = 0
    this.records = 0
    this.bloom.clear()
    if (this.sequences.size > 0) this.sequences.clear()
    if (this.bytes.length > idleBytesMax) {
      this.bytes = Buffer.allocUnsafeSlow(dataAt + dataBytesMax + trailerBytesMax)
    }
  }

  private makeRoom(size: number, entries: number): void {
    const end = this.at + size
    if (this.entries > 0 && (this.entries + entries > entriesMax || end > dataAt + dataBytesMax)) {
      this.end()
    }
    if (this.at + size + trailerBytesMax <= this.bytes.length) return
    // A single entry is larger than a whole chunk should be, so it gets a larger buffer.
    this.bytes = Buffer.allocUnsafeSlow(dataAt + size + trailerBytesMax)
  }

  /**
   * Adds the filter values of a batch to the filter of the chunk. The bytes are `size of the ids
   * u32 | publishing ids | filter values, each u16 size and bytes` (see Record.streamPublish).
   */
  private addFilters(bytes: Buffer, at: number, size: number): void {
    if (size === 0) {
      this.bloom.add(bytes, 0, 0)
      return
    }
    const view = viewOf(bytes)
    const end = at + size
    let from = at + 4 + view.getUint32(at)
    if (from === end) this.bloom.add(bytes, 0, 0)
    while (from < end) {
      const length = view.getUint16(from)
      this.bloom.add(bytes, from + 2, length)
      from += 2 + length
    }
  }

  private bloomOf(size: number): BloomWriter {
    let bloom = this.blooms.get(size)
    if (bloom === undefined) {
      bloom = new BloomWriter(size)
      this.blooms.set(size, bloom)
    }
    return bloom
  }
}
