// Reads and sets the retained messages of the old broker. Warren's API has them all; RabbitMQ tells them only to
// subscribers.

import { hash, randomUUID } from 'node:crypto'
import { Writer } from '../../../../shared/bytes/writer.ts'
import { migrationTag } from '../../../../shared/links/migration.ts'
import { tableFromJson } from '../../../../shared/message/json-table.ts'
import { topicToRoutingKey } from '../../../../shared/message/native-part.ts'
import { encodeProperties } from '../../../../shared/message/properties.ts'
import type { RetainedPacket } from '../../../host/mqtt-state.ts'
import { PacketType, PropertyId } from '../../../mqtt/codec/constants.ts'
import type { PacketDecoder } from '../../../mqtt/codec/decoder.ts'
import { publishHead, varintSize, writeVarint } from '../../../mqtt/codec/encoder.ts'
import { PropertyScan } from '../../../mqtt/codec/property-scan.ts'
import { translateProperties } from '../../../mqtt/mapping/property-mapping.ts'
import { isOwnTopic } from '../../../mqtt/mapping/topic.ts'
import { openSocket } from '../../ends/client-socket.ts'
import { MqttClient } from '../../mqtt-bridge/client.ts'
import { Attempt } from '../../runtime/attempt.ts'
import type { Joint } from '../joint.ts'
import { pathOf } from '../old/old-broker.ts'

/** By topic. One that could not be asked is missing. */
type Found = Map<string, RetainedPacket | undefined>

interface Shown {
  readonly topic: string
  readonly qos: number
  readonly expires_at: number | null
  readonly payload: string
  readonly payload_encoding: string
  readonly properties: {
    readonly content_type?: string
    readonly correlation_id?: string
    readonly headers?: unknown
  }
}

const requestsAtOnce = 8
const nothing = new Uint8Array(0)
const deletion: RetainedPacket = { qos: 1, expiresAt: 0, properties: nothing, payload: nothing }

/** For each topic a digest of its size and first bytes. */
export async function listRetained({ old, vhost }: Joint): Promise<Map<string, string>> {
  const all = await old.get<Shown[]>(pathOf('mqtt', 'retained', vhost.name))
  return new Map(all.map((each) => [each.topic, hash('sha1', JSON.stringify(each), 'base64')]))
}

export async function readByApi({ old, vhost }: Joint, topics: readonly string[]): Promise<Found> {
  const found: Found = new Map()
  const due = topics.values()
  const loop = async (): Promise<void> => {
    for (const topic of due) {
      const path = pathOf('mqtt', 'retained', vhost.name, topic)
      const shown = await old.find<Shown>(`${path}?truncate=${2 ** 28}`)
      found.set(topic, shown && packetOfShown(shown))
    }
  }
  await Promise.all(Array.from({ length: requestsAtOnce }, loop))
  return found
}

export async function readByMqtt(joint: Joint, topics: readonly string[]): Promise<Found> {
  const found: Found = new Map()
  await withClient(joint, async (client) => {
    const byKey = new Map<string, RetainedPacket>()
    await client.subscribe(topics.map((topic) => ({ topic, qos: 1 })))
    client.start((type, packet) => {
      if (type !== PacketType.publish || !packet.retain) return
      const { bytes, topicAt, topicSize } = packet
      const key = topicToRoutingKey(bytes.toString('utf8', topicAt, topicAt + topicSize))
      byKey.set(key, packetOfPublish(packet, joint.host.wall()))
    })
    // It answers this only when it has sent them all.
    await client.unmark(migrationTag)
    for (const topic of topics) found.set(topic, byKey.get(topicToRoutingKey(topic)))
  })
  return found
}

/** No broker retains a message without publishing it, so its subscribers get it once more. */
export async function publishRetained(
  joint: Joint,
  topics: readonly string[],
  packetOf: (topic: string) => Promise<RetainedPacket | undefined>,
): Promise<void> {
  if (topics.length === 0) return
  await withClient(joint, async (client) => {
    let onAnswer = (): void => undefined
    client.start(() => onAnswer())
    for (const topic of topics.filter((each) => !isOwnTopic(each))) {
      const message = (await packetOf(topic)) ?? deletion
      const answered = Promise.withResolvers<void>()
      onAnswer = answered.resolve
      client.socket.write(encodePublish(topic, message, joint.host.wall()))
      joint.host.flushSoon()
      if (message.qos > 0) await answered.promise
    }
    await client.unmark(migrationTag)
  })
}

/** A failure is logged, and holds up nothing else. */
async function withClient(
  joint: Joint,
  work: (client: MqttClient) => Promise<void>,
): Promise<void> {
  const { host, vhost } = joint
  const { mqtt } = joint.state()
  if (mqtt === undefined) return
  const title = `${migrationTag}: retained messages in vhost '${vhost.name}'`
  await Attempt.once(host, title, async (attempt) => {
    const client = await openSocket(
      attempt,
      joint.uriOf(mqtt),
      (socket) => new MqttClient(socket, 5),
    )
    await client.connect({
      clientId: `${migrationTag}-${randomUUID()}`,
      clean: true,
      keepalive: 60,
      username: `${vhost.name}:${joint.old.user}`,
      password: Buffer.from(joint.old.password),
    })
    await work(client)
  })
}

function packetOfShown(shown: Shown): RetainedPacket {
  const { content_type: contentType, correlation_id: correlationId, headers } = shown.properties
  const basic = encodeProperties({
    ...(contentType !== undefined && { contentType }),
    ...(correlationId !== undefined && { correlationId }),
    ...(headers !== undefined && { headers: tableFromJson(headers, 'headers') }),
  })
  return {
    qos: shown.qos,
    expiresAt: shown.expires_at ?? 0,
    properties: translateProperties(basic, 0, basic.length),
    payload: Buffer.from(shown.payload, shown.payload_encoding === 'base64' ? 'base64' : 'utf8'),
  }
}

function packetOfPublish(packet: PacketDecoder, now: number): RetainedPacket {
  const { bytes, payloadAt, payloadSize, propsAt, propsSize, qos } = packet
  const scan = new PropertyScan()
  scan.scan(bytes, propsAt, propsSize)
  const expiresAt = scan.expirySeconds < 0 ? 0 : now + scan.expirySeconds * 1000
  const properties = new Uint8Array(scan.lastingSize)
  scan.copyLasting(bytes, propsAt, propsSize, properties, 0)
  const payload = Buffer.from(bytes.subarray(payloadAt, payloadAt + payloadSize))
  return { qos, expiresAt, properties, payload }
}

/** RabbitMQ has no QoS 2. */
function encodePublish(topic: string, message: RetainedPacket, now: number): Uint8Array {
  const { expiresAt, payload, qos } = message
  const properties = new Writer(64)
  if (expiresAt > 0) {
    properties.u8(PropertyId.messageExpiry)
    properties.u32(Math.max(1, Math.ceil((expiresAt - now) / 1000)))
  }
  properties.raw(message.properties)
  const rest = new Writer(256)
  rest.u16(Buffer.byteLength(topic))
  rest.raw(Buffer.from(topic))
  if (qos > 0) rest.u16(1)
  rest.raw(withSize(properties.finish()))
  rest.raw(payload)
  const head = Uint8Array.of(publishHead(Math.min(qos, 1), false, true))
  return Buffer.concat([head, withSize(rest.finish())])
}

function withSize(bytes: Uint8Array): Buffer {
  const size = Buffer.alloc(varintSize(bytes.length))
  writeVarint(size, 0, bytes.length)
  return Buffer.concat([size, bytes])
}
