// What an operator was told is removed stays so, although the broker is killed at once.

import { mkdirSync, readdirSync, watch, writeFileSync } from 'node:fs'
import type { ConfirmChannel } from 'amqplib'
import { expect, onTestFinished, test } from 'vitest'
import type { Broker } from '../support/broker.ts'
import { Clients } from '../support/clients.ts'
import { keptData, killed } from '../support/restarts.ts'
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
  expect(await broker.must({ op: 'cancelDelayed', vhost, exchange, id: '0-0' })).toMatchObject({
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
