// The live tail of a queue.

import { expect, it } from 'vitest'
import { consume } from '../../support/clients.ts'
import { HttpApi } from '../../support/http-api.ts'
import { describeBrokers } from '../../support/profiles.ts'

describeBrokers(
  'the live tail of a queue',
  (use) => {
    it('shows what consumers take at once, dead letters too, and a sample of many', async () => {
      const api = new HttpApi(use().broker)
      const channel = await use().confirmChannel()
      const [queue, expiring] = [use().name('q'), use().name('expiring')]
      await channel.assertQueue(queue)
      await channel.assertQueue(expiring, {
        messageTtl: 0,
        deadLetterExchange: '',
        deadLetterRoutingKey: queue,
      })
      const inbox = await consume(channel, queue, { noAck: true })
      const path = `/queues/%2F/${queue}/tail`
      expect((await api.get(path)).body).toEqual({ items: [], next: 0 })
      channel.sendToQueue(queue, Buffer.alloc(3_000_000, 'a'), { messageId: 'large' })
      await inbox.bodies(1)
      channel.sendToQueue(expiring, Buffer.from('late'))
      await inbox.bodies(2)
      expect((await api.get(path)).body.items).toMatchObject([
        {
          payload: 'a'.repeat(4096),
          payload_bytes: 3_000_000,
          properties: { message_id: 'large' },
        },
        { payload: 'late', properties: { headers: { 'x-first-death-queue': expiring } } },
      ])
      expect((await api.get(`${path}?from=1`)).body.items).toMatchObject([{ sequence: 1 }])
      for (let i = 0; i < 200; i++) channel.sendToQueue(queue, Buffer.alloc(0))
      await inbox.bodies(202)
      const { items, next } = (await api.get(path)).body
      expect(next).toBe(202)
      expect(items.length).toBeLessThanOrEqual(50)
    })

    it('is for those who may read the queue', async () => {
      const api = new HttpApi(use().broker)
      const name = use().name('writer')
      await api.put(`/queues/%2F/${name}`)
      await api.put(`/users/${name}`, { password: name, tags: 'management' })
      await api.put(`/permissions/%2F/${name}`, { configure: '.*', write: '.*', read: '' })
      const { status } = await new HttpApi(use().broker, name).get(`/queues/%2F/${name}/tail`)
      await api.delete(`/users/${name}`)
      expect(status).toBe(401)
    })
  },
  { listen: ['http'], warrenOnly: true },
)
