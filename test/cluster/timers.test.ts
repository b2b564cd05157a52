// What falls due while the leader changes has to wait for the consumers.

import { expect, onTestFinished, test } from 'vitest'
import { consume } from '../support/clients.ts'
import { CLUSTER_PATIENCE_MS, hasNatsServer, TestCluster } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { connectAmqp } from './publishers.ts'

const isLongForm = process.env['CLUSTER_LONG'] !== undefined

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
    const full = { maxLength: 1, overflow: 'reject-publish' }
    await channel.assertQueue('full', full)
    await channel.bindQueue('full', 'later', '')
    await channel.assertQueue('expiring')
    await consume(channel, 'expiring')
    await node.api('/policies/%2F/expiring', 'PUT', {
      pattern: 'expiring',
      definition: { expires: 1 },
    })
    const count = 50
    for (let i = 0; i < count; i++) {
      const options = { persistent: true, headers: { 'x-delay': 1 + i * 50 } }
      channel.publish('later', '', Buffer.from(`${i}`), options)
    }
    await channel.waitForConfirms()
    await inboxes[0]?.bodies(3)
    // A leader that hands over waits for this gateway, while the other ones have left.
    if (signal === 'SIGTERM') other.freezeGateway()
    leader.signal(signal)

    inboxes.push(await consume(channel, 'full'))
    const counts = () =>
      Promise.all(inboxes.map(async (each) => new Set(await each.bodies(0)).size))
    await expect.poll(counts, { timeout: CLUSTER_PATIENCE_MS }).toEqual(inboxes.map(() => count))
    expect((await channel.checkQueue('expiring')).consumerCount).toBe(1)
  },
)
