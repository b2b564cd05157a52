// What operators do to queues, seen by clients: pause and resume, peek, redrive.

import type { Channel, ConsumeMessage, GetMessage } from 'amqplib'
import { expect, it } from 'vitest'
import type { CommandName, CommandOf, CommandReplies } from '../../shared/bus/commands.ts'
import { consume, drain, getOne, send } from '../support/clients.ts'
import { describeBrokers, PROFILES } from '../support/profiles.ts'
import { eventually } from '../support/wait.ts'

const vhost = '/'

describeBrokers(
  'an operator',
  (use) => {
    const must = <K extends CommandName>(command: CommandOf<K>): Promise<CommandReplies[K]> =>
      use().broker.must(command)

    async function take(channel: Channel, queue: string): Promise<GetMessage> {
      return await eventually(`a message in ${queue}`, () => getOne(channel, queue))
    }

    it('pauses a queue, which takes messages and gives none, and resumes it', async () => {
      const channel = await use().channel()
      const queue = use().name('q')
      await channel.assertQueue(queue)
      const inbox = await consume(channel, queue, { noAck: true })
      send(channel, queue, 'a')
      await inbox.bodies(1)
      await must({ op: 'pauseQueue', vhost, queue })
      send(channel, queue, 'b', 'c')
      await eventually(
        'both wait',
        async () => (await channel.checkQueue(queue)).messageCount === 2,
      )
      expect(await getOne(channel, queue)).toBeUndefined()
      expect(await must({ op: 'queueStatus', vhost, queue })).toMatchObject({
        paused: true,
        messages: 2,
      })
      await channel.checkQueue(queue)
      expect(inbox.messages).toHaveLength(1)
      await must({ op: 'resumeQueue', vhost, queue })
      expect(await inbox.bodies(3)).toEqual(['a', 'b', 'c'])
    })

    it('peeks at what waits and at what is delivered, page by page, and changes nothing', async () => {
      const channel = await use().channel()
      const queue = use().name('q')
      await channel.assertQueue(queue)
      send(channel, queue, ...Array.from({ length: 25 }, (_, i) => `message ${i}`))
      const held = await take(channel, queue)
      const bodies: string[] = []
      let from: number | undefined = 0
      while (from !== undefined) {
        const page: CommandReplies['peekQueue'] = await must({
          op: 'peekQueue',
          vhost,
          queue,
          from,
          count: 10,
          bytes: 9,
        })
        for (const item of page.items) {
          bodies.push(Buffer.from(item.body).toString())
          expect(item.routingKey).toBe(queue)
          expect(item.bodySize).toBeGreaterThanOrEqual(9)
        }
        from = page.next
      }
      expect(bodies).toEqual(Array.from({ length: 24 }, (_, i) => `message ${i + 1}`.slice(0, 9)))
      const unacked = (await must({ op: 'peekQueue', vhost, queue, unacked: true })).items
      expect(unacked.map(({ body }) => Buffer.from(body).toString())).toEqual(['message 0'])
      channel.ack(held)
      const left = await drain(channel, queue)
      expect(left).toHaveLength(24)
    })

    /** A queue that dead-letters into another, with `count` dead letters. */
    async function deadLetters(channel: Channel, count: number) {
      const [queue, dead] = [use().name('work'), use().name('dead')]
      await channel.assertQueue(dead)
      await channel.assertQueue(queue, {
        arguments: { 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': dead },
      })
      send(channel, queue, ...Array.from({ length: count }, (_, i) => `${i}`))
      for (let i = 0; i < count; i++) channel.reject(await take(channel, queue), false)
      await eventually('all are dead', async () => {
        return (await channel.checkQueue(dead)).messageCount === count
      })
      return { queue, dead }
    }

    const over = async (queue: string) =>
      await eventually('the redrive is over', async () => {
        const status = await must({ op: 'redriveStatus', vhost, queue })
        return status.running === false ? status : undefined
      })

    it('redrives dead letters to where they died, without the tale of it', async () => {
      const channel = await use().channel()
      const { queue, dead } = await deadLetters(channel, 30)
      send(channel, dead, 'not dead')
      await eventually(
        'it is there',
        async () => (await channel.checkQueue(dead)).messageCount === 31,
      )
      await must({ op: 'redriveQueue', vhost, queue: dead })
      expect(await over(dead)).toMatchObject({ moved: 30, skipped: 1 })
      expect(await drain(channel, dead)).toEqual(['not dead'])
      const first = await take(channel, queue)
      expect(first.content.toString()).toBe('0')
      expect(first.properties.headers ?? {}).toEqual({})
      expect(await drain(channel, queue)).toEqual(Array.from({ length: 29 }, (_, i) => `${i + 1}`))
    })

    it.each([
      ['queue', 0],
      ['exchange', 0],
      ['exchange', 1],
    ] as const)('redrives to the %s that knows the id, with a delay of %i', async (to, delay) => {
      const channel = await use().channel()
      const [exchange, queue, dead] = [use().name('x'), use().name('work'), use().name('dead')]
      const cache = { 'x-message-deduplication': true, 'x-cache-size': 10 }
      await channel.assertExchange(exchange, 'fanout', {
        arguments: { ...cache, 'x-delayed-exchange': delay > 0 },
      })
      await channel.assertQueue(dead)
      await channel.assertQueue(queue, {
        arguments: { ...cache, 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': dead },
      })
      await channel.bindQueue(queue, exchange, '')
      const headers = { 'x-deduplication-header': 'id', 'x-delay': delay }
      channel.publish(exchange, '', Buffer.from('only'), { headers })
      channel.reject(await take(channel, queue), false)
      await eventually('it is dead', async () => (await channel.checkQueue(dead)).messageCount > 0)
      await must({ op: 'redriveQueue', vhost, queue: dead, to })
      expect(await over(dead)).toMatchObject({ moved: 1 })
      expect((await take(channel, queue)).content.toString()).toBe('only')
      channel.sendToQueue(queue, Buffer.from('duplicate'), { headers })
      send(channel, queue, 'next')
      expect((await take(channel, queue)).content.toString()).toBe('next')
    })

    it('redrives by exchange and key, keeping the deaths, so many a second', async () => {
      const channel = await use().channel()
      const exchange = use().name('x')
      const [queue, dead] = [use().name('work'), use().name('dead')]
      await channel.assertExchange(exchange, 'topic')
      await channel.assertQueue(dead)
      await channel.assertQueue(queue, {
        arguments: { 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': dead },
      })
      await channel.bindQueue(queue, exchange, 'a.*')
      for (let i = 0; i < 20; i++) channel.publish(exchange, 'a.b', Buffer.from(`${i}`))
      for (let i = 0; i < 20; i++) channel.reject(await take(channel, queue), false)
      await eventually('all are dead', async () => {
        return (await channel.checkQueue(dead)).messageCount === 20
      })
      const begun = Date.now()
      await must({
        op: 'redriveQueue',
        vhost,
        queue: dead,
        to: 'exchange',
        rate: 50,
        count: 15,
        keepDeaths: true,
      })
      const second = await use().broker.admin({ op: 'redriveQueue', vhost, queue: dead })
      expect(second.error?.reason).toBe('precondition')
      expect(await over(dead)).toMatchObject({ moved: 15, skipped: 0 })
      // 15 at 50 a second.
      expect(Date.now() - begun).toBeGreaterThan(200)
      const got = await take(channel, queue)
      expect(got.fields).toMatchObject({ exchange, routingKey: 'a.b' })
      expect(got.properties.headers?.['x-death']).toMatchObject([{ queue, reason: 'rejected' }])
      channel.reject(got, false)
      await eventually(
        'it is dead again',
        async () => (await channel.checkQueue(dead)).messageCount === 6,
      )
      const inbox = await consume(channel, dead)
      await inbox.bodies(6)
      const { headers = {} } = (inbox.messages.at(-1) as ConsumeMessage).properties
      const [death] = (headers?.['x-death'] ?? []) as unknown as { count: number }[]
      expect(death?.count).toBe(2)
    })

    it('skips a message whose forged x-death has names that are too long', async () => {
      const channel = await use().channel()
      const { queue, dead } = await deadLetters(channel, 0)
      const long = 'é'.repeat(128)
      for (const [exchange, key] of [
        ['', long],
        [long, queue],
      ]) {
        const headers = { 'x-death': [{ queue: long, exchange, 'routing-keys': [key] }] }
        channel.sendToQueue(dead, Buffer.from('forged'), { headers })
      }
      await eventually('both wait', async () => (await channel.checkQueue(dead)).messageCount === 2)
      for (const to of ['queue', 'exchange'] as const) {
        await must({ op: 'redriveQueue', vhost, queue: dead, to })
        expect(await over(dead)).toMatchObject({ moved: 0, skipped: 2 })
      }
    })

    it('cancels a redrive', async () => {
      const channel = await use().channel()
      const { dead } = await deadLetters(channel, 10)
      await must({ op: 'redriveQueue', vhost, queue: dead, rate: 1 })
      const { moved } = await must({ op: 'cancelRedrive', vhost, queue: dead })
      expect(moved).toBeLessThan(3)
      await over(dead)
      expect((await drain(channel, dead)).length).toBeGreaterThan(6)
    })
  },
  { warrenOnly: true, profiles: PROFILES.slice(0, 2), admin: true },
)
