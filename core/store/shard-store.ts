// What one shard stores on disk: creates its log, and reads everything back at a start.

import { basename, join } from 'node:path'
import { assert } from '../../shared/assert.ts'
import { Doorbell } from '../../shared/bus/doorbell.ts'
import { Lane } from '../../shared/bus/lane.ts'
import type { StreamMemory } from '../../shared/bus/mail.ts'
import { RingReader, RingWriter } from '../../shared/bus/ring.ts'
import type { WriteLog } from '../../shared/log.ts'
import { levelOf } from '../model/log/log.ts'
import type { ShardStorage, UnloadedQueues } from '../model/log/storage.ts'
import type { ShardMemory } from '../model/message/shard-memory.ts'
import type { Disk } from './files/disk.ts'
import { batchRemovals } from './files/disk.ts'
import { asideFolder, segmentFolder, walFolder } from './files/layout.ts'
import { EntryKeeper, keepNothing } from './format/entry-keeper.ts'
import { settledMarkSuffix } from './format/wal-format.ts'
import { queueOfKey } from './format/wal-queue.ts'
import type { RecoveryPlace, WalEnd } from './recovery/recovery.ts'
import { WalRecovery } from './recovery/recovery.ts'
import { Replay } from './recovery/replay.ts'
import type { ReplayQueue } from './recovery/replay-queue.ts'
import { isUnfinished, missingSegments, needlesslyMarked } from './recovery/segment-state.ts'
import type { OnExpiries, SegmentListing, StoredSegment } from './segments/segment-reader.ts'
import { byAge, listSegments, salvageSegment } from './segments/segment-reader.ts'
import { idsInFiles } from './stored-ids.ts'
import { ShardStreams } from './streams/shard-streams.ts'
import { recoverStreams } from './streams/stream-recovery.ts'
import { WalLog } from './wal/wal-log.ts'

/**
 * Milliseconds that a shutdown waits for the log at most. The supervisor waits a little longer for
 * the shard.
 */
const closeMs = 400

export interface ShardStoreParts {
  readonly disk: Disk
  readonly folder: string
  readonly ring: SharedArrayBuffer
  readonly requests: SharedArrayBuffer
  readonly replies: SharedArrayBuffer
  readonly salt: number
  /** The last process shut down in order. */
  readonly stoppedCleanly: boolean
  /** See Log. */
  readonly tracksDeliveries?: boolean
  /** See WalLogParts. */
  readonly staysSmall?: () => boolean
  readonly queueMemoryBudget: number
  /** While the node uses more bytes of slabs than this, waiting messages are kept on disk only. */
  readonly memoryBudget: number
  /** Size of a generation of the log. Only tests change it. */
  readonly generationBytes: number
  /** The doorbell of the log thread. */
  readonly bell: SharedArrayBuffer
  /** Tells gateways how far the log is synced (see CommitProgress). */
  readonly durable: SharedArrayBuffer
  /** The doorbell of the shard, which the log thread rings. */
  readonly shardBell: SharedArrayBuffer
  readonly streams: StreamMemory
  /** Called when a stream is read for the first time, to start the reader thread. */
  readonly onReaderNeeded: () => void
  readonly onReport: WriteLog
}

export class ShardStore implements ShardStorage {
  readonly queueMemoryBudget: number
  /** The leader of a cluster learns this only just before it recovers. */
  stoppedCleanly: boolean
  private readonly parts: ShardStoreParts
  private memory: ShardMemory | undefined
  private log: WalLog | undefined

  constructor(parts: ShardStoreParts) {
    this.queueMemoryBudget = parts.queueMemoryBudget
    this.stoppedCleanly = parts.stoppedCleanly
    this.parts = parts
    this.memory = undefined
    this.log = undefined
  }

  createLog(memory: ShardMemory): WalLog {
    this.memory = memory
    const { ring, requests, replies, bell, onReport } = this.parts
    this.log = new WalLog({
      generationBytes: this.parts.generationBytes,
      staysSmall: this.parts.staysSmall,
      salt: this.parts.salt,
      tracksDeliveries: this.parts.tracksDeliveries === true,
      memoryBudget: this.parts.memoryBudget,
      ring: new RingWriter(ring),
      requests: new RingWriter(requests),
      replies: new RingReader(replies),
      bell: new Doorbell(bell),
      durable: this.parts.durable,
      arena: memory.arena,
      readSlabs: memory.readSlabs,
      messages: memory.messages,
      reclaimer: memory.reclaimer,
      onMissing: (name) => this.reportMissing(name),
      onLost: (queue, messages) =>
        onReport('error', 'messages could not be read back: they are lost', {
          code: 'data_damaged',
          queue,
          messages,
        }),
    })
    this.log.streams = this.createStreamDesk(this.log, memory)
    return this.log
  }

  private createStreamDesk(log: WalLog, memory: ShardMemory): ShardStreams {
    const { bell, folder, streams, onReaderNeeded } = this.parts
    const readerBell = new Doorbell(streams.readerBell)
    return new ShardStreams({
      appender: log,
      folder,
      replies: new RingReader(streams.replies),
      logBell: new Doorbell(bell),
      toReader: new Lane(new RingWriter(streams.toReader), readerBell),
      fromReader: new RingReader(streams.fromReader),
      readerBell,
      reclaimer: memory.reclaimer,
      onReaderNeeded,
    })
  }

  recover(unloaded?: UnloadedQueues): void {
    const { log, memory } = this
    assert(log !== undefined && memory !== undefined, 'the shard has made its log')
    const { disk, folder } = this.parts
    disk.makeFolder(walFolder(folder))
    disk.makeFolder(segmentFolder(folder))
    const ids = [...log.queues.keys(), ...(unloaded?.durableIds() ?? [])]
    const keeper = new EntryKeeper(memory.arena, memory.slabs, memory.messages)
    const replay = new Replay(keeper, ids)
    const listing = this.listSegments(ids, (times, queue) => replay.addExpiries(queue, times))
    const { segments } = listing
    for (const { runs } of segments) for (const run of runs) replay.addStored(run)
    const end = new WalRecovery(this.place(asideFolder(folder)), replay).run()
    for (const key of replay.queues.keys()) {
      const id = queueOfKey(key)
      unloaded?.load(id, replay.isForgotten(id))
    }
    const messages = this.putBack(log, replay)
    this.recoverStreams(log)
    let last = -1
    for (const segment of segments) {
      last = Math.max(last, segment.generation)
      if (this.isStray(segment, log, replay)) continue
      if (!replay.segments.has(basename(segment.path))) this.syncSegment(segment.path)
      log.segments.add(segment.generation, segment.number, segment.size)
      for (const { queue, from, to, count, offset } of segment.runs) {
        log.segments.addRun(queue, from, to, count, offset)
        if (!log.queues.has(queue)) log.retirePositions(queue, to)
      }
    }
    // The next generation that is retired must not get the number of an existing segment.
    const named = [...ids, ...replay.unknown, ...replay.deleted]
    log.start({ ...end, generation: Math.max(end.generation, last + 2) }, replay.isTracked, named)
    for (const name of needlesslyMarked(listing, replay))
      disk.remove(join(segmentFolder(folder), name + settledMarkSuffix))
    for (const name of missingSegments(listing, replay)) this.reportMissing(name)
    this.report(memory.shard, end, replay, messages)
  }

  storedIds(): number[] | undefined {
    const { disk, folder, salt, onReport } = this.parts
    try {
      const ids = [...(this.log?.ids() ?? []), ...idsInFiles(disk, folder, salt)]
      // The ids that deduplicate are stored under the negative id of their queue or exchange.
      return ids.filter(Number.isInteger).map(Math.abs)
    } catch (error) {
      const text = 'the files cannot be searched for ids that are free again: this is tried later'
      onReport('warn', text, { folder, cause: (error as Error).message })
      return undefined
    }
  }

  private reportMissing(name: string): void {
    const fields = { code: 'data_missing', name } as const
    this.parts.onReport('error', 'a segment is missing: its messages are lost', fields)
  }

  private recoverStreams({ streams }: WalLog): void {
    const { disk, folder, onReport } = this.parts
    if (streams === undefined) return
    batchRemovals(disk, () => recoverStreams(disk, folder, streams, !this.stoppedCleanly, onReport))
  }

  private place(aside: string | undefined): RecoveryPlace {
    const { disk, folder, salt } = this.parts
    return { disk, folder: walFolder(folder), salt, aside }
  }

  /**
   * Lists all segments. Unfinished ones are removed, and of damaged ones everything is used that
   * can be read.
   */
  private listSegments(ids: readonly number[], onExpiries: OnExpiries): SegmentListing {
    const { disk, folder, salt, onReport } = this.parts
    const listing = listSegments(disk, segmentFolder(folder), salt, onExpiries)
    const { segments, broken } = listing
    if (broken.length === 0) return listing
    // A segment without a valid footer is either unfinished or damaged. The log tells which, so
    // read it first.
    const replay = new Replay(keepNothing, ids)
    const end = new WalRecovery(this.place(undefined), replay).run()
    const all = [...segments]
    for (const segment of broken) {
      const { path } = segment
      if (isUnfinished(segment, end, replay)) {
        disk.remove(path)
        // If a power loss brought it back later, it would count as damaged.
        disk.syncFolder(segmentFolder(folder))
        onReport('info', 'a segment was not finished: its messages are in other files', { path })
        continue
      }
      const salvaged = salvageSegment(disk, segment, salt, onExpiries)
      if (salvaged.runs.length === 0) {
        const savedAs = this.moveAside(path)
        onReport('error', 'a segment is damaged: its messages are lost', {
          code: 'data_damaged',
          path,
          savedAs,
        })
        continue
      }
      onReport('error', 'a segment is damaged at its end: what is whole in it is used', {
        code: 'data_damaged',
        path,
      })
      all.push(salvaged)
    }
    return { ...listing, segments: all.sort(byAge) }
  }

  /**
   * Whether a segment has only messages of unknown queues that were never deleted. Then something
   * else is wrong, so the segment is moved aside and not removed.
   */
  private isStray({ path, runs }: StoredSegment, log: WalLog, replay: Replay): boolean {
    if (runs.some(({ queue }) => log.queues.has(queue))) return false
    const unknown = runs.filter(({ queue }) => !replay.deleted.has(queue))
    if (unknown.length === 0) return false
    const queues = unknown.map(({ queue }) => queue)
    const text = 'a segment holds messages of queues that are gone: moved aside'
    this.parts.onReport('warn', text, { path, savedAs: this.moveAside(path), queues })
    return true
  }

  /** The log does not name this segment yet, so the last process may have ended before its sync. */
  private syncSegment(path: string): void {
    const { disk, folder } = this.parts
    const fd = disk.open(path, false)
    try {
      disk.sync(fd)
    } finally {
      disk.close(fd)
    }
    disk.syncFolder(segmentFolder(folder))
  }

  private moveAside(path: string): string {
    const { disk, folder } = this.parts
    const savedAs = join(asideFolder(folder), basename(path))
    disk.makeFolder(asideFolder(folder))
    disk.rename(path, savedAs)
    return savedAs
  }

  /** Puts the messages of the log back into their queues. Returns how many there are. */
  private putBack(log: WalLog, replay: Replay): number {
    let messages = 0
    for (const [key, replayed] of replay.queues) {
      const id = queueOfKey(key)
      if (key !== id) log.queues.get(id)?.owner.restoreLevel(levelOf(replayed.base))
      const walQueue = log.queues.get(key)
      if (walQueue === undefined) continue
      const queue = walQueue.owner
      const alive = replayed.stored
      // A queue may settle a message as it gets it back. The first checkpoint makes that durable.
      walQueue.alive = alive
      const stored = alive.count
      if (stored > 0)
        queue.restoreStored(
          stored,
          alive.firstAlive(0),
          replayed.storedTo,
          replayed.bytesStored(),
          replayed.sizedSpans(),
        )
      replayed.history.each((position, word) => queue.restoreHistory(position, word))
      for (const [position, table] of replayed.annotations) {
        queue.restoreAnnotation?.(position, table)
      }
      replayed.expiries.takeAll((position, at) => {
        if (replayed.isAlive(position)) queue.restoreExpiry(position, at)
      })
      replayed.each((position, row) => {
        alive.add(position)
        queue.restore(row, position)
      })
      alive.skipTo(replayed.next)
      walQueue.trackedFrom = this.deliveredTo(
        replayed,
        replay.isTracked && queue.history !== undefined,
      )
      queue.restoreEnd(replayed.next, walQueue.trackedFrom)
      messages += stored + replayed.count
    }
    for (const [key, { base, owner }] of log.queues) {
      if (!replay.queues.has(key)) owner.restoreEnd(base, base)
    }
    return messages
  }

  /** The position below which messages count as delivered before, whatever their history says. */
  private deliveredTo({ base, next, deliveredTo }: ReplayQueue, isTracked: boolean): number {
    if (isTracked && deliveredTo === Number.POSITIVE_INFINITY) return base
    // As in RabbitMQ's classic queues (head of rabbit_variable_queue.erl, 4.0): which messages
    // were delivered is known only after an orderly shutdown. After any other, all messages count
    // as delivered before.
    return isTracked || this.stoppedCleanly ? Math.min(next, deliveredTo) : next
  }

  /** Returns whether all that was written is durable. */
  close(): boolean {
    const { log } = this
    if (log === undefined) return true
    log.stop()
    const bell = new Doorbell(this.parts.shardBell)
    const deadline = performance.now() + closeMs
    for (;;) {
      const seen = bell.seen()
      log.flush()
      log.urge()
      const left = deadline - performance.now()
      if (log.isSettled() || left <= 0) return log.isSettled()
      if (!log.rest(true)) bell.sleep(seen, left)
    }
  }

  private report(shard: number, end: WalEnd, replay: Replay, messages: number): void {
    const { onReport } = this.parts
    for (const { kind, file, offset, size, savedAs } of end.damage) {
      const text = damageTexts[kind]
      const fields = { shard, file, offset, size, savedAs }
      const code = kind === 'damaged' ? 'data_damaged' : 'data_missing'
      if (kind === 'torn tail') onReport('warn', text, fields)
      else onReport('error', text, { code, ...fields })
    }
    if (replay.incomplete > 0) {
      const messages = replay.incomplete
      onReport('error', 'messages of which a part is damaged: they are lost', {
        code: 'data_damaged',
        shard,
        messages,
      })
    }
    for (const [queue, count] of replay.orphans) {
      onReport('warn', 'messages of a queue that is gone: dropped', {
        shard,
        queue,
        messages: count,
      })
    }
    if (messages > 0) onReport('info', 'messages recovered', { shard, messages })
  }
}

const damageTexts = {
  'torn tail': 'the log ended in a write that was not finished: cut there',
  damaged: 'a part of the log is damaged: it was left out',
  missing: 'a part of the log is missing',
  'last gone': 'the newest file of the log is gone, and what was only in it',
  gone: 'the log of this shard is gone, and what was only in it',
} as const
