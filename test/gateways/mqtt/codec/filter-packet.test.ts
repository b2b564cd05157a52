import * as fc from 'fast-check'
import type { Packet } from 'mqtt-packet'
import { generate } from 'mqtt-packet'
import { expect, test } from 'vitest'
import { PacketDecoder } from '../../../../gateways/mqtt/codec/decoder.ts'
import type { FilterPacket } from '../../../../gateways/mqtt/codec/filter-packet.ts'
import { parsePacket } from '../../../../gateways/mqtt/codec/packets.ts'

function read(packet: Packet): object {
  const bytes = generate(packet, { protocolVersion: 5 })
  const decoder = new PacketDecoder(bytes.length)
  decoder.version = 5
  decoder.push(bytes)
  decoder.next()
  const { filters, ...rest } = parsePacket(decoder) as FilterPacket
  // The next read from a socket overwrites the chunk.
  bytes.fill(0)
  return { ...rest, filters: [...filters] }
}

const filter = fc.record({
  name: fc.string({ unit: 'grapheme' }),
  qos: fc.constantFrom(0, 1, 2),
  noLocal: fc.boolean(),
  retainAsPublished: fc.boolean(),
  retainHandling: fc.nat(2),
})

test('filters are read as mqtt-packet has written them', async () => {
  const id = fc.integer({ min: 1, max: 65_535 })
  await fc.assert(
    fc.property(
      fc.array(filter, { minLength: 1 }),
      id,
      id,
      (filters, messageId, subscriptionId) => {
        const subscriptions = filters.map((each) => ({
          topic: each.name,
          qos: each.qos,
          nl: each.noLocal,
          rap: each.retainAsPublished,
          rh: each.retainHandling,
        }))
        const properties = { subscriptionIdentifier: subscriptionId, userProperties: { a: 'b' } }
        expect(read({ cmd: 'subscribe', messageId, subscriptions, properties })).toEqual({
          cmd: 'subscribe',
          messageId,
          subscriptionId,
          filters,
        })
        const unsubscriptions = filters.map(({ name }) => name)
        expect(read({ cmd: 'unsubscribe', messageId, unsubscriptions })).toMatchObject({
          cmd: 'unsubscribe',
          messageId,
          filters: unsubscriptions.map((name) => ({ name })),
        })
      },
    ),
  )
})

test('the name of a user property may be only as long as V8 hashes it', () => {
  const withName = (length: number) => ({
    properties: { userProperties: { ['a'.repeat(length)]: 'v' } },
  })
  expect(
    read({ cmd: 'unsubscribe', messageId: 1, unsubscriptions: ['a'], ...withName(16_383) }),
  ).toMatchObject({ messageId: 1 })
  expect(() => read({ cmd: 'disconnect', reasonCode: 0, ...withName(16_384) })).toThrow(
    'longer than 16383 bytes',
  )
})
