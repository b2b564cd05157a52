// What a connection keeps must not lie in a block of Buffer's pool, which it would hold in memory as a whole.

import { expect, test } from 'vitest'
import { SessionRows } from '../../../../gateways/mqtt/session/session-rows.ts'
import { willOf } from '../../../../gateways/mqtt/session/will.ts'

test('a will has memory of its own', () => {
  const will = { topic: 'status', payload: Buffer.from('off') }
  const payloadIsText = Buffer.from([0x01, 1])
  const kept = willOf({
    packet: { cmd: 'connect', clientId: 'lamp', will },
    version: 5,
    willProperties: payloadIsText,
  })
  expect(kept).toMatchObject({ payload: will.payload, properties: payloadIsText })
  expect(kept).toHaveProperty('payload.buffer.byteLength', 3)
  expect(kept).toHaveProperty('properties.buffer.byteLength', 2)
})

test('the key of a session has memory of its own', () => {
  const keys: Buffer[] = []
  const store = { get: (_: unknown, key: Buffer) => keys.push(key) }
  new SessionRows(store as never, 1, 'lamp').load(() => {})
  expect(keys.map((key) => [key.toString(), key.buffer.byteLength])).toEqual([['1\0lamp', 7]])
})
