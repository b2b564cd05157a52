// Reads a replicated file of rows on a follower, while another thread appends to it or replaces it.

import type { Stats } from 'node:fs'
import { closeSync, fstatSync, openSync, statSync } from 'node:fs'
import { nodeDisk } from '../../store/files/disk.ts'
import type { RowNews } from '../../store/files/thread-storage.ts'
import type { RecordMark } from './row-records.ts'
import { fileStart, readRecords } from './row-records.ts'

/** A takeover has to wait until the rows of one step are taken in, so a step ends with the record that reaches this. */
const stepBytes = 1024 * 1024

export class RowTail {
  /** How far `peek` has come. */
  private mark: RecordMark = fileStart
  private readonly path: string
  /** The file stays open, so that one which replaces it cannot get the same inode. */
  private file: { readonly fd: number; readonly ino: number } | undefined
  /** The file as it was when it last had nothing more to read. */
  private exhausted: Stats | undefined

  constructor(path: string) {
    this.path = path
  }

  /** See RowLog. */
  peek(): RowNews | undefined {
    try {
      return this.readStep()
    } catch {
      // The file may be missing or half written while a copy of the leader's data arrives. A takeover reports damage.
      this.close()
      return undefined
    }
  }

  /** Ends the reading, and returns how far it has come in the file that has this path now. */
  finish(): RecordMark {
    // The digest alone would not do, since clients choose the rows, and a CRC-32 is easy to forge.
    const ino = statSync(this.path, { throwIfNoEntry: false })?.ino
    const isSame = ino !== undefined && ino === this.file?.ino
    this.close()
    return isSame ? this.mark : fileStart
  }

  close(): void {
    if (this.file !== undefined) closeSync(this.file.fd)
    this.file = undefined
  }

  private readStep(): RowNews | undefined {
    const [last, now] = [this.exhausted, statSync(this.path)]
    if (now.ino === last?.ino && now.size === last.size && now.mtimeMs === last.mtimeMs)
      return undefined
    this.exhausted = now
    if (now.ino !== this.file?.ino || now.size < this.mark.end) this.close()
    const fd = this.file?.fd ?? this.open()
    const from = this.mark
    let to = from
    const batches: Uint8Array[] = []
    for (const { end, digest, readRows } of readRecords(nodeDisk, fd, this.path, from)) {
      batches.push(readRows())
      to = { end, digest }
      if (end - from.end >= stepBytes) break
    }
    this.mark = to
    const hasMore = to.end - from.end >= stepBytes
    if (hasMore) this.exhausted = undefined
    return batches.length === 0 ? undefined : { batches, isFromStart: from.end === 0, hasMore }
  }

  private open(): number {
    const fd = openSync(this.path, 'r')
    this.file = { fd, ino: fstatSync(fd).ino }
    this.mark = fileStart
    return fd
  }
}
