// Publishes to another broker by AMQP 0-9-1.

import {
  BASIC_PUBLISH,
  FRAME_END,
  FRAME_OVERHEAD,
  FrameType,
} from '../../../amqp091/codec/constants.ts'
import type { FrameDecoder } from '../../../amqp091/codec/frame.ts'
import { FrameKind } from '../../../amqp091/codec/frame.ts'
import {
  encodeBody,
  encodeContentHeader,
  headerFrameSize,
} from '../../../amqp091/codec/frame-writer.ts'
import { ConfirmOrder } from '../../runtime/confirm-order.ts'
import type { Destination, DestinationEvents } from '../../runtime/ends.ts'
import type { LinkMessage } from '../../runtime/message.ts'
import { Span } from '../../runtime/message.ts'
import type { PublishOptions } from '../broker-client.ts'
import { unroutableText } from '../broker-client.ts'
import type { Amqp091Connection, ChannelUser } from './connection.ts'
import { messageChannel } from './connection.ts'

/** The payload of basic.publish without exchange and routing key: ids 4, ticket 2, bits 1. */
const publishFixedSize = 7

export class Amqp091Destination implements Destination, ChannelUser {
  private readonly connection: Amqp091Connection
  private readonly queue: string | undefined
  private readonly onUnroutable: PublishOptions['onUnroutable']
  private confirms: ConfirmOrder | undefined
  /** The part of a body that is not written yet. A large one goes out as fast as the socket takes it. */
  private readonly rest: Span = new Span()

  constructor(connection: Amqp091Connection, { onUnroutable, queue }: PublishOptions) {
    this.connection = connection
    this.queue = queue
    this.onUnroutable = onUnroutable
    connection.user = this
  }

  start(events: DestinationEvents): void {
    this.confirms = new ConfirmOrder((count, settlement) => events.onSettled(count, settlement))
    this.connection.socket.onRoom = () => {
      this.writeBody()
      events.onReady()
    }
  }

  isBlocked(): boolean {
    return this.connection.isBlocked
  }

  // HOT: once per message
  send(message: LinkMessage): boolean {
    const { confirms, rest } = this
    if (confirms === undefined || !this.connection.socket.hasRoom()) return false
    this.writeHead(message)
    rest.point(message.body.view, message.body.at, message.body.size)
    this.writeBody()
    if (rest.size > 0) rest.set(Buffer.from(rest.bytes()))
    confirms.sent++
    return true
  }

  onFrame(kind: FrameKind, { deliveryTag, multiple }: FrameDecoder): void {
    if (kind !== FrameKind.basicAck && kind !== FrameKind.basicNack) return
    const settlement = kind === FrameKind.basicAck ? 'accepted' : 'refused'
    this.confirms?.settle(multiple ? 1 : deliveryTag, deliveryTag, settlement)
  }

  onQueueGone(): void {
    if (this.onUnroutable !== undefined) this.onUnroutable()
    else this.connection.socket.fail(unroutableText(this.queue))
  }

  /** Writes basic.publish and the content header. */
  private writeHead(message: LinkMessage): void {
    const { body, props, route } = message
    const isMandatory = this.onUnroutable ? !message.hasDelay() : this.queue !== undefined
    const { frameMax, socket } = this.connection
    const { out } = socket
    const headerSize = headerFrameSize(props.size)
    if (headerSize > frameMax) {
      throw new Error(
        `${socket.uri.shown}: properties of ${props.size} bytes do not fit into a frame of ${frameMax}`,
      )
    }
    const size = FRAME_OVERHEAD + publishFixedSize + route.size + headerSize
    out.reserve(size)
    const { at, dataView: view } = out
    view.setInt32(at, (FrameType.method << 24) | (messageChannel << 8))
    view.setInt32(at + 3, publishFixedSize + route.size)
    view.setInt32(at + 7, BASIC_PUBLISH)
    view.setUint16(at + 11, 0)
    const mandatoryAt = route.copyTo(view, at + 13)
    view.setUint8(mandatoryAt, isMandatory ? 1 : 0)
    view.setUint8(mandatoryAt + 1, FRAME_END)
    out.at = encodeContentHeader(
      out.bytes,
      mandatoryAt + 2,
      messageChannel,
      body.size,
      props.view.bytes,
      props.at,
      props.size,
    )
    socket.wrote(size)
  }

  /** If something of `rest` is left afterwards, the socket has no room. */
  private writeBody(): void {
    const { rest } = this
    const { frameMax, socket } = this.connection
    const { out } = socket
    while (rest.size > 0) {
      const size = Math.min(rest.size, frameMax - FRAME_OVERHEAD)
      out.reserve(size + FRAME_OVERHEAD)
      out.at = encodeBody(out.bytes, out.at, messageChannel, rest.view.bytes, rest.at, size)
      socket.wrote(size)
      rest.at += size
      rest.size -= size
      if (rest.size > 0 && !socket.hasRoom()) return
    }
    rest.clear()
  }
}
