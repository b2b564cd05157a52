/** What the busiest node of a cluster spends, as the cluster gets more nodes. */

import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { createMachines } from '../../test/cluster/machines.ts'
import { cpuUsOf, processTree } from '../load/process-cpu.ts'
import type { Broker } from '../peers/broker.ts'
import { exitOnSignals } from '../peers/broker.ts'
import { answerHelp } from '../runner/help.ts'
import { runLoad } from '../runner/run-load.ts'
import { median, medianRatio } from '../runner/statistics.ts'
import type { WarrenCluster } from './clusters.ts'
import { callApi, startWarrenCluster } from './clusters.ts'

answerHelp(`Measures clusters of several sizes in turns, each node in a network namespace. It needs root, ip and nft.

  unshare --net --mount sh -c 'ip link set lo up && node dist/bench/cluster/scale.js'
      [--sizes 3,6,9] [--rounds 3] [--seconds 10] [--warmup 60] [--set key=value]

A size such as 3/1 has three nodes and one group of shards. The ratios are against the first size.`)

const { values } = parseArgs({
  options: {
    sizes: { type: 'string', default: '3,6,9' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '10' },
    warmup: { type: 'string', default: '60' },
    set: { type: 'string', multiple: true, default: [] },
  },
})

/** Each has a publisher and a consumer, which are divided among the nodes whoever leads the queue. */
const queues = 90
/** That is about 1 GB, beside which the logs of the shards are small. */
const backlog = { mode: 'deep', role: 'publish', confirm: 200, size: 8192, messages: 1400 } as const
const idleSeconds = 5
/** Nine nodes on two cores take minutes to declare and delete the queues. */
const loadMsMax = 600_000
const shape = { queueType: 'quorum', persistent: true, size: 1024, bodies: 'random' } as const

const titles = {
  perS: 'rate, msg/s',
  cpuUs: 'processor, µs a message',
  diskBytes: 'disk, bytes written a message',
  netBytes: 'network, bytes a message',
  allCpuUs: 'processor of all nodes, µs a message',
  storedMb: 'replicas with a backlog, MB',
  idleCpu: 'idle, % of a core',
  idleMb: 'idle, MB of memory',
} as const

type Figures = Record<keyof typeof titles, number>
type Usage = Pick<Figures, 'cpuUs' | 'diskBytes' | 'netBytes'>

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0)
}

/** Of the node with its gateway and its nats-server. */
function counted(node: Broker, file: string, pattern: RegExp): number {
  const texts = processTree(node.pid?.() ?? 0).map((pid) =>
    readFileSync(`/proc/${pid}/${file}`, 'latin1'),
  )
  return sum(texts.map((text) => Number(pattern.exec(text)?.[1] ?? 0)))
}

function usageOf(node: Broker): Usage {
  const pid = node.pid?.() ?? 0
  const device = /eth0:(.*)/.exec(readFileSync(`/proc/${pid}/net/dev`, 'latin1'))?.[1] ?? ''
  const fields = device.trim().split(/\s+/).map(Number)
  return {
    cpuUs: cpuUsOf(pid) ?? Number.NaN,
    diskBytes: counted(node, 'io', /^write_bytes: (\d+)/m),
    // Received and sent.
    netBytes: (fields[0] as number) + (fields[8] as number),
  }
}

/** What each node uses while `seconds` pass. */
async function usageWithin(
  { nodes }: WarrenCluster,
  seconds: number,
): Promise<(key: keyof Usage) => number[]> {
  const before = nodes.map(usageOf)
  await sleep(seconds * 1000)
  const after = nodes.map(usageOf)
  return (key) => after.map((usage, index) => usage[key] - (before[index] as Usage)[key])
}

async function untilConsumers(node: Broker, count: number): Promise<void> {
  while (((await (await callApi(node, '/consumers')).json()) as unknown[]).length < count)
    await sleep(500)
}

async function measure(cluster: WarrenCluster): Promise<Figures> {
  const { nodes, folders } = cluster
  const [warmup, seconds] = [Number(values.warmup), Number(values.seconds)]
  await cluster.leaderFirst()
  // The standbys start meanwhile.
  await sleep(2 * idleSeconds * 1000)
  const idle = await usageWithin(cluster, idleSeconds)
  const idleMb =
    Math.max(...nodes.map((node) => counted(node, 'status', /^RssAnon:\s+(\d+)/m))) / 1000

  const each = queues / nodes.length
  const clients = {
    queues: each,
    producers: each,
    consumers: each,
    confirm: 100,
    ack: '50',
    prefetch: 200,
  }
  const loads = Promise.all(
    nodes.map(({ target }, index) =>
      runLoad(
        { ...target, ...shape, ...clients, run: `flow${index}`, warmup, seconds },
        undefined,
        loadMsMax,
      ),
    ),
  )
  // The loads begin when they have declared their queues.
  await untilConsumers(nodes[0] as Broker, queues)
  await sleep(warmup * 1000)
  const used = await usageWithin(cluster, seconds)
  const perS = sum((await loads).map(({ deliveredPerS }) => deliveredPerS))
  const busiest = (key: keyof Usage): number => Math.max(...used(key)) / (perS * seconds)

  for (let queue = 0; queue < queues; queue += 3) {
    const runs = [0, 1, 2].map((next) => `backlog${queue + next}`)
    await Promise.all(
      runs.map((run) => runLoad({ ...nodes[0]?.target, ...shape, ...backlog, run })),
    )
  }
  const stored = folders.map((folder) =>
    execFileSync('du', ['-sm', '--exclude=nats', folder], { encoding: 'utf8' }),
  )
  return {
    perS,
    cpuUs: busiest('cpuUs'),
    diskBytes: busiest('diskBytes'),
    netBytes: busiest('netBytes'),
    allCpuUs: sum(used('cpuUs')) / (perS * seconds),
    storedMb: Math.max(...stored.map((line) => Number.parseInt(line, 10))),
    idleCpu: Math.max(...idle('cpuUs')) / idleSeconds / 1e4,
    idleMb,
  }
}

exitOnSignals()
// Each node has handlers that end it with this process.
process.setMaxListeners(0)
const sizes = values.sizes.split(',')
const machines = createMachines(Math.max(...sizes.map((size) => Number.parseInt(size, 10))))
const results = sizes.map((): Figures[] => [])
for (let round = 0; round < Number(values.rounds); round++) {
  for (const [index, size] of sizes.entries()) {
    const [count, groups] = size.split('/')
    const settings = ['loopback_users=none', 'cluster.failure_timeout=10s', ...values.set]
    if (groups !== undefined) settings.push(`cluster.leaders=${groups}`)
    const cluster = await startWarrenCluster(settings, undefined, machines.slice(0, Number(count)))
    const figures = await measure(cluster).finally(() =>
      Promise.all(cluster.nodes.map((node) => node.stop())),
    )
    console.error(
      size,
      JSON.stringify(figures, (_, value) =>
        typeof value === 'number' ? Math.round(value) : value,
      ),
    )
    results[index]?.push(figures)
  }
}
console.log(`| busiest node | ${sizes.join(' | ')} |\n| --- |${' --: |'.repeat(sizes.length)}`)
for (const [key, title] of Object.entries(titles) as [keyof Figures, string][]) {
  const figures = (rounds: readonly Figures[] = []): number[] => rounds.map((each) => each[key])
  const cells = results.map((rounds, index) => {
    const ratio = medianRatio(figures(rounds), figures(results[0])) ?? Number.NaN
    const value = Number(median(figures(rounds)).toPrecision(3))
    return index === 0 ? `${value}` : `${value} (${ratio.toFixed(2)} x)`
  })
  console.log(`| ${title} | ${cells.join(' | ')} |`)
}
