// What a session of the stream protocol does with input that client libraries do not produce.

import { expect, test } from 'vitest'
import { Key } from '../../../../gateways/stream/codec/commands.ts'
import { text, u8, u16, u32 } from '../../../support/stream-peer.ts'
import { StreamRig } from './session-rig.ts'

test.each([
  ['255 bytes', Buffer.alloc(255, 'x'), ['streamStoreOffset', 'declarePublisher']],
  ['256 bytes in 128 characters', Buffer.alloc(256, 'é'), []],
  ['bytes that are not UTF-8', Buffer.of(0xff), []],
])('only names that can be stored reach the shard: %s', (_, name, ops) => {
  const rig = new StreamRig().login()
  rig.send(Key.storeOffset, u16(name.length), name, text('q'), u32(0), u32(7))
  rig.send(Key.declarePublisher, u32(4), u8(2), u16(name.length), name, text('q'))
  expect(rig.asked.map(({ op }) => op)).toEqual(ops)
})
