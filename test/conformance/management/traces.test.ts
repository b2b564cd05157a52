// Traces: what the API tells of single messages on their way.

import { expect, it } from 'vitest'
import { addAccount, addVhost, adminOf } from '../../support/api-accounts.ts'
import type { Clients } from '../../support/clients.ts'
import { consume } from '../../support/clients.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import { eventually } from '../../support/wait.ts'

interface Step {
  readonly event: string
  readonly queues: readonly string[]
  readonly timestamp: number
  readonly user?: string
}

interface Traced {
  readonly message_id?: string
  readonly exchange: string
  readonly steps: readonly Step[]
}

/** What a trace has seen, as soon as it has so many steps. */
async function traced(clients: Clients, path: string, steps: number): Promise<readonly Traced[]> {
  let items: readonly Traced[] = []
  await eventually(`${steps} steps`, async () => {
    items = (await adminOf(clients).get(path)).body.items
    return items.flatMap((each) => each.steps).length >= steps
  })
  return items
}

function eventsOf({ steps }: Traced): string[] {
  return steps.map(({ event, queues }) => `${event} ${[...queues].sort()}`)
}

describeBrokers(
  'traces',
  (use) => {
    it('tell what has happened to a message, when and by whom', async () => {
      const vhost = await addVhost(use())
      const path = `/traces/${vhost}/orders`
      const channel = await use().channel(await use().connect({ vhost }))
      await channel.assertQueue('dead')
      await channel.bindQueue('dead', 'amq.fanout', '')
      await channel.assertQueue('one', { deadLetterExchange: 'amq.fanout' })
      await channel.assertQueue('two')
      for (const queue of ['one', 'two']) await channel.bindQueue(queue, 'amq.topic', 'order.#')
      const from = Date.now()
      const started = await adminOf(use()).put(path, { message_id: 'm-7', seconds: 600 })
      expect(started).toMatchObject({ status: 201, body: { name: 'orders', message_id: 'm-7' } })
      for (const messageId of ['m-6', 'm-7']) {
        channel.publish('amq.topic', 'order.new', Buffer.from('x'), { messageId })
      }
      const two = await consume(channel, 'two')
      await two.bodies(2)
      for (const message of two.messages) channel.ack(message)
      await channel.prefetch(1)
      await channel.consume('one', (message) => {
        if (message !== null) channel.nack(message, false, !message.fields.redelivered)
      })
      const items = await traced(use(), path, 7)
      expect(items).toMatchObject([{ message_id: 'm-7', exchange: 'amq.topic' }])
      const [message] = items as [Traced]
      const [first, ...others] = eventsOf(message)
      expect(first).toBe('published one,two')
      expect(others.filter((each) => each.endsWith('two'))).toEqual([
        'delivered two',
        'acknowledged two',
      ])
      expect(others.filter((each) => each.endsWith('one'))).toEqual([
        'delivered one',
        'returned one',
        'redelivered one',
        'rejected one',
      ])
      const times = message.steps.map(({ timestamp }) => timestamp)
      expect(times).toEqual(times.toSorted((a, b) => a - b))
      expect(times[0]).toBeGreaterThanOrEqual(from - 1000)
      expect(message.steps[0]).toMatchObject({ user: 'guest' })
      await (await consume(channel, 'dead', { noAck: true })).bodies(2)
      const [later] = await traced(use(), path, 8)
      expect(eventsOf(later as Traced).at(-1)).toBe('delivered dead')
    })

    it('tell of the publish first when a consumer waits', async () => {
      const vhost = await addVhost(use())
      const channel = await use().channel(await use().connect({ vhost }))
      const queues = ['a', 'b', 'c', 'd']
      for (const queue of queues) {
        await channel.assertQueue(queue)
        await consume(channel, queue, { noAck: true })
      }
      await adminOf(use()).put(`/traces/${vhost}/all`)
      for (const queue of queues) channel.sendToQueue(queue, Buffer.from(queue))
      const items = await traced(use(), `/traces/${vhost}/all`, 8)
      expect(items.map(eventsOf).sort()).toEqual(
        queues.map((queue) => [`published ${queue}`, `delivered ${queue}`]),
      )
    })

    it('follow a message through its delay, whatever they choose it by', async () => {
      const vhost = await addVhost(use())
      const channel = await use().channel(await use().connect({ vhost }))
      await channel.assertExchange('later', 'x-delayed-message', {
        arguments: { 'x-delayed-type': 'direct' },
      })
      for (const queue of ['q', 'other']) await channel.assertQueue(queue)
      await channel.bindQueue('q', 'later', 'k')
      await consume(channel, 'q', { noAck: true })
      const filters = { all: {}, queue: { queue: 'q' }, header: { headers: { 'x-delay': 30 } } }
      for (const [name, filter] of Object.entries({ ...filters, other: { queue: 'other' } }))
        await adminOf(use()).put(`/traces/${vhost}/${name}`, filter)
      channel.publish('later', 'k', Buffer.from('soon'), { headers: { 'x-delay': 30 } })
      for (const name of Object.keys(filters)) {
        const items = await traced(use(), `/traces/${vhost}/${name}`, 4)
        expect(items.map(eventsOf), name).toEqual([
          ['published q', 'delayed ', 'released q', 'delivered q'],
        ])
        const delayed = items[0]?.steps[1] as Step
        expect(delayed).toMatchObject({ exchange: 'later', due_at: delayed.timestamp + 30 })
      }
      expect(await traced(use(), `/traces/${vhost}/other`, 0)).toEqual([])
    })

    it('follow the messages that they are asked for, and no more', async () => {
      const vhost = await addVhost(use())
      const admin = adminOf(use())
      const channel = await use().confirmChannel(await use().connect({ vhost }))
      await channel.assertQueue('q')
      await channel.bindQueue('q', 'amq.topic', 'a.b')
      const filters = {
        exchange: { exchange: 'amq.direct' },
        queue: { queue: 'q' },
        key: { routing_key: 'a.#.c' },
        header: { headers: { color: 'red', size: 7 } },
        few: { messages: 1 },
        some: { one_of: 3 },
        all: {},
      }
      for (const [name, filter] of Object.entries(filters)) {
        expect((await admin.post(`/traces/${vhost}/${name}`, filter)).status).toBe(201)
      }
      const publish = (exchange: string, key: string, body: string, headers = {}): void =>
        void channel.publish(exchange, key, Buffer.from(body), { headers })
      publish('amq.direct', 'a.c', 'direct')
      publish('amq.topic', 'a.b', 'topic')
      publish('amq.topic', 'a.x.y.c', 'long', { color: 'red', size: 7 })
      publish('amq.topic', 'a.x.y.c.d', 'longer', { color: 'red' })
      for (let i = 0; i < 60; i++) publish('amq.topic', 'other', `${i}`)
      await channel.waitForConfirms()
      const { body: listed } = await admin.get(`/traces/${vhost}`)
      expect(listed.map(({ name }: { name: string }) => name)).toEqual(Object.keys(filters))
      const counts: Record<string, number> = {}
      for (const name of Object.keys(filters)) {
        counts[name] = (await admin.get(`/traces/${vhost}/${name}`)).body.items.length
      }
      const { some, ...others } = counts
      expect(others).toEqual({ exchange: 1, queue: 1, key: 2, header: 1, few: 1, all: 64 })
      expect(some).toBeGreaterThan(5)
      expect(some).toBeLessThan(40)
      expect((await admin.delete(`/traces/${vhost}/all`)).status).toBe(204)
      expect((await admin.get(`/traces/${vhost}/all`)).status).toBe(404)
    })

    it('end by themselves, and can be read afterwards', async () => {
      const vhost = await addVhost(use())
      const path = `/traces/${vhost}/short`
      const { body } = await adminOf(use()).put(path, { seconds: 1 })
      const channel = await use().confirmChannel(await use().connect({ vhost }))
      channel.publish('amq.fanout', '', Buffer.from('in time'))
      await channel.waitForConfirms()
      await eventually('the end', () => Date.now() > body.ends_at + 300)
      channel.publish('amq.fanout', '', Buffer.from('too late'))
      await channel.waitForConfirms()
      expect((await adminOf(use()).get(path)).body.items).toHaveLength(1)
    })

    it('are for administrators, and refuse what makes no sense', async () => {
      const vhost = await addVhost(use())
      const { api } = await addAccount(use(), 'monitoring,policymaker', vhost)
      expect((await api.get(`/traces/${vhost}`)).status).toBe(401)
      expect((await api.put(`/traces/${vhost}/x`)).status).toBe(401)
      const admin = adminOf(use())
      for (const wrong of [{ seconds: 0 }, { messages: 1e9 }, { headers: 'x' }, { one_of: 'x' }]) {
        expect((await admin.put(`/traces/${vhost}/x`, wrong)).status).toBe(400)
      }
      expect((await admin.put('/traces/nowhere/x')).status).toBe(404)
      expect((await admin.get(`/traces/${vhost}/x`)).status).toBe(404)
      expect((await admin.delete(`/traces/${vhost}/x`)).status).toBe(404)
    })
  },
  { listen: ['http'], profiles: CORE_PROFILES },
)
