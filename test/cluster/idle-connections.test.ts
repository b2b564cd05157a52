// After a takeover, most shards hear of a connection only when it uses them (core/cluster/failover/shard-journal.ts).

import { once } from 'node:events'
import type { ConfirmChannel, GetMessage } from 'amqplib'
import { expect, onTestFinished, test } from 'vitest'
import { isNightly } from '../support/nightly.ts'
import { TestCluster } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { connectAmqp } from './publishers.ts'

/** It numbers confirms, returns and deliveries, and all of those have to go on under the next leader. */
async function roundTrip(channel: ConfirmChannel, queue: string, text: string): Promise<void> {
  const returned = once(channel, 'return')
  channel.sendToQueue(queue, Buffer.from(text), { persistent: true })
  channel.sendToQueue('missing', Buffer.from(text), { mandatory: true })
  await Promise.all([channel.waitForConfirms(), returned])
  channel.nack((await channel.get(queue)) as GetMessage)
  const again = (await channel.get(queue)) as GetMessage
  expect(`${again.content}`).toBe(text)
  channel.ack(again)
}

test.runIf(isNightly).each([1, 3])(
  'connections that were idle while the other nodes went down keep their queues and go on (%i leaders)',
  async (leaders) => {
    const cluster = new TestCluster()
    onTestFinished(() => cluster.remove())
    const settings = [`cluster.leaders=${leaders}`, 'shards=3', 'queue_leader_locator=balanced']
    await cluster.plan({ settings })
    await cluster.start()
    const [leader, node, other] = await cluster.spreadLeaders()
    const kinds = [{}, { exclusive: true }, { durable: false, autoDelete: true }]
    const clients = await Promise.all(
      Array.from({ length: 24 }, async (_, index) => {
        const channel = await (await connectAmqp(node.url, lifeOfTest())).createConfirmChannel()
        const { queue } = await channel.assertQueue(`q${index}`, kinds[index % kinds.length])
        await roundTrip(channel, queue, 'before')
        return { channel, queue }
      }),
    )
    // An acknowledgement has no answer, so a later commit has to show that it is stored.
    for (const { channel, queue } of clients) {
      channel.sendToQueue(queue, Buffer.from('kept'), { persistent: true })
      await channel.waitForConfirms()
    }
    await leader.end('SIGKILL')
    await cluster.healthy([node, other])
    leader.start()
    await cluster.healthy()
    await other.end('SIGTERM')
    for (const { channel, queue } of clients) {
      expect(await channel.get(queue, { noAck: true })).toMatchObject({
        content: Buffer.from('kept'),
      })
      await roundTrip(channel, queue, 'after')
    }
  },
)
