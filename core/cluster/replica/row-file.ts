// A replicated file of rows (see RowLog). Batches are appended, and when the file has doubled it is written
// anew with the latest value of each row, if the disk has room for that.

import type { Disk } from '../../store/files/disk.ts'
import { isOutOfDescriptors } from '../../store/files/disk.ts'
import type { AllRows, RowLog, RowNews } from '../../store/files/thread-storage.ts'
import type { Row } from '../../store/metadata/row-batch.ts'
import { applyBatches, RowBatch } from '../../store/metadata/row-batch.ts'
import { replaceAndOpen } from './replicated-disk.ts'
import type { RecordMark } from './row-records.ts'
import { fileStart, readRecords, recordOf } from './row-records.ts'
import { RowTail } from './row-tail.ts'

/** A file that has grown by less is not worth compacting. */
const growthMin = 1024 * 1024
/** The new file is in the replication log too, and has to leave room for what else is written meanwhile. */
const spaceFactor = 3
const postponedGrowth = 1.1
const fullRecordBytes = 8 * 1024 * 1024

export class RowFile implements RowLog {
  private readonly disk: Disk
  private readonly path: string
  private readonly tail: RowTail
  /** How far `peek` had come when the node began to lead. */
  private peeked: RecordMark | undefined
  private openFd: number | undefined
  /** Where the next batch goes. It is known once the file was read. */
  private end: number | undefined
  private compactedSize = 0
  /** After there was no room to compact the file, that is tried again beyond this size. */
  private postponedUntil = 0

  constructor(disk: Disk, path: string) {
    this.disk = disk
    this.path = path
    this.tail = new RowTail(path)
  }

  private get fd(): number {
    this.finishTail()
    this.openFd ??= this.disk.open(this.path, true)
    return this.openFd
  }

  peek(): RowNews | undefined {
    return this.tail.peek()
  }

  size(): number {
    return this.disk.size(this.fd)
  }

  read(): Uint8Array[] {
    return this.readBehind(fileStart) as Uint8Array[]
  }

  readRest(): RowNews {
    const mark = this.finishTail()
    const rest = mark.end === 0 ? undefined : this.readBehind(mark)
    return { batches: rest ?? this.read(), isFromStart: rest === undefined, hasMore: false }
  }

  append(batches: readonly Uint8Array[], allRows?: AllRows): void {
    if (this.end === undefined) this.read()
    const { disk, fd, end = 0 } = this
    const record = recordOf(Buffer.concat(batches))
    disk.write(fd, record, record.length, end)
    disk.sync(fd)
    this.end = end + record.length
    if (this.end <= Math.max(2 * this.compactedSize + growthMin, this.postponedUntil)) return
    if (!this.compact(allRows ?? (() => applyBatches([], this.read()))))
      this.postponedUntil = this.end * postponedGrowth
  }

  compact(allRows: AllRows): boolean {
    const hasRoom = this.hasRoomFor(allRows)
    if (hasRoom) this.rewrite(allRows)
    return hasRoom
  }

  close(): void {
    if (this.openFd !== undefined) this.disk.close(this.openFd)
    this.openFd = undefined
  }

  private hasRoomFor(allRows: AllRows): boolean {
    const bytesMax = this.disk.freeBytes(this.path) / spaceFactor
    if (this.size() <= bytesMax) return true
    let bytes = 0
    for (const { key, value } of allRows()) {
      bytes += key.length + value.length
      if (bytes > bytesMax) return false
    }
    return true
  }

  private finishTail(): RecordMark {
    this.peeked ??= this.tail.finish()
    return this.peeked
  }

  /** Undefined if the file does not begin with the rows that have led to `known`. */
  private readBehind(known: RecordMark): Uint8Array[] | undefined {
    const { disk, fd } = this
    let batches: Uint8Array[] | undefined = known.end === 0 ? [] : undefined
    let [end, isCompacted] = [0, true]
    this.compactedSize = 0
    for (const record of readRecords(disk, fd, this.path, fileStart)) {
      end = record.end
      batches?.push(record.readRows())
      if (end === known.end && record.digest === known.digest) batches = []
      if (isCompacted) this.compactedSize += record.size
      isCompacted &&= record.size >= fullRecordBytes
    }
    // A leader has died in the middle of a large batch, which nobody was told is stored.
    if (end < disk.size(fd)) disk.truncate(fd, end)
    this.end = end
    return batches
  }

  private rewrite(allRows: AllRows): void {
    const old = this.fd
    // The rows are gathered only once the new file is open.
    const rows = { [Symbol.iterator]: () => allRows()[Symbol.iterator]() }
    try {
      this.openFd = replaceAndOpen(this.disk, this.path, recordsOf(rows))
    } catch (error) {
      // The old file has all rows, and the next batch tries again.
      if (isOutOfDescriptors(error)) return
      throw error
    }
    this.disk.close(old)
    this.end = this.disk.size(this.fd)
    this.compactedSize = this.end
    this.postponedUntil = 0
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
