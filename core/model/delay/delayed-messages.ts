// The messages that one exchange delays on one shard. To the shard, this is a MessageTarget, as a queue is. How they
// are kept until they are due is in schedule.ts.
//
// Each is kept as it will be delivered, with `x-delay` negated. In front of it is the time at which
// it is due (a little-endian Float64, milliseconds since 1970). That counts as part of the entry's
// first region, exchange and routing key, so the log stores it without knowing of it. A copy that
// waits for room in one queue has the negated id of that queue instead, which reads as overdue.

import type { Arena } from '../../../shared/bus/arena.ts'
import { EntryFlag } from '../../../shared/bus/wire.ts'
import { viewOf } from '../../../shared/bytes/view.ts'
import { Writer } from '../../../shared/bytes/writer.ts'
import { delayMsMax, delayOf, writeWithServedDelay } from './delay-header.ts'
import type { EarlyListener } from './early-releases.ts'
import { EarlyReleases } from './early-releases.ts'
import { RetryPace } from './retry-pace.ts'
import type { ScheduleContext } from './schedule.ts'
import { leadMs, Schedule } from './schedule.ts'

/** The part of an entry before its body (EntryHead of core/model/message/entry-copier.ts). */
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

export interface DelayContext extends ScheduleContext {
  readonly arena: Arena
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
const keptFlags: number = ~(
  EntryFlag.mandatory |
  EntryFlag.confirm |
  EntryFlag.redelivered |
  EntryFlag.transactional |
  EntryFlag.settled |
  EntryFlag.lenient
)

export class DelayedMessages extends Schedule<DelayContext> {
  readonly logsAll: boolean = false
  readonly history: undefined = undefined
  logPosition = 0
  /** The last message was refused, because there was no memory for its copy. */
  refused = false
  /** Set while the shard's list of exchanges with due messages contains this one. */
  woken = false
  /** All messages are due at once, because the exchange does not delay any more. */
  hurried = false
  readonly early: EarlyReleases = new EarlyReleases()
  /** When the messages in memory that were refused are tried again, by position. */
  private readonly retryTimes: Map<number, number> = new Map()
  private readonly pace: RetryPace = new RetryPace()
  /** So much earlier than their own times are the messages in the heap, except for those that were refused. */
  private advancedMs = 0
  private readonly writer: Writer = new Writer(1024)

  constructor(id: number, durable: boolean, context: DelayContext) {
    super(id, durable, 0, context)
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
    writer.range(bytes, at, propsAt)
    writeWithServedDelay(writer, bytes, propsAt, propsSize, delayMs)
    const head = {
      bytes: writer.bytes,
      exchangeAndKeySize: dueBytes + (words[e + 2] as number),
      extraSize: words[e + 3] as number,
      propsSize: writer.at - dueBytes - keysSize,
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
    this.insert(row, position, this.hurried ? due - this.advancedMs : due)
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
    this.retryTimes.set(position, at)
    this.insert(row, position, at)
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
    // Release 7094209 could store the id of a deduplicated message in place of this one.
    return (words[2] as number) >= 0
  }

  /** Makes all messages due now, also those that are still on disk. */
  hurry(): void {
    this.hurried = true
    this.context.wake(this)
  }

  override due(): number {
    // Not in `hurry`, since the next change of policies in the same turn may take that back.
    if (this.hurried && this.advancedMs === 0) this.heap.advance(delayMsMax)
    this.advancedMs = this.hurried ? delayMsMax : 0
    return super.due()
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

  /** The exchange is deleted, with all its messages. */
  override destroy(): void {
    super.destroy()
    if (this.log !== undefined) this.context.log.deleteQueue(this.log)
    this.early.endAll()
  }

  /** BacklogOwner: delayed messages have no delivery history. */
  restoreHistory(_position: number, _word: number): void {}

  /** BacklogOwner: delayed messages do not expire. */
  restoreExpiry(_position: number, _at: number): void {}

  pageOut(to: number): void {
    this.keepWithin(to, this.context.memoryBudget)
  }

  protected wake(): void {
    this.context.wake(this)
  }

  protected onLost(count: number, positions: readonly number[]): void {
    for (const position of positions) this.early.end(position)
    this.context.lost(this, count)
  }

  protected override forget(position: number, row: number): void {
    super.forget(position, row)
    if (this.retryTimes.size > 0) this.retryTimes.delete(position)
  }

  protected dueOf(row: number, position: number): number {
    return this.retryTimes.get(position) ?? this.ownDueOf(row)
  }

  /** When the message in `row` is due, as the time in front of it says. */
  private ownDueOf(row: number): number {
    const time = this.storedTimeOf(row)
    // With exactly the same time, copies for one queue are read back in the order of the disk.
    return time < 0 ? 0 : this.context.clock.fromWall(time)
  }

  private storedTimeOf(row: number): number {
    const { messages, arena } = this.context
    return arena.slabView(messages.slab[row] as number).getFloat64(messages.at[row] as number, true)
  }

  /** If the wall clock was set back meanwhile, no message waits longer than its `x-delay`. */
  protected restoredDue(row: number): number {
    const { messages, arena, clock } = this.context
    const bytes = arena.slab(messages.slab[row] as number)
    const propsAt = messages.propsAt(row)
    const served = -delayOf(bytes, propsAt, messages.propsSize[row] as number)
    return Math.min(this.ownDueOf(row), clock.now + Math.max(0, served)) - this.advancedMs
  }
}

/** A Map in which entries come and go cannot have more than 2^23. The rest is for messages that are read back. */
const inMemoryMax = 7_000_000
