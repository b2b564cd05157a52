// A queue whose arguments change while its leader does.

import { expect, onTestFinished, test } from 'vitest'
import { AlteredQueue, alterations } from '../support/altered-queue.ts'
import { isNightly } from '../support/nightly.ts'
import { hasNatsServer } from '../support/tools.ts'
import { TestCluster } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { connectAmqp } from './publishers.ts'

test.runIf(hasNatsServer()).each(isNightly ? [1, 3] : [1])(
  'with %i leaders, an altered queue keeps its messages in order over a takeover',
  async (leaders) => {
    const cluster = new TestCluster()
    onTestFinished(() => cluster.remove())
    await cluster.plan({ settings: [`cluster.leaders=${leaders}`, `shards=${leaders}`] })
    await cluster.start()
    const [leader, node] = await cluster.healthy()
    const connection = await connectAmqp(node.url, lifeOfTest())
    const channel = await connection.createConfirmChannel()
    const queue = new AlteredQueue('q')
    await channel.assertQueue('q')
    await queue.publish(channel, 5000)
    await cluster.until('it has a standby', () => node.hasReadyStandby())
    const path = '/queues/%2F/q'
    const shown = async (): Promise<{ type?: string; sorting?: boolean }> =>
      node
        .api(path)
        .then((answer) => answer.json() as object)
        .catch(() => ({}))
    await queue.underLoad(channel, async () => {
      expect((await node.api(path, 'PATCH', { arguments: alterations[0] })).status).toBe(204)
      const answer = node.api(path, 'PATCH', { arguments: alterations[2] }).catch(() => undefined)
      await cluster.until('it has changed', async () => (await shown()).type === 'quorum')
      await leader.end('SIGKILL')
      await answer
      await queue.publish(channel, 50)
    })
    await cluster.until('the next leader has sorted it', async () => {
      const { sorting, type } = await shown()
      return type === 'quorum' && !sorting
    })
    await channel.assertQueue('q', { arguments: { 'x-max-priority': 3 } })
    await queue.consume(await connection.createChannel())
    queue.expectOrder()
    // The follower sends the batch again that was not confirmed.
    expect(queue.unmarked).toBeLessThanOrEqual(50)
  },
)
