// Many messages, or many queues, in one turn of a shard, so that their records in the log follow each other closely.

import type { ConfirmChannel } from 'amqplib'
import { expect, test } from 'vitest'
import { Clients, drain } from '../support/clients.ts'
import { keptData, killed } from '../support/restarts.ts'

const data = keptData()
const numbers = (count: number): string[] => Array.from({ length: count }, (_, i) => `${i}`)

/** Starts a broker, lets `work` use it, and kills it when all is confirmed. */
async function untilKilled(work: (channel: ConfirmChannel) => Promise<void>): Promise<void> {
  const broker = await data.start({ settings: ['shards=1'] })
  const clients = new Clients(broker)
  const channel = await clients.confirmChannel()
  await work(channel)
  await channel.waitForConfirms()
  await clients.close()
  await killed(broker)
}

test('messages and their ids for deduplication are both stored as they came', async () => {
  const publishAll = (channel: ConfirmChannel): void => {
    for (const id of numbers(50)) {
      const headers = { 'x-deduplication-header': id }
      channel.sendToQueue('unique', Buffer.from(id), { persistent: true, headers })
      channel.sendToQueue('other', Buffer.from(id), { persistent: true })
    }
  }
  await untilKilled(async (channel) => {
    await channel.assertQueue('unique', { arguments: { 'x-message-deduplication': true } })
    await channel.assertQueue('other')
    publishAll(channel)
  })
  await untilKilled(async (channel) => {
    expect(await drain(channel, 'other')).toEqual(numbers(50))
    publishAll(channel)
    await channel.waitForConfirms()
    expect(await drain(channel, 'unique')).toEqual(numbers(50))
  })
})
