// Sends to an address of another broker by AMQP 1.0.

import { EntryToSections, writeDataHead } from '../../../../shared/amqp10/entry-to-sections.ts'
import { BodyLayout } from '../../../../shared/amqp10/native-form.ts'
import { utf8 } from '../../../../shared/amqp10/value.ts'
import { copyViewed } from '../../../../shared/bytes/copy.ts'
import { Scratch } from '../../../../shared/bytes/scratch.ts'
import { viewOf } from '../../../../shared/bytes/view.ts'
import type { AckMode } from '../../../../shared/links/keys.ts'
import type { LinkUri } from '../../../../shared/links/uri.ts'
import { composite } from '../../../amqp10/codec/composite.ts'
import type { FrameDecoder } from '../../../amqp10/codec/frame.ts'
import { ABSENT, FrameKind } from '../../../amqp10/codec/frame.ts'
import { encodeTransfer, TRANSFER_SIZE_MAX } from '../../../amqp10/codec/frame-writer.ts'
import type { Composite } from '../../../amqp10/codec/spec.ts'
import { Descriptor } from '../../../amqp10/codec/spec.ts'
import type { Attempt } from '../../runtime/attempt.ts'
import { ConfirmOrder } from '../../runtime/confirm-order.ts'
import type { Destination, DestinationEvents } from '../../runtime/ends.ts'
import type { LinkMessage } from '../../runtime/message.ts'
import { Span } from '../../runtime/message.ts'
import { openSocket } from '../client-socket.ts'
import type { SessionUser } from './connection.ts'
import { Amqp10Connection, durableTerminus, SndSettleMode, sessionWindow } from './connection.ts'

/** Gets the encoded sections in front of a body, and gives others. */
export type SectionEdit = (sections: Uint8Array) => Uint8Array

export interface SendOptions {
  readonly address: string
  readonly ackMode: AckMode
  readonly edit: SectionEdit | undefined
}

export async function openAmqp10Destination(
  attempt: Attempt,
  uri: LinkUri,
  { ackMode, address, edit }: SendOptions,
): Promise<Destination> {
  const connection = await openSocket(
    attempt,
    uri,
    (socket) => new Amqp10Connection(socket),
    'amqp10_client.ssl_options',
  )
  const isPresettled = ackMode !== 'on-confirm'
  const destination = new Amqp10Destination(connection, isPresettled, edit)
  await connection.attach(destination, {
    role: false,
    sndSettleMode: isPresettled ? SndSettleMode.settled : SndSettleMode.unsettled,
    initialDeliveryCount: 0,
    source: composite('source', {}),
    target: composite('target', { address: utf8(address), durable: durableTerminus }),
  })
  return destination
}

class Amqp10Destination implements Destination, SessionUser {
  private readonly connection: Amqp10Connection
  private readonly isPresettled: boolean
  private readonly edit: SectionEdit | undefined
  private events: DestinationEvents | undefined
  /** The delivery id of a message is one less than its number there, modulo 2^32. */
  private readonly confirms: ConfirmOrder
  private credit = 0
  private deliveryCount = 0
  private nextOutgoingId = 0
  /** How many more frames the other side's session takes. */
  private window = 0
  private sizeMax: number = Number.POSITIVE_INFINITY
  /** The part of a message that is not written yet. */
  private readonly rest: Span = new Span()

  constructor(connection: Amqp10Connection, isPresettled: boolean, edit: SectionEdit | undefined) {
    this.connection = connection
    this.isPresettled = isPresettled
    this.edit = edit
    this.confirms = new ConfirmOrder((count, outcome) => this.events?.onSettled(count, outcome))
    connection.socket.onRoom = () => this.proceed()
  }

  start(events: DestinationEvents): void {
    this.events = events
  }

  isBlocked(): boolean {
    return this.window <= 0 && this.confirms.settled === this.confirms.sent
  }

  // HOT: once per message
  send(message: LinkMessage): boolean {
    const { rest } = this
    if (this.credit <= 0 || !this.mayWrite()) return false
    encodeMessage(message, this.edit, rest)
    if (rest.size > this.sizeMax) {
      const text = `it takes messages of up to ${this.sizeMax} bytes, and one has ${rest.size}`
      rest.clear()
      throw new Error(`${this.connection.socket.uri.shown}: ${text}`)
    }
    this.credit--
    this.deliveryCount = (this.deliveryCount + 1) >>> 0
    this.confirms.sent++
    this.writeRest()
    if (rest.view === smallMessage) rest.set(Buffer.from(rest.bytes()))
    return true
  }

  onBegin({ incomingWindow }: Composite<'begin'>): void {
    this.window = incomingWindow
  }

  onAttach({ maxMessageSize = 0 }: Composite<'attach'>): void {
    if (maxMessageSize > 0) this.sizeMax = Number(maxMessageSize)
  }

  onFrame(kind: FrameKind, decoder: FrameDecoder): void {
    if (kind === FrameKind.flow) this.onFlow(decoder)
    else if (kind === FrameKind.disposition) this.onDisposition(decoder)
  }

  /** What the other side allows is counted from what it had received when it sent the frame (2.5.6, 2.6.7). */
  private onFlow(flow: FrameDecoder): void {
    const onTheWay = (sent: number, received: number): number => (sent - Math.max(0, received)) | 0
    this.window = flow.incomingWindow - onTheWay(this.nextOutgoingId, flow.nextIncomingId)
    if (flow.linkCredit !== ABSENT) {
      this.credit = Math.max(0, flow.linkCredit - onTheWay(this.deliveryCount, flow.deliveryCount))
    }
    this.proceed()
    const drain = flow.drain === 1
    if (drain) {
      this.deliveryCount = (this.deliveryCount + this.credit) >>> 0
      this.credit = 0
    } else if (flow.echo !== 1) return
    this.connection.send('flow', {
      nextIncomingId: flow.nextOutgoingId,
      incomingWindow: sessionWindow,
      nextOutgoingId: this.nextOutgoingId,
      outgoingWindow: sessionWindow,
      handle: 0,
      deliveryCount: this.deliveryCount,
      linkCredit: this.credit,
      drain,
    })
  }

  private onDisposition({ first, last, settled, state }: FrameDecoder): void {
    if (settled !== 1) {
      if (state === ABSENT || state === Descriptor.received) return
      this.connection.send('disposition', { role: false, first, last, settled: true })
    }
    const { confirms } = this
    const from = confirms.settled + 1 + ((first - confirms.settled) | 0)
    // RabbitMQ rejects a message when its queue is full, so that outcome is not final either.
    const settlement = state === Descriptor.accepted ? 'accepted' : 'refused'
    confirms.settle(from, from + ((last - first) | 0), settlement)
  }

  private proceed(): void {
    this.writeRest()
    this.events?.onReady()
  }

  private mayWrite(): boolean {
    return this.window > 0 && this.connection.socket.hasRoom()
  }

  private writeRest(): void {
    const { isPresettled, rest } = this
    const { frameMax, socket } = this.connection
    const { out } = socket
    const id = (this.confirms.sent - 1) >>> 0
    while (rest.size > 0) {
      if (!this.mayWrite()) return
      const size = Math.min(rest.size, frameMax - TRANSFER_SIZE_MAX)
      out.reserve(TRANSFER_SIZE_MAX + size)
      const at = encodeTransfer(out.bytes, out.at, 0, 0, id, isPresettled, size < rest.size, size)
      copyViewed(rest.view, rest.at, out.dataView, at, size)
      out.at = at + size
      socket.wrote(size)
      rest.at += size
      rest.size -= size
      this.window--
      this.nextOutgoingId = (this.nextOutgoingId + 1) >>> 0
    }
    rest.clear()
  }
}

const converter = new EntryToSections()
const entry = new Scratch(1024)
/** All messages that fit are encoded into this memory. */
const smallMessage = viewOf(new Uint8Array(64 * 1024))
const dataHeadSizeMax = 8

/** Makes `into` point at the sections of a message. Several data sections become one. */
function encodeMessage(message: LinkMessage, edit: SectionEdit | undefined, into: Span): void {
  const { body, native, props, route } = message
  entry.reserve(route.size + 1 + native.size + props.size)
  const view = viewOf(entry.bytes)
  // There are no further routing keys in front of the native part.
  view.setUint8(route.copyTo(view, 0), 0)
  props.copyTo(view, native.copyTo(view, route.size + 1))
  converter.convertHead(entry.bytes, 0, route.size, 1 + native.size, props.size, 0)
  if (converter.isClaimed) converter.checkBody(body.view.bytes, body.at, body.size)
  const { head, layout, tail, tailAt, tailSize } = converter
  if (edit === undefined) into.point(viewOf(head.bytes), 0, head.at)
  else into.set(edit(head.bytes.subarray(0, head.at)))
  const sizeMax = into.size + dataHeadSizeMax + body.size + tailSize
  const out =
    sizeMax <= smallMessage.byteLength ? smallMessage : viewOf(Buffer.allocUnsafe(sizeMax))
  let at = into.copyTo(out, 0)
  if (layout !== BodyLayout.encoded) at = writeDataHead(out, at, body.size)
  at = body.copyTo(out, at)
  if (tailSize > 0) copyViewed(viewOf(tail), tailAt, out, at, tailSize)
  into.point(out, 0, at + tailSize)
}
