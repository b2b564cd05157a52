// One of the two MQTT connections of a bridge. It connects and subscribes; relays (relay.ts) do the rest.

import type { IConnectPacket, ISubscription, Packet } from 'mqtt-packet'
import { Writer } from '../../../shared/bytes/writer.ts'
import { hashedLengthMax } from '../../../shared/text-map.ts'
import type { Version } from '../../mqtt/codec/constants.ts'
import { PacketType, Reason } from '../../mqtt/codec/constants.ts'
import { PacketDecoder } from '../../mqtt/codec/decoder.ts'
import { ackSizeMax, writeAck } from '../../mqtt/codec/encoder.ts'
import { generatePacket, parseOne } from '../../mqtt/codec/packets.ts'
import type { ClientProtocol, ClientSocket } from '../ends/client-socket.ts'
import { connectTimeoutMs } from '../ends/dial.ts'

/** Takes the PUBLISH or acknowledgement that the decoder stands at. */
type PacketHandler = (type: number, packet: PacketDecoder) => void

export type ConnectOptions = Omit<IConnectPacket, 'cmd'> & { readonly bridgeMode?: boolean }

/** The other broker does not speak the version of MQTT that it was asked for. */
export class VersionRefusal extends Error {}

/** The largest packet that MQTT can express. */
const packetBytesMax = 2 ** 28 + 4
const packetIdMax = 65_535
/** MQTT 3 does not tell how many messages may be in flight. This is mosquitto's limit. */
const receiveMaximumOfVersion3 = 20
/** A resumed session may send its backlog before it answers the subscriptions. */
const earlyBytesMax = 512 * 1024 * 1024
/** The return codes of a CONNACK of MQTT 3, as reasons of MQTT 5. */
const returnCodes = [
  Reason.success,
  Reason.unsupportedVersion,
  Reason.clientIdNotValid,
  Reason.serverUnavailable,
  Reason.badUserOrPassword,
  Reason.notAuthorized,
]

export class MqttClient implements ClientProtocol {
  readonly name = 'MQTT'
  readonly heartbeatFrame: Uint8Array = Uint8Array.of(PacketType.pingreq << 4, 0)
  readonly socket: ClientSocket
  readonly version: Version
  handshakeHint: string | undefined
  // What the broker has said in its CONNACK.
  hasSession = false
  qosMax = 2
  retains = true
  receiveMaximum: number = receiveMaximumOfVersion3
  packetBytesMax: number = packetBytesMax
  /** Hears that the broker has answered all pings, and so has read all that was sent before them. */
  onCaughtUp: (() => void) | undefined
  private unansweredPings = 0
  private readonly decoder: PacketDecoder = new PacketDecoder(packetBytesMax)
  private handler: PacketHandler | undefined
  /** Messages that have come before `start`. */
  private early: Writer = new Writer()
  private awaited: { readonly type: number; left: number; done(packet: Packet): void } | undefined

  constructor(socket: ClientSocket, version: Version) {
    this.socket = socket
    this.version = version
    this.decoder.version = version
  }

  async connect(options: ConnectOptions): Promise<void> {
    const { socket, version } = this
    if (options.bridgeMode)
      this.handshakeHint = 'some brokers, such as RabbitMQ, need try-private: false'
    this.send({
      cmd: 'connect',
      protocolId: version === 3 ? 'MQIsdp' : 'MQTT',
      protocolVersion: version,
      ...options,
    })
    const {
      properties = {},
      reasonCode,
      returnCode = 0,
      sessionPresent,
    } = await this.expect('connack')
    const code = reasonCode ?? returnCode
    const reason = returnCodes[code] ?? code
    if (reason !== Reason.success) {
      const text = `${socket.uri.shown} has refused the connection: ${reasonText(reason)}`
      socket.end()
      throw reason === Reason.unsupportedVersion
        ? new VersionRefusal(`${text}; set another protocol-version`)
        : new Error(text)
    }
    // MQTT 3.1 does not tell.
    this.hasSession = version === 3 ? options.clean !== true : sessionPresent
    this.qosMax = properties.maximumQoS ?? 2
    this.retains = properties.retainAvailable ?? true
    this.packetBytesMax = properties.maximumPacketSize ?? packetBytesMax
    if (version === 5) this.receiveMaximum = properties.receiveMaximum ?? packetIdMax
    socket.attempt.defer(() => this.disconnect())
    const keepAliveMs = (properties.serverKeepAlive ?? options.keepalive ?? 0) * 1000
    socket.onOpen(0, keepAliveMs)
    if (keepAliveMs === 0) return
    // Pings are also sent between messages, since a broker that gets only QoS 0 would never answer.
    const pings = setInterval(() => {
      this.unansweredPings++
      socket.write(this.heartbeatFrame)
    }, keepAliveMs / 2)
    socket.attempt.defer(() => clearInterval(pings))
  }

  /** Nothing more is read then until `start`, since any number of retained messages may follow. */
  async subscribe(subscriptions: ISubscription[]): Promise<void> {
    if (subscriptions.length === 0) return
    this.send({ cmd: 'subscribe', messageId: packetIdMax, subscriptions })
    const { granted } = await this.expect('suback')
    for (const [index, code] of granted.map(Number).entries()) {
      if (code < Reason.unspecified) continue
      throw new Error(
        `${this.socket.uri.shown} has refused the subscription '${subscriptions[index]?.topic}': ${reasonText(code)}`,
      )
    }
    this.socket.setPaused(true)
  }

  /** Leaves a mark in the session: a subscription to a topic that has no messages. */
  async mark(topic: string): Promise<void> {
    await this.subscribe([{ topic, qos: 0 }])
    this.socket.setPaused(false)
  }

  /** Removes a mark. With MQTT 5, the result tells whether the session had it. */
  async unmark(topic: string): Promise<boolean> {
    this.send({ cmd: 'unsubscribe', messageId: packetIdMax, unsubscriptions: [topic] })
    const { granted } = await this.expect('unsuback')
    return granted[0] === Reason.success
  }

  /** Makes the broker forget the packet ids of all QoS 2 messages that it has got in this session. */
  async releaseAll(): Promise<void> {
    for (let id = 1; id <= packetIdMax; id++) this.acknowledge(PacketType.pubrel, id)
    await this.expect('pubcomp', packetIdMax)
  }

  start(handler: PacketHandler): void {
    this.handler = handler
    this.socket.setPaused(false)
    const decoder = new PacketDecoder(packetBytesMax)
    decoder.version = this.version
    decoder.push(Buffer.from(this.early.bytes.buffer, 0, this.early.at))
    this.early = new Writer()
    for (let type = decoder.next(); type !== 0; type = decoder.next()) handler(type, decoder)
  }

  send(packet: Packet): void {
    this.socket.write(generatePacket(packet, this.version))
  }

  // HOT: once per message of QoS 1, three times with QoS 2
  acknowledge(type: number, packetId: number, reason: number = Reason.success): void {
    const size = writeAck(ack, 0, type, packetId, this.version === 5 ? reason : 0)
    this.socket.write(ack.subarray(0, size))
  }

  onBytes(chunk: Buffer): void {
    const { decoder } = this
    decoder.push(chunk)
    for (let type = decoder.next(); type !== 0; type = decoder.next()) {
      if (type === this.awaited?.type) {
        if (--this.awaited.left === 0) this.awaited.done(this.parse())
      } else if (type >= PacketType.publish && type <= PacketType.pubcomp) {
        if (this.handler !== undefined) this.handler(type, decoder)
        else if (this.early.at > earlyBytesMax)
          throw new Error('more than 512 MiB of messages before the bridge was ready')
        else this.early.raw(decoder.bytes.subarray(decoder.packetAt, decoder.packetEnd))
      } else if (type !== PacketType.pingresp) this.onUnexpected(this.parse())
      else if (--this.unansweredPings === 0) this.onCaughtUp?.()
    }
  }

  private parse(): Packet {
    const { decoder } = this
    const size = decoder.packetEnd - decoder.packetAt
    // Long names of user properties would all have the same hash, and hold up the other links.
    if (size > hashedLengthMax)
      throw new Error(`a control packet of ${size} bytes; ${hashedLengthMax} are allowed`)
    // A broker that knows no MQTT 5 refuses it with the short CONNACK of MQTT 3.
    const isShort = this.awaited?.type === PacketType.connack && size === 4
    return parseOne(decoder, isShort ? 4 : this.version)
  }

  private onUnexpected(packet: Packet): void {
    if (packet.cmd !== 'disconnect') throw new Error(`an unexpected ${packet.cmd}`)
    const { properties, reasonCode = 0 } = packet
    const hint =
      reasonCode === Reason.sessionTakenOver
        ? 'another client has the same client-id'
        : properties?.reasonString
    this.socket.end(
      `it has closed the connection: ${reasonText(reasonCode)}${hint ? `; ${hint}` : ''}`,
    )
  }

  /** Waits for `count` packets of a type, and gives the last. */
  private expect<K extends 'connack' | 'suback' | 'unsuback' | 'pubcomp'>(
    name: K,
    count = 1,
  ): Promise<Packet & { cmd: K }> {
    const { socket } = this
    const timeoutMs = connectTimeoutMs(socket.uri) + count
    return new Promise((resolve, reject) => {
      const timer = setTimeout(
        () => socket.end(`no ${name.toUpperCase()} within ${timeoutMs} ms`),
        timeoutMs,
      )
      void socket.ended.then(() => {
        clearTimeout(timer)
        reject(new Error('the connection was closed'))
      })
      const done = (packet: Packet): void => {
        clearTimeout(timer)
        this.awaited = undefined
        resolve(packet as Packet & { cmd: K })
      }
      this.awaited = { type: PacketType[name], left: count, done }
    })
  }

  /** The broker closes the connection when it has read all acknowledgements before the DISCONNECT. */
  private async disconnect(): Promise<void> {
    this.start(() => undefined)
    this.send({ cmd: 'disconnect' })
    await this.socket.ended
  }
}

const ack = Buffer.alloc(ackSizeMax)

/** `not authorized (0x87)` */
export function reasonText(code: number): string {
  const [name = 'reason'] = Object.entries(Reason).find(([, each]) => each === code) ?? []
  return `${name.replace(/[A-Z]/g, ' $&').toLowerCase()} (0x${code.toString(16)})`
}
