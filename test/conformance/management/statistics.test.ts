// Numbers are those of the moment: whoever asks after something has happened sees it counted.

import type { GetMessage } from 'amqplib'
import { expect, it } from 'vitest'
import { addAccount, addVhost, adminOf } from '../../support/api-accounts.ts'
import { HttpApi } from '../../support/http-api.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import { eventually } from '../../support/wait.ts'

describeBrokers(
  'statistics',
  (use) => {
    it('have samples and averages in lists too, however long these are', async () => {
      const [admin, vhost] = [adminOf(use()), await addVhost(use())]
      const queues = Array.from({ length: 520 }, (_, i) => ({ name: `q${i}`, durable: true }))
      await admin.post(`/definitions/${vhost}`, { queues })
      const message = {
        properties: {},
        routing_key: 'q99',
        payload: 'x',
        payload_encoding: 'string',
      }
      await admin.post(`/exchanges/${vhost}/amq.default/publish`, message)
      const spans = 'lengths_age=60&lengths_incr=30&msg_rates_age=60&msg_rates_incr=30'
      const list = async (path: string) => (await admin.get(`${path}?${spans}`)).body
      const history = { avg: 1, avg_rate: 0, samples: [{ sample: 1 }] }
      const own = (await list('/vhosts')).find(({ name }: { name: string }) => name === vhost)
      expect(own.messages_details).toMatchObject(history)
      const [exchange] = await list(`/exchanges/${vhost}`)
      expect(exchange.message_stats.publish_in_details).toMatchObject(history)
      // The last one finds no room for its history.
      const last = (await list(`/queues/${vhost}`)).at(-1)
      expect(last).toMatchObject({ name: 'q99', messages_details: history })
    })

    it('count the messages of a queue, and what happens to them', async () => {
      const api = new HttpApi(use().broker)
      const channel = await use().confirmChannel()
      const queue = use().name('q')
      await channel.assertQueue(queue)
      for (let i = 0; i < 10; i++) channel.sendToQueue(queue, Buffer.from(`${i}`))
      await channel.waitForConfirms()
      const path = `/queues/%2F/${queue}`
      const before = await api.get(path)
      expect(before.body).toMatchObject({ messages: 10, messages_ready: 10, consumers: 0 })
      expect(before.body.message_stats).toMatchObject({ publish: 10 })
      expect(Date.parse(before.body.idle_since)).toBeLessThanOrEqual(Date.now())

      const got = await channel.get(queue)
      if (got === false) throw new Error('there was a message')
      expect((await api.get(path)).body).toMatchObject({
        messages: 10,
        messages_ready: 9,
        messages_unacknowledged: 1,
      })
      channel.ack(got)
      await eventually('the acknowledgement counts', async () => {
        const { body } = await api.get(path)
        return body.messages === 9 && body.message_stats.ack === 1 && body.message_stats.get === 1
      })
      await channel.purgeQueue(queue)
      expect((await api.get(path)).body).toMatchObject({ messages: 0 })
    })

    it('tell how large the messages of a queue are, however they leave it', async () => {
      const api = new HttpApi(use().broker)
      const channel = await use().confirmChannel()
      const [queue, dead] = [use().name('q'), use().name('dead')]
      await channel.assertQueue(dead)
      await channel.assertQueue(queue, {
        arguments: { 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': dead },
      })
      const bytesOf = async (name: string): Promise<readonly number[]> => {
        const { body } = await api.get(`/queues/%2F/${name}`)
        expect(body.message_bytes).toBe(
          body.message_bytes_ready + body.message_bytes_unacknowledged,
        )
        return [body.message_bytes_ready, body.message_bytes_unacknowledged]
      }
      const become = (name: string, ready: number, unacknowledged: number): Promise<boolean> =>
        eventually(`${ready} and ${unacknowledged} bytes`, async () => {
          const [first, second] = await bytesOf(name)
          return first === ready && second === unacknowledged
        })
      for (const size of [1, 10, 100, 1000]) {
        channel.sendToQueue(queue, Buffer.alloc(size), { persistent: size > 10 })
      }
      await channel.waitForConfirms()
      expect(await bytesOf(queue)).toEqual([1111, 0])
      const next = async (): Promise<GetMessage> => {
        const got = await channel.get(queue)
        if (got === false) throw new Error('there was a message')
        return got
      }
      const [one, ten] = [await next(), await next()]
      expect(await bytesOf(queue)).toEqual([1100, 11])
      channel.ack(one)
      channel.nack(ten, false, true)
      await become(queue, 1110, 0)
      channel.reject(await next(), false)
      await become(queue, 1100, 0)
      await become(dead, 10, 0)
      channel.sendToQueue(queue, Buffer.alloc(7), { expiration: '1' })
      await channel.waitForConfirms()
      await become(dead, 17, 0)
      await become(queue, 1100, 0)
      await channel.purgeQueue(queue)
      expect(await bytesOf(queue)).toEqual([0, 0])
    })

    it('count for an exchange what comes to it and what goes to queues', async () => {
      const api = new HttpApi(use().broker)
      const channel = await use().confirmChannel()
      const before = (await api.get('/overview')).body
      channel.publish('amq.fanout', 'nobody', Buffer.from('x'))
      await channel.waitForConfirms()
      const after = (await api.get('/overview')).body
      const unroutable = (body: typeof before): number => body.message_stats.drop_unroutable ?? 0
      expect(unroutable(after)).toBeGreaterThan(unroutable(before))
    })

    it('of a vhost add up its queues, and are all that its users see', async () => {
      const api = adminOf(use())
      const vhost = await addVhost(use())
      const user = await addAccount(use(), 'management', vhost)
      for (const queue of ['one', 'two']) {
        await api.put(`/queues/${vhost}/${queue}`)
        const message = { properties: {}, payload: 'x', payload_encoding: 'string' }
        await api.post(`/exchanges/${vhost}/amq.default/publish`, {
          ...message,
          routing_key: queue,
        })
      }
      const counted = { messages: 2, messages_ready: 2, message_stats: { publish: 2 } }
      expect((await api.get(`/vhosts/${vhost}`)).body).toMatchObject(counted)
      const seen = (await user.api.get('/overview')).body
      expect(seen.queue_totals).toMatchObject({ messages: 2 })
      expect(seen.object_totals).toEqual({ consumers: 0, exchanges: 7, queues: 2 })
    })
  },
  { listen: ['http'], profiles: CORE_PROFILES },
)

describeBrokers(
  'the count of unroutable messages',
  (use) => {
    async function dropped(): Promise<number> {
      const { body } = await new HttpApi(use().broker).get('/overview')
      return body.message_stats?.drop_unroutable ?? 0
    }

    it('leaves out a message that an exchange delays', async () => {
      const channel = await use().confirmChannel()
      const [queue, exchange] = [use().name('q'), use().name('x')]
      await channel.assertQueue(queue)
      await channel.assertExchange(exchange, 'x-delayed-message', {
        arguments: { 'x-delayed-type': 'fanout' },
      })
      await channel.bindQueue(queue, exchange, '')
      const before = await dropped()
      channel.publish(exchange, '', Buffer.from('x'), { headers: { 'x-delay': 60_000 } })
      await channel.waitForConfirms()
      expect(await dropped()).toBe(before)
    })

    it('leaves out a direct reply', async () => {
      const channel = await use().confirmChannel()
      const queue = use().name('q')
      await channel.assertQueue(queue)
      await channel.consume('amq.rabbitmq.reply-to', () => {}, { noAck: true })
      channel.sendToQueue(queue, Buffer.from('request'), { replyTo: 'amq.rabbitmq.reply-to' })
      await channel.waitForConfirms()
      const request = (await channel.get(queue)) as GetMessage
      const before = await dropped()
      channel.sendToQueue(request.properties.replyTo, Buffer.from('reply'))
      await channel.waitForConfirms()
      expect(await dropped()).toBe(before)
    })
  },
  { listen: ['http'], profiles: CORE_PROFILES, warrenOnly: true },
)
