// A link's connection to another broker by AMQP 0-9-1: the handshake, requests and their answers, and the
// end. Messages have one channel and declarations another, since a refused declaration closes its channel.

import { Writer } from '../../../../shared/bytes/writer.ts'
import type { FieldTable } from '../../../../shared/message/value.ts'
import {
  boolField,
  fieldOf,
  tableField,
  textField,
  textOf,
} from '../../../../shared/message/value.ts'
import { warrenVersion } from '../../../../shared/version.ts'
import { BASIC_DELIVER, FRAME_END, FrameType } from '../../../amqp091/codec/constants.ts'
import { FrameDecoder, FrameKind } from '../../../amqp091/codec/frame.ts'
import type { Method, MethodKind, MethodOf } from '../../../amqp091/codec/method.ts'
import { decodeMethod, encodeMethodFrame } from '../../../amqp091/codec/method.ts'
import { isWarren } from '../../../amqp091/mapping/server-properties.ts'
import { BrokerError } from '../broker-client.ts'
import type { ClientProtocol, ClientSocket } from '../client-socket.ts'
import { heartbeatOf } from '../client-socket.ts'
import { saslLogin } from '../sasl.ts'

export const messageChannel = 1
export const declarationChannel = 2

/** The source or destination on the channel for messages. */
export interface ChannelUser {
  /** A basic.deliver (as FrameKind.method), a part of content, or a confirm. */
  onFrame(kind: FrameKind, decoder: FrameDecoder): void
  /** The broker has sent basic.cancel or basic.return. */
  onQueueGone(): void
  /** The channel is about to be closed in order. */
  beforeClose?(): Promise<void>
}

interface Request {
  readonly channel: number
  readonly resolve: (answer: Method) => void
  readonly reject: (error: Error) => void
}

export const protocolHeader: Buffer = Buffer.from('AMQP\x00\x00\x09\x01', 'latin1')
const frameMaxWanted = 131_072
const frameMaxLeast = 4096
/** Brokers cannot divide a content header, and send one that is larger than the frame size agreed upon. */
const frameMaxAccepted = 2 * 1024 * 1024
export const goodbye: Omit<MethodOf<'connection.close'>, 'kind'> = {
  replyCode: 200,
  replyText: 'Goodbye',
  classId: 0,
  methodId: 0,
}

export class Amqp091Connection implements ClientProtocol {
  readonly name = 'AMQP 0-9-1'
  readonly heartbeatFrame: Uint8Array = Uint8Array.of(
    FrameType.heartbeat,
    0,
    0,
    0,
    0,
    0,
    0,
    FRAME_END,
  )
  readonly socket: ClientSocket
  frameMax: number = frameMaxWanted
  clusterName: string | undefined
  isWarren = false
  isBlocked = false
  channelMax = 0xffff
  user: ChannelUser | undefined
  /** Those of further channels (shared-sources.ts). */
  readonly guests: Map<number, ChannelUser> = new Map()
  private readonly decoder: FrameDecoder = new FrameDecoder(frameMaxAccepted)
  /** Requests without an answer, oldest first. Each channel answers in order. */
  private requests: Request[] = []
  private readonly channels: Map<number, Promise<Method>> = new Map()

  constructor(socket: ClientSocket) {
    this.socket = socket
  }

  async open(vhost: string): Promise<void> {
    const { attempt, uri } = this.socket
    this.socket.write(protocolHeader)
    const start = await this.expect('connection.start')
    this.clusterName = textOf(fieldOf(start.serverProperties, 'cluster_name'))
    this.isWarren = isWarren(start.serverProperties)
    this.send(0, {
      kind: 'connection.start-ok',
      clientProperties: clientProperties(attempt.title),
      ...saslLogin(uri, 'amqp091', start.mechanisms.split(' ')),
      locale: 'en_US',
    })
    const { channelMax, frameMax } = await this.expect('connection.tune')
    const heartbeat = heartbeatOf(uri)
    if (channelMax > 0) this.channelMax = channelMax
    this.frameMax = Math.max(frameMaxLeast, Math.min(frameMax || frameMaxWanted, frameMaxWanted))
    this.send(0, { kind: 'connection.tune-ok', channelMax, frameMax: this.frameMax, heartbeat })
    this.send(0, { kind: 'connection.open', virtualHost: vhost })
    await this.expect('connection.open-ok')
    this.socket.onOpen(heartbeat * 1000, heartbeat * 1000)
    attempt.defer(() => Promise.race([this.close(), this.socket.ended]))
  }

  /** Resolves when the channel is open, which it may be already. */
  openChannel(channel: number): Promise<Method> {
    const opened = this.channels.get(channel) ?? this.call(channel, { kind: 'channel.open' })
    this.channels.set(channel, opened)
    return opened
  }

  /** Opens the channel if necessary. Rejects with BrokerError. */
  async request(channel: number, method: Method): Promise<Method> {
    await this.openChannel(channel)
    return this.call(channel, method)
  }

  /** Sends a request at once, on a channel that is open. */
  call(channel: number, method: Method): Promise<Method> {
    this.send(channel, method)
    return this.answerOn(channel)
  }

  send(channel: number, method: Method): void {
    const writer = new Writer(64)
    encodeMethodFrame(writer, channel, method)
    this.socket.write(writer.finish())
  }

  // HOT: the loop over frames
  onBytes(chunk: Buffer): void {
    const { decoder } = this
    decoder.push(chunk)
    for (let kind = decoder.next(); kind !== FrameKind.needMore; kind = decoder.next()) {
      const { classId, methodId } = decoder
      if (kind === FrameKind.method && ((classId << 16) | methodId) !== BASIC_DELIVER) {
        const { argsAt, argsSize, bytes, channel } = decoder
        this.onMethod(channel, decodeMethod(classId, methodId, bytes, argsAt, argsSize))
      } else this.userOf(decoder.channel)?.onFrame(kind, decoder)
    }
  }

  isOpen(channel: number): boolean {
    return this.channels.has(channel)
  }

  /** RabbitMQ may drop the last acknowledgements of a channel that is closed with its connection. */
  async closeChannel(channel: number): Promise<void> {
    if (this.isOpen(channel)) await this.userOf(channel)?.beforeClose?.()
    this.guests.delete(channel)
    if (this.isOpen(channel)) await this.call(channel, { kind: 'channel.close', ...goodbye })
    this.channels.delete(channel)
  }

  private userOf(channel: number): ChannelUser | undefined {
    return channel === messageChannel ? this.user : this.guests.get(channel)
  }

  private onMethod(channel: number, method: Method): void {
    if (method.kind === 'connection.close') this.onConnectionClose(method)
    else if (method.kind === 'channel.close') this.onChannelClose(channel, method)
    else if (method.kind === 'connection.blocked') this.isBlocked = true
    else if (method.kind === 'connection.unblocked') this.isBlocked = false
    else if (method.kind === 'basic.cancel' || method.kind === 'basic.return') {
      this.userOf(channel)?.onQueueGone()
    } else {
      const at = this.requests.findIndex((request) => request.channel === channel)
      if (at < 0) throw new Error(`unexpected ${method.kind}`)
      this.requests.splice(at, 1)[0]?.resolve(method)
    }
  }

  private onConnectionClose(close: MethodOf<'connection.close'>): void {
    this.send(0, { kind: 'connection.close-ok' })
    // If a declaration has caused it before any message has moved, whoever made it decides what follows.
    const isAnswer = this.rejectRequests(declarationChannel, close) && this.user === undefined
    this.socket.end(isAnswer ? undefined : close.replyText)
  }

  private onChannelClose(channel: number, close: MethodOf<'channel.close'>): void {
    this.send(channel, { kind: 'channel.close-ok' })
    this.channels.delete(channel)
    this.rejectRequests(channel, close)
    if (channel === messageChannel) this.socket.fail(close.replyText)
    else this.guests.get(channel)?.onQueueGone()
  }

  /** False if there were none. */
  private rejectRequests(channel: number, close: typeof goodbye): boolean {
    const refusal = { code: close.replyCode, text: close.replyText }
    const rejected = this.requests.filter((request) => request.channel === channel)
    this.requests = this.requests.filter((request) => request.channel !== channel)
    for (const { reject } of rejected) reject(new BrokerError(this.socket.uri.shown, refusal))
    return rejected.length > 0
  }

  private answerOn(channel: number): Promise<Method> {
    return new Promise((resolve, reject) => {
      this.requests.push({ channel, resolve, reject })
    })
  }

  private async expect<K extends MethodKind>(kind: K): Promise<Extract<Method, { kind: K }>> {
    const method = await this.answerOn(0)
    if (method.kind === kind) return method as Extract<Method, { kind: K }>
    throw new Error(`${this.socket.uri.shown}: it has sent ${method.kind} instead of ${kind}`)
  }

  private async close(): Promise<void> {
    this.socket.onRoom = undefined
    await this.closeChannel(messageChannel)
    await this.call(0, { kind: 'connection.close', ...goodbye })
    this.socket.end()
  }
}

export function clientProperties(name: string): FieldTable {
  const capabilities = [
    'authentication_failure_close',
    'basic.nack',
    'connection.blocked',
    'consumer_cancel_notify',
    'publisher_confirms',
  ]
  return [
    ['capabilities', tableField(capabilities.map((each) => [each, boolField(true)]))],
    ['connection_name', textField(name)],
    ['product', textField('Warren')],
    ['version', textField(warrenVersion)],
  ]
}
