// Captures a data directory while nobody writes to it, quickly and without copying messages. Their files are
// only appended to, so it is enough to open them and note where they end: an open file stays readable after the
// broker has deleted it. Only the metadata and the marks, which are changed in place, are read into memory.

import { closeSync, openSync, readdirSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { nodeDisk } from '../../store/files/disk.ts'
import { keyValueFolder, metadataFolder, shardFolder, walFolder } from '../../store/files/layout.ts'
import type { LogEnd } from '../../store/files/write-pause.ts'
import { walFileName } from '../../store/format/wal-format.ts'
import { readPieces } from './files.ts'

export interface SnapshotFile {
  /** From the data directory on, with slashes. */
  readonly path: string
  readonly size: number
  readonly pieces: () => Iterable<Buffer>
}

/** What a start reads at the top of a data directory, and what it does not need further down. */
const included = /^(node\.json|clean-stop|(metadata|keyed)(\.rows)?|shard-\d+(-begun)?)$/
const excluded = /^(lock\.mdb|damaged|spare-.*)$/

export class Snapshot {
  readonly files: SnapshotFile[] = []
  private readonly opened: number[] = []
  /** The used bytes of the log files that are being written, by their full paths. */
  private readonly logBytes = new Map<string, number>()

  take(dataDir: string, logEnds: readonly LogEnd[]): void {
    for (const [shard, { bytes, file }] of logEnds.entries()) {
      this.logBytes.set(join(walFolder(shardFolder(dataDir, shard)), walFileName(file)), bytes)
    }
    for (const name of readdirSync(dataDir)) if (included.test(name)) this.add(dataDir, name, false)
  }

  close(): void {
    for (const fd of this.opened.splice(0)) closeSync(fd)
  }

  private add(dataDir: string, path: string, isStreamEnd: boolean): void {
    const full = join(dataDir, path)
    const stats = statSync(full)
    if (stats.isDirectory()) {
      const names = readdirSync(full)
        .filter((name) => !excluded.test(name))
        .sort()
      const last = names.findLast((name) => name.endsWith('.segment'))
      for (const name of names) this.add(dataDir, `${path}/${name}`, name === last)
      return
    }
    const fd = openSync(full, 'r')
    this.opened.push(fd)
    const size = this.logBytes.get(full) ?? stats.size
    const written = isStreamEnd ? zerosFrom(fd, size) : size
    const read = (): Iterable<Buffer> => withZeros(fd, written, size)
    const changesInPlace =
      path.includes('-begun') ||
      [metadataFolder, keyValueFolder].some((of) => of(dataDir) === dirname(full))
    const kept = changesInPlace ? [...read()] : undefined
    this.files.push({ path, size, pieces: () => kept ?? read() })
  }
}

/** The last segment of a stream ends in zeros, which later messages overwrite. This is where they begin. */
function zerosFrom(fd: number, size: number): number {
  for (let end = size; end > 0; end -= zeros.length) {
    const start = Math.max(0, end - zeros.length)
    const piece = scratch.subarray(0, nodeDisk.read(fd, scratch, 0, end - start, start))
    if (!piece.equals(zeros.subarray(0, piece.length)))
      return start + piece.findLastIndex((byte) => byte !== 0) + 1
  }
  return 0
}

/** The zeros are kept, since the last message may end in some of its own. */
function* withZeros(fd: number, from: number, size: number): Generator<Buffer> {
  yield* readPieces(fd, from)
  yield Buffer.alloc(size - from)
}

const zeros = Buffer.alloc(8192)
const scratch = Buffer.alloc(zeros.length)
