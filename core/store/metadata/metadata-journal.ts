// The newest rows of the metadata, in the order in which they were written. A transaction of LMDB writes
// whole pages and syncs twice; here, rows are appended to a file of fixed size and synced once, which takes
// a sixth of the time. So a declaration is safe when it is here, and goes to LMDB later with many others.
//
//   generation (u32) | its crc32 (u32), then from byte 8 records:
//   size of the rows (u32) | generation (u32) | crc32 of the rows, begun with the generation (u32) | rows
//
// When all rows are in LMDB, the next generation begins, and records of older ones do not count. Generations are
// random, so that nobody can put something into a row that would later pass for a record.

import { randomInt } from 'node:crypto'
import { dirname } from 'node:path'
import { crc32 } from 'node:zlib'
import type { Disk } from '../files/disk.ts'

const fileBytes: number = 1024 * 1024
const headerBytes = 8
const recordHeadBytes = 12

export class MetadataJournal {
  /** Rows that were there when the file was opened (see RowBatch). */
  readonly found: readonly Uint8Array[]
  private readonly disk: Disk
  private readonly fd: number
  private generation: number
  private end: number

  /** Opens the file at `path`, or creates it. Throws if the disk refuses. */
  constructor(disk: Disk, path: string) {
    this.disk = disk
    this.fd = disk.open(path, true)
    const bytes = Buffer.alloc(fileBytes)
    const size = disk.read(this.fd, bytes, 0, fileBytes, 0)
    const { generation, rows, end } = readJournal(bytes.subarray(0, size))
    // A file that is shorter was never used: the broker ended while it was created.
    if (size < fileBytes) this.writeSynced(bytes, 0)
    this.generation = generation
    this.found = rows
    this.end = end
    if (generation === 0) this.clear()
    // A broker that was killed may not have synced its last rows, on which this one will build.
    else disk.sync(this.fd)
    disk.syncFolder(dirname(path))
  }

  /** Writes rows; they are on disk when it returns. False if there is no room for them. */
  append(rows: Uint8Array): boolean {
    const size = recordHeadBytes + rows.length
    if (this.end + size > fileBytes) return false
    const record = Buffer.allocUnsafe(size)
    record.writeUInt32LE(rows.length, 0)
    record.writeUInt32LE(this.generation, 4)
    record.writeUInt32LE(crc32(rows, this.generation), 8)
    record.set(rows, recordHeadBytes)
    this.writeSynced(record, this.end)
    this.end += size
    return true
  }

  /** Forgets all rows, since they are in LMDB. */
  clear(): void {
    const next = (this.generation + randomInt(1, 2 ** 31)) >>> 0 || 1
    const header = Buffer.allocUnsafe(headerBytes)
    header.writeUInt32LE(next, 0)
    header.writeUInt32LE(crc32(header.subarray(0, 4)), 4)
    this.disk.write(this.fd, header, headerBytes, 0)
    // If the sync fails, the disk may have either generation, and records of the other one would be lost. So
    // there is no room until it has succeeded.
    this.end = fileBytes
    this.disk.sync(this.fd)
    this.generation = next
    this.end = headerBytes
  }

  close(): void {
    this.disk.close(this.fd)
  }

  private writeSynced(bytes: Uint8Array, at: number): void {
    this.disk.write(this.fd, bytes, bytes.length, at)
    this.disk.sync(this.fd)
  }
}

/** What the bytes of a journal say. The generation is 0 if nothing was ever written. Throws if they are damaged. */
export function readJournal(bytes: Buffer): {
  readonly generation: number
  readonly rows: readonly Uint8Array[]
  readonly end: number
} {
  const rows: Uint8Array[] = []
  let end = headerBytes
  if (bytes.equals(Buffer.alloc(bytes.length))) return { generation: 0, rows, end }
  if (bytes.length < fileBytes) throw new Error('it is cut short')
  const generation = bytes.readUInt32LE(0)
  if (bytes.readUInt32LE(4) !== crc32(bytes.subarray(0, 4)))
    throw new Error('its first bytes have a wrong checksum')
  for (let next = rowsAt(bytes, end); next !== undefined; next = rowsAt(bytes, end)) {
    rows.push(next)
    end += recordHeadBytes + next.length
  }
  // The last record may be torn, and nobody was told that it is on disk. But each is synced before the next is written.
  const mark = bytes.subarray(0, 4)
  for (let at = bytes.indexOf(mark, end + 5); at >= 0; at = bytes.indexOf(mark, at + 1)) {
    if (rowsAt(bytes, at - 4)?.length)
      throw new Error(`the record at ${end} is damaged, and later ones follow it`)
  }
  return { generation, rows, end }
}

/** The rows of the record at `at`, if a whole one of the journal's generation is there. */
function rowsAt(bytes: Buffer, at: number): Buffer | undefined {
  const [generation, from] = [bytes.readUInt32LE(0), at + recordHeadBytes]
  if (from > bytes.length || bytes.readUInt32LE(at + 4) !== generation) return undefined
  const to = from + bytes.readUInt32LE(at)
  const rows = bytes.subarray(from, to)
  const isWhole = to <= bytes.length && bytes.readUInt32LE(at + 8) === crc32(rows, generation)
  return isWhole ? rows : undefined
}
