// Any message, by AMQP 1.0 or 0-9-1: what is converted in place is what a plain reading of its values
// says, and a stream gives the same message as a queue.

import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { EntryToSections } from '../../../shared/amqp10/entry-to-sections.ts'
import { fromAmqp10 } from '../../../shared/amqp10/fields.ts'
import { SectionsToEntry } from '../../../shared/amqp10/sections-to-entry.ts'
import { StoredFormReader, StoredFormWriter } from '../../../shared/amqp10/stored-form.ts'
import type { AmqpMap, AmqpValue } from '../../../shared/amqp10/value.ts'
import { binary, bool, list, map, NULL, symbol, uint, utf8 } from '../../../shared/amqp10/value.ts'
import type { BasicProperties } from '../../../shared/message/properties.ts'
import { decodeProperties, encodeProperties } from '../../../shared/message/properties.ts'
import type { FieldEntry, FieldValue } from '../../../shared/message/value.ts'
import { dataMessage, decodeSections, section } from '../../support/amqp10-peer.ts'
import { bodySource } from '../../support/body-source.ts'

/** Everything in front of a body, as entries have it. */
interface Entry {
  readonly exchangeAndKey: Buffer
  readonly extra: Buffer
  readonly props: Buffer
  readonly body: Buffer
}

const exchangeAndKey = Buffer.from('\x01x\x02rk', 'latin1')

function fromClient(message: Buffer): Entry {
  const converter = new SectionsToEntry()
  converter.convert(message, 0, message.length)
  converter.findBody(message)
  const { extra, props, body, bodyAt, bodySize } = converter
  return {
    exchangeAndKey,
    extra: Buffer.from(extra.bytes.slice(0, extra.at)),
    props: Buffer.from(props.bytes.slice(0, props.at)),
    body: Buffer.from(body.slice(bodyAt, bodyAt + bodySize)),
  }
}

/** The entry that a stream gives when `entry` was published to it. */
function throughStream({ exchangeAndKey: keys, extra, props, body }: Entry): Entry {
  const writer = new StoredFormWriter()
  const whole = Buffer.concat([keys, extra, props, body])
  writer.prepare(whole, 0, keys.length, extra.length, props.length, body.length, 0)
  const stored = Buffer.alloc(writer.size(body.length))
  writer.write(stored, 0, bodySource(body), body.length)
  const reader = new StoredFormReader('')
  reader.prepare(stored, 0, stored.length)
  reader.setOffset(7)
  const extraAt = reader.exchangeAndKeySize
  const propsAt = extraAt + reader.extraSize
  const bytes = Buffer.from(reader.bytes)
  return {
    exchangeAndKey: bytes.subarray(0, extraAt),
    extra: bytes.subarray(extraAt, propsAt),
    props: bytes.subarray(propsAt, propsAt + reader.propsSize),
    body: Buffer.from(reader.body.slice(reader.bodyAt, reader.bodyAt + reader.bodySize)),
  }
}

/** What clients of 1.0 are given but for the offset; annotations in any order. */
function sectionsOf({ exchangeAndKey: keys, extra, props, body }: Entry): unknown {
  const converter = new EntryToSections()
  const head = Buffer.concat([keys, extra, props])
  converter.convertHead(head, 0, keys.length, extra.length, props.length, 0)
  const written = converter.head.bytes.slice(0, converter.head.at)
  const sections = decodeSections(written)
  const annotations = sections.get(0x72)
  const entries = annotations?.type === 'map' ? annotations.value : []
  const named = new Map(entries.map(([key, value]) => [String(key.value), value]))
  named.delete('x-stream-offset')
  return {
    header: sections.get(0x70),
    annotations: named,
    properties: sections.get(0x73),
    application: sections.get(0x74),
    layout: converter.layout,
    body: body.toString('hex'),
  }
}

function propertiesOf({ props }: Entry): BasicProperties {
  return decodeProperties(props, 0, props.length)
}

// ---- messages

const text = fc.oneof(fc.string({ maxLength: 12 }), fc.constantFrom('', 'grün', 'x'.repeat(300)))
const bytes = fc.uint8Array({ maxLength: 20 })
const name = fc.oneof(
  fc.constantFrom('a', 'b', 'x-a', 'x-b', 'x-', 'x-delivery-count', 'x-message-id', 'x-death'),
  fc.string({ minLength: 1, maxLength: 6 }),
)
const integers = {
  ubyte: fc.nat(255),
  ushort: fc.nat(65_535),
  uint: fc.nat(4_294_967_295),
  byte: fc.integer({ min: -128, max: 127 }),
  short: fc.integer({ min: -32_768, max: 32_767 }),
  int: fc.integer(),
  char: fc.nat(0x10ffff),
}
const long = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }).map(exact)
const { value: anyValue } = fc.letrec<{ value: AmqpValue; entries: AmqpMap }>((tie) => ({
  value: fc.oneof(
    { depthSize: 'small', withCrossShrink: true },
    fc.oneof(
      fc.constant(NULL),
      fc.boolean().map(bool),
      text.map(utf8),
      fc.stringMatching(/^[a-z:]{0,9}$/).map(symbol),
      bytes.map(binary),
      ...Object.entries(integers).map(([type, values]) =>
        values.map((value) => ({ type, value }) as AmqpValue),
      ),
      long.map((value): AmqpValue => ({ type: 'long', value })),
      fc
        .bigInt({ min: 0n, max: 2n ** 64n - 1n })
        .map((value): AmqpValue => ({ type: 'ulong', value: exact(value) })),
      long.map((value): AmqpValue => ({ type: 'timestamp', value })),
      fc.double({ noNaN: true }).map((value): AmqpValue => ({ type: 'double', value })),
      fc.uint8Array({ minLength: 16, maxLength: 16 }).map((value) => ({ type: 'uuid', value })),
      fc.uint8Array({ minLength: 4, maxLength: 4 }).map((value) => ({ type: 'decimal32', value })),
    ) as fc.Arbitrary<AmqpValue>,
    fc.array(tie('value'), { maxLength: 3 }).map(list),
    tie('entries').map(map),
  ),
  entries: fc.array(fc.tuple(name.map(utf8), tie('value')), { maxLength: 3 }),
}))

function exact(value: bigint): number | bigint {
  const isSafe =
    value >= BigInt(Number.MIN_SAFE_INTEGER) && value <= BigInt(Number.MAX_SAFE_INTEGER)
  return isSafe ? Number(value) : value
}

function unique(entries: AmqpMap): AmqpMap {
  return [...new Map(entries.map((entry) => [entry[0].value, entry])).values()]
}

const id = fc.oneof(text.map(utf8), bytes.map(binary), anyValue.filter(isId))

function isId({ type }: AmqpValue): boolean {
  return type === 'uuid' || type === 'ulong' || type === 'null'
}

const message10 = fc.record({
  header: fc.option(
    fc.tuple(fc.boolean().map(bool), fc.option(fc.nat(255)), fc.option(fc.nat(4_294_967_295))),
  ),
  annotations: fc.array(fc.tuple(name.map(symbol), anyValue), { maxLength: 4 }).map(unique),
  properties: fc.option(
    fc.tuple(id, bytes, text, text, text, id, text, text, fc.nat(), fc.nat(), text),
  ),
  application: fc.array(fc.tuple(name.map(utf8), anyValue), { maxLength: 4 }).map(unique),
  body: fc.oneof(
    bytes.map((each) => Buffer.from(dataMessage(each))),
    fc
      .array(bytes, { minLength: 2, maxLength: 3 })
      .map((all) => Buffer.concat(all.map(dataMessage))),
    anyValue.map((value) => Buffer.from(section(0x77, value))),
  ),
})
type Message10 = typeof message10 extends fc.Arbitrary<infer T> ? T : never

function encode({ header, annotations, properties, application, body }: Message10): Buffer {
  const parts: Uint8Array[] = []
  if (header !== null) {
    const [durable, priority, ttl] = header
    const fields: AmqpValue[] = [
      durable,
      priority === null ? NULL : { type: 'ubyte', value: priority },
      ttl === null ? NULL : uint(ttl),
    ]
    parts.push(section(0x70, list(fields)))
  }
  if (annotations.length > 0) parts.push(section(0x72, map(annotations)))
  if (properties !== null) parts.push(section(0x73, list(propertyValues(properties))))
  if (application.length > 0) parts.push(section(0x74, map(application)))
  return Buffer.concat([...parts, body])
}

function propertyValues(properties: NonNullable<Message10['properties']>): AmqpValue[] {
  const [messageId, userId, to, subject, replyTo, correlationId, type, encoding] = properties
  const [, , , , , , , , expiry, created, group] = properties
  return [
    ...[messageId, binary(userId), utf8(to), utf8(subject), utf8(replyTo), correlationId],
    ...[symbol(type), symbol(encoding)],
    { type: 'timestamp', value: expiry },
    { type: 'timestamp', value: created },
    utf8(group),
  ]
}

// ---- the plain reading

/** The 0-9-1 properties of a message, value by value. */
function plainProperties({
  header,
  annotations,
  properties,
  application,
  body,
}: Message10): unknown {
  const headers: FieldEntry[] = []
  const out: Record<string, unknown> = {}
  const [durable, priority, ttl] = header ?? []
  if (durable?.value === true) out['deliveryMode'] = 2
  if (typeof priority === 'number') out['priority'] = priority
  if (typeof ttl === 'number') out['expiration'] = String(ttl)
  for (const [key, value] of annotations) {
    const hidden = ['x-death', 'x-exchange', 'x-routing-key']
    const field = fromAmqp10(value)
    if (!String(key.value).startsWith('x-') || hidden.includes(String(key.value))) continue
    if (field !== undefined) headers.push([String(key.value), field])
  }
  if (properties !== null) {
    const [messageId, userId, , , replyTo, correlationId, type, encoding] = properties
    putId(out, headers, 'messageId', 'x-message-id', messageId)
    putId(out, headers, 'correlationId', 'x-correlation-id', correlationId)
    out['userId'] = shortstr(Buffer.from(userId).toString())
    out['replyTo'] = shortstr(replyTo)
    out['contentType'] = shortstr(type)
    out['contentEncoding'] = shortstr(encoding)
    out['timestamp'] = Math.floor(properties[9] / 1000)
    out['appId'] = shortstr(properties[10])
  }
  for (const [key, value] of application) {
    const field = fromAmqp10(value)
    if (field !== undefined) headers.push([String(key.value), field])
  }
  if (headers.length > 0) out['headers'] = headers
  if (body[2] !== 0x75) out['type'] = 'amqp-1.0'
  return Object.fromEntries(Object.entries(out).filter(([, value]) => value !== undefined))
}

function shortstr(value: string): string | undefined {
  return Buffer.byteLength(value) <= 255 ? value : undefined
}

function putId(
  out: Record<string, unknown>,
  headers: FieldEntry[],
  property: string,
  header: string,
  value: AmqpValue,
): void {
  if (value.type === 'ulong') out[property] = String(value.value)
  else if (value.type === 'binary') headers.push([header, { type: 'x', value: value.value }])
  else {
    const field = fromAmqp10(value) as FieldValue & { readonly value: string }
    if (value.type !== 'null' && shortstr(field.value) === undefined) headers.push([header, field])
    else if (value.type !== 'null') out[property] = field.value
  }
}

test('any message of 1.0 has the properties that a plain reading gives', async () => {
  const property = fc.property(message10, (message) => {
    expect(propertiesOf(fromClient(encode(message)))).toEqual(plainProperties(message))
  })
  await fc.assert(property, { numRuns: 300 })
})

test('any message of 1.0 is the same from a stream', async () => {
  const property = fc.property(message10, (message) => {
    const entry = fromClient(encode(message))
    const again = throughStream(entry)
    expect(sectionsOf(again)).toEqual(sectionsOf(entry))
    const { headers = [], ...others } = propertiesOf(again)
    const kept = headers.filter(([key]) => key !== 'x-stream-offset')
    const { headers: expected = [], ...before } = propertiesOf(entry)
    expect({ ...others, headers: kept }).toEqual({ deliveryMode: 1, ...before, headers: expected })
  })
  await fc.assert(property, { numRuns: 300 })
})

// ---- messages of 0-9-1

const { field: anyField } = fc.letrec<{ field: FieldValue; table: readonly FieldEntry[] }>(
  (tie) => ({
    field: fc.oneof(
      { depthSize: 'small', withCrossShrink: true },
      fc.oneof(
        text.map((value): FieldValue => ({ type: 'S', value })),
        bytes.map((value): FieldValue => ({ type: 'x', value })),
        fc.boolean().map((value): FieldValue => ({ type: 't', value })),
        fc.integer().map((value): FieldValue => ({ type: 'I', value })),
        long.map((value): FieldValue => ({ type: 'l', value })),
        fc.nat().map((value): FieldValue => ({ type: 'T', value })),
        fc.constant<FieldValue>({ type: 'V', value: null }),
      ),
      fc.array(tie('field'), { maxLength: 3 }).map((value): FieldValue => ({ type: 'A', value })),
      tie('table').map((value): FieldValue => ({ type: 'F', value })),
    ),
    table: fc.array(fc.tuple(name, tie('field')), { maxLength: 3 }),
  }),
)
const word = fc.string({ maxLength: 9 })
const properties091 = fc.record(
  {
    contentType: word,
    headers: fc
      .array(fc.tuple(name, anyField), { maxLength: 5 })
      .map((entries) => [...new Map(entries.map((entry) => [entry[0], entry])).values()]),
    deliveryMode: fc.constantFrom(1, 2),
    priority: fc.nat(255),
    correlationId: word,
    replyTo: word,
    expiration: fc.nat().map(String),
    messageId: fc.oneof(
      word,
      fc.uuid().map((value) => `urn:uuid:${value}`),
    ),
    timestamp: fc.nat(),
    type: word,
    userId: word,
    appId: word,
  },
  { requiredKeys: [] },
)

test('any message of 0-9-1 is the same to clients of 1.0 from a stream', async () => {
  const property = fc.property(properties091, bytes, (properties, body) => {
    const props = Buffer.from(encodeProperties(properties))
    const entry = { exchangeAndKey, extra: Buffer.alloc(0), props, body: Buffer.from(body) }
    expect(sectionsOf(throughStream(entry))).toEqual(sectionsOf(entry))
  })
  await fc.assert(property, { numRuns: 300 })
})
