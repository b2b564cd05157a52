// What a log thread does between two commits. It retires old generations of the log: messages that
// still wait are copied to segments, so that the log's files can be used again. It also reads
// messages back from segments, and removes segments that are not needed any more.

import { join } from 'node:path'
import type { Arena } from '../../../shared/bus/arena.ts'
import type { RingReader, RingWriter } from '../../../shared/bus/ring.ts'
import { highWord, joinWords, lowWord } from '../../../shared/bytes/words.ts'
import type { DeadPositions } from '../format/dead-positions.ts'
import {
  compactedReplyWords,
  compactingReplyWords,
  LogReply,
  LogRequest,
  ReadFailure,
  readReplyWords,
  retiredReplyWords,
  segmentReplyWords,
} from '../format/log-wire.ts'
import { runWords, segmentName, walFileName } from '../format/wal-format.ts'
import type { FinishedSegment } from '../segments/log-compaction.ts'
import { LogCompaction } from '../segments/log-compaction.ts'
import type { DropPlace } from '../segments/segment-drops.ts'
import { dropSegment } from '../segments/segment-drops.ts'
import type { StreamWriters } from '../streams/stream-writers.ts'
import type { WalFiles } from './wal-files.ts'

/** Bytes of old files that are processed between two commits. It takes about a millisecond. */
const stepBytes: number = 256 * 1024
/**
 * If there are more old files than this, they are retired in larger steps, although commits have to
 * wait for it: messages can't leave memory before it is done.
 */
const filesBehindMax = 1
const catchUpFactor = 4
/** Milliseconds until retiring is tried again after a disk error. */
const retryMs = 500
/** Number of segment files that stay open after a read. */
const openMax = 16

/** A purge may free thousands of segments, and commits should not wait for all of them. */
const dropsPerTurn = 16

export interface BackgroundParts extends DropPlace {
  readonly requests: RingReader
  readonly replies: RingWriter
  readonly arena: Arena
  readonly salt: number
  /**
   * Old files had `bytes` that could not be read. If messages in them still wait, they are in
   * memory at best, and no longer on disk.
   */
  readonly onDamage: (generation: number, bytes: number) => void
}

interface Compaction {
  /** The segment that is being rewritten without its settled messages. */
  readonly number: number
  readonly retirement: LogCompaction
}

interface Waiting {
  readonly generation: number
  readonly dead: DeadPositions
  readonly empty: boolean
}

/** With less room, each message is stored only once (see segment-layout.ts). */
const freeBytesForCopies = 1e9

export class LogBackground {
  private readonly parts: BackgroundParts
  /**
   * The error that stopped retiring, which is tried again after `retryMs`; undefined if all is
   * well.
   */
  failure: Error | undefined
  /**
   * From a failed retirement until one is finished, these are the ops that the log has committed since the last attempt
   * began. What they settle needs no room in a segment. Otherwise this is undefined.
   */
  laterOps: Int32Array[] | undefined = undefined
  private retryAt: number
  private retirement: LogCompaction | undefined
  /** The next retirement, which begins when the current one is done. */
  private waiting: Waiting | undefined
  private dead: DeadPositions | undefined
  /** Files of generations up to this are to be recycled; -1: none. */
  private toRecycle: number
  /**
   * Segments in which little is alive. They are rewritten after the next retirement, which brings a
   * list of what is settled.
   */
  private sparse: { readonly generation: number; readonly number: number }[]
  private compaction: Compaction | undefined
  /**
   * Work that an error has ended. Its files are removed before anything else is done, since a later
   * start could take them for damaged segments.
   */
  private abandoned: LogCompaction | undefined
  /** Words of replies to the shard that have found no room in the ring yet. */
  private outbox: number[]
  private readonly open: Map<string, number>

  constructor(parts: BackgroundParts) {
    this.parts = parts
    this.failure = undefined
    this.retryAt = 0
    this.retirement = undefined
    this.waiting = undefined
    this.dead = undefined
    this.toRecycle = -1
    this.sparse = []
    this.compaction = undefined
    this.abandoned = undefined
    this.outbox = []
    this.open = new Map()
  }

  /** Whether some work has failed, and is not done yet. */
  get isBehind(): boolean {
    return this.failure !== undefined || this.laterOps !== undefined
  }

  /**
   * Asks to retire the generations up to `generation`. `dead` tells which messages in them are
   * settled. `empty`: all of them are, so there is nothing to copy.
   */
  retire(generation: number, dead: DeadPositions, empty: boolean): void {
    this.laterOps?.splice(0)
    this.waiting = { generation, dead, empty: empty && (this.waiting?.empty ?? true) }
  }

  /** Handles the requests of the shard. It gets `streams` only if a commit has just failed. True if there were any. */
  serve(streams?: StreamWriters): boolean {
    const { disk, requests } = this.parts
    if (!requests.look()) return this.send()
    const { words } = requests
    let drops = 0
    for (let i = requests.next(); i >= 0; i = requests.next()) {
      const type = (words[i] as number) & 255
      if (type === LogRequest.read) this.read(words, i)
      else if (type === LogRequest.compact) {
        this.sparse.push({ generation: words[i + 1] as number, number: words[i + 2] as number })
      } else if (type === LogRequest.drop) {
        this.drop(words[i + 1] as number, words[i + 2] as number, words[i + 3] as number)
      } else if (disk.keepsOrder !== true) streams?.takeEarly(words, i + 1)
      if (type === LogRequest.drop && ++drops === dropsPerTurn) break
    }
    requests.release()
    this.send()
    return true
  }

  /**
   * Does the next part of the work: the more bytes were `written` to the log in the last commit,
   * the larger it is. True while there is more to do.
   */
  step(wal: WalFiles, written: number): boolean {
    if (this.failure !== undefined && performance.now() < this.retryAt) return false
    try {
      const more = this.goOn(wal, written)
      this.failure = undefined
      return more
    } catch (error) {
      this.failure = error instanceof Error ? error : new Error(String(error))
      this.retryAt = performance.now() + retryMs
      this.startAgain()
      return false
    }
  }

  private goOn(wal: WalFiles, written: number): boolean {
    this.removeAbandoned()
    if (this.toRecycle >= 0) this.recycle(wal)
    this.retirement ??= this.begin(wal)
    const { retirement } = this
    if (retirement === undefined) return this.compact()
    // Retiring reads each file twice, so 2.5 times the written bytes is a little faster than the
    // log grows. The next commit waits for this step. If retiring falls behind all the same, it takes larger ones.
    const factor = wal.oldFiles() > filesBehindMax ? catchUpFactor : 1
    if (!retirement.step(factor * Math.max(stepBytes, 2.5 * written))) return true
    const { damagedBytes } = retirement.gaps
    if (damagedBytes > 0) this.parts.onDamage(retirement.generation, damagedBytes)
    for (const segment of retirement.finished) this.announce(segment)
    this.outbox.push((retiredReplyWords << 8) | LogReply.retired, retirement.generation)
    this.toRecycle = retirement.generation
    this.retirement = undefined
    this.laterOps = undefined
    this.send()
    this.recycle(wal)
    return this.waiting !== undefined || this.sparse.length > 0
  }

  /**
   * Rewrites segments in which little is alive, between two retirements. What is settled is known
   * from the last retirement. True while there is more to do.
   */
  private compact(): boolean {
    const { dead } = this
    if (dead === undefined) return false
    this.compaction ??= this.nextCompaction(dead)
    const { compaction } = this
    if (compaction === undefined) {
      this.dead = undefined
      return false
    }
    const { retirement, number } = compaction
    let done = false
    try {
      if (!retirement.step(stepBytes)) return true
      done = true
    } catch {
      // The old segment stays. It only takes more space than it needs.
      this.giveUp(retirement)
    }
    this.compaction = undefined
    const { generation } = retirement
    this.outbox.push((compactingReplyWords << 8) | LogReply.compacting, generation, number)
    if (done) for (const segment of retirement.finished) this.announce(countedOnce(segment, dead))
    this.outbox.push((compactedReplyWords << 8) | LogReply.compacted, done ? 1 : 0)
    this.send()
    return true
  }

  private nextCompaction(dead: DeadPositions): Compaction | undefined {
    const segment = this.sparse.shift()
    if (segment === undefined) return undefined
    const { generation, number } = segment
    const path = join(this.parts.folders.segments, segmentName(generation, number))
    const source = { path, file: generation }
    return { number, retirement: new LogCompaction(this.parts, generation, [source], dead, false) }
  }

  /**
   * Separate from the retirement, so that after an error only this is tried again. A retirement
   * can't be repeated once some of its files are gone.
   */
  private recycle(wal: WalFiles): void {
    wal.recycle(this.toRecycle)
    this.toRecycle = -1
  }

  /** After a disk error: gives up the current retirement, which will begin anew later. */
  private startAgain(): void {
    const { retirement, dead } = this
    if (retirement === undefined || dead === undefined) return
    this.giveUp(retirement)
    this.retirement = undefined
    this.laterOps ??= []
    const { generation } = retirement
    this.waiting = { generation, dead, ...this.waiting, empty: false }
  }

  private giveUp(retirement: LogCompaction): void {
    this.abandoned = retirement
    try {
      this.removeAbandoned()
    } catch {
      // The next step tries again.
    }
  }

  private removeAbandoned(): void {
    this.abandoned?.abandon()
    this.abandoned = undefined
  }

  private begin(wal: WalFiles): LogCompaction | undefined {
    const { waiting } = this
    if (waiting === undefined) return undefined
    const { generation, dead, empty } = waiting
    for (const op of this.laterOps?.splice(0) ?? []) dead.note(op, 0)
    const sources = (empty ? [] : wal.filesUpTo(generation)).map((file) => ({
      path: join(this.parts.folders.wal, walFileName(file)),
      file,
    }))
    const { disk, folders } = this.parts
    // A quota does not show in the free bytes, so there are no copies after a failure either.
    const mayCopy = this.failure === undefined && disk.freeBytes(folders.wal) > freeBytesForCopies
    const retirement = new LogCompaction(this.parts, generation, sources, dead, mayCopy)
    this.waiting = undefined
    this.dead = dead
    return retirement
  }

  private announce({ generation, number, size, runs }: FinishedSegment): void {
    this.outbox.push((segmentReplyWords << 8) | LogReply.segment, generation, number)
    this.outbox.push(lowWord(size), highWord(size))
    for (const { queue, from, to, count, offset, bytes } of runs) {
      this.outbox.push((runWords << 8) | LogReply.run, queue)
      this.outbox.push(lowWord(from), highWord(from), lowWord(to), highWord(to), count)
      this.outbox.push(lowWord(offset), highWord(offset), lowWord(bytes), highWord(bytes))
    }
  }

  private read(words: Int32Array, i: number): void {
    const name = segmentName(words[i + 2] as number, words[i + 3] as number)
    const offset = joinWords(words[i + 4] as number, words[i + 5] as number)
    const slab = this.parts.arena.slab(words[i + 6] as number)
    let size: number
    try {
      const fd = this.descriptor(name)
      size = this.parts.disk.read(fd, slab, words[i + 7] as number, words[i + 8] as number, offset)
    } catch (error) {
      size = isMissing(error) ? ReadFailure.missing : ReadFailure.refused
    }
    this.outbox.push((readReplyWords << 8) | LogReply.read, words[i + 1] as number, size)
  }

  /** `how` is a SegmentDrop. */
  private drop(generation: number, number: number, how: number): void {
    const name = segmentName(generation, number)
    this.close(name)
    try {
      dropSegment(this.parts, name, how)
    } catch {
      // The file stays. The next start finds again that nothing in it is needed.
    }
  }

  private descriptor(name: string): number {
    const known = this.open.get(name)
    if (known !== undefined) return known
    for (const oldest of this.open.keys()) {
      if (this.open.size < openMax) break
      this.close(oldest)
    }
    const fd = this.parts.disk.open(join(this.parts.folders.segments, name), false)
    this.open.set(name, fd)
    return fd
  }

  private close(name: string): void {
    const fd = this.open.get(name)
    if (fd === undefined) return
    this.open.delete(name)
    this.parts.disk.close(fd)
  }

  /** Sends replies as far as there is room. True when any went. */
  private send(): boolean {
    const { outbox, parts } = this
    const { replies } = parts
    let from = 0
    while (from < outbox.length) {
      const size = (outbox[from] as number) >>> 8
      const index = replies.reserve(size)
      if (index < 0) break
      for (let i = 0; i < size; i++) replies.words[index + i] = outbox[from + i] as number
      replies.commit(size)
      from += size
    }
    if (from === 0) return false
    this.outbox = outbox.slice(from)
    return replies.publish()
  }
}

/** Failed commits can leave several copies of a message. If they counted, a segment would be rewritten again and again. */
function countedOnce(segment: FinishedSegment, dead: DeadPositions): FinishedSegment {
  const runs = segment.runs.map((run) => ({
    ...run,
    count: Math.min(run.count, dead.countAlive(run.queue, run.from, run.to)),
  }))
  return { ...segment, runs }
}

function isMissing(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ENOENT'
}
