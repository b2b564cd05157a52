// The sections of a message that no 1.0 client published, from its 0-9-1 properties.

import { Writer } from '../bytes/writer.ts'
import { ConversionCache } from '../message/conversion-cache.ts'
import { expirationOf } from '../message/expiration.ts'
import { MqttHeader } from '../message/native-part.ts'
import { decodeProperties } from '../message/properties.ts'
import { receivedTimeAnnotation, receivedTimeHeader } from '../message/time-stamps.ts'
import type { FieldTable, FieldValue } from '../message/value.ts'
import { fieldOf, textOf as fieldText } from '../message/value.ts'
import { queueAddress, quote, topics } from './address-parts.ts'
import { toAmqp10Deaths } from './deaths.ts'
import { toAmqp10 } from './fields.ts'
import { encodedBodyType } from './native-form.ts'
import { Section } from './sections.ts'
import type { AmqpMap, AmqpValue } from './value.ts'
import { binary, map, NULL, symbol, ulong, utf8 } from './value.ts'
import { writeValue } from './value-writer.ts'

/** The parts that do not depend on the delivery. */
export interface ConvertedProperties {
  readonly durable: boolean
  /** -1 where there is none. */
  readonly priority: number
  readonly ttl: number
  /** Entries of message-annotations, encoded one behind the other, and how many values that are. */
  readonly annotations: Uint8Array
  readonly annotationValues: number
  /** properties and application-properties. */
  readonly bare: Uint8Array
  /** The body is 1.0 sections already. */
  readonly encoded: boolean
}

/** What the properties do not say about where they come from. */
export interface Origin {
  /** A client of MQTT has published the message. */
  readonly isMqtt: boolean
  /** The broker has dead-lettered it: its x-death is not a client's. */
  readonly died: boolean
}

const cache = new ConversionCache<ConvertedProperties>()

/** Converts the properties in `bytes[at..at + size)` as RabbitMQ 4 does. The result must not be changed. */
export function propertiesToSections(
  bytes: Uint8Array,
  at: number,
  size: number,
  origin: Origin,
): ConvertedProperties {
  const variant = 2 * Number(origin.isMqtt) + Number(origin.died)
  return cache.get(bytes, at, size, () => convert(bytes, at, size, origin), variant)
}

function convert(
  bytes: Uint8Array,
  at: number,
  size: number,
  { isMqtt, died }: Origin,
): ConvertedProperties {
  const properties = decodeProperties(bytes, at, size)
  const headers = properties.headers ?? []
  const { type, timestamp, userId, contentType, contentEncoding, appId } = properties
  const annotations = annotationsOf(
    isMqtt ? headers.filter(([key]) => !mqttHeaders.includes(key)) : headers,
    died,
  )
  if (type !== undefined) annotations.push([symbol('x-basic-type'), utf8(type)])
  // The header may also be the publisher's own, so it stays an application property too.
  const received = fieldOf(headers, receivedTimeHeader)
  if (received?.type === 'l' && fieldOf(headers, receivedTimeAnnotation) === undefined)
    annotations.push([symbol(receivedTimeAnnotation), { type: 'timestamp', value: received.value }])
  const fields: AmqpValue[] = [
    idOf(properties.messageId),
    userId === undefined ? NULL : binary(Buffer.from(userId)),
    NULL,
    NULL,
    isMqtt ? responseAddress(headers) : replyAddress(properties.replyTo),
    isMqtt ? correlationData(properties.correlationId, headers) : idOf(properties.correlationId),
    contentType === undefined ? NULL : symbol(contentType),
    contentEncoding === undefined ? NULL : symbol(contentEncoding),
    NULL,
    timestamp === undefined ? NULL : toAmqp10({ type: 'T', value: timestamp }),
    appId === undefined ? NULL : utf8(appId),
  ]
  const application: AmqpMap = headers
    .filter(([key, value]) => isApplication(key, value))
    .map(([key, value]) => [utf8(key), toAmqp10(value)])
  const bare = new Writer(256)
  while (fields.at(-1)?.type === 'null') fields.pop()
  if (fields.length > 0) writeSection(bare, Section.properties, { type: 'list', value: fields })
  if (application.length > 0) {
    writeSection(bare, Section.applicationProperties, map(application))
  }
  return {
    durable: properties.deliveryMode === 2,
    priority: properties.priority ?? -1,
    ttl: ttlOf(bytes, at),
    ...encodeEntries(annotations),
    bare: bare.finish(),
    encoded: type === encodedBodyType,
  }
}

const mqttHeaders: readonly string[] = Object.values(MqttHeader)

/** Entries of a map, encoded, and how many values (keys count) they are. */
export function encodeEntries(entries: AmqpMap): {
  readonly annotations: Uint8Array
  readonly annotationValues: number
} {
  const writer = new Writer(256)
  for (const [key, value] of entries) {
    writeValue(writer, key)
    writeValue(writer, value)
  }
  return { annotations: writer.finish(), annotationValues: entries.length * 2 }
}

/** Message annotations in a header table: what begins with x-, the further keys, the deaths. */
export function annotationsOf(headers: FieldTable, died: boolean): [AmqpValue, AmqpValue][] {
  const entries: [AmqpValue, AmqpValue][] = []
  for (const [key, value] of headers) {
    if (died && key === 'x-death') entries.push([symbol('x-opt-deaths'), toAmqp10Deaths(value)])
    else if (key === 'CC' && value.type === 'A') entries.push([symbol('x-cc'), toAmqp10(value)])
    else if (key.startsWith('x-')) entries.push([symbol(key), toAmqp10(value)])
  }
  return entries
}

/** Arrays and tables are no application properties (3.2.5), and x- headers are annotations. */
function isApplication(key: string, value: FieldValue): boolean {
  return !key.startsWith('x-') && value.type !== 'A' && value.type !== 'F'
}

function idOf(text: string | undefined): AmqpValue {
  if (text === undefined) return NULL
  return urnUuid.test(text) ? uuidOf(text) : utf8(text)
}

function uuidOf(urn: string): AmqpValue {
  return { type: 'uuid', value: Buffer.from(urn.slice(9).replaceAll('-', ''), 'hex') }
}

/** Correlation data of MQTT are bytes. */
function correlationData(text: string | undefined, headers: FieldTable): AmqpValue {
  if (text !== undefined) return urnUuid.test(text) ? uuidOf(text) : binary(Buffer.from(text))
  const field = fieldOf(headers, MqttHeader.correlationData)
  if (field?.type !== 'S' && field?.type !== 'x') return NULL
  return binary(typeof field.value === 'string' ? Buffer.from(field.value) : field.value)
}

/** The response topic of an MQTT publisher, which is kept as a routing key. */
function responseAddress(headers: FieldTable): AmqpValue {
  const key = fieldText(fieldOf(headers, MqttHeader.responseTopic))
  return key === undefined ? NULL : utf8(topics + quote(key))
}

/** A queue's name as its address; what is an address already stays as it is. */
function replyAddress(replyTo: string | undefined): AmqpValue {
  if (replyTo === undefined) return NULL
  return utf8(replyTo.startsWith('/') ? replyTo : queueAddress(replyTo))
}

/** The expiration of the properties at `bytes[at..]` as far as a header can say it; -1 for none. */
export function ttlOf(bytes: Uint8Array, at: number): number {
  return Math.min(expirationOf(bytes, at), 0xffff_ffff)
}

/** Appends a section of a message. */
export function writeSection(writer: Writer, code: number, value: AmqpValue): void {
  writeValue(writer, { type: 'described', descriptor: ulong(code), value })
}

const urnUuid = /^urn:uuid:[0-9a-fA-F]{8}-(?:[0-9a-fA-F]{4}-){3}[0-9a-fA-F]{12}$/
