// Long requests, and those with long answers. The broker handles them in steps between those of other clients.

import { expect, it, onTestFinished } from 'vitest'
import type { AmqpValue } from '../../shared/amqp10/value.ts'
import { Amqp10Peer } from '../support/amqp10-peer.ts'
import { describeBrokers } from '../support/profiles.ts'
import { Command, StreamPeer, text, u8, u16, u32 } from '../support/stream-peer.ts'

const [ok, noStream, unknownFrame] = [1, 2, 13]
const fromFirst = 1

describeBrokers(
  'long requests',
  (use) => {
    async function streamPeer(): Promise<StreamPeer> {
      const peer = await StreamPeer.login(use().broker.portOf('stream'))
      onTestFinished(() => peer.end())
      return peer
    }

    it('the metadata of thousands of streams is whole, and comes before the next answer', async () => {
      const peer = await streamPeer()
      const stream = use().name('stream')
      await peer.call(Command.create, text(stream), u32(0))
      const names = Array.from({ length: 3000 }, (_, i) => (i % 700 === 0 ? stream : `ü${i}`))
      peer.send(Command.metadata, u32(1), u32(names.length), ...names.map((name) => text(name)))
      peer.send(Command.metadata, u32(2), u32(0))
      const { body } = await peer.next(Command.metadata | 0x8000)
      const entries = names.flatMap((name) =>
        name === stream
          ? [text(name), u16(ok), u16(0), u32(0)]
          : [text(name), u16(noStream), u16(0xffff), u32(0)],
      )
      const list = Buffer.concat([u32(names.length), ...entries])
      expect(body.readUInt32BE(0)).toBe(1)
      expect(body.subarray(-list.length).equals(list)).toBe(true)
      expect((await peer.next(Command.metadata | 0x8000)).body.readUInt32BE(0)).toBe(2)
    })

    it.each([300, 9000])('a request that has only %i of its names is malformed', async (count) => {
      const peer = await streamPeer()
      peer.send(Command.metadata, u32(1), u32(count + 1), ...Array(count).fill(text('a')))
      expect((await peer.next(Command.close)).body.readUInt16BE(4)).toBe(unknownFrame)
    })

    it('readers that subscribe with many filter values at one moment get the chunk of their last value', async () => {
      const channel = await use().confirmChannel()
      const stream = use().name('stream')
      await channel.assertQueue(stream, { arguments: { 'x-queue-type': 'stream' } })
      const peers = await Promise.all(Array.from({ length: 10 }, streamPeer))
      for (const id of peers.keys()) {
        const headers = { 'x-stream-filter-value': `für ${id}` }
        channel.sendToQueue(stream, Buffer.from(`message ${id}`), { headers })
        await channel.waitForConfirms()
      }
      const read = async (peer: StreamPeer, id: number): Promise<void> => {
        const values = [...Array(1200).fill('other'), `für ${id}`]
        const properties = values.flatMap((value, i) => [text(`filter.${i}`), text(value)])
        const start = [u8(id), text(stream), u16(fromFirst), u16(1), u32(values.length)]
        expect((await peer.call(Command.subscribe, ...start, ...properties)).code).toBe(ok)
        expect((await peer.next(Command.deliver)).body.toString()).toContain(`message ${id}`)
      }
      await Promise.all(peers.map(read))
    })

    it('AMQP 1.0 lists hundreds of bindings with one key, and deletes the last of them', async () => {
      const channel = await use().channel()
      const queue = use().name('queue')
      await channel.assertQueue(queue)
      const numbers = Array.from({ length: 200 }, (_, i) => i)
      for (const i of numbers) await channel.bindQueue(queue, 'amq.direct', queue, { i })
      const peer = await Amqp10Peer.open(use().broker)
      onTestFinished(() => peer.destroy())
      await peer.begin()
      await peer.manage()
      const list = async (): Promise<readonly AmqpValue[]> => {
        const path = `/bindings?src=amq.direct&dstq=${queue}&key=${queue}`
        const { body } = await peer.request('GET', path)
        return body.type === 'list' ? body.value : []
      }
      const numberOf = (binding: AmqpValue) => fieldOf(fieldOf(binding, 'arguments'), 'i')?.value
      const bindings = await list()
      expect(bindings.map(numberOf)).toEqual(numbers)
      const location = String(fieldOf(bindings.at(-1), 'location')?.value)
      expect((await peer.request('DELETE', location)).status).toBe('204')
      expect((await list()).map(numberOf)).toEqual(numbers.slice(0, -1))
    })
  },
  { listen: ['stream'] },
)

function fieldOf(map: AmqpValue | undefined, name: string): AmqpValue | undefined {
  return map?.type === 'map' ? map.value.find(([key]) => key.value === name)?.[1] : undefined
}
