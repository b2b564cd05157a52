// Message TTL (x-message-ttl, expiration) and length limits (length-limit.ts) of a queue. Queues
// with neither do not have this object, and pay nothing.
//
// A message expires when its time comes, wherever in the queue it is. While it is delivered and not
// settled it can't expire; if it comes back too late, it dies then.
//
// With one TTL for all, messages expire in the order in which they came. Then one time for a run of
// many messages is enough (expiry-runs.ts). All other times are in an index by position
// (expiry-index.ts).

import { EntryFlag } from '../../../shared/bus/wire.ts'
import { expirationOf } from '../../../shared/message/expiration.ts'
import type { QueueSettings } from '../../../shared/queue-settings.ts'
import type { DeathReason } from '../log/delivery-history.ts'
import { levelSpan } from '../log/log.ts'
import type { MessageTable } from '../message/message-table.ts'
import type { ShardClock } from '../time/clock.ts'
import type { TimerOwner, TimerWheel } from '../time/timer-wheel.ts'
import type { ExpiryOwner } from './expiry-index.ts'
import { ExpiryIndex, pauseMs } from './expiry-index.ts'
import { ExpiryRuns } from './expiry-runs.ts'
import type { DelayedPart } from './length-limit.ts'
import { LengthLimit, limitsLength } from './length-limit.ts'
import type { ReadyList } from './ready-list.ts'
import type { WaitingList } from './waiting-list.ts'
import { notThere, removedOnDisk } from './waiting-list.ts'

/** What this file needs of the queue. */
export interface BoundedQueue extends DelayedPart {
  readonly settings: QueueSettings
  readonly ready: WaitingList
  /** The messages in `ready` of level 0; all, in a queue without priorities. */
  readonly lowest: ReadyList
  /** The lists of all levels, in no order. */
  lists(): readonly ReadyList[]
  /**
   * Whether the queue has no message at all: none waits, is unsettled, or is being dead-lettered.
   */
  isIdle(): boolean
  /** Puts the first delayed message among the others. False if that is not possible yet: the queue is woken when it is. */
  endFirstDelay(): boolean
  /** Dead letters that stay in the queue until others have them. */
  keptCount(): number
  /** Dead-letters or drops a message that was taken out of `ready`. */
  die(row: number, position: number, reason: DeathReason): void
  /** `die` for a message that is on disk only. */
  dieOnDisk(position: number, reason: DeathReason): void
  /** Whether an earlier message has to be read from disk before it can be dead-lettered. */
  wouldOvertakeDeadLetter(position: number): boolean
  /** Whether the log has the message, and it is not settled. */
  isLogged(position: number): boolean
  /** The first message from position `from` on that waits on disk only. */
  nextStored(from: number): { readonly position: number } | undefined
  /** Has the next messages of `ready` read from disk, if they are not in memory. */
  fetch(): void
  /** Has messages on disk measured, if they may turn out to be over the limit. */
  measureBeyond(limit: LengthLimit, doubtfulBytes: number): void
}

export interface BoundsContext {
  readonly messages: MessageTable
  readonly clock: ShardClock
  readonly timers: TimerWheel
  readonly areConsumersAway?: () => boolean
}

/** Whether a queue with these settings has a TTL or a length limit. */
export function needsBounds(settings: QueueSettings): boolean {
  return settings.messageTtlMs !== undefined || limitsLength(settings)
}

/**
 * Among returned messages, an expired one is found only by looking at all of them. That waits for
 * `sweepMs`, and for a millisecond more for each `sweptPerMs` messages, so that it costs little
 * however many there are.
 */
const sweepMs = 5
const sweptPerMs = 20_000
/** Keys that tell the timers apart. */
const sweepKey = 0
const frontKey = 1
const dropKey = 2
/** So many messages may expire at once. Then other work of the shard has its turn. */
const sliceMax = 500
/** A new length limit drops so many messages at once, which takes some milliseconds. A backlog may have millions. */
export const dropsMax = 4000
/** An expired message looks again after so long whether the dead letters before it have been read. */
const diskWaitMs = 5
const never: number = Number.POSITIVE_INFINITY

export class Bounds implements ExpiryOwner, TimerOwner {
  isFrontLate = false
  private readonly queue: BoundedQueue
  private readonly context: BoundsContext
  private readonly expiry: ExpiryIndex
  private readonly runs: ExpiryRuns
  /**
   * When the message that is being accepted expires; 0: never. An array, since a number in a field
   * would be allocated anew each time.
   */
  private readonly at: Float64Array
  private limit: LengthLimit | undefined
  private ttlMs: number
  /** Timer that looks for expired ones among the returned messages; -1: none is set. */
  private sweep: number
  /**
   * Timer for the first message of `lowest`, and when it fires; -1: none is set. A time in a run has
   * no other timer.
   */
  private frontTimer: number
  private frontDue: number
  /** The length limit has dropped all messages below this position that were on disk only. */
  private droppedTo: number
  /** Timer for the next messages that are over the length limit; -1: none is set. */
  private dropTimer = -1

  constructor(queue: BoundedQueue, context: BoundsContext, settings: QueueSettings) {
    this.queue = queue
    this.context = context
    this.expiry = new ExpiryIndex(context.clock, context.timers, this)
    this.runs = new ExpiryRuns(context.clock)
    this.at = new Float64Array(1)
    this.limit = undefined
    this.ttlMs = never
    this.sweep = -1
    this.frontTimer = -1
    this.frontDue = never
    this.droppedTo = 0
    this.configure(settings)
  }

  /**
   * Applies new settings. A new TTL is for messages that come from now on, a new length limit for
   * all.
   */
  configure(settings: QueueSettings): void {
    this.ttlMs = settings.messageTtlMs ?? never
    if (!limitsLength(settings)) {
      this.limit = undefined
      return
    }
    const counted = this.limit?.countsBytes === true
    const bytes = counted ? this.limit?.bytes : undefined
    const known = settings.bytesMax === undefined ? 0 : bytes
    const { context, queue } = this
    this.limit = new LengthLimit(settings, known ?? queue.ready.bytes(context.messages), queue)
    this.enforce()
  }

  // HOT: once per publish to a bounded queue
  /** Whether the queue is so full that it takes no message of so many bytes. */
  refuses(bodySize: number): boolean {
    const { limit, queue } = this
    if (limit === undefined) return false
    const ready = queue.ready.size()
    if (limit.refuses(ready, bodySize)) return true
    // Dead letters that cannot go take up room, too. The last place stays free for them: they may come
    // back to this queue.
    const kept = queue.keptCount()
    return kept > 0 && limit.isOver(ready + kept)
  }

  /** Whether one more message of so many bytes would be over the length limit. */
  isFull(bodySize: number): boolean {
    return this.limit?.isFull(this.queue.ready.size(), bodySize) === true
  }

  // HOT: once per publish to a bounded queue
  /**
   * Computes when the message with entry words at `words[e..]` expires. The methods below that
   * speak of "the new message" mean this one.
   */
  look(words: Int32Array, e: number, flags: number): void {
    let ms = this.ttlMs
    if ((flags & EntryFlag.expiration) !== 0) {
      const at = (words[e + 1] as number) + (words[e + 2] as number) + (words[e + 3] as number)
      const own = expirationOf(this.context.messages.slabBytesOf(words[e] as number), at)
      if (own >= 0) ms = Math.min(ms, own)
    }
    this.at[0] = 0
    if (ms === never) return
    this.at[0] = this.context.clock.now + ms
    if (!this.runs.isOpen() && this.queue.isIdle()) this.runs.start()
  }

  /** Whether the new message has a TTL of 0: it is delivered at once or not at all. */
  comesLate(): boolean {
    const at = this.at[0] as number
    return at !== 0 && at <= this.context.clock.now
  }

  /** When the new message expires by the wall clock, as it is written to disk; 0: never. */
  wallExpiry(): number {
    const at = this.at[0] as number
    return at === 0 ? 0 : this.context.clock.toWall(at)
  }

  // HOT: once per message that waits in a bounded queue
  /** The new message found no consumer and waits in `row`. */
  queued(row: number, position: number): void {
    if ((this.at[0] as number) !== 0) this.keepTime(position, true)
    else if (this.runs.isOpen()) this.timeless(position)
    const { limit } = this
    if (limit === undefined) return
    if (limit.countsBytes) limit.bytes += this.context.messages.bodySize[row] as number
    if (limit.dropsHead) this.enforce()
  }

  // HOT: once per message that goes straight to a consumer
  /** The new message went straight to a consumer. It may come back, so its time is kept. */
  passed(position: number): void {
    if ((this.at[0] as number) !== 0) this.keepTime(position, false)
    else if (this.runs.isOpen()) this.timeless(position)
  }

  private keepTime(position: number, waiting: boolean): void {
    const at = this.at[0] as number
    if (position >= levelSpan || !this.runs.add(position, this.at)) {
      this.expiry.set(position, at, waiting)
    } else if (waiting && at < this.frontDue) this.armFront(at)
  }

  /**
   * A message without a TTL has come. Those behind it may expire first, so runs can't be used for
   * them.
   */
  private timeless(position: number): void {
    if (position < levelSpan) this.runs.close(position)
  }

  // HOT: once per delivery from a bounded queue
  /** A message was taken out of the waiting ones. True when its time is over: then it must die. */
  taken(row: number, position: number): boolean {
    this.left(row)
    if (this.expiry.count > 0) {
      const { now } = this.context.clock
      const at = this.expiry.at(position)
      if (at !== 0) {
        if (at > now) this.expiry.hide(position)
        return at <= now
      }
    }
    return position < levelSpan && this.runs.isDue(position)
  }

  /** As `taken`, for a message that a consumer has or that is being moved. It can't expire meanwhile. */
  held(row: number, position: number): void {
    this.left(row)
    this.expiry.hide(position)
  }

  /**
   * A consumer has given a message back. True when its time is over: then it must die, else it
   * waits again.
   */
  returned(row: number, position: number): boolean {
    const at = this.timeOf(position)
    if (at <= this.context.clock.now) return true
    // After a move that failed, it may be on disk again.
    if (this.queue.lowest.stored.spans(position)) this.storedAgain(position)
    if (at < never) {
      this.expiry.show(position)
      if (at < this.frontDue) this.armFront(at)
    }
    this.entered(row)
    return false
  }

  /** The message of `row` counts for the limit in bytes from now on. */
  entered(row: number): void {
    if (this.limit?.countsBytes === true) {
      this.limit.bytes += this.context.messages.bodySize[row] as number
    }
  }

  /** A message is on disk only again, where the length limit may have passed already. */
  storedAgain(position: number): void {
    this.droppedTo = Math.min(this.droppedTo, position)
  }

  /** A message was moved within the queue and keeps its time. It counts as the new message now. */
  moved(from: number, to: number): void {
    const at = this.timeOf(from)
    this.at[0] = at === never ? 0 : at
    if (at === never) this.timeless(to)
    else this.expiry.set(to, at, true)
  }

  /** The message at `position` is being dead-lettered and can't expire any more. */
  dying(position: number): void {
    if (this.expiry.count > 0 && position >= 0) this.expiry.hide(position)
  }

  // HOT: once per message that a bounded queue parts with
  /**
   * The message at `position` has left the queue. To be called once for each; a negative position
   * is that of a message which never entered the queue.
   */
  gone(position: number): void {
    if (position < 0 || (this.expiry.count > 0 && this.expiry.clear(position))) return
    if (position < levelSpan && this.runs.isUsed()) this.runs.gone(position)
  }

  /** After a restart: the message at `position` expires at the wall-clock time `wallAt`, but only while it `isWaiting`. */
  restoreExpiry(position: number, wallAt: number, isWaiting: boolean): void {
    const { clock } = this.context
    // If the wall clock was set back meanwhile, a message must not live longer than its TTL.
    const latest = clock.now + (this.queue.settings.declaredTtlMs ?? never)
    // 0 would mean "never", and what expired while the node was down has to expire now.
    const at = Math.max(1, Math.min(latest, clock.fromWall(wallAt)))
    this.expiry.set(position, at, isWaiting)
  }

  /** Messages were read back from disk. Now their real sizes are known, in place of estimates. */
  readBack(): void {
    const { lowest } = this.queue
    if (this.runs.isUsed() && lowest.size() > 0) this.armFront(this.timeOf(lowest.firstPosition()))
    if (this.limit?.countsBytes !== true) return
    this.limit.bytes = this.queue.ready.bytes(this.context.messages)
  }

  /** A single message was read from disk. It has `bytes`, and was counted with `estimate`. */
  measured(bytes: number, estimate: number): void {
    if (this.limit?.countsBytes === true) this.limit.bytes += bytes - estimate
  }

  /** The message of `row` does not count for the limit in bytes any more. */
  left(row: number): void {
    if (this.limit?.countsBytes === true) {
      this.limit.bytes -= this.context.messages.bodySize[row] as number
    }
  }

  /** All waiting messages are gone. Those that consumers hold unsettled may still come back. */
  emptied(): void {
    this.expiry.clearWaiting(0, never)
    if (this.runs.isOpen() && this.queue.isIdle()) this.runs.start()
    if (this.limit !== undefined) this.limit.bytes = 0
  }

  /** Lets expired messages at the front die now, without waiting for their timers. */
  expireHead(): void {
    const { ready } = this.queue
    while (ready.first() >= 0 && this.isLate(ready.firstPosition())) {
      ready.take()
      this.left(ready.takenRow)
      this.queue.die(ready.takenRow, ready.takenPosition, 'expired')
    }
  }

  /** See `QueueContext.areConsumersAway`. */
  isPaused(): boolean {
    return this.context.areConsumersAway?.() === true
  }

  /** Drops the oldest messages until the queue is within its limit (`drop-head`). Beyond `dropsMax`, a timer goes on. */
  enforce(): void {
    const { limit, queue } = this
    if (limit === undefined || !limit.dropsHead || this.isPaused()) return
    const { ready } = queue
    // No message is dropped for bytes that may not be there.
    const doubtful = limit.countsBytes ? ready.doubtfulBytes() : 0
    // While the timer is set, a publish drops only one message, or a burst would drop all in one turn.
    let left = this.dropTimer < 0 ? dropsMax : 1
    while (limit.isOver(ready.size(), doubtful)) {
      if (left-- === 0) return this.dropMoreSoon()
      // As in RabbitMQ, delayed messages go last.
      if (ready.isEmpty() && !queue.endFirstDelay()) return
      if (!ready.take()) {
        if (ready.isEmpty() || this.dropStored(limit)) continue
        queue.fetch()
        return
      }
      this.left(ready.takenRow)
      const late = this.isLate(ready.takenPosition)
      queue.die(ready.takenRow, ready.takenPosition, late ? 'expired' : 'maxlen')
    }
    if (limit.countsBytes) queue.measureBeyond(limit, doubtful)
  }

  private dropMoreSoon(): void {
    const { clock, timers } = this.context
    if (this.dropTimer < 0) this.dropTimer = timers.add(clock.now, this, dropKey)
  }

  private dropMore(): number {
    const { ready } = this.queue
    const before = ready.size()
    this.dropTimer = -1
    this.enforce()
    return before - ready.size()
  }

  /**
   * Drops the oldest message, which is on disk only, without reading it. False if it has to be read
   * first.
   */
  private dropStored(limit: LengthLimit): boolean {
    const { queue } = this
    // The size of a single message is known only if it is in memory.
    if (limit.countsBytes) return false
    if (queue.ready !== queue.lowest) return false
    const { stored } = queue.lowest
    const position = this.nextStored(Math.max(stored.diskFrom, this.droppedTo))
    if (position >= stored.to || queue.lowest.remove(position, true) !== removedOnDisk) return false
    this.droppedTo = position + 1
    queue.dieOnDisk(position, this.isLate(position) ? 'expired' : 'maxlen')
    // To be dead-lettered it has to be read, which is cheapest together with the messages behind
    // it.
    if (queue.settings.deadLetterExchange === undefined) stored.skipTo(position + 1)
    else queue.fetch()
    return true
  }

  expired(position: number): void {
    const { queue } = this
    const row = queue.ready.remove(position, queue.isLogged(position))
    if (row >= 0) {
      this.left(row)
      queue.die(row, position, 'expired')
    } else if (row === removedOnDisk) {
      if (this.limit?.countsBytes === true) this.limit.bytes -= queue.ready.removedBytes
      queue.dieOnDisk(position, 'expired')
    } else if (row === notThere && this.sweep < 0) {
      const { clock, timers } = this.context
      const wait = sweepMs + queue.ready.returnedCount() / sweptPerMs
      this.sweep = timers.add(clock.now + wait, this, sweepKey)
    }
  }

  onTimer(key: number): number {
    if (key === sweepKey) return this.sweepReturned()
    if (key === dropKey) return this.dropMore()
    this.frontTimer = -1
    if (!this.isPaused()) return this.expireFront()
    this.armFront(this.context.clock.now + pauseMs)
    return 1
  }

  /** Does a planned `sweepReturned` now. */
  finishSweep(): void {
    if (this.sweep < 0) return
    this.context.timers.cancel(this.sweep)
    this.sweepReturned()
  }

  /** Lets expired messages die among those that consumers have returned. */
  private sweepReturned(): number {
    this.sweep = -1
    const late: number[] = []
    this.queue.ready.removeReturned((row, position) => {
      if (!this.isLate(position)) return false
      late.push(row, position)
      return true
    })
    for (let i = 0; i < late.length; i += 2) {
      this.left(late[i] as number)
      this.queue.die(late[i] as number, late[i + 1] as number, 'expired')
    }
    return 1 + late.length / 2
  }

  /** Lets expired messages at the front of each level die, at most `sliceMax`. The others are next in turn. */
  expireFront(): number {
    this.armFront(never)
    this.isFrontLate = false
    let done = 0
    for (const list of this.queue.lists()) {
      if (!this.isFrontLate) done += this.expireFrontOf(list, sliceMax - done)
    }
    return done + 1
  }

  private expireFrontOf(list: ReadyList, most: number): number {
    let done = 0
    while (list.size() > 0) {
      if (done >= most) {
        this.expireFrontIn(0)
        break
      }
      if (list.first() < 0) {
        const deaths = this.expireStored(list)
        if (deaths === 0) break
        done += deaths
        continue
      }
      const position = list.firstPosition()
      if (!this.isLate(position)) {
        this.watchFront(position)
        break
      }
      if (this.queue.wouldOvertakeDeadLetter(position)) {
        this.expireFrontIn(diskWaitMs)
        break
      }
      list.take()
      this.left(list.takenRow)
      this.queue.die(list.takenRow, position, 'expired')
      done++
    }
    return done
  }

  /** The times of other levels than 0 are in the index, which has timers of its own. */
  private watchFront(position: number): void {
    if (position < levelSpan) this.armFront(this.timeOf(position))
  }

  private expireFrontIn(ms: number): void {
    this.isFrontLate = true
    this.armFront(this.context.clock.now + ms)
  }

  /** `expireFront` for messages on disk only. Returns how many have died. */
  private expireStored({ stored }: ReadyList): number {
    let deaths = 0
    let position = this.nextStored(stored.diskFrom)
    while (deaths < sliceMax && position < stored.to && this.isLate(position)) {
      this.expired(position)
      deaths++
      position = this.nextStored(position + 1)
    }
    stored.skipTo(Math.min(position, stored.to))
    if (deaths === 0) this.watchFront(position)
    return deaths
  }

  private nextStored(from: number): number {
    return this.queue.nextStored(from)?.position ?? never
  }

  private armFront(at: number): void {
    const { timers } = this.context
    if (this.frontTimer >= 0) timers.cancel(this.frontTimer)
    this.frontTimer = at === never ? -1 : timers.add(at, this, frontKey)
    this.frontDue = at
  }

  /** The queue is gone. */
  destroy(): void {
    this.expiry.destroy()
    if (this.sweep >= 0) this.context.timers.cancel(this.sweep)
    this.sweep = -1
    if (this.dropTimer >= 0) this.context.timers.cancel(this.dropTimer)
    this.dropTimer = -1
    this.armFront(never)
  }

  private isLate(position: number): boolean {
    return this.timeOf(position) <= this.context.clock.now
  }

  /** When the message at `position` expires; `Infinity`: never. */
  private timeOf(position: number): number {
    const at = this.expiry.count > 0 ? this.expiry.at(position) : 0
    if (at !== 0) return at
    return position < levelSpan ? this.runs.at(position) : never
  }
}
