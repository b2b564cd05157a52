// What is in a stream and how far its consumers have come, by the HTTP API and the command line.

import { once } from 'node:events'
import type { ConfirmChannel } from 'amqplib'
import { expect, it, onTestFinished } from 'vitest'
import { addAccount, adminOf } from '../../support/api-accounts.ts'
import { consume, send } from '../../support/clients.ts'
import { MqttClients } from '../../support/mqtt-clients.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import { connectRhea, discardRhea } from '../../support/rhea-client.ts'
import { runWarren } from '../../support/run-warren.ts'
import { StompClient } from '../../support/stomp-client.ts'
import { connectAsGuest, streams } from '../../support/stream-library.ts'
import { eventually } from '../../support/wait.ts'

type Item = Record<string, unknown>

const offsetsIn = ({ items }: { items: Item[] }) => items.map(({ offset }) => offset)

describeBrokers(
  'streams in the HTTP API',
  (use) => {
    /** A stream with the messages m0, m1 and so on. */
    const filled = async (count: number, args = {}) => {
      const channel = await use().confirmChannel()
      const name = use().name('stream')
      await channel.assertQueue(name, { arguments: { 'x-queue-type': 'stream', ...args } })
      const path = `/queues/%2F/${name}`
      const api = adminOf(use())
      const get = async (rest: string) => (await api.get(`${path}/${rest}`)).body
      const reach = (end: number) =>
        eventually('all is committed', async () => (await get('offsets')).last_offset === end - 1)
      send(channel, name, ...Array.from({ length: count }, (_, i) => `m${i}`))
      if (count > 0) await reach(count)
      return { api, channel, get, name, path, reach }
    }

    /** Reads `count` messages under a name, acknowledges them and leaves. Returns their bodies. */
    const readAs = async (stream: string, name: string, count: number, from = 'first') => {
      const channel = await use().channel()
      await channel.prefetch(count)
      const args = { 'x-stream-offset': from, 'x-stream-consumer-name': name }
      const inbox = await consume(channel, stream, { arguments: args, consumerTag: 't' })
      const bodies = await inbox.bodies(count)
      await channel.cancel('t')
      channel.ackAll()
      await channel.close()
      return bodies
    }

    const streamClient = async () => {
      const client = await connectAsGuest(use().broker.portOf('stream'))
      onTestFinished(() => client.close())
      return client
    }

    it('are read from an offset, from the end or from a time, and in pages', async () => {
      const { api, channel, get, name, path, reach } = await filled(5)
      const first = await get('peek?count=2')
      expect(first).toMatchObject({ next: 2, first_offset: 0, last_offset: 4 })
      expect(first.items[1]).toMatchObject({ offset: 1, payload: 'm1', routing_key: name })
      const rest = await get('peek?from=2&truncate=1')
      expect([offsetsIn(rest), rest.next, rest.items[0].payload]).toEqual([
        [2, 3, 4],
        undefined,
        'm',
      ])
      expect(offsetsIn(await get('peek?from=-2'))).toEqual([3, 4])
      expect((await get('peek?from=99')).items).toEqual([])

      const before = rest.items[2].arrived_at
      await eventually('time has passed', () => Date.now() > before + 2)
      send(channel, name, 'late')
      await reach(6)
      const [late] = (await get('peek?from=5')).items
      expect(late.arrived_at).toBeGreaterThan(before)
      for (const time of [late.arrived_at, new Date(late.arrived_at).toISOString()])
        expect(offsetsIn(await get(`peek?since=${time}`))).toEqual([5])
      expect((await get('peek?since=2999-01-01T00:00:00Z')).items).toEqual([])
      for (const wrong of ['since=2026-01-31T12:00', 'since=yesterday', 'count=-1', 'unacked=true'])
        expect((await api.get(`${path}/peek?${wrong}`)).status, wrong).toBe(400)

      expect(await get('tail?from=4')).toMatchObject({
        items: [{ sequence: 4 }, { sequence: 5, payload: 'late' }],
        next: 6,
      })
    })

    it('show the messages of every protocol, and those in batches', async () => {
      const { channel, get, name, reach } = await filled(1)
      const { broker } = use()
      const stomp = await StompClient.login(broker.portOf('stomp'))
      onTestFinished(() => stomp.destroy())
      await stomp.done('SEND', { destination: `/amq/queue/${name}`, colour: 'red' }, 'stomp')
      await reach(2)
      await channel.bindQueue(name, 'amq.topic', name)
      const mqtt = new MqttClients(broker)
      onTestFinished(() => mqtt.tidy())
      await (await mqtt.connect()).client.publishAsync(name, 'mqtt', { qos: 1 })
      const rhea = connectRhea(broker)
      onTestFinished(() => discardRhea(rhea))
      const sender = rhea.open_sender(`/queues/${name}`)
      await once(sender, 'sendable')
      sender.send({ message_id: 'id-10', body: 'amqp10' })
      await reach(4)
      const publisher = await (await streamClient()).declarePublisher({ stream: name })
      const batch = (stem: string) => [1, 2].map((i) => ({ content: Buffer.from(`${stem} ${i}`) }))
      await publisher.sendSubEntries(batch('plain'))
      await publisher.sendSubEntries(batch('zipped'), 1)
      await reach(8)
      const { items } = await get('peek')
      expect(items).toMatchObject([
        { payload: 'm0' },
        { payload: 'stomp', properties: { headers: { colour: 'red' } } },
        { payload: 'mqtt', exchange: 'amq.topic' },
        { properties: { message_id: 'id-10' } },
        ...['plain 1', 'plain 2', 'zipped 1', 'zipped 2'].map((payload) => ({ payload })),
      ])
      expect((await get('peek?from=7')).items).toMatchObject([{ offset: 7, payload: 'zipped 2' }])
      for (const [text, offsets] of Object.entries({ ZIPPED: [6, 7], red: [1], 'id-10': [3] }))
        expect(offsetsIn(await get(`peek?search=${text}`))).toEqual(offsets)
    })

    it('are searched in bounded steps, beyond what is shown of a body', async () => {
      const { channel, get, name, reach } = await filled(9000)
      send(channel, name, `${'x'.repeat(2_000_000)} m8999`)
      await reach(9001)
      const steps = [await get('peek?search=m8999')]
      while (steps.at(-1).next !== undefined)
        steps.push(await get(`peek?search=m8999&from=${steps.at(-1).next}`))
      expect(steps.length).toBeGreaterThan(2)
      expect(steps.flatMap(offsetsIn)).toEqual([8999, 9000])
      expect(steps.reduce((sum, { scanned }) => sum + scanned, 0)).toBe(9001)
    })

    it('tell their size and their offsets, as retention changes them', async () => {
      const limits = { 'x-stream-max-segment-size-bytes': 10_000, 'x-max-length-bytes': 30_000 }
      const { channel, get, name, reach } = await filled(0, limits)
      const nothing = { first_offset: null, last_offset: null }
      expect(await get('offsets')).toMatchObject({ ...nothing, messages: 0, bytes: 0 })
      expect(await get('peek')).toMatchObject({ ...nothing, items: [] })
      for (let i = 1; i <= 10; i++) {
        send(channel, name, 'x'.repeat(9000))
        await reach(i)
      }
      const { bytes, first_offset: first, messages } = await get('offsets')
      expect([first > 0, messages]).toEqual([true, 10 - first])
      expect(Math.floor(bytes / 9000)).toBe(messages)
      expect(offsetsIn(await get('peek?from=0&count=1'))).toEqual([first])
    })

    it('tell the offset and the lag of each consumer, connected or not', async () => {
      const { channel, get, name, reach } = await filled(10)
      await readAs(name, 'gone', 4)
      const reader: ConfirmChannel = await use().confirmChannel()
      await reader.prefetch(3)
      const slow = { 'x-stream-offset': 'first' }
      await (await consume(reader, name, { arguments: slow, consumerTag: 'slow' })).bodies(3)
      const single = { 'x-stream-consumer-name': 'one', 'x-single-active-consumer': true }
      await consume(reader, name, { arguments: single, consumerTag: 'active' })
      await consume(reader, name, { arguments: single, consumerTag: 'spare' })
      const options = {
        stream: name,
        offset: streams.Offset.first(),
        consumerRef: 'native',
        singleActive: true,
      }
      let received = 0
      await (await streamClient()).declareConsumer(options, () => void received++)
      send(channel, name, 'more')
      await reach(11)
      await eventually('all is received', () => received === 11)
      const found = await eventually('all have read', async () => {
        const body = await get('offsets')
        return body.consumers.some((each: Item) => each['lag'] === 1) ? undefined : body
      })
      const byTag = Object.groupBy(found.consumers as Item[], (each) => `${each['consumer_tag']}`)
      expect(byTag).toMatchObject({
        slow: [{ next_offset: 3, lag: 8, messages_unacknowledged: 3, name: null, user: 'guest' }],
        active: [{ next_offset: 11, lag: 0, name: 'one' }],
        spare: [{ next_offset: null, lag: null }],
        'stream.subid-0': [{ next_offset: 11, lag: 0, name: 'native' }],
      })
      expect(found.stored_offsets).toEqual([
        { name: 'gone', offset: 3, next_offset: 4, lag: 7, in_use: false },
        { name: 'one', offset: null, next_offset: 10, lag: 1, in_use: true },
      ])
      expect(await get('offsets?limit=1')).toMatchObject({
        consumer_count: 4,
        consumers: [{ consumer_tag: 'slow' }],
        stored_offset_count: 2,
        stored_offsets: [{ name: 'gone' }],
      })
      expect((await get('offsets?name=on')).stored_offset_count).toBe(2)
      expect((await get('offsets?name=go')).stored_offset_count).toBe(1)
    })

    it('let an offset be reset, back to 0 too, unless something has changed', async () => {
      const { api, channel, get, name, path } = await filled(10)
      await readAs(name, 'billing', 6)
      const { stream_id } = await get('offsets')
      const reset = (expected: number, next_offset: number, more = {}) =>
        api.post(`${path}/reset-offset`, {
          name: 'billing',
          expected,
          next_offset,
          stream_id,
          ...more,
        })
      expect((await reset(6, 2)).status).toBe(204)
      expect(await readAs(name, 'billing', 1)).toEqual(['m2'])
      expect(await reset(2, 8)).toMatchObject({
        status: 412,
        body: { reason: expect.stringContaining('would go on at offset 3 by now') },
      })
      expect((await reset(3, 11)).status).toBe(400)
      expect((await reset(3, -1)).status).toBe(400)
      expect((await reset(3, 1, { name: 'biling' })).status).toBe(412)
      expect((await reset(3, 1, { stream_id: stream_id + 1 })).status).toBe(412)
      expect((await reset(3, 1, { expected: undefined })).status).toBe(400)
      expect((await reset(3, 0)).status).toBe(204)
      expect(await readAs(name, 'billing', 1, 'next')).toEqual(['m0'])

      const inUse = { status: 412, body: { reason: expect.stringContaining('is connected') } }
      await channel.prefetch(1)
      const named = { arguments: { 'x-stream-consumer-name': 'billing' }, consumerTag: 't' }
      await (await consume(channel, name, named)).bodies(1)
      expect(await reset(1, 5)).toMatchObject(inUse)
      // Its acknowledgement could still come, and would move the offset.
      await channel.cancel('t')
      expect(await reset(1, 5)).toMatchObject(inUse)
      await channel.close()
      const client = await streamClient()
      const options = { stream: name, offset: streams.Offset.next(), consumerRef: 'billing' }
      const consumer = await client.declareConsumer(options, () => {})
      await consumer.storeOffset(0n)
      await consumer.queryOffset()
      expect(await reset(1, 5)).toMatchObject(inUse)
      await client.closeConsumer(consumer.extendedId)
      await eventually('it is reset', async () => (await reset(1, 5)).status === 204)
      const asker = await streamClient()
      expect(await asker.queryOffset({ stream: name, reference: 'billing' })).toBe(4n)
    })

    it('show nothing to a user who may not read them, and are told from queues', async () => {
      const { api, channel, path } = await filled(1)
      const user = await addAccount(use(), 'management', '/')
      await api.put(`/permissions/%2F/${user.name}`, { configure: '.*', write: '.*', read: '' })
      for (const rest of ['peek', 'tail', 'offsets'])
        expect((await user.api.get(`${path}/${rest}`)).status).toBe(401)
      const body = { name: 'a', expected: 0, next_offset: 0 }
      expect((await user.api.post(`${path}/reset-offset`, body)).status).toBe(401)
      const { queue } = await channel.assertQueue(use().name('q'))
      for (const rest of ['offsets', 'peek?since=0'])
        expect((await api.get(`/queues/%2F/${queue}/${rest}`)).status).toBe(400)
    })

    it('are read and reset by the command line', async () => {
      const { name } = await filled(5)
      await readAs(name, 'billing', 4)
      const env = { WARREN_CLI_PORT: String(use().broker.portOf('http')) }
      const run = (...args: string[]) => runWarren(args, { env })
      const read = async (...args: string[]) => JSON.parse((await run(...args, '--json')).out)
      expect(await read('peek', name, '--since', '1h', '--search', 'M3')).toMatchObject([
        { offset: 3, payload: 'm3' },
      ])
      expect(await read('peek', name, '4')).toMatchObject([{ payload: 'm4' }])
      expect((await run('tail', name, '--count', '5')).out).toMatch(/m0\n.*m1\n.*m2\n.*m3\n.*m4\n/)
      expect(await read('stream_size', name)).toMatchObject([{ messages: 5, last_offset: 4 }])
      expect((await run('reset_stream_offset', name, 'billing', '1', '--expect', '3')).code).toBe(
        65,
      )
      expect((await run('reset_stream_offset', name, 'billing', '1')).out).toContain(
        'goes on at offset 1 instead of 4',
      )
      expect(await read('list_stream_offsets', name)).toMatchObject([{ name: 'billing', lag: 4 }])
    })
  },
  { listen: ['http', 'stream', 'stomp', 'mqtt'], profiles: CORE_PROFILES, warrenOnly: true },
)
