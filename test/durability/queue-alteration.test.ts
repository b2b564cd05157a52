// Queues whose arguments change, across kills of the broker.

import { expect, test } from 'vitest'
import { AlteredQueue, alterations } from '../support/altered-queue.ts'
import type { Broker } from '../support/broker.ts'
import { Clients, drain, send } from '../support/clients.ts'
import { HttpApi } from '../support/http-api.ts'
import { isNightly } from '../support/nightly.ts'
import { keptData, killed } from '../support/restarts.ts'
import { eventually } from '../support/wait.ts'

const data = keptData()

async function start(): Promise<{ broker: Broker; clients: Clients; api: HttpApi }> {
  const settings = ['shards=2', 'queue_memory_budget=65536']
  const broker = await data.start({ settings, listen: ['http'] })
  return { broker, clients: new Clients(broker), api: new HttpApi(broker) }
}

const sorted = (api: HttpApi, queue: string): Promise<unknown> =>
  eventually('it is sorted', async () => !(await api.get(`/queues/%2F/${queue}`)).body.sorting)

test('a backlog on disk loses nothing and keeps its order if the broker is killed while it changes', async () => {
  const queue = new AlteredQueue('q')
  let node = await start()
  const first = await node.clients.confirmChannel()
  await first.assertQueue('q')
  // More than a generation of the log, so that most are on disk only.
  for (let i = 0; i < 12; i++) await queue.publish(first, 1000, 4000)
  for (const [round, changes] of alterations.slice(0, isNightly ? undefined : 4).entries()) {
    const { api, broker, clients } = node
    const isKilled = isNightly || round % 2 === 0
    const before = JSON.stringify((await api.get('/queues/%2F/q')).body.arguments)
    await queue.underLoad(await clients.confirmChannel(), async () => {
      const answer = api.patch('/queues/%2F/q', { arguments: changes }).catch(() => undefined)
      const now = async (): Promise<string> =>
        JSON.stringify((await api.get('/queues/%2F/q')).body.arguments)
      await eventually('it has changed', async () => (await now()) !== before)
      if (round > 0) await queue.consume(await clients.channel(), 100)
      if (isKilled) await killed(broker)
      await answer
    })
    if (isKilled) node = await start()
    const { arguments: table } = (await node.api.get('/queues/%2F/q')).body
    for (const [name, value] of Object.entries(changes)) expect(table[name] ?? null).toBe(value)
  }
  await sorted(node.api, 'q')
  await queue.consume(await node.clients.channel())
  queue.expectOrder()
  expect(queue.unmarked).toBe(0)
})

test('what a change has made is there after a kill', async () => {
  const first = await start()
  const channel = await first.clients.confirmChannel()
  await channel.assertQueue('transient', { arguments: { 'x-max-length': 10 } })
  await channel.assertQueue('delayed', { arguments: { 'x-queue-type': 'quorum' } })
  await channel.assertQueue('brief', { arguments: { 'x-message-ttl': 3_600_000 } })
  channel.sendToQueue('transient', Buffer.from('a'), { persistent: true })
  send(channel, 'transient', 'b')
  channel.sendToQueue('transient', Buffer.from('c'), { persistent: true })
  const headers = { 'x-opt-delivery-time': Date.now() + 3_600_000 }
  channel.sendToQueue('delayed', Buffer.from('later'), { headers })
  channel.sendToQueue('brief', Buffer.from('old'), { persistent: true })
  await channel.waitForConfirms()
  const changes = {
    transient: { 'x-queue-type': 'quorum', 'x-max-length': null },
    delayed: { 'x-queue-type': 'classic' },
    brief: { 'x-message-ttl': 0 },
  }
  for (const [queue, table] of Object.entries(changes)) {
    await first.api.patch(`/queues/%2F/${queue}`, { arguments: table })
    await sorted(first.api, queue)
  }
  send(channel, 'transient', 'd')
  await channel.waitForConfirms()
  await killed(first.broker)

  const { api, clients } = await start()
  const after = await clients.channel()
  await after.assertQueue('transient', { arguments: { 'x-max-length': 10 } })
  expect(await drain(after, 'transient')).toEqual(['a', 'b', 'c', 'd'])
  expect(await drain(after, 'brief')).toEqual(['old'])
  expect(await drain(after, 'delayed')).toEqual([])
  expect((await api.get('/queues/%2F/delayed/mark')).body.messages_ready).toBe(1)
})
