// A cluster at its defaults grows and shrinks while clients of all protocols go on.

import { existsSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { replicaFolder } from '../../core/store/files/layout.ts'
import { hasNatsServer } from '../support/tools.ts'
import type { TestNode } from './cluster.ts'
import { TestCluster } from './cluster.ts'
import { Load } from './load.ts'
import { showLogsOnFailure } from './logs-of-failure.ts'

/** Returns how many groups each node holds, when its disk has just those. */
async function replicaCounts(cluster: TestCluster): Promise<number[]> {
  const holders = await cluster.holders()
  for (const [{ dataDir }, groups] of holders) {
    const stored = () => [0, 1, 2].filter((group) => existsSync(replicaFolder(dataDir, group)))
    await expect.poll(stored).toEqual(groups)
  }
  return [...holders.values()].map(({ length }) => length).sort()
}

test.runIf(hasNatsServer())(
  'replicas move to a node that joins and from one that leaves, and nothing is lost',
  async () => {
    const cluster = new TestCluster()
    const load = new Load(cluster, 500)
    showLogsOnFailure(cluster, 80)
    onTestFinished(() => load.stop().then(() => cluster.remove()))
    await cluster.plan({ size: 3, settings: ['shards=1'] })
    await cluster.start()
    expect(await replicaCounts(cluster)).toEqual([3, 3, 3])
    const [founder, entrance] = cluster.nodes as [TestNode, TestNode]
    await load.start([entrance])

    const added = await cluster.join('d')
    load.enter(added)
    expect(await replicaCounts(cluster)).toEqual([2, 2, 2, 3])
    await load.flows([entrance, added])

    await cluster.leave(founder)
    expect(await replicaCounts(cluster)).toEqual([3, 3, 3])
    await cluster.until('each node leads one group', async () =>
      [...(await cluster.leaders()).values()].every(({ length }) => length === 1),
    )
    // The new node now counts for the majority of every group.
    await cluster.healthy()
    await entrance.killMachine()
    await load.flows([added])
    entrance.start()
    expect(await load.check()).toEqual([])
  },
)
