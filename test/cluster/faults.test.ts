// Random faults under load, with a check of the ledger after every few (see test/cluster/README.md).

import { cpSync, existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { expect, onTestFinished, test } from 'vitest'
import { Random } from '../sim/random.ts'
import { clusterLeaders, leadersSetting } from '../support/broker.ts'
import { firstSeed, hasMachines, isNightly } from '../support/nightly.ts'
import type { TestNode } from './cluster.ts'
import { TestCluster } from './cluster.ts'
import { machineFaults, processFaults } from './faults.ts'
import { growthFaults, zones } from './growth-faults.ts'
import { Load } from './load.ts'
import { createDisk, createMachines, unmountDisk } from './machines.ts'

const { CLUSTER_LOGS, CLUSTER_ONLY } = process.env
const isGrowing = process.env['CLUSTER_GROWS'] !== undefined
const count = Number(process.env['CLUSTER_FAULTS'] ?? 100)
const faultsPerCheck = 10

function saveLogs(cluster: TestCluster): void {
  if (CLUSTER_LOGS === undefined) return
  mkdirSync(CLUSTER_LOGS, { recursive: true })
  writeFileSync(`${CLUSTER_LOGS}/nodes.log`, cluster.logs().join('\n'))
  for (const { name, dataDir } of cluster.nodes) {
    const file = `${dataDir}/nats/nats-server.log`
    if (existsSync(file)) cpSync(file, `${CLUSTER_LOGS}/nats-${name}.log`)
  }
}

test.runIf(isNightly)('nothing that was confirmed is lost', { timeout: 0 }, async () => {
  const random = new Random(firstSeed)
  const machines = hasMachines ? createMachines() : undefined
  const faults = {
    ...processFaults,
    ...(machines && machineFaults),
    ...(isGrowing && growthFaults),
  }
  const names = CLUSTER_ONLY?.split(',') ?? Object.keys(faults)
  expect(Object.keys(faults)).toEqual(expect.arrayContaining(names))
  const cluster = new TestCluster()
  const load = new Load(cluster, isGrowing ? 800 : 300)
  onTestFinished(async () => {
    await load.stop()
    saveLogs(cluster)
    if (machines)
      for (const node of cluster.nodes) await node.killMachine().then(() => unmountDisk(node))
    await cluster.remove()
  })
  // With so short a feed, a node that was away often needs a snapshot.
  await cluster.plan({
    hasDefaultTimeouts: true,
    hasOwnClocks: true,
    machines,
    ...(isGrowing && { size: 5, zones }),
    settings: [
      `shards=${process.env['CLUSTER_SHARDS'] ?? 2}`,
      ...leadersSetting,
      'loopback_users=none',
      'cluster.feed_max=8MiB',
    ],
  })
  if (machines) for (const node of cluster.nodes) createDisk(node)
  await cluster.start()
  const delays = monitorEventLoopDelay({ resolution: 100 })
  delays.enable()
  for (let done = 0; done < count;) {
    // Clients on all nodes of a larger cluster would leave it no processor time.
    await load.start(
      isGrowing
        ? zones.flatMap((zone) => cluster.nodes.find((node) => node.zone === zone) ?? [])
        : undefined,
    )
    let nodes = await cluster.healthy()
    do {
      // With several leaders, the other nodes lead shards too.
      const index = random.chance(clusterLeaders > 1 ? 0.4 : 0.7)
        ? 0
        : random.between(1, nodes.length - 1)
      const name = random.pick(names) as string
      const role = index === 0 ? 'leader' : 'follower'
      console.log(
        `${new Date().toISOString()} fault ${++done}: ${name}, ${role} ${nodes[index]?.name}`,
      )
      const since = performance.now()
      delays.reset()
      await faults[name]?.({
        cluster,
        load,
        victim: nodes[index] as TestNode,
        others: nodes.toSpliced(index, 1),
      })
      saveLogs(cluster)
      await load.flows(cluster.nodes)
      nodes = await cluster.healthy()
      if (clusterLeaders > 1 && random.chance(0.7)) nodes = await cluster.spreadLeaders()
      // If this process was suspended or starved, so were the nodes.
      const [took, heldUp] = [performance.now() - since, delays.max / 1e6].map(Math.round)
      console.log(
        `  healthy after ${took} ms; the harness itself stood still for up to ${heldUp} ms`,
      )
    } while (done % faultsPerCheck !== 0 && done < count)
    saveLogs(cluster)
    expect((await load.check()).slice(0, 20), cluster.logs().slice(-100).join('\n')).toEqual([])
    // The gateway of a frozen node ends on purpose. One that crashes leaves a stack trace.
    const alarming = /is damaged|is missing| crashed|^ +at /
    expect(cluster.logs().filter((line) => alarming.test(line))).toEqual([])
    console.log(
      `${done} faults checked: ${load.confirmed} confirmed (${load.transient} transient), none lost, ${load.duplicates} twice`,
    )
  }
})
