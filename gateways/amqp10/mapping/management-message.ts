// Reads requests and writes responses of management. They are HTTP over AMQP: the request line is
// in the properties of the message.

import { unquote } from '../../../shared/amqp10/address-parts.ts'
import { Code } from '../../../shared/amqp10/constructors.ts'
import { writeSection } from '../../../shared/amqp10/properties-to-sections.ts'
import { Section } from '../../../shared/amqp10/sections.ts'
import type { AmqpValue } from '../../../shared/amqp10/value.ts'
import { list, NULL, stringMap, textOf, ulong, utf8 } from '../../../shared/amqp10/value.ts'
import { ValueReader } from '../../../shared/amqp10/value-reader.ts'
import { writeCompound, writeValue } from '../../../shared/amqp10/value-writer.ts'
import { DecodeError } from '../../../shared/bytes/decode-error.ts'
import { Writer } from '../../../shared/bytes/writer.ts'
import type { Gradual } from '../../../shared/gradual.ts'

export interface ManagementRequest {
  readonly messageId: AmqpValue
  /** The HTTP method, such as GET or PUT. */
  readonly method: string
  /** The parts of the path. They are still percent-encoded. */
  readonly path: readonly string[]
  readonly query: ReadonlyMap<string, string>
  /** The body, null if there is none. */
  readonly body: AmqpValue
}

export interface ManagementResponse {
  readonly status: number
  readonly body: AmqpValue | EncodedList
}

interface EncodedList {
  readonly count: number
  readonly elements: Uint8Array
}

/** These are a few dozen bindings. */
const bytesPerStep = 4096

/** The body for a list of any length. */
export function* encodeList<T>(
  items: readonly T[],
  toValue: (item: T) => AmqpValue,
): Gradual<ManagementResponse['body']> {
  if (items.length === 0) return list([])
  const writer = new Writer()
  let stepEnd = bytesPerStep
  for (const item of items) {
    writeValue(writer, toValue(item))
    if (writer.at < stepEnd) continue
    stepEnd = writer.at + bytesPerStep
    yield
  }
  return { count: items.length, elements: writer.bytes.subarray(0, writer.at) }
}

/** The response for a request that cannot be carried out, with a text for the client. */
export function failure(status: number, text: string): ManagementResponse {
  return { status, body: utf8(text) }
}

/**
 * Reads a request. Undefined if it lacks its message-id, target or method. Throws DecodeError if
 * the bytes are not a message. The sections may come in any order, since Proton writes a body that
 * is null before the properties.
 */
export function readRequest(bytes: Uint8Array): ManagementRequest | undefined {
  const values = new ValueReader(bytes)
  let properties: AmqpValue = NULL
  let body: AmqpValue = NULL
  while (!values.done()) {
    const section = values.read()
    if (section.type !== 'described') throw new DecodeError(0, 'not a section')
    const { descriptor, value } = section
    if (isSection(descriptor, Section.properties, 'amqp:properties:list')) properties = value
    else if (isSection(descriptor, Section.value, 'amqp:amqp-value:*')) body = value
  }
  if (properties.type !== 'list') return undefined
  const [messageId = NULL, , to, subject] = properties.value
  const target = textOf(to)
  const method = textOf(subject)
  if (target === undefined || method === undefined) return undefined
  const [path = '', query = ''] = target.split('?')
  return {
    messageId,
    method,
    path: path.split('/').slice(1),
    query: queryOf(query),
    body,
  }
}

function isSection(descriptor: AmqpValue, code: number, name: string): boolean {
  return descriptor.value === code || descriptor.value === name
}

/** Writes a response. */
export function encodeResponse(
  messageId: AmqpValue,
  { status, body }: ManagementResponse,
): Uint8Array {
  const writer = new Writer(256)
  const properties: AmqpValue[] = [NULL, NULL, NULL, utf8(String(status)), NULL, messageId]
  writeSection(writer, Section.properties, { type: 'list', value: properties })
  writeSection(writer, Section.applicationProperties, stringMap({ 'http:response': utf8('1.1') }))
  if ('type' in body) writeSection(writer, Section.value, body)
  else {
    writer.u8(Code.described)
    writeValue(writer, ulong(Section.value))
    writeCompound(writer, Code.list8, body.count, () => writer.raw(body.elements))
  }
  return writer.finish()
}

function queryOf(text: string): Map<string, string> {
  const query = new Map<string, string>()
  for (const part of text.split('&')) {
    const [name = '', value = ''] = part.split('=')
    const plain = unquote(value.replaceAll('+', ' '))
    if (name !== '' && plain !== undefined) query.set(name, plain)
  }
  return query
}
