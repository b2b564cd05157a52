// Messages as text, one line for each part, with the types on the wire: what a test compares when it
// asks whether two readers were given the same, or whether a broker gives what RabbitMQ gives.

import type { AmqpValue } from '../../shared/amqp10/value.ts'
import { ValueReader } from '../../shared/amqp10/value-reader.ts'
import type { FieldValue } from './amqp-wire.ts'
import { TypedValue } from './amqp-wire.ts'
import type { Incoming } from './raw-client.ts'

/** Names of parts (`priority`, `header x-own`, `annotation x-exchange`) and their values with types. */
export type MessageText = Readonly<Record<string, string>>

/** A delivery of AMQP 0-9-1, by a RawClient with `typedHeaders`. */
export function textOf091({ fields, properties = {}, body }: Incoming): MessageText {
  const parts: Record<string, string> = {
    exchange: String(fields['exchange']),
    'routing key': String(fields['routingKey']),
    redelivered: String(fields['redelivered']),
  }
  const { headers, ...others } = properties
  for (const [name, value] of Object.entries(others)) parts[name] = String(value)
  for (const [name, value] of Object.entries(headers ?? {})) parts[`header ${name}`] = field(value)
  parts['body'] = readable(body ?? Buffer.alloc(0))
  return parts
}

/** A message of AMQP 1.0, all its sections. */
export function textOf10(bytes: Uint8Array): MessageText {
  const parts: Record<string, string> = {}
  const values = new ValueReader(bytes)
  for (let bodies = 0; !values.done();) {
    const { descriptor, value } = values.read() as AmqpValue & { readonly type: 'described' }
    const code = Number(descriptor.value)
    const names = lists[code]
    if (names !== undefined && value.type === 'list') {
      value.value.forEach((each, i) => {
        if (each.type !== 'null') parts[names[i] ?? `field ${i}`] = amqp(each)
      })
    } else if (maps[code] !== undefined && value.type === 'map') {
      for (const [key, each] of value.value) {
        const type = key.type === (code === 0x74 ? 'utf8' : 'symbol') ? '' : `${key.type} `
        parts[`${maps[code]} ${type}${key.value}`] = amqp(each)
      }
    } else parts[`body ${bodies++}`] = `${code.toString(16)} ${amqp(value)}`
  }
  return parts
}

const lists: Readonly<Record<number, readonly string[]>> = {
  112: ['durable', 'priority', 'ttl', 'first-acquirer', 'delivery-count'],
  115: [
    ...['message-id', 'user-id', 'to', 'subject', 'reply-to', 'correlation-id', 'content-type'],
    ...['content-encoding', 'absolute-expiry-time', 'creation-time', 'group-id', 'group-sequence'],
    'reply-to-group-id',
  ],
}

const maps: Readonly<Record<number, string>> = {
  113: 'delivery annotation',
  114: 'annotation',
  116: 'property',
  120: 'footer',
}

function field(value: FieldValue): string {
  if (!(value instanceof TypedValue)) return String(value)
  const { letter, value: inner } = value
  return `${letter} ${fieldBody(inner)}`
}

function fieldBody(value: FieldValue): string {
  if (value instanceof Uint8Array) return readable(value)
  if (Array.isArray(value)) return `[${value.map(field).join(', ')}]`
  if (value === null || typeof value !== 'object') return short(String(value))
  const entries = Object.entries(value).map(([key, each]) => `${key}: ${field(each)}`)
  return `{${entries.join(', ')}}`
}

function amqp(value: AmqpValue): string {
  const { type } = value
  switch (value.type) {
    case 'null':
      return type
    case 'described':
      return `${amqp(value.descriptor)} of ${amqp(value.value)}`
    case 'list':
    case 'array':
      return `${type} [${value.value.map(amqp).join(', ')}]`
    case 'map':
      return `${type} {${value.value.map(([k, v]) => `${amqp(k)}: ${amqp(v)}`).join(', ')}}`
    default:
      if (value.value instanceof Uint8Array) return `${type} ${readable(value.value)}`
      return `${type} ${short(String(value.value))}`
  }
}

/** Text where the bytes are printable ASCII, else their digits. */
function readable(value: Uint8Array): string {
  const bytes = Buffer.from(value)
  const text = bytes.toString('latin1')
  return /^[ -~]*$/.test(text) ? short(`"${text}"`) : short(`0x${bytes.toString('hex')}`)
}

function short(value: string): string {
  const text = value.replaceAll('\0', '\\0')
  return text.length <= 100 ? text : `${text.slice(0, 20)}... (${text.length})`
}
