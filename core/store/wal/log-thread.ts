// What the log thread of a shard does; log-worker.ts is the thread itself. It takes the records
// that the shard has put into the ring, writes them in blocks, and syncs once for all of them
// (group commit). Then it frees their place in the ring, which tells the shard that they are
// durable.

import { assert } from '../../../shared/assert.ts'
import type { Arena } from '../../../shared/bus/arena.ts'
import type { Doorbell } from '../../../shared/bus/doorbell.ts'
import type { RingReader } from '../../../shared/bus/ring.ts'
import { joinWords } from '../../../shared/bytes/words.ts'
import { EntrySource } from '../../model/message/entry-source.ts'
import { BlockBuilder } from '../format/block-builder.ts'
import { DeadPositions } from '../format/dead-positions.ts'
import type { DurableMark } from '../format/durable-mark.ts'
import { GenerationSpan } from '../format/generation-span.ts'
import { enqueueEntryAt, LogRecord, StreamRecord } from '../format/log-wire.ts'
import {
  enqueueHeadWords,
  inlineBytesMax,
  inParts,
  Op,
  partHeadWords,
  targetCountOf,
  targetWordsOf,
  timed,
  timedTargetWords,
} from '../format/wal-format.ts'
import type { StreamWriters } from '../streams/stream-writers.ts'
import type { LogBackground } from './log-background.ts'
import type { WalFiles } from './wal-files.ts'

export interface LogThreadParts {
  readonly ring: RingReader
  readonly durable: DurableMark
  /** Wakes the shard when something that it waits for is durable. */
  readonly shardBell: Doorbell
  /**
   * How many milliseconds a few acknowledgements may wait for a message, to be synced together with
   * it.
   */
  readonly settleWaitMs: number
  /** How many milliseconds retiring a generation may wait for its last messages to be settled. */
  readonly retireWaitMs: number
  /** How many milliseconds the generations from before the start wait before they are retired. */
  readonly oldWaitMs?: number
  readonly arena: Arena
  readonly background: LogBackground
  readonly streams: StreamWriters
  readonly salt: number
  /**
   * Opens the files of the log. Called when recovery is done and the shard says where to continue.
   */
  readonly openWal: (at: LogPlace) => WalFiles
  /** Called when the disk begins to refuse writes; `onRelief` when it accepts them again. */
  readonly onTrouble: (cause: unknown) => void
  readonly onRelief: () => void
}

/** Where the log continues after recovery (see WalStart). */
export interface LogPlace {
  readonly file: number
  readonly sequence: number
  readonly first: number
  readonly generation: number
}

/** A commit that has reached this size is synced before more records are taken. */
const commitBytesMax: number = 8 * 1024 * 1024

/**
 * If at most this many messages of a generation are alive (not settled), retiring it waits for a
 * moment. They may soon be settled, and then nothing has to be copied to a segment.
 */
const aliveFew = 10_000

/** From this number of settle records on, a sync for them alone is worth its cost. */
const fewSettles = 200

export class LogThread {
  private readonly parts: LogThreadParts
  private readonly ring: RingReader
  private readonly block: BlockBuilder
  private readonly source: EntrySource
  private wal: WalFiles | undefined
  /**
   * Where the last op begins in the block if it is an enqueue op, or -1. A target record adds one
   * more queue to that op.
   */
  private openOp: number
  /** Where the ops since a record `beginAtomic` begin in the block, or -1 if there is none. */
  private atomicFrom = -1
  /** The entries of streams that were taken have to be on disk before the block is written. */
  private streamsGoFirst = false
  /**
   * The generation to retire after the next sync, or -1. `toRetireSince` is the time at which it
   * began to wait for its last messages to be settled, or -1.
   */
  private toRetire: number
  private toRetireSince: number
  /**
   * Which messages each generation holds. Only for generations that were written since the start
   * and are not retired yet.
   */
  private readonly spans: Map<number, GenerationSpan>
  /** The same for the generation that is being written. */
  private span: GenerationSpan
  /**
   * Generations from before the start are not retired yet. How much of them is alive is unknown.
   */
  private hasOld: boolean
  /**
   * What the log says is settled, collected since the current generation began. It is complete when
   * the checkpoint is, and undefined after the retirement that used it.
   */
  private dead: DeadPositions | undefined
  /**
   * `dead` and `toRetire` as they were after the last commit. If a commit fails, its records are
   * read again, beginning with these values.
   */
  private deadBefore: DeadPositions | undefined
  private retireBefore: number
  /** The ops of this commit that the background wants to know (see `laterOps`). */
  private readonly takenOps: Int32Array[] = []
  private written: number
  private troubled: boolean
  /** Since when a few settles have been waiting for a message to be synced with, or -1. */
  private waitingSince: number

  constructor(parts: LogThreadParts) {
    this.parts = parts
    this.ring = parts.ring
    this.block = new BlockBuilder(parts.salt)
    this.source = new EntrySource(parts.arena)
    this.wal = undefined
    this.openOp = -1
    this.toRetire = -1
    this.toRetireSince = -1
    this.retireBefore = -1
    this.spans = new Map()
    this.span = new GenerationSpan()
    this.hasOld = true
    this.dead = undefined
    this.deadBefore = undefined
    this.written = 0
    this.troubled = false
    this.waitingSince = -1
  }

  /**
   * Writes and syncs the records that the shard has published, and does a part of the background
   * work. Returns 'idle' if there was nothing to do, 'waiting' if a few settles wait for a message
   * to be synced with, and 'failed' if the disk refused. Nothing is lost then: the records stay in
   * the ring, and the next turn tries again.
   */
  turn(mayWait = true): 'busy' | 'idle' | 'waiting' | 'failed' {
    const { background, streams } = this.parts
    let any = false
    let committed = false
    let waits = false
    this.wal?.shrink()
    try {
      if (this.ring.look()) {
        waits = mayWait && this.canWait()
        if (!waits) this.commit()
        committed = !waits
      }
    } catch (error) {
      this.recoverFrom(error)
      background.serve(streams)
      // On a full disk, retention may free the space that the commit needs.
      if (this.wal !== undefined) streams.retain()
      streams.announce()
      this.parts.shardBell.ring()
      return 'failed'
    }
    if (this.toRetire >= 0) this.startRetiring(false)
    if (background.serve()) any = true
    if (this.wal !== undefined) streams.retainSome()
    if (streams.announce()) any = true
    const wasBehind = background.isBehind
    if (this.wal !== undefined && background.step(this.wal, this.written)) any = true
    if (background.failure !== undefined) this.tell(background.failure)
    else if (this.troubled && !background.isBehind && (any || committed || wasBehind)) {
      this.troubled = false
      this.parts.onRelief()
    }
    // If the shard wants to know of commits, `commit` has woken it already. It is not woken once
    // more, as that may cost it a turn for nothing.
    if (committed && !any) return 'busy'
    if (!any) {
      if (this.wal?.prepare() === true) return 'busy'
      return waits ? 'waiting' : 'idle'
    }
    this.parts.shardBell.ring()
    return 'busy'
  }

  /** Commits all that the shard has published by now, also settles that could wait, unless the disk refuses. */
  commitPublished(): void {
    const end = this.ring.publishedPosition()
    while (((end - this.ring.releasedPosition()) | 0) > 0) {
      if (this.turn(false) === 'failed') return
    }
  }

  /**
   * Whether the published records can wait a moment longer, because they are only a few settles.
   * Usually nobody waits for those, while a sync for them alone would delay the next message.
   */
  private canWait(): boolean {
    if (this.parts.settleWaitMs === 0 || this.parts.durable.isClientAwaiting()) return false
    const now = performance.now()
    if (this.waitingSince < 0) this.waitingSince = now
    if (now - this.waitingSince >= this.parts.settleWaitMs) return false
    let count = 0
    let few = true
    for (let i = this.ring.next(); i >= 0 && few; i = this.ring.next()) {
      const type = (this.ring.words[i] as number) & 255
      few = (type === LogRecord.settle || type === LogRecord.mark) && ++count < fewSettles
    }
    this.ring.rewind()
    return few
  }

  private commit(): void {
    this.waitingSince = -1
    this.written = 0
    this.atomicFrom = -1
    this.take()
    this.writeBlock()
    // The log is synced last, since each failure after its sync would leave one more of its files.
    this.storeStreams()
    this.wal?.sync()
    this.parts.streams.commit()
    const announced = this.parts.streams.announce()
    if (this.takenOps.length > 0)
      for (const op of this.takenOps.splice(0)) this.parts.background.laterOps?.push(op)
    this.startRetiring(false)
    this.deadBefore = this.dead
    this.retireBefore = this.toRetire
    this.ring.release()
    const { durable, shardBell } = this.parts
    durable.advance(this.ring.releasedPosition())
    if (announced || durable.isShardAwaiting()) shardBell.ring()
  }

  private storeStreams(): void {
    this.streamsGoFirst = false
    this.parts.streams.write(this.ring.words)
    this.parts.streams.sync()
  }

  /**
   * Hands the generation `toRetire` to the background work. The checkpoint that allows this must be
   * synced. If little of the generation is alive, this waits for a moment, unless `now` is true.
   */
  private startRetiring(now: boolean): void {
    const { dead } = this
    if (this.toRetire < 0 || dead === undefined) return
    const alive = this.aliveMax(this.toRetire, dead)
    const { oldWaitMs = 0, retireWaitMs } = this.parts
    if (!now && (this.hasOld || this.maySoonBeSettled(alive, dead))) {
      const time = performance.now()
      if (this.toRetireSince < 0) this.toRetireSince = time
      if (time - this.toRetireSince < (this.hasOld ? oldWaitMs : retireWaitMs)) return
    }
    this.parts.background.retire(this.toRetire, dead, alive === 0)
    for (const generation of this.spans.keys()) {
      if (generation <= this.toRetire) this.spans.delete(generation)
    }
    this.hasOld = false
    this.toRetire = -1
    this.toRetireSince = -1
    this.dead = undefined
  }

  /** A backlog of large messages has few in each generation too. If it waited, its log would outrun the retiring. */
  private maySoonBeSettled(alive: number, dead: DeadPositions): boolean {
    if (alive === 0 || alive > aliveFew) return false
    return (this.spans.get(this.toRetire)?.countBehindBacklogs(dead) ?? 0) < alive / 2
  }

  /** How many messages of the generations up to `generation` are alive, at most. */
  private aliveMax(generation: number, dead: DeadPositions): number {
    let alive = this.hasOld ? Number.POSITIVE_INFINITY : 0
    for (const [each, span] of this.spans) {
      if (each <= generation) alive += span.aliveMax(dead)
    }
    return alive
  }

  private turnToSpan(generation: number): void {
    this.span = this.spans.get(generation) ?? new GenerationSpan()
    this.spans.set(generation, this.span)
  }

  private recoverFrom(error: unknown): void {
    this.ring.rewind()
    this.block.clear()
    this.takenOps.length = 0
    this.openOp = -1
    this.toRetire = this.retireBefore
    this.dead = this.deadBefore
    this.wal?.fail()
    this.parts.streams.fail(error)
    this.parts.durable.fail()
    this.tell(error)
  }

  private tell(error: unknown): void {
    if (this.troubled) return
    this.troubled = true
    this.parts.onTrouble(error)
  }

  // HOT: the loop over what the shard has appended
  private take(): void {
    const { words } = this.ring
    for (let isFirst = true; ; isFirst = false) {
      const i = this.ring.next()
      if (i < 0) return
      const type = (words[i] as number) & 255
      const isTarget = type === LogRecord.target || type === LogRecord.targetTimed
      // This commit is large enough. The rest goes with the next one, so that confirms don't wait
      // for records that arrive meanwhile. Target records are still taken, because they extend the
      // enqueue op before them, in the same block.
      const isEnough = this.written >= commitBytesMax && !isTarget && this.atomicFrom < 0
      // All blocks of a generation have to be synced before the next one begins.
      if (isEnough || (type === LogRecord.roll && !isFirst)) {
        this.ring.unread(i)
        return
      }
      if (type === LogRecord.enqueue) this.enqueue(words, i)
      else if (isTarget) this.target(words, i)
      else if (type < LogRecord.enqueue) this.copyOp(words, i)
      else if (type === LogRecord.enqueueTimed) this.enqueue(words, i)
      else if (type >= StreamRecord.entry) {
        this.written += this.parts.streams.take(words, i, type)
        if (this.atomicFrom >= 0) this.streamsGoFirst = true
      } else this.control(words, i, type)
    }
  }

  private control(words: Int32Array, i: number, type: number): void {
    if (type === LogRecord.beginAtomic) this.atomicFrom = this.block.at
    else if (type === LogRecord.endAtomic) this.atomicFrom = -1
    else if (type === LogRecord.open) {
      this.dead = new DeadPositions()
      this.turnToSpan(words[i + 4] as number)
      this.wal ??= this.parts.openWal({
        file: words[i + 1] as number,
        sequence: joinWords(words[i + 2] as number, words[i + 3] as number),
        first: joinWords(words[i + 5] as number, words[i + 6] as number),
        generation: words[i + 4] as number,
      })
    } else if (type === LogRecord.roll) {
      // If an earlier generation still waits to be retired, that happens now: it needs `dead`,
      // which begins anew with the new generation.
      this.startRetiring(true)
      this.wal?.roll(words[i + 1] as number)
      this.turnToSpan(words[i + 1] as number)
      this.dead = new DeadPositions()
    } else if (type === LogRecord.retire) {
      this.toRetire = words[i + 1] as number
    }
  }

  // HOT: once per record that is an op already
  private copyOp(words: Int32Array, i: number): void {
    const size = (words[i] as number) >>> 8
    if (this.block.room() < size) this.makeRoom(size, this.block.at)
    const { block } = this
    for (let k = 0; k < size; k++) block.words[block.at + k] = words[i + k] as number
    block.at += size
    this.openOp = -1
    this.dead?.note(words, i)
    if (this.parts.background.laterOps !== undefined) this.takenOps.push(words.slice(i, i + size))
  }

  // HOT: once per persistent message
  private enqueue(words: Int32Array, i: number): void {
    const e = i + enqueueEntryAt
    const size =
      (words[e + 2] as number) +
      (words[e + 3] as number) +
      (words[e + 4] as number) +
      (words[e + 5] as number)
    this.source.start(words, e, size)
    const inline = size <= inlineBytesMax
    if (!inline) this.writeParts(size)
    const bytes = inline ? size : 0
    const isTimed = ((words[i] as number) & 255) === LogRecord.enqueueTimed
    const target = isTimed ? timedTargetWords : targetWordsOf(0)
    const opWords = enqueueHeadWords + ((bytes + 3) >> 2) + target
    if (this.block.room() < opWords) this.makeRoom(opWords, this.block.at)
    const { block } = this
    const to = block.words
    const at = block.at
    to[at] = (opWords << 8) | Op.enqueue
    to[at + 1] = (words[i + 1] as number) | (inline ? 0 : inParts) | (isTimed ? timed : 0) | 256
    to[at + 2] = words[e + 2] as number
    to[at + 3] = words[e + 3] as number
    to[at + 4] = words[e + 4] as number
    to[at + 5] = words[e + 5] as number
    const end = at + opWords - target
    if (bytes > 0) {
      to[end - 1] = 0
      this.source.copyTo(block.view, (at + enqueueHeadWords) * 4, bytes)
    }
    to[end] = words[i + 2] as number
    to[end + 1] = words[i + 3] as number
    to[end + 2] = words[i + 4] as number
    this.span.note(
      words[i + 2] as number,
      joinWords(words[i + 3] as number, words[i + 4] as number),
    )
    if (isTimed) {
      const last = i + ((words[i] as number) >>> 8)
      to[end + 3] = words[last - 2] as number
      to[end + 4] = words[last - 1] as number
    }
    block.at = at + opWords
    this.openOp = at
  }

  private target(words: Int32Array, i: number): void {
    assert(this.openOp >= 0, 'a target follows its op')
    const isTimed = ((words[i] as number) & 255) === LogRecord.targetTimed
    if (this.block.room() < timedTargetWords) this.makeRoom(timedTargetWords, this.openOp)
    if (isTimed && ((this.block.words[this.openOp + 1] as number) & timed) === 0)
      this.widenTargets()
    const { block } = this
    const to = block.words
    const op = this.openOp
    const size = targetWordsOf(to[op + 1] as number)
    to[block.at] = words[i + 1] as number
    to[block.at + 1] = words[i + 2] as number
    to[block.at + 2] = words[i + 3] as number
    this.span.note(
      words[i + 1] as number,
      joinWords(words[i + 2] as number, words[i + 3] as number),
    )
    if (size === timedTargetWords) {
      to[block.at + 3] = isTimed ? (words[i + 4] as number) : 0
      to[block.at + 4] = isTimed ? (words[i + 5] as number) : 0
    }
    block.at += size
    to[op] = (to[op] as number) + (size << 8)
    to[op + 1] = (to[op + 1] as number) + 256
  }

  /**
   * Called before the first target with an expiry is added to the open enqueue op. All targets of
   * an op have the same size, so those that are there get room for an expiry too.
   */
  private widenTargets(): void {
    const narrow = targetWordsOf(0)
    const more = timedTargetWords - narrow
    const count = targetCountOf(this.block.words[this.openOp + 1] as number)
    const needed = count * more + timedTargetWords
    if (this.block.room() < needed) this.makeRoom(needed, this.openOp)
    const { block, openOp: op } = this
    const to = block.words
    const from = block.at - count * narrow
    for (let t = count - 1; t >= 0; t--) {
      const at = from + t * timedTargetWords
      to[at + 4] = 0
      to[at + 3] = 0
      for (let k = narrow - 1; k >= 0; k--) to[at + k] = to[from + t * narrow + k] as number
    }
    block.at += count * more
    to[op] = (to[op] as number) + ((count * more) << 8)
    to[op + 1] = (to[op + 1] as number) | timed
  }

  /**
   * Begins a new block, since this one has no room for `size` words. The ops from `keptFrom` on move to the new one.
   * So do all since `beginAtomic`, if that leaves enough room.
   */
  private makeRoom(size: number, keptFrom: number): void {
    const { block, atomicFrom, openOp } = this
    const fitsAtomic = atomicFrom >= 0 && block.at - atomicFrom + size <= block.capacity()
    const from = fitsAtomic ? atomicFrom : keptFrom
    const moved = block.words.slice(from, block.at)
    block.at = from
    this.writeBlock()
    block.words.set(moved, block.at)
    if (openOp >= from) this.openOp = block.at + openOp - from
    block.at += moved.length
  }

  /** Writes a large message of `size` bytes as several part ops, before its enqueue op. */
  private writeParts(size: number): void {
    const { block } = this
    const isFirstOfAtomic = this.atomicFrom === block.at
    let left = size
    while (left > 0) {
      if (block.room() < partHeadWords + 1024) this.writeBlock()
      const piece = Math.min(left, (block.room() - partHeadWords) * 4)
      const opWords = partHeadWords + ((piece + 3) >> 2)
      block.words[block.at] = (opWords << 8) | Op.part
      block.words[block.at + 1] = piece
      block.words[block.at + opWords - 1] = 0
      this.source.copyTo(block.view, (block.at + partHeadWords) * 4, piece)
      block.at += opWords
      left -= piece
    }
    // Parts count for nothing without their enqueue op.
    if (isFirstOfAtomic) this.atomicFrom = block.at
  }

  private writeBlock(): void {
    if (this.block.isEmpty()) return
    this.written += this.block.at * 4
    if (this.streamsGoFirst) this.storeStreams()
    this.wal?.append(this.block)
    this.block.clear()
    if (this.atomicFrom >= 0) this.atomicFrom = this.block.at
    this.openOp = -1
  }
}
