// A replicated file of rows (see RowLog). Batches are appended, and when the file has doubled it is written
// anew with the latest value of each row.
//
//   size of the rows (u32) | CRC-32 of that size (u32) | CRC-32 of the rows (u32) | rows     ... and the next

import type { Stats } from 'node:fs'
import { closeSync, fstatSync, openSync } from 'node:fs'
import { crc32 } from 'node:zlib'
import type { Disk } from '../store/files/disk.ts'
import { nodeDisk } from '../store/files/disk.ts'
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
    const { batches, end } = readRecords(this.disk, this.fd, this.path, 0, size)
    // A leader has died in the middle of a large batch, which nobody was told is stored.
    if (end < size) this.disk.truncate(this.fd, end)
    this.end = end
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
}

/**
 * Reads such a file on a follower, while another thread appends to it or replaces it. It can miss that a file was
 * rewritten, so a node that takes over has to compare the result with `RowFile.read`.
 */
export class RowTail {
  private readonly path: string
  private batches: readonly Uint8Array[] = []
  private end = 0
  private seen: Stats | undefined

  constructor(path: string) {
    this.path = path
  }

  /** Calls `onLog` with all batches if the file has changed. */
  poll(onLog: (batches: readonly Uint8Array[]) => void): void {
    let fd: number | undefined
    try {
      fd = openSync(this.path, 'r')
      if (!this.readNews(fd)) return
    } catch {
      // The file may be missing or half written while a copy of the leader's data arrives. A takeover reports damage.
      this.end = 0
      return
    } finally {
      if (fd !== undefined) closeSync(fd)
    }
    onLog(this.batches)
  }

  private readNews(fd: number): boolean {
    const [last, now] = [this.seen, fstatSync(fd)]
    const isSameFile = now.ino === last?.ino
    if (isSameFile && now.size === last.size && now.mtimeMs === last.mtimeMs) return false
    this.seen = now
    const from = isSameFile && now.size >= this.end ? this.end : 0
    const { batches, end } = readRecords(nodeDisk, fd, this.path, from, now.size)
    this.batches = from === 0 ? batches : this.batches.concat(batches)
    this.end = end
    return true
  }
}

/** The whole records behind the position `from` in a file of `size` bytes, and where they end. */
function readRecords(
  disk: Disk,
  fd: number,
  path: string,
  from: number,
  size: number,
): { batches: Uint8Array[]; end: number } {
  const verify = (bytes: Uint8Array, checksum: number): void => {
    if (crc32(bytes) !== checksum) throw new Error(`${path} is damaged: a checksum is wrong`)
  }
  const bytesAt = forwardReader(disk, fd, size)
  const batches: Uint8Array[] = []
  let at = from
  while (at + headBytes <= size) {
    const head = bytesAt(at, headBytes)
    verify(head.subarray(0, 4), head.readUInt32LE(4))
    const length = head.readUInt32LE(0)
    if (at + headBytes + length > size) break
    const rows = bytesAt(at + headBytes, length)
    verify(rows, head.readUInt32LE(8))
    batches.push(rows)
    at += headBytes + length
  }
  return { batches, end: at }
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
