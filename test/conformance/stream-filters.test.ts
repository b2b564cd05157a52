// Readers of the stream protocol whose filter passes over more chunks than one turn may.

import { expect, it } from 'vitest'
import { Key, OffsetType } from '../../gateways/stream/codec/commands.ts'
import { describeBrokers } from '../support/profiles.ts'
import { Command, StreamPeer, text, u8, u16, u32 } from '../support/stream-peer.ts'

describeBrokers(
  'filters of the stream protocol',
  (use) => {
    it('find the chunk behind many others, and the connection is read on', async () => {
      const channel = await use().confirmChannel()
      const stream = use().name('stream')
      await channel.assertQueue(stream, { arguments: { 'x-queue-type': 'stream' } })
      for (const fruit of [...new Array(30).fill('apple'), 'pear']) {
        channel.sendToQueue(stream, Buffer.from(fruit), {
          headers: { 'x-stream-filter-value': fruit },
        })
        await channel.waitForConfirms()
      }
      // With so many values, a turn passes over seven chunks.
      const pairs = Array.from({ length: 10_000 }, (_, i) => [text(`filter.${i}`), text('pear')])
      const filters = Buffer.concat([u32(pairs.length), ...pairs.flat()])
      const from = [text(stream), u16(OffsetType.first)]
      const peer = await StreamPeer.login(use().broker.portOf('stream'))
      const [{ rest }] = await Promise.all([
        peer.call(Key.resolveOffsetSpec, ...from, filters),
        peer.call(Command.subscribe, u8(1), ...from, u16(1), filters),
      ])
      expect(rest.readBigUInt64BE(2)).toBe(30n)
      expect((await peer.next(Command.deliver)).body.toString()).toMatch(/pear$/)
      peer.end()
    })
  },
  { listen: ['stream'] },
)
