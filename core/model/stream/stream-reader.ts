// One consumer of a stream. Prefetch or link credit limits what may be delivered to it. The log is
// read a little further ahead than that, and messages that can't be delivered yet wait here.

import {
  deliverWords,
  deliveryCost,
  EntryFlag,
  entryWords,
  extentsMax,
  extentWords,
  isRequeue,
  LinkFlag,
  Record,
} from '../../../shared/bus/wire.ts'
import { highWord, lowWord } from '../../../shared/bytes/words.ts'
import type { StreamEnd } from '../../../shared/stream/chunk.ts'
import type { OffsetSpec } from '../../../shared/stream/log-cursor.ts'
import { fixedStart } from '../../../shared/stream/log-cursor.ts'
import type { CursorOwner, StreamCursor, StreamLog } from '../log/stream-log.ts'
import type { MessageTable } from '../message/message-table.ts'
import type { Consumer, ConsumerRing } from '../queue/consumer.ts'
import { Block } from '../queue/consumer.ts'
import type { QueueCounts } from '../queue/queue-counts.ts'
import type { ShardClock } from '../time/clock.ts'
import type { TimerOwner, TimerWheel } from '../time/timer-wheel.ts'
import { AckWindow } from './ack-window.ts'
import type { ActiveGroup, GroupMember } from './active-group.ts'
import { ReadPermit } from './read-permit.ts'

/** How a consumer wants to read. */
export interface ReadOptions {
  readonly from: OffsetSpec
  readonly filter: readonly string[] | undefined
  readonly matchUnfiltered: boolean
  /**
   * The consumer's name. Its progress is stored under it, and the next consumer of that name goes
   * on from there.
   */
  readonly name: string | undefined
  /** Only one consumer of that name gets messages at a time. */
  readonly singleActive: boolean
}

/** What a reader needs of its shard. */
export interface ReaderContext {
  readonly messages: MessageTable
  readonly clock: ShardClock
  readonly timers: TimerWheel
}

/** What this file needs of the stream. */
interface ReadStream {
  readonly log: StreamLog
  readonly consumers: ConsumerRing
  readonly counts: QueueCounts
  readonly end: StreamEnd
  /** Deliveries that consumers have not settled yet. */
  unackedCount: number
  /** A reason (`Block`) not to serve `consumer` has gone. */
  unblock(consumer: Consumer, reason: number): void
  /** Makes the shard call `pump` of the reader before its turn ends. */
  touch(reader: StreamReader): void
  storeOffset(name: string, offset: number): void
  storedOffset(name: string): number | undefined
}

/**
 * The least and the most messages that are read ahead. Their bytes are limited where the files are
 * read (core/store/streams/stream-readers.ts).
 */
const aheadMin = 64
const aheadMax = 2048
/**
 * Progress of a named consumer is stored each time it has moved so often, so long after it has
 * moved at all, and when the consumer leaves.
 */
const storeEvery = 500
const storeAfterMs = 500

/** Words that a delivery takes in a ring if it has as many extents as there can be. */
const deliverRoom: number = deliverWords + extentsMax * extentWords

const startSuffix = ' (start)'

/** The name under which a stream stores where the first consumer with `name` has begun. */
export function startNameOf(name: string): string {
  return name + startSuffix
}

/** The reverse of `startNameOf`; undefined for any other name. */
export function nameOfStart(stored: string): string | undefined {
  return stored.endsWith(startSuffix) ? stored.slice(0, -startSuffix.length) : undefined
}

/**
 * Until a name has progress, a start that is counted from the end does not move on with the end. It is stored apart,
 * since progress is the offset of a message that was processed. For any other start this returns undefined.
 */
export function keptStart(stream: ReadStream, name: string, from: OffsetSpec): number | undefined {
  if (from.kind !== 'next' && from.kind !== 'last' && from.kind !== 'fromEnd') return undefined
  const { value } = fixedStart(from, stream.end)
  return Math.min(value, stream.storedOffset(startNameOf(name)) ?? value)
}

export class StreamReader implements CursorOwner, GroupMember, TimerOwner {
  /** Set while the stream's list of readers to pump contains this one. */
  touched: boolean
  /** Undefined until the log has asked for one. */
  permit: ReadPermit | undefined = undefined
  private readonly stream: ReadStream
  private readonly consumer: Consumer
  readonly options: ReadOptions
  private readonly messages: MessageTable
  private readonly context: ReaderContext
  private cursor: StreamCursor | undefined
  /** Messages that were read and not delivered yet: their rows and offsets, from `head` on. */
  private rows: number[]
  private offsets: number[]
  private head: number
  /** Messages that the log may still send: they were asked for, and have not come. */
  private asked: number
  /** Bytes delivered since the last call of `allow`, which the log is told so that it reads on. */
  private takenBytes: number
  private caughtUpTo: number
  /** The offset of the last message that the log has sent; -1 if it has sent none. */
  private lastRead = -1
  private linkOwed: boolean
  private group: ActiveGroup | undefined
  private readonly acks: AckWindow | undefined
  private ackedTo: number
  private storedTo: number
  private acksSinceStore: number
  private hasTimer = false
  /** Words at the end of each delivery for its offset, if the consumer wants to know it. */
  private readonly extraWords: number

  constructor(
    stream: ReadStream,
    consumer: Consumer,
    options: ReadOptions,
    context: ReaderContext,
  ) {
    this.touched = false
    this.stream = stream
    this.consumer = consumer
    this.options = options
    this.messages = context.messages
    this.context = context
    this.cursor = undefined
    this.rows = []
    this.offsets = []
    this.head = 0
    this.asked = 0
    this.takenBytes = 0
    this.caughtUpTo = -1
    this.linkOwed = false
    this.group = undefined
    this.acks = options.name === undefined ? undefined : new AckWindow()
    this.ackedTo = -1
    this.storedTo = -1
    this.acksSinceStore = 0
    this.extraWords = consumer.positions ? 2 : 0
  }

  /** The consumer has to share its name, and reads only while it is the active one of the group. */
  join(group: ActiveGroup): void {
    this.group = group
    this.stream.consumers.block(this.consumer, Block.waiting)
    group.add(this)
  }

  activate(): void {
    const { name, from } = this.options
    this.openCursor(name === undefined ? from : this.placeOf(name, from))
    this.stream.consumers.unblock(this.consumer, Block.waiting)
    this.stream.touch(this)
  }

  private placeOf(name: string, from: OffsetSpec): OffsetSpec {
    const { stream } = this
    const progress = stream.storedOffset(name)
    if (progress !== undefined) return { kind: 'offset', value: progress + 1 }
    const start = keptStart(stream, name, from)
    if (start === undefined) return from
    if (start !== stream.storedOffset(startNameOf(name)))
      stream.storeOffset(startNameOf(name), start)
    return { kind: 'offset', value: start }
  }

  /**
   * GroupMember: only in a super stream can an active consumer lose its turn, and AMQP consumers do
   * not read those as a group. So there is nothing to wait for.
   */
  deactivate(done: () => void): void {
    done()
  }

  /** The offset of the next message that the consumer may get; undefined while it waits for its turn. */
  nextOffset(): number | undefined {
    if (this.cursor === undefined) return undefined
    return this.offsets[this.head] ?? Math.max(this.lastRead + 1, this.caughtUpTo)
  }

  /** The consumer has left. */
  end(): void {
    this.closeCursor()
    this.store()
    this.group?.remove(this)
  }

  private openCursor(from: OffsetSpec): void {
    const { filter, matchUnfiltered } = this.options
    this.asked = 0
    this.takenBytes = 0
    this.caughtUpTo = -1
    this.lastRead = from.kind === 'offset' ? from.value - 1 : -1
    this.cursor = this.stream.log.openCursor({ from, filter, matchUnfiltered }, this)
  }

  private closeCursor(): void {
    this.cursor?.close()
    this.cursor = undefined
    for (let i = this.head; i < this.rows.length; i++) this.messages.release(this.rows[i] as number)
    this.rows = []
    this.offsets = []
    this.head = 0
    this.permit?.leaveLine()
    this.permit = undefined
  }

  /** Delivers what the consumer can take now, and asks the log for more. */
  pump(): void {
    this.touched = false
    const { consumer } = this
    if (consumer.ended) return
    while (this.head < this.rows.length && consumer.blocked === 0) {
      const row = this.rows[this.head] as number
      if (
        !this.canServe(
          this.messages.propsSize[row] as number,
          this.messages.bodySize[row] as number,
        )
      )
        break
      this.sendRow(row, this.offsets[this.head] as number)
      this.head++
    }
    if (this.head === this.rows.length && this.head > 0) {
      this.rows.length = 0
      this.offsets.length = 0
      this.head = 0
    }
    if (this.permit !== undefined) this.updatePermit(this.permit)
    this.ask()
    if (this.linkOwed) this.answerLink()
  }

  onPermitWanted(): void {
    this.permit ??= new ReadPermit(this.consumer.channel.window, () => this.stream.touch(this))
    this.permit.isWanted = true
    this.stream.touch(this)
  }

  private updatePermit(permit: ReadPermit): void {
    const { blocked } = this.consumer
    // Any other reason may last for ever, while the other consumers of the connection could be served.
    const mayWait = (blocked & ~(Block.window | Block.ring)) === 0
    const waitingOffset = this.offsets[this.head]
    if (permit.isGiven) {
      if (mayWait || waitingOffset === undefined) return
      this.closeCursor()
      this.openCursor({ kind: 'offset', value: waitingOffset })
    } else if (!permit.isWanted || !mayWait || waitingOffset !== undefined) permit.leaveLine()
    else if (permit.lineUp() && blocked === 0 && this.canServe(0, 0)) {
      permit.isWanted = false
      permit.isGiven = true
      this.cursor?.permit()
    }
  }

  // HOT: once per message read
  onEntry(offset: number, words: Int32Array, e: number, flags: number): void {
    const { consumer } = this
    this.asked--
    this.lastRead = offset
    if (
      consumer.blocked === 0 &&
      this.head === this.rows.length &&
      this.canServe(words[e + 4] as number, words[e + 5] as number)
    ) {
      this.sendEntry(words, e, offset)
    } else {
      this.rows.push(this.messages.add(words, e, flags))
      this.offsets.push(offset)
      if (this.permit !== undefined) this.stream.touch(this)
    }
    if (this.asked < aheadMin >> 1 || this.takenBytes > 8192) this.stream.touch(this)
  }

  onCaughtUp(offset: number): void {
    this.caughtUpTo = offset
    // The message for which a permit was given may have been damaged.
    if (this.head === this.rows.length) this.permit?.leaveLine()
    if (this.linkOwed) this.stream.touch(this)
  }

  /** A stream delivers nothing twice to a consumer, so any outcome is progress, unless the consumer is leaving. */
  settled(offset: number, outcome: number): void {
    if (this.acks === undefined) return
    const { blocked, ended, unacked } = this.consumer
    const isLeaving = ended || (blocked & Block.closing) !== 0
    if (isLeaving && isRequeue(outcome)) return this.store()
    const upTo = this.acks.settle(offset)
    if (upTo < 0) return
    this.ackedTo = upTo
    if (++this.acksSinceStore >= storeEvery || (ended && unacked === 0)) this.store()
    else if (!this.hasTimer) {
      const { clock, timers } = this.context
      this.hasTimer = true
      timers.add(clock.now + storeAfterMs, this, 0)
    }
  }

  onTimer(): number {
    this.hasTimer = false
    this.store()
    return 1
  }

  afterSettle(): void {
    const { consumer } = this
    if ((consumer.blocked & Block.prefetch) !== 0 && consumer.unacked < consumer.prefetch) {
      this.stream.unblock(consumer, Block.prefetch)
    }
  }

  grantCredit(deliveryCount: number, credit: number, flags: number): void {
    const { consumer } = this
    const { link } = consumer
    if (link === undefined) return
    if (link.grant(deliveryCount, credit, flags)) this.linkOwed = true
    if (link.credit > 0) this.stream.consumers.unblock(consumer, Block.credit)
    else this.stream.consumers.block(consumer, Block.credit)
    this.stream.touch(this)
  }

  private store(): void {
    const { name } = this.options
    this.acksSinceStore = 0
    if (name === undefined || this.ackedTo < 0 || this.ackedTo === this.storedTo) return
    this.storedTo = this.ackedTo
    // The next consumer of this name may have got further already.
    if (this.consumer.ended && (this.stream.storedOffset(name) ?? -1) > this.ackedTo) return
    this.stream.storeOffset(name, this.ackedTo)
  }

  /** Asks the log for more when at least half of what may be read ahead is used up. */
  private ask(): void {
    if (this.cursor === undefined) return
    const { link, prefetch } = this.consumer
    const wanted = link === undefined ? prefetch * 2 : link.credit
    const ahead = Math.min(aheadMax, Math.max(aheadMin, wanted))
    const missing = ahead - this.asked - (this.rows.length - this.head)
    const more = missing > ahead >> 1 ? missing : 0
    if (more === 0 && this.takenBytes === 0) return
    this.cursor.allow(more, this.takenBytes)
    this.asked += more
    this.takenBytes = 0
  }

  /**
   * Tells an AMQP 1.0 receiver how much credit it has left. One that drains its credit has to get
   * the messages that there are first.
   */
  private answerLink(): void {
    const { consumer, stream } = this
    const { link } = consumer
    if (link === undefined) return
    const isEmpty = this.head === this.rows.length && this.caughtUpTo >= stream.end.next
    const { drain } = link
    if (drain && link.credit > 0) {
      if (!isEmpty && (consumer.blocked & Block.waiting) === 0) return
      link.useUp()
      stream.consumers.block(consumer, Block.credit)
    }
    this.linkOwed = false
    link.answered()
    const flags = drain ? LinkFlag.drain : 0
    const available = isEmpty ? 0 : Math.max(1, this.rows.length - this.head)
    const { lane } = consumer.channel.outlet
    lane.short(Record.linkState, consumer.id, link.deliveryCount, link.credit, available, flags)
  }

  // HOT: once per delivery
  /** If it returns true, a message with these sizes is charged to the gateway's budget. */
  private canServe(propsSize: number, bodySize: number): boolean {
    const c = this.consumer
    const { channel } = c
    if (channel.window.bytes <= 0) {
      this.stream.consumers.block(c, Block.window)
      channel.window.stalled.push(c)
      return false
    }
    if (!channel.outlet.lane.hasRoom(deliverRoom)) {
      this.stream.consumers.block(c, Block.ring)
      channel.outlet.stalled.push(c)
      return false
    }
    const { deliveryBudget } = channel.outlet
    const cost = deliveryBudget.costOf(propsSize, bodySize, channel.convertsHeaders === true)
    return cost === 0 || this.stream.consumers.tryCharge(c, cost)
  }

  // HOT: once per delivery that need not wait
  private sendEntry(words: Int32Array, e: number, offset: number): void {
    const { outlet } = this.consumer.channel
    const extents = (words[e + 6] as number) * extentWords
    const size = deliverWords + extents + this.extraWords
    const index = outlet.lane.reserve(size)
    const to = outlet.lane.ring.words
    for (let i = 0; i < entryWords + extents; i++) to[index + 4 + i] = words[e + i] as number
    this.finish(to, index, size, offset)
  }

  private sendRow(row: number, offset: number): void {
    const { outlet } = this.consumer.channel
    const extents = this.messages.extentsOf(row)
    const size = deliverWords + (extents === undefined ? 0 : extents.length) + this.extraWords
    const index = outlet.lane.reserve(size)
    const to = outlet.lane.ring.words
    this.messages.writeEntry(row, to, index + 4)
    this.finish(to, index, size, offset)
    this.messages.release(row)
  }

  // HOT: once per delivery
  private finish(to: Int32Array, index: number, size: number, offset: number): void {
    const c = this.consumer
    const { channel } = c
    const { counts } = this.stream
    const { lane, lastReference } = channel.outlet
    if (c.noAck) counts.deliveredNoAck++
    else counts.delivered++
    c.delivered++
    to[index] = (size << 8) | Record.deliver
    to[index + 1] = c.id
    // Streams keep no rows. The 0 only says that the delivery is not settled.
    to[index + 2] = c.noAck ? 0 : channel.unacked.push(0, offset, c.slot)
    to[index + 3] = EntryFlag.headers | (c.noAck ? EntryFlag.settled : 0)
    const cost =
      (to[index + 6] as number) +
      (to[index + 7] as number) +
      (to[index + 8] as number) +
      (to[index + 9] as number)
    channel.window.bytes -= deliveryCost(
      to[index + 6] as number,
      to[index + 8] as number,
      to[index + 9] as number,
    )
    this.takenBytes += cost
    this.permit?.leaveLine()
    lane.ring.commit(size)
    const { total } = lane.ring
    lastReference[to[index + 4] as number] = total
    const end = index + size - this.extraWords
    if (c.positions) {
      to[end] = lowWord(offset)
      to[end + 1] = highWord(offset)
    }
    for (let i = index + deliverWords; i < end; i += extentWords) {
      lastReference[to[i] as number] = total
    }
    this.stream.consumers.tap?.delivered(channel, to, index)
    if (c.link?.spend()) this.stream.consumers.block(c, Block.credit)
    if (c.noAck) return
    this.acks?.push(offset)
    this.stream.unackedCount++
    c.unacked++
    if (c.prefetch !== 0 && c.unacked >= c.prefetch) this.stream.consumers.block(c, Block.prefetch)
  }
}
