// A restart loses a transient message, so a persistent one with the same id must not be dropped for it.

import { describe, expect, test } from 'vitest'
import type { Broker } from '../support/broker.ts'
import { Clients, drain } from '../support/clients.ts'
import { keptData, killed } from '../support/restarts.ts'

const data = keptData()
const byMessage = { 'x-message-deduplication': true }
const cache = { ...byMessage, 'x-cache-size': 10 }
/** Each is an exchange and the queue behind it. */
const routes = [
  { name: 'queue', queue: byMessage },
  { name: 'cache', queue: cache },
  { name: 'exchange', exchange: cache },
  { name: 'both', exchange: cache, queue: byMessage },
]

/** Publishes along all routes, with one id. The bodies that begin with 'p' are persistent. */
async function publish(broker: Broker, bodies: string[]) {
  const channel = await new Clients(broker).confirmChannel()
  const headers = { 'x-deduplication-header': 'id' }
  for (const { name, exchange, queue } of routes) {
    await channel.assertExchange(name, 'fanout', { arguments: exchange })
    await channel.assertQueue(name, { arguments: queue })
    await channel.bindQueue(name, name, '')
    for (const body of bodies)
      channel.publish(name, '', Buffer.from(body), { headers, persistent: body.startsWith('p') })
  }
  await channel.waitForConfirms()
  return channel
}

describe('a persistent duplicate of a transient message', () => {
  const settings = ['shards=2']

  test('passes once, and is there after kill -9', async () => {
    const first = await data.start({ settings })
    const before = await publish(first, ['t1', 't2', 'p1', 'p2', 't3'])
    for (const { name } of routes)
      expect((await before.checkQueue(name)).messageCount, name).toBe(2)
    await killed(first)

    const after = await publish(await data.start({ settings }), ['p3', 't4'])
    for (const { name } of routes) expect(await drain(after, name), name).toEqual(['p1'])
  })

  test('passes once if it comes after the restart', async () => {
    const first = await data.start({ settings })
    await publish(first, ['t1'])
    await first.stop()

    const after = await publish(await data.start({ settings }), ['p1', 'p2'])
    for (const { name } of routes) expect(await drain(after, name), name).toEqual(['p1'])
  })
})
