// Confirms of messages that pass several deduplicating exchanges, across kills of the broker.

import { expect, test } from 'vitest'
import { Clients } from '../support/clients.ts'
import { keptData, killed } from '../support/restarts.ts'

const data = keptData()
const messages = 20_000

test('what was confirmed behind two deduplicating exchanges is there after kill -9', async () => {
  // The log of one shard alone decides: it has to be asked after the second exchange too.
  const settings = ['shards=1']
  const first = await data.start({ settings })
  const channel = await new Clients(first).confirmChannel()
  const options = { arguments: { 'x-message-deduplication': true } }
  await channel.assertExchange('one', 'fanout', options)
  await channel.assertExchange('two', 'fanout', options)
  await channel.bindExchange('two', 'one', '')
  await channel.assertQueue('q')
  await channel.bindQueue('q', 'two', '')
  for (let i = 0; i < messages; i++) {
    channel.publish('one', '', Buffer.from(`${i}`), { persistent: true })
  }
  await channel.waitForConfirms()
  await killed(first)

  const second = new Clients(await data.start({ settings }))
  const { messageCount } = await (await second.channel()).checkQueue('q')
  expect(messageCount).toBe(messages)
})
