// Messages that are well formed, but have extreme values under the names that the broker reads. A fuzzer that changes
// bytes hardly finds these, since several sizes have to fit each other.

import { toTable } from '../../shared/amqp10/fields.ts'
import type { AmqpMap, AmqpValue } from '../../shared/amqp10/value.ts'
import { binary, list, map, NULL, symbol, ulong, utf8 } from '../../shared/amqp10/value.ts'
import { encodeProperties } from '../../shared/message/properties.ts'
import { dataMessage, section } from '../support/amqp10-peer.ts'

const recordNames = ['x-death', 'x-opt-deaths', 'x-received-from', 'x-shovelled']
const names =
  `x-a x-basic-a x-basic-type x-delay x-delivery-count x-acquired-count x-first-death-queue
  x-last-death-reason x-message-id x-correlation-id x-reply-to-topic x-exchange x-routing-key x-stream-offset
  x-stream-filter-value x-deduplication-header`.split(/\s+/)
const innerNames =
  `count time first-time last-time ttl original-expiration reason exchange routing-keys
  visit-count cluster-name`.split(/\s+/)

/** This stands for bytes that are not UTF-8, and take three times the room when they are decoded. */
const notText = '~'.repeat(100)

function withBadText(bytes: Uint8Array): Buffer {
  const text = Buffer.from(bytes).toString('latin1')
  return Buffer.from(text.replaceAll(notText, '\xff'.repeat(notText.length)), 'latin1')
}

const nested = (depth: number): AmqpValue => (depth === 0 ? NULL : list([nested(depth - 1)]))

const extremes: readonly AmqpValue[] = [
  ...(['long', 'timestamp'] as const).flatMap((type) =>
    [-1000, 2n ** 63n - 1n, -(2n ** 63n)].map((value) => ({ type, value })),
  ),
  ulong(2n ** 64n - 1n),
  { type: 'double', value: Number.NaN },
  ...['', '9'.repeat(400), notText].flatMap((text) => [utf8(text), map([[symbol(text), NULL]])]),
  binary(Buffer.alloc(300, 0xff)),
  nested(14),
  nested(24),
]

const under = (keys: readonly string[], value: AmqpValue): AmqpMap =>
  keys.map((key) => [symbol(key), value])

/** `hop` names a federation link, whose visits are counted. */
export function extremeAnnotations(hop: Readonly<Record<string, string>>): AmqpMap[] {
  const known = Object.entries(hop).map(([key, text]) => [symbol(key), utf8(text)] as const)
  return extremes.flatMap((value) => {
    const record = map([...known, ...under(innerNames, value)])
    const other = map([[symbol('a'), value]])
    return [
      under([...names, ...recordNames], value),
      under(recordNames, list([record, other])),
      under(['x-opt-deaths'], { type: 'array', element: 0xd1, value: [record] }),
    ]
  })
}

/** As annotations, as application properties that hide harmless annotations, and as the standard properties. */
export function asAmqp10(entries: AmqpMap): Buffer[] {
  const harmless = map(entries.map(([key]) => [key, ulong(1)]))
  const properties = map(entries.map(([key, value]) => [utf8(String(key.value)), value]))
  const value = entries[0]?.[1] ?? NULL
  // Earlier builds wrote the header into streams with 32-bit sizes.
  const oldHeader = Buffer.from('005370d0000000050000000141', 'hex')
  return [
    [section(0x72, map(entries))],
    [oldHeader, section(0x72, map(entries))],
    [section(0x72, harmless), section(0x74, properties)],
    [section(0x73, list([value, NULL, ...Array(11).fill(value)]))],
  ].map((head) => withBadText(Buffer.concat([...head, dataMessage('')])))
}

export function asAmqp091(entries: AmqpMap): Buffer {
  const texts = { contentType: notText, messageId: notText, correlationId: notText, type: notText }
  return withBadText(
    encodeProperties({ ...texts, timestamp: 2n ** 64n - 1n, headers: toTable(entries) }),
  )
}

/** A message with descriptors within each other, some whose sizes lie, and one that grows a thousand times as a table. */
export const crafted: readonly Buffer[] = [
  '005372c11202a30161c00c010040004000400040004040 005374c10502a1016140 005375a000',
  '005375a000 005375707fffffff',
  '005374c10902a10161e00301c000 005375a000',
  '005374c10902a10161e00301e000 005375a000',
  `005374d10000052400000002a10161d00000051800000082${'f0000000050000040044'.repeat(130)} 005375a000`,
].map((hex) => Buffer.from(hex.replaceAll(' ', ''), 'hex'))
