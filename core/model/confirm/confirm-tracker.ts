// What the publishes of one channel (or those that another shard has sent on) still wait for before
// they are answered. Answers leave in the order of the publishes, and many alike become one ("the
// next 500 are confirmed"), so ten thousand publishes may cost one acknowledgement.

import { noBytes, noDoubles, noInts } from '../../../shared/bytes/empty.ts'

const firstCapacity = 8
const refused = 1
/** A publish whose confirm the shard has to send itself; see `push`. */
const firm = 2

/** Publishes are numbered from 0 on, by an int32 that wraps around. */
export class ConfirmTracker {
  /**
   * How many publishes at the front have the same answer and are ready, as `advance` has found, and
   * whether they are refused.
   */
  runCount: number
  runRefused: boolean
  /** The highest log position that one of them waits for. */
  runPosition: number
  /** The id of the target that has refused them; 0 if `nameRefuser` was not called. */
  runRefuser = 0
  private refusers: Map<number, number> | undefined = undefined
  private next: number
  private base: number
  private waits: Int32Array
  private marks: Uint8Array
  private positions: Float64Array
  private mask: number

  constructor() {
    this.runCount = 0
    this.runRefused = false
    this.runPosition = 0
    this.next = 0
    this.base = 0
    this.waits = noInts
    this.marks = noBytes
    this.positions = noDoubles
    this.mask = -1
  }

  /** How many publishes have not been answered yet. */
  outstanding(): number {
    return ((this.next - this.base) | 0) + this.runCount
  }

  /** Whether the publish with this number, which may be the next one, is still to be answered. */
  isOutstanding(sequence: number): boolean {
    return (this.next - sequence) >>> 0 <= this.outstanding()
  }

  // HOT: once per publish to be confirmed
  /**
   * Adds a publish that waits for `answers` of other shards, and for the log to be committed up to
   * `position`. Returns its number. `isFirm`: the gateway may not send this confirm by itself when
   * the log has come far enough. The shard sends it.
   */
  push(answers: number, position: number, isFirm: boolean = false): number {
    if (((this.next - this.base) | 0) > this.mask) this.grow()
    const sequence = this.next
    const slot = sequence & this.mask
    this.waits[slot] = answers
    this.positions[slot] = position
    this.marks[slot] = isFirm ? firm : 0
    this.next = (sequence + 1) | 0
    return sequence
  }

  /** The number that the next publish gets. */
  nextSequence(): number {
    return this.next
  }

  /** A queue has refused the publish, which will be answered with a nack. */
  refuse(sequence: number): void {
    this.markRefused(sequence & this.mask)
  }

  /** Publishes that different targets have refused are answered apart. */
  nameRefuser(sequence: number, target: number): void {
    this.refusers ??= new Map()
    this.refusers.set(sequence, target)
  }

  /** The publish waits for one more answer. */
  hold(sequence: number): void {
    const slot = sequence & this.mask
    this.waits[slot] = (this.waits[slot] as number) + 1
  }

  /** One of the awaited answers for the publish has come. */
  answer(sequence: number, nack: boolean): void {
    const slot = sequence & this.mask
    this.waits[slot] = (this.waits[slot] as number) - 1
    if (nack) this.markRefused(slot)
  }

  // HOT: once per batch and channel
  /**
   * Adds publishes that are ready to the run at the front, given how far the log is committed. True
   * if there is a run: take it by `takeRun` and call again, because publishes with the other answer
   * may follow.
   *
   * `ahead`: the gateway watches the log itself. So the shard can tell it early about publishes
   * that wait for the log alone, except firm ones. The gateway answers them when the log is
   * committed up to `runPosition`.
   */
  advance(committedUpTo: number, ahead: boolean = false): boolean {
    while (this.base !== this.next) {
      const slot = this.base & this.mask
      const mark = this.marks[slot] as number
      const position = this.positions[slot] as number
      if (this.waits[slot] !== 0) break
      if (position > committedUpTo && (!ahead || (mark & firm) !== 0)) break
      const nack = (mark & refused) !== 0
      if (this.runCount !== 0 && nack !== this.runRefused) break
      if (nack && !this.joinRefused()) break
      if (position > this.runPosition) this.runPosition = position
      this.runRefused = nack
      this.runCount++
      this.base = (this.base + 1) | 0
    }
    return this.runCount !== 0
  }

  takeRun(): void {
    this.runCount = 0
    this.runPosition = 0
  }

  /** False if another target has refused the first publish than those of the run. */
  private joinRefused(): boolean {
    const refuser = this.refusers?.get(this.base) ?? 0
    if (this.runCount !== 0 && refuser !== this.runRefuser) return false
    this.runRefuser = refuser
    this.refusers?.delete(this.base)
    return true
  }

  private markRefused(slot: number): void {
    this.marks[slot] = (this.marks[slot] as number) | refused
  }

  private grow(): void {
    const capacity = Math.max(firstCapacity, this.waits.length * 2)
    const waits = new Int32Array(capacity)
    const marks = new Uint8Array(capacity)
    const positions = new Float64Array(capacity)
    for (let i = this.base; i !== this.next; i = (i + 1) | 0) {
      const from = i & this.mask
      const to = i & (capacity - 1)
      waits[to] = this.waits[from] as number
      marks[to] = this.marks[from] as number
      positions[to] = this.positions[from] as number
    }
    this.waits = waits
    this.marks = marks
    this.positions = positions
    this.mask = capacity - 1
  }
}
