// A part of a stream is copied to a queue or an exchange, by the HTTP API and the command line.

import { once } from 'node:events'
import { expect, it, onTestFinished } from 'vitest'
import { addAccount, adminOf } from '../../support/api-accounts.ts'
import { consume, drain, send } from '../../support/clients.ts'
import { MqttClients } from '../../support/mqtt-clients.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import { connectRhea, discardRhea } from '../../support/rhea-client.ts'
import { runWarren } from '../../support/run-warren.ts'
import { StompClient } from '../../support/stomp-client.ts'
import { connectAsGuest } from '../../support/stream-library.ts'
import { eventually } from '../../support/wait.ts'

const bodies = (from: number, end: number) =>
  Array.from({ length: end - from }, (_, i) => `m${from + i}`)

describeBrokers(
  'the replay of a stream',
  (use) => {
    /** A stream with the messages m0, m1 and so on. */
    const filled = async (count: number, args = {}) => {
      const channel = await use().confirmChannel()
      const queue = async (more = {}) =>
        (await channel.assertQueue(use().name('q'), { arguments: more })).queue
      const name = await queue({ 'x-queue-type': 'stream', ...args })
      const path = `/queues/%2F/${name}`
      const api = adminOf(use())
      const get = async (rest: string) => (await api.get(`${path}/${rest}`)).body
      const reach = (end: number) =>
        eventually('all is committed', async () => (await get('offsets')).last_offset === end - 1)
      const start = (body: object) => api.post(`${path}/replay`, body)
      const outcome = () =>
        eventually('the job is over', async () => {
          const job = await get('replay')
          return job.running ? undefined : job
        })
      const replay = async (body: object) => {
        expect(await start(body)).toMatchObject({ status: 200 })
        return outcome()
      }
      send(channel, name, ...bodies(0, count))
      if (count > 0) await reach(count)
      return { api, channel, get, name, outcome, path, queue, reach, replay, start }
    }

    it('copies the offsets that are named, in order, to every type of queue', async () => {
      const { channel, get, queue, replay } = await filled(5000)
      for (const type of ['classic', 'quorum', 'stream']) {
        const destination = await queue({ 'x-queue-type': type })
        expect(await replay({ destination, from: 10, to: '4009' })).toEqual({
          action: 'replay',
          running: false,
          stopped: false,
          moved: 4000,
          skipped: 0,
          left: 0,
          next: 4010,
        })
        const reader = await use().channel()
        await reader.prefetch(5000)
        const args = type === 'stream' ? { 'x-stream-offset': 'first' } : {}
        const inbox = await consume(reader, destination, { arguments: args })
        expect(await inbox.bodies(4000)).toEqual(bodies(10, 4010))
        const offset = inbox.messages[0]?.properties.headers?.['x-stream-offset']
        expect(offset).toBe(type === 'stream' ? 0 : 10)
      }
      const destination = await queue()
      await replay({ destination, from: 4998 })
      await replay({ destination, to: 0 })
      expect(await drain(channel, destination)).toEqual(['m4998', 'm4999', 'm0'])
      expect((await get('offsets')).messages).toBe(5000)
    })

    it('copies what was stored between two times', async () => {
      const { channel, get, name, queue, reach, replay } = await filled(1)
      const times: string[] = []
      for (let offset = 0; offset < 3; offset++) {
        const [{ arrived_at: time }] = (await get(`peek?from=${offset}`)).items
        times.push(new Date(time).toISOString())
        await eventually('time has passed', () => Date.now() > time + 2)
        send(channel, name, `m${offset + 1}`)
        await reach(offset + 2)
      }
      const destination = await queue()
      const between = async (from?: unknown, to?: unknown) => {
        expect(await replay({ destination, from, to })).toMatchObject({ left: 0, skipped: 0 })
        return drain(channel, destination)
      }
      expect(await between(times[1], times[2])).toEqual(['m1', 'm2'])
      expect(await between(1, times[1])).toEqual(['m1'])
      expect(await between('1960-01-01T00:00Z', '2999-01-01T00:00+01:00')).toEqual(bodies(0, 4))
      expect(await between('2999-01-01T00:00Z')).toEqual([])
      expect(await between(undefined, '2020-01-01T00:00Z')).toEqual([])
    })

    it('gives the messages of every protocol, batches and large ones as a consumer gets them', async () => {
      const { channel, name, queue, reach, replay } = await filled(0)
      const { broker } = use()
      const large = Buffer.alloc(3_000_000, 'abcdefg')
      channel.sendToQueue(name, large, { priority: 3, messageId: 'a', headers: { n: 1.5 } })
      await reach(1)
      const stomp = await StompClient.login(broker.portOf('stomp'))
      onTestFinished(() => stomp.destroy())
      await stomp.done('SEND', { destination: `/amq/queue/${name}`, colour: 'red' }, 'stomp')
      await channel.bindQueue(name, 'amq.topic', name)
      const mqtt = new MqttClients(broker)
      onTestFinished(() => mqtt.tidy())
      await (await mqtt.connect()).client.publishAsync(name, 'mqtt', { qos: 1 })
      const rhea = connectRhea(broker)
      onTestFinished(() => discardRhea(rhea))
      const sender = rhea.open_sender(`/queues/${name}`)
      await once(sender, 'sendable')
      sender.send({ message_id: 'id-10', subject: 's', body: 'amqp10' })
      const client = await connectAsGuest(broker.portOf('stream'))
      onTestFinished(() => client.close())
      const publisher = await client.declarePublisher({ stream: name })
      await reach(4)
      const batch = (stem: string) => [1, 2].map((i) => ({ content: Buffer.from(`${stem} ${i}`) }))
      await publisher.sendSubEntries(batch('plain'))
      await publisher.sendSubEntries(batch('zipped'), 1)
      await reach(8)
      const read = async (from: string, args = {}) => {
        const reader = await use().channel()
        await reader.prefetch(8)
        const inbox = await consume(reader, from, { arguments: args })
        await inbox.bodies(8)
        return inbox.messages.map(({ content, fields: { exchange, routingKey }, properties }) => ({
          address: [exchange, routingKey],
          body: content.toString('base64'),
          properties,
        }))
      }
      const consumed = await read(name, { 'x-stream-offset': 'first' })
      const [destination, routed] = [await queue(), await queue()]
      await replay({ destination })
      expect(await read(destination)).toEqual(consumed)
      await channel.bindQueue(routed, 'amq.direct', routed)
      await replay({ exchange: 'amq.direct', routing_key: routed })
      const address = ['amq.direct', routed]
      expect(await read(routed)).toEqual(consumed.map((each) => ({ ...each, address })))
      const part = await queue()
      await replay({ destination: part, from: 5, to: 6 })
      expect(await drain(channel, part)).toEqual(['plain 2', 'zipped 1'])
    })

    it('routes by the own keys of messages, never back into the stream, and filters', async () => {
      const { channel, get, name, queue, reach, replay } = await filled(0)
      const exchange = use().name('events')
      await channel.assertExchange(exchange, 'topic')
      await channel.bindQueue(name, exchange, '#')
      for (const [i, key] of ['eu', 'us', 'eu', 'asia', 'none'].entries()) {
        const headers = key === 'none' ? {} : { 'x-stream-filter-value': key }
        channel.publish(exchange, key, Buffer.from(`m${i}`), { headers })
      }
      await reach(5)
      await channel.unbindQueue(name, exchange, '#')
      for (const key of ['eu', 'us']) await channel.bindQueue(name, exchange, key)
      const destination = await queue()
      await channel.bindQueue(destination, exchange, 'eu')
      expect(await replay({ exchange })).toMatchObject({
        moved: 2,
        left: 0,
        skipped_because: [
          { code: 'own_stream', count: 1 },
          { code: 'unroutable', count: 2 },
        ],
      })
      expect(await drain(channel, destination)).toEqual(['m0', 'm2'])
      expect((await get('offsets')).messages).toBe(5)
      await replay({ destination, filter: ['us', 'asia', 'e'] })
      await replay({ destination, search: 'M4' })
      await replay({ destination, filter: 'eu', search: 'm2' })
      expect(await drain(channel, destination)).toEqual(['m1', 'm3', 'm4', 'm2'])
    })

    it('ends at a full queue, and goes on from there without a gap or a repetition', async () => {
      const { channel, name, queue, reach, replay } = await filled(0)
      // A small message would fit where the large one before it does not.
      const all = ['a', 'b', 'c'.repeat(9), 'd', 'e'.repeat(10), 'f']
      send(channel, name, ...all)
      await reach(all.length)
      // With several shards, some of these are on that of the stream and some are not.
      for (let i = 0; i < 6; i++) {
        const destination = await queue({
          'x-max-length-bytes': 10,
          'x-overflow': 'reject-publish',
        })
        const ended = { stopped: false, ended_because: { code: 'refused' } }
        expect(await replay({ destination })).toMatchObject({
          ...ended,
          moved: 2,
          next: 2,
          left: 4,
        })
        expect(await drain(channel, destination)).toEqual(all.slice(0, 2))
        expect(await replay({ destination, from: 2 })).toMatchObject({ ...ended, next: 4 })
        expect(await drain(channel, destination)).toEqual(all.slice(2, 4))
        expect(await replay({ destination, from: 4 })).toMatchObject({ ...ended, next: 5 })
      }
    })

    it('keeps to its rate, is stopped, and ends when its destination or stream is deleted', async () => {
      const { api, channel, get, name, outcome, path, queue, replay, start } = await filled(2000)
      const destination = await queue()
      const began = Date.now()
      await replay({ destination, to: 9, rate: 50 })
      expect(Date.now() - began).toBeGreaterThan(150)
      await channel.purgeQueue(destination)
      await start({ destination, rate: 5 })
      expect((await start({ destination })).body.reason).toMatch(/being replayed already/)
      await eventually('one has arrived', async () => (await get('replay')).moved > 0)
      await api.delete(`${path}/replay`)
      const { moved, ...stopped } = await outcome()
      expect(stopped).toMatchObject({ stopped: true, next: moved, left: 2000 - moved })
      expect(await drain(channel, destination)).toEqual(bodies(0, moved))

      const exchange = use().name('x')
      await channel.assertExchange(exchange, 'fanout')
      await channel.bindQueue(destination, exchange, '')
      const deleted = { ended_because: { code: 'destination_deleted' } }
      await start({ exchange, rate: 1 })
      await channel.deleteExchange(exchange)
      expect(await outcome()).toMatchObject(deleted)
      await start({ destination, rate: 1 })
      await channel.deleteQueue(destination)
      // A queue that is just being deleted refuses messages.
      expect((await outcome()).ended_because.code).toMatch(/destination_deleted|refused/)

      await start({ destination: await queue(), rate: 1 })
      await channel.deleteQueue(name)
      expect((await api.get(`${path}/replay`)).status).toBe(404)
    })

    it('refuses what makes no sense, and says why', async () => {
      const { api, channel, name, queue, start } = await filled(3)
      const destination = await queue()
      const internal = use().name('x')
      await channel.assertExchange(internal, 'fanout', { internal: true })
      const refusals: [object, number, RegExp][] = [
        [{ from: 2, to: 1 }, 400, /from \(2\) comes after to \(1\)/],
        [{ from: '2026-01-02T00:00Z', to: '2026-01-01T00:00Z' }, 400, /comes after/],
        [{ from: 3 }, 400, /from is 3, but the stream has the offsets 0 to 2/],
        [{ to: Date.now() }, 400, /to is \d+, but the stream has/],
        ...[-1, 1.5, null, [1], '', 'yesterday', '2026-01-31T12:00'].map(
          (from): [object, number, RegExp] => [{ from }, 400, /an offset, or a time with its zone/],
        ),
        [{ rate: 0 }, 400, /positive/],
        [{ search: '' }, 400, /empty/],
        [{ filter: [] }, 400, /one or more/],
        [{ count: 1 }, 400, /no field count/],
        [{ routing_key: 'k' }, 400, /only be given with exchange/],
        [{ exchange: 'amq.topic' }, 400, /either/],
        [{ destination: undefined }, 400, /either/],
        [{ destination: name }, 400, /into itself/],
        [{ destination: 'missing' }, 404, /no queue 'missing'/],
        [{ destination: undefined, exchange: 'missing' }, 404, /no exchange 'missing'/],
        [{ destination: undefined, exchange: internal }, 401, /internal/],
      ]
      for (const [body, status, reason] of refusals) {
        expect(await start({ destination, ...body }), JSON.stringify(body)).toMatchObject({
          status,
          body: { reason: expect.stringMatching(reason) },
        })
      }
      const { body } = await api.post(`/queues/%2F/${destination}/replay`, { destination: name })
      expect(body.reason).toMatch(/is not a stream/)
      expect(await drain(channel, destination)).toEqual([])
    })

    it('needs the permission to read the stream and to publish each message', async () => {
      const { api, outcome, path, queue } = await filled(1)
      const destination = await queue()
      const user = await addAccount(use(), 'management', '/')
      const statusOf = async (read: string, write: string, body: object) => {
        await api.put(`/permissions/%2F/${user.name}`, { configure: '', write, read })
        const { status } = await user.api.post(`${path}/replay`, body)
        await outcome()
        return status
      }
      expect(await statusOf('', '.*', { destination })).toBe(401)
      expect((await user.api.delete(`${path}/replay`)).status).toBe(401)
      expect(await statusOf('.*', '^amq.topic$', { destination })).toBe(401)
      expect(await statusOf('.*', '^amq.default$', { destination })).toBe(200)
      const exchange = 'amq.topic'
      for (const name of [exchange, 'missing'])
        expect(await statusOf('.*', '^amq.default$', { exchange: name })).toBe(401)
      expect(await statusOf('.*', '^amq.topic$', { exchange })).toBe(200)
      await api.put(`/topic-permissions/%2F/${user.name}`, { exchange, write: '^own', read: '' })
      expect(await statusOf('.*', '.*', { exchange })).toBe(401)
      expect(await statusOf('.*', '.*', { exchange, routing_key: 'other' })).toBe(401)
      expect(await statusOf('.*', '.*', { exchange, routing_key: 'own.1' })).toBe(200)
    })

    it('is run by the command line, which says how to go on', async () => {
      const { channel, name, queue } = await filled(5)
      const env = { WARREN_CLI_PORT: String(use().broker.portOf('http')) }
      const replay = (...args: string[]) => runWarren(['replay', name, ...args], { env })
      const destination = await queue({ 'x-max-length': 3, 'x-overflow': 'reject-publish' })
      const full = await replay(destination, '--from', '1h')
      expect(full.code).toBe(75)
      expect(full.out).toMatch(/is full.*: 3 messages replayed\n.* --from 3 --to 4\n/)
      await channel.purgeQueue(destination)
      const route = ['--exchange', 'amq.default', '--routing-key', destination]
      expect(await replay(...route, '--from', '3', '--to', '4')).toMatchObject({
        code: 0,
        out: '2 messages replayed\n',
      })
      expect(await drain(channel, destination)).toEqual(['m3', 'm4'])
      expect((await replay()).code).toBe(64)
    })
  },
  { listen: ['http', 'stream', 'stomp', 'mqtt'], profiles: CORE_PROFILES, warrenOnly: true },
)
