// Readers of the stream protocol with a filter.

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

    it('find a new chunk behind one whose filter lay across the end of a read', async () => {
      const channel = await use().confirmChannel()
      const peer = await StreamPeer.login(use().broker.portOf('stream'))
      // A read takes 64 KiB and a filter has 16 bytes, so one of these sizes puts the second filter there.
      for (let id = 0; id < 12; id++) {
        const stream = use().name(`edge${id}`)
        const publish = (fruit: string, size = fruit.length): Promise<void> => {
          const headers = { 'x-stream-filter-value': fruit }
          channel.sendToQueue(stream, Buffer.alloc(size, fruit), { headers })
          return channel.waitForConfirms()
        }
        await channel.assertQueue(stream, { arguments: { 'x-queue-type': 'stream' } })
        await publish('apple', 65_200 + 15 * id)
        await publish('apple')
        const filter = [u32(1), text('filter.0'), text('pear')]
        await peer.call(
          Command.subscribe,
          u8(id),
          text(stream),
          u16(OffsetType.first),
          u16(2),
          ...filter,
        )
        await publish('pear')
        expect((await peer.next(Command.deliver)).body.toString()).toMatch(/pear$/)
      }
      peer.end()
    })
  },
  { listen: ['stream'] },
)
