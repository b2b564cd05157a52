// 0-9-1 messages as sections of AMQP 1.0, and back.

import { Buffer } from 'node:buffer'
import * as fc from 'fast-check'
import { describe, expect, test, vi } from 'vitest'
import { EntryToSections } from '../../../shared/amqp10/entry-to-sections.ts'
import { SectionsToEntry } from '../../../shared/amqp10/sections-to-entry.ts'
import { StoredFormReader, StoredFormWriter } from '../../../shared/amqp10/stored-form.ts'
import type { BasicProperties } from '../../../shared/message/properties.ts'
import { decodeProperties, encodeProperties } from '../../../shared/message/properties.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { bodySource } from '../../support/body-source.ts'

interface Read {
  readonly exchange: string
  readonly key: string
  readonly properties: BasicProperties
  readonly body: string
  readonly bytes: Buffer
}

const writer = new StoredFormWriter()
const reader = new StoredFormReader('the queue')

function encode(exchange: string, key: string, properties: BasicProperties, body: Buffer): Buffer {
  const exchangeAndKey = Buffer.concat([exchange, key].flatMap(shortstr))
  const props = encodeProperties(properties)
  const bytes = Buffer.concat([exchangeAndKey, props])
  writer.prepare(
    Buffer.concat([bytes, body]),
    0,
    exchangeAndKey.length,
    0,
    props.length,
    body.length,
    0,
  )
  const message = Buffer.alloc(writer.size(body.length))
  writer.write(message, 0, bodySource(body), body.length)
  return message
}

function shortstr(text: string): Buffer[] {
  const bytes = Buffer.from(text)
  return [Buffer.from([bytes.length]), bytes]
}

function decode(message: Buffer): Read {
  reader.prepare(message, 0, message.length)
  const bytes = Buffer.from(reader.bytes)
  const exchangeEnd = 1 + (bytes[0] ?? 0)
  const properties = decodeProperties(
    bytes,
    reader.exchangeAndKeySize + reader.extraSize,
    reader.propsSize,
  )
  const headers = (properties.headers ?? []).filter(([name]) => name !== 'x-stream-offset')
  const from = Buffer.from(reader.body)
  return {
    exchange: bytes.toString('utf8', 1, exchangeEnd),
    key: bytes.toString('utf8', exchangeEnd + 1, reader.exchangeAndKeySize),
    properties: { ...properties, headers },
    body: from.toString('utf8', reader.bodyAt, reader.bodyAt + reader.bodySize),
    bytes: from.subarray(reader.bodyAt, reader.bodyAt + reader.bodySize),
  }
}

describe('the stored form of a message', () => {
  test('keeps keys, properties, headers and body', () => {
    const headers: FieldTable = [
      ['text', { type: 'S', value: 'ü' }],
      ['bytes', { type: 'S', value: new Uint8Array([1, 255]) }],
      ['yes', { type: 't', value: true }],
      ['long', { type: 'l', value: -5 }],
      ['time', { type: 'T', value: 1_700_000_000 }],
      ['double', { type: 'd', value: 1.5 }],
      ['x-own', { type: 'A', value: [{ type: 'S', value: 'a' }] }],
    ]
    const properties: BasicProperties = {
      contentType: 'text/plain',
      contentEncoding: 'gzip',
      deliveryMode: 2,
      priority: 7,
      correlationId: 'c',
      replyTo: 'a/b ü',
      expiration: '60000',
      messageId: 'urn:uuid:00112233-4455-6677-8899-aabbccddeeff',
      timestamp: 1_700_000_000,
      type: 'kind',
      userId: 'guest',
      appId: 'app',
    }
    const message = encode('ex', 'key', { ...properties, headers }, Buffer.from('body'))
    const read = decode(message)
    expect(read).toMatchObject({ exchange: 'ex', key: 'key', body: 'body', properties })
    const sorted = [...(read.properties.headers ?? [])].sort(([a], [b]) => a.localeCompare(b))
    expect(sorted).toEqual([...headers].sort(([a], [b]) => a.localeCompare(b)))
  })

  test('is found again by what comes before the body, and only then', async () => {
    const property = fc.property(
      fc.array(
        fc.record({
          key: fc.constantFrom('a', 'b'),
          messageId: fc.constantFrom(undefined, 'one', 'two'),
          size: fc.constantFrom(0, 1, 255, 256, 70_000),
        }),
        { minLength: 1, maxLength: 12 },
      ),
      (messages) => {
        for (const { key, messageId, size } of messages) {
          const body = 'x'.repeat(size)
          const properties = messageId === undefined ? {} : { messageId }
          const read = decode(encode('', key, properties, Buffer.from(body)))
          expect(read.key).toBe(key)
          expect(read.properties.messageId).toBe(messageId)
          expect(read.body).toBe(body)
        }
      },
    )
    await fc.assert(property, { numRuns: 100 })
  })

  test('puts several data sections together, and leaves values encoded', () => {
    const data = (text: string): number[] => [
      0,
      0x53,
      0x75,
      0xa0,
      text.length,
      ...Buffer.from(text),
    ]
    expect(decode(Buffer.from([...data('one'), ...data('two')])).body).toBe('onetwo')
    const value = Buffer.from([0, 0x53, 0x77, 0xa1, 2, 0x68, 0x69])
    const read = decode(value)
    expect(read.properties.type).toBe('amqp-1.0')
    expect(read.bytes.equals(value)).toBe(true)
    expect(encode('', 'k', { type: 'amqp-1.0' }, value).subarray(-value.length)).toEqual(value)
  })

  test('keeps a body whose type promises sections that are not there', async () => {
    const value = Buffer.from([0, 0x53, 0x77, 0xa1, 2, 0x68, 0x69])
    const property = fc.property(fc.uint8Array({ maxLength: 20 }), (bytes) => {
      // The same head each time: what is remembered of it must not decide.
      for (const body of [value, Buffer.from(bytes), value]) {
        const read = decode(encode('', 'k', { type: 'amqp-1.0' }, body))
        expect(read.bytes.equals(body)).toBe(true)
        expect(read).toMatchObject({ key: 'k', properties: { type: 'amqp-1.0' } })
      }
    })
    await fc.assert(property, { numRuns: 200 })
  })

  test('takes sections in front of the body in any order', () => {
    const exchange = Buffer.from('a30a782d65786368616e6765a102 6578'.replaceAll(' ', ''), 'hex')
    const annotations = Buffer.concat([
      Buffer.from([0, 0x53, 0x72, 0xc1, exchange.length + 1, 2]),
      exchange,
    ])
    const properties = Buffer.from([0, 0x53, 0x73, 0xc0, 4, 1, 0xa1, 1, 0x6d])
    const body = Buffer.from([0, 0x53, 0x75, 0xa0, 1, 0x62])
    for (const parts of [
      [annotations, properties, body],
      [properties, annotations, body],
    ]) {
      expect(decode(Buffer.concat(parts))).toMatchObject({
        exchange: 'ex',
        key: 'the queue',
        properties: { messageId: 'm' },
        body: 'b',
      })
    }
    // Behind a body is no place for them: then it is none of 1.0.
    const message = Buffer.concat([body, properties])
    expect(decode(message).bytes.equals(message)).toBe(true)
  })

  test('never gives the bytes that lie behind a message', () => {
    const message = Buffer.from('005375a0000053757000000006', 'hex')
    reader.prepare(Buffer.concat([message, Buffer.from('secret')]), 0, message.length)
    expect(reader.body.subarray(reader.bodyAt, reader.bodyAt + reader.bodySize)).toEqual(message)
  })

  test('does not take properties for the native part of the message before, which had the same bytes', () => {
    const first = Buffer.from(
      '005372c11602a304782d6363c00d04a10400616161a100a100a100005375b000000000',
      'hex',
    )
    const converter = new SectionsToEntry()
    converter.convert(first, 0, first.length)
    const { extra, props } = converter
    const head = Buffer.concat([
      Buffer.alloc(2),
      extra.bytes.subarray(0, extra.at),
      props.bytes.subarray(0, props.at),
    ])
    writer.prepare(head, 0, 2, extra.at, props.at, -1, 0)
    writer.prepare(head, 0, 2, 0, extra.at + props.at, -1, 0)
    const stored = Buffer.alloc(writer.size(100), 'secret')
    writer.write(stored, 0, bodySource(Buffer.alloc(100)), 100)
    expect(stored.toString('latin1')).not.toContain('secret')
  })

  test('has the body and the reason if the properties cannot be converted', () => {
    const convertHead = vi
      .spyOn(EntryToSections.prototype, 'convertHead')
      .mockImplementationOnce(() => {
        throw new RangeError('a bug')
      })
    const [failed, next] = [1, 2].map(() =>
      decode(encode('x', 'k', { appId: 'a' }, Buffer.from('b'))),
    )
    convertHead.mockRestore()
    const headers = [['x-conversion-error', { value: 'RangeError: a bug' }]]
    expect(failed).toMatchObject({ key: 'k', body: 'b', properties: { headers } })
    expect(next?.properties.appId).toBe('a')
  })

  test('keeps a routing key that is not UTF-8', () => {
    const message = encode('', '~', {}, Buffer.of())
    message[message.indexOf('~')] = 0xff
    expect(decode(message).key).toBe('\ufffd')
  })

  test('takes any bytes for a body where there are no sections', async () => {
    const any = fc.property(fc.uint8Array({ minLength: 1, maxLength: 60 }), (bytes) => {
      decode(Buffer.from(bytes))
    })
    await fc.assert(any, { numRuns: 2000 })
    expect(decode(Buffer.from('plain'))).toMatchObject({ key: 'the queue', body: 'plain' })
  })
})
