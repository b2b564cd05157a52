// A replicated file of rows (see RowLog). Batches are appended, and when the file has doubled it is written
// anew with the latest value of each row.
//
//   size of the rows (u32) | CRC-32 of that size (u32) | CRC-32 of the rows (u32) | rows     ... and the next

import { crc32 } from 'node:zlib'
import type { Disk } from '../store/files/disk.ts'
import type { RowLog } from '../store/files/thread-storage.ts'
import type { Row } from '../store/metadata/row-batch.ts'
import { applyBatches, RowBatch } from '../store/metadata/row-batch.ts'
import { replaceFile } from './replicated-disk.ts'

const headBytes = 12
/** A file that has grown by less is not worth compacting. */
const growthMin = 1024 * 1024
const fullRecordBytes = 8 * 1024 * 1024
const readAheadBytes = 1024 * 1024

export class RowFile implements RowLog {
  private readonly disk: Disk
  private readonly path: string
  private fd: number
  /** Where the next batch goes. It is known once the file was read. */
  private end: number | undefined
  private compactedSize = 0

  constructor(disk: Disk, path: string) {
    this.disk = disk
    this.path = path
    this.fd = disk.open(path, true)
  }

  isEmpty(): boolean {
    return this.disk.size(this.fd) === 0
  }

  read(): Uint8Array[] {
    const size = this.disk.size(this.fd)
    const bytesAt = forwardReader(this.disk, this.fd, size)
    const batches: Uint8Array[] = []
    let at = 0
    while (at + headBytes <= size) {
      const head = bytesAt(at, headBytes)
      this.verify(head.subarray(0, 4), head.readUInt32LE(4))
      const length = head.readUInt32LE(0)
      if (at + headBytes + length > size) break
      const rows = bytesAt(at + headBytes, length)
      this.verify(rows, head.readUInt32LE(8))
      batches.push(rows)
      at += headBytes + length
    }
    // A leader has died in the middle of a large batch, which nobody was told is stored.
    if (at < size) this.disk.truncate(this.fd, at)
    this.end = at
    this.compactedSize = 0
    for (const { length } of batches) {
      this.compactedSize += length
      if (length < fullRecordBytes) break
    }
    return batches
  }

  append(batches: readonly Uint8Array[], allRows?: () => Iterable<Row>): void {
    if (this.end === undefined) this.read()
    const { disk, fd, end = 0 } = this
    const record = recordOf(Buffer.concat(batches))
    disk.write(fd, record, record.length, end)
    disk.sync(fd)
    this.end = end + record.length
    if (this.end > 2 * this.compactedSize + growthMin)
      this.compact(allRows?.() ?? applyBatches([], this.read()))
  }

  private compact(rows: Iterable<Row>): void {
    this.disk.close(this.fd)
    replaceFile(this.disk, this.path, recordsOf(rows))
    this.fd = this.disk.open(this.path, false)
    this.end = this.disk.size(this.fd)
    this.compactedSize = this.end
  }

  private verify(bytes: Uint8Array, checksum: number): void {
    if (crc32(bytes) !== checksum) throw new Error(`${this.path} is damaged: a checksum is wrong`)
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

/** The records of a compacted file. Only the last one is not full, so a reader knows where later batches begin. */
export function* recordsOf(rows: Iterable<Row>): Generator<Buffer> {
  const batch = new RowBatch()
  for (const { key, value } of rows) {
    batch.put(key, value)
    if (batch.size >= fullRecordBytes) yield recordOf(batch.take())
  }
  yield recordOf(batch.take())
}

function recordOf(rows: Uint8Array): Buffer {
  const head = Buffer.alloc(headBytes)
  head.writeUInt32LE(rows.length, 0)
  head.writeUInt32LE(crc32(head.subarray(0, 4)), 4)
  head.writeUInt32LE(crc32(rows), 8)
  return Buffer.concat([head, rows])
}
