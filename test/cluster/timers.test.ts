// What falls due while the leader changes has to wait for the consumers.

import { once } from 'node:events'
import type { ConfirmChannel } from 'amqplib'
import { expect, onTestFinished, test } from 'vitest'
import { consume } from '../support/clients.ts'
import type { TestNode } from './cluster.ts'
import { CLUSTER_PATIENCE_MS, hasNatsServer, TestCluster } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { connectAmqp, connectAmqp10 } from './publishers.ts'

const isLongForm = process.env['CLUSTER_LONG'] !== undefined

/** Lets delayed messages, dead letters and a shovel feed the exchange for some seconds. Returns how many will come. */
async function feed(node: TestNode, channel: ConfirmChannel): Promise<number> {
  const count = 80
  await channel.assertQueue('dying', { deadLetterExchange: 'later' })
  await channel.assertQueue('shovelled')
  const persistent = true
  for (let i = 1; i <= count; i++) {
    channel.publish('later', '', Buffer.from(`delayed ${i}`), {
      persistent,
      headers: { 'x-delay': i * 50 },
    })
    channel.sendToQueue('dying', Buffer.from(`dead ${i}`), { persistent, expiration: i * 50 })
    channel.sendToQueue('shovelled', Buffer.from(`shovelled ${i}`), { persistent })
  }
  await channel.waitForConfirms()
  const ends = {
    'src-uri': 'amqp://',
    'src-queue': 'shovelled',
    'dest-uri': 'amqp://',
    'dest-exchange': 'later',
  }
  await node.api('/parameters/shovel/%2F/feed', 'PUT', { value: { ...ends, 'max-rate': 20 } })
  return 3 * count
}

test.runIf(isLongForm && hasNatsServer()).each(['SIGSTOP', 'SIGTERM'] as const)(
  'consumers keep their queues and get their delayed messages after a %s of the leader',
  { timeout: 3 * CLUSTER_PATIENCE_MS },
  async (signal) => {
    const cluster = new TestCluster()
    onTestFinished(() => cluster.remove())
    await cluster.plan({ settings: ['shards=3', 'cluster.leaders=1'] })
    await cluster.start()
    const [leader, node, other] = await cluster.healthy()
    const channel = await (await connectAmqp(node.url, lifeOfTest())).createConfirmChannel()
    await channel.assertExchange('later', 'fanout', { arguments: { 'x-delayed-exchange': true } })
    const inboxes = await Promise.all(
      [...'abcdef'].map(async (queue, i) => {
        await channel.assertQueue(queue, i % 2 === 0 ? { maxLength: 1 } : { messageTtl: 0 })
        await channel.bindQueue(queue, 'later', '')
        return consume(channel, queue)
      }),
    )
    await channel.assertExchange('refused', 'fanout', { arguments: { 'x-delayed-exchange': true } })
    await channel.assertQueue('full', { maxLength: 1, overflow: 'reject-publish' })
    await channel.bindQueue('full', 'refused', '')
    for (const body of 'xyz')
      channel.publish('refused', '', Buffer.from(body), {
        persistent: true,
        headers: { 'x-delay': 1 },
      })
    await channel.assertQueue('expiring')
    await consume(channel, 'expiring')
    await node.api('/policies/%2F/expiring', 'PUT', {
      pattern: 'expiring',
      definition: { expires: 1 },
    })
    const byAmqp10 = new Set<unknown>()
    await channel.assertQueue('credited', { messageTtl: 0 })
    await channel.bindQueue('credited', 'later', '')
    const receiver = connectAmqp10(node, lifeOfTest()).open_receiver('/queues/credited')
    receiver.on('message', ({ message }) => byAmqp10.add(String(message.body.content)))
    await once(receiver, 'receiver_open')
    const count = await feed(node, channel)
    await inboxes[0]?.bodies(40)
    // A leader that hands over waits for this gateway, while the other ones have left.
    if (signal === 'SIGTERM') other.freezeGateway()
    leader.signal(signal)

    const counts = () =>
      Promise.all(inboxes.map(async (each) => new Set(await each.bodies(0)).size))
    await expect.poll(counts, { timeout: CLUSTER_PATIENCE_MS }).toEqual(inboxes.map(() => count))
    await expect.poll(() => byAmqp10.size).toBe(count)
    expect((await (await consume(channel, 'full')).bodies(3)).sort()).toEqual([...'xyz'])
    expect((await channel.checkQueue('expiring')).consumerCount).toBe(1)
  },
)
