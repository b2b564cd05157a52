// A broker that is stopped in order while messages are on their way between queues of different shards.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import type { Broker } from '../support/broker.ts'
import { startWarren } from '../support/broker.ts'
import { Clients, consume } from '../support/clients.ts'
import { eventually } from '../support/wait.ts'

const dataDir = mkdtempSync(join(tmpdir(), 'warren-stop-'))
const count = 500
let running: Broker | undefined

async function start(): Promise<Broker> {
  running = await startWarren({ dataDir, settings: ['shards=2'] })
  return running
}

afterAll(async () => {
  await running?.stop()
  rmSync(dataDir, { recursive: true, force: true })
})

test('delivers delayed messages and dead letters once', async () => {
  const first = await start()
  const clients = new Clients(first)
  const channel = await clients.confirmChannel()
  const delays = { 'x-delayed-type': 'fanout' }
  await channel.assertExchange('later', 'x-delayed-message', { arguments: delays })
  await channel.assertExchange('dead', 'fanout')
  const queues = ['a', 'b', 'c', 'd']
  for (const queue of queues) {
    await channel.assertQueue(queue)
    await channel.bindQueue(queue, 'later', '')
    await channel.bindQueue(queue, 'dead', '')
  }
  const quorum = {
    'x-queue-type': 'quorum',
    'x-dead-letter-exchange': 'dead',
    'x-dead-letter-strategy': 'at-least-once',
    'x-overflow': 'reject-publish',
  }
  await channel.assertQueue('dies', { arguments: quorum })
  const sent: string[] = []
  for (let i = 0; i < count; i++) {
    const afterMs = 300 + 2 * i
    sent.push(`delayed ${i}`, `dead ${i}`)
    const headers = { 'x-delay': afterMs }
    channel.publish('later', '', Buffer.from(`delayed ${i}`), { persistent: true, headers })
    const options = { persistent: true, expiration: afterMs }
    channel.sendToQueue('dies', Buffer.from(`dead ${i}`), options)
  }
  await channel.waitForConfirms()
  await eventually('messages move', async () => (await channel.checkQueue('d')).messageCount > 100)
  await first.stop()

  const second = await start()
  const reader = await new Clients(second).channel()
  for (const queue of queues) {
    const inbox = await consume(reader, queue, { noAck: true })
    await inbox.bodies(sent.length)
    // This is answered behind any further delivery.
    await reader.checkQueue(queue)
    expect((await inbox.bodies(sent.length)).sort()).toEqual([...sent].sort())
  }
})
