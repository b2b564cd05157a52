// The shard's side of segments: files to which messages are copied that still wait when their part
// of the log is retired. This knows which messages of which queues are in which segment, asks the
// log thread to read them back, and lets it remove segments that are not needed any more.

import { assert } from '../../../shared/assert.ts'
import type { Arena } from '../../../shared/bus/arena.ts'
import type { Doorbell } from '../../../shared/bus/doorbell.ts'
import type { RingReader, RingWriter } from '../../../shared/bus/ring.ts'
import { SlotTable } from '../../../shared/bus/slot-table.ts'
import { highWord, joinWords, lowWord } from '../../../shared/bytes/words.ts'
import type { AliveSet } from '../../model/log/alive-set.ts'
import type { SomeSink } from '../../model/log/log.ts'
import { levelOf } from '../../model/log/log.ts'
import type { MessageTable } from '../../model/message/message-table.ts'
import type { ReadSlabs } from '../../model/message/read-slabs.ts'
import {
  LogReply,
  LogRequest,
  ReadFailure,
  readRequestWords,
  SegmentDrop,
} from '../format/log-wire.ts'
import { RunIndex } from '../format/run-index.ts'
import { segmentBlockBytes, segmentName } from '../format/wal-format.ts'
import type { StoredRun } from '../format/wal-queue.ts'
import { levelKey, WalQueue } from '../format/wal-queue.ts'
import { ChunkReader } from './chunk-reader.ts'
import { requestDrop } from './segment-drops.ts'
import { readFactorMax } from './segment-layout.ts'
import { SingleReads } from './single-reads.ts'
import type { Segment } from './sparse-segments.ts'
import { isDead, SparseSegments } from './sparse-segments.ts'

/**
 * Bytes of one read: some 10 000 small messages, or 16 of 64 KiB. `smallChunkBytes` is for when
 * memory is short, and for the first read of a search, or from a segment that many queues share.
 */
const chunkBytes: number = 1024 * 1024
const smallChunkBytes: number = 2 * segmentBlockBytes

/** Milliseconds until a read that the disk refused is tried again. */
const retryMs = 1000

/** The parts of a large message are collected outside of the arena, so only a few of them are read at a time. */
const largeReadsMax = 4
/** While the reads under way have more bytes than this, only one such message goes on. */
const parallelBytesMax: number = 4 * 1024 * 1024

interface Fetch {
  readonly queue: WalQueue
  readonly run: StoredRun
  readonly slab: number
  readonly at: number
  readonly size: number
  /** Of this piece, and of the parts that earlier ones have brought. */
  readonly bytesToCopy: number
  /** The piece before lay within a large message. */
  readonly isLarge: boolean
}

export interface SegmentsParts {
  readonly requests: RingWriter
  readonly replies: RingReader
  readonly bell: Doorbell
  readonly arena: Arena
  readonly readSlabs: ReadSlabs
  readonly messages: MessageTable
  readonly salt: number
  /** While the node uses more bytes of slabs than this, waiting messages are kept on disk only. */
  readonly memoryBudget: number
  /**
   * Segments smaller than this are never rewritten, however little in them is alive (not settled).
   */
  readonly compactBytes: number
  readonly queues: ReadonlyMap<number, WalQueue>
  /** Called when the log thread has finished a new segment. */
  readonly onSegment: (generation: number, number: number) => void
  /**
   * Called when a segment is not needed any more, to log that. Returns the log position at which
   * this is durable, or 0 if there is no room now: then it is called again later.
   */
  readonly onDead: (generation: number, number: number) => number
  /** Called when the log thread has retired the generations up to this one. */
  readonly onRetired: (generation: number) => void
  readonly onMissing: (name: string) => void
  /** Called when `missing` messages in [from, from + count) could not be read back. */
  readonly onLost: (queue: WalQueue, from: number, count: number, missing: number) => void
}

export class Segments {
  /** Total size of all segments in bytes. */
  bytes: number
  private readonly parts: SegmentsParts
  private readonly chunk: ChunkReader
  private segments: Segment[]
  private readonly fetches: SlotTable<Fetch>
  /** Queues whose next read found no free slab or no room in the ring. `poll` tries again. */
  private postponed: WalQueue[]
  /** Queues that wait for their turn to read the rest of a large message. */
  private readonly unfinished: WalQueue[] = []
  private largeReads = 0
  private bytesToCopy = 0
  /** A read has found no memory since the last `poll`, so the others need not look. */
  private lacksMemory = false
  /** Queues whose read the disk has refused. They try again at `retryAt`. */
  private readonly refused: WalQueue[]
  private retryAt: number
  /**
   * Queues with messages in new segments, and up to which position. These messages may leave memory
   * when the log thread reports that the generation is retired.
   */
  private readonly announced: Map<WalQueue, number>
  private readonly sparse: SparseSegments

  constructor(parts: SegmentsParts) {
    this.bytes = 0
    this.parts = parts
    this.chunk = new ChunkReader(parts.arena, parts.readSlabs.copies, parts.messages, parts.salt)
    this.segments = []
    this.fetches = new SlotTable()
    this.postponed = []
    this.refused = []
    this.retryAt = 0
    this.announced = new Map()
    this.sparse = new SparseSegments(parts.requests, parts.compactBytes)
  }

  /** Adds a segment. Its runs follow, by `addRun`. */
  add(generation: number, number: number, size: number): void {
    this.segments.push({
      generation,
      number,
      size,
      runs: [],
      count: 0,
      compacting: false,
      firstAlive: 0,
      deadAt: 0,
      damaged: false,
      isRemoved: false,
    })
    this.bytes += size
  }

  /** All segments that are still needed. */
  needed(): readonly Segment[] {
    return this.segments
  }

  /** Notes that the segment added last holds `count` messages of a queue, in [from, to): a run. */
  addRun(id: number, from: number, to: number, count: number, offset: number): void {
    const segment = this.segments[this.segments.length - 1]
    const queue = this.parts.queues.get(levelKey(id, from))
    if (segment === undefined) return
    segment.count += count
    if (queue === undefined) return
    segment.runs.push({ queue, from, to, offset })
    if (this.sparse.isReplacing()) {
      this.sparse.replaceRun(queue, { segment, from, to, offset })
      return
    }
    const alive = queue.alive.firstAlive(0)
    while (queue.runs[0] !== undefined && queue.runs[0].to <= alive) queue.runs.shift()
    queue.runs.push({ segment, from, to, offset })
    this.announced.set(queue, Math.max(to, this.announced.get(queue) ?? 0))
  }

  /** Handles the answers of the log thread. True if there were any. */
  poll(): boolean {
    const { replies } = this.parts
    this.lacksMemory = false
    this.continueLargeReads()
    if (this.postponed.length > 0 || this.refused.length > 0) this.retry()
    if (!replies.look()) return false
    const { words } = replies
    for (let i = replies.next(); i >= 0; i = replies.next()) {
      const type = (words[i] as number) & 255
      if (type === LogReply.read) this.onRead(words[i + 1] as number, words[i + 2] as number)
      else if (type === LogReply.segment) {
        const size = joinWords(words[i + 3] as number, words[i + 4] as number)
        this.add(words[i + 1] as number, words[i + 2] as number, size)
        this.parts.onSegment(words[i + 1] as number, words[i + 2] as number)
      } else if (type === LogReply.run) {
        const from = joinWords(words[i + 2] as number, words[i + 3] as number)
        const to = joinWords(words[i + 4] as number, words[i + 5] as number)
        const offset = joinWords(words[i + 7] as number, words[i + 8] as number)
        this.addRun(words[i + 1] as number, from, to, words[i + 6] as number, offset)
      } else this.onStep(type, words, i)
    }
    this.continueLargeReads()
    if (replies.release()) this.parts.bell.ring()
    return true
  }

  /**
   * Reads the next messages of the queue that are on disk only, unless a read is on its way
   * already.
   */
  fetch(queue: WalQueue): void {
    if (queue.fetching) return
    queue.fetching = true
    this.request(queue)
  }

  /** Lets the next read of the queue begin with its first segment again. */
  rewind(queue: WalQueue): void {
    queue.loadedTo = 0
    queue.runs.length = 0
    this.collectRuns(queue, queue)
  }

  /** Reads single messages from disk (see `readSome` of Log). */
  readSome(queue: WalQueue, wanted: AliveSet, sink: SomeSink): () => void {
    const owner = new SingleReads(queue.owner, wanted, sink)
    const pass = new WalQueue(queue.queue, owner, levelOf(queue.base))
    pass.alive = wanted
    this.collectRuns(queue, pass)
    return () => {
      if (!queue.deleted) this.fetch(pass)
    }
  }

  /** `reader` is the queue itself, or a pass of `readSome`. */
  private collectRuns(queue: WalQueue, reader: WalQueue): void {
    for (const segment of this.segments) {
      for (const run of segment.runs) {
        if (run.queue !== queue) continue
        const { from, to, offset } = run
        if (reader !== queue) run.index ??= new RunIndex(from, offset)
        reader.runs.push({
          segment,
          from,
          to,
          offset,
          index: reader === queue ? undefined : run.index,
        })
      }
    }
  }

  /**
   * Removes segments in which nothing is alive, once the log record that says so is durable.
   * `committed` is the log position up to which everything is synced.
   */
  collect(committed: number): void {
    const { requests } = this.parts
    let kept = 0
    for (const segment of this.segments) {
      if (segment.deadAt === 0 && isDead(segment)) {
        segment.deadAt = this.parts.onDead(segment.generation, segment.number)
      }
      const done = segment.deadAt !== 0 && segment.deadAt <= committed
      if (done && requestDrop(requests, segment, finalDrop(segment))) this.bytes -= segment.size
      else this.segments[kept++] = segment
    }
    this.segments.length = kept
    this.send()
  }

  /** See `SparseSegments.hurry`. */
  wantsRetirement(settles: number): boolean {
    const wants = this.sparse.hurry(this.segments, settles)
    if (wants) this.send()
    return wants
  }

  private onStep(type: number, words: Int32Array, i: number): void {
    if (type === LogReply.compacting) {
      this.sparse.begin(this.segments, words[i + 1] as number, words[i + 2] as number)
    } else if (type === LogReply.compacted) {
      this.segments = this.sparse.end(this.segments, words[i + 1] === 1)
    } else if (type === LogReply.retired) this.onRetired(words[i + 1] as number)
  }

  private onRetired(generation: number): void {
    this.parts.onRetired(generation)
    this.sparse.look(this.segments)
    const bytes = Math.max(0, this.memoryLeft()) / this.announced.size
    for (const [queue, to] of this.announced) if (!queue.deleted) queue.owner.pageOut(to, bytes)
    this.announced.clear()
    this.send()
  }

  memoryLeft(): number {
    const { arena, memoryBudget } = this.parts
    // In a small container, the rest of the process takes most of the watermark.
    return Math.min(memoryBudget, arena.roomBytes() / 3) - arena.used() * arena.slabBytes
  }

  private retry(): void {
    const again = this.postponed
    this.postponed = []
    if (this.refused.length > 0 && performance.now() >= this.retryAt) {
      again.push(...this.refused.splice(0))
    }
    for (const queue of again) if (!queue.deleted) this.request(queue)
  }

  private continueLargeReads(): void {
    const { unfinished } = this
    while (unfinished.length > 0 && this.largeReads < largeReadsMax) {
      if (this.largeReads > 0 && this.bytesToCopy > parallelBytesMax) return
      const queue = unfinished[0] as WalQueue
      if (!queue.deleted && !this.tryRequest(queue, true)) return
      unfinished.shift()
    }
  }

  private request(queue: WalQueue): void {
    if (!this.tryRequest(queue, false)) this.postponed.push(queue)
  }

  /** False if there is no room for the read yet. */
  private tryRequest(queue: WalQueue, isLarge: boolean): boolean {
    const { readSlabs, requests } = this.parts
    const slabs = readSlabs.pieces
    const run = this.currentRun(queue)
    if (run === undefined) {
      this.end(queue, true)
      return true
    }
    this.lacksMemory ||= !readSlabs.hasRoom(this.bytesToCopy)
    if (this.lacksMemory) return false
    const isShort =
      !run.isBegun && (run.index !== undefined || run.segment.runs.length > readFactorMax)
    const size = isShort || this.memoryLeft() <= 0 ? smallChunkBytes : chunkBytes
    // Int32 words are read from the slab, so the chunk begins at a multiple of 4.
    if (!requests.hasRoom(readRequestWords) || !slabs.take(size + 4)) return false
    const at = (slabs.at + 3) & ~3
    run.isBegun = true
    queue.isReading = true
    const bytesToCopy = size + (run.parts?.bytes ?? 0)
    const fetch = { queue, run, slab: slabs.slab, at, size, bytesToCopy, isLarge }
    this.bytesToCopy += bytesToCopy
    if (isLarge) this.largeReads++
    const index = requests.reserve(readRequestWords)
    const { words } = requests
    words[index] = (readRequestWords << 8) | LogRequest.read
    words[index + 1] = this.fetches.add(fetch)
    words[index + 2] = run.segment.generation
    words[index + 3] = run.segment.number
    words[index + 4] = lowWord(run.offset)
    words[index + 5] = highWord(run.offset)
    words[index + 6] = fetch.slab
    words[index + 7] = at
    words[index + 8] = size
    requests.commit(readRequestWords)
    this.send()
    return true
  }

  /**
   * The run with the next messages to read from disk. Runs before it are dropped from the queue's
   * list.
   */
  private currentRun(queue: WalQueue): StoredRun | undefined {
    const { alive, owner, runs } = queue
    const from = Math.max(owner.storedFrom(), queue.loadedTo)
    const to = owner.storedTo()
    for (let run = runs[0]; run !== undefined && from < to; run = runs[0]) {
      const next = alive.firstAlive(Math.max(run.from, from))
      if (next < run.to) return next < to ? seek(run, next) : undefined
      if (run.to > to) return undefined
      runs.shift()
    }
    return undefined
  }

  private onRead(request: number, size: number): void {
    const fetch = this.fetches.remove(request)
    assert(fetch !== undefined, 'each read is answered once')
    const { queue, run, slab, at, size: asked } = fetch
    queue.isReading = false
    this.bytesToCopy -= fetch.bytesToCopy
    if (fetch.isLarge) this.largeReads--
    const [loadedTo, partBytes] = [queue.loadedTo, run.parts?.bytes ?? 0]
    let outcome: 'more' | 'full' | 'end' = 'end'
    if (!queue.deleted && size >= 0) {
      outcome = this.chunk.read(queue, run, slab, at, size, asked)
      if (this.chunk.damaged) run.segment.damaged = true
    }
    this.parts.readSlabs.pieces.close(slab)
    if (queue.deleted) return
    if (size === ReadFailure.refused) {
      this.refused.push(queue)
      this.retryAt = performance.now() + retryMs
      return
    }
    if (outcome === 'full') {
      this.postponed.push(queue)
      return
    }
    if (outcome === 'more' && queue.loadedTo === loadedTo && (run.parts?.bytes ?? 0) > partBytes) {
      if (fetch.isLarge) this.unfinished.unshift(queue)
      else this.unfinished.push(queue)
      return
    }
    if (outcome === 'end' && queue.runs[0] === run) {
      const wasRewritten = size === ReadFailure.missing && run.segment.runs.length === 0
      if (wasRewritten) this.renewRuns(queue)
      else queue.runs.shift()
      if (size === ReadFailure.missing && !wasRewritten) this.onMissing(run.segment)
    }
    this.end(queue, this.currentRun(queue) === undefined)
  }

  private onMissing(segment: StoredRun['segment']): void {
    if (!segment.damaged) this.parts.onMissing(segmentName(segment.generation, segment.number))
    segment.damaged = true
  }

  /** A pass of `readSome` has a list of runs of its own, in which a rewriting replaces nothing. */
  private renewRuns(pass: WalQueue): void {
    const queue = this.parts.queues.get(levelKey(pass.queue, pass.base))
    pass.runs.length = 0
    if (queue !== undefined) this.collectRuns(queue, pass)
  }

  private end(queue: WalQueue, exhausted: boolean): void {
    const from = queue.owner.storedFrom()
    const to = queue.owner.storedTo()
    queue.fetching = false
    const missing = queue.owner.loadEnd(exhausted)
    if (missing > 0) this.parts.onLost(queue, from, to - from, missing)
  }

  private send(): void {
    if (this.parts.requests.publish()) this.parts.bell.ring()
  }
}

function finalDrop({ damaged, isRemoved }: Segment): number {
  if (isRemoved) return SegmentDrop.withMark
  return damaged ? SegmentDrop.aside : SegmentDrop.remove
}

/** Moves a run to the message at `position`, as far as its index knows the way. */
function seek(run: StoredRun, position: number): StoredRun {
  if (run.index === undefined || run.sought === position) return run
  const offset = run.index.offsetFor(position)
  const isPassed = position < (run.sought ?? 0)
  run.sought = position
  if (offset <= run.offset && !isPassed) return run
  run.offset = offset
  run.parts?.truncate(0)
  run.isBegun = false
  return run
}
