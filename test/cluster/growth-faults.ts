// What can happen to a cluster whose nodes come and go, in three zones. It keeps five or six nodes.

import { pause } from '../support/wait.ts'
import type { TestCluster, TestNode } from './cluster.ts'
import type { Fault, Scene } from './faults.ts'

export const zones: readonly string[] = ['east', 'north', 'west']

let joined = 0

async function join({ cluster, load }: Scene): Promise<TestNode> {
  const node = await cluster.join(`new${++joined}`)
  load.enter(node)
  return node
}

/** No zone is emptied that way. */
function spareNode({ nodes }: TestCluster, preferred: TestNode): TestNode {
  const sizeOf = ({ zone }: TestNode): number => nodes.filter((each) => each.zone === zone).length
  return [preferred, ...nodes].toSorted((a, b) => sizeOf(b) - sizeOf(a))[0] as TestNode
}

async function joinOrLeave(scene: Scene): Promise<void> {
  const { cluster, victim } = scene
  if (cluster.nodes.length < 6) await join(scene)
  else await cluster.leave(spareNode(cluster, victim))
  await cluster.holders()
}

export const growthFaults: Readonly<Record<string, Fault>> = {
  joinOrLeave,
  replaceDeadNode: async (scene) => {
    const { cluster, victim } = scene
    await victim.killMachine()
    await cluster.leave(victim)
    await join(scene)
    await cluster.holders()
  },
  killDuringMove: async (scene) => {
    const { cluster, load } = scene
    const leaving = cluster.nodes.length > 5 ? spareNode(cluster, scene.victim) : undefined
    if (leaving === undefined) await join(scene)
    else await cluster.change(leaving, 'DELETE')
    await pause(Math.random() * 6000)
    const staying = cluster.nodes.filter((node) => node !== leaving)
    const victim = staying[Math.floor(Math.random() * staying.length)] as TestNode
    await victim.killMachine()
    await load.flows(staying.filter((node) => node !== victim))
    victim.start()
    if (leaving !== undefined) await cluster.leave(leaving)
    await cluster.holders()
  },
  killZone: async ({ cluster, load, victim }) => {
    const zone = cluster.nodes.filter((node) => node.zone === victim.zone)
    await Promise.all(zone.map((node) => node.killMachine()))
    await load.flows(cluster.nodes.filter((node) => !zone.includes(node)))
    for (const node of zone) node.start()
  },
}
