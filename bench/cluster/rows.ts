/** What can be measured of a cluster. */

import type { Chore } from '../load/housekeeping.ts'
import {
  deleteStream,
  longestConfirmBeside,
  purgeQueue,
  rollStreams,
} from '../load/housekeeping.ts'
import type { LoadOptions } from '../load/options.ts'
import { cpuUsOf } from '../load/process-cpu.ts'
import type { LoadResult } from '../load/result.ts'
import type { Broker } from '../peers/broker.ts'
import { runLoad } from '../runner/run-load.ts'
import type { Cluster } from './clusters.ts'
import { declareQuorumQueue } from './clusters.ts'
import { measureFailover } from './failover.ts'
import { measureReturn, measureWills } from './fleet.ts'
import { measureManyStreams } from './many-streams.ts'

export type Subject = Cluster & {
  readonly settings: readonly string[]
  /** For how long each load runs. */
  readonly seconds: number
  /** Each load adds its result. */
  readonly results: LoadResult[]
}

/** Unless `options` name another node, the clients are on the one that leads their queue. */
async function load(cluster: Subject, options: Partial<LoadOptions>): Promise<LoadResult> {
  const [leader] = (await cluster.leaderFirst()) as [Broker]
  const shape = { queueType: 'quorum', persistent: true, confirm: 1000, ack: '100', prefetch: 1000 }
  const [brokerPid = 0, ...others] = cluster.nodes.map((node) => node.pid?.())
  const result = await runLoad({
    ...leader.target,
    brokerPid,
    otherPids: others.join(),
    run: options.run ?? (await cluster.runOn(leader)),
    ...shape,
    warmup: 1,
    seconds: cluster.seconds,
    ...options,
  })
  cluster.results.push(result)
  return result
}

async function typicalOnFollower(cluster: Subject): Promise<number> {
  const [leader, follower] = (await cluster.leaderFirst()) as [Broker, Broker]
  const run = await declareQuorumQueue(cluster, leader)
  const options = {
    ...follower.target,
    run,
    mode: 'library-typical',
    size: 400,
    noDelay: true,
  } as const
  return (await load(cluster, options)).roundsPerS
}

async function singleConfirm(cluster: Subject): Promise<number> {
  return (await load(cluster, { size: 1024, confirm: 1 })).confirmUs?.p50 ?? Number.NaN
}

async function streamOnFollower(cluster: Subject, consumers: number): Promise<number> {
  const [, follower] = await cluster.leaderFirst()
  if (follower?.target.streamPort === undefined) return Number.NaN
  return (await load(cluster, { ...follower.target, mode: 'log', size: 1024, consumers }))
    .deliveredPerS
}

/** Each node has a publisher and a consumer of one queue, which it leads if it leads any. */
export async function loadAllNodes(cluster: Subject): Promise<{ perS: number; busiestUs: number }> {
  const nodes = await cluster.leaderFirst()
  const runs = await Promise.all(nodes.map((node) => cluster.runOn(node)))
  const before = nodes.map(processorUs)
  const results = await Promise.all(
    nodes.map(({ target }, index) =>
      load(cluster, { ...target, run: runs[index] as string, size: 1024, warmup: 0 }),
    ),
  )
  const perS = results.reduce((sum, { deliveredPerS }) => sum + deliveredPerS, 0)
  const used = nodes.map((node, index) => processorUs(node) - (before[index] as number))
  return { perS, busiestUs: Math.max(...used) / (perS * cluster.seconds) }
}

function processorUs(node: Broker): number {
  return cpuUsOf(node.pid?.() ?? 0) ?? Number.NaN
}

const transient = { queueType: 'classic', persistent: false, size: 1024 }

/** The name of the queue alone would put it on another node than that of its clients. */
async function loadHomeQueue(cluster: Subject, options: Partial<LoadOptions>): Promise<LoadResult> {
  const [, home, other] = (await cluster.leaderFirst()) as [Broker, Broker, Broker]
  const run = await cluster.runOn(other)
  return load(cluster, { ...home.target, run, ...transient, ...options })
}

async function largeFanOut(cluster: Subject, options: Partial<LoadOptions>): Promise<number> {
  const [, follower] = (await cluster.leaderFirst()) as [Broker, Broker]
  const shape = { size: 65_536, exchange: 'fanout', queues: 50, consumers: 50, confirm: 10 }
  return (await load(cluster, { ...follower.target, ...options, ...shape })).deliveredPerS
}

/** Each title ends with the unit of its figure. */
export const rows: Readonly<Record<string, (cluster: Subject) => Promise<number>>> = {
  'typical, with the clients on a follower, msg/s': typicalOnFollower,
  'throughput, 16 B, msg/s': async (cluster) => (await load(cluster, { size: 16 })).deliveredPerS,
  'throughput, 1 KiB, msg/s': async (cluster) =>
    (await load(cluster, { size: 1024 })).deliveredPerS,
  // Warren compresses what it replicates.
  'throughput, 1 KiB of JSON, msg/s': async (cluster) =>
    (await load(cluster, { size: 1024, bodies: 'json' })).deliveredPerS,
  'throughput, 1 KiB of random bytes, msg/s': async (cluster) =>
    (await load(cluster, { size: 1024, bodies: 'random' })).deliveredPerS,
  'a backlog of 100,000 x 1 KiB fills, msg/s': async (cluster) =>
    (await load(cluster, { mode: 'deep', size: 1024, messages: 100_000 })).publishedPerS,
  'fan-out to 10 queues, 4 KiB of random bytes, deliveries/s': async (cluster) =>
    (
      await load(cluster, {
        size: 4096,
        bodies: 'random',
        exchange: 'fanout',
        queues: 10,
        consumers: 10,
        confirm: 100,
      })
    ).deliveredPerS,
  'large fan-out to 50 quorum queues, 64 KiB, deliveries/s': (cluster) => largeFanOut(cluster, {}),
  'large fan-out to 50 classic queues, 64 KiB, deliveries/s': (cluster) =>
    largeFanOut(cluster, transient),
  'a queue on each node, 1 KiB, msg/s': async (cluster) => (await loadAllNodes(cluster)).perS,
  'a queue on each node, 1 KiB, for a message in the busiest node, µs': async (cluster) =>
    (await loadAllNodes(cluster)).busiestUs,
  'single confirm, p50, µs': singleConfirm,
  'JetStream alone, or a single confirm of RabbitMQ, p50, µs': (cluster) =>
    cluster.timeEngine?.(cluster.seconds, 'near') ?? singleConfirm(cluster),
  'JetStream alone with its leader on another node, or a single confirm of RabbitMQ, p50, µs': (
    cluster,
  ) => cluster.timeEngine?.(cluster.seconds, 'far') ?? singleConfirm(cluster),
  'JetStream behind a bare server, or a single confirm of RabbitMQ, p50, µs': (cluster) =>
    cluster.timeEngine?.(cluster.seconds, 'served') ?? singleConfirm(cluster),
  'transient 1 KiB in a classic queue, msg/s': async (cluster) =>
    (await load(cluster, transient)).deliveredPerS,
  'transient 1 KiB in a classic queue, one confirm, p50, µs': async (cluster) =>
    (await load(cluster, { ...transient, confirm: 1 })).confirmUs?.p50 ?? Number.NaN,
  'classic queue on its home node, transient 1 KiB, msg/s': async (cluster) =>
    (await loadHomeQueue(cluster, {})).deliveredPerS,
  'classic queue on its home node, one confirm, p50, µs': async (cluster) =>
    (await loadHomeQueue(cluster, { confirm: 1 })).confirmUs?.p50 ?? Number.NaN,
  'stream clients on a follower, 1 KiB, 1 reader, msg/s': (cluster) => streamOnFollower(cluster, 1),
  'stream clients on a follower, 1 KiB, 20 readers, msg/s': (cluster) =>
    streamOnFollower(cluster, 20),
  '500 streams beside a queue, longest confirm, ms': (cluster) => measureManyStreams(cluster, 500),
  'housekeeping, 300 streams begin new segments, longest confirm, ms': (cluster) =>
    measureBystander(cluster, rollStreams),
  'housekeeping, a stream of 500 MB is deleted, longest confirm, ms': (cluster) =>
    measureBystander(cluster, deleteStream),
  'housekeeping, a queue of 500 MB is purged, longest confirm, ms': (cluster) =>
    measureBystander(cluster, purgeQueue),
  'failover, process killed, ms': (cluster) => measureFailover(cluster, { signal: 'SIGKILL' }),
  'failover, machine frozen, ms': (cluster) =>
    measureFailover(cluster, { signal: 'SIGSTOP', machine: true }),
  'bystander, machine of another leader frozen, ms': (cluster) =>
    measureFailover(cluster, { signal: 'SIGSTOP', machine: true, bystander: true }),
  'failover, orderly stop, ms': (cluster) => measureFailover(cluster, { signal: 'SIGTERM' }),
  'failover, drained, ms': async (cluster) =>
    cluster.setDrained ? measureFailover(cluster, {}) : Number.NaN,
  'process killed with a million messages, ms': (cluster) =>
    measureFailover(cluster, { signal: 'SIGKILL', backlog: 1_000_000 }),
  'process killed with 1000 short streams, ms': (cluster) =>
    measureFailover(cluster, { signal: 'SIGKILL', streams: { count: 1000, messages: 1 } }),
  'process killed with 10 streams of 250 MB, ms': (cluster) =>
    measureFailover(cluster, { signal: 'SIGKILL', streams: { count: 10, messages: 15_000 } }),
  'process killed with 100,000 bindings, ms': async (cluster) =>
    cluster.nodes[0]?.target.managementPort
      ? measureFailover(cluster, { signal: 'SIGKILL', bindings: 100_000 })
      : Number.NaN,
  'leader of another group killed among 100,000 bindings, ms': async (cluster) =>
    !cluster.settings.includes('cluster.leaders=1') && cluster.nodes[0]?.target.managementPort
      ? measureFailover(cluster, { signal: 'SIGKILL', bindings: 100_000, otherLeader: true })
      : Number.NaN,
  'drained with 100,000 bindings, ms': async (cluster) =>
    cluster.setDrained ? measureFailover(cluster, { bindings: 100_000 }) : Number.NaN,
  'process killed with 10,000 vhosts and users, ms': async (cluster) =>
    cluster.nodes[0]?.target.managementPort
      ? measureFailover(cluster, { signal: 'SIGKILL', tenants: 10_000 })
      : Number.NaN,
  'process killed beside 5000 MQTT subscribers, ms': async (cluster) =>
    cluster.nodes[0]?.target.mqttPort
      ? measureFailover(cluster, { signal: 'SIGKILL', subscribers: 5000 })
      : Number.NaN,
  'process killed with 500,000 retained messages, ms': async (cluster) =>
    cluster.nodes[0]?.target.mqttPort
      ? measureFailover(cluster, { signal: 'SIGKILL', retained: 500_000 })
      : Number.NaN,
  'a fleet of 3000 MQTT devices resumes its sessions, ms': async (cluster) =>
    cluster.nodes[0]?.target.mqttPort ? measureReturn(cluster, 3000) : Number.NaN,
  'a fleet of 3000 MQTT devices vanishes, delay of the last will, ms': async (cluster) =>
    cluster.nodes[0]?.target.mqttPort ? measureWills(cluster, 3000) : Number.NaN,
}

async function measureBystander(cluster: Subject, chore: Chore): Promise<number> {
  const [leader] = (await cluster.leaderFirst()) as [Broker]
  const url = `amqp://127.0.0.1:${leader.target.port}`
  return longestConfirmBeside(chore, url, await cluster.runOn(leader))
}
