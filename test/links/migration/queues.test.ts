// A migration of queues, one behaviour at a time. ledger.test.ts has them all at once, with crashes.

import type { Channel, Message } from 'amqplib'
import { expect, it } from 'vitest'
import { channelError, consume, drain, getOne } from '../../support/clients.ts'
import { eventually, pause } from '../../support/wait.ts'
import { numbered } from '../site.ts'
import { describeMoves, Move, publish } from './move.ts'

const quorum = { arguments: { 'x-queue-type': 'quorum' } }

describeMoves('a migration', (brokers) => {
  it('brings messages to their consumers on either side, as they were published and in order', async () => {
    const move = await Move.between(brokers())
    const old = await move.old.channel()
    await old.assertExchange('orders', 'topic')
    for (const queue of ['moved', 'stays']) {
      await old.assertQueue(queue, queue === 'moved' ? quorum : {})
      await old.bindQueue(queue, 'orders', 'order.*')
    }
    const options = { messageId: 'm', priority: 3, expiration: '3600000', headers: { a: 1 } }
    const all = numbered(600)
    await publish(old, 'orders', 'order.new', all.slice(0, 300), options)
    await move.start()
    const fresh = await move.fresh.channel()
    await publish(fresh, 'orders', 'order.new', all.slice(300), options)

    for (const inbox of [
      await consume(fresh, 'moved', { noAck: true }),
      await consume(old, 'stays', { noAck: true }),
    ]) {
      expect(await inbox.bodies(600)).toEqual(all)
      for (const at of [0, 599]) {
        expect(inbox.messages[at]).toMatchObject({
          fields: { exchange: 'orders', routingKey: 'order.new' },
          properties: options,
        })
      }
    }
    expect((await move.finish()).counts).toMatchObject([{ fetched: 600, sent: 300, there: 0 }])
    expect(await drain(fresh, 'stays')).toEqual([])
    expect(await move.fresh.names('queues')).toEqual(['moved', 'stays'])
  })

  it('keeps the order of a publisher that goes on while it finishes', async () => {
    const move = await Move.between(brokers())
    const old = await move.old.channel()
    await old.assertQueue('q')
    await publish(old, '', 'q', numbered(5000))
    await move.start()
    const fresh = await move.fresh.channel()
    let count = 5000
    let isOver = false
    const publishing = (async () => {
      for (; !isOver; await pause(1)) {
        await publish(fresh, '', 'q', [count++, count++, count++].map(String))
      }
    })()
    await move.finish()
    isOver = true
    await publishing
    expect(await (await consume(fresh, 'q', { noAck: true })).bodies(count)).toEqual(
      numbered(count),
    )
  })

  it('lets a retry loop and a delay queue go on, and x-death go on counting', async () => {
    const move = await Move.between(brokers())
    const old = await move.old.channel()
    await old.assertExchange('work', 'topic')
    await old.assertExchange('retry', 'topic')
    await old.assertQueue('orders', { deadLetterExchange: 'retry' })
    await old.assertQueue('wait', { deadLetterExchange: 'work', messageTtl: 10 })
    await old.assertQueue('later', { deadLetterExchange: 'work' })
    await old.bindQueue('orders', 'work', 'order.*')
    await old.bindQueue('wait', 'retry', 'order.*')
    await old.bindQueue('later', 'work', 'remind.*')
    await publish(old, 'work', 'order.new', ['a'])
    await publish(old, 'work', 'remind.me', ['b'], { expiration: 3_600_000 })
    old.reject(await eventually('it has come', () => getOne(old, 'orders')), false)
    await move.start()

    const fresh = await move.fresh.channel()
    const inbox = await consume(fresh, 'orders')
    await inbox.bodies(1)
    fresh.reject(inbox.messages[0] as Message, false)
    await inbox.bodies(2)
    const { fields, properties } = inbox.messages[1] as Message
    expect(fields).toMatchObject({ exchange: 'work', routingKey: 'order.new' })
    expect(properties.headers?.['x-death']).toMatchObject([
      { queue: 'wait', count: 2 },
      { queue: 'orders', count: 2 },
    ])
    await move.finish()
    expect(await getOne(fresh, 'later')).toMatchObject({
      fields: { exchange: 'work', routingKey: 'remind.me' },
      properties: { expiration: '3600000' },
    })
  })

  it('gives a message only the rest of its time, where a header tells its age', async () => {
    const move = await Move.between(brokers())
    const old = await move.old.channel()
    await old.assertQueue('due')
    await old.assertQueue('delay', {
      messageTtl: 3_600_000,
      deadLetterExchange: '',
      deadLetterRoutingKey: 'due',
    })
    await old.assertQueue('plain', { messageTtl: 3_600_000 })
    const aged = (ms: number) => ({
      headers: { timestamp_in_ms: { '!': 'long', value: Date.now() - ms } },
    })
    await publish(old, '', 'delay', ['over'], aged(7_200_000))
    await publish(old, '', 'delay', ['half'], aged(1_800_000))
    await publish(old, '', 'plain', ['kept'], aged(7_200_000))
    await move.start()
    await move.finish()
    const fresh = await move.fresh.channel()
    expect(await (await consume(fresh, 'due')).bodies(1)).toEqual(['over'])
    const left = Number((await getOne(fresh, 'delay'))?.properties.expiration)
    expect(left).toBeGreaterThan(1_000_000)
    expect(left).toBeLessThanOrEqual(1_802_000)
    expect(await drain(fresh, 'plain')).toEqual(['kept'])
  })

  it('serves requests and their replies between any two sides', async () => {
    const move = await Move.between(brokers())
    await move.start()
    const sides = { old: await move.old.channel(), fresh: await move.fresh.channel() }
    for (const [name, server] of Object.entries(sides)) {
      await server.assertQueue(`rpc-${name}`, { autoDelete: true })
      await server.consume(
        `rpc-${name}`,
        (request) => request && server.sendToQueue(request.properties.replyTo, request.content),
        { noAck: true },
      )
    }
    await expect.poll(() => move.old.names('queues')).toContain('rpc-fresh')
    for (const [name, client] of Object.entries(sides)) {
      const { queue } = await client.assertQueue('', { exclusive: true })
      for (const replyTo of [queue, 'amq.rabbitmq.reply-to']) {
        const inbox = await consume(client, replyTo, { noAck: true })
        for (const server of Object.keys(sides))
          client.sendToQueue(`rpc-${server}`, Buffer.from(server), { replyTo })
        expect((await inbox.bodies(2)).sort(), `${name} ${replyTo}`).toEqual(['fresh', 'old'])
      }
    }
  })

  it('gives a broadcast once to each temporary queue, and heeds CC and BCC', async () => {
    const move = await Move.between(brokers())
    await move.start()
    const sides = [await move.old.channel(), await move.fresh.channel()]
    const inboxes = []
    for (const channel of sides) {
      await channel.assertExchange('news', 'direct', { autoDelete: true })
      const { queue } = await channel.assertQueue('', { exclusive: true })
      await channel.bindQueue(queue, 'news', 'all')
      inboxes.push(await consume(channel, queue, { noAck: true }))
    }
    const [old, fresh] = sides as [never, never]
    await publish(fresh, 'news', 'all', ['fresh'])
    await publish(fresh, 'news', 'nobody', ['cc'], { CC: 'all' })
    await publish(fresh, 'news', 'nobody', ['bcc'], { BCC: 'all' })
    for (const inbox of inboxes) await inbox.bodies(3)
    await publish(old, 'news', 'all', ['old'])
    for (const inbox of inboxes) {
      expect(await inbox.bodies(4)).toEqual(['fresh', 'cc', 'bcc', 'old'])
      expect(inbox.messages[2]?.properties.headers ?? {}).not.toHaveProperty('BCC')
    }
  })

  it('declares on each side what clients declare on the other, and takes its own away', async () => {
    const move = await Move.between(brokers())
    const old = await move.old.channel()
    await old.assertQueue('first')
    await old.bindQueue('first', 'amq.direct', 'gone')
    await move.start()
    const fresh = await move.fresh.channel()
    await fresh.unbindQueue('first', 'amq.direct', 'gone')
    await fresh.assertExchange('new', 'fanout')
    await fresh.assertQueue('new')
    await fresh.bindQueue('new', 'new', '')
    await fresh.bindExchange('new', 'amq.direct', 'gone')
    await publish(fresh, 'amq.direct', 'gone', ['a'])
    await old.assertQueue('late', quorum)
    await publish(old, '', 'late', ['b'])
    // `basic.get` finds nothing at first, and makes the migration fetch.
    expect(
      (
        await eventually('it has come', () => getOne(fresh, 'new', { noAck: true }))
      ).content.toString(),
    ).toBe('a')
    await move.finish()
    expect(await drain(fresh, 'late')).toEqual(['b'])
    expect(await drain(fresh, 'first')).toEqual([])
    expect(await move.old.names('queues')).toEqual(['first', 'late'])
    expect(await move.old.names('exchanges')).toEqual([])
  })

  it('holds publishes back, untouched, while the old broker refuses what they need', async () => {
    const move = await Move.between(brokers())
    const { api, vhost } = move.fresh
    await (await move.old.channel()).assertQueue('due')
    await move.start()
    await move.old.api.put(`/vhost-limits/${vhost}/max-queues`, { value: 1 })
    await api.put(`/policies/${vhost}/none`, { pattern: '^amq', definition: { 'max-length': 0 } })
    const fresh = await move.fresh.channel()
    await fresh.assertQueue('delay', { deadLetterExchange: '', deadLetterRoutingKey: 'due' })
    await publish(fresh, '', 'delay', ['a', 'b'], { expiration: 0, CC: 'amq.migration' })
    await expect
      .poll(() => move.status())
      .toMatchObject({
        counts: [{ waiting: 2 }],
        problems: [expect.stringMatching(/queue 'delay'.*limit/)],
      })
    await move.finish()
    expect(await (await consume(fresh, 'due')).bodies(2)).toEqual(['a', 'b'])
  })

  it('lets no client at the outbox', async () => {
    const move = await Move.between(brokers())
    await move.start()
    const outbox = 'amq.migration'
    for (const act of [
      (channel: Channel) => channel.get(outbox),
      (channel: Channel) => channel.purgeQueue(outbox),
      (channel: Channel) => channel.deleteQueue(outbox),
      (channel: Channel) => channel.bindQueue(outbox, 'amq.fanout', ''),
    ]) {
      const channel = await move.fresh.channel()
      expect(await channelError(channel, () => act(channel))).toMatchObject({ code: 403 })
    }
  })

  it('returns a mandatory message that no queue is bound for', async () => {
    const move = await Move.between(brokers())
    await move.start()
    const fresh = await move.fresh.channel()
    const returned: string[] = []
    fresh.on('return', ({ content }) => returned.push(content.toString()))
    await fresh.assertQueue('q')
    await publish(fresh, '', 'q', ['routed'], { mandatory: true })
    await publish(fresh, 'amq.direct', 'nobody', ['lost'], { mandatory: true })
    expect(returned).toEqual(['lost'])
  })

  it('brings back what waits here when the consumer is there, and all at undo', async () => {
    const move = await Move.between(brokers())
    const old = await move.old.channel()
    await old.assertExchange('failures', 'topic')
    await old.assertQueue('failed')
    await old.bindQueue('failed', 'failures', '#.new')
    for (const queue of ['orders', 'audit']) {
      await old.assertQueue(queue, { deadLetterExchange: 'failures' })
      await old.bindQueue(queue, 'amq.topic', 'order.*')
    }
    await publish(old, 'amq.topic', 'order.new', ['rejected', 'held'])
    await move.start()
    const failed = await consume(old, 'failed', { noAck: true })
    const fresh = await move.fresh.channel()
    const inbox = await consume(fresh, 'orders')
    await inbox.bodies(2)
    fresh.reject(inbox.messages[0] as Message, false)
    expect(await failed.bodies(1)).toEqual(['rejected'])
    expect(failed.messages[0]?.fields).toMatchObject({
      exchange: 'failures',
      routingKey: 'order.new',
    })

    await publish(fresh, 'amq.topic', 'order.new', ['last'])
    await move.undo()
    const back = await consume(old, 'orders')
    expect((await back.bodies(2)).sort()).toEqual(['held', 'last'])
    const held = back.messages.find(({ content }) => content.toString() === 'held')
    expect(held).toMatchObject({
      fields: { routingKey: 'order.new' },
      properties: { headers: { 'x-original-exchange': 'amq.topic' } },
    })
    expect(await drain(old, 'audit')).toEqual(['rejected', 'held', 'last'])
    expect(await move.old.names('exchanges')).toEqual(['failures'])
    expect(await move.fresh.names('queues')).toEqual(['audit', 'failed', 'orders'])
  })

  it('takes the shovels along at the end, so that they never run twice', async () => {
    const move = await Move.between(brokers())
    const { api, vhost } = move.old
    const uri = `amqp:///${vhost}`
    const value = { 'src-uri': uri, 'src-queue': 'in', 'dest-uri': uri, 'dest-queue': 'out' }
    const old = await move.old.channel()
    for (const queue of ['in', 'out']) await old.assertQueue(queue)
    await api.put(`/parameters/shovel/${vhost}/s`, { value })
    await move.start()
    expect((await move.fresh.api.get(`/parameters/shovel/${vhost}`)).body).toEqual([])
    const fresh = await move.fresh.channel()
    const inbox = await consume(fresh, 'out', { noAck: true })
    await publish(fresh, '', 'in', ['before'])
    await inbox.bodies(1)
    await move.finish()
    await publish(fresh, '', 'in', ['after'])
    expect(await inbox.bodies(2)).toEqual(['before', 'after'])
    expect((await api.get(`/parameters/shovel/${vhost}`)).body).toEqual([])
  })
})
