// The messages of one queue, or of one priority level of it, while the log is replayed. They are
// ordered by position.

import { noDoubles, noInts } from '../../../shared/bytes/empty.ts'
import { AliveSet } from '../../model/log/alive-set.ts'
import { DeliveryHistory } from '../../model/log/delivery-history.ts'
import type { SizedSpan } from '../../model/log/log.ts'
import type { MessageKeeper } from '../format/entry-keeper.ts'
import type { Run } from '../segments/segment-writer.ts'
import { ReplayExpiries } from './replay-expiries.ts'

const firstCapacity = 16

export class ReplayQueue {
  /** Number of messages read from the log that are not settled. */
  count: number
  /** The first position of this priority level. */
  readonly base: number
  /** It also has the times of messages that are settled. */
  readonly expiries: ReplayExpiries
  /** One more than the highest position that the log has named. */
  next: number
  /** Positions of messages in segments that are not settled. */
  readonly stored: AliveSet
  /** Messages that segments hold, settled or not, and bytes of their bodies. */
  private runCount: number
  private runBytes: number
  private readonly runs: Run[] = []
  /** One more than the highest position that a segment may hold. */
  storedTo: number
  /** The delivery history of messages that are not settled. */
  readonly history: DeliveryHistory
  /** Headers that consumers have added to messages that are not settled, by position. */
  readonly annotations: Map<number, Uint8Array>
  /**
   * After an orderly shutdown: no message at or above this position was ever delivered. Otherwise
   * infinity, as nothing is known.
   */
  deliveredTo: number
  private readonly keeper: MessageKeeper
  private positions: Float64Array
  /** -1 where the message is settled. */
  private rows: Int32Array
  /**
   * The entries of `positions` and `rows` in use are [head, end). All messages before are settled.
   */
  private head: number
  private end: number

  constructor(keeper: MessageKeeper, base: number) {
    this.count = 0
    this.base = base
    this.next = base
    this.expiries = new ReplayExpiries()
    this.stored = new AliveSet()
    this.storedTo = 0
    this.history = new DeliveryHistory()
    this.annotations = new Map()
    this.runCount = 0
    this.runBytes = 0
    this.deliveredTo = Number.POSITIVE_INFINITY
    this.keeper = keeper
    this.positions = noDoubles
    this.rows = noInts
    this.head = 0
    this.end = 0
  }

  /** Calls back for each message that is not settled, in order. */
  each(onMessage: (position: number, row: number) => void): void {
    for (let i = this.head; i < this.end; i++) {
      const row = this.rows[i] as number
      if (row >= 0) onMessage(this.positions[i] as number, row)
    }
  }

  addStored(run: Run): void {
    const { from, to, count, bytes } = run
    this.runs.push(run)
    this.runCount += count
    this.runBytes += bytes
    for (let position = from; position < to; position++) this.stored.add(position)
    this.storedTo = Math.max(this.storedTo, to)
    if (to > this.next) this.next = to
  }

  /** Estimates how many bytes the bodies of messages in segments have that are not settled. */
  bytesStored(): number {
    if (this.runCount === 0) return 0
    return Math.round((this.runBytes * Math.min(this.stored.count, this.runCount)) / this.runCount)
  }

  /**
   * What those bodies have at least. A run counts only if it overlaps no other and none of its
   * messages is settled, since a single one may have had all its bytes.
   */
  sizedSpans(): SizedSpan[] {
    const runs = this.runs.sort((one, other) => one.from - other.from)
    let end = 0
    return runs.map(({ from, to, count, bytes }, i) => {
      const isAlone = from >= end && to <= (runs[i + 1]?.from ?? to)
      const sure = isAlone && this.stored.countIn(from, to) === count ? bytes : 0
      end = Math.max(end, to)
      return { to: end, bytes: sure, unmeasured: bytes - sure, largest: sure }
    })
  }

  /** The message at `position` expires at `at`; 0: never. */
  expire(position: number, at: number): void {
    if (at !== 0) this.expiries.set(position, at)
  }

  isAlive(position: number): boolean {
    return this.stored.has(position) || this.rowAt(position) >= 0
  }

  /** The row of a message that was read from the log and is not settled, or -1. */
  rowAt(position: number): number {
    if (this.end === this.head || position > (this.positions[this.end - 1] as number)) return -1
    const i = this.indexOf(position)
    return i < this.end && this.positions[i] === position ? (this.rows[i] as number) : -1
  }

  /** Adds a message that is not alive; its row is held for this queue. */
  add(position: number, row: number): void {
    if (position >= this.next) this.next = position + 1
    this.count++
    if (this.end === this.positions.length) this.makeRoom()
    const last = this.end > this.head ? (this.positions[this.end - 1] as number) : -1
    if (position > last) {
      this.positions[this.end] = position
      this.rows[this.end] = row
      this.end++
      return
    }
    const i = this.indexOf(position)
    if (this.positions[i] !== position) {
      this.positions.copyWithin(i + 1, i, this.end)
      this.rows.copyWithin(i + 1, i, this.end)
      this.positions[i] = position
      this.end++
    }
    this.rows[i] = row
  }

  /** Settles the messages in [from, from + count). Some of these positions may be empty. */
  settle(from: number, count: number): void {
    const to = from + count
    if (to > this.next) this.next = to
    this.stored.removeRange(from, to)
    if (this.history.count > 0) this.forget(from, to)
    if (this.annotations.size > 0) this.forgetAnnotations(from, to)
    for (let i = this.indexOf(from); i < this.end && (this.positions[i] as number) < to; i++) {
      const row = this.rows[i] as number
      if (row < 0) continue
      this.keeper.release(row)
      this.rows[i] = -1
      this.count--
    }
    while (this.head < this.end && (this.rows[this.head] as number) < 0) this.head++
  }

  private forget(from: number, to: number): void {
    if (to - from < this.history.count) {
      for (let position = from; position < to; position++) this.history.delete(position)
      return
    }
    const gone: number[] = []
    this.history.each((position) => {
      if (position >= from && position < to) gone.push(position)
    })
    for (const position of gone) this.history.delete(position)
  }

  private forgetAnnotations(from: number, to: number): void {
    if (to - from < this.annotations.size) {
      for (let position = from; position < to; position++) this.annotations.delete(position)
      return
    }
    for (const position of this.annotations.keys()) {
      if (position >= from && position < to) this.annotations.delete(position)
    }
  }

  /** Settles all messages. */
  clear(): void {
    this.settle(this.base, this.next - this.base)
    this.expiries.clear()
  }

  /** Index of the first entry at or above `position`. */
  private indexOf(position: number): number {
    let low = this.head
    let high = this.end
    while (low < high) {
      const middle = (low + high) >> 1
      if ((this.positions[middle] as number) < position) low = middle + 1
      else high = middle
    }
    return low
  }

  private makeRoom(): void {
    const { positions, rows, head, end } = this
    if (head <= end / 2) {
      this.positions = new Float64Array(Math.max(firstCapacity, positions.length * 2))
      this.rows = new Int32Array(this.positions.length)
    }
    this.positions.set(positions.subarray(head, end))
    this.rows.set(rows.subarray(head, end))
    this.head = 0
    this.end = end - head
  }
}
