// A replicated file of rows (see RowLog). Batches are appended, and when the file has doubled it is written
// anew with the latest value of each row.
//
//   size of the rows (u32) | CRC-32 of that size (u32) | CRC-32 of the rows (u32) | rows     ... and the next

import { crc32 } from 'node:zlib'
import type { Disk } from '../store/files/disk.ts'
import type { RowLog } from '../store/files/thread-storage.ts'
import { applyBatches, RowBatch } from '../store/metadata/row-batch.ts'
import { replaceFile } from './replicated-disk.ts'

const headBytes = 12
/** A file that has grown by less is not worth compacting. */
const growthMin = 1024 * 1024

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
    const bytes = Buffer.allocUnsafe(this.disk.size(this.fd))
    this.disk.read(this.fd, bytes, 0, bytes.length, 0)
    const batches: Uint8Array[] = []
    let at = 0
    while (at + headBytes <= bytes.length) {
      this.verify(bytes.subarray(at, at + 4), bytes.readUInt32LE(at + 4))
      const end = at + headBytes + bytes.readUInt32LE(at)
      if (end > bytes.length) break
      const rows = bytes.subarray(at + headBytes, end)
      this.verify(rows, bytes.readUInt32LE(at + 8))
      batches.push(rows)
      at = end
    }
    // A leader has died in the middle of a large batch, which nobody was told is stored.
    if (at < bytes.length) this.disk.truncate(this.fd, at)
    this.end = at
    this.compactedSize = batches[0]?.length ?? 0
    return batches
  }

  append(batches: readonly Uint8Array[]): void {
    if (this.end === undefined) this.read()
    const { disk, fd, end = 0 } = this
    const record = recordOf(Buffer.concat(batches))
    disk.write(fd, record, record.length, end)
    disk.sync(fd)
    this.end = end + record.length
    if (this.end > 2 * this.compactedSize + growthMin) this.compact()
  }

  private compact(): void {
    const rows = new RowBatch()
    for (const { key, value } of applyBatches([], this.read())) rows.put(key, value)
    const record = recordOf(rows.take())
    this.disk.close(this.fd)
    replaceFile(this.disk, this.path, record)
    this.fd = this.disk.open(this.path, false)
    this.end = record.length
    this.compactedSize = record.length
  }

  private verify(bytes: Uint8Array, checksum: number): void {
    if (crc32(bytes) !== checksum) throw new Error(`${this.path} is damaged: a checksum is wrong`)
  }
}

export function recordOf(rows: Uint8Array): Buffer {
  const head = Buffer.alloc(headBytes)
  head.writeUInt32LE(rows.length, 0)
  head.writeUInt32LE(crc32(head.subarray(0, 4)), 4)
  head.writeUInt32LE(crc32(rows), 8)
  return Buffer.concat([head, rows])
}
