// Reads and writes the bodies of management messages, which describe queues, exchanges and bindings
// as maps.

import { createHash } from 'node:crypto'
import { quote, unquote } from '../../../shared/amqp10/address-parts.ts'
import { toStringMap, toTable } from '../../../shared/amqp10/fields.ts'
import type { AmqpValue } from '../../../shared/amqp10/value.ts'
import { bool, stringMap, uint, ulong, utf8 } from '../../../shared/amqp10/value.ts'
import type { Replies } from '../../../shared/bus/replies.ts'
import { Writer } from '../../../shared/bytes/writer.ts'
import { writeTable } from '../../../shared/message/field-table.ts'
import type { FieldTable } from '../../../shared/message/value.ts'

/** The types that a field of a body can have. */
type FieldKind = 'boolean' | 'text' | 'table'

/** The fields of a body, by name. */
export type BodyFields = Readonly<Record<string, boolean | string | FieldTable>>

const QUEUE: Readonly<Record<string, FieldKind>> = {
  durable: 'boolean',
  exclusive: 'boolean',
  auto_delete: 'boolean',
  arguments: 'table',
}

const EXCHANGE: Readonly<Record<string, FieldKind>> = {
  type: 'text',
  durable: 'boolean',
  auto_delete: 'boolean',
  internal: 'boolean',
  arguments: 'table',
}

const BINDING: Readonly<Record<string, FieldKind>> = {
  source: 'text',
  destination_queue: 'text',
  destination_exchange: 'text',
  binding_key: 'text',
  arguments: 'table',
}

export function readQueue(body: AmqpValue): BodyFields | string {
  return readFields(body, QUEUE, 'queue property')
}

export function readExchange(body: AmqpValue): BodyFields | string {
  return readFields(body, EXCHANGE, 'exchange property')
}

export function readBinding(body: AmqpValue): BodyFields | string {
  return readFields(body, BINDING, 'binding field')
}

function readFields(
  body: AmqpValue,
  kinds: Readonly<Record<string, FieldKind>>,
  what: string,
): BodyFields | string {
  if (body.type !== 'map') return `expected a map, got ${body.type}`
  const fields: Record<string, boolean | string | FieldTable> = {}
  for (const [key, value] of body.value) {
    const name = key.type === 'utf8' ? key.value : ''
    const kind = Object.hasOwn(kinds, name) ? kinds[name] : undefined
    if (kind === 'boolean' && value.type === 'boolean') fields[name] = value.value
    else if (kind === 'text' && value.type === 'utf8') fields[name] = value.value
    else if (kind === 'table' && value.type === 'map') {
      const odd = value.value.find(([each]) => each.type !== 'utf8' && each.type !== 'symbol')
      if (odd !== undefined) return `unsupported argument ${String(odd[0].value)}`
      fields[name] = toTable(value.value)
    } else return `bad ${what} ${String(key.value)}`
  }
  return fields
}

export function flagIn(fields: BodyFields, name: string, otherwise: boolean): boolean {
  const value = fields[name]
  return typeof value === 'boolean' ? value : otherwise
}

export function textIn(fields: BodyFields, name: string): string | undefined {
  const value = fields[name]
  return typeof value === 'string' ? value : undefined
}

export function tableIn(fields: BodyFields, name: string): FieldTable {
  const value = fields[name]
  return Array.isArray(value) ? (value as FieldTable) : []
}

/** The description of a queue, from what its shard says about it (describeQueue). */
export function queueBody(queue: Replies['describeQueue'], vhost: string, node: string): AmqpValue {
  return stringMap({
    leader: utf8(node),
    message_count: ulong(queue.messages),
    consumer_count: uint(queue.consumers),
    name: utf8(queue.name),
    vhost: utf8(vhost),
    durable: bool(queue.durable),
    auto_delete: bool(queue.autoDelete),
    exclusive: bool(queue.exclusive),
    type: utf8(queue.type),
    arguments: toStringMap(queue.arguments),
    replicas: { type: 'array', element: 0xb1, value: [utf8(node)] },
  })
}

export function countBody(messages: number): AmqpValue {
  return stringMap({ message_count: ulong(messages) })
}

/** The source and destination of a binding. */
export interface BindingEnds {
  readonly source: string
  readonly destination: string
  readonly destinationKind: 'queue' | 'exchange'
  readonly routingKey: string
}

/** The description of a binding in a list. */
export function bindingBody(ends: BindingEnds, table: FieldTable): AmqpValue {
  return stringMap({
    source: utf8(ends.source),
    [`destination_${ends.destinationKind}`]: utf8(ends.destination),
    binding_key: utf8(ends.routingKey),
    arguments: toStringMap(table),
    location: utf8(bindingLocation(ends, table)),
  })
}

/** The path that identifies a binding. It is deleted by this path. */
export function bindingLocation(ends: BindingEnds, table: FieldTable): string {
  const kind = ends.destinationKind === 'queue' ? 'q' : 'e'
  const [source, destination, key] = [ends.source, ends.destination, ends.routingKey].map(quote)
  return `/bindings/src=${source};dst${kind}=${destination};key=${key};args=${hashOf(table)}`
}

/** Reads the path of a binding. Undefined if it is malformed. */
export function readLocation(
  segment: string,
): (BindingEnds & { readonly hash: string }) | undefined {
  const match = LOCATION.exec(segment)
  if (match === null) return undefined
  const [, src = '', kind, dst = '', key = '', hash = ''] = match
  const [source, destination, routingKey] = [src, dst, key].map(unquote)
  if (source === undefined || destination === undefined || routingKey === undefined)
    return undefined
  const destinationKind = kind === 'q' ? 'queue' : 'exchange'
  return { source, destination, destinationKind, routingKey, hash }
}

/**
 * A short hash that tells arguments apart, empty if there are none. It is only compared with hashes
 * from here.
 */
export function hashOf(table: FieldTable): string {
  if (table.length === 0) return ''
  const writer = new Writer(256)
  writeTable(
    writer,
    [...table].sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0)),
  )
  return createHash('sha256').update(writer.finish()).digest('base64url').slice(0, 12)
}

const LOCATION = /^src=([\w\-.~%]+);dst([eq])=([\w\-.~%]+);key=([\w\-.~%]*);args=([\w-]*)$/
