// What can happen to a cluster. Each fault lasts until the other nodes serve their clients again, and is then undone.

import { readdirSync, rmSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { expect } from 'vitest'
import { accepts, clusterLeaders } from '../support/broker.ts'
import { pause } from '../support/wait.ts'
import type { TestCluster, TestNode } from './cluster.ts'
import type { Load } from './load.ts'
import {
  closePort,
  cutPower,
  cutRoute,
  delayPackets,
  dropLargePackets,
  dropPackets,
  forgetConnections,
  heal,
  losePackets,
  setDiskFull,
  setDiskStalled,
} from './machines.ts'
import { overlapFaults } from './overlapping-faults.ts'

export interface Scene {
  readonly cluster: TestCluster
  readonly load: Load
  readonly victim: TestNode
  readonly others: readonly TestNode[]
}

export type Fault = (scene: Scene) => Promise<void>

export const processFaults: Readonly<Record<string, Fault>> = {
  kill: async ({ load, victim, others }) => {
    await victim.end('SIGKILL')
    await load.flows(others)
    victim.start()
  },
  killMachine: async ({ load, victim, others }) => {
    await victim.killMachine()
    await load.flows(others)
    victim.start()
  },
  killNats: async ({ load, victim, others }) => {
    victim.signalNats('SIGKILL')
    await load.flows(others)
  },
  killAll: async ({ cluster }) => {
    await Promise.all(cluster.nodes.map((node) => node.killMachine()))
    for (const node of cluster.nodes) node.start()
  },
  stopAll: async ({ cluster }) => {
    const since = performance.now()
    const codes = await Promise.all(cluster.nodes.map((node) => node.end('SIGTERM')))
    expect(new Set(codes)).toEqual(new Set([0]))
    console.log(`  stopped after ${Math.round(performance.now() - since)} ms`)
    for (const node of cluster.nodes) node.start()
  },
  killDuringTakeover: async ({ victim, others }) => {
    await victim.end('SIGKILL')
    await pause(Math.random() * 1000)
    await others[0]?.end('SIGKILL')
    victim.start()
    others[0]?.start()
  },
  freeze: async ({ load, victim, others }) => {
    victim.signal('SIGSTOP')
    await load.flows(others)
    victim.signal('SIGCONT')
  },
  hang: async ({ cluster, load, victim, others }) => {
    victim.signal('SIGSTOP', 'alone')
    await load.flows(others)
    await cluster.until(
      'its gateway ends',
      async () => !(await accepts(victim.ports.amqp, victim.host)),
    )
    victim.signal('SIGCONT')
  },
  stalledLog: async ({ cluster, load, victim }) => {
    victim.setLogRead(false)
    // Each connection is logged, and together they fill the pipe.
    for (let i = 0; i < 1500; i++)
      await connect(victim.ports.amqp, victim.host).end('AMQP\x00\x00\x09\x01').toArray()
    await load.flows(cluster.nodes)
    victim.setLogRead(true)
  },
  freezeGateway: async ({ cluster, load, victim, others }) => {
    const kills = (): number => victim.output.split('the gateway does not answer').length
    const before = kills()
    victim.freezeGateway()
    await load.flows(others)
    await cluster.until('its gateway is killed', () => kills() > before)
  },
  freezeMachine: async ({ load, victim, others }) => {
    victim.signal('SIGSTOP')
    victim.signalNats('SIGSTOP')
    await load.flows(others)
    victim.signalNats('SIGCONT')
    victim.signal('SIGCONT')
  },
  restart: async ({ load, victim, others }) => {
    expect(await victim.end('SIGTERM')).toBe(0)
    expect(victim.signalNats(0)).toBe(false)
    await load.flows(others)
    victim.start()
  },
  clockJump: async ({ cluster, load, victim, others }) => {
    const [witness] = others as [TestNode]
    const from = witness.output.length
    victim.shiftClock(Math.random() < 0.5 ? 3_600_000 : -3_600_000)
    await cluster.until('the jump is noticed', () => witness.output.includes('clock differs', from))
    await load.flows(cluster.nodes)
    victim.shiftClock(0)
    await pause(500)
  },
  replaceDisk: async (scene) => {
    await scene.victim.killMachine()
    await startEmpty(scene)
  },
  emptyDirectory: async (scene) => {
    // Its nats-server goes on running.
    await scene.victim.end('SIGKILL')
    await startEmpty(scene)
  },
}

/** These need machines.ts. */
export const machineFaults: Readonly<Record<string, Fault>> = {
  isolate: async (scene) => {
    for (const other of scene.others) dropPackets(scene.victim, other)
    await deafen(scene)
  },
  oneWay: deafen,
  bridge: async ({ cluster, load, victim, others }) => {
    const [far, middle] = others as [TestNode, TestNode]
    dropPackets(victim, far)
    dropPackets(far, victim)
    await pause(4000)
    await load.flows([middle])
    heal(cluster.nodes)
  },
  closedPort: async ({ cluster, load, victim, others }) => {
    for (const other of others) closePort(other, victim)
    await cluster.until('the closed port is shown', async () => {
      const nodes = await victim.api('/nodes').then((answer) => answer.text(), String)
      return nodes.includes('cannot connect to its port')
    })
    await load.flows(cluster.nodes)
    heal(cluster.nodes)
  },
  portClosedForOne: async ({ cluster, load, victim, others }) => {
    const [shutOut, third] = others as [TestNode, TestNode]
    const leads = (await cluster.leaders()).get(victim)?.length
    closePort(shutOut, victim)
    if (leads) await untilPaused(cluster, shutOut)
    // With several leaders, the lead of any group may move meanwhile, and make another node pause.
    await load.flows(clusterLeaders === 1 ? [victim, third] : [third])
    heal(cluster.nodes)
  },
  missingRoute: async ({ cluster, victim, others }) => {
    const [far, middle] = others as [TestNode, TestNode]
    const from = victim.output.length
    cutRoute(victim, far)
    cutRoute(far, victim)
    await cluster.until('the route is missed', async () => {
      const nodes = await middle.api('/nodes').then((answer) => answer.text(), String)
      return nodes.includes('has no route') && victim.output.includes('nothing comes from', from)
    })
    expect((await middle.api('/health/checks/node-is-quorum-critical')).status).toBe(503)
    heal(cluster.nodes)
  },
  wrongMtu: async ({ cluster, load, victim, others }) => {
    const from = victim.output.length
    for (const other of others) {
      dropLargePackets(other, victim)
      dropLargePackets(victim, other)
    }
    await untilPaused(cluster, victim)
    await cluster.until('the cause is logged', () => victim.output.includes('check the MTU', from))
    await load.flows(others)
    heal(cluster.nodes)
  },
  forgottenConnections: async ({ cluster, load, victim }) => {
    forgetConnections(victim)
    await load.flows(cluster.nodes)
    heal(cluster.nodes)
  },
  delay: async ({ load, victim, others }) => {
    const line = delayPackets(victim, 20 + Math.round(Math.random() * 300))
    await pause(2000)
    await load.flows(others).finally(() => expect(line.kill()).toBe(true))
  },
  packetLoss: async ({ cluster, load, victim, others }) => {
    losePackets(victim, 10)
    await pause(2000)
    await load.flows(others)
    heal(cluster.nodes)
  },
  slowDisk: async ({ victim }) => {
    for (let i = 0; i < 6; i++, await pause(50)) {
      setDiskStalled(victim, true)
      await pause(Math.random() * 800)
      setDiskStalled(victim, false)
    }
  },
  powerLoss: async ({ load, victim, others }) => {
    await cutPower([victim])
    await load.flows(others)
    victim.start()
  },
  powerLossOfAll: async ({ cluster }) => {
    await cutPower(cluster.nodes)
    for (const node of cluster.nodes) node.start()
  },
  stalledDisk: stallDisk,
  stalledDiskOfStreamLeader: async (scene) => {
    // While a node hangs, the leader has the streams led by the other two, and so one by the victim.
    const absent = scene.others[1] as TestNode
    absent.signal('SIGSTOP', 'alone')
    await pause(4000)
    absent.signal('SIGCONT')
    await stallDisk(scene)
  },
  fullDisk: (scene) => fillDisk(scene),
  killNatsOnFullDisk: (scene) => fillDisk(scene, () => scene.victim.signalNats('SIGKILL')),
  fullDiskOfAll: ({ cluster }) => whileFull(cluster.nodes, () => pause(10_000)),
  killAllOnFullDisks: async ({ cluster, victim }) => {
    await whileFull(cluster.nodes, async () => {
      await pause(3000 + Math.random() * 5000)
      await Promise.all(cluster.nodes.map((node) => node.end('SIGKILL')))
      // A node that cannot go on does this before it ends.
      victim.signalNats('SIGINT')
    })
    for (const node of cluster.nodes) node.start()
  },
  overlapping: ({ cluster }) => overlapFaults(cluster.nodes),
}

async function startEmpty({ load, victim, others }: Scene): Promise<void> {
  const { dataDir } = victim
  for (const name of readdirSync(dataDir))
    rmSync(join(dataDir, name), { recursive: true, maxRetries: 5 })
  await load.flows(others)
  victim.start()
}

async function stallDisk({ load, victim, others }: Scene): Promise<void> {
  setDiskStalled(victim, true)
  await load.flows(others).finally(() => setDiskStalled(victim, false))
}

function fillDisk({ load, victim, others }: Scene, meanwhile?: () => void): Promise<void> {
  return whileFull([victim], async () => {
    meanwhile?.()
    await pause(3000)
    await load.flows(others)
  })
}

async function whileFull(nodes: readonly TestNode[], work: () => Promise<unknown>): Promise<void> {
  const fill = (): void => {
    for (const node of nodes) setDiskFull(node, true)
  }
  fill()
  // If a little space stayed free, a node would stay in sync, and its disk alarm would block all publishers.
  const refill = setInterval(fill, 200)
  await work().finally(() => clearInterval(refill))
  for (const node of nodes) setDiskFull(node, false)
}

/** The victim hears nobody. It has to close its port, and must confirm nothing. */
async function deafen({ cluster, load, victim, others }: Scene): Promise<void> {
  for (const other of others) dropPackets(other, victim)
  const since = performance.now()
  await load.flows(others)
  await untilPaused(cluster, victim)
  expect(load.hasConfirmed(victim, since)).toBe(false)
  heal(cluster.nodes)
}

async function untilPaused(cluster: TestCluster, { host, name, ports }: TestNode): Promise<void> {
  await cluster.until(`${name} pauses`, async () => !(await accepts(ports.amqp, host)))
}
