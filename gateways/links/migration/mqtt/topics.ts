// AMQP 0-9-1 has only routing keys. This keeps topics, and what else only MQTT can say, on the way through it.

import { EntryForm } from '../../../../shared/bus/wire.ts'
import { decodeUtf8, encodeUtf8, utf8Size } from '../../../../shared/bytes/utf8.ts'
import { Writer } from '../../../../shared/bytes/writer.ts'
import { expirationOf } from '../../../../shared/message/expiration.ts'
import { isTopic } from '../../../../shared/message/mqtt-topic.ts'
import {
  MqttFlag,
  NativePart,
  topicFilterArgument,
  topicToRoutingKey,
} from '../../../../shared/message/native-part.ts'
import { fieldOf, textOf } from '../../../../shared/message/value.ts'
import type { QueueRecord } from '../../../../shared/topology/records.ts'
import { PropertyScan } from '../../../mqtt/codec/property-scan.ts'
import { MqttForm, noExpiry, publisherBytes } from '../../../mqtt/mapping/native-form.ts'
import { translateProperties, untopicToRoutingKey } from '../../../mqtt/mapping/property-mapping.ts'
import type { Transform } from '../../runtime/ends.ts'
import type { LinkMessage } from '../../runtime/message.ts'
import { setHeaders } from '../../runtime/transforms.ts'

/** It holds bytes, which no broker makes a user property of. */
const formHeader = 'x-warren-mqtt'
const formKey = Buffer.from(formHeader)
/** The properties of a message have to fit into one frame. */
const formBytesMax = 16 * 1024
const keyBytesMax = 255
const part = new NativePart()
const form = new MqttForm()
const scan = new PropertyScan()

/** A filter that is too long for a key gets one that matches more. This node sorts out the rest. */
export function bindingKeyOf(filter: string): string {
  const key = topicToRoutingKey(filter)
  if (utf8Size(key) <= keyBytesMax) return key
  const bytes = Buffer.from(key)
  return `${bytes.toString('utf8', 0, bytes.lastIndexOf('.', keyBytesMax - 5) + 1)}#`
}

/** Puts the native part of MQTT into a header. */
export function packForm(message: LinkMessage): boolean {
  const value = message.native.bytes()
  if (value[0] === EntryForm.mqtt && value.length <= formBytesMax)
    setHeaders(message, [[formHeader, { type: 'x', value }]])
  return true
}

// HOT: once per fetched message
export function unpackForm(message: LinkMessage): boolean {
  // The source uses one object for all its messages.
  message.native.clear()
  const header = message.header(formKey)
  if (header?.type !== 'x') return true
  const value = Uint8Array.from(header.value)
  setHeaders(message, [], [formHeader])
  if (topicIn(value) !== undefined) message.native.set(value)
  return true
}

/** For the messages that are fetched for a queue. */
export function restoreMqtt(queue: QueueRecord, wall: () => number): Transform {
  if (!queue.name.startsWith('mqtt-')) return unpackForm
  return (message) => {
    unpackForm(message)
    if (message.native.size === 0) restoreDots(message, filtersOf(queue), wall())
    return true
  }
}

export function filtersOf({ inbound }: QueueRecord): string[] {
  return [...inbound].flatMap((each) => textOf(fieldOf(each.arguments, topicFilterArgument)) ?? [])
}

/** The topic of a message that MQTT has published here to be retained. */
export function retainedTopicOf(message: LinkMessage): string | undefined {
  const native = message.native.bytes()
  if (native[0] !== EntryForm.mqtt || ((native[1] as number) & MqttFlag.retain) === 0)
    return undefined
  return topicIn(native) || untopicToRoutingKey(message.routingKey())
}

/**
 * A routing key does not tell dots from slashes, so a message would match no filter with a dot. If one of `filters`
 * has brought it here, that tells where they were.
 */
export function restoreDots(message: LinkMessage, filters: Iterable<string>, now: number): void {
  if (message.native.size > 0) return
  for (const filter of filters) {
    const topic = filter.includes('.') ? topicBy(filter, message.routingKey()) : undefined
    if (topic !== undefined) return message.native.set(formOf(message, topic, now))
  }
}

function topicBy(filter: string, key: string): string | undefined {
  const words = key.split('.')
  const levels: string[] = []
  for (const level of filter.split('/')) {
    if (level === '#') {
      levels.push(...words.splice(0))
      break
    }
    const taken = words.splice(0, level.split('.').length)
    if (taken.length === 0 || (level !== '+' && level !== taken.join('.'))) return undefined
    levels.push(taken.join('.'))
  }
  const topic = levels.join('/')
  return words.length === 0 && isTopic(topic) ? topic : undefined
}

/** The native part that the message would have if MQTT had published it to `topic` (mapping/native-form.ts). */
function formOf(message: LinkMessage, topic: string, now: number): Uint8Array {
  const { at, size, view } = message.props
  const expiryMs = expirationOf(view.bytes, at)
  const qos = message.properties().deliveryMode === 2 ? 1 : 0
  const writer = new Writer(256)
  writer.u8(EntryForm.mqtt)
  writer.u8(qos | MqttFlag.topic | MqttFlag.properties)
  writer.u16(utf8Size(topic))
  writer.raw(encodeUtf8(topic))
  writer.raw(new Uint8Array(publisherBytes))
  writer.u32(expiryMs < 0 ? noExpiry : Math.floor(expiryMs / 1000))
  writer.u32(Math.floor(now / 2 ** 32))
  writer.u32(now >>> 0)
  writer.raw(translateProperties(view.bytes, at, size))
  return writer.finish()
}

/**
 * The topic in a native part; empty if the routing key tells it. Undefined if it is malformed: any client of the
 * old broker can set the header.
 */
function topicIn(native: Uint8Array): string | undefined {
  const extra = Buffer.concat([Uint8Array.of(0), native])
  part.look(extra, 0, extra.length)
  if (part.form !== EntryForm.mqtt) return undefined
  const { at, end, topicAt, topicSize } = part
  const flags = extra[at] as number
  form.read(extra, at, end, topicSize)
  const idEnd = form.publisherAt + publisherBytes + ((flags & MqttFlag.packetId) === 0 ? 0 : 2)
  const headEnd = (flags & MqttFlag.properties) === 0 ? idEnd : form.propsAt
  if (headEnd > end || form.qos > 2) return undefined
  try {
    scan.scan(extra, form.propsAt, form.propsSize)
  } catch {
    return undefined
  }
  if (scan.lastingSize !== form.propsSize) return undefined
  if (topicSize === 0) return ''
  const topic = decodeUtf8(extra, topicAt, topicAt + topicSize)
  return topic !== undefined && isTopic(topic) ? topic : undefined
}
