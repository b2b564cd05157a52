// What an operator was shown before a crash names nothing else after it, and a reset offset stays reset.

import { expect, test } from 'vitest'
import { Clients, consume, send } from '../support/clients.ts'
import { keptData, killed } from '../support/restarts.ts'
import { eventually } from '../support/wait.ts'

const data = keptData()
const start = () => data.start({ settings: ['shards=1'], admin: true })
const vhost = '/'

test('the id of a delayed message is not used again, and reset offsets survive kill -9', async () => {
  const before = await start()
  const channel = await new Clients(before).confirmChannel()
  const [later, stream] = [
    { vhost, exchange: 'later' },
    { vhost, queue: 'events' },
  ]
  await channel.assertExchange('later', 'fanout', { arguments: { 'x-delayed-exchange': true } })
  const delayed = { headers: { 'x-delay': 600_000 } }
  channel.publish('later', '', Buffer.from('old'), delayed)
  await channel.assertQueue('events', { arguments: { 'x-queue-type': 'stream' } })
  send(channel, 'events', 'a', 'b', 'c')
  await channel.waitForConfirms()
  const id = (await before.must({ op: 'listDelayed', ...later })).items[0]?.id ?? ''
  await channel.prefetch(10)
  for (const name of ['back', 'zero', 'kept']) {
    const args = { 'x-stream-offset': 'first', 'x-stream-consumer-name': name }
    await (await consume(channel, 'events', { arguments: args })).bodies(3)
  }
  channel.ackAll()
  await channel.close()
  await before.must({ op: 'resetOffset', ...stream, name: 'back', expected: 3, next: 1 })
  await before.must({ op: 'resetOffset', ...stream, name: 'zero', expected: 3, next: 0 })
  const offsets = { op: 'streamOffsets', ...stream, limit: 9 } as const
  const { bytes } = await before.must(offsets)
  await killed(before)

  const after = await start()
  const { stored, bytes: bytesAfter } = await after.must(offsets)
  expect(stored.map(({ name, next, offset }) => [name, next, offset ?? 'none'])).toEqual([
    ['zero', 0, 'none'],
    ['back', 1, 0],
    ['kept', 3, 2],
  ])
  expect(bytesAfter).toBeGreaterThanOrEqual(bytes)
  const again = await new Clients(after).confirmChannel()
  again.publish('later', '', Buffer.from('new'), delayed)
  const list = { op: 'listDelayed', ...later } as const
  await eventually('it waits', async () => (await after.must(list)).count === 1)
  for (const op of ['cancelDelayed', 'deliverDelayed'] as const)
    expect(await after.must({ op, ...later, id })).toEqual({ done: 0 })
  expect((await after.must(list)).count).toBe(1)
})
