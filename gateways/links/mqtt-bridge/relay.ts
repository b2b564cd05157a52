// One direction of a bridge. A message keeps its packet id, and each acknowledgement is passed on. So the two
// brokers carry out QoS 1 and 2 with each other, and the bridge has nothing to keep over a crash.
//
//   source  PUBLISH ->  target        source  PUBREL ->  target
//        <- PUBACK, PUBREC                 <- PUBCOMP

import type { TopicRule } from '../../../shared/links/mqtt-bridge.ts'
import type { LinkStatus } from '../../../shared/links/status.ts'
import { PacketType, Reason } from '../../mqtt/codec/constants.ts'
import type { PacketDecoder } from '../../mqtt/codec/decoder.ts'
import { publishHead, varintSize, writeU16, writeVarint } from '../../mqtt/codec/encoder.ts'
import { PropertyScan } from '../../mqtt/codec/property-scan.ts'
import { matches } from '../../mqtt/mapping/topic.ts'
import type { Attempt, Traffic } from '../runtime/attempt.ts'
import type { MqttClient } from './client.ts'
import { reasonText } from './client.ts'

/** Sending the message again would not help. After any other refusal the bridge reconnects and does so. */
const finalRefusals: readonly number[] = [
  Reason.notAuthorized,
  Reason.topicNameInvalid,
  Reason.payloadFormatInvalid,
]
const topicBytesMax = 65_535
/** The first ping may be older than the message, the second shows that it was read, and the third allows for a disk. */
const overtakingPingsMax = 3

export class Relay implements Traffic {
  forwarded = 0
  rejected = 0
  private readonly attempt: Attempt
  private readonly source: MqttClient
  private readonly target: MqttClient
  private readonly rules: readonly TopicRule[]
  /** The QoS at the source of each message that the target has not answered, by packet id. */
  private readonly inFlight: Map<number, number> = new Map()
  /** Messages of QoS 2 that the target has not got as such, so that it expects no PUBREL. */
  private readonly endingHere: Set<number> = new Set()
  /** The oldest message in flight, and how many pings the target has answered in its place. */
  private overtaken: { readonly packetId: number; pings: number } | undefined
  private isStopped = false
  private onDrained: (() => void) | undefined

  constructor(
    attempt: Attempt,
    source: MqttClient,
    target: MqttClient,
    rules: readonly TopicRule[],
  ) {
    this.attempt = attempt
    this.source = source
    this.target = target
    this.rules = rules
    target.socket.onRoom = () => source.socket.setPaused(false)
    if (target.version < 5) target.onCaughtUp = () => this.checkOldest()
  }

  pending(): number {
    return 0
  }

  unconfirmed(): number {
    return this.inFlight.size
  }

  flow(): LinkStatus['flow'] {
    return this.target.socket.hasRoom() ? 'running' : 'flow'
  }

  async drain(): Promise<void> {
    if (this.isStopped) return
    this.isStopped = true
    if (this.inFlight.size === 0) return
    await new Promise<void>((resolve) => {
      this.onDrained = resolve
    })
  }

  stop(): void {
    this.isStopped = true
    this.onDrained?.()
  }

  // HOT: once per message
  onPublish(packet: PacketDecoder): void {
    if (this.isStopped) return
    const { bytes, packetId, qos, topicAt, topicSize } = packet
    const topic = mapTopic(this.rules, bytes.toString('utf8', topicAt, topicAt + topicSize))
    // A session still has the subscriptions of earlier definitions.
    if (topic === undefined) return this.finish(packetId, qos, Reason.success)
    if (!hasValidProperties(packet)) return this.reject(packetId, qos, Reason.protocolError)
    const targetQos = Math.min(qos, this.target.qosMax)
    if (!this.publish(packet, topic, targetQos))
      return this.reject(packetId, qos, Reason.packetTooLarge)
    if (targetQos > 0) this.inFlight.set(packetId, qos)
    else {
      this.forwarded++
      this.finish(packetId, qos, Reason.success)
    }
    if (!this.target.socket.hasRoom()) this.source.socket.setPaused(true)
  }

  onRelease(packetId: number): void {
    if (this.endingHere.delete(packetId) || this.target.qosMax < 2)
      this.source.acknowledge(PacketType.pubcomp, packetId)
    else this.target.acknowledge(PacketType.pubrel, packetId)
  }

  // HOT: once per message of QoS 1, twice with QoS 2
  onAnswer(type: number, { packetId, reason }: PacketDecoder): void {
    if (type === PacketType.pubcomp) return this.source.acknowledge(type, packetId)
    const qos = this.inFlight.get(packetId)
    if (qos === undefined) return
    this.inFlight.delete(packetId)
    if (this.overtaken?.packetId === packetId) this.overtaken = undefined
    if (reason < Reason.unspecified) {
      this.forwarded++
      if (type === PacketType.pubrec) this.source.acknowledge(type, packetId)
      else this.finish(packetId, qos, Reason.success)
    } else if (finalRefusals.includes(reason)) this.reject(packetId, qos, reason)
    else this.target.socket.fail(`it has refused a message: ${reasonText(reason)}`)
    if (this.inFlight.size === 0) this.onDrained?.()
  }

  /**
   * A broker of MQTT 3 refuses a message by not answering it. Pings measure the wait, since a slow network or a
   * broker that has stopped reading holds them up as well.
   */
  private checkOldest(): void {
    const [packetId] = this.inFlight.keys()
    if (packetId === undefined) return
    this.overtaken ??= { packetId, pings: 0 }
    if (++this.overtaken.pings === overtakingPingsMax)
      this.target.socket.fail('it has not acknowledged a message, perhaps because a queue is full')
  }

  private reject(packetId: number, qos: number, reason: number): void {
    this.rejected++
    this.attempt.warn(
      `${this.target.socket.uri.shown} does not take some messages: ${reasonText(reason)}`,
    )
    this.finish(packetId, qos, Reason.unspecified)
  }

  /** Answers the source for a message that the target has no more to do with. */
  private finish(packetId: number, qos: number, reason: number): void {
    const { source } = this
    if (qos > 0)
      source.acknowledge(qos === 1 ? PacketType.puback : PacketType.pubrec, packetId, reason)
    if (qos === 2 && (reason === Reason.success || source.version < 5))
      this.endingHere.add(packetId)
  }

  /**
   * False if the packet is too large for the target. Properties go on as they are: the bridge allows no topic
   * aliases and has no subscription identifiers.
   */
  private publish(packet: PacketDecoder, topic: string, qos: number): boolean {
    const { bytes, packetEnd, payloadAt, propsAt, propsSize } = packet
    const { packetBytesMax, retains, socket, version } = this.target
    const rest = bytes.subarray(version === 5 && propsSize > 0 ? propsAt : payloadAt, packetEnd)
    const topicSize = Buffer.byteLength(topic)
    const size =
      2 + topicSize + (qos > 0 ? 2 : 0) + (version === 5 ? varintSize(propsSize) : 0) + rest.length
    if (topicSize > topicBytesMax || 1 + varintSize(size) + size > packetBytesMax) return false
    head[0] = publishHead(qos, packet.dup && qos > 0, packet.retain && retains)
    let at = writeU16(head, writeVarint(head, 1, size), topicSize)
    at += head.write(topic, at)
    if (qos > 0) at = writeU16(head, at, packet.packetId)
    if (version === 5) at = writeVarint(head, at, propsSize)
    socket.write(head.subarray(0, at))
    socket.write(rest)
    return true
  }
}

/** All of a PUBLISH before its properties: type, length, topic, packet id and length of the properties. */
const head = Buffer.alloc(1 + 4 + 2 + topicBytesMax + 2 + 4)

/** The topic at the target, by the first rule that matches; undefined if it has none. */
function mapTopic(rules: readonly TopicRule[], topic: string): string | undefined {
  // The filter `a/#` also matches `a`, which lacks the prefix `a/`.
  const rule = rules.find(
    ({ filter, fromPrefix }) => topic.startsWith(fromPrefix) && matches(filter, topic),
  )
  return rule && (rule.toPrefix + topic.slice(rule.fromPrefix.length) || undefined)
}

const scan = new PropertyScan()

/** A lenient broker passes on what a strict one closes the connection for, which would stop the bridge for good. */
function hasValidProperties({ bytes, propsAt, propsSize }: PacketDecoder): boolean {
  try {
    scan.scan(bytes, propsAt, propsSize)
    return true
  } catch {
    return false
  }
}
