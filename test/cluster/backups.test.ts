// Backups of a cluster of five nodes, of which none holds all groups.

import { readdirSync, rmSync } from 'node:fs'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { backupSource } from '../../core/cluster/node/backup.ts'
import { backUp } from '../../core/node/backup/backup.ts'
import { placeQueue } from '../../shared/placement.ts'
import { isNightly } from '../support/nightly.ts'
import { runWarren } from '../support/run-warren.ts'
import { backUpFrom, checkBusyBackup } from './backups.ts'
import type { TestNode } from './cluster.ts'
import { TestCluster } from './cluster.ts'
import { showLogsOnFailure } from './logs-of-failure.ts'
import { openChannel } from './open-channel.ts'

const groups = [0, 1, 2, 3, 4]

/** The name of a queue for each group. */
function namesOf(prefix: string): string[] {
  const names = Array.from({ length: 200 }, (_, number) => `${prefix}-${number}`)
  return groups.map(
    (group) => names.find((name) => placeQueue('/', name, groups.length) === group) as string,
  )
}

describe.runIf(isNightly)('a cluster of five nodes', () => {
  let cluster: TestCluster
  const queues = namesOf('kept')
  beforeAll(async () => {
    cluster = new TestCluster()
    await cluster.plan({ size: 5, settings: ['shards=5'] })
    await cluster.start()
  })
  beforeEach(() => showLogsOnFailure(cluster))
  afterAll(() => cluster.remove())

  async function nodeWithout(group: number): Promise<TestNode> {
    const holders = [...(await cluster.holders())]
    return holders.find(([, held]) => !held.includes(group))?.[0] as TestNode
  }

  /** Replaces the cluster by a new one, in which each of `queues` has to have so many messages. */
  async function expectRestored(backup: string, count: number): Promise<void> {
    await Promise.all(cluster.nodes.map((node) => node.killMachine()))
    for (const { dataDir, command } of cluster.nodes) {
      rmSync(dataDir, { recursive: true })
      expect((await runWarren(['restore', backup, ...command.slice(3)])).err).toBe('')
    }
    await cluster.start()
    const channel = await openChannel(cluster.nodes[0] as TestNode)
    for (const queue of queues) expect((await channel.checkQueue(queue)).messageCount).toBe(count)
  }

  async function sendToAll(node: TestNode): Promise<void> {
    const channel = await openChannel(node)
    for (const queue of queues) {
      await channel.assertQueue(queue, { arguments: { 'x-queue-type': 'quorum' } })
      channel.sendToQueue(queue, Buffer.alloc(2_000_000, queue), { persistent: true })
    }
    await channel.waitForConfirms()
  }

  test('is backed up on a node without the registry, while it is busy', async () => {
    await checkBusyBackup(cluster, await nodeWithout(0), namesOf('ring'))
  })

  test('is restored as a cluster', async () => {
    const node = await nodeWithout(0)
    await sendToAll(node)
    await expectRestored((await backUpFrom(cluster, node)).backup, 1)
  })

  test('makes no backup if a leader dies during the copy, and goes on', async () => {
    await cluster.spreadLeaders()
    const node = await nodeWithout(1)
    const victim = [...(await cluster.leaders())].find(([, led]) => led.includes(1))?.[0]
    const to = `${cluster.folder}/failed`
    await expect(
      backUp(node.dataDir, to, {
        cluster: backupSource(node.dataDir),
        diskLimitBytes: 0,
        onSnapshot: async () => void (await victim?.end('SIGKILL')),
      }),
    ).rejects.toThrow(`${victim?.name} no longer leads shard group`)
    expect(readdirSync(to)).toEqual([])
    await backUpFrom(cluster, node)
    victim?.start()
    await cluster.healthy()
  })

  test('is rebuilt from stopped nodes, with the latest replica of each group', async () => {
    const early = await nodeWithout(0)
    const held = await cluster.holders()
    const rest = cluster.nodes.filter((node) => node !== early)
    await early.end('SIGTERM')
    await sendToAll((await cluster.healthy(rest))[0])
    const to = `${cluster.folder}/repair`
    const run = (...others: TestNode[]) =>
      runWarren([
        ...['backup', to, '-d', early.dataDir],
        ...others.flatMap(({ dataDir }) => ['--with', dataDir]),
      ])
    const { err } = await run()
    const holders = /group 0 \(held by (.*?)\)/.exec(err)?.[1]?.split(', ')
    expect(holders?.sort()).toEqual(
      rest.filter((node) => held.get(node)?.includes(0)).map(({ name }) => name),
    )
    expect((await run(...rest)).err).toContain('is in use')
    await Promise.all(rest.map((node) => node.end('SIGTERM')))
    expect((await run(...rest)).err).toBe('')
    await expectRestored(to, 2)
  })
})
