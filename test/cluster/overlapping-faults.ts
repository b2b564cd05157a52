// Faults that overlap: each begins or ends at a random moment, whether or not the cluster has got over the others.
// Clients need not be served meanwhile. Afterwards, the cluster has to recover without any help.

import { pause } from '../support/wait.ts'
import type { TestNode } from './cluster.ts'
import { cutPower, dropPackets, heal, setDiskFull, setDiskStalled } from './machines.ts'

/** Begins a fault, and returns what ends it. */
type Beginning = (node: TestNode, other: TestNode) => Promise<Ending> | Ending
type Ending = () => unknown

const steps = 24
const pauseMsMax = 1500

const nothing: Ending = () => {}

const beginnings: Readonly<Record<string, Beginning>> = {
  kill: (node) => node.end('SIGKILL').then(() => () => revive(node)),
  killMachine: (node) => node.killMachine().then(() => () => revive(node)),
  powerLoss: (node) => cutPower([node]).then(() => () => revive(node)),
  stop: (node) => {
    node.signal('SIGTERM', 'alone')
    // A service manager kills a node that takes too long.
    return () => node.end('SIGKILL').then(() => revive(node))
  },
  killNats: (node) => {
    node.signalNats('SIGKILL')
    return nothing
  },
  stopNats: (node) => {
    node.signalNats('SIGINT')
    return nothing
  },
  freeze: (node) => {
    node.signal('SIGSTOP', 'alone')
    return () => node.signal('SIGCONT', 'alone')
  },
  freezeNats: (node) => {
    node.signalNats('SIGSTOP')
    return () => node.signalNats('SIGCONT')
  },
  dropPackets: (node, other) => {
    dropPackets(other, node)
    return () => heal([node])
  },
  fullDisk: (node) => {
    setDiskFull(node, true)
    return () => setDiskFull(node, false)
  },
  // Other faults wait meanwhile, since nothing can end a process or unmount a disk that hangs.
  stalledDisk: async (node) => {
    setDiskStalled(node, true)
    await pause(Math.random() * 3 * pauseMsMax)
    setDiskStalled(node, false)
    return nothing
  },
}

export async function overlapFaults(nodes: readonly TestNode[]): Promise<void> {
  const lasting: { readonly name: string; readonly end: Ending }[] = []
  for (let step = 0; step < steps; step++, await pause(Math.random() * pauseMsMax)) {
    // The more faults there are, the more likely one of them ends.
    const [ended] = lasting.splice(Math.floor(Math.random() * 6), 1)
    if (ended !== undefined) {
      report(`the end of ${ended.name}`)
      await ended.end()
      continue
    }
    const node = pick(nodes)
    const [kind, begin] = pick(Object.entries(beginnings))
    const name = `${kind} on ${node.name}`
    report(name)
    const end = await begin(node, pick(nodes.filter((other) => other !== node)))
    if (end !== nothing) lasting.push({ name, end })
  }
  report('the end of all faults')
  for (const { end } of lasting) await end()
  // A node refuses to start on a full disk, and a service manager would try again.
  await pause(2000)
  for (const node of nodes) revive(node)
}

function revive(node: TestNode): void {
  if (!node.isRunning) node.start()
}

function pick<T>(choices: readonly T[]): T {
  return choices[Math.floor(Math.random() * choices.length)] as T
}

function report(text: string): void {
  console.log(`    ${new Date().toISOString()} ${text}`)
}
