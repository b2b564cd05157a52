// Writes the heads of the copies that are published to `amq.rabbitmq.trace`. A copy has the body of
// the message. What else there is to know about the message stands in the headers of the copy, with
// the names and types that RabbitMQ 4 gives them.

import { DecodeError } from '../../../shared/bytes/decode-error.ts'
import { viewOf } from '../../../shared/bytes/view.ts'
import { Writer, writeU32 } from '../../../shared/bytes/writer.ts'
import { FieldTag, skipValue, writeValue } from '../../../shared/message/field-table.ts'
import { furtherKeysOf } from '../../../shared/message/further-keys.ts'
import type { BasicProperties } from '../../../shared/message/properties.ts'
import {
  decodeHeaders,
  decodeProperties,
  PropertyFlag,
  PropertyScan,
} from '../../../shared/message/properties.ts'
import type { FieldTable, FieldValue } from '../../../shared/message/value.ts'
import { fieldOf, textField } from '../../../shared/message/value.ts'
import type { EntryHead } from './entry-copier.ts'

export const traceExchange = 'amq.rabbitmq.trace'

/**
 * Whether a message is such a copy, or was one before it became a dead letter. Its entry words are at
 * `words[e..]`, its bytes begin in `bytes`. `died`: the broker has written its header `x-death`.
 */
export function isTraceCopy(bytes: Buffer, words: Int32Array, e: number, died: boolean): boolean {
  const at = words[e + 1] as number
  const end = at + 1 + (bytes[at] as number)
  if (bytes.toString('latin1', at + 1, end) === traceExchange) return true
  if (!died) return false
  const propsAt = at + (words[e + 2] as number) + (words[e + 3] as number)
  const headers = decodeHeaders(bytes, propsAt, words[e + 4] as number)
  return fieldOf(headers, 'x-first-death-exchange')?.value === traceExchange
}

/** Writes one head after another. The fields have the results of the last call of `build`. */
export class TraceEntry implements EntryHead {
  bytes: Uint8Array
  exchangeAndKeySize: number
  readonly extraSize: number
  propsSize: number
  private readonly writer: Writer
  private readonly scan: PropertyScan
  private readonly key: Uint8Array

  constructor() {
    this.writer = new Writer(1024)
    this.bytes = this.writer.bytes
    this.exchangeAndKeySize = 0
    this.extraSize = 0
    this.propsSize = 0
    this.scan = new PropertyScan()
    this.key = new Uint8Array(keySizeMax)
  }

  /** Begins a head: addresses a copy. A long routing key is cut, since it has at most 255 bytes. */
  address(routingKey: string): void {
    const { key, writer } = this
    writer.at = 0
    writer.shortstr(traceExchange)
    const { written } = encoder.encodeInto(routingKey, key)
    writer.u8(written)
    writer.raw(key.subarray(0, written))
    this.exchangeAndKeySize = writer.at
    this.bytes = writer.bytes
  }

  /**
   * Writes the headers: those that describe the message, whose entry words are at `words[e..]` and
   * whose bytes begin in `bytes`, and `more`, which are about what happens to it.
   */
  describe(bytes: Buffer, words: Int32Array, e: number, more: FieldTable): void {
    const { writer } = this
    const at = words[e + 1] as number
    const keyAt = at + 1 + (bytes[at] as number)
    const extraAt = at + (words[e + 2] as number)
    const extraSize = words[e + 3] as number
    const key = { type: 'S', value: bytes.subarray(keyAt + 1, extraAt) } as const
    const keys = [key, ...furtherKeysOf(bytes, extraAt, extraSize).map(textField)]
    writer.at = this.exchangeAndKeySize
    writer.u16(PropertyFlag.headers)
    const sizeAt = writer.reserve(4)
    writeEntry(writer, 'exchange_name', textField(bytes.toString('utf8', at + 1, keyAt)))
    writeEntry(writer, 'routing_keys', { type: 'A', value: keys })
    for (const [name, value] of more) writeEntry(writer, name, value)
    this.writeProperties(bytes, extraAt + extraSize, words[e + 4] as number)
    writeU32(writer.bytes, sizeAt, writer.at - sizeAt - 4)
    this.propsSize = writer.at - this.exchangeAndKeySize
    this.bytes = writer.bytes
  }

  /** Writes the properties of the message as a table, and the headers in it byte for byte. */
  private writeProperties(bytes: Buffer, at: number, size: number): void {
    const { scan, writer } = this
    writer.shortstr('properties')
    writer.u8(FieldTag.table)
    const sizeAt = writer.reserve(4)
    const properties = decodeProperties(bytes, at, size)
    for (const [name, key] of propertyNames) {
      const value = properties[key]
      if (value !== undefined) writeEntry(writer, name, fieldFor(value))
    }
    scan.scan(bytes, at, size)
    if (scan.headersAt >= 0) {
      this.writeHeaders(bytes.subarray(scan.headersAt, scan.headersAt + scan.headersSize))
    }
    writeU32(writer.bytes, sizeAt, writer.at - sizeAt - 4)
  }

  /**
   * Writes the header table of the message, whose bytes these are. It is left out if it would be nested
   * too deep here.
   */
  private writeHeaders(table: Uint8Array): void {
    const { writer } = this
    const from = writer.at
    writer.shortstr('headers')
    const valueAt = writer.at
    writer.u8(FieldTag.table)
    writer.raw(table)
    try {
      skipValue(viewOf(writer.bytes), valueAt, writer.at, 0, headersDepth)
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      writer.at = from
    }
  }
}

function writeEntry(writer: Writer, name: string, value: FieldValue): void {
  writer.shortstr(name)
  writeValue(writer, value)
}

/** Like RabbitMQ, with 32 bits for integers that fit. */
function fieldFor(value: string | number | bigint): FieldValue {
  if (typeof value === 'string') return textField(value)
  return value <= 0x7fff_ffff
    ? { type: 'I', value: Number(value) }
    : { type: 'l', value: BigInt.asIntN(64, BigInt(value)) }
}

const keySizeMax = 255
const encoder = new TextEncoder()
/** The headers of the message are in the table `properties`, which is in the headers of the copy. */
const headersDepth = 2

/** All properties but the headers, by the names that the copy has for them. */
const propertyNames: readonly (readonly [string, Exclude<keyof BasicProperties, 'headers'>])[] = [
  ['content_type', 'contentType'],
  ['content_encoding', 'contentEncoding'],
  ['delivery_mode', 'deliveryMode'],
  ['priority', 'priority'],
  ['correlation_id', 'correlationId'],
  ['reply_to', 'replyTo'],
  ['expiration', 'expiration'],
  ['message_id', 'messageId'],
  ['timestamp', 'timestamp'],
  ['type', 'type'],
  ['user_id', 'userId'],
  ['app_id', 'appId'],
  ['cluster_id', 'clusterId'],
]
