// Reads the log of a stream at a start: where it ends, and what it says of publishers and
// consumers. Only the last segment can be unfinished, since each is synced before the next one
// begins. The same holds for all that precedes a snapshot of tracking, so reading begins at the last one.
//
//   found in the last segment            reason                        what is done
//   valid chunks to the end of the file  an orderly stop               nothing
//   zeros up to the end                  the file was extended ahead   nothing
//   a chunk that is cut short            a crash while writing         cut off, reported
//   a chunk with a wrong checksum        a crash, or damage            cut off, reported
//   the same, and chunks of later        damage: it had been synced    left there, reported;
//     commits behind it                    before they were written      readers skip it
//   a chunk out of order                 left from a failed write      cut off, reported
//   not one valid chunk                  a crash when it was begun     removed; it held no message

import { basename, dirname, join } from 'node:path'
import type { StreamEnd } from '../../../shared/stream/chunk.ts'
import {
  ChunkHeader,
  ChunkType,
  chunkHeaderBytes,
  emptyEnd,
  fileHeaderBytes,
  indexMagic,
  indexPosition,
  indexRecordBytes,
  readU64,
} from '../../../shared/stream/chunk.ts'
import type { Disk } from '../files/disk.ts'
import { isNoSpace } from '../files/disk.ts'
import { checksum } from '../format/checksum.ts'
import {
  eachIndexRecord,
  fileHeader,
  indexPath,
  indexRecordsOf,
  removeSegment,
  segmentBases,
  segmentPath,
  sizeOf,
  writeIndexRecord,
} from './stream-files.ts'
import { isTrailerWhole, StreamTracking } from './stream-tracking.ts'

/** What retention has to know of a segment. */
export interface StreamSegment {
  readonly base: number
  size: number
  /** Time of its last chunk in milliseconds; -1 if it was not read yet. */
  lastTimestamp: number
}

/**
 * Bytes that are not a valid chunk. `cut`: they were cut off; otherwise valid chunks follow them.
 */
export interface StreamDamage {
  readonly path: string
  readonly offset: number
  readonly size: number
  readonly cut: boolean
  /** Copy of the bytes that were cut off; undefined if there is none. */
  readonly savedAs: string | undefined
}

/** What is known of a stream after its log was read. */
export interface StreamState {
  readonly end: StreamEnd
  /** Offset of the oldest message, or of the next one if the stream is empty. */
  readonly first: number
  readonly segments: StreamSegment[]
  readonly lastTimestamp: number
  /** See ChunkHeader; it is that of the last chunk. */
  readonly isCopied: boolean
  readonly tracking: StreamTracking
  /** Where the last snapshot of tracking is in the last segment, or else where its chunks begin. */
  readonly snapshotAt: number
  /** How many chunks the last segment has. */
  readonly chunks: number
  readonly damage: StreamDamage | undefined
}

/** Bytes read at once; a chunk that is larger is read alone. */
const windowBytes: number = 64 * 1024
const zeros: Buffer = Buffer.alloc(windowBytes)
/** A thread scans one segment at a time, and may have thousands of streams. */
const commonWindow: Buffer = Buffer.allocUnsafeSlow(windowBytes)

/**
 * Reads the log in `folder`. With `verify`, checksums are tested, and a damaged end is cut off and
 * copied to the folder `aside`. Without it, the log is expected to end in order.
 */
export function scanStream(
  disk: Disk,
  folder: string,
  verify: boolean,
  aside?: string,
): StreamState {
  const segments: StreamSegment[] = segmentBases(disk, folder).map((base) => ({
    base,
    size: 0,
    lastTimestamp: -1,
  }))
  const tracking = new StreamTracking()
  let damage: StreamDamage | undefined
  for (let last = segments.pop(); last !== undefined; last = segments.pop()) {
    const scan = new SegmentScan(disk, folder, last.base, tracking, verify)
    scan.run('last snapshot')
    if (verify) scan.mend(aside)
    // The log does not end in order, although that was expected: read it again and test everything.
    else if (aside !== undefined && !scan.isInOrder()) {
      return scanStream(disk, folder, true, aside)
    }
    damage ??= scan.damage
    if (scan.chunks === 0) {
      removeSegment(disk, folder, last.base)
      continue
    }
    last.size = scan.position
    last.lastTimestamp = scan.lastTimestamp
    for (const segment of segments) segment.size = sizeOf(disk, segmentPath(folder, segment.base))
    segments.push(last)
    const lastChunk = scan.lastChunk >= 0 ? scan.lastChunk : lastUserChunk(disk, folder, segments)
    const end = { base: last.base, position: scan.position, next: scan.next, lastChunk }
    const first = segments[0]?.base ?? 0
    const { lastTimestamp, isCopied, snapshotAt, chunks } = scan
    return { end, first, segments, lastTimestamp, isCopied, tracking, snapshotAt, chunks, damage }
  }
  return {
    end: emptyEnd(),
    first: 0,
    segments,
    lastTimestamp: 0,
    isCopied: false,
    tracking,
    snapshotAt: fileHeaderBytes,
    chunks: 0,
    damage,
  }
}

function lastUserChunk(disk: Disk, folder: string, segments: readonly StreamSegment[]): number {
  let found = -1
  for (let i = segments.length - 1; i >= 0 && found < 0; i--) {
    eachIndexRecord(disk, folder, segments[i]?.base ?? 0, (view) => {
      if (view.getUint8(28) === ChunkType.user) found = readU64(view, 0)
      return found >= 0
    })
  }
  return found
}

/**
 * Copies the bytes [from, to) of `fd` to a file at `path`, and syncs it. False if the disk is full,
 * since that must not prevent a start.
 */
function copyRest(disk: Disk, fd: number, from: number, to: number, path: string): boolean {
  try {
    copyBytes(disk, fd, from, to, path)
    return true
  } catch (error) {
    if (!isNoSpace(error)) throw error
    disk.remove(path)
    return false
  }
}

function copyBytes(disk: Disk, fd: number, from: number, to: number, path: string): void {
  disk.makeFolder(dirname(path))
  const piece = Buffer.allocUnsafeSlow(Math.min(to - from, windowBytes))
  const copy = disk.open(path, true)
  try {
    disk.truncate(copy, 0)
    for (let at = from; at < to; at += piece.length) {
      const size = disk.read(fd, piece, 0, Math.min(piece.length, to - at), at)
      disk.write(copy, piece, size, at - from)
    }
    disk.sync(copy)
    disk.syncFolder(dirname(path))
  } finally {
    disk.close(copy)
  }
}

/** What a check has found in a segment. */
export interface SegmentFacts {
  /** The offset that follows its last message. */
  readonly next: number
  readonly size: number
  /** Where the last valid chunk ends, if anything but zeros follows it; otherwise `size`. */
  readonly wholeTo: number
  /** A damaged part that valid chunks follow. */
  readonly damage: StreamDamage | undefined
}

/** Reads the whole segment and changes nothing. */
export function inspectSegment(disk: Disk, folder: string, base: number): SegmentFacts {
  const scan = new SegmentScan(disk, folder, base, new StreamTracking(), true)
  scan.run('start')
  const { next, size, damage } = scan
  return { next, size, wholeTo: scan.isZeroBehind() ? size : scan.position, damage }
}

/** Writes the index of a segment again from its last snapshot on, also where it reads as it should. */
export function completeIndex(disk: Disk, folder: string, base: number): void {
  const scan = new SegmentScan(disk, folder, base, new StreamTracking(), true)
  scan.run('last snapshot')
  scan.writeIndex(true)
}

/** Reads one segment. */
class SegmentScan {
  /** Bytes of the file. */
  size: number
  position: number
  next: number
  lastChunk: number
  lastTimestamp: number
  isCopied = false
  chunks: number
  snapshotAt: number = fileHeaderBytes
  damage: StreamDamage | undefined
  private readonly disk: Disk
  private readonly folder: string
  private readonly base: number
  private readonly tracking: StreamTracking
  private readonly verify: boolean
  private readonly header: ChunkHeader
  /** The index records of the chunks that were read, which follow the `skippedChunks`. */
  private index: Buffer
  private skippedChunks = 0
  private window: Buffer
  private windowAt: number
  private windowSize: number

  constructor(disk: Disk, folder: string, base: number, tracking: StreamTracking, verify: boolean) {
    this.disk = disk
    this.folder = folder
    this.base = base
    this.tracking = tracking
    this.verify = verify
    this.size = 0
    this.position = fileHeaderBytes
    this.next = base
    this.lastChunk = -1
    this.lastTimestamp = 0
    this.chunks = 0
    this.damage = undefined
    this.header = new ChunkHeader()
    this.index = Buffer.alloc(indexRecordBytes)
    this.window = commonWindow
    this.windowAt = 0
    this.windowSize = 0
  }

  run(from: 'start' | 'last snapshot'): void {
    const path = segmentPath(this.folder, this.base)
    const fd = this.disk.open(path, false)
    try {
      const size = this.disk.size(fd)
      this.size = size
      // Chunks are checked one by one, so damage to the header of the file costs none of them.
      if (size >= fileHeaderBytes) {
        if (from === 'last snapshot' && size > windowBytes) this.skipToLastSnapshot(fd, size)
        while (this.position < size) {
          if (this.chunk(fd, size)) this.pass()
          else if (!this.passDamage(fd, size)) break
        }
      }
    } finally {
      this.disk.close(fd)
    }
  }

  /** Cuts off what is behind the last valid chunk, unless it is zeros, and corrects the index. */
  mend(aside: string | undefined): void {
    const { disk, folder, base, position, size } = this
    const path = segmentPath(folder, base)
    const fd = disk.open(path, false)
    try {
      if (!this.isZero(fd, size)) {
        const name = `stream-${basename(folder)}-${basename(path)}-${position}`
        // Keep a copy, because valid chunks may be behind the damaged one.
        const kept = aside === undefined ? undefined : join(aside, name)
        const isKept = kept !== undefined && copyRest(disk, fd, position, size, kept)
        const savedAs = isKept ? kept : undefined
        this.damage = { path, offset: position, size: size - position, cut: true, savedAs }
        disk.truncate(fd, position)
      }
      // A process that was killed may have left chunks that are not synced. From now on they are
      // delivered, and confirmed to a publisher that sends them again.
      disk.sync(fd)
    } finally {
      disk.close(fd)
    }
    try {
      this.writeIndex()
    } catch (error) {
      // A full disk must not prevent a start. Readers manage with a short index, and the writer completes it.
      if (!isNoSpace(error)) throw error
    }
  }

  /** An orderly stop does not sync the index, so a power loss after it may have shortened that. */
  isInOrder(): boolean {
    return this.isZeroBehind() && indexRecordsOf(this.disk, this.folder, this.base) >= this.chunks
  }

  /** Whether only zeros are behind the last valid chunk. */
  isZeroBehind(): boolean {
    if (this.position >= this.size) return true
    const fd = this.disk.open(segmentPath(this.folder, this.base), false)
    try {
      return this.isZero(fd, this.size)
    } finally {
      this.disk.close(fd)
    }
  }

  /** The end of the index may be torn or left from a failed write, so the chunk has to agree with it. */
  private skipToLastSnapshot(fd: number, size: number): void {
    eachIndexRecord(this.disk, this.folder, this.base, (view, number) => {
      if (view.getUint8(28) !== ChunkType.trackingSnapshot) return false
      this.position = view.getUint32(24)
      this.next = readU64(view, 0)
      if (this.isWhole(fd, size) && this.header.type === ChunkType.trackingSnapshot) {
        this.chunks = number
        this.skippedChunks = number
        this.snapshotAt = this.position
        return true
      }
      this.position = fileHeaderBytes
      this.next = this.base
      return false
    })
  }

  /**
   * Skips a damaged chunk if it had been synced. A crash can only tear the last commit, and all
   * chunks of a commit have the same time. So if valid chunks of a later time follow, this one had
   * been synced, and was damaged afterwards. False if there are none: then the log ends here.
   */
  private passDamage(fd: number, size: number): boolean {
    const { position, next } = this
    const { header } = this
    const plausible =
      this.load(fd, position, chunkHeaderBytes) &&
      header.read(this.window, position - this.windowAt)
    const hop = plausible && header.firstOffset === next ? position + header.size() : size
    const timestamp = plausible ? header.timestamp : -1
    for (const at of [hop, ...this.indexedBehind(position)]) {
      if (at >= size || !this.isLater(fd, size, at, timestamp)) continue
      this.damage ??= {
        path: segmentPath(this.folder, this.base),
        offset: position,
        size: at - position,
        cut: false,
        savedAs: undefined,
      }
      this.load(fd, at, chunkHeaderBytes)
      header.read(this.window, at - this.windowAt)
      this.position = at
      this.next = header.firstOffset
      return true
    }
    this.position = position
    this.next = next
    return false
  }

  /**
   * Whether valid chunks follow one another from `from` on, up to one that is later than `time`. If
   * that is -1, it must be later than the first of them.
   */
  private isLater(fd: number, size: number, from: number, time: number): boolean {
    const { header, next } = this
    let first = time
    for (let at = from; at + chunkHeaderBytes <= size; at += header.size()) {
      if (!this.load(fd, at, chunkHeaderBytes)) return false
      if (!header.read(this.window, at - this.windowAt) || header.firstOffset < next) return false
      this.position = at
      this.next = header.firstOffset
      const isWhole = this.isWhole(fd, size)
      this.next = next
      if (!isWhole) return false
      // Without `verify`, a torn end was cut off by an earlier start, so this can only be damage.
      if (!this.verify) return true
      // The times of copied chunks say nothing of their commits.
      if (header.isCopied) continue
      if (first < 0) first = header.timestamp
      else if (header.timestamp > first) return true
    }
    return false
  }

  /** Positions of the chunks behind `position`, from the index. */
  private indexedBehind(position: number): number[] {
    const found: number[] = []
    eachIndexRecord(this.disk, this.folder, this.base, (view) => {
      const at = view.getUint32(24)
      if (at > position) found.push(at)
      return at <= position
    })
    return found.reverse()
  }

  /** Whether there are only zeros from `position` to `size`. */
  private isZero(fd: number, size: number): boolean {
    this.windowSize = 0
    for (let at = this.position; at < size; at += windowBytes) {
      const got = this.disk.read(fd, this.window, 0, windowBytes, at)
      if (zeros.compare(this.window, 0, got, 0, got) !== 0) return false
    }
    return true
  }

  /**
   * Whether a valid chunk with the expected offset is at `position`. Reads its tracking as well.
   */
  private chunk(fd: number, size: number): boolean {
    const { header, position } = this
    return this.isWhole(fd, size) && this.track(fd, position + chunkHeaderBytes + header.bloomSize)
  }

  private isWhole(fd: number, size: number): boolean {
    const { header, position } = this
    if (position + chunkHeaderBytes > size || !this.load(fd, position, chunkHeaderBytes))
      return false
    if (!header.read(this.window, position - this.windowAt)) return false
    if (header.firstOffset !== this.next || position + header.size() > size) return false
    const dataAt = position + chunkHeaderBytes + header.bloomSize
    // A snapshot replaces all that was read before it, so it is always tested.
    if (this.verify || header.type === ChunkType.trackingSnapshot) {
      if (!this.load(fd, position, header.size())) return false
      const at = dataAt - this.windowAt
      const dataTo = at + header.dataSize
      if (checksum(this.window.subarray(at, dataTo)) !== header.crc) return false
      const trailer = this.window.subarray(dataTo, dataTo + header.trailerSize)
      if (trailer.length > 0 && !isTrailerWhole(trailer)) return false
    }
    return true
  }

  private track(fd: number, dataAt: number): boolean {
    const { header } = this
    if (header.type !== ChunkType.user) {
      if (!this.load(fd, dataAt, header.dataSize)) return false
      const at = dataAt - this.windowAt + 4
      const size = header.dataSize - 4
      if (header.type === ChunkType.trackingSnapshot) this.tracking.restore(this.window, at, size)
      else this.tracking.apply(this.window, at, size, header.firstOffset)
    } else if (header.trailerSize > 0) {
      const trailerAt = dataAt + header.dataSize
      if (!this.load(fd, trailerAt, header.trailerSize)) return false
      const at = trailerAt - this.windowAt
      this.tracking.apply(this.window, at, header.trailerSize, header.firstOffset)
    }
    return true
  }

  private pass(): void {
    const { header } = this
    if (this.verify) {
      const at = (this.chunks - this.skippedChunks) * indexRecordBytes
      if (at === this.index.length) this.index = Buffer.concat([this.index], 2 * at)
      writeIndexRecord(this.index, at, header, this.position)
    }
    if (header.type === ChunkType.user) this.lastChunk = header.firstOffset
    this.lastTimestamp = header.timestamp
    this.isCopied = header.isCopied
    this.next += header.records
    this.position += header.size()
    this.chunks++
  }

  /** Has bytes [at, at + size) of the file in the window. False if the file ends before. */
  private load(fd: number, at: number, size: number): boolean {
    if (at >= this.windowAt && at + size <= this.windowAt + this.windowSize) return true
    if (size > this.window.length) this.window = Buffer.allocUnsafeSlow(size)
    this.windowAt = at
    // Without `verify` only the headers of chunks are needed, so small reads are enough.
    const wanted = this.verify ? this.window.length : Math.max(size, 4096)
    this.windowSize = this.disk.read(fd, this.window, 0, wanted, at)
    return this.windowSize >= size
  }

  writeIndex(isDistrusted = false): void {
    const { chunks, skippedChunks } = this
    const records = this.index.subarray(0, (chunks - skippedChunks) * indexRecordBytes)
    const from = skippedChunks === 0 ? 0 : indexPosition(skippedChunks)
    const bytes = from === 0 ? Buffer.concat([fileHeader(indexMagic), records]) : records
    const fd = this.disk.open(indexPath(this.folder, this.base), true)
    try {
      const have = Buffer.alloc(bytes.length)
      const got = isDistrusted ? 0 : this.disk.read(fd, have, 0, have.length, from)
      let same = have.equals(bytes) ? got : 0
      while (same < got && have[same] === bytes[same]) same++
      if (same === bytes.length && this.disk.size(fd) === from + same) return
      this.disk.truncate(fd, from + same)
      this.disk.write(fd, bytes.subarray(same), bytes.length - same, from + same)
      this.disk.sync(fd)
    } finally {
      this.disk.close(fd)
    }
  }
}
