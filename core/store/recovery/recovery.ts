// Reads the write-ahead log at a start, from its first file to its last, and replays it. This is
// what it can find (test/core/store/recovery/recovery.long.test.ts damages files for each row):
//
//   what is found                            what it means                what is done
//   zeros, or a block from before the file   the log ends here            nothing
//     was recycled
//   a broken or missing block, and no block  a torn write: the last       the rest is cut off,
//     that was written after its sync          commit was not finished      copied aside, reported
//   a broken block that was synced           damage                       skipped, copied aside,
//                                                                           reported
//   a missing block that was synced          a block or a file is lost    reported
//   a first block that is younger than the   the oldest file is lost      reported
//     oldest one that is still needed
//   a mark that names a later file           the newest file is lost      reported
//   no file, though there was a log          all of it is lost            reported
//   a file that ends within a block          the block is broken          as for a broken block
//   messages of a queue that doesn't exist   the queue was deleted, but   dropped, reported
//                                              not yet in the log
//   other records of a queue without         the queue was just declared  nothing
//     messages
//   no segment, though the log needs it      the segment is lost          reported (shard-store.ts)
//
// Each block says how far the log was synced when it was written, which tells a torn write from
// damage. If a commit of several blocks was torn in its middle, the blocks behind the gap are cut
// off even if they are whole. They may say that a message has left a queue, while the lost block
// had put it into another one: the message would be gone from both.

import { dirname, join } from 'node:path'
import type { Disk } from '../files/disk.ts'
import { isNoSpace } from '../files/disk.ts'
import { readFileRange } from '../files/file-range.ts'
import { logMark } from '../files/layout.ts'
import { BlockReader } from '../format/block-reader.ts'
import {
  blockAlign,
  blockBytesMax,
  walFileBytes,
  walFileName,
  walFileNumber,
} from '../format/wal-format.ts'
import { hasBegun } from '../wal/wal-files.ts'
import type { Replay } from './replay.ts'

/** Something that could not be read. */
export interface Damage {
  readonly kind: 'torn tail' | 'damaged' | 'missing' | 'gone' | 'last gone'
  readonly file: string
  /**
   * Where the damage begins in the file. `size` is its number of bytes; for 'missing' the number of
   * blocks, and for a file that is gone 0.
   */
  readonly offset: number
  readonly size: number
  /**
   * The file to which the unreadable bytes were copied; undefined if there were none, or no room.
   */
  readonly savedAs: string | undefined
}

export interface WalEnd {
  /** The next free numbers: `file`, `sequence` and `generation` are higher than any in the log. */
  readonly file: number
  readonly sequence: number
  readonly generation: number
  /** Sequence number of the oldest block in the log; `sequence` if the log is empty. */
  readonly first: number
  /** The oldest generation in the log; `generation` if the log is empty. */
  readonly firstGeneration: number
  readonly damage: readonly Damage[]
}

export interface WalListing {
  /** Numbers of the log's files in order. */
  readonly files: readonly number[]
  /** Names of recycled files that wait for use. */
  readonly spares: readonly string[]
  /** The highest number that any of them had. */
  readonly last: number
}

const sparePattern = /^spare-(\d{10}\.wal)$/

/** What is in the folder of a log. */
export function listWal(disk: Disk, folder: string): WalListing {
  const files: number[] = []
  const spares: string[] = []
  let last = 0
  for (const name of disk.list(folder)) {
    const spare = sparePattern.exec(name)
    const number = walFileNumber(spare?.[1] ?? name)
    if (number === undefined) continue
    last = Math.max(last, number)
    if (spare === null) files.push(number)
    else spares.push(join(folder, name))
  }
  files.sort((a, b) => a - b)
  return { files, spares, last }
}

export interface RecoveryPlace {
  readonly disk: Disk
  readonly folder: string
  readonly salt: number
  /**
   * Folder to which unreadable parts are copied. An offline check has none: it only reports them
   * and changes nothing.
   */
  readonly aside: string | undefined
}

/** A copy of a part of a file. The original is overwritten in memory when the next file is read. */
interface Piece {
  readonly file: number
  readonly at: number
  readonly bytes: Buffer
  /** The block in these bytes; undefined if they are no valid block. */
  readonly block: BlockReader | undefined
}

export class WalRecovery {
  private readonly place: RecoveryPlace
  private readonly replay: Replay
  private readonly damage: Damage[]
  private memory: Buffer
  /** Sequence number that the next block should have; undefined before the first block. */
  private next: number | undefined
  private generation: number
  private firstSequence: number
  private firstGeneration: number
  /** Sequence number of the oldest block that is still needed, according to the last block read. */
  private needed: number
  /**
   * Everything since the first broken or missing block, while it is not known whether that block
   * was ever synced. If a later block says that it was, this is damage, and the valid blocks in
   * here are applied. Otherwise the last commit was torn, and all of this is cut off.
   */
  private doubtful: Piece[]

  constructor(place: RecoveryPlace, replay: Replay) {
    this.place = place
    this.replay = replay
    this.damage = []
    this.memory = Buffer.alloc(0)
    this.next = undefined
    this.generation = 0
    this.firstSequence = 0
    this.firstGeneration = Number.POSITIVE_INFINITY
    this.needed = 0
    this.doubtful = []
  }

  /** Reads and applies all files. Throws when a file that is there can't be read at all. */
  run(): WalEnd {
    const { disk, folder } = this.place
    const { files, last } = listWal(disk, folder)
    if (files.length === 0 && hasBegun(disk, folder)) this.note('gone', 1, 0, 0, undefined)
    const [, newest] = readFileRange(disk, logMark(dirname(folder))) ?? [0, 0]
    if (files.length > 0 && newest > last) this.note('last gone', newest, 0, 0, undefined)
    for (const file of files) this.readFile(file, file === files.at(-1))
    this.cut()
    if (this.firstSequence > this.needed) {
      this.note('missing', files[0] ?? 0, 0, this.firstSequence - this.needed, undefined)
    }
    const sequence = this.next ?? 1
    return {
      file: last + 1,
      sequence,
      generation: this.generation + 1,
      first: this.firstSequence === 0 ? sequence : this.firstSequence,
      firstGeneration: Math.min(this.firstGeneration, this.generation + 1),
      damage: this.damage,
    }
  }

  private readFile(file: number, last: boolean): void {
    const reader = this.load(file, last)
    let at = 0
    for (;;) {
      const state = reader.look(at)
      if (state === 'valid') {
        this.onBlock(reader, file)
        at = reader.following()
        continue
      }
      const next = reader.findValid(at)
      if (next < 0 && state === 'unused') return
      const end = next < 0 ? endOfBroken(reader, at) : next
      const bytes = copyOf(reader.bytes, at, end)
      this.doubtful.push({ file, at, bytes, block: undefined })
      if (next < 0) return
      at = next
    }
  }

  /**
   * Handles a valid block. It is applied at once, unless a block before it is missing that may
   * never have been synced: then it waits in `doubtful`.
   */
  private onBlock(reader: BlockReader, file: number): void {
    const from = reader.sequence() - reader.skipped()
    this.next ??= this.doubtful.length > 0 ? firstUnreadable(reader) : from
    if (from <= this.next) {
      // No block is missing. What was in doubt comes from a failed write, and was appended again
      // later.
      this.doubtful = []
    } else if (reader.synced() > this.next) {
      this.admitDamage(file, reader.at, from - this.next)
    } else {
      const bytes = copyOf(reader.bytes, reader.at, reader.following())
      const block = new BlockReader(bytes, bytes.length, file, this.place.salt)
      this.doubtful.push({ file, at: reader.at, bytes, block })
      return
    }
    this.apply(reader)
  }

  /**
   * The broken or missing blocks had been synced, so this is damage and not a torn write. Reports
   * it, and applies the valid blocks that waited in `doubtful`.
   */
  private admitDamage(file: number, at: number, missing: number): void {
    const pieces = this.doubtful
    this.doubtful = []
    let found = missing
    for (const { file: of, at: offset, bytes, block } of pieces) {
      if (block === undefined) {
        found = 0
        this.note('damaged', of, offset, bytes.length, this.save(of, offset, bytes))
      }
    }
    if (found > 0) this.note('missing', file, at, found - pieces.length, undefined)
    for (const { block } of pieces) if (block?.look(0) === 'valid') this.apply(block)
  }

  private apply(reader: BlockReader): void {
    const sequence = reader.sequence()
    if (this.firstSequence === 0) this.firstSequence = sequence - reader.skipped()
    if (sequence !== this.next) this.replay.skip()
    this.next = sequence + 1
    this.generation = Math.max(this.generation, reader.generation())
    this.firstGeneration = Math.min(this.firstGeneration, reader.generation())
    this.needed = reader.first()
    this.replay.apply(reader.words, reader.bytes, reader.opsFrom(), reader.opsTo())
  }

  private load(file: number, last: boolean): BlockReader {
    const { disk, folder, salt, aside } = this.place
    const fd = disk.open(join(folder, walFileName(file)), false)
    try {
      // Most files are far below the limit, and a buffer of that size makes V8 collect its whole heap.
      const wanted = Math.min(disk.size(fd), walFileBytes)
      if (this.memory.length < wanted) this.memory = Buffer.allocUnsafeSlow(wanted)
      const size = disk.read(fd, this.memory, 0, wanted, 0)
      // If the process was killed, its last writes can be read here but may not be on disk yet.
      if (last && aside !== undefined) disk.sync(fd)
      return new BlockReader(this.memory, size, file, salt)
    } finally {
      disk.close(fd)
    }
  }

  /**
   * Ends the log at the first block in doubt. What follows is copied aside and overwritten with
   * zeros.
   */
  private cut(): void {
    const pieces = this.doubtful
    for (let i = 0; i < pieces.length;) {
      const { file, at } = pieces[i] as Piece
      let end = at
      for (; pieces[i]?.file === file; i++) {
        const piece = pieces[i] as Piece
        end = piece.at + piece.bytes.length
      }
      this.note('torn tail', file, at, end - at, this.cutFrom(file, at, end))
    }
  }

  private cutFrom(file: number, from: number, to: number): string | undefined {
    const { disk, folder, aside } = this.place
    if (aside === undefined) return undefined
    const fd = disk.open(join(folder, walFileName(file)), false)
    try {
      const bytes = Buffer.alloc(to - from)
      disk.read(fd, bytes, 0, bytes.length, from)
      const savedAs = this.save(file, from, bytes)
      disk.write(fd, bytes.fill(0), bytes.length, from)
      disk.sync(fd)
      return savedAs
    } finally {
      disk.close(fd)
    }
  }

  /**
   * Copies unreadable bytes aside and returns the path of the copy. Undefined if the disk is full,
   * since that must not prevent a start.
   */
  private save(file: number, offset: number, bytes: Buffer): string | undefined {
    const { disk, aside } = this.place
    if (aside === undefined) return undefined
    const path = join(aside, `${walFileName(file)}-${offset}`)
    try {
      disk.makeFolder(aside)
      const fd = disk.open(path, true)
      try {
        disk.write(fd, bytes, bytes.length, 0)
        disk.sync(fd)
      } finally {
        disk.close(fd)
      }
    } catch (error) {
      if (!isNoSpace(error)) throw error
      disk.remove(path)
      return undefined
    }
    return path
  }

  private note(
    kind: Damage['kind'],
    file: number,
    offset: number,
    size: number,
    savedAs: string | undefined,
  ): void {
    this.damage.push({ kind, file: walFileName(file), offset, size, savedAs })
  }
}

/** The sequence number at which the log begins, if something unreadable precedes its first valid block. */
function firstUnreadable(block: BlockReader): number {
  // After a failed write, that may be all that is unreadable. Otherwise at least one block is missing.
  return Math.min(block.synced(), block.sequence() - Math.max(1, block.skipped()))
}

function copyOf(bytes: Buffer, from: number, to: number): Buffer {
  const copy = Buffer.from(new ArrayBuffer(to - from))
  bytes.copy(copy, 0, from, to)
  return copy
}

/**
 * Where a broken block ends if no valid one follows: where unused space begins, or at the maximum
 * size of a block.
 */
function endOfBroken(reader: BlockReader, at: number): number {
  const limit = Math.min(at + blockBytesMax, reader.size)
  let end = at + blockAlign
  while (end < limit && reader.look(end) === 'broken') end += blockAlign
  return Math.min(end, limit)
}
