// Writes the log of one stream: appends chunks of messages to its last segment, begins a new
// segment when that one is full, and deletes the oldest ones beyond the limits of the stream. What
// was written counts only when it is committed. After an error the writer returns to the state of
// the last commit, also if it has begun new segments since.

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
  segmentMagic,
} from '../../../shared/stream/chunk.ts'
import type { StreamSettings } from '../../model/log/stream-log.ts'
import type { Disk } from '../files/disk.ts'
import { syncAll } from '../files/disk.ts'
import { checksum } from '../format/checksum.ts'
import {
  fileHeader,
  indexPath,
  indexRecordsOf,
  lastTimestampOf,
  removeSegment,
  segmentBases,
  segmentPath,
  writeIndexRecord,
} from './stream-files.ts'
import type { StreamSegment, StreamState } from './stream-scan.ts'
import { completeIndex, scanStream } from './stream-scan.ts'
import type { StreamTracking } from './stream-tracking.ts'

/** The shard commits nothing while segments are removed. */
export const removalsPerStep = 2

/**
 * Maximum number of chunks in a segment, as in RabbitMQ. A larger index would be slow to search.
 */
const segmentChunksMax = 256_000

/**
 * The file of a segment is extended with zeros ahead of what is written, by as much as it holds
 * already, within these bounds. A sync after overwriting zeros takes a fraction of the time of one
 * after growing the file.
 */
const growthBytesMin: number = 16 * 1024
const growthBytesMax: number = 1024 * 1024
/** No zeros are added behind a chunk that is larger than this: its sync takes long anyway. */
const overwrittenBytesMax: number = 64 * 1024
const zeros: Buffer = Buffer.alloc(64 * 1024)

/**
 * Recovery reads what follows the last snapshot of tracking. One is written after so many bytes, but since it
 * costs a sync, a busy stream waits for `snapshotPauseMs` or for `snapshotDistanceMax`.
 */
const snapshotDistanceMin: number = 1024 * 1024
const snapshotDistanceMax: number = 64 * 1024 * 1024
const snapshotPauseMs = 1000
/** A stream with very many stored offsets has large snapshots. They get at most this share of its bytes. */
const snapshotShareMax = 0.02

const gapMax = 0xffff_ffff

/** The state at the last commit, to which `fail` returns. */
interface Durable {
  base: number
  position: number
  next: number
  lastChunk: number
  chunks: number
}

export class StreamWriter {
  readonly folder: string
  settings: StreamSettings
  readonly tracking: StreamTracking
  /** Oldest first; the last one is being written. */
  readonly segments: StreamSegment[]
  next: number
  private readonly disk: Disk
  private readonly header: ChunkHeader
  private readonly records: Buffer
  private readonly durable: Durable
  private base: number
  private position: number
  private lastChunk: number
  private lastTimestamp: number
  /** The clock when `advance` last moved `lastTimestamp` on although the clock was behind it. */
  private advancedAt: number
  /** The last messages were copied. Tracking gets their time then, so that it is not later than the next ones. */
  private isCopied: boolean
  /** The segments before this offset hold no messages. */
  private emptyBefore = 0
  private chunks: number
  private fd: number
  /** Size of the segment's file, with the zeros at its end. */
  private allocated: number
  private indexFd: number
  private unsynced: boolean
  /** The files may hold something of a commit that has failed. */
  private hasLeftovers: boolean
  /** The disk was too full for recovery to complete the index, or a failed sync may have lost a part of it. */
  private isIndexShort: boolean
  private isFolderSynced: boolean
  /** The last segment was removed under the writer, so the next message begins a new one. */
  private isLastMissing = false
  private isSnapshotWanted = false
  /** The size of the segments from the base `from` up to the one before `to`. */
  private closed = { from: -1, to: -1, bytes: 0 }
  private readonly beforeRemoval: (first: number, last: number) => void
  private lastSnapshot: { position: number; readonly size: number; readonly time: number }

  /** Continues the log in `folder`, or begins one there. `beforeRemoval` is told which segments will be left. */
  constructor(
    disk: Disk,
    folder: string,
    settings: StreamSettings,
    beforeRemoval: (first: number, last: number) => void = () => {},
  ) {
    this.beforeRemoval = beforeRemoval
    disk.makeFolder(folder)
    const state: StreamState = scanStream(disk, folder, false)
    const end = state.end.base < 0 ? emptyEnd(settings.initialOffset) : state.end
    this.disk = disk
    this.folder = folder
    this.settings = settings
    this.tracking = state.tracking
    this.segments = state.segments
    this.header = new ChunkHeader()
    this.records = Buffer.alloc(indexRecordBytes)
    this.base = end.base
    this.position = end.position
    this.next = end.next
    this.lastChunk = end.lastChunk
    this.lastTimestamp = state.lastTimestamp
    this.advancedAt = -2
    this.isCopied = state.isCopied
    this.chunks = end.base < 0 ? 0 : indexRecordsOf(disk, folder, end.base)
    this.isIndexShort = this.chunks < state.chunks
    this.fd = -1
    this.allocated = 0
    this.indexFd = -1
    this.unsynced = false
    this.hasLeftovers = false
    this.isFolderSynced = true
    this.lastSnapshot = { position: state.snapshotAt, size: 0, time: 0 }
    this.durable = { ...end, chunks: this.chunks }
  }

  /** Offset of the oldest message, or of the next one if the stream is empty. */
  first(): number {
    return this.segments[0]?.base ?? this.next
  }

  /** How far the log is committed. */
  end(): StreamEnd {
    const { base, position, next, lastChunk } = this.durable
    return { base, position, next, lastChunk }
  }

  /** The size of what is committed. */
  bytes(): number {
    const { base: to, position } = this.durable
    const from = this.first()
    if (this.closed.from !== from || this.closed.to !== to) {
      const bytes = this.segments.reduce((sum, { base, size }) => sum + (base < to ? size : 0), 0)
      this.closed = { from, to, bytes }
    }
    return this.closed.bytes + position
  }

  /** The format has no record for this, so the next commit begins with a snapshot that lacks the name. */
  removeOffset(name: string): void {
    this.tracking.offsets.delete(name)
    this.isSnapshotWanted = true
  }

  /** Opens or creates the files of the last segment. Appending does so too, if it is not done yet. */
  prepare(): void {
    if (this.hasLeftovers) this.removeLeftovers()
    if (this.base < 0) this.isIndexShort = false
    if (this.isIndexShort) this.mendIndex()
    if (this.base < 0) this.openSegment(this.next)
    else if (this.fd < 0) this.openFiles()
  }

  /**
   * Appends a chunk whose data is `bytes[dataAt, dataAt + dataSize)`. Right before the data are
   * `bloomSize` bytes of filter, and before these there must be room for the header. Behind the
   * data are `trailerSize` bytes of trailer. See ChunkHeader for `isCopied`.
   */
  append(
    bytes: Buffer,
    dataAt: number,
    dataSize: number,
    entries: number,
    records: number,
    bloomSize: number,
    trailerSize: number,
    now: number,
    isCopied = false,
  ): void {
    this.isCopied = isCopied
    if (isCopied) this.lastTimestamp = now
    this.write(
      ChunkType.user,
      bytes,
      dataAt,
      dataSize,
      entries,
      records,
      bloomSize,
      trailerSize,
      now,
    )
    this.lastChunk = this.next
    this.next += records
  }

  /** Leaves the offsets before that of a copied chunk unused. A stream without messages begins there. */
  skipTo(offset: number, time: number): void {
    if (offset <= this.next) return
    this.isCopied = true
    this.lastTimestamp = time
    while (this.next < offset) {
      const gap = Math.min(offset - this.next, gapMax)
      this.writeTracking(ChunkType.trackingDelta, Buffer.alloc(0), time, gap)
      this.next += gap
    }
    if (this.lastChunk >= 0) return
    this.roll(time)
    this.emptyBefore = offset
  }

  /** Appends a chunk with changes of tracking (see StreamTracking). */
  appendTracking(changes: Buffer, now: number): void {
    this.writeTracking(ChunkType.trackingDelta, changes, now)
  }

  /**
   * Writes the snapshots of tracking that are due. To be called after `prepare` and before anything is appended in a
   * commit, when all earlier chunks are synced.
   */
  static snapshotWhereDue(disk: Disk, writers: readonly StreamWriter[], now: number): void {
    const due = writers.filter((writer) => writer.isSnapshotWanted || writer.isSnapshotDue(now))
    StreamWriter.syncIndexes(disk, due)
    for (const writer of due) {
      const { position } = writer
      const snapshot = writer.tracking.completeSnapshot()
      writer.writeTracking(ChunkType.trackingSnapshot, snapshot, now)
      writer.lastSnapshot = { position, size: snapshot.length, time: now }
      writer.isSnapshotWanted = false
    }
  }

  /** The system reports a failed sync only once, so the records of earlier commits are then written again. */
  private static syncIndexes(disk: Disk, writers: readonly StreamWriter[]): void {
    try {
      syncAll(
        disk,
        writers.map(({ indexFd }) => indexFd),
      )
    } catch (error) {
      for (const writer of writers) writer.isIndexShort = true
      throw error
    }
  }

  private isSnapshotDue(now: number): boolean {
    const { position, lastSnapshot: last } = this
    const isRecent = Math.abs(now - last.time) < snapshotPauseMs
    const distance = isRecent ? snapshotDistanceMax : snapshotDistanceMin
    return position - last.position >= Math.max(distance, last.size / snapshotShareMax)
  }

  /** Syncs everything that was appended to these streams. */
  static syncTogether(disk: Disk, writers: readonly StreamWriter[]): void {
    const segments = writers.filter((writer) => writer.unsynced).map(({ fd }) => fd)
    syncAll(disk, segments)
    for (const writer of writers) writer.unsynced = false
  }

  sync(): void {
    StreamWriter.syncTogether(this.disk, [this])
  }

  /**
   * Makes what is synced a part of the log for good. This never throws, and is apart from `sync`
   * because a commit is repeated as a whole if the sync of any of its streams fails.
   */
  commit(now: number): void {
    const { durable } = this
    const lastBase = durable.base
    durable.base = this.base
    durable.position = this.position
    durable.next = this.next
    durable.lastChunk = this.lastChunk
    durable.chunks = this.chunks
    this.tracking.commit()
    // Not before the new segment is committed: until then, only the old one says where the log ends.
    // The size is taken as it was when that segment began, so the size of its first chunks does not matter.
    if (lastBase === this.base) return
    const begun = this.segments.filter(({ base }) => base > lastBase).length
    this.retain(now, this.position - fileHeaderBytes, begun + removalsPerStep)
  }

  /**
   * To be called after a failed write or sync. Whatever was appended since the last `commit` must
   * then be appended again.
   */
  fail(): void {
    this.close()
    const { base, position, next, lastChunk, chunks } = this.durable
    while (this.segments.length > 0 && (this.segments.at(-1)?.base ?? 0) > base) this.segments.pop()
    this.base = base
    this.position = position
    this.next = next
    this.lastChunk = lastChunk
    this.chunks = chunks
    this.unsynced = false
    this.hasLeftovers = true
    this.tracking.rollBack()
    const segment = this.segments.at(-1)
    if (segment !== undefined) segment.size = position
  }

  /**
   * Deletes up to `countMax` of the oldest segments while the stream is beyond its limits, but never the last one. True
   * if any was deleted. The newest `uncountedBytes` do not count towards the limit of size.
   */
  retain(now: number, uncountedBytes = 0, countMax: number = this.segments.length): boolean {
    const before = this.segments.length
    try {
      this.removeOldSegments(now, uncountedBytes, Math.max(1, before - countMax))
    } catch {
      // Segments that the disk refuses to delete are tried again later.
    }
    return this.segments.length < before
  }

  private removeOldSegments(now: number, uncountedBytes: number, keptMin: number): void {
    const { bytesMax, ageMaxMs } = this.settings
    if (ageMaxMs !== undefined) this.ageFromNow(now)
    let total = -uncountedBytes
    for (const { size } of this.segments) total += size
    while (this.segments.length > keptMin) {
      const segment = this.segments[0] as StreamSegment
      const isDue = segment.base < this.emptyBefore || (bytesMax !== undefined && total > bytesMax)
      if (!isDue && (ageMaxMs === undefined || this.ageOf(segment, now) <= ageMaxMs)) break
      this.beforeRemoval((this.segments[1] as StreamSegment).base, this.durable.base)
      removeSegment(this.disk, this.folder, segment.base)
      total -= segment.size
      this.segments.shift()
    }
  }

  /** Syncs and closes the files, which `prepare` opens again. Throws on disk errors. */
  releaseFiles(): void {
    this.sync()
    // The system may forget a failed write of a file that nobody has open, and the next snapshot relies on the index.
    if (this.indexFd >= 0) StreamWriter.syncIndexes(this.disk, [this])
    this.close()
  }

  /** Somebody has removed this segment. What is written to a file without a name would be lost too. */
  onMissing(base: number): void {
    if (base !== this.base) return
    this.close()
    this.disk.makeFolder(this.folder)
    this.isLastMissing = true
  }

  /** Deletes all files of the stream. */
  remove(): void {
    this.close()
    this.disk.removeFolder(this.folder)
  }

  /**
   * If the clock was set back, segments may have a time in the future, and would be kept too long.
   * Their age counts from now.
   */
  private ageFromNow(now: number): void {
    for (let i = this.segments.length - 1; i >= 0; i--) {
      const segment = this.segments[i] as StreamSegment
      if (this.ageOf(segment, now) >= 0) return
      segment.lastTimestamp = now
    }
  }

  private ageOf(segment: StreamSegment, now: number): number {
    if (segment.lastTimestamp < 0) {
      segment.lastTimestamp = lastTimestampOf(this.disk, this.folder, segment.base)
    }
    return now - segment.lastTimestamp
  }

  private write(
    type: number,
    bytes: Buffer,
    dataAt: number,
    dataSize: number,
    entries: number,
    records: number,
    bloomSize: number,
    trailerSize: number,
    now: number,
  ): void {
    const size = chunkHeaderBytes + bloomSize + dataSize + trailerSize
    this.makeRoom(size, type, now)
    const { header } = this
    if (!this.isCopied) this.advance(now)
    header.isCopied = this.isCopied
    header.type = type
    header.entries = entries
    header.records = records
    header.timestamp = this.lastTimestamp
    header.firstOffset = this.next
    header.crc = checksum(bytes.subarray(dataAt, dataAt + dataSize))
    header.dataSize = dataSize
    header.trailerSize = trailerSize
    header.bloomSize = bloomSize
    const at = dataAt - bloomSize - chunkHeaderBytes
    header.write(bytes, at)
    writeIndexRecord(this.records, 0, header, this.position)
    this.unsynced = true
    this.disk.write(this.fd, bytes.subarray(at, at + size), size, this.position)
    if (this.position + size > this.allocated) this.grow(size)
    this.disk.write(this.indexFd, this.records, indexRecordBytes, indexPosition(this.chunks))
    this.position += size
    this.chunks++
    const segment = this.segments.at(-1)
    if (segment === undefined) return
    segment.size = this.position
    segment.lastTimestamp = this.lastTimestamp
  }

  /**
   * Timestamps never go back within a log, so that it can be searched by them. If the clock was set
   * back, they go on slowly until it has caught up. They can't stand still meanwhile, because
   * recovery tells commits apart by them.
   */
  private advance(now: number): void {
    if (now >= this.lastTimestamp) this.lastTimestamp = now
    else if (Math.abs(now - this.advancedAt) >= 2) {
      this.lastTimestamp++
      this.advancedAt = now
    }
  }

  private makeRoom(size: number, type: number, now: number): void {
    this.prepare()
    const full =
      this.isLastMissing ||
      this.position + size > this.settings.segmentBytesMax ||
      this.chunks >= segmentChunksMax
    if (full && type === ChunkType.user && this.next !== this.base) this.roll(now)
    // Recovery goes on with any segment that has a chunk, so its name must be durable before that.
    if (!this.isFolderSynced && !this.disk.keepsOrder) this.disk.syncFolder(this.folder)
    this.isFolderSynced = true
  }

  /** Extends the file with zeros, after a chunk of `size` bytes was written beyond its end. */
  private grow(size: number): void {
    const end = this.position + size
    this.allocated = end
    if (size > overwrittenBytesMax) return
    const more = Math.min(growthBytesMax, Math.max(growthBytesMin, end))
    const upTo = Math.min(end + more, this.settings.segmentBytesMax)
    try {
      for (let at = end; at < upTo; at = this.allocated) {
        const some = Math.min(zeros.length, upTo - at)
        this.disk.write(this.fd, zeros, some, at)
        this.allocated = at + some
      }
    } catch {
      // This does no harm, as the chunk itself is written. On a disk that is nearly full, the file
      // grows chunk by chunk.
    }
  }

  private roll(now: number): void {
    // Only the last segment may have zeros at its end.
    if (this.allocated > this.position) this.disk.truncate(this.fd, this.position)
    if (!this.disk.keepsOrder) {
      this.disk.sync(this.fd)
      StreamWriter.syncIndexes(this.disk, [this])
    }
    this.close()
    this.openSegment(this.next)
    const snapshot = this.tracking.snapshot(this.first())
    if (snapshot.length > 0) this.writeTracking(ChunkType.trackingSnapshot, snapshot, now)
  }

  private writeTracking(type: number, content: Buffer, now: number, gap = 0): void {
    const bytes = Buffer.alloc(chunkHeaderBytes + 4 + content.length)
    bytes.writeUInt32BE(content.length, chunkHeaderBytes)
    content.copy(bytes, chunkHeaderBytes + 4)
    this.write(type, bytes, chunkHeaderBytes, content.length + 4, 1, gap, 0, 0, now)
  }

  private openSegment(base: number): void {
    const { disk, folder } = this
    // If the process has crashed while it removed a segment of this name, its index may be left.
    removeSegment(disk, folder, base)
    this.fd = disk.open(segmentPath(folder, base), true)
    this.indexFd = disk.open(indexPath(folder, base), true)
    disk.write(this.fd, fileHeader(segmentMagic), fileHeaderBytes, 0)
    disk.write(this.indexFd, fileHeader(indexMagic), fileHeaderBytes, 0)
    this.isFolderSynced = false
    this.isLastMissing = false
    this.unsynced = true
    this.base = base
    this.position = fileHeaderBytes
    this.allocated = fileHeaderBytes
    this.chunks = 0
    this.lastSnapshot.position = fileHeaderBytes
    this.segments.push({ base, size: fileHeaderBytes, lastTimestamp: this.lastTimestamp })
  }

  /** The newest go first, so that the log has no gap if the process crashes in between. */
  private removeLeftovers(): void {
    const { disk, folder } = this
    for (const base of segmentBases(disk, folder).reverse()) {
      if (base > this.base) removeSegment(disk, folder, base)
    }
    disk.syncFolder(folder)
    if (this.base >= 0) {
      this.openFiles()
      disk.truncate(this.fd, this.position)
      disk.truncate(this.indexFd, indexPosition(this.chunks))
      this.allocated = this.position
    }
    this.hasLeftovers = false
  }

  private mendIndex(): void {
    completeIndex(this.disk, this.folder, this.base)
    this.chunks = indexRecordsOf(this.disk, this.folder, this.base)
    this.durable.chunks = this.chunks
    this.isIndexShort = false
  }

  private openFiles(): void {
    const { disk, folder, base } = this
    this.fd = disk.open(segmentPath(folder, base), true)
    this.allocated = disk.size(this.fd)
    this.indexFd = disk.open(indexPath(folder, base), true)
  }

  close(): void {
    if (this.fd >= 0) this.disk.close(this.fd)
    if (this.indexFd >= 0) this.disk.close(this.indexFd)
    this.fd = -1
    this.indexFd = -1
  }
}
