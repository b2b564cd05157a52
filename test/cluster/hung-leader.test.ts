// A leader whose shard hangs still answers all pings, so it has to give up the lead by itself.

import { expect, onTestFinished, test } from 'vitest'
import { allowHangs, hang } from '../support/hung-thread.ts'
import { hasNatsServer } from '../support/tools.ts'
import { TestCluster } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { connectAmqp } from './publishers.ts'

test.runIf(hasNatsServer())(
  'another node takes over from a leader whose shard hangs, and its clients stay connected',
  async () => {
    const cluster = new TestCluster()
    onTestFinished(() => cluster.remove())
    await cluster.plan({
      settings: ['cluster.leaders=1', 'shards=1', 'thread_timeout=8s'],
    })
    for (const each of cluster.nodes) each.env = allowHangs(`${each.dataDir}.threads`)
    await cluster.start()
    const [leader] = await cluster.healthy()
    const channel = await (await connectAmqp(leader.url, lifeOfTest())).createConfirmChannel()
    const send = (body: string): Promise<void> => {
      channel.sendToQueue('q', Buffer.from(body), { persistent: true })
      return channel.waitForConfirms()
    }
    await channel.assertQueue('q', { arguments: { 'x-queue-type': 'quorum' } })
    await send('before')

    const release = await hang(leader.env, 'shard 0')
    const confirmed = send('meanwhile')
    await cluster.until('the leader gives up', () =>
      leader.output.includes("gives up the lead: its thread 'shard 0' hangs"),
    )
    release()
    await confirmed
    for (const body of ['before', 'meanwhile'])
      expect(await channel.get('q')).toMatchObject({ content: Buffer.from(body) })
    await cluster.healthy()
  },
)
