// What clients of the stream protocol send.

import { gzipSync } from 'node:zlib'
import { Key, OffsetType, responseBit } from '../../../gateways/stream/codec/commands.ts'
import { plain, text, u8, u16, u32 } from '../../support/stream-peer.ts'
import type { Dialect } from '../input.ts'
import { password, user } from '../input.ts'
import { streamVariants } from '../variants.ts'
import { fullMessage } from './amqp10.ts'

const join = (...parts: Buffer[]): Buffer => Buffer.concat(parts)
const sized = (bytes: Buffer): Buffer => join(u32(bytes.length), bytes)
const u64 = (value: number): Buffer => join(u32(0), u32(value))
const texts = (...all: string[]): Buffer => join(u32(all.length), ...all.map(text))
const pairs = (all: Readonly<Record<string, string>>): Buffer =>
  join(u32(Object.keys(all).length), Buffer.concat(Object.entries(all).flat().map(text)))
const command = (key: number, ...fields: Buffer[]): Buffer =>
  sized(join(u16(key), u16(1), ...fields))
const request = (key: number, ...fields: Buffer[]): Buffer => command(key, u32(1), ...fields)

export const subscribe = (
  properties: Readonly<Record<string, string>>,
  id = 1,
  chunks = 5,
): Buffer =>
  request(
    Key.subscribe,
    u8(id),
    text('s'),
    u16(OffsetType.offset),
    u64(0),
    u16(chunks),
    pairs(properties),
  )
export const credit = (id: number, chunks: number): Buffer =>
  command(Key.credit, u8(id), u16(chunks))
export const storeOffset = (name: string): Buffer =>
  command(Key.storeOffset, text(name), text('s'), u64(1))
export const metadata = (streams: readonly string[]): Buffer =>
  request(Key.metadata, u32(streams.length), Buffer.concat(streams.map(text)))
export const publisher: Buffer = request(Key.declarePublisher, u8(1), text('p'), text('s'))
const entry = sized(join(Buffer.of(0, 0x53, 0x75, 0xa0, 1, 0x61)))
const publish = (id: number, bytes: Buffer): Buffer =>
  command(Key.publish, u8(1), u32(1), u64(id), bytes)
export const batch = (
  id: number,
  codec: number,
  packed: Buffer,
  size: number = entry.length,
  count = 1,
): Buffer => publish(id, join(u8(0x80 | (codec << 4)), u16(count), u32(size), sized(packed)))

export const stream: Dialect = {
  service: 'stream',
  login: [
    request(Key.peerProperties, pairs({ connection_name: 'n' })),
    request(Key.saslHandshake),
    request(Key.saslAuthenticate, plain(user, password)),
    command(Key.tune, u32(1_048_576), u32(60)),
    request(Key.open, text('/')),
  ],
  repair: (frame) => sized(frame.subarray(4)),
  variants: streamVariants,
  consume: [subscribe({})],
  publish: [
    publisher,
    publish(1, sized(fullMessage)),
    batch(2, 0, entry),
    batch(3, 1, gzipSync(entry)),
    // Snappy and LZ4 frames, each with one block of literals.
    batch(4, 2, join(Buffer.from('ff060000734e6150705900100000000000000a24', 'hex'), entry)),
    batch(5, 3, join(Buffer.from('04224d186040820b000000a0', 'hex'), entry, u32(0))),
  ],
  conversations: {
    filters: [
      request(Key.exchangeCommandVersions, u32(1), u16(Key.deliver), u16(1), u16(2)),
      publisher,
      sized(join(u16(Key.publish), u16(2), u8(1), u32(1), u64(1), text('f'), entry)),
      subscribe({ 'filter.0': 'f', 'match-unfiltered': 'true' }),
      credit(1, 1),
      request(Key.resolveOffsetSpec, text('s'), u16(OffsetType.timestamp), u64(1), pairs({})),
      request(Key.queryPublisherSequence, text('p'), text('s')),
      request(Key.deletePublisher, u8(1)),
      request(Key.unsubscribe, u8(1)),
    ],
    offsets: [
      subscribe({ 'single-active-consumer': 'true', name: 'n' }),
      request(Key.consumerUpdate | responseBit, u16(1), u16(OffsetType.first)),
      storeOffset('n'),
      request(Key.queryOffset, text('n'), text('s')),
      request(Key.streamStats, text('s')),
      request(Key.delete, text('s')),
    ],
    declarations: [
      request(
        Key.create,
        text('a'),
        pairs({
          'max-age': '1s',
          'max-length-bytes': '999',
          'stream-max-segment-size-bytes': '99',
        }),
      ),
      metadata(['a', 'q']),
      request(Key.createSuperStream, text('u'), texts('u-0', 'u-1'), texts('0', '1'), pairs({})),
      request(Key.route, text('0'), text('u')),
      request(Key.partitions, text('u')),
      request(Key.deleteSuperStream, text('u')),
    ],
    closing: [
      command(Key.heartbeat),
      request(Key.saslAuthenticate, plain(user, password)),
      request(Key.close, u16(1), text('bye')),
    ],
  },
}
