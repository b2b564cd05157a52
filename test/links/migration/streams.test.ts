// A migration of streams. The stream here is a copy of the one there until the end.

import { once } from 'node:events'
import type { ConfirmChannel, ConsumeMessage } from 'amqplib'
import { expect, it, onTestFinished } from 'vitest'
import { consume } from '../../support/clients.ts'
import { keptData, killed } from '../../support/restarts.ts'
import { connectRhea, discardRhea } from '../../support/rhea-client.ts'
import { streams } from '../../support/stream-library.ts'
import { eventually } from '../../support/wait.ts'
import { numbered } from '../site.ts'
import type { Brokers } from './move.ts'
import { describeMoves, Move, publish, Side } from './move.ts'
import type { Read } from './stream-side.ts'
import { bodiesOf, StreamSide, textOf, upTo } from './stream-side.ts'

const { Offset } = streams
const data = keptData()
const stream = { 'x-queue-type': 'stream' }

async function withStream(
  brokers: Brokers,
  more: object = {},
): Promise<[Move, StreamSide, ConfirmChannel]> {
  const move = await Move.between(brokers)
  const channel = await move.old.channel()
  await channel.assertQueue('events', { arguments: { ...stream, ...more } })
  return [move, await StreamSide.on(move.old), channel]
}

async function readByAmqp(side: Side, count: number, args: object = {}): Promise<ConsumeMessage[]> {
  const channel = await side.channel()
  await channel.prefetch(10_000)
  const inbox = await consume(channel, 'events', {
    arguments: { 'x-stream-offset': 'first', ...args },
  })
  await inbox.bodies(count)
  return inbox.messages
}

function asRead(messages: readonly ConsumeMessage[]): Read[] {
  return messages.map(({ content, properties }) => [
    properties.headers?.['x-stream-offset'],
    textOf(content),
  ])
}

describeMoves('a migration of streams', (brokers) => {
  it('keeps offsets, times, stored offsets and publishing ids', async () => {
    const [move, old, channel] = await withStream(brokers())
    const id = 2n ** 60n + 1n
    await (await old.writer('ledger')).send(['a', 'b'], id)
    // In RabbitMQ, this takes an offset.
    await old.store('billing', 1)
    const before = Date.now()
    await eventually('the next millisecond', () => Date.now() > before + 1)
    await publish(channel, '', 'events', ['c'], { messageId: 'm', headers: { h: 'v' } })
    const writer = await old.writer()
    await writer.publisher.sendSubEntries(
      ['d', 'e'].map((body) => ({ content: Buffer.from(body) })),
    )
    await writer.send(['f', 'g'])
    const there = await old.read('g')
    // The client gives the messages of a sub-entry batch wrong offsets.
    const thereByAmqp = asRead(await readByAmqp(move.old, 7))
    await move.start()
    await old.close()
    await move.finish()

    const fresh = await StreamSide.on(move.fresh)
    expect(await fresh.read('g')).toEqual(there)
    expect(await fresh.read('g', Offset.timestamp(new Date(before + 1)))).toEqual(there.slice(2))
    expect(await fresh.stored('billing')).toBe(1)
    const byAmqp = await readByAmqp(move.fresh, 7)
    expect(asRead(byAmqp)).toEqual(thereByAmqp)
    expect(byAmqp[2]?.properties).toMatchObject({ messageId: 'm', headers: { h: 'v' } })
    const ledger = await fresh.writer('ledger')
    expect(await ledger.publisher.getLastPublishingId()).toBe(id + 1n)
    await ledger.send(['b', 'h'], id + 1n)
    expect(await fresh.read('h')).toEqual([...there, [(there.at(-1)?.[0] ?? 0) + 1, 'h']])
  })

  it('divides a large chunk', async () => {
    const [move, old] = await withStream(brokers())
    await old.write('a', 'b'.repeat(700_000), 'c', 'd'.repeat(200_000))
    await move.start()
    expect(asRead(await readByAmqp(move.fresh, 4))).toEqual(asRead(await readByAmqp(move.old, 4)))
  })

  it('lets publishers and readers switch one at a time', async () => {
    const [move, old] = await withStream(brokers())
    await (await old.writer('orders')).send(['a1', 'a2'], 1n)
    await move.start()
    const fresh = await StreamSide.on(move.fresh)
    const readers = [await old.follow(Offset.first()), await fresh.follow(Offset.first())]
    const fromNow = await fresh.follow(Offset.next())
    const orders = await fresh.writer('orders', true)
    expect(await orders.publisher.getLastPublishingId()).toBe(2n)
    await orders.send(['a2', 'b3'], 2n)
    // The old broker has what was confirmed here.
    const again = await (await StreamSide.on(move.old)).writer('orders')
    expect(await again.publisher.getLastPublishingId()).toBe(3n)
    await old.write('c')
    await publish(await move.fresh.channel(), '', 'events', ['d'])

    const [there = [], here] = await Promise.all(readers.map((read) => upTo(read, 'd')))
    expect(bodiesOf(there)).toEqual(['a1', 'a2', 'b3', 'c', 'd'])
    expect(here).toEqual(there)
    expect(await upTo(fromNow, 'd')).toEqual(there.slice(2))
    for (const side of [old, fresh])
      expect(bodiesOf(await upTo(await side.follow(Offset.first(), 'b'), 'b3'))).toEqual(['b3'])
    for (const offset of [1, 3, 2]) {
      await old.store('billing', offset)
      expect(await fresh.stored('billing')).toBe(offset)
    }
    const named = await readByAmqp(move.fresh, 2, { 'x-stream-consumer-name': 'billing' })
    expect(asRead(named)).toEqual(there.slice(3))
  })

  it('serves clients of AMQP 1.0, whose reader begins at the end that the old broker has', async () => {
    const [move, old] = await withStream(brokers())
    await old.write('a')
    await move.start()
    const connection = connectRhea(move.fresh.broker, { hostname: `vhost:${move.fresh.vhost}` })
    onTestFinished(() => discardRhea(connection))
    const receiver = connection.open_receiver('/queues/events')
    const first = once(receiver, 'message')
    await once(receiver, 'receiver_open')
    const sender = connection.open_sender('/queues/events')
    await once(sender, 'sendable')
    sender.send({ body: 'b' })
    expect((await first)[0].message.message_annotations).toMatchObject({ 'x-stream-offset': 1 })
  })

  it('loses and repeats nothing of a publisher that goes on during finish', async () => {
    const [move, old] = await withStream(brokers())
    await move.start()
    await old.close()
    const fresh = await StreamSide.on(move.fresh)
    const writer = await fresh.writer()
    const sent: string[] = []
    const send = async (): Promise<void> => {
      const bodies = numbered(20).map((body) => `${sent.length}.${body}`)
      sent.push(...bodies)
      await writer.send(bodies)
    }
    await send()
    let isFinished = false
    const finished = move.finish().finally(() => {
      isFinished = true
    })
    while (!isFinished) await send()
    await finished
    await send()
    expect(await fresh.read(sent.at(-1) ?? '')).toEqual([...sent.entries()])
  })

  it('takes a dead letter to the old broker, under its exchange, and begins at a high offset', async () => {
    const limits = { 'x-max-length-bytes': 20_000, 'x-stream-max-segment-size-bytes': 10_000 }
    const [move, old, channel] = await withStream(brokers(), limits)
    await channel.assertExchange('dead', 'fanout')
    await channel.bindQueue('events', 'dead', '')
    await channel.assertQueue('work', { deadLetterExchange: 'dead' })
    let next = 0
    await expect
      .poll(async () => {
        next++
        await old.write('x'.repeat(11_000))
        return (await old.client.streamStatsRequest('events')).firstChunkId
      })
      .toBeGreaterThan(3n)
    await move.start()
    const fresh = await move.fresh.channel()
    await publish(fresh, '', 'work', ['letter'])
    await fresh.consume('work', (letter) => letter && fresh.reject(letter, false))

    for (const side of [move.old, move.fresh]) {
      const headers = { 'x-first-death-queue': 'work', 'x-stream-offset': next }
      expect(await readByAmqp(side, 1, { 'x-stream-offset': next })).toMatchObject([
        { fields: { exchange: 'dead', routingKey: 'work' }, properties: { headers } },
      ])
    }
    const { client } = await StreamSide.on(move.fresh)
    expect((await client.streamStatsRequest('events')).firstChunkId).toBeGreaterThan(3n)
  })

  it('carries stored offsets back with undo, and goes on at the next start', async () => {
    const [move, old] = await withStream(brokers())
    await old.write('a', 'b', 'c')
    await old.store('stays', 0)
    await move.start()
    const fresh = await StreamSide.on(move.fresh)
    await fresh.write('d')
    await fresh.store('moved', 2)
    await old.store('stays', 1)
    await fresh.close()
    await move.undo()
    expect([await old.stored('moved'), await old.stored('stays')]).toEqual([2, 1])

    await old.write('e')
    await move.start()
    const there = await old.read('e')
    expect(bodiesOf(there)).toEqual(['a', 'b', 'c', 'd', 'e'])
    expect(await (await StreamSide.on(move.fresh)).read('e')).toEqual(there)
  })

  it('does not mix two streams of one name', async () => {
    const [move, old, channel] = await withStream(brokers())
    await old.write('first')
    await old.close()
    await move.start()
    await readByAmqp(move.fresh, 1)
    await move.undo()
    await channel.deleteQueue('events')
    await channel.assertQueue('events', { arguments: stream })
    await publish(channel, '', 'events', ['second', 'third'])
    await move.start()
    await expect
      .poll(async () => (await move.status()).problems.join())
      .toMatch(/'events'.*other messages/)

    await (await move.fresh.channel()).deleteQueue('events')
    await (await move.fresh.channel()).assertQueue('events', { arguments: stream })
    expect(bodiesOf(asRead(await readByAmqp(move.fresh, 2)))).toEqual(['second', 'third'])
  })

  it('moves a super stream, and follows a stream that is created here', async () => {
    const [move, old, channel] = await withStream(brokers())
    await old.client.createSuperStream({ streamName: 'parts' }, undefined, 2)
    await publish(channel, 'parts', '1', ['a'])
    await move.start()
    const fresh = await StreamSide.on(move.fresh, 'parts-1')
    expect(await fresh.client.queryPartitions({ superStream: 'parts' })).toEqual([
      'parts-0',
      'parts-1',
    ])
    expect(await fresh.read('a')).toEqual([[0, 'a']])

    await fresh.client.createStream({ stream: 'new' })
    await (await StreamSide.on(move.fresh, 'new')).write('b')
    expect(await (await StreamSide.on(move.old, 'new')).read('b')).toEqual([[0, 'b']])
  })

  it('appends what reaches the old broker after it was closed', async ({ skip }) => {
    skip(brokers().isRabbitmq, 'it needs a plugin to delay messages')
    const [move, old, channel] = await withStream(brokers())
    await old.write('a')
    await old.close()
    // The migration waits for this message in its last phase.
    await channel.assertExchange('later', 'x-delayed-message', {
      arguments: { 'x-delayed-type': 'fanout' },
    })
    await publish(channel, 'later', '', ['never'], { headers: { 'x-delay': 3_600_000 } })
    await expect
      .poll(async () =>
        (await move.fresh.api.post('/migration/plan', move.request())).body.differences.join(),
      )
      .toContain('(1 now)')
    await move.start()
    await move.old.disconnect()
    await move.take('finish')
    await move.reach('checking')
    const fresh = await StreamSide.on(move.fresh)
    await fresh.write('b')
    await publish(await move.old.channel(), '', 'events', ['late'])
    await move.fresh.api.post('/migration/finish', { force: true })
    await move.reach('finished')
    expect(await fresh.read('late')).toEqual([...['a', 'b', 'late'].entries()])
  })

  it('keeps the offsets without the stream protocol', async () => {
    const [move, old, channel] = await withStream(brokers())
    await channel.assertExchange('logs', 'fanout')
    await channel.bindQueue('events', 'logs', '')
    await publish(channel, 'logs', 'key', ['a'], { messageId: 'm' })
    await old.store('billing', 0)
    await old.close()
    await publish(channel, 'logs', 'key', numbered(3000))
    const start = await move.fresh.api.post('/migration/start', {
      ...move.request(),
      stream: 'none',
    })
    expect(start.status).toBe(200)
    const fresh = await StreamSide.on(move.fresh)
    await fresh.write('y')
    await publish(channel, '', 'events', ['z'])
    const there = asRead(await readByAmqp(move.old, 3003))
    await move.finish()

    const here = await readByAmqp(move.fresh, 3003)
    expect(asRead(here)).toEqual(there)
    expect(bodiesOf(there).slice(-2)).toEqual(['y', 'z'])
    expect(here[0]).toMatchObject({
      fields: { exchange: 'logs', routingKey: 'key' },
      properties: { messageId: 'm' },
    })
  })

  it('says in the plan what streams lose, and refuses to start with one that only this node has', async () => {
    const [move, old] = await withStream(brokers())
    await old.write('a')
    const plan = async (more: object = {}) =>
      (await move.fresh.api.post('/migration/plan', { ...move.request(), ...more })).body
    const { cannot_move: lost, vhosts } = await plan()
    expect(vhosts[0].also.join()).toContain('1 stream with')
    expect(lost.join()).not.toContain('stream')
    expect((await plan({ stream: 'none' })).cannot_move.join()).toMatch(/times .* stream 'events'/)

    const { api, vhost } = move.fresh
    await api.put(`/vhosts/${vhost}`)
    await api.put(`/permissions/${vhost}/guest`, { configure: '.*', write: '.*', read: '.*' })
    const fresh = await move.fresh.channel()
    await fresh.assertQueue('own', { arguments: stream })
    await publish(fresh, '', 'own', ['a'])
    await expect.poll(async () => (await plan()).obstacles.join()).toMatch(/stream 'own'/)
  })

  it('copies each message once although this node is killed', async () => {
    const [move, old] = await withStream(brokers())
    const start = async (): Promise<Side> =>
      new Side(
        await data.start({ listen: ['http', 'stream'], settings: ['shards=2'] }),
        move.old.vhost,
      )
    const fresh = await start()
    const writer = await old.writer('orders')
    const bodies = numbered(300)
    await writer.send(bodies.slice(0, 100))
    await fresh.api.post('/migration/start', move.request())
    await readByAmqp(fresh, 1)
    const written = writer.send(bodies.slice(100, 200))
    await killed(fresh.broker)
    await written
    await old.store('billing', 7)
    await writer.send(bodies.slice(200))

    const again = await StreamSide.on(await start())
    const last = bodies.at(-1) ?? ''
    expect(await again.read(last)).toEqual(await old.read(last))
    expect(await again.stored('billing')).toBe(7)
    // The client would wait for ever to close once its broker is killed.
    await again.close()
  })
})
