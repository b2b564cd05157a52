// Writes deliveries to the rings of gateways, as long as consumers may get more.

import {
  deliverWords,
  deliveryCost,
  EntryFlag,
  entryWords,
  extentsMax,
  extentWords,
  Record,
} from '../../../shared/bus/wire.ts'
import { highWord, lowWord } from '../../../shared/bytes/words.ts'
import type { MessageTable } from '../message/message-table.ts'
import type { Consumer, ConsumerChannel, ConsumerRing } from './consumer.ts'
import { Block } from './consumer.ts'
import { commitDelivery } from './delivery-record.ts'

/** Sends messages to the consumers of one queue. */
export class Sender {
  private readonly consumers: ConsumerRing
  private readonly messages: MessageTable
  private readonly want: (channel: ConsumerChannel) => void
  /** The next waiting message is expected to be like the last one, since it may not be in memory yet. */
  private expectsCostly = true

  /** `want` asks the gateway for tokens (see QueueContext). */
  constructor(
    consumers: ConsumerRing,
    messages: MessageTable,
    want: (channel: ConsumerChannel) => void,
  ) {
    this.consumers = consumers
    this.messages = messages
    this.want = want
  }

  // HOT: once per delivery
  /**
   * Whether `c` can be sent a message now. If not, it is blocked, and its turn comes again when the
   * reason is gone.
   */
  canServe(c: Consumer): boolean {
    const { channel } = c
    if (channel.window.bytes <= 0) {
      this.consumers.block(c, Block.window)
      channel.window.stalled.push(c)
      return false
    }
    if (channel.tokenMode && !c.noAck && channel.tokens === 0) {
      this.consumers.block(c, Block.token)
      channel.starved.push(c)
      this.want(channel)
      return false
    }
    if (!channel.outlet.lane.hasRoom(deliverRoom)) {
      this.consumers.block(c, Block.ring)
      channel.outlet.stalled.push(c)
      return false
    }
    return true
  }

  // HOT: once per delivery of a message that has waited
  /** Like `canServe`, with the budget for costly deliveries. */
  canServeBacklog(c: Consumer): boolean {
    return this.canServe(c) && (!this.expectsCostly || this.consumers.admitsCostly(c))
  }

  // HOT: once per delivery of a message that has waited
  /** A message that has `returned` counts for any protocol, since the shard may add its delivery count to the headers. */
  chargeBacklog({ channel }: Consumer, row: number, returned: boolean): void {
    const cost = this.costOf(channel, row, returned || channel.convertsHeaders === true)
    this.expectsCostly = cost > 0
    if (cost > 0) channel.outlet.deliveryBudget.charge(cost)
  }

  /** Like `canServe` for a large new message, which has to be sent then. */
  admitsLarge(c: Consumer, words: Int32Array, e: number, flags: number): boolean {
    const { deliveryBudget } = c.channel.outlet
    // A publisher is paced for its headers as it sends them, but a commit lets all of them go at once.
    const countsHeaders =
      (flags & EntryFlag.transactional) !== 0 && c.channel.convertsHeaders === true
    const cost = deliveryBudget.costOf(
      words[e + 4] as number,
      words[e + 5] as number,
      countsHeaders,
    )
    return cost === 0 || (this.canServe(c) && this.consumers.tryCharge(c, cost))
  }

  private costOf({ outlet }: ConsumerChannel, row: number, isConverted: boolean): number {
    const { bodySize, propsSize } = this.messages
    return outlet.deliveryBudget.costOf(
      propsSize[row] as number,
      bodySize[row] as number,
      isConverted,
    )
  }

  // HOT: once per delivery without acknowledgement
  /**
   * Sends a message straight from the publish record to a consumer that need not acknowledge: it
   * needs no row. False if the consumer can't be served now.
   */
  sendEntry(c: Consumer, words: Int32Array, e: number, flags: number): boolean {
    if (!this.canServe(c)) return false
    const { outlet, window } = c.channel
    const extents = (words[e + 6] as number) * extentWords
    const size = deliverWords + extents
    const index = outlet.lane.reserve(size)
    const to = outlet.lane.ring.words
    to[index] = (size << 8) | Record.deliver
    to[index + 1] = c.id
    to[index + 2] = 0
    to[index + 3] = EntryFlag.settled | (flags & EntryFlag.died)
    const slab = words[e] as number
    const exchangeAndKeySize = words[e + 2] as number
    const propsSize = words[e + 4] as number
    const bodySize = words[e + 5] as number
    to[index + 4] = slab
    to[index + 5] = words[e + 1] as number
    to[index + 6] = exchangeAndKeySize
    to[index + 7] = words[e + 3] as number
    to[index + 8] = propsSize
    to[index + 9] = bodySize
    to[index + 10] = words[e + 6] as number
    outlet.lane.ring.commit(size)
    outlet.lastReference[slab] = outlet.lane.ring.total
    if (extents > 0) {
      for (let i = 0; i < extents; i++)
        to[index + deliverWords + i] = words[e + entryWords + i] as number
      for (let i = 0; i < extents; i += extentWords) {
        outlet.lastReference[words[e + entryWords + i] as number] = outlet.lane.ring.total
      }
    }
    window.bytes -= deliveryCost(exchangeAndKeySize, propsSize, bodySize)
    c.delivered++
    if (c.link?.spend()) this.consumers.block(c, Block.credit)
    if (this.consumers.tap !== undefined) this.consumers.tap.delivered(c.channel, to, index)
    return true
  }

  // HOT: once per delivery
  /**
   * Sends a message that has a row. `canServe` must have returned true. `flags` are those of the
   * delivery, without `settled`.
   */
  sendRow(c: Consumer, row: number, position: number, flags: number): void {
    const { channel } = c
    const { outlet } = channel
    const { messages } = this
    const extents = messages.extentsOf(row)
    const size = deliverWords + (extents === undefined ? 0 : extents.length) + (c.positions ? 2 : 0)
    const index = outlet.lane.reserve(size)
    const words = outlet.lane.ring.words
    if (c.positions) {
      words[index + size - 2] = lowWord(position)
      words[index + size - 1] = highWord(position)
    }
    words[index] = (size << 8) | Record.deliver
    words[index + 1] = c.id
    words[index + 2] = c.noAck ? 0 : channel.unacked.push(row, position, c.slot)
    const all = flags | ((messages.flags[row] as number) & EntryFlag.died)
    words[index + 3] = c.noAck ? all | EntryFlag.settled : all
    messages.writeEntry(row, words, index + 4)
    channel.window.bytes -= deliveryCost(
      messages.exchangeAndKeySize[row] as number,
      messages.propsSize[row] as number,
      messages.bodySize[row] as number,
    )
    commitDelivery(outlet, size, messages.slab[row] as number, extents)
    if (this.consumers.tap !== undefined) this.consumers.tap.delivered(channel, words, index)
    c.delivered++
    if (c.link?.spend()) this.consumers.block(c, Block.credit)
    if (c.noAck) return
    c.unacked++
    if (channel.tokenMode) channel.tokens--
    if (c.prefetch !== 0 && c.unacked >= c.prefetch) this.consumers.block(c, Block.prefetch)
  }

  /** Whether the message of `row` can be the answer to a `basic.get` now. If so, it has to be sent. */
  admitsGot(channel: ConsumerChannel, row: number): boolean {
    const { deliveryBudget, lane } = channel.outlet
    const cost = this.costOf(channel, row, false)
    return lane.hasRoom(this.gotWords(row)) && (cost === 0 || deliveryBudget.admitsAnswer(cost))
  }

  /**
   * Answers the `basic.get` with number `request`. `ready` messages are left in the queue.
   */
  sendGot(
    channel: ConsumerChannel,
    request: number,
    row: number,
    id: number,
    flags: number,
    ready: number,
  ): void {
    const { messages } = this
    const { outlet } = channel
    const size = this.gotWords(row)
    const index = outlet.lane.reserve(size)
    const { words } = outlet.lane.ring
    words[index] = (size << 8) | Record.got
    words[index + 1] = request
    words[index + 2] = id
    words[index + 3] = flags
    messages.writeEntry(row, words, index + 4)
    words[index + size - 1] = ready
    commitDelivery(outlet, size, messages.slab[row] as number, messages.extentsOf(row))
    this.consumers.tap?.delivered(channel, words, index)
  }

  private gotWords(row: number): number {
    return deliverWords + (this.messages.extentsOf(row)?.length ?? 0) + 1
  }
}

/**
 * Words that have to be free in a ring: those of a delivery with as many extents as there can be.
 */
const deliverRoom: number = deliverWords + 2 + extentsMax * extentWords
