// The records in a replicated file of rows (see row-file.ts).
//
//   size of the rows (u32) | CRC-32 of that size (u32) | CRC-32 of the rows (u32) | rows     ... and the next

import { crc32 } from 'node:zlib'
import type { Disk } from '../../store/files/disk.ts'

const headBytes = 12
const readAheadBytes = 1024 * 1024

/** The end of a record. */
export interface RecordMark {
  readonly end: number
  /** A checksum of all rows up to there. */
  readonly digest: number
}

export const fileStart: RecordMark = { end: 0, digest: 0 }

export interface RowRecord extends RecordMark {
  readonly size: number
  /** It has to be called before the next record is taken, if at all. */
  readRows(): Uint8Array
}

/** The whole records behind `from`. Throws if one is damaged. */
export function* readRecords(
  disk: Disk,
  fd: number,
  path: string,
  from: RecordMark,
): Generator<RowRecord> {
  const verified = (bytes: Buffer, checksum: number): Buffer => {
    if (crc32(bytes) !== checksum) throw new Error(`${path} is damaged: a checksum is wrong`)
    return bytes
  }
  const fileSize = disk.size(fd)
  const bytesAt = forwardReader(disk, fd, fileSize)
  let { end, digest } = from
  while (end + headBytes <= fileSize) {
    const head = bytesAt(end, headBytes)
    const size = verified(head.subarray(0, 4), head.readUInt32LE(4)).readUInt32LE(0)
    const rowsAt = end + headBytes
    end = rowsAt + size
    if (end > fileSize) return
    digest = crc32(head, digest)
    const readRows = (): Buffer => verified(bytesAt(rowsAt, size), head.readUInt32LE(8))
    yield { end, digest, size, readRows }
  }
}

/** Reads a file of `size` bytes in pieces, since it may be larger than a buffer can be. Positions must not go back. */
function forwardReader(
  disk: Disk,
  fd: number,
  size: number,
): (at: number, length: number) => Buffer {
  let [piece, pieceAt] = [Buffer.alloc(0), 0]
  return (at, length) => {
    if (at + length > pieceAt + piece.length) {
      piece = Buffer.allocUnsafe(Math.min(size - at, length + readAheadBytes))
      pieceAt = at
      disk.read(fd, piece, 0, piece.length, at)
    }
    return piece.subarray(at - pieceAt, at - pieceAt + length)
  }
}

export function recordOf(rows: Uint8Array): Buffer {
  const head = Buffer.alloc(headBytes)
  head.writeUInt32LE(rows.length, 0)
  head.writeUInt32LE(crc32(head.subarray(0, 4)), 4)
  head.writeUInt32LE(crc32(rows), 8)
  return Buffer.concat([head, rows])
}
