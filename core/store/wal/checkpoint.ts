// A checkpoint repeats in the current generation what older ones say: which segments there are,
// which messages of each queue are settled, and the delivery history and annotations of the others.
// After it, older generations are needed only for messages that still wait.
//
// It is written in small parts while the shard goes on, so queues may change between two of them.
// That does no harm: to settle a message twice has no effect, and a history is written as it is at
// that moment.

import { highWord, lowWord } from '../../../shared/bytes/words.ts'
import type { AliveSet } from '../../model/log/alive-set.ts'
import type { DeliveryHistory } from '../../model/log/delivery-history.ts'
import { levelOf } from '../../model/log/log.ts'
import {
  annotateRecord,
  markWords,
  Op,
  segmentWords,
  settleBitsPositions,
  settleBitsWords,
  settleWords,
} from '../format/wal-format.ts'

interface CheckpointQueue {
  readonly queue: number
  readonly alive: AliveSet
  readonly owner: {
    readonly history: DeliveryHistory | undefined
    readonly annotations?: ReadonlyMap<number, Uint8Array> | undefined
  }
  /** The first position of the queue, or of this priority level. */
  readonly base: number
}

interface CheckpointSegment {
  readonly generation: number
  readonly number: number
  /**
   * Log position at which it is durable that the segment is not needed any more; 0 while it is
   * needed.
   */
  readonly deadAt: number
}

/**
 * If a page of 1024 positions has more settled ranges than this, a bitmap of the page is shorter: a
 * range takes 24 bytes, a bitmap 144.
 */
const rangesPerPageMax = 5

export class Checkpoint {
  /** The generation that may be retired, with all before it, when the checkpoint is complete. */
  readonly generation: number
  /** The record that `next` has made: its type, then its words from the second on. */
  readonly record: number[]
  /** Length of the record in words. */
  size: number
  private readonly queues: CheckpointQueue[]
  private readonly segments: CheckpointSegment[]
  private index: number
  /**
   * What is settled below this position, in the queue at `index`, is written already; -1: the queue
   * has no record yet.
   */
  private from: number
  /** Positions of the queue at `index` whose delivery history is to be written. */
  private marked: number[]
  /** The same for annotations. */
  private annotated: number[]

  constructor(
    queues: ReadonlyMap<number, CheckpointQueue>,
    segments: readonly CheckpointSegment[],
    generation: number,
  ) {
    this.segments = [...segments]
    this.generation = generation
    this.queues = [...queues.values()]
    this.record = []
    this.size = 0
    this.index = 0
    this.from = -1
    this.marked = []
    this.annotated = []
  }

  /** Makes the next record; false if the checkpoint is complete. */
  next(): boolean {
    for (let segment = this.segments.pop(); segment !== undefined; segment = this.segments.pop()) {
      // The segment was dropped after the checkpoint began, and the log says so already.
      if (segment.deadAt !== 0) continue
      this.record.length = 0
      this.record.push(Op.segment, segment.generation, segment.number)
      this.size = segmentWords
      return true
    }
    for (;;) {
      const queue = this.queues[this.index]
      if (queue === undefined) return false
      if (this.from < 0) {
        this.sayFirst(queue)
        // The levels of a queue share these tables.
        const isOwn = (position: number): boolean => levelOf(position) === levelOf(queue.base)
        queue.owner.history?.each((position) => {
          if (isOwn(position)) this.marked.push(position)
        })
        this.annotated = [...(queue.owner.annotations?.keys() ?? [])].filter(isOwn)
        return true
      }
      const from = queue.alive.firstDead(this.from)
      if (from < queue.alive.next) {
        this.say(queue, from)
        return true
      }
      // Otherwise the waiting messages would be searched again for each history that follows.
      this.from = Math.max(this.from, queue.alive.next)
      if (this.sayMark(queue) || this.sayAnnotation(queue)) return true
      this.index++
      this.from = -1
    }
  }

  private sayMark({ queue, owner }: CheckpointQueue): boolean {
    const { marked, record } = this
    for (let position = marked.pop(); position !== undefined; position = marked.pop()) {
      const word = owner.history?.get(position) ?? 0
      if (word === 0) continue
      record.length = 0
      record.push(Op.mark, queue, lowWord(position), highWord(position), word)
      this.size = markWords
      return true
    }
    return false
  }

  private sayAnnotation({ queue, owner }: CheckpointQueue): boolean {
    const { annotated, record } = this
    for (let position = annotated.pop(); position !== undefined; position = annotated.pop()) {
      const table = owner.annotations?.get(position)
      if (table === undefined) continue
      record.length = 0
      record.push(Op.annotate, ...annotateRecord(queue, position, table))
      this.size = record.length
      return true
    }
    return false
  }

  /**
   * Each queue gets at least one record, even if none of its messages is settled: a queue without a
   * record is taken for deleted.
   */
  private sayFirst({ queue, alive, base }: CheckpointQueue): void {
    const end = Math.min(alive.firstAlive(base), alive.next)
    const count = end - base
    this.record.length = 0
    this.record.push(Op.settle, queue, lowWord(base), highWord(base))
    this.record.push(lowWord(count), highWord(count))
    this.size = settleWords
    this.from = end
  }

  private say({ queue, alive }: CheckpointQueue, from: number): void {
    const to = Math.min(alive.firstAlive(from), alive.next)
    this.record.length = 0
    const page = from - (from % settleBitsPositions)
    if (from > page && this.isFragmented(alive, from, page + settleBitsPositions)) {
      this.sayBits(queue, alive, page)
      return
    }
    const count = to - from
    this.record.push(Op.settle, queue, lowWord(from), highWord(from))
    this.record.push(lowWord(count), highWord(count))
    this.size = settleWords
    this.from = to
  }

  private isFragmented(alive: AliveSet, from: number, end: number): boolean {
    let ranges = 0
    let at = from
    while (at < end && ranges <= rangesPerPageMax) {
      ranges++
      at = alive.firstDead(alive.firstAlive(at))
    }
    return ranges > rangesPerPageMax && end <= alive.next
  }

  private sayBits(queue: number, alive: AliveSet, page: number): void {
    this.record.push(Op.settleBits, queue, lowWord(page), highWord(page))
    for (let word = 0; word < settleBitsPositions / 32; word++) {
      let bits = 0
      for (let bit = 0; bit < 32; bit++) if (alive.has(page + word * 32 + bit)) bits |= 1 << bit
      this.record.push(bits)
    }
    this.size = settleBitsWords
    this.from = page + settleBitsPositions
  }
}
