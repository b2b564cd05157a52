// What MQTT 5 clients are told of messages that others have published.

import { expect, test } from 'vitest'
import { translateProperties } from '../../../../gateways/mqtt/mapping/property-mapping.ts'
import type { BasicProperties } from '../../../../shared/message/properties.ts'
import { encodeProperties } from '../../../../shared/message/properties.ts'

/** All messages come in the same memory, as they may from the bus. */
const memory = new Uint8Array(256 * 1024)

/** Properties by their number in the standard; user properties as `name=value`. */
function read(properties: BasicProperties): Record<number, string> {
  const basic = encodeProperties(properties)
  memory.set(basic, 1)
  const bytes = Buffer.from(translateProperties(memory, 1, basic.length))
  const found: Record<number, string> = {}
  let at = 0
  const text = (): string => {
    const from = at + 2
    at = from + bytes.readUInt16BE(at)
    return bytes.toString('latin1', from, at)
  }
  while (at < bytes.length) {
    const id = bytes[at++] as number
    found[id] = id === 0x26 ? [found[id], `${text()}=${text()}`].filter(Boolean).join(' ') : text()
  }
  return found
}

const [contentType, responseTopic, correlationData, userProperty] = [0x03, 0x08, 0x09, 0x26]

test.each<[string, BasicProperties, Record<number, string>]>([
  ['a content type', { contentType: 'text/plain' }, { [contentType]: 'text/plain' }],
  [
    'a body that is sections of AMQP 1.0',
    { contentType: 'text/plain', type: 'amqp-1.0' },
    { [contentType]: 'message/vnd.rabbitmq.amqp' },
  ],
  [
    'a topic to answer to',
    { replyTo: '/exchanges/amq.topic/a%20b.c' },
    { [responseTopic]: 'a b/c' },
  ],
  ['texts that MQTT forbids', { contentType: 'a\0', replyTo: '/exchanges/amq.topic/a%00' }, {}],
  ['a queue to answer to', { replyTo: 'answers' }, {}],
  ['a correlation id', { correlationId: 'c' }, { [correlationData]: 'c' }],
  [
    'one that 0-9-1 cannot hold',
    { headers: [['x-correlation-id', { type: 'x', value: Uint8Array.of(255, 1) }]] },
    { [correlationData]: '\xff\x01' },
  ],
  [
    'both, which only a client of 0-9-1 can say',
    { correlationId: 'c', headers: [['x-correlation-id', { type: 'S', value: 'other' }]] },
    { [correlationData]: 'c' },
  ],
  [
    'headers',
    {
      headers: [
        ['text', { type: 'S', value: 'v' }],
        ['truth', { type: 't', value: true }],
        ['number', { type: 'l', value: -5 }],
        ['nothing', { type: 'V', value: null }],
        ['bytes', { type: 'x', value: Uint8Array.of(1) }],
        ['list', { type: 'A', value: [] }],
      ],
    },
    { [userProperty]: 'text=v truth=true number=-5 nothing=' },
  ],
])('%s', (_what, properties, expected) => {
  expect(read(properties)).toEqual(expected)
})

test('a message does not get the properties of the one that was in its place before', () => {
  for (const type of ['text/a', 'text/a', 'text/b'])
    expect(read({ contentType: type })).toEqual({ [contentType]: type })
})
