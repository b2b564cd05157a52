// The range of positions that one generation of the log holds of each queue.

import { levelSpan } from '../../model/log/log.ts'
import type { DeadPositions } from './dead-positions.ts'
import { levelKey, queueOfKey } from './wal-queue.ts'

interface Span {
  from: number
  /** One more than the highest. */
  to: number
}

/** With messages of more queues than this, counting what is alive would take too long. */
const queuesMax = 64

export class GenerationSpan {
  /** By `levelKey`. It stops growing at one more than `queuesMax`, since nothing is counted then. */
  private readonly queues: Map<number, Span>
  /** The `levelKey` noted last, and its span: the next message is often for the same queue. */
  private key: number
  private span: Span

  constructor() {
    this.queues = new Map()
    this.key = -1
    this.span = { from: 0, to: 0 }
  }

  // HOT: once per persistent message and durable queue
  note(queue: number, position: number): void {
    const key = position < levelSpan ? queue : levelKey(queue, position)
    if (key !== this.key) this.turnTo(key, position)
    const { span } = this
    if (position >= span.to) span.to = position + 1
    else if (position < span.from) span.from = position
  }

  /** How many messages of the generation are alive (not settled), at most. Infinity if it has too many queues. */
  aliveMax(dead: DeadPositions): number {
    if (this.queues.size > queuesMax) return Number.POSITIVE_INFINITY
    let alive = 0
    for (const [key, { from, to }] of this.queues) {
      alive += dead.countAlive(queueOfKey(key), from, to)
    }
    return alive
  }

  /** How many of its messages are in queues where at least twice as many older ones wait. These won't be settled soon. */
  countBehindBacklogs(dead: DeadPositions): number {
    let count = 0
    for (const [key, { from, to }] of this.queues) {
      const older = 2 * (to - from)
      const queue = queueOfKey(key)
      if (older <= from % levelSpan && dead.countAlive(queue, from - older, from) === older)
        count += dead.countAlive(queue, from, to)
    }
    return count
  }

  private turnTo(key: number, position: number): void {
    if (this.queues.size > queuesMax) return
    let span = this.queues.get(key)
    if (span === undefined) {
      span = { from: position, to: position }
      this.queues.set(key, span)
    }
    this.key = key
    this.span = span
  }
}
