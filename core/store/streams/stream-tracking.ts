// What the log of a stream stores beside messages: the last publishing id of each named publisher,
// and the offsets that consumers have stored. It is in the trailers of chunks and in chunks of
// changes, and each segment begins with a snapshot of all of it. Long segments have further snapshots.

import { crc32 } from 'node:zlib'
import { decodeUtf8Lossy } from '../../../shared/bytes/utf8.ts'
import { viewOf } from '../../../shared/bytes/view.ts'
import { keepNewest } from '../../../shared/keep-newest.ts'
import { readU64, TrackingType, writeU64 } from '../../../shared/stream/chunk.ts'
import type { PublishingId } from '../../../shared/stream/publishing-id.ts'
import { readId } from '../../../shared/stream/publishing-id.ts'
import { forgetOutdatedOffsets } from '../../model/log/stream-log.ts'

/** A snapshot has the ids of at most this many publishers: those that published last. */
export const sequencesMax = 255
/** Within a segment, the ids of so many publishers are kept. */
const segmentSequencesKept = 100_000

/** The last publishing id of a publisher, and the chunk that it came in. */
export interface WriterSequence {
  readonly chunk: number
  readonly id: PublishingId
}

export class StreamTracking {
  /** By publisher reference. */
  readonly sequences: Map<string, WriterSequence>
  /** By consumer name. */
  readonly offsets: Map<string, number>

  /** The publishers whose ids have changed since the last commit, with what they had before. */
  private readonly uncommitted: Map<string, WriterSequence | undefined>

  constructor() {
    this.uncommitted = new Map()
    this.sequences = new Map()
    this.offsets = new Map()
  }

  /**
   * To be called only when the chunk is written. A snapshot with the id of a message that is not
   * there would, after a crash, make the broker drop that message as a duplicate.
   */
  setSequence(reference: string, chunk: number, id: PublishingId): void {
    if (!this.uncommitted.has(reference))
      this.uncommitted.set(reference, this.sequences.get(reference))
    this.putSequence(reference, chunk, id)
  }

  commit(): void {
    if (this.uncommitted.size > 0) this.uncommitted.clear()
  }

  /** Takes back the ids that were set since the last commit. */
  rollBack(): void {
    for (const [reference, before] of this.uncommitted) {
      if (before === undefined) this.sequences.delete(reference)
      else this.sequences.set(reference, before)
    }
    this.uncommitted.clear()
  }

  private putSequence(reference: string, chunk: number, id: PublishingId): void {
    // Put at the end, so that the first ones are those that published longest ago.
    this.sequences.delete(reference)
    this.sequences.set(reference, { chunk, id })
    keepNewest(this.sequences, segmentSequencesKept)
  }

  /** Reads the records of a trailer, or of a chunk of changes, at `bytes[at, at + size)`. */
  apply(bytes: Uint8Array, at: number, size: number, chunk: number): void {
    this.read(bytes, at, size, chunk, false)
  }

  /** Forgets everything, then reads a snapshot. */
  restore(bytes: Uint8Array, at: number, size: number): void {
    this.sequences.clear()
    this.offsets.clear()
    this.read(bytes, at, size, 0, true)
  }

  /**
   * The bytes of a snapshot. It leaves out most offsets before `firstOffset`,
   * and publishers beyond `sequencesMax`.
   */
  snapshot(firstOffset: number): Buffer {
    forgetOutdatedOffsets(this.offsets, firstOffset)
    keepNewest(this.sequences, sequencesMax, 0)
    return this.completeSnapshot()
  }

  /** The bytes of a snapshot that leaves out nothing. */
  completeSnapshot(): Buffer {
    const parts: Buffer[] = []
    for (const [name, { chunk, id }] of this.sequences) {
      parts.push(trackingRecord(TrackingType.sequence, name, chunk, id))
    }
    for (const [name, offset] of this.offsets) {
      parts.push(trackingRecord(TrackingType.offset, name, offset))
    }
    return Buffer.concat(parts)
  }

  private read(
    bytes: Uint8Array,
    from: number,
    size: number,
    chunk: number,
    snapshot: boolean,
  ): void {
    const view = viewOf(bytes)
    const end = from + size
    let at = from
    while (at + 2 <= end) {
      const type = view.getUint8(at)
      const nameEnd = at + 2 + view.getUint8(at + 1)
      const twoValues = snapshot && type === TrackingType.sequence
      const next = nameEnd + (twoValues ? 16 : 8)
      if (next > end) return
      const name = decodeUtf8Lossy(bytes, at + 2, nameEnd)
      if (type === TrackingType.offset) this.offsets.set(name, readU64(view, nameEnd))
      else if (type === TrackingType.sequence) {
        const id = readId(view, next - 8)
        this.putSequence(name, twoValues ? readU64(view, nameEnd) : chunk, id)
      }
      at = next
    }
  }
}

/**
 * One record of tracking. It is empty if the name does not fit its length byte. Clients cannot store
 * such a name, but decoding what release 7094209 has written can produce one.
 */
export function trackingRecord(
  type: number,
  name: string,
  ...values: readonly (number | bigint)[]
): Buffer {
  const text = Buffer.from(name)
  if (text.length > 255) return Buffer.alloc(0)
  const record = Buffer.alloc(2 + text.length + 8 * values.length)
  record[0] = type
  record[1] = text.length
  text.copy(record, 2)
  const view = viewOf(record)
  for (const [i, value] of values.entries()) {
    const at = 2 + text.length + 8 * i
    if (typeof value === 'bigint') view.setBigUint64(at, value)
    else writeU64(view, at, value)
  }
  return record
}

/** Size of the record with which a trailer begins. */
export const checksumRecordBytes = 10

/** Writes the first record of a trailer, whose other records are in place. */
export function sealTrailer(trailer: Buffer): void {
  trailer.fill(0, 0, checksumRecordBytes)
  trailer[0] = TrackingType.checksum
  trailer.writeUInt32BE(crc32(trailer.subarray(checksumRecordBytes)), checksumRecordBytes - 4)
}

/** The checksum of a chunk covers only its data, so a power loss can tear a trailer behind whole data. */
export function isTrailerWhole(trailer: Buffer): boolean {
  if (trailer.length <= checksumRecordBytes) return false
  // Release 7094209 wrote no checksum. Its trailers begin with a record whose name is not empty.
  if (trailer[0] !== TrackingType.checksum) return trailer[1] !== 0
  return (
    trailer.readUInt32BE(checksumRecordBytes - 4) === crc32(trailer.subarray(checksumRecordBytes))
  )
}
