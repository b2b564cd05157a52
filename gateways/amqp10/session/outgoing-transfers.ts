// Sends what a session has for the client: deliveries become transfer frames, as many as the
// client's incoming-window allows (2.5.6).
//
// Most deliveries fit into one frame and go out at once. Larger ones, and those that find the
// window closed, wait in `pending`, in order. Their number is limited, since a shard sends only as
// many bytes ahead as the connection's window has.

import { EntryToSections } from '../../../shared/amqp10/entry-to-sections.ts'
import { BodyLayout } from '../../../shared/amqp10/native-form.ts'
import { bool, symbol } from '../../../shared/amqp10/value.ts'
import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import { copyBytes } from '../../../shared/bytes/copy.ts'
import {
  encodeFlow,
  encodeTransfer,
  FLOW_SIZE_MAX,
  TRANSFER_SIZE_MAX,
  UINT_MAX,
} from '../codec/frame-writer.ts'
import type { Amqp10Client } from './client.ts'
import type { IncomingWindow } from './incoming-window.ts'
import { MessagePieces } from './message-pieces.ts'
import { pinEntry, unpinEntry } from './pinned-entry.ts'
import { advance, distance } from './serial-number.ts'
import type { UnsettledMap } from './unsettled-map.ts'

/** What is needed of a link to send on it. */
export interface SendingLink {
  readonly handle: number
  readonly settled: boolean
  /** The largest message that the client accepts, in bytes. */
  readonly messageSizeMax: number
  /** False once the link is detached. */
  readonly live: boolean
  /** A message is larger than `messageSizeMax`. */
  onTooLarge(size: number): void
}

/** A delivery that was not sent, or only in part. */
interface PendingDelivery {
  readonly kind: 'delivery'
  readonly link: SendingLink
  readonly from: GatewayLink
  /** The description of the message, as on the bus. */
  readonly words: Int32Array
  readonly busId: number
  readonly flags: number
  /** The time that the client is told, which has to be the same in all frames. */
  sentAt: number | undefined
  /** -1 as long as nothing of it is sent. */
  deliveryId: number
  /** How many bytes of the message are sent. */
  sent: number
  /** The whole message, if it has several data sections and sending has begun. */
  joined: Uint8Array | undefined
}

/** The state of a link. It is sent after the deliveries that it counts. */
interface PendingFlow {
  readonly kind: 'flow'
  readonly link: SendingLink
  deliveryCount: number
  credit: number
  available: number
  drain: boolean
  /** Set if the flow tells whether the link is served by its queue. */
  isActive: boolean | undefined
}

/** A message of the broker itself, which is sent settled. */
interface PendingMessage {
  readonly kind: 'message'
  readonly link: SendingLink
  readonly bytes: Uint8Array
  deliveryId: number
  sent: number
}

type Pending = PendingDelivery | PendingFlow | PendingMessage

export class OutgoingTransfers {
  /** The id of the next transfer frame. */
  nextOutgoingId: number
  private readonly client: Amqp10Client
  private readonly channel: number
  private readonly unsettled: UnsettledMap
  private readonly incoming: IncomingWindow
  private nextDeliveryId: number
  /** How many transfer frames the client still accepts. */
  window: number
  /** What waits, from `pendingAt` on. Empty if nothing does. */
  private pending: Pending[]
  private pendingAt: number
  /** For each link, its waiting flow, if no transfer of the link waits behind that. */
  private lastFlows: Map<SendingLink, PendingFlow> | undefined = undefined
  /** The size of the broker's own messages that wait. No window of a shard limits those. */
  waitingMessageBytes = 0

  constructor(
    client: Amqp10Client,
    channel: number,
    unsettled: UnsettledMap,
    incoming: IncomingWindow,
    window: number,
  ) {
    this.client = client
    this.channel = channel
    this.unsettled = unsettled
    this.incoming = incoming
    this.nextOutgoingId = 0
    this.nextDeliveryId = 0
    this.window = window
    this.pending = []
    this.pendingAt = 0
  }

  get holdsDeliveries(): boolean {
    return this.pending.slice(this.pendingAt).some(({ kind }) => kind === 'delivery')
  }

  /**
   * The client has sent a flow. `nextIncomingId` is -1 if it has not seen our begin yet. False if
   * it claims to have more frames than we have sent.
   */
  setWindow(nextIncomingId: number, size: number): boolean {
    const from = Math.max(nextIncomingId, 0)
    const unseen = distance(this.nextOutgoingId, from)
    if (unseen < 0) return false
    this.window = Math.max(0, size - unseen)
    this.sendPending()
    return true
  }

  // HOT: once per delivery; nothing is allocated for a message that fits a frame
  /** Sends the delivery that is described at `words[at]`, or keeps it until the window is open. */
  deliver(
    link: SendingLink,
    from: GatewayLink,
    words: Int32Array,
    at: number,
    busId: number,
    flags: number,
  ): void {
    if (this.pending.length === 0 && this.window > 0) {
      out.convert(this.client.bus.port.arena, words, at, flags, this.sentTime())
      const bodySize = words[at + 5] as number
      const size = out.head.at + bodySize + out.tailSize
      if (
        size <= framePayloadMax &&
        size <= this.client.frameMax - TRANSFER_SIZE_MAX &&
        size <= link.messageSizeMax &&
        words[at + 6] === 0 &&
        out.layout !== BodyLayout.dataList
      ) {
        this.sendInOneFrame(link, from, words, at, busId, size)
        return
      }
    }
    this.lastFlows?.delete(link)
    this.pending.push({
      kind: 'delivery',
      link,
      from,
      words: pinEntry(from, words, at),
      busId,
      flags,
      sentAt: undefined,
      deliveryId: -1,
      sent: 0,
      joined: undefined,
    })
    this.sendPending()
  }

  /**
   * Sends the state of a link, after the deliveries that wait. It replaces a waiting state that
   * counts the same deliveries, since a client can ask for any number of them. `isActive` makes it a
   * notice, which neither takes the place of the answer to a drain nor is lost to one.
   */
  flow(
    link: SendingLink,
    deliveryCount: number,
    credit: number,
    available: number,
    drain: boolean,
    isActive?: boolean,
  ): void {
    this.lastFlows ??= new Map()
    const last = this.lastFlows.get(link)
    const flow: PendingFlow = {
      kind: 'flow',
      link,
      deliveryCount,
      credit,
      available,
      drain: drain || (isActive !== undefined && last?.drain === true),
      isActive: isActive ?? last?.isActive,
    }
    if (last === undefined) {
      this.pending.push(flow)
      this.lastFlows.set(link, flow)
    } else Object.assign(last, flow)
    this.sendPending()
  }

  /** Sends a message of the broker itself. */
  message(link: SendingLink, bytes: Uint8Array): void {
    this.waitingMessageBytes += bytes.length
    this.lastFlows?.delete(link)
    this.pending.push({ kind: 'message', link, bytes, deliveryId: -1, sent: 0 })
    this.sendPending()
  }

  /**
   * Forgets what waits for `link`, or for all links. `requeue` gets the deliveries that are not
   * settled.
   */
  drop(link: SendingLink | undefined, requeue: (shard: number, busId: number) => void): void {
    const kept: Pending[] = []
    const waiting = this.pending.slice(this.pendingAt)
    // They are forgotten first, so that no exception can get a slab unpinned twice.
    this.pending = kept
    this.pendingAt = 0
    for (const item of waiting) {
      if (link !== undefined && item.link !== link) kept.push(item)
      else if (item.kind === 'flow') this.lastFlows?.delete(item.link)
      else if (item.kind === 'message') this.waitingMessageBytes -= item.bytes.length
      else {
        this.countDelivery(item)
        unpinEntry(item.from, item.words)
        if (!item.link.settled) requeue(item.from.shard, item.busId)
      }
    }
  }

  // HOT: once per delivery
  private sendInOneFrame(
    link: SendingLink,
    from: GatewayLink,
    words: Int32Array,
    at: number,
    busId: number,
    size: number,
  ): void {
    const { client } = this
    const outbox = client.out
    const id = this.nextDeliveryId
    this.nextDeliveryId = advance(id, 1)
    this.countFrame()
    outbox.reserve(TRANSFER_SIZE_MAX + size)
    const { bytes } = outbox
    let to = encodeTransfer(
      bytes,
      outbox.at,
      this.channel,
      link.handle,
      id,
      link.settled,
      false,
      size,
    )
    const exchangeAndKeySize = words[at + 2] as number
    const extraSize = words[at + 3] as number
    const propsSize = words[at + 4] as number
    const bodySize = words[at + 5] as number
    copyBytes(out.head.bytes, 0, bytes, to, out.head.at)
    to += out.head.at
    const entry = client.bus.port.arena.slab(words[at] as number)
    const bodyAt = (words[at + 1] as number) + exchangeAndKeySize + extraSize + propsSize
    copyBytes(entry, bodyAt, bytes, to, bodySize)
    to += bodySize
    if (out.tailSize > 0) copyBytes(out.tail, out.tailAt, bytes, to, out.tailSize)
    outbox.at = to + out.tailSize
    if (!link.settled) this.unsettled.add(id, link.handle, from.shard, busId)
    client.bus.countDelivery(from.shard, words, at)
    client.out.touch()
  }

  /** Sends what waits, as far as the window allows. */
  private sendPending(): void {
    while (this.pendingAt < this.pending.length) {
      const item = this.pending[this.pendingAt] as Pending
      if (item.kind === 'flow') this.sendFlow(item)
      else if (item.kind === 'message') {
        if (!this.sendMessage(item)) break
        this.waitingMessageBytes -= item.bytes.length
      } else if (!this.sendDelivery(item)) break
      // A message that is too large ends its link, which removes everything that waits for it.
      if (this.pending[this.pendingAt] === item) this.pendingAt++
    }
    if (this.pendingAt === this.pending.length) this.pending = noPending(this.pending)
    else if (this.pendingAt < removedMin) return
    else this.pending.splice(0, this.pendingAt)
    this.pendingAt = 0
  }

  private sendFlow(item: PendingFlow): void {
    if (this.lastFlows?.get(item.link) === item) this.lastFlows.delete(item.link)
    if (!item.link.live) return
    if (item.isActive !== undefined) return this.sendNotice(item, item.isActive)
    const { out: outbox } = this.client
    outbox.reserve(FLOW_SIZE_MAX)
    outbox.at = encodeFlow(
      outbox.bytes,
      outbox.at,
      this.channel,
      this.incoming.nextIncomingId,
      this.incoming.size(),
      this.nextOutgoingId,
      item.link.handle,
      item.deliveryCount >>> 0,
      item.credit,
      item.available,
      item.drain,
    )
    this.client.out.touch()
  }

  private sendNotice(item: PendingFlow, isActive: boolean): void {
    this.client.send(this.channel, 'flow', {
      nextIncomingId: this.incoming.nextIncomingId,
      incomingWindow: this.incoming.size(),
      nextOutgoingId: this.nextOutgoingId,
      outgoingWindow: UINT_MAX,
      handle: item.link.handle,
      deliveryCount: item.deliveryCount >>> 0,
      linkCredit: item.credit,
      available: item.available,
      drain: item.drain,
      properties: [[symbol('rabbitmq:active'), bool(isActive)]],
    })
  }

  private sendMessage(item: PendingMessage): boolean {
    pieces.set(item.bytes)
    return !item.link.live || this.sendFrames(item, true)
  }

  /** False if the window closes before the delivery is sent completely. */
  private sendDelivery(item: PendingDelivery): boolean {
    const { link, from, words } = item
    if (this.window === 0) return false
    if (item.joined === undefined) {
      item.sentAt ??= this.sentTime()
      out.convert(this.client.bus.port.arena, words, 0, item.flags, item.sentAt)
      item.joined = pieces.setEntry(this.client.bus.port.arena, out, from, words)
    } else pieces.set(item.joined)
    if (pieces.size > link.messageSizeMax) {
      link.onTooLarge(pieces.size)
      return true
    }
    if (!this.sendFrames(item, link.settled)) return false
    // The item may stay in the list for a while.
    item.joined = undefined
    if (!link.settled) {
      this.unsettled.add(item.deliveryId, link.handle, from.shard, item.busId)
    }
    this.countDelivery(item)
    unpinEntry(from, words)
    return true
  }

  private sendFrames(item: PendingDelivery | PendingMessage, settled: boolean): boolean {
    const { client } = this
    const payloadMax = Math.min(client.frameMax - TRANSFER_SIZE_MAX, framePayloadMax)
    while (item.sent < pieces.size || item.deliveryId < 0) {
      if (this.window === 0) return false
      if (item.deliveryId < 0) {
        item.deliveryId = this.nextDeliveryId
        this.nextDeliveryId = advance(this.nextDeliveryId, 1)
      }
      const size = Math.min(pieces.size - item.sent, payloadMax)
      const more = item.sent + size < pieces.size
      const { out: outbox } = client
      outbox.reserve(TRANSFER_SIZE_MAX)
      outbox.at = encodeTransfer(
        outbox.bytes,
        outbox.at,
        this.channel,
        item.link.handle,
        item.deliveryId,
        settled,
        more,
        size,
      )
      pieces.write(outbox, item.sent, size)
      item.sent += size
      this.countFrame()
      outbox.touch()
    }
    return true
  }

  // HOT: once per delivery
  private sentTime(): number | undefined {
    const { host, settings } = this.client
    return settings.tellsSentTime ? Math.floor(host.wall()) : undefined
  }

  private countFrame(): void {
    this.window--
    this.nextOutgoingId = advance(this.nextOutgoingId, 1)
  }

  private countDelivery({ from, words }: PendingDelivery): void {
    this.client.bus.countDelivery(from.shard, words, 0)
    this.client.out.touch()
  }
}

// Empties the array, so that it can be used again.
function noPending(pending: Pending[]): Pending[] {
  pending.length = 0
  return pending
}

/** Sent items stay in the list until there are this many. */
const removedMin = 256

/** The largest payload of one frame. With its head it fits into a block of the outbox. */
const framePayloadMax = 96 * 1024

// One object serves all messages, since each is in the outbox before the next is converted.
const out = new EntryToSections()
const pieces = new MessagePieces()
