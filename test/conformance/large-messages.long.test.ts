// Many clients want large messages at one moment. They have to take turns, and each still gets everything.

import { randomBytes } from 'node:crypto'
import { expect, it, onTestFinished } from 'vitest'
import { HttpApi } from '../support/http-api.ts'
import { MqttClients } from '../support/mqtt-clients.ts'
import { CORE_PROFILES, describeBrokers } from '../support/profiles.ts'
import { eventually } from '../support/wait.ts'

const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i)

describeBrokers(
  'large messages',
  (use) => {
    it('of a stream reach a consumer beside others that acknowledge nothing', async () => {
      const channel = await use().confirmChannel()
      const queue = use().name('stream')
      const sizes = [1, 4e6, 1, 1e6, 1e6, 1]
      await channel.assertQueue(queue, { arguments: { 'x-queue-type': 'stream' } })
      for (const size of sizes) channel.sendToQueue(queue, Buffer.alloc(size))
      await channel.waitForConfirms()
      await channel.prefetch(1)
      const options = { arguments: { 'x-stream-offset': 'first' } }
      // What is read ahead for these exceeds the limit, so the others need permits.
      for (let i = 0; i < 20; i++) await channel.consume(queue, () => {}, options)
      const got: number[][] = [[], []]
      for (const own of got)
        await channel.consume(
          queue,
          (message) => {
            if (message === null) return
            own.push(message.content.length)
            channel.ack(message)
          },
          options,
        )
      await eventually('both have all', () => got.flat().length >= 2 * sizes.length)
      expect(got).toEqual([sizes, sizes])
    })

    it('that are retained reach each subscriber, and are replaced', async () => {
      const clients = new MqttClients(use().broker)
      onTestFinished(() => clients.tidy())
      const { client } = await clients.connect()
      const peers = await Promise.all(upTo(12).map((i) => clients.connect({ clean: i < 2 })))
      for (const group of [peers, [await clients.connect()]]) {
        const image = 'a'.repeat(1e6) + randomBytes(8).toString('hex')
        await client.publishAsync('firmware/image', image, { retain: true, qos: 1 })
        await Promise.all(
          group.map(async (peer, i) => {
            await peer.client.subscribeAsync(i % 2 ? 'firmware/#' : 'firmware/image', { qos: 1 })
            await peer.got(1)
            expect(peer.inbox[0]?.payload === image).toBe(true)
          }),
        )
      }
    })

    it('are published and got by more HTTP requests than may run at a time', async () => {
      const api = new HttpApi(use().broker)
      const queue = use().name('q')
      await api.put(`/queues/%2F/${queue}`)
      const message = {
        routing_key: queue,
        properties: {},
        payload: 'a'.repeat(2e6),
        payload_encoding: 'string',
      }
      await Promise.all(upTo(20).map(() => api.post('/exchanges/%2F/amq.default/publish', message)))
      const get = { count: 1, ackmode: 'ack_requeue_false', encoding: 'auto' }
      const answers = await Promise.all(
        upTo(20).map(() => api.post(`/queues/%2F/${queue}/get`, get)),
      )
      expect(answers.map(({ body }) => body[0].payload.length)).toEqual(Array(20).fill(2e6))
    })
  },
  {
    listen: ['http', 'mqtt'],
    profiles: CORE_PROFILES.slice(0, 1),
    warrenOnly: true,
  },
)
