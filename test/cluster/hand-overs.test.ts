// A node starts new threads each time that it leads. What the earlier ones leave behind counts for its memory alarm.

import { readdirSync } from 'node:fs'
import { connect } from 'amqplib'
import { expect, onTestFinished, test } from 'vitest'
import { isNightly } from '../support/nightly.ts'
import { canInspectProcesses, ownResidentBytes } from '../support/process-tree.ts'
import type { TestNode } from './cluster.ts'
import { TestCluster } from './cluster.ts'

const turns = 8

async function refillQueues({ url }: TestNode): Promise<void> {
  const connection = await connect(url)
  const channel = await connection.createConfirmChannel()
  for (const queue of 'abcdefgh') {
    await channel.assertQueue(queue)
    await channel.purgeQueue(queue)
    for (let i = 0; i < 100; i++)
      channel.sendToQueue(queue, Buffer.alloc(16_000), { persistent: true })
    await channel.waitForConfirms()
  }
  await connection.close()
}

async function handOver(cluster: TestCluster, from: TestNode, to: TestNode): Promise<void> {
  from.output = ''
  await from.api(`/nodes/${from.name}/drain`, 'PUT')
  await cluster.healthy([to])
  await to.api(`/nodes/${from.name}/drain`, 'DELETE')
  await cluster.healthy([to, from])
  await refillQueues(to)
  await cluster.until('the last leader has a standby', () => from.hasStartedStandby)
}

test.runIf(isNightly && canInspectProcesses)(
  'a node that leads again and again keeps no memory, threads or files of its earlier turns',
  async () => {
    const cluster = new TestCluster()
    onTestFinished(() => cluster.remove())
    await cluster.plan({
      settings: ['cluster.leaders=1', 'shards=4', 'total_memory_available_override_value=2GiB'],
    })
    await cluster.start()
    const [node, other, third] = await cluster.healthy()
    await node.api(`/nodes/${third.name}/drain`, 'PUT')
    await refillQueues(node)

    const leadAgain = async () => {
      await handOver(cluster, node, other)
      await handOver(cluster, other, node)
      const used = {
        mebibytes: Math.round(ownResidentBytes(node.pid as number) / 2 ** 20),
        threads: readdirSync(`/proc/${node.pid}/task`).length,
        files: readdirSync(`/proc/${node.pid}/fd`).length,
      }
      console.log(used)
      return used
    }
    const first = await leadAgain()
    let last = first
    for (let turn = 0; turn < turns; turn++) last = await leadAgain()
    expect(last.mebibytes - first.mebibytes).toBeLessThan(60)
    expect(last.threads).toBe(first.threads)
    expect(last.files - first.files).toBeLessThan(turns)
  },
)
