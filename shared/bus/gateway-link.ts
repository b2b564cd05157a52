// The way from a gateway thread to one shard and back: the rings between them, the memory that its messages
// are written to, and what keeps it from sending more than the shard can take.

import { stampOf } from '../clock.ts'
import type { Arena } from './arena.ts'
import { spareSlabs } from './arena.ts'
import { BytesAhead } from './bytes-ahead.ts'
import { ConfirmTimes } from './confirm-times.ts'
import type { Doorbell } from './doorbell.ts'
import { ControlAssembler, Lane } from './lane.ts'
import type { LinkMemory } from './link.ts'
import type { PublishWindow } from './publish-window.ts'
import { RingReader, RingWriter } from './ring.ts'
import { SlabWriter } from './slab-writer.ts'
import { WaitingConfirms } from './waiting-confirms.ts'
import {
  EntryFlag,
  entryWords,
  extentWords,
  linkCreditWords,
  publishEntryAt,
  publishWords,
  Record,
  settleWords,
  streamPublishEntryAt,
} from './wire.ts'

/**
 * So many bytes of messages may wait for a shard. They pile up when its disk is slow. This is
 * enough to keep both threads busy, and far less than the 400 MB that a ring full of 64 KiB
 * messages would stand for.
 */
const bytesAheadMax: number = 16 * 1024 * 1024

/** Consumers acknowledge if one of the last so many words in the ring was of a settlement. */
const settledWithin: number = 1024 * 1024
/**
 * So many words of publishes may wait for a shard while consumers acknowledge. If there were more,
 * acknowledgements would wait behind them.
 */
const wordsAheadMax: number = 1000 * publishWords

/** The way to one shard and back. */
export class GatewayLink {
  readonly shard: number
  readonly out: Lane
  readonly in: RingReader
  /** The words of the ring that deliveries come in. */
  readonly words: Int32Array
  /** Room for messages that are published through this link. */
  readonly slabs: SlabWriter
  readonly assembler: ControlAssembler
  /** Slabs that get no further messages. The shard has still to be told. */
  readonly toSeal: number[]
  /** How many bytes of messages the shard has not taken yet. */
  private readonly ahead: BytesAhead
  /** Undefined unless the shard is beyond a bridge. */
  private readonly window: PublishWindow | undefined
  /**
   * While this is true, messages are refused as if the ring were full. A gateway in a process of
   * its own sets it when its socket to the broker is full, and rings the doorbell when there is
   * room again.
   */
  publishesPaused: boolean
  private readonly times: ConfirmTimes
  /** The last turn whose time the shard was sent (see Record.arrived). */
  private turnSent: number
  /** Undefined if the shard itself waits for its log before it sends confirms. */
  readonly confirms: WaitingConfirms | undefined
  private readonly pins: Int32Array
  /** The ring's total behind the last settlement. */
  private settledAt: number
  /** How many publishes wait for the shard has to be looked at when the ring's total is this. */
  private crowdedAt: number

  constructor(
    shard: number,
    memory: LinkMemory,
    arena: Arena,
    shardBell: Doorbell,
    times: ConfirmTimes = new ConfirmTimes(),
    window?: PublishWindow,
  ) {
    this.shard = shard
    this.out = new Lane(new RingWriter(memory.toShard), shardBell)
    this.in = new RingReader(memory.toGateway)
    this.words = this.in.words
    this.toSeal = []
    this.ahead = new BytesAhead()
    this.window = window
    this.publishesPaused = false
    this.slabs = new SlabWriter(arena, memory.id, spareSlabs, (slab) => this.toSeal.push(slab))
    this.assembler = new ControlAssembler()
    this.pins = new Int32Array(memory.pins)
    this.times = times
    this.turnSent = times.turn
    this.settledAt = Number.NEGATIVE_INFINITY
    this.crowdedAt = 0
    this.confirms = memory.confirms === undefined ? undefined : new WaitingConfirms(memory.confirms)
  }

  /**
   * A body in this slab will be read after the record that named it is released, because the socket
   * takes it later. The slab is not used again before `unpin`.
   */
  pin(slab: number): void {
    Atomics.add(this.pins, slab, 1)
  }

  unpin(slab: number): void {
    Atomics.sub(this.pins, slab, 1)
  }

  // HOT: once per publish
  /**
   * Publishes a message that lies in one piece at `at` in `slab`, in room that was taken from
   * `slabs`. False when the shard can take no more now: then nothing has happened, and the thread
   * is woken when it is worth another try.
   */
  publish(
    channel: number,
    flags: number,
    slab: number,
    at: number,
    exchangeAndKeySize: number,
    extraSize: number,
    propsSize: number,
    bodySize: number,
  ): boolean {
    if (this.mustWait(extraSize + propsSize + bodySize)) return false
    if (this.times.turn !== this.turnSent && !this.sendArrival()) return false
    const index = this.out.reserve(publishWords)
    if (index < 0) return false
    const words = this.out.ring.words
    words[index] = (publishWords << 8) | Record.publish
    words[index + 1] = channel
    words[index + 2] = flags
    words[index + 3] = slab
    words[index + 4] = at
    words[index + 5] = exchangeAndKeySize
    words[index + 6] = extraSize
    words[index + 7] = propsSize
    words[index + 8] = bodySize
    words[index + 9] = 0
    this.out.ring.commit(publishWords)
    this.count(exchangeAndKeySize + propsSize + bodySize, flags)
    if ((flags & EntryFlag.confirm) !== 0) this.times.sent(channel)
    this.slabs.close(slab)
    return true
  }

  // HOT: once per batch of a stream client
  /**
   * Publishes messages to the stream that the channel was opened for (see Record.streamPublish).
   * The head and the first messages lie at `at` in `slab`, the others in `extents`, as for
   * `publishExtents`.
   */
  publishStream(
    channel: number,
    entries: number,
    messages: number,
    slab: number,
    at: number,
    headSize: number,
    bodySize: number,
    extents: readonly number[],
  ): boolean {
    if (this.mustWait(bodySize)) return false
    const count = extents.length / extentWords
    const size = streamPublishEntryAt + entryWords + extents.length
    const index = this.out.reserve(size)
    if (index < 0) return false
    const words = this.out.ring.words
    words[index] = (size << 8) | Record.streamPublish
    words[index + 1] = channel
    words[index + 2] = entries
    words[index + 3] = messages
    words[index + 4] = slab
    words[index + 5] = at
    words[index + 6] = 0
    words[index + 7] = 0
    words[index + 8] = headSize
    words[index + 9] = bodySize
    words[index + 10] = count
    for (let i = 0; i < extents.length; i++) words[index + 11 + i] = extents[i] as number
    this.out.ring.commit(size)
    this.count(headSize + bodySize, EntryFlag.confirm)
    this.slabs.close(slab)
    for (let i = 0; i < count; i++) this.slabs.close(extents[i * extentWords] as number)
    return true
  }

  /**
   * As `publish`, for a body in several pieces. `extents` has slab, offset and size of each further
   * one.
   */
  publishExtents(
    channel: number,
    flags: number,
    slab: number,
    at: number,
    exchangeAndKeySize: number,
    extraSize: number,
    propsSize: number,
    bodySize: number,
    extents: readonly number[],
  ): boolean {
    if (this.mustWait(extraSize + propsSize + bodySize)) return false
    if (this.times.turn !== this.turnSent && !this.sendArrival()) return false
    const count = extents.length / extentWords
    const size = publishWords + extents.length
    const index = this.out.reserve(size)
    if (index < 0) return false
    const words = this.out.ring.words
    words[index] = (size << 8) | Record.publish
    words[index + 1] = channel
    words[index + 2] = flags
    words[index + 3] = slab
    words[index + 4] = at
    words[index + 5] = exchangeAndKeySize
    words[index + 6] = extraSize
    words[index + 7] = propsSize
    words[index + 8] = bodySize
    words[index + 9] = count
    words.set(extents, index + publishEntryAt + entryWords)
    this.out.ring.commit(size)
    this.count(exchangeAndKeySize + propsSize + bodySize, flags)
    if ((flags & EntryFlag.confirm) !== 0) this.times.sent(channel)
    this.slabs.close(slab)
    for (let i = 0; i < count; i++) this.slabs.close(extents[i * extentWords] as number)
    return true
  }

  // HOT: once per acknowledgement
  /**
   * Settles one delivery, or with `upTo` all that the channel got from this shard up to it.
   * `outcome` is one of wire.ts. False when the ring is full.
   */
  settle(channel: number, deliveryId: number, outcome: number, upTo: boolean): boolean {
    const index = this.out.reserve(settleWords)
    if (index < 0) return false
    const words = this.out.ring.words
    words[index] = (settleWords << 8) | Record.settle
    words[index + 1] = channel
    words[index + 2] = deliveryId
    words[index + 3] = outcome
    words[index + 4] = upTo ? 1 : 0
    this.out.ring.commit(settleWords)
    this.settledAt = this.out.ring.total
    return true
  }

  /**
   * The socket of `connection` has taken `bytes` of deliveries, so the shard may send as many more.
   * In a full ring, this gets the next room. If it had to compete with publishers, consumers would starve.
   */
  credit(connection: number, bytes: number): void {
    if (!this.pair(Record.credit, connection, bytes))
      this.out.short(Record.credit, connection, bytes)
  }

  /**
   * Lets the shard deliver `count` more messages to a channel with a shared limit. False when the
   * ring is full.
   */
  grant(channel: number, count: number): boolean {
    return this.pair(Record.grant, channel, count)
  }

  /**
   * Lets the shard deliver `credit` messages to a consumer of AMQP 1.0, counted from `deliveryCount` on
   * (see Record.linkCredit). False when the ring is full.
   */
  linkCredit(consumer: number, deliveryCount: number, credit: number, flags: number): boolean {
    const index = this.out.reserve(linkCreditWords)
    if (index < 0) return false
    const words = this.out.ring.words
    words[index] = (linkCreditWords << 8) | Record.linkCredit
    words[index + 1] = consumer
    words[index + 2] = deliveryCount
    words[index + 3] = credit
    words[index + 4] = flags
    this.out.ring.commit(linkCreditWords)
    return true
  }

  /** As `linkCredit` with a credit of 0. In a full ring, this gets the next room. */
  revokeCredit(consumer: number, deliveryCount: number): void {
    this.out.short(Record.linkCredit, consumer, deliveryCount, 0, 0)
  }

  /** Tells the shard of slabs that are full, and publishes what was written (see `Lane.show`). */
  show(): boolean {
    while (this.toSeal.length > 0) {
      const index = this.out.reserve(2)
      if (index < 0) break
      this.out.ring.words[index] = (2 << 8) | Record.seal
      this.out.ring.words[index + 1] = this.toSeal.pop() as number
      this.out.ring.commit(2)
    }
    return this.out.show()
  }

  /** Whether consumers have settled deliveries lately. */
  isAcknowledged(): boolean {
    return this.out.ring.total - this.settledAt <= settledWithin
  }

  // HOT: once per publish
  private count(size: number, flags: number): void {
    this.ahead.add(size, this.out.ring.total)
    this.window?.add(size, (flags & EntryFlag.confirm) !== 0)
  }

  // HOT: once per publish
  /** Whether no message of `size` bytes can be taken now, although the ring may have room. */
  private mustWait(size: number): boolean {
    return (
      this.publishesPaused ||
      (this.window !== undefined &&
        (this.window.bytes > bytesAheadMax || this.window.lacksSlabs(size))) ||
      (this.ahead.bytes > bytesAheadMax && this.isFarAhead()) ||
      (this.out.ring.total >= this.crowdedAt && this.isCrowded())
    )
  }

  /**
   * Whether so many messages wait for the shard that acknowledgements would come late. If so, it
   * wakes this thread when it has taken some.
   */
  private isCrowded(): boolean {
    const { ring } = this.out
    if (!this.isAcknowledged()) {
      this.crowdedAt = ring.total + wordsAheadMax
      return false
    }
    this.crowdedAt = ring.releasedTotal() + wordsAheadMax
    if (ring.total < this.crowdedAt) return false
    ring.awaitRoom()
    // The shard may have taken some just before it was asked to ring: then no ring would come.
    this.crowdedAt = ring.releasedTotal() + wordsAheadMax
    return ring.total >= this.crowdedAt
  }

  /**
   * Whether too many bytes of messages wait for the shard. If so, it wakes this thread when it has
   * taken some.
   */
  private isFarAhead(): boolean {
    const { ring } = this.out
    this.ahead.release(ring.releasedTotal())
    if (this.ahead.bytes <= bytesAheadMax) return false
    ring.awaitRoom()
    // The shard may have taken some just before it was asked to ring: then no ring would come.
    this.ahead.release(ring.releasedTotal())
    return this.ahead.bytes > bytesAheadMax
  }

  /** Tells the shard when the messages came that it is sent next. False when the ring is full. */
  private sendArrival(): boolean {
    const { now, turn } = this.times
    const index = this.out.reserve(2)
    if (index < 0) return false
    this.out.ring.words[index] = (2 << 8) | Record.arrived
    this.out.ring.words[index + 1] = stampOf(now)
    this.out.ring.commit(2)
    this.turnSent = turn
    return true
  }

  private pair(record: number, id: number, count: number): boolean {
    const index = this.out.reserve(3)
    if (index < 0) return false
    const words = this.out.ring.words
    words[index] = (3 << 8) | record
    words[index + 1] = id
    words[index + 2] = count
    this.out.ring.commit(3)
    return true
  }
}
