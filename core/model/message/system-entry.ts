// The messages that a node publishes itself, with the properties that RabbitMQ gives them: lines of its log, and events.

import { Section } from '../../../shared/amqp10/sections.ts'
import { SectionsToEntry } from '../../../shared/amqp10/sections-to-entry.ts'
import type { AmqpValue } from '../../../shared/amqp10/value.ts'
import { binary, list, map, NULL, symbol, ulong, utf8 } from '../../../shared/amqp10/value.ts'
import { encodeValue } from '../../../shared/amqp10/value-writer.ts'
import type { LogLine } from '../../../shared/bus/mail.ts'
import { EntryFlag } from '../../../shared/bus/wire.ts'
import { noBytes } from '../../../shared/bytes/empty.ts'
import type { JsonObject } from '../../../shared/message/json-table.ts'
import { JsonTableError, tableFromJson } from '../../../shared/message/json-table.ts'
import { encodeProperties } from '../../../shared/message/properties.ts'
import type { FieldTable, FieldValue } from '../../../shared/message/value.ts'
import { longField, textField } from '../../../shared/message/value.ts'

/** The parts of an entry behind its exchange and routing key (see shared/bus/wire.ts). */
export interface SystemEntry {
  readonly extra: Uint8Array
  readonly props: Uint8Array
  readonly body: Uint8Array
  readonly flags: number
}

/** With more, the properties might not fit into a frame of the consumer. */
const propsBytesMax = 64 * 1024
const eventFlags = EntryFlag.headers | EntryFlag.persistent

export function logEntry({ text, time, node, isJson }: LogLine): SystemEntry {
  const props = encodeProperties({
    contentType: isJson ? 'application/json' : 'text/plain',
    headers: [['node', textField(node)]],
    timestamp: Math.floor(time / 1000),
  })
  return { extra: noBytes, props, body: Buffer.from(text), flags: EntryFlag.headers }
}

/** `time` is in milliseconds since 1970. What a client has made too large or too deep is left out. */
export function eventEntry(facts: JsonObject, time: number, isAmqp10: boolean): SystemEntry {
  const entryOf = (known: JsonObject): SystemEntry => {
    const given = Object.entries(known).filter(([, value]) => value !== undefined)
    const table = tableFromJson(Object.fromEntries(given), 'an event', 'void')
    return isAmqp10 ? withAnnotations(table, time) : withHeaders(table, time)
  }
  try {
    const entry = entryOf(facts)
    if (entry.props.length <= propsBytesMax) return entry
  } catch (error) {
    if (!(error instanceof JsonTableError)) throw error
  }
  const isSmall = (value: unknown): boolean =>
    typeof value !== 'object' && String(value).length < propsBytesMax / 64
  return entryOf(Object.fromEntries(Object.entries(facts).filter(([, value]) => isSmall(value))))
}

function withHeaders(table: FieldTable, time: number): SystemEntry {
  const props = encodeProperties({
    headers: [...table, ['timestamp_in_ms', longField(time)]],
    deliveryMode: 2,
    timestamp: Math.floor(time / 1000),
  })
  return { extra: noBytes, props, body: noBytes, flags: eventFlags }
}

/** Where `creation-time` stands among the properties. */
const creationTimeAt = 9
let converter: SectionsToEntry | undefined

function withAnnotations(table: FieldTable, time: number): SystemEntry {
  const annotations = table.map(
    ([name, field]) => [symbol(`x-opt-${name.replaceAll('_', '-')}`), toAmqp10(field)] as const,
  )
  const properties = Array.from({ length: creationTimeAt }, () => NULL)
  const bytes = Buffer.concat([
    section(Section.header, list([{ type: 'boolean', value: true }])),
    section(Section.messageAnnotations, map(annotations)),
    section(Section.properties, list([...properties, { type: 'timestamp', value: time }])),
    section(Section.data, binary(noBytes)),
  ])
  converter ??= new SectionsToEntry()
  converter.convert(bytes, 0, bytes.length)
  const { extra, props } = converter
  return {
    extra: extra.bytes.slice(0, extra.at),
    props: props.bytes.slice(0, props.at),
    body: noBytes,
    flags: eventFlags,
  }
}

function section(code: number, value: AmqpValue): Uint8Array {
  return encodeValue({ type: 'described', descriptor: ulong(code), value })
}

/** For the types that `tableFromJson` makes. */
function toAmqp10(field: FieldValue): AmqpValue {
  switch (field.type) {
    case 'S':
      return utf8(String(field.value))
    case 't':
      return { type: 'boolean', value: field.value }
    case 'l':
      return { type: 'long', value: field.value }
    case 'd':
      return { type: 'double', value: field.value }
    case 'A':
      return list(field.value.map(toAmqp10))
    case 'F':
      return map(field.value.map(([name, value]) => [utf8(name), toAmqp10(value)]))
    default:
      return NULL
  }
}
