// Replays the ops of a log, to find out which messages are in which queues. Ops come in the order
// in which they were written. Messages of queues that no longer exist are counted and left out.

import { joinWords } from '../../../shared/bytes/words.ts'
import { levelOf, levelSpan } from '../../model/log/log.ts'
import type { MessageKeeper } from '../format/entry-keeper.ts'
import type { Expiries } from '../format/expiries.ts'
import { MessageParts } from '../format/message-parts.ts'
import {
  annotationAt,
  enqueueHeadWords,
  entryBytes,
  inParts,
  Op,
  segmentName,
  settleBitsPositions,
  targetCountOf,
  targetWordsOf,
  timedTargetWords,
} from '../format/wal-format.ts'
import { levelKey, queueOfKey } from '../format/wal-queue.ts'
import type { Run } from '../segments/segment-writer.ts'
import { ReplayQueue } from './replay-queue.ts'

export class Replay {
  /** Whoever wrote the log last has tracked deliveries (see Log.tracksDeliveries). */
  isTracked: boolean
  /** The durable queues that have had messages, with an entry for each priority level, by `levelKey`. */
  readonly queues: Map<number, ReplayQueue>
  /**
   * How many messages there are for queues that don't exist, though the log does not say that they
   * were deleted. By queue.
   */
  readonly orphans: Map<number, number>
  /** The ids that the log or a segment names although no queue has them. */
  readonly unknown: Set<number> = new Set()
  /** Queues that were deleted in the log. */
  readonly deleted: Set<number>
  /**
   * How many messages can't be restored because a part of them is damaged. A message in several
   * queues counts once for each.
   */
  incomplete: number
  /** Names of the segments that must exist according to the log. */
  readonly segments: Set<string>
  /** The generations of which the log names a segment, also if that was dropped later. */
  readonly segmentGenerations: Set<number> = new Set()
  /** The type of an op that was passed over, since this version does not know it. */
  unknownOp: number | undefined
  /** The queues that a checkpoint names. */
  private readonly checkpointed: Set<number> = new Set()
  private readonly keeper: MessageKeeper
  private readonly ids: ReadonlySet<number>
  private readonly parts: MessageParts
  private hasLevels: boolean

  /** `queues`: the ids of all durable queues. */
  constructor(keeper: MessageKeeper, queues: Iterable<number>) {
    this.keeper = keeper
    this.queues = new Map()
    this.ids = new Set(queues)
    this.orphans = new Map()
    this.deleted = new Set()
    this.incomplete = 0
    this.segments = new Set()
    this.parts = new MessageParts()
    this.hasLevels = false
    this.isTracked = false
  }

  /** Applies the ops in `words[from, to)`; `bytes` are the same memory. */
  apply(words: Int32Array, bytes: Buffer, from: number, to: number): void {
    for (let w = from; w < to;) {
      const head = words[w] as number
      const type = head & 255
      if (type === Op.enqueue) this.enqueue(words, bytes, w)
      else if (type === Op.settle) this.settle(words, w)
      else if (type === Op.part) this.parts.add(words, bytes, w)
      else if (type === Op.settleBits) this.settleBits(words, w)
      else if (type === Op.mark) this.mark(words, w)
      else if (type === Op.annotate) this.annotate(words, w)
      else if (type === Op.queueDeleted) this.deleteQueue(words[w + 1] as number)
      else if (type === Op.segment) this.noteSegment(words, w)
      else if (type === Op.segmentDropped) this.segments.delete(segmentAt(words, w))
      else if (type === Op.delivered) this.noteDelivered(words, w)
      else if (type === Op.tracking) this.isTracked = words[w + 1] === 1
      else if (type !== Op.feed) this.unknownOp = type
      w += head >>> 8
    }
  }

  /**
   * Blocks are missing at this point, so a message that is stored in parts has lost some of them.
   */
  skip(): void {
    this.parts.truncate(0)
  }

  /**
   * Notes that a segment holds the messages of a run. To be called before `apply`, which learns
   * from the log which of them are settled.
   */
  addStored(run: Run): void {
    this.queueAt(run.queue, run.from)?.addStored(run)
  }

  /** Whether segments have messages of a queue of which the log no longer says what is settled. */
  isForgotten(id: number): boolean {
    return (this.queues.get(id)?.storedTo ?? 0) > 0 && !this.checkpointed.has(id)
  }

  private noteSegment(words: Int32Array, w: number): void {
    this.segments.add(segmentAt(words, w))
    this.segmentGenerations.add(words[w + 1] as number)
  }

  /** Notes when messages in segments expire (see Expiries). Some of them may be settled. */
  addExpiries(id: number, { positions, times }: Expiries): void {
    for (let i = 0; i < positions.length; i++) {
      const position = positions[i] as number
      this.queueAt(id, position)?.expire(position, times[i] as number)
    }
  }

  private enqueue(words: Int32Array, bytes: Buffer, w: number): void {
    const count = targetCountOf(words[w + 1] as number)
    const size = targetWordsOf(words[w + 1] as number)
    const inline = ((words[w + 1] as number) & inParts) === 0
    const parts = inline ? undefined : this.parts.last(entryBytes(words, w))
    this.parts.truncate(0)
    if (!inline && parts === undefined) {
      this.incomplete += count
      return
    }
    const source = parts ?? bytes
    const targets = w + ((words[w] as number) >>> 8) - count * size
    let row = -1
    for (let i = 0; i < count; i++) {
      const t = targets + i * size
      const id = words[t] as number
      const position = joinWords(words[t + 1] as number, words[t + 2] as number)
      const queue = this.queueAt(id, position)
      if (queue === undefined) {
        this.orphans.set(id, (this.orphans.get(id) ?? 0) + 1)
        continue
      }
      if (queue.isAlive(position)) continue
      if (row >= 0) this.keeper.hold(row)
      else {
        row = this.keeper.keep(words, w, source, inline ? (w + enqueueHeadWords) * 4 : 0)
        if (row < 0) throw noMemory()
      }
      queue.add(position, row)
      if (size === timedTargetWords) {
        queue.expire(position, joinWords(words[t + 3] as number, words[t + 4] as number))
      }
    }
  }

  private settle(words: Int32Array, w: number): void {
    const from = joinWords(words[w + 2] as number, words[w + 3] as number)
    const count = joinWords(words[w + 4] as number, words[w + 5] as number)
    // A checkpoint names every queue, also those that never had a message.
    if (from === 0) this.checkpointed.add(words[w + 1] as number)
    if (from + count > 0) this.queueAt(words[w + 1] as number, from)?.settle(from, count)
  }

  private settleBits(words: Int32Array, w: number): void {
    const from = joinWords(words[w + 2] as number, words[w + 3] as number)
    const queue = this.queueAt(words[w + 1] as number, from)
    if (queue === undefined) return
    for (let i = 0; i < settleBitsPositions; i++) {
      if (((words[w + 4 + (i >> 5)] as number) & (1 << (i & 31))) === 0) queue.settle(from + i, 1)
    }
  }

  /** The segment of a message may have been removed early. A new message at its position would get its history. */
  private queueWith(id: number, position: number): ReplayQueue | undefined {
    const queue = this.queueAt(id, position)
    if (queue !== undefined) queue.next = Math.max(queue.next, position + 1)
    return queue
  }

  private mark(words: Int32Array, w: number): void {
    const position = joinWords(words[w + 2] as number, words[w + 3] as number)
    const word = words[w + 4] as number
    this.queueWith(words[w + 1] as number, position)?.history.set(position, word)
  }

  private annotate(words: Int32Array, w: number): void {
    const position = joinWords(words[w + 2] as number, words[w + 3] as number)
    this.queueWith(words[w + 1] as number, position)?.annotations.set(
      position,
      annotationAt(words, w),
    )
  }

  private noteDelivered(words: Int32Array, w: number): void {
    const position = joinWords(words[w + 2] as number, words[w + 3] as number)
    const queue = this.queueAt(words[w + 1] as number, position)
    if (queue !== undefined) queue.deliveredTo = position
  }

  private deleteQueue(id: number): void {
    this.orphans.delete(id)
    this.deleted.add(id)
    const queue = this.queues.get(id)
    if (queue === undefined) return
    // If the queue exists, it is a new one with the id of the deleted one. The messages in the log
    // so far were not its own.
    queue.clear()
    this.queues.set(id, new ReplayQueue(this.keeper, 0))
    if (!this.hasLevels) return
    for (const [key, level] of this.queues) {
      if (key === id || queueOfKey(key) !== id) continue
      level.clear()
      this.queues.delete(key)
    }
  }

  /** The priority level of a queue that holds `position`; undefined if the queue doesn't exist. */
  private queueAt(id: number, position: number): ReplayQueue | undefined {
    let lowest = this.queues.get(id)
    if (lowest === undefined && this.ids.has(id)) {
      lowest = new ReplayQueue(this.keeper, 0)
      this.queues.set(id, lowest)
    }
    if (lowest === undefined) this.unknown.add(id)
    if (position < levelSpan || lowest === undefined) return lowest
    const key = levelKey(id, position)
    let found = this.queues.get(key)
    if (found === undefined) {
      found = new ReplayQueue(this.keeper, levelOf(position) * levelSpan)
      this.queues.set(key, found)
      this.hasLevels = true
    }
    return found
  }
}

function segmentAt(words: Int32Array, w: number): string {
  return segmentName(words[w + 1] as number, words[w + 2] as number)
}

function noMemory(): Error {
  return new Error('the messages of the log do not fit in the memory that the node may use')
}
