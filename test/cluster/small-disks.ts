// A cluster with the default settings whose nodes all have the same small disk.

import { statfsSync } from 'node:fs'
import type { ConfirmChannel } from 'amqplib'
import { expect, onTestFinished } from 'vitest'
import type { TestNode } from './cluster.ts'
import { TestCluster } from './cluster.ts'
import { showLogsOnFailure } from './logs-of-failure.ts'
import { createMemoryDisk, unmountDisk } from './machines.ts'
import { openChannel } from './open-channel.ts'

const shards = Number(process.env['CLUSTER_SHARDS'] ?? 2)
export const diskMebibytes: number = 750 * shards
export const quorum = { arguments: { 'x-queue-type': 'quorum' } }

export function freeMegabytes({ dataDir }: TestNode): number {
  const { bavail, bsize } = statfsSync(dataDir)
  return Math.floor((bavail * bsize) / 1e6)
}

interface SmallDisks {
  readonly cluster: TestCluster
  /** Two nodes of the cluster, and a channel to the first. */
  readonly node: TestNode
  readonly other: TestNode
  readonly channel: ConfirmChannel
  logged(text: string): boolean
  /** Resolves when the disk alarm has lasted for longer than a purge of the replication log takes to end it. */
  lastingAlarm(): Promise<void>
  /** Waits until the alarm ends and a message is confirmed. It fails if a disk has been full at any time. */
  expectRecovery(): Promise<void>
}

export async function startOnSmallDisks(): Promise<SmallDisks> {
  const cluster = new TestCluster()
  await cluster.plan({ settings: [`shards=${shards}`] })
  showLogsOnFailure(cluster)
  for (const node of cluster.nodes) createMemoryDisk(node, diskMebibytes)
  let leastFree = Number.POSITIVE_INFINITY
  const watch = setInterval(() => {
    leastFree = Math.min(leastFree, ...cluster.nodes.map(freeMegabytes))
  }, 20)
  onTestFinished(async () => {
    clearInterval(watch)
    for (const node of cluster.nodes) await node.killMachine().then(() => unmountDisk(node))
    await cluster.remove()
  })
  await cluster.start()
  const [, node, other] = await cluster.spreadLeaders()
  const channel = await openChannel(node)
  const logged = (text: string) => cluster.nodes.some(({ output }) => output.includes(text))
  const lastingAlarm = async (): Promise<void> => {
    let since = performance.now()
    await cluster.until('the alarm lasts', async () => {
      if ((await node.api('/health/checks/alarms')).ok) since = performance.now()
      return performance.now() - since > 8000
    })
  }
  const expectRecovery = async (): Promise<void> => {
    await cluster.until('the alarm ends', async () => (await node.api('/health/checks/alarms')).ok)
    await channel.assertQueue('afterwards', quorum)
    channel.sendToQueue('afterwards', Buffer.from('x'))
    await channel.waitForConfirms()
    console.log(`at least ${leastFree} MB stayed free`)
    expect(leastFree).toBeGreaterThan(4)
    expect(logged('is paused: its disk')).toBe(false)
  }
  return { cluster, node, other, channel, logged, lastingAlarm, expectRecovery }
}
