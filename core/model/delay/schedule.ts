// The messages that one exchange delays on one shard.
//
// Each is kept as it will be delivered, with `x-delay` negated. In front of it is the time at which
// it is due (a little-endian Float64, milliseconds since 1970). That counts as part of the entry's
// first region, exchange and routing key, so the log stores it without knowing of it. A copy that
// waits for room in one queue has the negated id of that queue instead, which reads as overdue.
//
// The times and sizes of all messages are in memory, 20 bytes each. So are the messages that are due first,
// up to a budget. The other persistent ones are on disk only. Before they are due, a pass over the
// disk reads them back.

import type { Arena } from '../../shared/bus/arena.ts'
import { EntryFlag } from '../../shared/bus/wire.ts'
import { viewOf } from '../../shared/bytes/view.ts'
import { Writer } from '../../shared/bytes/writer.ts'
import { AliveSet } from '../log/alive-set.ts'
import type { BacklogOwner, Log, QueueLog } from '../log/log.ts'
import type { MessageTable } from '../message/message-table.ts'
import type { MessageTarget } from '../queue/queue.ts'
import type { ShardClock } from '../time/clock.ts'
import type { TimerOwner, TimerWheel } from '../time/timer-wheel.ts'
import { delayMsMax, delayOf, withServedDelay } from './delay-header.ts'
import type { DuePlace } from './due-heap.ts'
import { DueHeap } from './due-heap.ts'
import type { EarlyListener } from './early-releases.ts'
import { EarlyReleases } from './early-releases.ts'
import { RetryPace } from './retry-pace.ts'

/** The part of an entry before its body (EntryHead of core/message/entry-copier.ts). */
interface EntryHead {
  readonly bytes: Uint8Array
  readonly exchangeAndKeySize: number
  readonly extraSize: number
  readonly propsSize: number
}

/**
 * Copies entries, with another head in front of the body. `words` are the entry words of the last
 * copy.
 */
interface EntryCopies {
  readonly words: Int32Array
  copy(source: Int32Array, e: number): boolean
  copyUnder(source: Int32Array, e: number, head: EntryHead): boolean
  close(): void
}

export interface DelayContext {
  readonly messages: MessageTable
  readonly arena: Arena
  readonly log: Log
  readonly clock: ShardClock
  readonly timers: TimerWheel
  /** Bytes of messages that may stay in memory although they are on disk too. */
  readonly memoryBudget: number
  readonly copies: EntryCopies
  /** Asks the shard to send what is due before its turn ends. */
  readonly wake: (delayed: DelayedMessages) => void
  /** The message with entry words at `words[e..]` waits from now on. */
  readonly onDelayed?: (delayMs: number, words: Int32Array, e: number) => void
  /** `count` messages could not be read back from disk, and are lost. */
  readonly lost: (delayed: DelayedMessages, count: number) => void
}

/** Size of the time in front of a delayed entry. */
const dueBytes = 8
/** Messages are read back from disk so many milliseconds before they are due. */
const leadMs = 5000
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
const keptFlags: number = ~(
  EntryFlag.mandatory |
  EntryFlag.confirm |
  EntryFlag.redelivered |
  EntryFlag.transactional |
  EntryFlag.settled |
  EntryFlag.lenient
)

export class DelayedMessages implements MessageTarget, BacklogOwner, TimerOwner {
  readonly id: number
  readonly durable: boolean
  readonly logsAll: boolean
  readonly history: undefined
  logPosition: number
  /** The last message was refused, because there was no memory for its copy. */
  refused: boolean
  deleted: boolean
  /** Set while the shard's list of exchanges with due messages contains this one. */
  woken: boolean
  /** All messages are due at once, because the exchange does not delay any more. */
  hurried: boolean
  readonly early: EarlyReleases = new EarlyReleases()
  private readonly context: DelayContext
  private readonly log: QueueLog | undefined
  /** Its values are the sizes of the messages. */
  private readonly heap: DueHeap
  /** Rows of the messages that are in memory, by position. */
  private readonly rows: Map<number, number>
  /** Positions of cancelled messages. They stay in the heap until they come first. */
  private readonly gone: Set<number>
  /** When the messages in memory that were refused are tried again, by position. */
  private readonly retryTimes: Map<number, number> = new Map()
  private readonly pace: RetryPace = new RetryPace()
  /** So much earlier than their own times are the messages in the heap, except for those that were refused. */
  private advancedMs = 0
  /** Persistent messages below this position can be read back from disk. */
  private readableTo = 0
  /** Bytes of the messages that are in memory. */
  private bytes: number
  private next: number
  /** When the next messages have to be read back from disk. */
  private nextPassAt: number
  private timer: number
  private timerDue: number
  /**
   * After a restart: how many messages on disk have not been read yet, so that their times are
   * unknown.
   */
  private unindexed: number
  private reading: boolean
  /**
   * Positions that the pass over the disk has to bring, in rising order, and how far it has come.
   */
  private wanted: Float64Array
  private wantedAt: number
  private readTo: number
  private readonly writer: Writer

  constructor(id: number, durable: boolean, context: DelayContext) {
    this.id = id
    this.durable = durable
    this.logsAll = false
    this.history = undefined
    this.logPosition = 0
    this.refused = false
    this.deleted = false
    this.woken = false
    this.hurried = false
    this.context = context
    this.heap = new DueHeap()
    this.rows = new Map()
    this.gone = new Set()
    this.bytes = 0
    this.next = 0
    this.nextPassAt = Number.POSITIVE_INFINITY
    this.timer = -1
    this.timerDue = Number.POSITIVE_INFINITY
    this.unindexed = 0
    this.reading = false
    this.wanted = new Float64Array(0)
    this.wantedAt = 0
    this.readTo = 0
    this.writer = new Writer(1024)
    this.log = durable ? context.log.openQueue(id, this, 0) : undefined
  }

  /** How many messages are delayed now. */
  count(): number {
    return this.heap.size - this.gone.size + this.unindexed
  }

  // HOT: once per delayed message
  /** Delays a message. It is copied, so `row` is returned as it came. */
  accept(words: Int32Array, e: number, flags: number, row: number): number {
    const { context, writer } = this
    this.logPosition = 0
    this.refused = false
    if (this.deleted) return row
    const bytes = context.arena.slab(words[e] as number)
    const at = words[e + 1] as number
    const keysSize = (words[e + 2] as number) + (words[e + 3] as number)
    const propsAt = at + keysSize
    const propsSize = words[e + 4] as number
    const delayMs = delayOf(bytes, propsAt, propsSize)
    const due = context.clock.now + delayMs
    writer.at = 0
    const dueAt = writer.reserve(dueBytes)
    viewOf(writer.bytes).setFloat64(dueAt, Math.max(0, context.clock.toWall(due)), true)
    writer.raw(bytes.subarray(at, propsAt))
    const props = withServedDelay(bytes, propsAt, propsSize, delayMs)
    writer.raw(props)
    const head = {
      bytes: writer.bytes,
      exchangeAndKeySize: dueBytes + (words[e + 2] as number),
      extraSize: words[e + 3] as number,
      propsSize: props.length,
    }
    if (this.rows.size >= inMemoryMax || !context.copies.copyUnder(words, e, head)) {
      this.refused = true
      return row
    }
    const kept = context.messages.add(context.copies.words, 0, flags & keptFlags)
    context.copies.close()
    this.hold(kept, this.next++, due, flags)
    context.onDelayed?.(delayMs, words, e)
    return row
  }

  private hold(row: number, position: number, due: number, flags: number): void {
    if (this.log !== undefined && (flags & EntryFlag.persistent) !== 0) {
      this.logPosition = this.context.log.enqueue(this.log, position, row, 0)
    }
    this.keep(row, position)
    this.heap.push(
      this.hurried ? due - this.advancedMs : due,
      position,
      this.context.messages.entrySize(row),
    )
    this.arm()
  }

  /** Takes back a message that was taken and refused. It is tried again later. */
  postpone(row: number, position: number, routeSteps: number): void {
    const { clock, memoryBudget, messages } = this.context
    const size = messages.entrySize(row)
    const due = this.pace.next(clock.now, size, routeSteps)
    this.heap.push(due, position, size)
    // The log calls `pageOut` only while new messages come.
    if (position < this.readableTo && this.bytes > memoryBudget && due > clock.now + leadMs) {
      messages.release(row)
      this.nextPassAt = Math.min(this.nextPassAt, due - leadMs)
    } else {
      this.keep(row, position)
      this.retryTimes.set(position, due)
    }
    this.arm()
  }

  /** Takes back a message that was taken before its time, which is `due`. */
  putBack(row: number, position: number, due: number): void {
    const at = this.hurried ? Math.min(due, this.context.clock.now) : due
    this.heap.push(at, position, this.context.messages.entrySize(row))
    this.keep(row, position)
    this.retryTimes.set(position, at)
    this.arm()
  }

  /**
   * Keeps a copy of a message that was taken, for one queue alone: until `due`, or else it is postponed. `words` are
   * the entry words of `row`. False if there is no memory for it.
   */
  keepCopy(row: number, words: Int32Array, queue: number, due?: number): boolean {
    const { arena, copies, log, messages } = this.context
    if (!copies.copy(words, 0)) return false
    const copy = messages.add(copies.words, 0, messages.flags[row] as number)
    copies.close()
    const view = arena.slabView(messages.slab[copy] as number)
    view.setFloat64(messages.at[copy] as number, -queue, true)
    const position = this.next++
    if (this.log !== undefined && this.isLogged(copy)) log.enqueue(this.log, position, copy, 0)
    if (due === undefined) this.postpone(copy, position, 0)
    else this.putBack(copy, position, due)
    return true
  }

  /** The id of the queue for which `keepCopy` has made this message, if it has. */
  queueOf(row: number): number | undefined {
    const time = this.storedTimeOf(row)
    return time < 0 ? -time : undefined
  }

  /** Writes the entry words of a message to `words`, without the time in front of it. False if it is damaged. */
  writeEntry(row: number, words: Int32Array): boolean {
    this.context.messages.writeEntry(row, words, 0)
    words[1] = (words[1] as number) + dueBytes
    words[2] = (words[2] as number) - dueBytes
    // Earlier builds could store the id of a deduplicated message in place of this one.
    return (words[2] as number) >= 0
  }

  isLogged(row: number): boolean {
    const flags = this.context.messages.flags[row] as number
    return this.durable && (flags & EntryFlag.persistent) !== 0
  }

  /** Makes all messages due now, also those that are still on disk. */
  hurry(): void {
    this.hurried = true
    this.context.wake(this)
  }

  /**
   * The position of a message that is due and in memory, or -1. If the next one is on disk only, it
   * is read. `take` has to be called before the next call.
   */
  due(): number {
    const { heap, gone } = this
    const { now } = this.context.clock
    // Not in `hurry`, since the next change of policies in the same turn may take that back.
    if (this.hurried && this.advancedMs === 0) heap.advance(delayMsMax)
    this.advancedMs = this.hurried ? delayMsMax : 0
    while (heap.size > 0 && gone.delete(heap.first())) heap.pop()
    if (heap.size > 0 && heap.due() <= now) {
      if (this.rows.has(heap.first())) return heap.first()
      this.readBack()
      return -1
    }
    if (this.nextPassAt <= now) this.readBack()
    this.arm()
    return -1
  }

  /** The row of the message that `due` has returned. */
  dueRow(): number {
    return this.rows.get(this.heap.first()) as number
  }

  /**
   * Takes out the message that `due` has returned. `end` has to be called when its targets have it.
   */
  take(): void {
    const position = this.heap.first()
    this.forget(position, this.dueRow())
    this.heap.pop()
  }

  /** Drops the message that `due` has returned, and reports it as lost. */
  dropDamaged(): void {
    this.cancel(this.heap.first())
    this.context.lost(this, 1)
  }

  /** A message that was taken has reached its targets. */
  end(row: number, position: number): void {
    const { context, log } = this
    if (log !== undefined && !this.deleted && this.isLogged(row)) {
      context.log.noteMove(log, position)
      context.log.settle(log, position, 1)
    }
    context.messages.release(row)
    this.pace.onProgress()
  }

  /** Drops the message at `position`. False if there is none. */
  cancel(position: number): boolean {
    if (this.gone.has(position) || this.heap.indexOf(position) < 0) return false
    const row = this.rows.get(position)
    this.gone.add(position)
    this.early.end(position)
    if (row === undefined) {
      if (this.log !== undefined) this.context.log.settle(this.log, position, 1)
      return true
    }
    this.forget(position, row)
    this.end(row, position)
    return true
  }

  /** Makes the message at `position` due now. False if there is none, and `listener` is not called then. */
  deliverNow(position: number, listener: EarlyListener): boolean {
    const i = this.gone.has(position) ? -1 : this.heap.indexOf(position)
    if (i < 0) return false
    this.early.add(position, this.heap.dueAt(i), listener)
    this.heap.hurry(i)
    this.context.wake(this)
    return true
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
    this.context.wake(this)
    return 1
  }

  /** The exchange is deleted, with all its messages. */
  destroy(): void {
    this.deleted = true
    if (this.timer >= 0) this.context.timers.cancel(this.timer)
    this.timer = -1
    if (this.log !== undefined) this.context.log.deleteQueue(this.log)
    for (const row of this.rows.values()) this.context.messages.release(row)
    this.rows.clear()
    this.early.endAll()
  }

  /** BacklogOwner: after a restart, a delayed message is in memory again. */
  restore(row: number, position: number): void {
    this.keep(row, position)
    this.heap.push(this.restoredDue(row), position, this.context.messages.entrySize(row))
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
    this.context.wake(this)
  }

  /** BacklogOwner: delayed messages have no delivery history. */
  restoreHistory(_position: number, _word: number): void {}

  /** BacklogOwner: delayed messages do not expire. */
  restoreExpiry(_position: number, _at: number): void {}

  /** BacklogOwner: delayed messages have no priority levels. */
  restoreLevel(_level: number): void {}

  undeliveredFrom(): number {
    return 0
  }

  /**
   * BacklogOwner: if the messages need more memory than the budget, those that are due last leave
   * it.
   */
  pageOut(to: number): void {
    const { messages, memoryBudget } = this.context
    this.readableTo = Math.max(this.readableTo, to)
    if (this.bytes <= memoryBudget) return
    const dueOf = (row: number, position: number): number =>
      this.retryTimes.get(position) ?? this.dueOf(row)
    const sample: number[] = []
    const step = Math.max(1, Math.floor(this.rows.size / sampleSize))
    let i = 0
    for (const [position, row] of this.rows) if (i++ % step === 0) sample.push(dueOf(row, position))
    const limit = quantile(sample, memoryBudget / 2 / this.bytes)
    for (const [position, row] of this.rows) {
      if (position >= to || dueOf(row, position) <= limit || !this.isLogged(row)) continue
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
      const due = this.restoredDue(row)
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
      if (this.unindexed === 0) this.context.wake(this)
      if (this.log !== undefined) this.context.log.fetch(this.log)
      return 0
    }
    this.reading = false
    if (this.unindexed > 0) this.context.lost(this, this.unindexed)
    this.unindexed = 0
    this.dropUnread()
    this.context.wake(this)
    return 0
  }

  /** Messages that a pass had to bring and has not found are lost. */
  private dropUnread(): void {
    const { context, log } = this
    let lost = 0
    for (const position of this.wanted) {
      // A message that was cancelled meanwhile is settled, so the pass has not looked for it.
      if (position === came || log === undefined || !context.log.isAlive(log, position)) continue
      lost++
      this.gone.add(position)
      this.early.end(position)
      context.log.settle(log, position, 1)
    }
    this.wanted = new Float64Array(0)
    this.wantedAt = 0
    if (lost > 0) this.context.lost(this, lost)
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

  private keep(row: number, position: number): void {
    this.rows.set(position, row)
    this.bytes += this.context.messages.entrySize(row)
  }

  private forget(position: number, row: number): void {
    this.rows.delete(position)
    if (this.retryTimes.size > 0) this.retryTimes.delete(position)
    this.bytes -= this.context.messages.entrySize(row)
  }

  /** When the message in `row` is due, as the time in front of it says. */
  private dueOf(row: number): number {
    const time = this.storedTimeOf(row)
    // With exactly the same time, copies for one queue are read back in the order of the disk.
    return time < 0 ? 0 : this.context.clock.fromWall(time)
  }

  private storedTimeOf(row: number): number {
    const { messages, arena } = this.context
    return arena.slabView(messages.slab[row] as number).getFloat64(messages.at[row] as number, true)
  }

  /**
   * `dueOf` after a restart. If the wall clock was set back meanwhile, no message waits longer than
   * its `x-delay`.
   */
  private restoredDue(row: number): number {
    const { messages, arena, clock } = this.context
    const bytes = arena.slab(messages.slab[row] as number)
    const propsAt =
      (messages.at[row] as number) +
      (messages.exchangeAndKeySize[row] as number) +
      (messages.extraSize[row] as number)
    const served = -delayOf(bytes, propsAt, messages.propsSize[row] as number)
    return Math.min(this.dueOf(row), clock.now + Math.max(0, served)) - this.advancedMs
  }

  private arm(): void {
    const { timers } = this.context
    if (this.unindexed > 0) this.readBack()
    const due = this.reading ? this.heap.due() : Math.min(this.heap.due(), this.nextPassAt)
    if (due >= this.timerDue || due === Number.POSITIVE_INFINITY) return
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

/** A Map in which entries come and go cannot have more than 2^23. The rest is for messages that are read back. */
const inMemoryMax = 7_000_000
