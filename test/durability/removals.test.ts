// What an operator was told is removed stays so, although the broker is killed at once.

import { existsSync, mkdirSync, readdirSync, watch, writeFileSync } from 'node:fs'
import type { Channel, ConfirmChannel } from 'amqplib'
import { expect, onTestFinished, test } from 'vitest'
import type { Broker } from '../support/broker.ts'
import { Clients, consume } from '../support/clients.ts'
import { keptData, killed } from '../support/restarts.ts'
import { Command, StreamPeer, text, u8, u16, u32 } from '../support/stream-peer.ts'
import { eventually } from '../support/wait.ts'

const data = keptData()
const start = (): Promise<Broker> => data.start({ settings: ['shards=1'], admin: true })
const vhost = '/'

test.each<[string, (broker: Broker, channel: ConfirmChannel) => Promise<unknown>]>([
  ['purged', (_, channel) => channel.purgeQueue('q')],
  [
    'deleted by its position',
    async (broker) => {
      let job = await broker.must({ op: 'deleteMessages', vhost, queue: 'q', positions: [0] })
      while (job.running) job = await broker.must({ op: 'redriveStatus', vhost, queue: 'q' })
    },
  ],
])('a message that was %s does not come back', async (_, remove) => {
  const broker = await start()
  const channel = await new Clients(broker).confirmChannel()
  await channel.assertQueue('q')
  channel.sendToQueue('q', Buffer.from('removed'), { persistent: true })
  await channel.waitForConfirms()
  await remove(broker, channel)
  await killed(broker)
  const after = await new Clients(await start()).channel()
  expect(await after.get('q')).toBe(false)
})

test('a delayed message that was cancelled does not come back', async () => {
  const broker = await start()
  const channel = await new Clients(broker).confirmChannel()
  const exchange = 'later'
  await channel.assertExchange(exchange, 'x-delayed-message', {
    arguments: { 'x-delayed-type': 'fanout' },
  })
  channel.publish(exchange, '', Buffer.from('cancelled'), {
    persistent: true,
    headers: { 'x-delay': 600_000 },
  })
  await channel.waitForConfirms()
  const id = (await broker.must({ op: 'listDelayed', vhost, exchange })).items[0]?.id ?? ''
  expect(await broker.must({ op: 'cancelDelayed', vhost, exchange, id })).toMatchObject({
    done: 1,
  })
  await killed(broker)
  const after = await start()
  expect(await after.must({ op: 'listDelayed', vhost, exchange })).toMatchObject({ count: 0 })
})

test('the space of a deleted stream is freed in the background, also after a crash', async () => {
  await killed(await start())
  const trash = `${data.path}/scratch`
  const left = `${trash}/removed-${crypto.randomUUID()}`
  mkdirSync(left, { recursive: true })
  for (const path of [`${left}/0.segment`, `${trash}/not-ours`]) writeFileSync(path, 'x')
  const channel = await new Clients(await start()).confirmChannel()
  const isEmpty = (): boolean => readdirSync(trash).join() === 'not-ours'
  await eventually('what the crash has left is gone', isEmpty)

  await channel.assertQueue('s', { arguments: { 'x-queue-type': 'stream' } })
  channel.sendToQueue('s', Buffer.from('deleted'))
  await channel.waitForConfirms()
  let wasUsed = false
  const watcher = watch(trash, () => {
    wasUsed = true
  })
  onTestFinished(() => watcher.close())
  await channel.deleteQueue('s')
  await eventually('the stream has passed through the trash', () => wasUsed && isEmpty())
  expect(readdirSync(`${data.path}/shard-0/streams`)).toEqual([])
})

test('nobody waits while slow readers let go of a segment that retention has deleted', async () => {
  const env = { NODE_OPTIONS: `--import ${new URL('slow-close.js', import.meta.url)}` }
  const broker = await data.start({ settings: ['shards=1'], listen: ['stream'], env })
  const clients = new Clients(broker)
  const channel = await clients.confirmChannel()
  const limits = { 'x-stream-max-segment-size-bytes': 500_000, 'x-max-length-bytes': 1_000_000 }
  await channel.assertQueue('s', { arguments: { 'x-queue-type': 'stream', ...limits } })
  const publish = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) {
      channel.sendToQueue('s', Buffer.alloc(100_000))
      await channel.waitForConfirms()
    }
  }
  /** Each reader takes one message and no more, so it stays in the first segment that there is. */
  const readByAmqp = async (): Promise<Channel> => {
    const reader = await clients.channel()
    await reader.prefetch(1)
    const inbox = await consume(reader, 's', { arguments: { 'x-stream-offset': 'first' } })
    await eventually('a message comes by AMQP', () => inbox.messages.length === 1)
    return reader
  }
  const readByStreamProtocol = async (): Promise<StreamPeer> => {
    const peer = await StreamPeer.login(broker.portOf('stream'))
    onTestFinished(() => peer.end())
    await peer.call(Command.subscribe, u8(0), text('s'), u16(1), u16(1), u32(0))
    await peer.next(Command.deliver)
    return peer
  }
  await publish(4)
  const [reader, peer] = [await readByAmqp(), await readByStreamProtocol()]
  const [id] = readdirSync(`${data.path}/shard-0/streams`)
  const oldest = `${data.path}/shard-0/streams/${id}/${'0'.repeat(20)}.segment`
  expect(existsSync(oldest)).toBe(true)
  await publish(30)
  await eventually('the first segment is deleted', () => !existsSync(oldest))

  await reader.close()
  await readByAmqp()
  peer.send(Command.credit, u8(0), u16(100))
  await eventually('the stream client reads on', () => peer.frames.length > 10)
})
