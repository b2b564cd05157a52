// Channels and consumers, as the HTTP API shows them.

import type { Channel, ChannelModel } from 'amqplib'
import { expect, it } from 'vitest'
import { consume, getOne } from '../../support/clients.ts'
import { connectionName } from '../../support/connection-name.ts'
import { HttpApi } from '../../support/http-api.ts'
import { describeBrokers, itOnWarren } from '../../support/profiles.ts'
import { eventually } from '../../support/wait.ts'

function pathOf(connection: ChannelModel, number: number): string {
  return `/channels/${encodeURIComponent(`${connectionName(connection)} (${number})`)}`
}

/** Waits until the API shows these fields: other brokers collect them every few seconds. */
async function shows(api: HttpApi, path: string, fields: object): Promise<void> {
  let body: unknown
  const matches = async (): Promise<boolean> => {
    body = (await api.get(path)).body
    try {
      expect(body).toMatchObject(fields)
      return true
    } catch {
      return false
    }
  }
  await eventually(`${path} shows the fields`, matches).catch(() =>
    expect(body).toMatchObject(fields),
  )
}

describeBrokers(
  'channels in the HTTP API',
  (use) => {
    it('tell their settings and what waits on them', async () => {
      const api = new HttpApi(use().broker)
      const connection = await use().connect()
      const channel = await use().channel(connection)
      const queue = use().name('q')
      await channel.assertQueue(queue)
      await channel.prefetch(7)
      const inbox = await consume(channel, queue)
      for (let i = 0; i < 3; i++) channel.sendToQueue(queue, Buffer.from('x'))
      await inbox.bodies(3)
      await shows(api, pathOf(connection, 1), {
        name: `${connectionName(connection)} (1)`,
        number: 1,
        user: 'guest',
        vhost: '/',
        connection_details: { name: connectionName(connection), peer_host: '127.0.0.1' },
        prefetch_count: 7,
        consumer_count: 1,
        confirm: false,
        transactional: false,
        messages_unacknowledged: 3,
        messages_unconfirmed: 0,
        state: 'running',
        consumer_details: [{ consumer_tag: inbox.consumerTag, queue: { name: queue, vhost: '/' } }],
      })
      const path = `/connections/${encodeURIComponent(connectionName(connection))}/channels`
      await shows(api, path, [{ number: 1, messages_unacknowledged: 3 }])
    })

    it('count what is published, confirmed, delivered and acknowledged', async () => {
      const api = new HttpApi(use().broker)
      const connection = await use().connect()
      const channel = await use().confirmChannel(connection)
      const queue = use().name('q')
      await channel.assertQueue(queue)
      for (let i = 0; i < 10; i++) channel.sendToQueue(queue, Buffer.from('x'))
      channel.publish('', use().name('nowhere'), Buffer.from('x'), { mandatory: true })
      await channel.waitForConfirms()
      await getOne(channel, queue, { noAck: true })
      const kept = await getOne(channel, queue)
      const inbox = await consume(channel, queue)
      await inbox.bodies(8)
      const [first, second, third] = inbox.messages as [never, never, never]
      channel.ack(first)
      channel.nack(second, false, false)
      channel.nack(third, false, true)
      await inbox.bodies(9)
      if (kept !== undefined) channel.ack(kept)
      await shows(api, pathOf(connection, 1), {
        confirm: true,
        messages_unacknowledged: 6,
        message_stats: {
          publish: 11,
          confirm: 11,
          return_unroutable: 1,
          get: 1,
          get_no_ack: 1,
          deliver: 9,
          deliver_no_ack: 0,
          deliver_get: 11,
          redeliver: 1,
          ack: 2,
        },
      })
    })

    it('tell of an open transaction', async () => {
      const api = new HttpApi(use().broker)
      const raw = await use().raw()
      await raw.call(1, 'tx.select')
      const name = use().name('q')
      for (let i = 0; i < 3; i++) raw.publish(1, { routingKey: name })
      await eventually('three messages wait for the commit', async () => {
        const { body } = await api.get('/vhosts/%2F/channels')
        return body.some(
          (each: { readonly transactional: boolean; readonly messages_uncommitted: number }) =>
            each.transactional && each.messages_uncommitted === 3,
        )
      })
      await raw.call(1, 'tx.commit')
      await eventually('none waits any more', async () => {
        const { body } = await api.get('/channels')
        return body.some(
          (each: { readonly transactional: boolean; readonly messages_uncommitted: number }) =>
            each.transactional && each.messages_uncommitted === 0,
        )
      })
    })

    it('are gone when they are closed', async () => {
      const api = new HttpApi(use().broker)
      const connection = await use().connect()
      const channel = await use().channel(connection)
      await shows(api, pathOf(connection, 1), { number: 1 })
      await channel.close()
      await eventually(
        'it is gone',
        async () => (await api.get(pathOf(connection, 1))).status === 404,
      )
    })
  },
  { listen: ['http'] },
)

describeBrokers(
  'consumers in the HTTP API',
  (use) => {
    const consumersOf = async (queue: string): Promise<readonly object[]> => {
      const { body } = await new HttpApi(use().broker).get('/consumers/%2F')
      return body.filter((each: { readonly queue: { readonly name: string } }) => {
        return each.queue.name === queue
      })
    }

    it('tell what they consume, and how', async () => {
      const connection = await use().connect()
      const channel = await use().channel(connection)
      const queue = use().name('q')
      await channel.assertQueue(queue)
      await channel.prefetch(5)
      const options = { consumerTag: 'mine', exclusive: true, arguments: { 'x-priority': 3 } }
      await channel.consume(queue, () => undefined, options)
      const [found] = await eventually('the consumer is listed', async () => {
        const all = await consumersOf(queue)
        return all.length === 1 ? all : undefined
      })
      expect(found).toMatchObject({
        consumer_tag: 'mine',
        queue: { name: queue, vhost: '/' },
        ack_required: true,
        exclusive: true,
        prefetch_count: 5,
        active: true,
        activity_status: 'up',
        arguments: { 'x-priority': 3 },
        consumer_timeout: 1_800_000,
        channel_details: {
          name: `${connectionName(connection)} (1)`,
          number: 1,
          user: 'guest',
          connection_name: connectionName(connection),
          peer_host: '127.0.0.1',
        },
      })
    })

    it('count their deliveries one by one, also on the same channel', async () => {
      const channel = await use().confirmChannel()
      const queue = use().name('q')
      await channel.assertQueue(queue)
      await channel.prefetch(2)
      await channel.consume(queue, () => undefined, { consumerTag: 'stuck' })
      await channel.consume(queue, () => undefined, { consumerTag: 'quick', noAck: true })
      for (let i = 0; i < 7; i++) channel.sendToQueue(queue, Buffer.from('a'))
      await channel.waitForConfirms()
      expect(await consumersOf(queue)).toEqual(
        expect.arrayContaining(
          [
            ['stuck', 2, 0],
            ['quick', 5, 5],
          ].map(([tag, deliver, settle]) =>
            expect.objectContaining({
              consumer_tag: tag,
              message_stats: expect.objectContaining({ deliver, settle }),
            }),
          ),
        ),
      )
    })

    it('tell which of them is the single active one', async () => {
      const channels: Channel[] = [await use().channel(), await use().channel()]
      const queue = use().name('q')
      for (const [i, channel] of channels.entries()) {
        await channel.assertQueue(queue, { arguments: { 'x-single-active-consumer': true } })
        await channel.consume(queue, () => undefined, { consumerTag: `c${i}` })
      }
      await eventually('both are listed', async () => (await consumersOf(queue)).length === 2)
      expect(await consumersOf(queue)).toEqual(
        expect.arrayContaining([
          expect.objectContaining({ consumer_tag: 'c0', activity_status: 'single_active' }),
          expect.objectContaining({
            consumer_tag: 'c1',
            active: false,
            activity_status: 'waiting',
          }),
        ]),
      )
      await eventually('the queue names it', async () => {
        const { body } = await new HttpApi(use().broker).get(`/queues/%2F/${queue}`)
        return body.single_active_consumer_tag === 'c0' && body.exclusive_consumer_tag === null
      })
    })

    it('tell which one has a queue to itself', async () => {
      const channel = await use().channel()
      const queue = use().name('q')
      await channel.assertQueue(queue)
      await channel.consume(queue, () => undefined, { consumerTag: 'only', exclusive: true })
      await eventually('the queue names it', async () => {
        const { body } = await new HttpApi(use().broker).get(`/queues/%2F/${queue}`)
        return body.exclusive_consumer_tag === 'only' && body.single_active_consumer_tag === null
      })
    })

    itOnWarren('are all there, however many', async () => {
      const channel = await use().channel()
      const queue = use().name('q')
      await channel.assertQueue(queue)
      const tags = Array.from({ length: 600 }, (_, i) => `c${i}`)
      for (const consumerTag of tags) {
        await channel.consume(queue, () => undefined, { consumerTag, noAck: true })
      }
      const found = (await consumersOf(queue)) as readonly { readonly consumer_tag: string }[]
      expect(new Set(found.map(({ consumer_tag }) => consumer_tag))).toEqual(new Set(tags))
    })
  },
  { listen: ['http'] },
)
