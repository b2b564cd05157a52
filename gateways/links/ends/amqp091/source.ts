// Consumes from a queue of another broker by AMQP 0-9-1.

import { copyBytes } from '../../../../shared/bytes/copy.ts'
import { viewOf } from '../../../../shared/bytes/view.ts'
import type { FrameDecoder } from '../../../amqp091/codec/frame.ts'
import { FrameKind } from '../../../amqp091/codec/frame.ts'
import { encodeAck, SETTLE_FRAME_SIZE } from '../../../amqp091/codec/frame-writer.ts'
import type { Method } from '../../../amqp091/codec/method.ts'
import type { Attempt } from '../../runtime/attempt.ts'
import { messageOf } from '../../runtime/attempt.ts'
import type { MessageSink, Settlement, Source } from '../../runtime/ends.ts'
import { LinkMessage } from '../../runtime/message.ts'
import type { ConsumeOptions } from '../broker-client.ts'
import { cancelledText } from '../broker-client.ts'
import type { Amqp091Connection, ChannelUser } from './connection.ts'
import { messageChannel } from './connection.ts'

/** Where a source is on its connection, and whose it is. */
interface Place {
  readonly channel: number
  readonly attempt: Attempt
}

export class Amqp091Source implements Source, ChannelUser {
  private readonly connection: Amqp091Connection
  private readonly options: ConsumeOptions
  private readonly channel: number
  private readonly attempt: Attempt
  private readonly message: LinkMessage = new LinkMessage()
  private sink: MessageSink | undefined
  /** The delivery tags of a channel count up from 1. */
  private receivedTag = 0
  private settledTag = 0
  private expected: FrameKind = FrameKind.method
  private bodyReceived = 0

  private constructor(connection: Amqp091Connection, options: ConsumeOptions, place: Place) {
    this.connection = connection
    this.options = options
    this.channel = place.channel
    this.attempt = place.attempt
    if (place.channel === messageChannel) connection.user = this
    else connection.guests.set(place.channel, this)
  }

  static async open(
    connection: Amqp091Connection,
    options: ConsumeOptions,
    place: Place = { channel: messageChannel, attempt: connection.socket.attempt },
  ): Promise<Source> {
    const limits = { prefetchSize: 0, prefetchCount: options.prefetch, global: false }
    // Nothing may be sent behind the close of a link that ends meanwhile.
    await connection.openChannel(place.channel)
    if (place.attempt.ending !== undefined) throw new Error('the link was stopped')
    const source = new Amqp091Source(connection, options, place)
    await connection.call(place.channel, { kind: 'basic.qos', ...limits })
    return source
  }

  start(sink: MessageSink): void {
    const { ackMode, arguments: table, queue, tag: consumerTag } = this.options
    const flags = { noLocal: false, noAck: ackMode === 'no-ack', exclusive: false, noWait: false }
    this.sink = sink
    void this.call({ kind: 'basic.consume', queue, consumerTag, ...flags, arguments: table })
  }

  stop(): void {
    void this.cancel()
  }

  /** Closing would requeue messages too, but as failed deliveries, which count towards a delivery limit. */
  async beforeClose(): Promise<void> {
    await this.cancel()
    if (!this.connection.isOpen(this.channel)) return
    const unsettled = this.receivedTag - this.settledTag
    if (unsettled > 0 && this.options.ackMode !== 'no-ack') this.settle(unsettled, 'refused')
  }

  settle(count: number, settlement: Settlement): void {
    const { connection } = this
    this.settledTag += count
    if (settlement === 'accepted') {
      const { out } = connection.socket
      out.reserve(SETTLE_FRAME_SIZE)
      out.at = encodeAck(out.bytes, out.at, this.channel, this.settledTag, true)
      out.touch()
    } else {
      const flags = { multiple: true, requeue: settlement === 'refused' }
      connection.send(this.channel, {
        kind: 'basic.nack',
        deliveryTag: this.settledTag,
        ...flags,
      })
    }
  }

  setPaused(isPaused: boolean): void {
    if (this.channel === messageChannel) this.connection.socket.setPaused(isPaused)
  }

  onQueueGone(): void {
    this.attempt.fail(`${this.connection.socket.uri.shown}: ${cancelledText(this.options.queue)}`)
  }

  // HOT: once per message
  onFrame(kind: FrameKind, decoder: FrameDecoder): void {
    if (kind !== this.expected) throw new Error('the frames of a delivery are out of order')
    if (kind === FrameKind.method) this.onDeliver(decoder)
    else if (kind === FrameKind.contentHeader) this.onHeader(decoder)
    else this.onBody(decoder)
  }

  // basic.deliver: consumer tag shortstr, delivery tag u64, redelivered u8, exchange and routing key
  private onDeliver(decoder: FrameDecoder): void {
    const { message } = this
    const { argsAt, argsSize, bytes } = decoder
    const view = bytes === decoder.view.bytes ? decoder.view : viewOf(bytes)
    const tagAt = argsAt + 1 + view.getUint8(argsAt)
    const routeAt = tagAt + 9
    const keyAt = routeAt + 1 + view.getUint8(routeAt)
    const end = keyAt + 1 + view.getUint8(keyAt)
    if (end !== argsAt + argsSize) throw new Error('malformed basic.deliver')
    const tag = view.getUint32(tagAt) * 0x1_0000_0000 + view.getUint32(tagAt + 4)
    if (tag !== ++this.receivedTag) throw new Error('its delivery tags are not consecutive')
    message.redelivered = (view.getUint8(tagAt + 8) & 1) !== 0
    if (decoder.takeContent(decoder.frameMax)) {
      message.route.point(view, routeAt, end - routeAt)
      message.props.point(view, decoder.propsAt, decoder.propsSize)
      message.body.point(view, decoder.bodyAt, decoder.bodySize)
      this.deliver()
    } else {
      message.route.set(Buffer.from(bytes.subarray(routeAt, end)))
      this.expected = FrameKind.contentHeader
    }
  }

  private onHeader({ bytes, contentSize, propsAt, propsSize }: FrameDecoder): void {
    this.message.props.set(Buffer.from(bytes.subarray(propsAt, propsAt + propsSize)))
    this.message.body.set(Buffer.allocUnsafe(contentSize))
    this.bodyReceived = 0
    this.expected = FrameKind.contentBody
    if (contentSize === 0) this.deliver()
  }

  private onBody({ bodyAt, bodySize, bytes, frameEnd }: FrameDecoder): void {
    const { body } = this.message
    if (this.bodyReceived + bodySize > body.size) throw new Error('a body is longer than announced')
    copyBytes(bytes, bodyAt, body.view.bytes, this.bodyReceived, bodySize)
    this.bodyReceived += bodySize
    if (frameEnd && this.bodyReceived === body.size) this.deliver()
  }

  private deliver(): void {
    this.expected = FrameKind.method
    this.sink?.onMessage(this.message)
    this.message.body.clear()
  }

  private cancel(): Promise<unknown> {
    return this.call({ kind: 'basic.cancel', consumerTag: this.options.tag, noWait: false })
  }

  private call(method: Method): Promise<unknown> {
    const { connection } = this
    const listener = method.kind === 'basic.consume' ? this.options : undefined
    return connection.call(this.channel, method).then(listener?.onStarted, (error) => {
      listener?.onRefused?.(messageOf(error))
      this.attempt.fail(error)
    })
  }
}
