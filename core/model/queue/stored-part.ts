// The part of a queue that has been moved to disk. In memory are the number of its messages, and
// the first of them, which were read back (or have never left memory) so that they can be delivered
// at once.

import { noDoubles, noInts } from '../../../shared/bytes/empty.ts'
import type { SizedSpan } from '../log/log.ts'
import type { MessageTable } from '../message/message-table.ts'
import { ArrivalMarks } from './arrival-marks.ts'
import type { ClearedMessages } from './cleared-messages.ts'
import type { StoredFront } from './stored-front.ts'
import { SureBytes } from './sure-bytes.ts'
import { notThere, removedOnDisk } from './waiting-list.ts'

const firstCapacity = 16

export class StoredPart {
  /** The message that `take` has taken last. */
  takenRow: number
  takenPosition: number
  /** Size of the body that `remove` has found on disk only, as an estimate. */
  removedBytes: number
  /** The part ends before this position. */
  to: number
  /** How many messages are on disk only. All of them come after those in memory. */
  onDisk: number
  /** Size of their bodies together; an estimate after a restart or `remove`. */
  diskBytes: number
  /** What they have at least and at most. Undefined until a message is on disk only. */
  sure: SureBytes | undefined = undefined
  /** When the messages came that are on disk only. */
  arrivals: ArrivalMarks | undefined
  /**
   * Rows of the messages in memory, as a ring buffer. A removed one leaves -1, but never at the
   * head.
   */
  private rows: Int32Array
  private positions: Float64Array
  private head: number
  private count: number
  private holes: number
  /** All messages that are on disk only are at this position or behind it. */
  diskFrom: number
  /** Messages that the last read from disk has brought, and those of the read under way. */
  private lastRead: number
  private thisRead: number

  constructor() {
    this.takenRow = -1
    this.takenPosition = 0
    this.removedBytes = 0
    this.to = 0
    this.onDisk = 0
    this.diskBytes = 0
    this.arrivals = undefined
    this.rows = noInts
    this.positions = noDoubles
    this.head = 0
    this.count = 0
    this.holes = 0
    this.diskFrom = 0
    this.lastRead = 0
    this.thisRead = 0
  }

  size(): number {
    return this.count - this.holes + this.onDisk
  }

  /**
   * The position of the first message, or a lower bound of it if that message is on disk only.
   * `Infinity`: there is none.
   */
  firstPosition(): number {
    if (this.count > 0) return this.positions[this.head] as number
    return this.onDisk > 0 ? this.diskFrom : Number.POSITIVE_INFINITY
  }

  /** The row of the first message; -1 if it has to be read from disk first. */
  firstRow(): number {
    return this.count > 0 ? (this.rows[this.head] as number) : -1
  }

  /** By how much `diskBytes` may be too high. */
  doubtfulBytes(): number {
    return this.onDisk === 0 ? 0 : this.diskBytes - (this.sure?.total ?? 0)
  }

  /** How many bytes may be on disk beyond those that are certain. */
  unmeasuredBytes(): number {
    return this.onDisk === 0 ? 0 : (this.sure?.unmeasured ?? 0)
  }

  wantsMore(): boolean {
    return this.onDisk > 0 && this.count * 2 <= this.lastRead
  }

  // HOT: once per delivery from a backlog on disk
  take(): boolean {
    if (this.count === 0) return false
    this.takenRow = this.rows[this.head] as number
    this.takenPosition = this.positions[this.head] as number
    this.head = (this.head + 1) & (this.rows.length - 1)
    this.count--
    if (this.holes > 0) this.skipHoles()
    return true
  }

  /**
   * Removes the message at `position`. Returns its row, `removedOnDisk` or `notThere`. `logged`:
   * the log has the message, and it is not settled. `bytes` is the size of its body, if known.
   */
  remove(position: number, logged: boolean, bytes?: number): number {
    if (logged && this.onDisk > 0 && position >= this.diskFrom && position < this.to) {
      // The estimate goes down by the average, so that it ends at 0 with the last message.
      this.removedBytes = Math.round(this.diskBytes / this.onDisk)
      this.sure?.remove(position, bytes)
      this.onDisk--
      this.diskBytes = this.onDisk === 0 ? 0 : this.diskBytes - this.removedBytes
      return removedOnDisk
    }
    const low = this.indexOf(position)
    const at = (this.head + low) & (this.rows.length - 1)
    if (low === this.count || this.positions[at] !== position) return notThere
    const row = this.rows[at] as number
    if (row < 0) return notThere
    this.rows[at] = -1
    this.holes++
    if (low === 0) this.skipHoles()
    return row
  }

  /**
   * `count` more messages, whose bodies have `bytes` together, are on disk only. They are in [from,
   * to), which `spans` cover.
   */
  extend(
    count: number,
    bytes: number,
    from: number,
    to: number,
    spans: readonly SizedSpan[],
  ): void {
    if (this.onDisk === 0) {
      this.diskFrom = from
      this.sure = new SureBytes()
    }
    for (const span of spans) this.sure?.extend(span)
    this.onDisk += count
    this.diskBytes += bytes
    this.to = to
  }

  /**
   * The messages of `front` are on disk only, before all others. None may be in memory here. A part
   * that was empty ends at `to`.
   */
  prepend(front: StoredFront, to: number): void {
    if (this.onDisk === 0) this.extend(0, 0, front.from, to, [])
    else if (this.arrivals !== undefined) front.arrivals.append(this.arrivals, this.diskFrom)
    this.sure?.forgetBefore(this.diskFrom)
    this.sure?.prepend(front.spans)
    this.arrivals = front.arrivals
    this.onDisk += front.count
    this.diskBytes += front.bytes
    this.diskFrom = front.from
  }

  /** The message at `position` leaves memory. It came at `time` (see ArrivalMarks). */
  noteArrival(position: number, time: number): void {
    this.arrivals ??= new ArrivalMarks()
    this.arrivals.note(position, time)
  }

  /**
   * Adds a message that stays in memory. No message may be on disk only yet, since those come last.
   */
  keep(row: number, position: number): void {
    this.append(row, position)
    this.to = position + 1
  }

  // HOT: once per message read back
  /** A message that was on disk only has been read into `row`. Its body has `bytes`. */
  load(row: number, position: number, bytes: number): void {
    this.append(row, position)
    this.onDisk--
    this.diskBytes = this.onDisk === 0 ? 0 : Math.max(0, this.diskBytes - bytes)
    this.sure?.remove(position, bytes)
    this.thisRead++
    this.skipTo(position + 1)
  }

  /** The message at `position` was read, but has left the queue meanwhile. */
  passBy(position: number): void {
    this.skipTo(position + 1)
  }

  /** Whether `position` is in the range of messages that are on disk only. */
  spans(position: number): boolean {
    return this.onDisk > 0 && position >= this.diskFrom && position < this.to
  }

  /**
   * A message that was removed is back, on disk only. False if later reads would not find it there.
   */
  putBack(position: number, bytes: number): boolean {
    if (!this.spans(position)) return false
    this.onDisk++
    this.sure?.add(position, bytes)
    this.diskBytes += bytes
    return true
  }

  /** Visits up to `most` messages in memory, from position `from` on. */
  each(from: number, most: number, onMessage: (row: number, position: number) => void): void {
    let left = most
    for (let i = this.indexOf(from); i < this.count && left > 0; i++) {
      const at = (this.head + i) & (this.rows.length - 1)
      if ((this.rows[at] as number) < 0) continue
      left--
      onMessage(this.rows[at] as number, this.positions[at] as number)
    }
  }

  /** How many places in memory are before `position`. */
  private indexOf(position: number): number {
    const mask = this.rows.length - 1
    let low = 0
    let high = this.count
    while (low < high) {
      const middle = (low + high) >> 1
      if ((this.positions[(this.head + middle) & mask] as number) < position) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Notes that no message below `position` is on disk only. */
  skipTo(position: number): void {
    if (position > this.diskFrom) this.diskFrom = position
    this.sure?.forgetBefore(position)
  }

  loadEnd(exhausted: boolean): number {
    this.lastRead = this.thisRead
    this.thisRead = 0
    if (!exhausted) return 0
    return this.drop()
  }

  drop(): number {
    const dropped = this.onDisk
    this.onDisk = 0
    this.diskBytes = 0
    this.sure = undefined
    return dropped
  }

  /** Takes out all messages that are in memory. */
  clear(cleared: ClearedMessages): void {
    this.each(0, this.count, (_, position) => cleared.addPositions(position, 1))
    cleared.addRows(this.rows, this.head, this.count)
    this.rows = noInts
    this.positions = noDoubles
    this.head = 0
    this.count = 0
    this.holes = 0
  }

  /** Size of the bodies of all messages together. */
  bytes(messages: MessageTable): number {
    let bytes = this.diskBytes
    for (let i = 0; i < this.count; i++) {
      const row = this.rows[(this.head + i) & (this.rows.length - 1)] as number
      if (row >= 0) bytes += messages.bodySize[row] as number
    }
    return bytes
  }

  private skipHoles(): void {
    while (this.count > 0 && (this.rows[this.head] as number) < 0) {
      this.head = (this.head + 1) & (this.rows.length - 1)
      this.count--
      this.holes--
    }
  }

  private append(row: number, position: number): void {
    if (this.count === this.rows.length) this.grow()
    const at = (this.head + this.count) & (this.rows.length - 1)
    this.rows[at] = row
    this.positions[at] = position
    this.count++
  }

  private grow(): void {
    const capacity = Math.max(firstCapacity, this.rows.length * 2)
    const rows = new Int32Array(capacity)
    const positions = new Float64Array(capacity)
    for (let i = 0; i < this.count; i++) {
      const from = (this.head + i) & (this.rows.length - 1)
      rows[i] = this.rows[from] as number
      positions[i] = this.positions[from] as number
    }
    this.rows = rows
    this.positions = positions
    this.head = 0
  }
}
