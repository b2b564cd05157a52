// Messages that wait for their time, and take little memory meanwhile.
//
// The times and sizes of all messages are in memory, 20 bytes each. So are the messages that are due first,
// up to a budget. The other persistent ones are on disk only. Before they are due, a pass over the
// disk reads them back. Each message has to tell its own time, since the log does not.

import { EntryFlag } from '../../../shared/bus/wire.ts'
import { AliveSet } from '../log/alive-set.ts'
import type { DeliveryHistory } from '../log/delivery-history.ts'
import type { BacklogOwner, Log, QueueLog } from '../log/log.ts'
import { levelSpan } from '../log/log.ts'
import type { MessageTable } from '../message/message-table.ts'
import type { ShardClock } from '../time/clock.ts'
import type { TimerOwner, TimerWheel } from '../time/timer-wheel.ts'
import type { DuePlace } from './due-heap.ts'
import { DueHeap } from './due-heap.ts'

export interface ScheduleContext {
  readonly messages: MessageTable
  readonly log: Log
  readonly clock: ShardClock
  readonly timers: TimerWheel
  /** Bytes of messages that may stay in memory although they are on disk too. */
  readonly memoryBudget: number
}

/** Messages are read back from disk so many milliseconds before they are due. */
export const leadMs = 5000
/** The most messages that one pass over the disk brings back. */
const wantedMax = 200_000
/** A pass may bring so many bytes even if the budget is smaller. */
const passBytesMin = 1024 * 1024
/**
 * To find a time before which a given share of the messages is due, only so many of them are looked
 * at.
 */
const sampleSize = 1024
/** Replaces a wanted position when its message has been read. */
const came = -1

export abstract class Schedule<Context extends ScheduleContext>
  implements BacklogOwner, TimerOwner
{
  readonly id: number
  readonly durable: boolean
  readonly log: QueueLog | undefined
  deleted = false
  abstract readonly history: DeliveryHistory | undefined
  protected readonly context: Context
  /** Its values are the sizes of the messages. */
  protected heap: DueHeap = new DueHeap()
  /** Rows of the messages that are in memory, by position. */
  protected readonly rows: Map<number, number> = new Map()
  /** Positions of cancelled messages. They stay in the heap until they come first. */
  protected readonly gone: Set<number> = new Set()
  /** Persistent messages below this position can be read back from disk. */
  protected readableTo = 0
  /** Bytes of the messages that are in memory. */
  protected bytes = 0
  protected next: number
  /** When the next messages have to be read back from disk. */
  protected nextPassAt: number = Number.POSITIVE_INFINITY
  /**
   * After a restart: how many messages on disk have not been read yet, so that their times are
   * unknown.
   */
  protected unindexed = 0
  private timer = -1
  private timerDue: number = Number.POSITIVE_INFINITY
  private reading = false
  /**
   * Positions that the pass over the disk has to bring, in rising order, and how far it has come.
   */
  private wanted: Float64Array = new Float64Array(0)
  private wantedAt = 0
  private readTo = 0

  /** The log has the messages as this `level` of the queue or exchange `id`. */
  constructor(id: number, durable: boolean, level: number, context: Context) {
    this.id = id
    this.durable = durable
    this.context = context
    this.next = level * levelSpan
    this.log = durable ? context.log.openQueue(id, this, level) : undefined
  }

  abstract restoreHistory(position: number, word: number): void
  abstract restoreExpiry(position: number, at: number): void
  abstract pageOut(to: number, bytes: number): void
  /** Has `due` called soon. */
  protected abstract wake(): void
  /** When a message in memory is due, as a monotonic time. */
  protected abstract dueOf(row: number, position: number): number
  /** `dueOf` for a message that a restart has found. It is called once for each. */
  protected abstract restoredDue(row: number, position: number): number
  /** Messages could not be read back from disk. After a restart, their `positions` may be unknown. */
  protected abstract onLost(count: number, positions: readonly number[]): void

  /** How many messages are delayed now. */
  count(): number {
    return this.heap.size - this.gone.size + this.unindexed
  }

  isLogged(row: number): boolean {
    const flags = this.context.messages.flags[row] as number
    return this.durable && (flags & EntryFlag.persistent) !== 0
  }

  // HOT: once per delayed message
  protected insert(row: number, position: number, due: number): void {
    this.keep(row, position)
    this.heap.push(due, position, this.context.messages.entrySize(row))
    this.arm()
  }

  /**
   * The position of a message that is due `by` that time and in memory, or -1. If the next one is on disk
   * only, it is read. `take` has to be called before the next call.
   */
  due(by: number = this.context.clock.now): number {
    const { heap, gone } = this
    while (heap.size > 0 && gone.delete(heap.first())) heap.pop()
    if (heap.size > 0 && heap.due() <= by) {
      if (this.rows.has(heap.first())) return heap.first()
      this.readBack()
      return -1
    }
    if (this.nextPassAt <= this.context.clock.now) this.readBack()
    this.arm()
    return -1
  }

  /** The row of the message that `due` has returned. */
  dueRow(): number {
    return this.rows.get(this.heap.first()) as number
  }

  /** Takes out the message that `due` has returned. The caller holds its row, and has to settle it in the log. */
  take(): void {
    const position = this.heap.first()
    this.forget(position, this.dueRow())
    this.heap.pop()
  }

  /** The messages in the order in which they are due. `due` is a monotonic time; `row` is -1 if one is on disk only. */
  *inOrder(after?: DuePlace): Generator<DuePlace & { size: number; row: number }> {
    const { heap } = this
    for (const i of heap.inOrder(after)) {
      const position = heap.positionAt(i)
      if (this.gone.has(position)) continue
      const row = this.rows.get(position) ?? -1
      yield { due: heap.dueAt(i), position, size: heap.valueAt(i), row }
    }
  }

  /** Shows messages that are on disk only, and leaves them there. A row is valid only during the call of `onRow`. */
  readSome(
    positions: readonly number[],
    onRow: (row: number, position: number) => void,
    onEnd: () => void,
  ): void {
    if (this.log === undefined) return onEnd()
    const wanted = new AliveSet()
    for (const position of positions.toSorted((a, b) => a - b)) wanted.add(position)
    const readOn = this.context.log.readSome(this.log, wanted, {
      loadSome: (row, position) => {
        wanted.remove(position)
        onRow(row, position)
        this.context.messages.release(row)
      },
      someEnd: (exhausted) =>
        exhausted || wanted.count === 0 || this.deleted ? onEnd() : readOn(),
    })
    readOn()
  }

  /** TimerOwner: messages are due, or have to be read back soon. */
  onTimer(_key: number): number {
    this.timer = -1
    this.timerDue = Number.POSITIVE_INFINITY
    return this.onTime()
  }

  /** Returns the work done. */
  protected onTime(): number {
    this.wake()
    return 1
  }

  /** Drops all messages. The log is not told. */
  destroy(): void {
    this.deleted = true
    if (this.timer >= 0) this.context.timers.cancel(this.timer)
    this.timer = -1
    for (const row of this.rows.values()) this.context.messages.release(row)
    this.rows.clear()
  }

  /** BacklogOwner: after a restart, a delayed message is in memory again. */
  restore(row: number, position: number): void {
    this.keep(row, position)
    this.heap.push(this.restoredDue(row, position), position, this.context.messages.entrySize(row))
  }

  /** BacklogOwner: these messages have to be read, because their times are on disk only. */
  restoreStored(count: number, _from: number, to: number): void {
    this.unindexed = count
    this.readTo = to
    this.readableTo = to
  }

  /** BacklogOwner: the restart has restored all; some messages may be due already. */
  restoreEnd(next: number, _deliveredTo: number): void {
    this.next = next
    this.wake()
  }

  /** BacklogOwner: delayed messages have no priority levels. */
  restoreLevel(_level: number): void {}

  undeliveredFrom(): number {
    return 0
  }

  /**
   * Messages below `to` can be read back from disk. If those in memory have more than `budget` bytes, the ones
   * that are due last leave it.
   */
  protected keepWithin(to: number, budget: number): void {
    const { messages } = this.context
    this.readableTo = Math.max(this.readableTo, to)
    if (this.bytes <= budget) return
    const sample: number[] = []
    const step = Math.max(1, Math.floor(this.rows.size / sampleSize))
    let i = 0
    for (const [position, row] of this.rows)
      if (i++ % step === 0) sample.push(this.dueOf(row, position))
    const limit = quantile(sample, budget / 2 / this.bytes)
    for (const [position, row] of this.rows) {
      if (position >= to || this.dueOf(row, position) <= limit || !this.isLogged(row)) continue
      this.forget(position, row)
      messages.release(row)
    }
    this.nextPassAt = Math.min(this.nextPassAt, limit - leadMs)
    this.arm()
  }

  storedFrom(): number {
    return this.wanted[this.wantedAt] ?? (this.unindexed > 0 ? 0 : this.readTo)
  }

  storedTo(): number {
    return this.readTo
  }

  /**
   * BacklogOwner: keeps the message if the pass was to bring it. The first pass after a restart
   * learns the times of all.
   */
  load(row: number, position: number): void {
    const { messages, memoryBudget } = this.context
    if (this.unindexed > 0) {
      const due = this.restoredDue(row, position)
      this.unindexed--
      this.heap.push(due, position, messages.entrySize(row))
      if (this.bytes <= memoryBudget) this.keep(row, position)
      else {
        this.nextPassAt = Math.min(this.nextPassAt, due - leadMs)
        messages.release(row)
      }
      return
    }
    while ((this.wanted[this.wantedAt] ?? Number.POSITIVE_INFINITY) < position) this.wantedAt++
    const isWanted = this.wanted[this.wantedAt] === position
    if (isWanted) this.wanted[this.wantedAt++] = came
    if (!isWanted || this.rows.has(position) || this.gone.has(position)) messages.release(row)
    else this.keep(row, position)
  }

  /** BacklogOwner: a piece was read. Goes on until the pass is complete. */
  loadEnd(exhausted: boolean): number {
    if (this.deleted) return 0
    if (!exhausted) {
      // What is due leaves meanwhile, and makes room for the next piece.
      if (this.unindexed === 0) this.wake()
      if (this.log !== undefined) this.context.log.fetch(this.log)
      return 0
    }
    this.reading = false
    if (this.unindexed > 0) this.onLost(this.unindexed, [])
    this.unindexed = 0
    this.dropUnread()
    this.wake()
    return 0
  }

  /** Messages that a pass had to bring and has not found are lost. */
  private dropUnread(): void {
    const { context, log } = this
    const lost: number[] = []
    for (const position of this.wanted) {
      // A message that was cancelled meanwhile is settled, so the pass has not looked for it.
      if (position === came || log === undefined || !context.log.isAlive(log, position)) continue
      lost.push(position)
      this.gone.add(position)
      context.log.settle(log, position, 1)
    }
    this.wanted = new Float64Array(0)
    this.wantedAt = 0
    if (lost.length > 0) this.onLost(lost.length, lost)
  }

  /** Starts a pass over the disk, unless one is under way. */
  private readBack(): void {
    const { log } = this
    if (this.reading || log === undefined) return
    if (this.unindexed > 0) {
      this.reading = true
      this.context.log.fetch(log)
      return
    }
    const found = this.planPass()
    if (found.length === 0) return
    this.wanted = Float64Array.from(found).sort()
    this.wantedAt = 0
    this.readTo = (this.wanted[this.wanted.length - 1] as number) + 1
    this.reading = true
    this.context.log.rewind(log)
    this.context.log.fetch(log)
  }

  /**
   * Looks at as many of the messages that are due first as half the budget holds, and returns the positions
   * of those that are on disk only. The next pass begins no sooner than half of them have left.
   */
  private planPass(): number[] {
    const { heap, rows, gone } = this
    const budget = Math.max(this.context.memoryBudget / 2, passBytesMin)
    const found: number[] = []
    let bytes = 0
    let halfDue = 0
    this.nextPassAt = Number.POSITIVE_INFINITY
    for (const i of heap.inOrder()) {
      if (bytes >= budget) {
        this.nextPassAt = Math.max(halfDue, heap.dueAt(i) - leadMs)
        break
      }
      if (bytes <= budget / 2) halfDue = heap.dueAt(i)
      const position = heap.positionAt(i)
      if (gone.has(position)) continue
      bytes += Math.max(heap.valueAt(i), budget / wantedMax)
      if (!rows.has(position)) found.push(position)
    }
    return found
  }

  protected keep(row: number, position: number): void {
    this.rows.set(position, row)
    this.bytes += this.context.messages.entrySize(row)
  }

  protected forget(position: number, row: number): void {
    this.rows.delete(position)
    this.bytes -= this.context.messages.entrySize(row)
  }

  protected arm(): void {
    if (this.unindexed > 0) this.readBack()
    this.armAt(this.reading ? this.heap.due() : Math.min(this.heap.due(), this.nextPassAt))
  }

  /** Has `onTime` called at `due`, or sooner. */
  protected armAt(due: number): void {
    const { timers } = this.context
    if (due >= this.timerDue) return
    if (this.timer >= 0) timers.cancel(this.timer)
    this.timerDue = due
    this.timer = timers.add(due, this, 0)
  }
}

/** The value below which about the given share of `values` lies. */
function quantile(values: number[], share: number): number {
  if (values.length === 0) return Number.POSITIVE_INFINITY
  values.sort((a, b) => a - b)
  const i = Math.min(values.length - 1, Math.floor(values.length * share))
  return values[i] as number
}
