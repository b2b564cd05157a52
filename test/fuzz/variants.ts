// Variants of a frame in which one field has an extreme value, while all length fields are right. Random
// changes of bytes hardly ever make those.

import type { Packet } from 'mqtt-packet'
import { generate, parser } from 'mqtt-packet'
import type { AmqpValue } from '../../shared/amqp10/value.ts'
import {
  binary,
  bool,
  list,
  map,
  NULL,
  symbol,
  uint,
  ulong,
  utf8,
} from '../../shared/amqp10/value.ts'
import { ValueReader } from '../../shared/amqp10/value-reader.ts'
import { encodeValue } from '../../shared/amqp10/value-writer.ts'
import {
  decodeHeader,
  decodeMethod,
  encodeHeader,
  encodeMethod,
  FrameType,
  TypedValue,
} from '../support/amqp-wire.ts'
import { text } from '../support/stream-peer.ts'

/** Tildes become bytes that are not UTF-8. Each of those grows to three bytes if it is decoded and encoded. */
const texts = [
  '',
  '__proto__',
  '%',
  '../\0\n',
  // Names of queues and exchanges lose their line breaks. The last two are escapes of STOMP.
  '\n',
  'q\r\n',
  '\\n',
  'q\\n',
  '-1',
  '9'.repeat(20),
  '~~',
  '~'.repeat(200),
  'é'.repeat(127),
  'é'.repeat(200),
  'a'.repeat(255),
  '.#'.repeat(127),
  '~'.repeat(32_000),
  '/.'.repeat(16_000),
  'a'.repeat(65_535),
]
const numbers = [0, -1, 255, 65_535, 2 ** 31 - 1, 2 ** 32 - 1]
const longs = [2n ** 63n - 1n, -(2n ** 63n), 2n ** 53n - 1n]

/** Frames with one byte, or a run of bytes, at an extreme, and frames that end early. */
export function* byteVariants(frame: Buffer): Generator<Buffer> {
  for (let at = 0; at < frame.length; at++) {
    yield frame.subarray(0, at)
    for (const hex of ['00', '7f', 'ff', 'ffffffffffffffff']) {
      const copy = Buffer.from(frame)
      copy.write(hex, at, 'hex')
      if (!copy.equals(frame)) yield copy
    }
  }
}

export function amqp091Variants(frame: Buffer): Iterable<Buffer> {
  const typed = [new TypedValue('d', Number.NaN), new TypedValue('T', 2n ** 64n - 1n)]
  const values = [...texts, ...numbers, ...longs, ...typed, null, true, [], {}]
  const [channel, payload] = [frame.readUInt16BE(1), frame.subarray(7, -1)]
  if (frame[0] === FrameType.header) {
    const { bodySize, properties } = decodeHeader(payload)
    return encoded(
      replaced(properties, () => values),
      (each) => encodeHeader(channel, bodySize, each),
    )
  }
  if (frame[0] !== FrameType.method) return []
  const { name, fields } = decodeMethod(payload)
  return encoded(
    replaced(fields, () => values),
    (each) => encodeMethod(channel, name, each),
  )
}

const amqp10Values: readonly AmqpValue[] = [
  ...texts.flatMap((each) => [utf8(each), symbol(each)]),
  ...longs.flatMap((value) => [
    { type: 'long', value } as const,
    { type: 'timestamp', value } as const,
  ]),
  ...[
    NULL,
    bool(true),
    uint(0),
    uint(2 ** 32 - 1),
    ulong(2n ** 64n - 1n),
    list([]),
    map([[NULL, NULL]]),
  ],
  binary(Buffer.alloc(70_000, 0xff)),
  { type: 'double', value: Number.NaN },
  { type: 'char', value: 2 ** 32 - 1 },
  { type: 'decimal128', value: Buffer.alloc(16, 0xff) },
]

export function amqp10Variants(frame: Buffer): Iterable<Buffer> {
  const reader = new ValueReader(frame, 8)
  const values: AmqpValue[] = []
  try {
    while (!reader.done()) values.push(reader.read())
  } catch {
    // The frame has only a part of a message.
    return []
  }
  const trees = replaced(values, (old, key) =>
    key !== 'descriptor' && 'type' in Object(old) ? amqp10Values : [],
  )
  return encoded(trees, (each) => Buffer.concat([frame.subarray(0, 8), ...each.map(encodeValue)]))
}

export function mqttVariants(frame: Buffer, protocolVersion: number): Iterable<Buffer> {
  let packet: Packet | undefined
  parser({ protocolVersion })
    .on('packet', (parsed) => {
      packet = parsed
    })
    .on('error', () => {})
    .parse(frame)
  const trees = replaced(packet, (old) => {
    if (Buffer.isBuffer(old)) return texts.map((each) => Buffer.from(each))
    if (typeof old === 'boolean') return [!old]
    return typeof old === 'number' ? numbers : typeof old === 'string' ? texts : []
  })
  return encoded(trees, (each) => generate(each as Packet, { protocolVersion }))
}

export function stompVariants(frame: Buffer): Iterable<Buffer> {
  const parts = frame.toString().split(/([\n:/=,\0])/)
  return encoded(
    replaced(parts, (old) => (/\w/.test(String(old)) ? texts : [])),
    (each) => Buffer.from(each.join('')),
  )
}

/** The fields have no types on the wire, so texts are recognized by their length and their letters. */
export function* streamVariants(frame: Buffer): Generator<Buffer> {
  for (let at = 8; at + 2 < frame.length; at++) {
    const end = at + 2 + frame.readUInt16BE(at)
    if (end > frame.length || !/^[ -~]+$/.test(frame.toString('latin1', at + 2, end))) continue
    yield* encoded(texts, (each) =>
      Buffer.concat([frame.subarray(0, at), text(each), frame.subarray(end)]),
    )
  }
}

/** Copies of a tree, each with one node replaced by one of the values that `valuesFor` gives for it. */
function* replaced<T>(
  tree: T,
  valuesFor: (old: unknown, key: string) => readonly unknown[],
): Generator<T> {
  if (typeof tree !== 'object' || tree === null || tree instanceof Uint8Array) return
  for (const [key, old] of Object.entries(tree)) {
    for (const value of [...valuesFor(old, key), ...replaced(old, valuesFor)]) {
      yield Object.assign(Array.isArray(tree) ? [] : {}, tree, { [key]: value })
    }
  }
}

function* encoded<T>(trees: Iterable<T>, encode: (tree: T) => Buffer): Generator<Buffer> {
  for (const tree of trees) {
    let bytes: string
    try {
      bytes = encode(tree).toString('latin1')
    } catch {
      // The field cannot have that value.
      continue
    }
    yield Buffer.from(bytes.replaceAll('~~', '\xff\xff'), 'latin1')
  }
}
