// A dead letter arrives once, stays where it is, or is reported as dropped.

import type { Channel } from 'amqplib'
import { expect, it, onTestFinished } from 'vitest'
import type { Problem } from '../../gateways/http/problems/problem.ts'
import { printed } from '../support/broker.ts'
import { drain, getOne, send } from '../support/clients.ts'
import { HttpApi } from '../support/http-api.ts'
import { scrape } from '../support/metrics.ts'
import { CORE_PROFILES, describeBrokers } from '../support/profiles.ts'
import { connectRhea, discardRhea } from '../support/rhea-client.ts'
import { StompClient } from '../support/stomp-client.ts'
import { eventually } from '../support/wait.ts'

const withId = { headers: { 'x-deduplication-header': 'id' }, persistent: true }
const quorum = { 'x-queue-type': 'quorum' }
const cache = { 'x-message-deduplication': true, 'x-cache-size': 10 }
const to = (queue: string) => ({ 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': queue })

describeBrokers(
  'dead letters',
  (use) => {
    const api = () => new HttpApi(use().broker)
    const take = (channel: Channel, queue: string) =>
      eventually(`a message in ${queue}`, () => getOne(channel, queue))
    const count = async (channel: Channel, queue: string) =>
      (await channel.checkQueue(queue)).messageCount

    async function declare(channel: Channel, args: object = {}, queue = use().name('q')) {
      await channel.assertQueue(queue, { arguments: args })
      return queue
    }

    async function exchangeOf(channel: Channel, type: string, args: object = {}) {
      const exchange = use().name('x')
      await channel.assertExchange(exchange, type, { arguments: args })
      return exchange
    }

    async function problemOf(code: string, name: string): Promise<string> {
      return eventually(`the problem ${code}`, async () => {
        const { body } = await api().get('/problems')
        return body.find((each: Problem) => each.code === code && each.object.name === name)?.text
      })
    }

    async function setPolicy(queue: string, definition: object) {
      const path = `/policies/%2F/${queue}`
      expect((await api().put(path, { pattern: `^${queue}$`, definition })).status).toBe(201)
      onTestFinished(async () => void (await api().delete(path)))
    }

    async function nack(channel: Channel, queue: string, times: number) {
      for (let i = 0; i < times; i++) channel.nack(await take(channel, queue), false, true)
    }

    it.each(['exchange', 'queue'])('come back through the cache of their %s', async (place) => {
      const channel = await use().confirmChannel()
      const entry = await exchangeOf(channel, 'fanout', place === 'exchange' ? cache : {})
      const wait = await declare(channel, { 'x-message-ttl': 1, 'x-dead-letter-exchange': entry })
      const work = await declare(channel, { ...to(wait), ...(place === 'queue' && cache) })
      await channel.bindQueue(work, entry, '')
      channel.publish(entry, '', Buffer.from('first'), withId)
      for (let i = 0; i < 3; i++) channel.reject(await take(channel, work), false)
      channel.publish(entry, '', Buffer.from('duplicate'), withId)
      await channel.waitForConfirms()
      await eventually('it is back', () => count(channel, work))
      expect(await drain(channel, work)).toEqual(['first'])
    })

    it('are no duplicates after a delay either', async () => {
      const channel = await use().channel()
      const entry = await exchangeOf(channel, 'fanout', cache)
      const later = await exchangeOf(channel, 'fanout', { 'x-delayed-exchange': true })
      const work = await declare(channel, { ...cache, 'x-dead-letter-exchange': later })
      await channel.bindExchange(entry, later, '')
      await channel.bindQueue(work, entry, '')
      channel.publish(entry, '', Buffer.from('m'), { headers: { ...withId.headers, 'x-delay': 1 } })
      channel.reject(await take(channel, work), false)
      expect((await take(channel, work)).properties.headers?.['x-delay']).toBe(-1)
    })

    const drops: Record<string, (channel: Channel, queue: string) => Promise<object>> = {
      'no binding of its dead-letter exchange': async (channel) => ({
        'x-dead-letter-exchange': await exchangeOf(channel, 'direct'),
      }),
      'its dead-letter exchange does not exist': async () => ({ 'x-dead-letter-exchange': 'none' }),
      'no queue has the name': async () => to('none'),
      'its dead letters lead only to queues in which they have died': async (_, queue) => to(queue),
      'a queue that its dead letters go to is full': async (channel) =>
        to(await declare(channel, { 'x-max-length': 0, 'x-overflow': 'reject-publish' })),
      'messages reach the delivery limit': async () => ({}),
    }

    it('that are dropped are logged, counted and a problem', async () => {
      const channel = await use().channel()
      const queues: string[] = []
      for (const [cause, argumentsFor] of Object.entries(drops)) {
        const queue = use().name('q')
        const args = { ...quorum, 'x-delivery-limit': 0, ...(await argumentsFor(channel, queue)) }
        queues.push(await declare(channel, args, queue))
        send(channel, queue, 'a', 'b')
        for (let i = 0; i < 2; i++) channel.reject(await take(channel, queue), true)
        await printed(use().broker, `queue '${queue}': dead letters are dropped, since ${cause}`)
      }
      for (const queue of queues) {
        await eventually('both are counted', async () => {
          const metrics = await scrape(use().broker, '/metrics/per-object')
          return metrics.value('rabbitmq_queue_dead_letters_dropped_total', { queue }) === 2
        })
        expect(await problemOf('dead_letters_dropped', queue)).toContain(`'${queue}' has dropped`)
      }
    })

    it('are reported by an exchange that has delayed them and finds no route', async () => {
      const channel = await use().channel()
      const later = await exchangeOf(channel, 'fanout', { 'x-delayed-exchange': true })
      const queue = await declare(channel, { 'x-max-length': 0, 'x-dead-letter-exchange': later })
      channel.sendToQueue(queue, Buffer.from('m'), { headers: { 'x-delay': 1 } })
      expect(await problemOf('delayed_messages_dropped', later)).toContain('1 delayed message')
      await printed(use().broker, `exchange '${later}': delayed messages had no queue to go to`)
    })

    it.each(['redrive', 'move'])('do not multiply by a %s into a full queue', async (job) => {
      const channel = await use().channel()
      const dead = await declare(channel)
      const full = { 'x-max-length': 2, 'x-overflow': 'reject-publish-dlx' }
      const work = await declare(channel, { ...full, ...to(dead) })
      send(channel, work, ...'1234567')
      await eventually('five have died', async () => (await count(channel, dead)) === 5)
      await api().post(`/queues/%2F/${dead}/${job}`, job === 'move' ? { destination: work } : {})
      const progress = await eventually('the job is over', async () => {
        const { body } = await api().get(`/queues/%2F/${dead}/redrive`)
        return !body.running && body
      })
      expect(await drain(channel, dead)).toEqual([...'34567'])
      expect(progress).toMatchObject({ moved: 0, skipped_because: [{ code: 'refused', count: 5 }] })
    })

    it('that are kept do not multiply in a full queue that dead-letters what it refuses', async () => {
      const channel = await use().channel()
      const last = await declare(channel)
      const full = await declare(channel, {
        'x-max-length': 1,
        'x-overflow': 'reject-publish-dlx',
        ...to(last),
      })
      const keeps = { 'x-dead-letter-strategy': 'at-least-once', 'x-overflow': 'reject-publish' }
      const work = await declare(channel, { ...quorum, ...keeps, 'x-message-ttl': 0, ...to(full) })
      send(channel, work, 'a', 'b')
      await printed(use().broker, `queue '${work}': dead letters are kept`)
      for (const body of 'ab') expect(`${(await take(channel, full)).content}`).toBe(body)
      expect(await drain(channel, last)).toEqual([])
    })

    const consumers: Record<string, (queue: string, onDelivery: () => void) => Promise<unknown>> = {
      'basic.nack': async (queue, onDelivery) => {
        const channel = await use().channel()
        await channel.consume(queue, (message) => {
          onDelivery()
          if (message) channel.nack(message)
        })
      },
      'released of AMQP 1.0': async (queue, onDelivery) => {
        const connection = connectRhea(use().broker)
        onTestFinished(() => discardRhea(connection))
        const receiver = connection.open_receiver({ source: `/queues/${queue}`, autoaccept: false })
        // The queue is deleted at the end of the test.
        receiver.on('receiver_error', () => {})
        receiver.on('message', ({ delivery }) => {
          onDelivery()
          delivery.release()
        })
      },
      'NACK of STOMP': async (queue, onDelivery) => {
        const client = await StompClient.login(use().broker.portOf('stomp'))
        onTestFinished(() => client.destroy())
        client.send('SUBSCRIBE', { id: '1', destination: `/amq/queue/${queue}`, ack: 'client' })
        for (let i = 0; i < 4; i++) {
          client.send('NACK', { id: (await client.expect('MESSAGE')).headers['ack'] as string })
          onDelivery()
        }
      },
    }

    it.each(Object.keys(consumers))('come of %s beyond an explicit limit', async (name) => {
      const channel = await use().channel()
      const dead = await declare(channel)
      const work = await declare(channel, { ...quorum, 'x-delivery-limit': 3, ...to(dead) })
      send(channel, work, 'poison')
      let deliveries = 0
      await consumers[name]?.(work, () => deliveries++)
      const { headers } = (await take(channel, dead)).properties
      expect([deliveries, headers?.['x-first-death-reason']]).toEqual([4, 'delivery_limit'])
    })

    it('come of nacks only when a queue takes them, and not of a look by the HTTP API', async () => {
      const channel = await use().channel()
      const exchange = await exchangeOf(channel, 'fanout')
      const work = await declare(channel, { ...quorum, 'x-dead-letter-exchange': exchange })
      await setPolicy(work, { 'delivery-limit': 1 })
      send(channel, work, 'poison')
      await nack(channel, work, 4)
      await printed(use().broker, `queue '${work}': nacked messages stay in it`)
      const dead = await declare(channel, { 'x-max-length': 1, 'x-overflow': 'reject-publish' })
      send(channel, dead, 'in the way')
      await count(channel, dead)
      await channel.bindQueue(dead, exchange, '')
      await nack(channel, work, 1)
      await eventually('it is back', () => count(channel, work))
      expect(await drain(channel, dead)).toEqual(['in the way'])
      const look = { count: 1, ackmode: 'ack_requeue_true', encoding: 'auto' }
      expect((await api().post(`/queues/%2F/${work}/get`, look)).body).toHaveLength(1)
      await nack(channel, work, 1)
      expect(`${(await take(channel, dead)).content}`).toBe('poison')
      expect(await count(channel, work)).toBe(0)
    })

    it.each([
      ['without an explicit limit', true, {}, 'poison'],
      ['without a dead-letter exchange', false, { 'delivery-limit': 1 }, 'poison'],
      [
        'if a policy counts failures only',
        true,
        { 'delivery-limit': 1, 'delivery-limit-counts': 'failed' },
        'poison',
      ],
      ['unless a policy counts all', false, { 'delivery-limit-counts': 'all' }, 'next'],
    ])('do not come of nacks %s', async (_, hasExchange, definition, first) => {
      const channel = await use().channel()
      const work = await declare(channel, {
        ...quorum,
        ...(hasExchange && to(await declare(channel))),
      })
      await setPolicy(work, { 'max-length': 9, ...definition })
      send(channel, work, 'poison', 'next')
      await nack(channel, work, 21)
      expect(`${(await take(channel, work)).content}`).toBe(first)
    })

    it('that never come are a problem, also among messages that succeed at the second attempt', async () => {
      const channel = await use().channel()
      const [healthy, poisoned] = [await declare(channel), await declare(channel)]
      const bodies = Array.from({ length: 150 }, (_, i) => `${i}`)
      send(channel, healthy, ...bodies)
      send(channel, poisoned, 'first', 'poison', ...bodies)
      let [acknowledged, rounds] = [0, 0]
      for (const queue of [healthy, poisoned])
        await channel.consume(queue, (message) => {
          if (message === null || (`${message.content}` === 'poison' && ++rounds > 400)) return
          if (!message.fields.redelivered || `${message.content}` === 'poison')
            return channel.nack(message)
          channel.ack(message)
          acknowledged++
        })
      await eventually('the others are done', () => acknowledged === 301)
      await problemOf('message_redelivered_endlessly', poisoned)
      expect(JSON.stringify((await api().get('/problems')).body)).not.toContain(`'${healthy}'`)
    })
  },
  {
    listen: ['http', 'http/prometheus', 'stomp'],
    profiles: CORE_PROFILES,
    alone: true,
    warrenOnly: true,
  },
)
