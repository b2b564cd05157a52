// The write-ahead log of a shard, as the shard sees it. The shard appends records to a ring in
// shared memory, and its log thread writes them to disk. That thread frees the place of a record in
// the ring only after a sync, so the ring also tells the shard what is durable. The bytes of a
// message are not copied into the ring: they stay in their slab until they are on disk.

import { assert } from '../../../shared/assert.ts'
import type { Arena } from '../../../shared/bus/arena.ts'
import { BytesAhead } from '../../../shared/bus/bytes-ahead.ts'
import type { Doorbell } from '../../../shared/bus/doorbell.ts'
import { DurableWord } from '../../../shared/bus/link.ts'
import type { RingReader, RingWriter } from '../../../shared/bus/ring.ts'
import type { SlabReclaimer } from '../../../shared/bus/slab-reclaimer.ts'
import { entryWords, extentWords } from '../../../shared/bus/wire.ts'
import { highWord, lowWord, numberAt } from '../../../shared/bytes/words.ts'
import type { AliveSet } from '../../model/log/alive-set.ts'
import type { BacklogOwner, Log, QueueLog, SomeSink } from '../../model/log/log.ts'
import type { StreamLog, StreamOwner, StreamSettings } from '../../model/log/stream-log.ts'
import type { MessageTable } from '../../model/message/message-table.ts'
import type { ReadSlabs } from '../../model/message/read-slabs.ts'
import {
  enqueueEntryAt,
  expiryWords,
  LogRecord,
  openWords,
  targetRecordWords,
} from '../format/log-wire.ts'
import {
  annotateRecord,
  deliveredWords,
  enqueueHeadWords,
  loggedFlagsOf,
  markWords,
  queueDeletedWords,
  segmentWords,
  settleWords,
  targetsMax,
  timedTargetWords,
  trackingWords,
} from '../format/wal-format.ts'
import { levelKey, WalQueue } from '../format/wal-queue.ts'
import { Segments } from '../segments/segments.ts'
import type { ShardStreams, StreamAppender } from '../streams/shard-streams.ts'
import { EarlyRemovals } from './early-removals.ts'
import { Generations } from './generations.ts'
import { LogUpkeep } from './log-upkeep.ts'
import { RingOverflow } from './ring-overflow.ts'

export interface WalLogParts {
  readonly ring: RingWriter
  readonly requests: RingWriter
  readonly replies: RingReader
  /** Wakes the log thread. */
  readonly bell: Doorbell
  /** Tells gateways how far the log is synced (see CommitProgress). */
  readonly durable: SharedArrayBuffer
  readonly arena: Arena
  readonly readSlabs: ReadSlabs
  readonly messages: MessageTable
  readonly reclaimer: SlabReclaimer
  readonly generationBytes: number
  /** Whether space is short, so that generations have to be much smaller. */
  readonly staysSmall?: (() => boolean) | undefined
  readonly salt: number
  readonly tracksDeliveries: boolean
  /** While the node uses more bytes of slabs than this, waiting messages are kept on disk only. */
  readonly memoryBudget: number
  /** Called when a read finds that the segment of this name is gone. */
  readonly onMissing: (name: string) => void
  /** Called when `count` messages of a queue could not be read back from disk. */
  readonly onLost: (queue: number, count: number) => void
}

/** Where the log continues after recovery. The fields are explained in WalStart. */
export interface LogStart {
  readonly file: number
  readonly sequence: number
  readonly first: number
  readonly generation: number
}

/**
 * The number by which the slab reclaimer knows the ring to the log thread. Links to gateways have
 * numbers from 1 up, and links to other shards from -1 down.
 */
const referenceId = 0

export class WalLog implements Log, StreamAppender {
  committedUpTo: number
  isAwaited = true
  readonly tracksDeliveries: boolean
  readonly queues: Map<number, WalQueue>
  readonly segments: Segments
  /**
   * The streams of the shard. Set right after construction, since streams need this log to append
   * to it.
   */
  streams: ShardStreams | undefined
  /** Where the record is written that `reserveEntry` has begun. */
  words: Int32Array
  private readonly ring: RingWriter
  private readonly bell: Doorbell
  private readonly messages: MessageTable
  private readonly lastReference: Float64Array
  private readonly overflow: RingOverflow
  private readonly earlyRemovals: EarlyRemovals
  private isInFanOut = false
  private atomicDepth = 0
  /** Segments may still hold records of deleted journals below this position. */
  private deletedJournalsEnd = 0
  /** Records that wait for the end of the fan-out (see `Log.beginFanOut`). */
  private readonly deferred: (readonly number[])[] = []
  private readonly generations: Generations
  private readonly upkeep: LogUpkeep
  private readonly unsynced: BytesAhead
  private readonly arena: Arena
  /** Tells gateways how far the log is synced (see CommitProgress). */
  private readonly progress: Int32Array
  /** In this turn somebody was refused by `hasRoom`, and tries again after the next commit. */
  private refusedRoom: boolean
  /** The log thread is to wake the shard after each commit. It reads this from `progress`. */
  private wantsCommits: boolean
  /** Something was appended for which a client may be waiting, so `flush` wakes the log thread. */
  private urgent: boolean
  /** Settle records appended since the log thread was last woken. A few of them don't wake it. */
  private quietSettles: number
  /** Counts settled messages and deleted queues. */
  private settles: number
  /**
   * The row of the message that was enqueued last, or -1. If the same message goes to another
   * queue, only a short target record is added, so the bytes are written to disk once.
   */
  private openRow: number
  /** Where the bytes of that message are, since its row may have been released and used again. */
  private openSlab = 0
  private openAt = 0
  private openTargets: number
  /**
   * Where the last record begins in the ring if it is a settle record, or -1. If the messages
   * behind it are settled next, that record is extended and no further one is needed.
   */
  private openSettle: number
  private settleQueue: number
  private openEnd: number
  /** The log position at which all logged deliveries are committed; -1 if it is not known yet. */
  private deliveriesAt: number

  constructor(parts: WalLogParts) {
    const { ring, bell, messages, reclaimer, arena } = parts
    this.ring = ring
    this.arena = arena
    this.bell = bell
    this.messages = messages
    // The log thread uses a slab only while a record in the ring refers to it, so it never pins
    // one: the pin counts stay 0.
    this.lastReference = reclaimer.watch(referenceId, ring, new Int32Array(arena.slabCount))
    this.streams = undefined
    this.words = ring.words
    this.queues = new Map()
    this.segments = new Segments({
      ...parts,
      queues: this.queues,
      compactBytes: parts.generationBytes / 32,
      onSegment: (generation, number) =>
        this.put([LogRecord.segment, generation, number], segmentWords),
      onDead: (generation, number) => this.sayDropped(generation, number),
      onRetired: (retired) => this.generations.onRetired(retired),
      onLost: (queue, from, count, missing) => {
        this.settle(queue, from, count)
        parts.onLost(queue.queue, missing)
      },
    })
    this.unsynced = new BytesAhead()
    this.progress = new Int32Array(parts.durable)
    this.refusedRoom = false
    this.wantsCommits = true
    this.urgent = false
    this.quietSettles = 0
    this.settles = 0
    this.overflow = new RingOverflow(ring)
    this.earlyRemovals = new EarlyRemovals(parts.requests)
    this.generations = new Generations(parts.generationBytes)
    this.upkeep = new LogUpkeep({
      queues: this.queues,
      segments: this.segments,
      generations: this.generations,
      earlyRemovals: this.earlyRemovals,
      staysSmall: parts.staysSmall ?? (() => false),
      isFailing: () => this.isFailing(),
      takes: (words) => this.takes(words),
      put: (record, size) => this.put(record, size),
      onCheckpoint: () => this.sayTracked(),
    })
    this.committedUpTo = 0
    this.openRow = -1
    this.openTargets = 0
    this.openSettle = -1
    this.settleQueue = 0
    this.openEnd = 0
    this.tracksDeliveries = parts.tracksDeliveries
    this.deliveriesAt = 0
  }

  /**
   * Recovery is done, so the log thread may begin to write. A checkpoint follows, after which the
   * files that recovery has read can be retired. `ids` are those that these files name.
   */
  start(at: LogStart, wasTracked: boolean, ids: number[]): void {
    this.generations.startAt(at.generation, ids)
    const { file, sequence, first, generation } = at
    const open = [LogRecord.open, file, lowWord(sequence), highWord(sequence), generation]
    this.put([...open, lowWord(first), highWord(first)], openWords)
    if (wasTracked && !this.tracksDeliveries) this.put([LogRecord.tracking, 0], trackingWords)
    this.upkeep.beginCheckpoint(generation - 1)
  }

  /**
   * Called at an orderly shutdown. Logs for each queue from which position on no message was ever
   * delivered, so that after the restart these don't count as redelivered.
   */
  stop(): void {
    for (const { queue, alive, base, owner } of this.queues.values()) {
      if (alive.count === 0 || this.tracks(owner)) continue
      this.sayDelivered(queue, Math.max(base, owner.undeliveredFrom()))
    }
  }

  /** Whether each delivery of this queue is logged. */
  tracks(owner: BacklogOwner): boolean {
    return this.tracksDeliveries && owner.history !== undefined
  }

  trackFrom(log: QueueLog, position: number): void {
    if (this.tracksDeliveries) this.sayDelivered(log.queue, position)
  }

  private sayDelivered(queue: number, position: number): void {
    this.put([LogRecord.delivered, queue, lowWord(position), highWord(position)], deliveredWords)
  }

  openQueue(queue: number, owner: BacklogOwner, level: number): WalQueue {
    const log = new WalQueue(queue, owner, level)
    this.queues.set(levelKey(queue, log.base), log)
    if (level > 0) this.queues.get(queue)?.levels.push(log)
    if (queue < 0 && this.deletedJournalsEnd > 0) {
      log.firstPosition = this.deletedJournalsEnd
      log.alive.skipTo(log.firstPosition)
      this.openNewSettle(queue, 0, log.firstPosition)
    }
    return log
  }

  /** Notes the positions that a queue which is gone has used, since a policy can bring back the id of a journal. */
  retirePositions(queue: number, end: number): void {
    if (queue < 0) this.deletedJournalsEnd = Math.max(this.deletedJournalsEnd, end)
  }

  deleteQueue(log: QueueLog): void {
    const { queue } = log
    if (!this.queues.delete(queue)) return
    ;(log as WalQueue).deleted = true
    this.retirePositions(queue, (log as WalQueue).alive.next)
    for (const level of (log as WalQueue).levels) {
      level.deleted = true
      this.queues.delete(levelKey(queue, level.base))
    }
    this.settles++
    this.generations.onQueueDeleted(queue)
    this.put([LogRecord.queueDeleted, queue], queueDeletedWords)
  }

  /** The ids that the files of the log may name. */
  ids(): number[] {
    const open = this.queues.values().map(({ queue }) => queue)
    return [...open, ...this.generations.deletedIds()]
  }

  hasRoom(extents: number, queues: number): boolean {
    const targets = queues * (targetRecordWords + expiryWords)
    const words = enqueueEntryAt + entryWords + extents * extentWords + expiryWords + targets
    // A message for more than `targetsMax` queues takes several enqueue records.
    const wanted = words + Math.ceil(queues / targetsMax) * 1024
    // The commit that has woken the shard is otherwise seen only at the end of this turn.
    const bytesMax = Math.min(unsyncedBytesMax, this.generations.memoryShare)
    if (this.unsynced.bytes > bytesMax) this.unsynced.release(this.ring.releasedTotal())
    const has = this.drained() && this.unsynced.bytes <= bytesMax && this.takes(wanted)
    if (has) return true
    const isTaken = this.isFailing() && this.unsynced.bytes <= failingBytesMax
    if (isTaken) this.overflow.keepsAtomic = true
    else this.refusedRoom = true
    return isTaken
  }

  holdsBackCopies(): boolean {
    const isFailing = this.isFailing()
    this.refusedRoom ||= isFailing
    return isFailing
  }

  rest(isAwaited: boolean): boolean {
    const wants =
      isAwaited || this.refusedRoom || !this.overflow.isEmpty || this.upkeep.isCheckpointing
    this.refusedRoom = false
    if (wants !== this.wantsCommits) {
      this.wantsCommits = wants
      Atomics.store(this.progress, DurableWord.unwanted, wants ? 0 : 1)
    }
    // If the log thread has committed before it could see that the shard wants to be woken, nobody
    // wakes the shard: then it must look again before it sleeps.
    return wants && this.ring.releasedTotal() !== this.committedUpTo
  }

  // HOT: once per persistent message and durable queue
  enqueue(log: QueueLog, position: number, row: number, expiry: number): number {
    ;(log as WalQueue).alive.add(position)
    if (
      row === this.openRow &&
      this.takesTarget(row) &&
      this.addTarget(log.queue, position, expiry)
    )
      return this.ring.total
    const extents = this.messages.extentsOf(row)
    const entry = entryWords + (extents === undefined ? 0 : extents.length)
    const size = enqueueEntryAt + entry + (expiry === 0 ? 0 : expiryWords)
    const index = this.reserveEntry(size)
    const to = this.words
    to[index] = (size << 8) | (expiry === 0 ? LogRecord.enqueue : LogRecord.enqueueTimed)
    to[index + 1] = loggedFlagsOf(this.messages.flags[row] as number)
    to[index + 2] = log.queue
    to[index + 3] = lowWord(position)
    to[index + 4] = highWord(position)
    this.messages.writeEntry(row, to, index + enqueueEntryAt)
    if (expiry !== 0) {
      to[index + size - 2] = lowWord(expiry)
      to[index + size - 1] = highWord(expiry)
    }
    const bytes = (enqueueHeadWords + timedTargetWords) * 4 + this.messages.entrySize(row)
    this.generations.size += bytes
    const total = this.commitEntry(size, index + enqueueEntryAt, bytes)
    // Targets must reach the log thread together with their message, which `overflow` does not promise.
    if (this.overflow.isEmpty) this.openRow = row
    this.openSlab = this.messages.slab[row] as number
    this.openAt = this.messages.at[row] as number
    this.openTargets = 1
    return total
  }

  beginFanOut(): void {
    this.isInFanOut = true
  }

  endFanOut(): void {
    this.isInFanOut = false
    if (this.deferred.length === 0) return
    for (const record of this.deferred.splice(0)) this.putRecord(record)
  }

  beginAtomic(): void {
    if (this.atomicDepth++ === 0) this.putRecord([LogRecord.beginAtomic])
  }

  endAtomic(): void {
    if (--this.atomicDepth === 0) this.putRecord([LogRecord.endAtomic])
  }

  // HOT: once per settled delivery
  settle(log: QueueLog, from: number, count: number): void {
    const { alive } = log as WalQueue
    this.settles++
    if (this.atomicDepth > 0) this.noteMove(log, from + count - 1)
    if (count === 1) {
      // A message that is not in the log needs no record that it was settled.
      if (!alive.remove(from)) return
    } else {
      const before = alive.count
      alive.removeRange(from, from + count)
      if (alive.count === before) return
    }
    if (this.openSettle >= 0 && this.settleQueue === log.queue && this.openEnd === from) {
      const to = this.ring.words
      const merged = from + count - this.settleFrom()
      to[this.openSettle + 4] = lowWord(merged)
      to[this.openSettle + 5] = highWord(merged)
      this.openEnd = from + count
      return
    }
    this.openNewSettle(log.queue, from, count)
  }

  noteMove(log: QueueLog, position: number): void {
    const queue = log as WalQueue
    queue.movedTo = Math.max(position + 1, queue.movedAt > this.committedUpTo ? queue.movedTo : 0)
    queue.movedAt = this.overflow.position() + 1
  }

  openStream(queue: number, name: string, settings: StreamSettings, owner: StreamOwner): StreamLog {
    assert(this.streams !== undefined, 'the store has opened the streams')
    return this.streams.open(queue, name, settings, owner)
  }

  // HOT: once per logged message
  reserveEntry(size: number): number {
    const index = this.overflow.isEmpty ? this.ring.reserve(size) : -1
    this.words = index < 0 ? new Int32Array(size) : this.ring.words
    return Math.max(index, 0)
  }

  // HOT: once per logged message
  commitEntry(size: number, e: number, bytes: number): number {
    const { ring, words } = this
    this.openRow = -1
    this.openSettle = -1
    const isInRing = words === ring.words
    if (isInRing) ring.commit(size)
    const total = isInRing ? ring.total : this.overflow.add(words, size)
    this.lastReference[words[e] as number] = total
    for (let i = 0; i < (words[e + 6] as number); i++) {
      this.lastReference[words[e + entryWords + i * extentWords] as number] = total
    }
    this.urgent ||= this.isAwaited
    this.unsynced.add(bytes, total)
    return total
  }

  putRecord(words: readonly number[]): void {
    this.put(words, words.length)
    this.earlyRemovals.onRecord(words, this.overflow.position(), this.committedUpTo)
  }

  logHistory(log: QueueLog, position: number, word: number): void {
    // A message that is not in the log does not survive a restart, so its history is not logged
    // either.
    if (!(log as WalQueue).alive.has(position)) return
    this.generations.size += markWords * 4
    this.putOrDefer([LogRecord.mark, log.queue, lowWord(position), highWord(position), word])
  }

  logDelivery(log: QueueLog, position: number, word: number): void {
    this.logHistory(log, position, word)
    this.deliveriesAt = -1
  }

  deliveryBarrier(): number {
    if (this.deliveriesAt < 0 && this.drained()) {
      // The log thread lets marks wait for a message, but not this record.
      this.put([LogRecord.tracking, 1], trackingWords)
      this.deliveriesAt = this.barrier()
    }
    return this.deliveriesAt
  }

  annotate(log: QueueLog, position: number, table: Uint8Array): void {
    if (!(log as WalQueue).alive.has(position)) return
    const record = [LogRecord.annotate, ...annotateRecord(log.queue, position, table)]
    this.generations.size += record.length * 4
    this.put(record, record.length)
  }

  isAlive(log: QueueLog, position: number): boolean {
    return (log as WalQueue).alive.has(position)
  }

  countAlive(log: QueueLog, from: number, to: number): number {
    return (log as WalQueue).alive.countIn(from, to)
  }

  nextAlive(log: QueueLog, from: number): number {
    return (log as WalQueue).alive.firstAlive(from)
  }

  fetch(log: QueueLog): void {
    this.segments.fetch(log as WalQueue)
  }

  readSome(log: QueueLog, wanted: AliveSet, sink: SomeSink): () => void {
    return this.segments.readSome(log as WalQueue, wanted, sink)
  }

  isReading(log: QueueLog): boolean {
    return (log as WalQueue).isReading
  }

  isMemoryShort(): boolean {
    return this.segments.memoryLeft() <= 0
  }

  rewind(log: QueueLog): void {
    this.segments.rewind(log as WalQueue)
  }

  poll(): boolean {
    const any = this.streams?.poll() === true
    return this.segments.poll() || any
  }

  flush(): void {
    this.streams?.flush()
    this.openRow = -1
    this.openSettle = -1
    if (this.drained()) this.overflow.keepsAtomic = false
    this.generations.onFreeMemory(this.arena.freeBytes())
    this.upkeep.step(this.settles)
    const busy = this.ring.publish()
    // No client waits for an acknowledgement to be durable. So a few settles don't wake the log
    // thread: they are synced with the next message, or when the thread next looks by itself.
    if (busy && (this.urgent || this.quietSettles > quietSettlesMax)) this.urge()
    this.committedUpTo = this.ring.releasedTotal()
    this.unsynced.release(this.committedUpTo)
    this.upkeep.collect(this.settles, this.committedUpTo, busy)
  }

  isFailing(): boolean {
    return Atomics.load(this.progress, DurableWord.failing) === 1
  }

  barrier(): number {
    if (!this.drained()) return -1
    // The log thread may read the published records from now on, so they can't be extended any
    // more.
    this.openRow = -1
    this.openSettle = -1
    this.ring.publish()
    const { total } = this.ring
    Atomics.store(this.progress, DurableWord.awaited, total | 0)
    if (this.ring.releasedTotal() !== total) this.urge()
    return total
  }

  /** Wakes the log thread to write and sync all that is published. */
  urge(): void {
    this.urgent = false
    this.quietSettles = 0
    this.bell.ring()
  }

  /** Whether everything that was appended is durable. */
  isSettled(): boolean {
    return this.overflow.isEmpty && this.ring.releasedTotal() === this.ring.total
  }

  private takesTarget(row: number): boolean {
    const { slab, at } = this.messages
    return slab[row] === this.openSlab && at[row] === this.openAt && this.openTargets < targetsMax
  }

  /** False if the ring is full. */
  private addTarget(queue: number, position: number, expiry: number): boolean {
    const { ring } = this
    const size = targetRecordWords + (expiry === 0 ? 0 : expiryWords)
    const index = ring.reserve(size)
    if (index < 0) return false
    const to = ring.words
    to[index] = (size << 8) | (expiry === 0 ? LogRecord.target : LogRecord.targetTimed)
    to[index + 1] = queue
    to[index + 2] = lowWord(position)
    to[index + 3] = highWord(position)
    if (expiry !== 0) {
      to[index + 4] = lowWord(expiry)
      to[index + 5] = highWord(expiry)
    }
    ring.commit(size)
    this.openTargets++
    this.generations.size += timedTargetWords * 4
    return true
  }

  private settleFrom(): number {
    return numberAt(this.ring.words, this.openSettle + 2)
  }

  private openNewSettle(queue: number, from: number, count: number): void {
    const { ring } = this
    this.generations.size += settleWords * 4
    this.quietSettles++
    const index = this.overflow.isEmpty && !this.isInFanOut ? ring.reserve(settleWords) : -1
    if (index < 0) {
      const range = [lowWord(from), highWord(from), lowWord(count), highWord(count)]
      this.putOrDefer([LogRecord.settle, queue, ...range])
      return
    }
    const to = ring.words
    to[index] = (settleWords << 8) | LogRecord.settle
    to[index + 1] = queue
    to[index + 2] = lowWord(from)
    to[index + 3] = highWord(from)
    to[index + 4] = lowWord(count)
    to[index + 5] = highWord(count)
    ring.commit(settleWords)
    this.openRow = -1
    this.openSettle = index
    this.settleQueue = queue
    this.openEnd = from + count
  }

  /**
   * Appends a record (its type, then its words from the second on), or keeps it in `overflow` until
   * there is room.
   */
  private put(record: readonly number[], size: number): void {
    this.openRow = -1
    this.openSettle = -1
    this.overflow.add(record, size)
    this.drained()
  }

  private putOrDefer(record: readonly number[]): void {
    if (this.isInFanOut) this.deferred.push(record)
    else this.putRecord(record)
  }

  /**
   * Moves records from `overflow` to the ring. True if none is left; otherwise the log thread wakes
   * the shard after its next commit, and the shard tries again.
   */
  private drained(): boolean {
    if (!this.overflow.isEmpty && this.overflow.drain()) this.urgent = true
    return this.overflow.isEmpty
  }

  private takes(words: number): boolean {
    // Whoever is refused tries again after the next commit, for which the log thread wakes the
    // shard (see `rest`). So there is no need to ask the ring for a wake-up.
    return this.overflow.isEmpty && this.ring.hasRoom(words)
  }

  private sayTracked(): void {
    if (!this.tracksDeliveries) return
    for (const { queue, owner, trackedFrom } of this.queues.values()) {
      if (this.tracks(owner)) this.sayDelivered(queue, trackedFrom)
    }
    this.put([LogRecord.tracking, 1], trackingWords)
  }

  /**
   * Logs that a segment is not needed any more. Returns the log position at which this is durable,
   * or 0 if there is no room now.
   */
  private sayDropped(generation: number, number: number): number {
    if (!this.takes(segmentWords)) return 0
    this.put([LogRecord.segmentDropped, generation, number], segmentWords)
    return this.ring.total
  }
}

/** With more settle records than this, `flush` wakes the log thread for them alone. */
const quietSettlesMax = 200
/**
 * No further message is taken while more bytes than this wait to be synced. A slow disk writes as
 * much in a fifth of a second.
 */
const unsyncedBytesMax: number = 32 * 1024 * 1024
/**
 * While the disk refuses, the log takes the messages that were on their way when the alarm began, up to this many bytes.
 * They would otherwise hold up all that is behind them: logins, acknowledgements, and the purge that makes room.
 */
const failingBytesMax: number = 256 * 1024 * 1024
