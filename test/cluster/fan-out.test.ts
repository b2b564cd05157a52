// The consumers on one node share their copy of a message (shared/bus/repeated-entries.ts). Each must still get the
// right bytes while the leader changes.

import { setMaxListeners } from 'node:events'
import { expect, onTestFinished, test } from 'vitest'
import { isNightly } from '../support/nightly.ts'
import { runWarren } from '../support/run-warren.ts'
import type { TestNode } from './cluster.ts'
import { TestCluster } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { connectAmqp } from './publishers.ts'

const sizes = [0, 300, 1024, 1024, 1024, 70_000]
const bodyOf = (id: number): Buffer =>
  Buffer.alloc(id % 200 === 0 ? 3e6 : (sizes[id % sizes.length] as number), `${id} `)

test.runIf(isNightly)(
  'consumers on all nodes get each message of a fan-out while each node leads in turn',
  async () => {
    const cluster = new TestCluster()
    onTestFinished(() => cluster.remove())
    await cluster.plan({ settings: ['shards=2'] })
    const [first] = cluster.nodes as [TestNode]
    await cluster.start()
    const life = lifeOfTest()
    setMaxListeners(0, life.signal)
    const open = async ({ url }: TestNode) => (await connectAmqp(url, life)).createConfirmChannel()
    const received: Set<number>[] = []
    const wrong: number[] = []
    for (const node of cluster.nodes.flatMap((each): TestNode[] => Array(6).fill(each))) {
      const [channel, ids] = [await open(node), new Set<number>()]
      const { queue } = await channel.assertQueue(`q${received.push(ids)}`)
      await channel.bindQueue(queue, 'amq.fanout', '')
      await channel.consume(queue, (message) => {
        if (message === null) return
        const id = Number(message.fields.routingKey)
        if (!message.content.equals(bodyOf(id))) wrong.push(id)
        ids.add(id)
        channel.ack(message)
      })
    }
    const publisher = await open(first)
    let sent = 0
    const publish = (): Promise<void> => {
      for (let i = 0; i < 300; i++, sent++)
        publisher.publish('amq.fanout', String(sent), bodyOf(sent), { persistent: true })
      return publisher.waitForConfirms()
    }
    for (const node of [...cluster.nodes, first]) {
      const leads = cluster.until(`${node.name} leads`, async () => {
        if ((await cluster.healthy())[0] === node) return true
        await runWarren(['cluster', 'rebalance', node.name, '--port', String(node.ports.http)])
        return false
      })
      await Promise.all([publish(), leads])
      await publish()
    }
    await cluster.until('all have every message', () => received.every(({ size }) => size === sent))
    expect(wrong).toEqual([])
  },
)
