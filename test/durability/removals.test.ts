// What an operator was told is removed stays so, although the broker is killed at once.

import type { ConfirmChannel } from 'amqplib'
import { expect, test } from 'vitest'
import type { Broker } from '../support/broker.ts'
import { Clients } from '../support/clients.ts'
import { keptData, killed } from '../support/restarts.ts'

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
