// A reader's place in the files of a stream. It is found by an offset or a time, and goes on from
// chunk to chunk and from segment to segment. Any thread can read: what is written is never
// changed.

import { Buffer } from 'node:buffer'
import { viewOf } from '../bytes/view.ts'
import type { StreamEnd } from './chunk.ts'
import {
  ChunkHeader,
  ChunkType,
  chunkHeaderBytes,
  fileHeaderBytes,
  indexPosition,
  indexRecordBytes,
  indexRecordCount,
  readU64,
  segmentBaseName,
  segmentBaseOf,
} from './chunk.ts'
import type { ReadWindow } from './read-window.ts'

/** The file operations that a reader needs. They throw the error that the system gives. */
export interface LogFiles {
  list(folder: string): string[]
  open(path: string): number
  close(fd: number): void
  size(fd: number): number
  read(fd: number, bytes: Buffer, at: number, size: number, position: number): number
}

/** Whether a file is not there. After any other error it may still be, and must not be passed over. */
export function isMissing(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ENOENT'
}

/** Whether the operating system has refused a call. Any other error means damage or a bug. */
export function isSystemError(error: unknown): error is Error {
  return error instanceof Error && 'syscall' in error
}

/** Milliseconds until a reader tries again after the system has refused to open or read a file. */
export const readRetryMs = 1000

/**
 * Where to begin. A timestamp is in milliseconds since 1970; `fromEnd` counts messages from the
 * end.
 */
export type OffsetSpec =
  | { readonly kind: 'first' | 'last' | 'next' }
  | { readonly kind: 'offset' | 'fromEnd' | 'timestamp'; readonly value: number }

/** Where a cursor is. That means the same on all nodes of a cluster, since their files are alike. */
export interface Place {
  readonly kind: 'place'
  /** The first offset of the segment; -1 before the first one. */
  readonly base: number
  readonly position: number
  readonly startOffset: number
}

/** A reader is in a later segment than `end` if retention has removed that one before the reader has heard of it. */
export function isAtEnd({ base, position }: Place, end: StreamEnd): boolean {
  return base > end.base || (base === end.base && position >= end.position)
}

/** The same start, in a form that does not move when the stream grows. */
export function fixedStart(
  spec: OffsetSpec,
  { lastChunk, next }: StreamEnd,
): { readonly kind: 'offset' | 'timestamp'; readonly value: number } {
  switch (spec.kind) {
    case 'first':
      return { kind: 'offset', value: 0 }
    case 'last':
      return { kind: 'offset', value: lastChunk < 0 ? next : lastChunk }
    case 'next':
      return { kind: 'offset', value: next }
    case 'fromEnd':
      return { kind: 'offset', value: Math.max(0, next - spec.value) }
    case 'offset':
      return { kind: 'offset', value: Math.min(spec.value, next) }
    default:
      return { kind: spec.kind, value: spec.value }
  }
}

/**
 * What is at a cursor: a chunk (its header is in `header`), nothing yet, or bytes that are no
 * chunk.
 */
export type AtCursor = 'chunk' | 'end' | 'damaged'

const followingMax = 256

export class LogCursor {
  readonly header: ChunkHeader
  /**
   * The reader wants messages from this offset on. The chunk that it begins with can have earlier
   * ones.
   */
  startOffset: number
  /** Where the chunk begins in its segment, in bytes. */
  position: number
  /** The file of the segment; -1 if none is open. */
  fd: number
  private readonly files: LogFiles
  private readonly folder: string
  private base: number
  /** Some of the committed segments behind this one. To list the folder at each would take quadratic time. */
  private following: number[] = []

  constructor(files: LogFiles, folder: string) {
    this.files = files
    this.folder = folder
    this.header = new ChunkHeader()
    this.startOffset = 0
    this.position = 0
    this.fd = -1
    this.base = -1
  }

  /**
   * Goes to where `spec` says. If that is before the first message or behind the last one, it goes
   * there.
   */
  attach(spec: OffsetSpec | Place, end: StreamEnd): void {
    if (spec.kind === 'place') return this.resume(spec, end)
    for (let tries = 0; ; tries++) {
      try {
        return this.seek(spec, end)
      } catch (error) {
        // Retention may delete a file after the folder was listed and before the file is opened.
        if (tries === 3 || !isMissing(error)) throw error
      }
    }
  }

  place(): Place {
    const { base, position, startOffset } = this
    return { kind: 'place', base, position, startOffset }
  }

  private resume({ base, position, startOffset }: Place, end: StreamEnd): void {
    this.close()
    this.startOffset = startOffset
    try {
      if (base >= 0) this.enter(base, position)
    } catch (error) {
      this.base = base
      if (!isMissing(error) || !this.nextSegment(end)) throw error
    }
  }

  private seek(spec: OffsetSpec, end: StreamEnd): void {
    this.close()
    this.startOffset = 0
    this.following = []
    const bases = end.base < 0 ? [] : this.bases().filter((base) => base <= end.base)
    const first = bases[0]
    if (first === undefined) return this.toEnd(end)
    const start = fixedStart(spec, end)
    if (start.kind === 'timestamp') this.toTimestamp(bases, end, start.value)
    else this.toOffset(bases, end, Math.max(first, start.value))
  }

  // HOT: once per chunk
  /**
   * Reads what is at `position`, by way of `window`. At the end of a segment, it goes on to the
   * next one. If this throws, the cursor keeps its place.
   */
  look(end: StreamEnd, window: ReadWindow, bytesMin?: number): AtCursor {
    for (;;) {
      if (this.base < 0 && !this.begin(end)) return 'end'
      const last = this.base >= end.base
      if (last && (this.base > end.base || this.position >= end.position)) return 'end'
      const at = window.find(this.fd, this.position, chunkHeaderBytes, this.limit(end), bytesMin)
      if (at >= 0 && this.header.read(window.bytes, at)) {
        const isWhole = this.position + this.header.size() <= this.limit(end)
        return isWhole ? 'chunk' : 'damaged'
      }
      // Files are made longer before they are written, so behind the last chunk there can be zeros.
      const isOver = at < 0 || window.bytes[at] === 0
      if (last || !isOver || !this.nextSegment(end)) return 'damaged'
    }
  }

  /** Goes past the chunk that `look` has found. */
  pass(): void {
    this.position += this.header.size()
  }

  /** How far the segment can be read, in bytes. If it is complete, that is to the end of its file. */
  limit(end: StreamEnd): number {
    return this.base === end.base ? end.position : Number.MAX_SAFE_INTEGER
  }

  /**
   * What is at `position` is damaged. Goes on to the next chunk that the index knows of, or else to
   * the next segment. False if there is nothing behind the damage yet.
   */
  skipDamage(end: StreamEnd): boolean {
    const found = this.withIndex(this.base, (index) => {
      const behind = index.search((record) => record.getUint32(24) <= this.position)
      return index.positionOf(behind) ?? 0
    })
    if (found > this.position && found < this.limit(end)) {
      this.position = found
      return true
    }
    return this.base < end.base && this.nextSegment(end)
  }

  close(): void {
    if (this.fd >= 0) this.files.close(this.fd)
    this.fd = -1
    this.base = -1
  }

  /** There was no segment when the cursor was made. Enters the first one, if there is one now. */
  private begin(end: StreamEnd): boolean {
    if (end.base < 0) return false
    const first = this.bases()[0]
    if (first === undefined) return false
    this.enter(first, fileHeaderBytes)
    return true
  }

  private nextSegment(end: StreamEnd): boolean {
    if (this.enterNextOf(this.following)) return true
    const bases = this.bases()
    this.following = bases
      .filter((base) => base > this.base && base <= end.base)
      .slice(0, followingMax)
    return this.enterNextOf(bases)
  }

  private enterNextOf(bases: readonly number[]): boolean {
    for (const base of bases) {
      if (base <= this.base) continue
      try {
        this.enter(base, fileHeaderBytes)
        return true
      } catch (error) {
        if (!isMissing(error)) throw error
        // The segment has just been deleted, since the stream was too long or too old.
      }
    }
    return false
  }

  private toEnd(end: StreamEnd): void {
    this.startOffset = end.next
    if (end.base >= 0) this.enter(end.base, end.position)
  }

  private toOffset(bases: readonly number[], end: StreamEnd, offset: number): void {
    if (offset >= end.next) return this.toEnd(end)
    this.startOffset = offset
    const base = bases.findLast((candidate) => candidate <= offset) ?? bases[0] ?? 0
    const position = this.withIndex(base, (index) => {
      // The offset lies in the last chunk that begins at it or before it.
      const behind = index.search((view) => readU64(view, 0) <= offset)
      return index.positionOf(Math.max(0, behind - 1))
    })
    this.enter(base, position ?? fileHeaderBytes)
  }

  private toTimestamp(bases: readonly number[], end: StreamEnd, time: number): void {
    // Looks for the last segment that begins before the time. The first message of that time or
    // later is in this segment, or it is the first one of the next.
    const isBefore = (view: DataView): boolean => readU64(view, 8) < time
    const beginsBefore = (index: IndexFile) =>
      index.count > 0 ? isBefore(index.record(0)) : undefined
    let [found, low, high] = [0, 1, bases.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      // A segment without an index tells nothing, so the one before it is asked.
      let at = middle + 1
      let answer: boolean | undefined
      while (answer === undefined && --at >= low)
        answer = this.withIndex(bases[at] as number, beginsBefore)
      if (answer === true) found = at
      if (answer === false) high = at
      else low = middle + 1
    }
    const [base = 0, next] = bases.slice(found, found + 2)
    const position = this.withIndex(base, (index) => index.positionOf(index.search(isBefore)))
    if (position !== undefined) this.enter(base, position)
    else if (next === undefined) this.toEnd(end)
    else this.enter(next, fileHeaderBytes)
  }

  private enter(base: number, position: number): void {
    const fd = this.files.open(`${this.folder}/${segmentBaseName(base)}.segment`)
    this.close()
    this.fd = fd
    this.base = base
    this.position = position
  }

  private bases(): number[] {
    const found: number[] = []
    for (const name of this.files.list(this.folder)) {
      const base = segmentBaseOf(name)
      if (base !== undefined) found.push(base)
    }
    return found.sort((a, b) => a - b)
  }

  private withIndex<T>(base: number, use: (index: IndexFile) => T): T {
    const index = new IndexFile(this.files, `${this.folder}/${segmentBaseName(base)}.index`)
    try {
      return use(index)
    } finally {
      index.close()
    }
  }
}

/** The index of one segment. If its file is missing, it has no records. */
class IndexFile {
  /** How many complete records it has. */
  readonly count: number
  private readonly files: LogFiles
  private readonly fd: number
  private readonly bytes: Buffer

  constructor(files: LogFiles, path: string) {
    this.files = files
    this.bytes = Buffer.allocUnsafeSlow(indexRecordBytes)
    let fd = -1
    let count = 0
    try {
      fd = files.open(path)
      count = indexRecordCount(files.size(fd))
    } catch (error) {
      if (fd >= 0) files.close(fd)
      if (fd >= 0 || !isMissing(error)) throw error
      // Without an index, the segment is read from its beginning.
    }
    this.fd = fd
    this.count = count
  }

  /** One record. Its bytes are there until the next call. */
  record(index: number): DataView {
    this.files.read(this.fd, this.bytes, 0, indexRecordBytes, indexPosition(index))
    return viewOf(this.bytes)
  }

  /** Where the chunk of a record begins; undefined behind the last record. */
  positionOf(index: number): number | undefined {
    return index < this.count ? this.record(index).getUint32(24) : undefined
  }

  /** How many records there are before the first one for which `isBefore` is false. */
  search(isBefore: (record: DataView) => boolean): number {
    let low = 0
    let high = this.count
    while (low < high) {
      const middle = (low + high) >> 1
      if (isBefore(this.record(middle))) low = middle + 1
      else high = middle
    }
    return low
  }

  close(): void {
    if (this.fd >= 0) this.files.close(this.fd)
  }
}

/**
 * Whether a chunk has messages. Others only keep what the broker remembers of publishers and
 * consumers.
 */
export function holdsMessages(header: ChunkHeader): boolean {
  return header.type === ChunkType.user
}
