// The files of streams. Messages lie in chunks, chunks in segment files, and each segment has an
// index with one record for each chunk. The format is RabbitMQ's (osiris log version 1), whose
// stream clients get chunks as they are: so the bytes go from the file to the socket. Numbers are
// big-endian.
//
//   segment = "OSIL" u32 version | chunks          <first offset, 20 digits>.segment
//   index   = "OSII" u32 version | index records   <first offset, 20 digits>.index
//   index record = first offset u64 | timestamp i64 | epoch u64 | position in segment u32 | chunk type u8
//
//   chunk = 0x50 | type u8 | entries u16 | records u32 | timestamp i64 (ms) | epoch u64
//         | first offset u64 | crc32 of data u32 | data bytes u32 | trailer bytes u32
//         | bloom bytes u8 | reserved u24 | bloom filter | data | trailer
//
//   data = entries, each  0 bit, size u31, message                                   a message
//                      or 1 bit, codec u3, u4, records u16, plain bytes u32, size u32, bytes   a batch
//   trailer = tracking records: type u8, name size u8, name, value u64
//
// The `records` of a chunk of tracking are offsets that no message has. Only a copied stream has such gaps.

import type { Buffer } from 'node:buffer'
import { viewOf } from '../bytes/view.ts'

export const chunkHeaderBytes = 48
/** Each file begins with so many bytes that say what it is, and in which version. */
export const fileHeaderBytes = 8
export const segmentMagic = 0x4f53494c
export const indexMagic = 0x4f534949
export const fileVersion = 1
export const indexRecordBytes = 29
/** So many bytes stand in front of the messages of a batch. */
export const batchHeaderBytes = 11
const chunkMagic = 0x50

export const ChunkType = { user: 0, trackingDelta: 1, trackingSnapshot: 2 } as const

/**
 * What a tracking record keeps by a name: a publisher's last publishing id (sequence), how far a
 * consumer has come (offset), or a time. In a snapshot, a sequence also has the id of its chunk.
 * A checksum is Warren's own addition: it is the first record of a trailer, and covers the others.
 */
export const TrackingType = { sequence: 0, offset: 1, timestamp: 2, checksum: 128 } as const

/** How the messages of a batch are compressed. */
export const BatchCodec = { none: 0, gzip: 1, snappy: 2, lz4: 3, zstd: 4 } as const

/** How far a stream is synced to disk. Nobody reads beyond that. */
export interface StreamEnd {
  /** First offset of the segment that is being written; -1 if nothing was ever written. */
  readonly base: number
  /** Where the last chunk ends in that segment, in bytes. */
  readonly position: number
  /** Offset of the next message. */
  readonly next: number
  /** First offset of the last chunk that has messages; -1 if there is none. */
  readonly lastChunk: number
}

/** The header of a chunk. One object can read many headers in turn. */
export class ChunkHeader {
  type = 0
  entries = 0
  records = 0
  timestamp = 0
  firstOffset = 0
  crc = 0
  dataSize = 0
  trailerSize = 0
  bloomSize = 0
  /** A migration has written it, with the time that it had on the old broker. Its epoch is 0 then, and otherwise 1. */
  isCopied = false

  /** Reads the header at `bytes[at]`. False if no chunk of a known kind begins there. */
  read(bytes: Buffer, at: number): boolean {
    const view = viewOf(bytes)
    if (view.getUint8(at) !== chunkMagic) return false
    this.type = view.getUint8(at + 1)
    this.entries = view.getUint16(at + 2)
    this.records = view.getUint32(at + 4)
    this.timestamp = readU64(view, at + 8)
    this.isCopied = view.getUint32(at + 20) === 0
    this.firstOffset = readU64(view, at + 24)
    this.crc = view.getUint32(at + 32)
    this.dataSize = view.getUint32(at + 36)
    this.trailerSize = view.getUint32(at + 40)
    this.bloomSize = view.getUint8(at + 44)
    // Without data, a checksum of 0 would fit: that is a header whose end a power loss has left blank.
    return this.type <= ChunkType.trackingSnapshot && this.dataSize > 0
  }

  /** Writes the header to `bytes[at..]`. */
  write(bytes: Buffer, at: number): void {
    const view = viewOf(bytes)
    view.setUint8(at, chunkMagic)
    view.setUint8(at + 1, this.type)
    view.setUint16(at + 2, this.entries)
    view.setUint32(at + 4, this.records)
    writeU64(view, at + 8, this.timestamp)
    writeU64(view, at + 16, this.isCopied ? 0 : 1)
    writeU64(view, at + 24, this.firstOffset)
    view.setUint32(at + 32, this.crc)
    view.setUint32(at + 36, this.dataSize)
    view.setUint32(at + 40, this.trailerSize)
    view.setUint32(at + 44, this.bloomSize << 24)
  }

  /** How many bytes the whole chunk has. */
  size(): number {
    return chunkHeaderBytes + this.bloomSize + this.dataSize + this.trailerSize
  }
}

/** The name of the files of a segment, without `.segment` or `.index`. */
export function segmentBaseName(firstOffset: number): string {
  return String(firstOffset).padStart(20, '0')
}

/** The first offset of a segment, by the name of its file. Undefined for any other file. */
export function segmentBaseOf(name: string): number | undefined {
  return /^\d{20}\.segment$/.test(name) ? Number(name.slice(0, 20)) : undefined
}

/** Reads an unsigned 64-bit integer that is below 2^53, as offsets and times are. */
export function readU64(view: DataView, at: number): number {
  return view.getUint32(at) * 0x100000000 + view.getUint32(at + 4)
}

export function writeU64(view: DataView, at: number, value: number): void {
  view.setUint32(at, Math.floor(value / 0x100000000))
  view.setUint32(at + 4, value >>> 0)
}

/** The end of a stream to which nothing was ever written. Its first message will have the offset `next`. */
export function emptyEnd(next = 0): StreamEnd {
  return { base: -1, position: 0, next, lastChunk: -1 }
}

/** Where a record begins in its index. */
export function indexPosition(record: number): number {
  return fileHeaderBytes + record * indexRecordBytes
}

/** How many complete records an index of `size` bytes has. */
export function indexRecordCount(size: number): number {
  return Math.max(0, Math.floor((size - fileHeaderBytes) / indexRecordBytes))
}
