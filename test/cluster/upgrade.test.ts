// The upgrade of a running cluster from release 7c31f837, whose `dist/core/main.js` is named by CLUSTER_OLD_MAIN.

import { expect, onTestFinished, test } from 'vitest'
import { main } from '../support/run-warren.ts'
import type { TestNode } from './cluster.ts'
import { TestCluster } from './cluster.ts'
import { Load } from './load.ts'
import { showLogsOnFailure } from './logs-of-failure.ts'

const oldMain = process.env['CLUSTER_OLD_MAIN'] ?? ''
const refusal = /with protocol \d+.*, but this node has protocol \d+.*upgrade the remaining nodes/

async function restartAs(build: string, node: TestNode): Promise<void> {
  await node.end('SIGTERM')
  node.command = node.command.map((word) => ([main, oldMain].includes(word) ? build : word))
  node.output = ''
  node.start()
}

test.runIf(oldMain)(
  'nodes of the two versions refuse each other, and an upgrade node by node loses nothing',
  async () => {
    const cluster = new TestCluster()
    const load = new Load(cluster, 300)
    showLogsOnFailure(cluster, 80)
    onTestFinished(() => load.stop().then(() => cluster.remove()))
    // That release has another default, and the ledger has transient messages.
    const settings = ['cluster.replicate_transient=all']
    await cluster.plan({ main: oldMain, settings })
    await cluster.start()
    const [leader, second, first] = await cluster.healthy()
    const refuse = (...nodes: TestNode[]) =>
      cluster.until('both say why', () => nodes.every(({ output }) => refusal.test(output)))
    await load.start()

    await restartAs(main, first)
    await refuse(first, leader)
    await load.flows([leader, second])

    // There is still a way back.
    await restartAs(oldMain, first)
    await cluster.healthy()
    await load.flows([first])

    for (const node of [first, second]) await restartAs(main, node)
    await refuse(second)
    await load.flows([first, second])
    await restartAs(main, leader)
    await load.flows(cluster.nodes)
    expect(await load.check()).toEqual([])
  },
)
