// The files of one shard's write-ahead log. They are filled with zeros before they are used, and
// recycled when nothing in them is needed any more: a sync after overwriting a file is several
// times cheaper than one after growing it.

import { basename, dirname, join } from 'node:path'
import { createMappedMemory } from '../../../shared/bytes/mapped-memory.ts'
import type { Disk } from '../files/disk.ts'
import { placeMark } from '../files/disk.ts'
import { writeFileRange } from '../files/file-range.ts'
import { logMark } from '../files/layout.ts'
import type { LogEnd } from '../files/write-pause.ts'
import { BlockBuilder } from '../format/block-builder.ts'
import { blockAlign, paddedSize, walFileBytes, walFileName } from '../format/wal-format.ts'

/** A new file is extended by this much at a time. Recycled files have their full size already. */
const growthBytes: number = 4 * 1024 * 1024
/**
 * So many zeros are written at a time, which fits into an idle moment. Linux caches a file in pieces as large as its first
 * writes, and each later write or sync goes over a whole piece.
 */
const zerosBytes: number = 256 * 1024
/** Size at which a spare file is ready. A generation usually needs no more. */
const preparedBytes: number = walFileBytes / 2 + growthBytes
/**
 * No spare file is prepared before the current file holds this much, since a log that is hardly
 * used does not need one.
 */
const usedBytes: number = 1024 * 1024
/** Retired files that are kept for reuse; more are removed. */
const sparesMax = 3

export const sparePrefix = 'spare-'

/** Where the log continues after recovery. */
export interface WalStart {
  /** Higher than the number of any file that there is or was. */
  readonly file: number
  readonly sequence: number
  /** Sequence of the oldest block that recovery has read; `sequence` if there was none. */
  readonly first: number
  readonly generation: number
  /** Files that recovery has read, oldest first: all belong to earlier generations. */
  readonly oldFiles: readonly number[]
  readonly spares: readonly string[]
  /** Whether a backup is reading the files. Retired ones are then removed, and not overwritten. */
  readonly isBackedUp?: () => boolean
  /** In a cluster, renaming a spare file makes all nodes sync. So a log takes one only when it is busy. */
  readonly isReplicated?: boolean
  /** Whether the disk has no room for spare files now. */
  readonly staysSmall?: (() => boolean) | undefined
}

/** Whether the log in `folder` (see walFolder) was ever written. */
export function hasBegun(disk: Disk, folder: string): boolean {
  const mark = logMark(dirname(folder))
  try {
    return disk.list(dirname(mark)).includes(basename(mark))
  } catch {
    return false
  }
}

interface WalFile {
  readonly number: number
  readonly generation: number
  /** Sequence of its first block. */
  readonly first: number
}

export class WalFiles {
  generation: number
  private readonly disk: Disk
  private readonly folder: string
  private readonly files: WalFile[]
  /** An empty block. It is written only for the sake of its header (see `say`). */
  private readonly note: BlockBuilder
  /**
   * Sequence number of the oldest block that is still needed. `firstSynced` is what the header of
   * the last synced block says it is.
   */
  private first: number
  private firstSynced: number
  private readonly spares: string[]
  private readonly isBackedUp: (() => boolean) | undefined
  private readonly isReplicated: boolean
  private readonly staysSmall: () => boolean
  private readonly zeros: Buffer
  private number: number
  private sequence: number
  /** All blocks with a lower sequence number than this are synced. */
  private durable: number
  /** How many sequence numbers before the next block are unused, because a write has failed. */
  private skip: number
  private fd: number
  private at: number
  private size: number
  private unsynced: boolean
  /** The spare file that is being filled with zeros, or -1. */
  private spareFd: number
  private spareSize: number
  /** The current file holds synced blocks. */
  private holdsSynced: boolean
  /**
   * The file that says that this log was once written is on disk. It lets the next start tell a
   * lost log from a new one.
   */
  private marked: boolean

  constructor(disk: Disk, folder: string, salt: number, start: WalStart) {
    const { first } = start
    this.disk = disk
    this.folder = folder
    this.generation = start.generation
    const generation = start.generation - 1
    this.files = start.oldFiles.map((number) => ({ number, generation, first }))
    this.note = new BlockBuilder(salt, blockAlign)
    this.first = first
    this.firstSynced = first
    this.spares = [...start.spares]
    this.isBackedUp = start.isBackedUp
    this.isReplicated = start.isReplicated === true
    this.staysSmall = start.staysSmall ?? (() => false)
    this.zeros = Buffer.from(createMappedMemory(zerosBytes), 0, zerosBytes)
    this.number = start.file - 1
    this.sequence = start.sequence
    this.durable = start.sequence
    this.skip = 0
    this.fd = -1
    this.at = 0
    this.size = 0
    this.unsynced = false
    this.spareFd = -1
    this.spareSize = 0
    this.holdsSynced = false
    this.marked = hasBegun(disk, folder)
  }

  /**
   * Writes the block, which is durable after the next `sync`. Throws on disk errors: then call
   * `fail`.
   */
  append(block: BlockBuilder): void {
    const size = paddedSize(block.at * 4)
    if (this.fd < 0 || this.at + size > walFileBytes) this.next()
    // Write a sector of zeros behind the block. A recycled file may hold the middle of an old block
    // there, and the end of the log would look like a torn write.
    const end = Math.min(this.at + size + blockAlign, walFileBytes)
    this.grow(end)
    block.finish({
      file: this.number,
      sequence: this.sequence,
      generation: this.generation,
      skipped: this.skip,
      synced: this.durable,
      first: this.first,
    })
    this.unsynced = true
    this.disk.write(this.fd, block.bytes, end - this.at, this.at)
    this.at += size
    this.sequence++
    this.skip = 0
  }

  /** Syncs all appended blocks. Throws on disk errors: then call `fail`. */
  sync(): void {
    if (!this.unsynced) return
    this.disk.sync(this.fd)
    this.unsynced = false
    this.durable = this.sequence
    this.firstSynced = this.first
    const isFirst = !this.holdsSynced
    this.holdsSynced = true
    // Not before the first sync: if there were a mark but no log, the next start would report a
    // loss that never happened. If this fails, the next sync tries again.
    if (this.marked && !isFirst) return
    const mark = logMark(dirname(this.folder))
    this.marked ||= placeMark(this.disk, mark)
    if (this.marked) writeFileRange(this.disk, mark, [0, this.number])
  }

  /**
   * Forgets the files that somebody has removed, and returns their paths. Further blocks go to a new file, since one
   * without a name would not be there at the next start. All appended blocks must be synced.
   */
  dropMissing(): string[] {
    const { disk, files, folder } = this
    disk.makeFolder(folder)
    const names = new Set(disk.list(folder))
    const missing = files.filter(({ number }) => !names.has(walFileName(number)))
    for (const file of missing) files.splice(files.indexOf(file), 1)
    if (missing.some(({ number }) => number === this.number)) this.leave()
    return missing.map(({ number }) => join(folder, walFileName(number)))
  }

  /** Starts a new generation, which begins in a new file. All appended blocks must be synced. */
  roll(generation: number): void {
    if (generation <= this.generation) return
    this.leave()
    this.generation = generation
  }

  /**
   * To be called after a failed write or sync. What was written may or may not be on disk, and a
   * later sync could report success without having written it. So this file is never written again,
   * and the caller must append again whatever was not synced.
   */
  fail(): void {
    this.unsynced = false
    // The failed block may have reached the disk, so its sequence number is not used again.
    this.sequence++
    this.skip = this.sequence - this.durable
    const open = this.fd >= 0
    this.leave()
    if (open && !this.holdsSynced) this.removeLast()
  }

  /**
   * Removes the last file, in which nothing was synced. Otherwise each attempt to write to a
   * failing disk would leave one more file.
   */
  private removeLast(): void {
    const last = this.files[this.files.length - 1]
    if (last?.number !== this.number) return
    try {
      this.disk.remove(join(this.folder, walFileName(last.number)))
      this.files.pop()
    } catch {
      // The file stays until its generation is retired.
    }
  }

  end(): LogEnd {
    return { file: this.fd < 0 ? 0 : this.number, bytes: this.at }
  }

  /** The files of generations up to `generation`, oldest first. */
  filesUpTo(generation: number): number[] {
    return this.files.filter((file) => file.generation <= generation).map(({ number }) => number)
  }

  /**
   * Fills a part of a spare file with zeros, for the next generation. Called when the log is idle,
   * so that a new log soon overwrites files instead of growing them. True if it did something.
   */
  prepare(): boolean {
    if (this.spares.length > 0 || this.at < usedBytes || this.staysSmall()) return false
    try {
      this.zeroSpare()
      return true
    } catch {
      // This does no harm: a file that is too short grows when it is written.
      this.stopPreparing()
      return false
    }
  }

  private zeroSpare(): void {
    if (this.spareFd < 0) {
      this.spareFd = this.disk.open(this.sparePath(0), true)
      this.spareSize = this.disk.size(this.spareFd)
    }
    this.disk.write(this.spareFd, this.zeros, zerosBytes, this.spareSize)
    this.spareSize += zerosBytes
    if (this.spareSize % growthBytes === 0) this.disk.sync(this.spareFd)
    if (this.spareSize >= preparedBytes) this.stopPreparing()
  }

  private sparePath(number: number): string {
    return join(this.folder, `${sparePrefix}${walFileName(number)}`)
  }

  private stopPreparing(): void {
    const { spareFd } = this
    this.spareFd = -1
    if (spareFd < 0) return
    this.spares.push(this.sparePath(0))
    this.disk.close(spareFd)
  }

  /** If space is short, gives back the spare files, and the unused end of a file that was recycled. */
  shrink(): void {
    if (!this.staysSmall()) return
    try {
      this.stopPreparing()
      for (let spare = this.spares.pop(); spare !== undefined; spare = this.spares.pop())
        this.disk.remove(spare)
      const needed = Math.ceil((this.at + blockAlign) / growthBytes) * growthBytes
      if (this.fd < 0 || this.size <= needed) return
      this.size = needed
      this.disk.truncate(this.fd, needed)
    } catch {
      // That only costs space, until the file is retired or the next start finds it.
    }
  }

  /** The number of files of earlier generations. */
  oldFiles(): number {
    let count = 0
    while (count < this.files.length && this.isOld(this.files[count])) count++
    return count
  }

  /**
   * Keeps the files of generations up to `generation` for reuse, or removes them, as nothing in
   * them is needed any more. Throws on disk errors: then it is to be called again.
   */
  recycle(generation: number): void {
    const kept = this.files.find((file) => file.generation > generation)
    this.first = kept?.first ?? this.sequence
    // Log first which blocks are still needed. After a crash, recovery would otherwise report the
    // removed files as missing.
    if (this.first !== this.firstSynced) this.say()
    for (let file = this.files[0]; file !== undefined; file = this.files[0]) {
      if (file.generation > generation || (file.number === this.number && this.fd >= 0)) return
      const path = join(this.folder, walFileName(file.number))
      if (this.spares.length < sparesMax && this.isBackedUp?.() !== true && !this.staysSmall()) {
        const spare = this.sparePath(file.number)
        this.disk.rename(path, spare)
        this.spares.push(spare)
      } else this.disk.remove(path)
      this.files.shift()
    }
  }

  /** Writes and syncs a block that holds nothing but its header. */
  private say(): void {
    try {
      this.append(this.note)
      this.sync()
    } catch (error) {
      this.fail()
      throw error
    }
  }

  private isOld(file: WalFile | undefined): boolean {
    return file !== undefined && file.generation < this.generation
  }

  private next(): void {
    this.sync()
    this.leave()
    const number = this.number + 1
    const path = join(this.folder, walFileName(number))
    this.number = number
    this.holdsSynced = false
    const spare = this.isReplicated && this.at < usedBytes ? undefined : this.spares.shift()
    if (spare !== undefined) this.disk.rename(spare, path)
    this.fd = this.disk.open(path, true)
    this.files.push({ number, generation: this.generation, first: this.sequence })
    this.disk.syncFolder(this.folder)
    this.size = this.disk.size(this.fd)
    this.at = 0
  }

  private leave(): void {
    const { fd } = this
    this.fd = -1
    if (fd >= 0) this.disk.close(fd)
  }

  private grow(end: number): void {
    while (this.size < end) {
      const size = Math.min(growthBytes, walFileBytes - this.size)
      this.unsynced = true
      for (let done = 0; done < size; done += zerosBytes)
        this.disk.write(this.fd, this.zeros, Math.min(zerosBytes, size - done), this.size + done)
      this.size += size
    }
  }
}
