/** A cluster of Warren or of RabbitMQ on this machine. */

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'amqplib'
import { signalNatsServer } from '../../core/cluster/nats/nats-server.ts'
import { natsFolder } from '../../core/cluster/node/cluster-directory.ts'
import { serviceListeners } from '../../shared/config/services.ts'
import type { Machine } from '../../test/cluster/cluster.ts'
import { freePort } from '../../test/support/free-port.ts'
import type { Broker } from '../peers/broker.ts'
import { launchBroker } from '../peers/broker.ts'
import type { RabbitmqInstallation } from '../peers/rabbitmq.ts'
import { startRabbitmq } from '../peers/rabbitmq.ts'
import { mainOfBuild, nodeFor, ownMain } from '../peers/warren.ts'
import type { AppendWay } from './engine.ts'
import { natsLogin, openEngine } from './engine.ts'

export type Cluster = {
  readonly nodes: readonly Broker[]
  /** Waits until all is well. A queue that is declared on the first of these nodes is led by it. */
  leaderFirst(): Promise<readonly Broker[]>
  /** A name for a run whose first queue is led by `node`, if it is declared there. */
  runOn(node: Broker): Promise<string>
  /** Signals all processes of a node, as if it happened to its machine. */
  signalMachine(node: Broker, signal: NodeJS.Signals): void
  /** The median time of an append to its replicated log alone, in microseconds. */
  timeEngine?(seconds: number, way: AppendWay): Promise<number>
  /** Begins or ends the maintenance of a node. */
  setDrained?(node: Broker, isDrained: boolean): Promise<void>
}

export type WarrenCluster = Cluster & { readonly folders: readonly string[] }

const loopbackHosts = ['127.0.0.1', '127.0.0.2', '127.0.0.3']

/** `checkout` is the folder of another build. Without `machines`, it has three nodes on the loopback. */
export async function startWarrenCluster(
  more: readonly string[],
  checkout?: string,
  machines?: readonly Machine[],
): Promise<WarrenCluster> {
  const hosts = machines?.map(({ host }) => host) ?? loopbackHosts
  const main = checkout ? mainOfBuild(checkout) : ownMain
  const folders = hosts.map(() => mkdtempSync(join(tmpdir(), 'warren-bench-cluster-')))
  const names = hosts.map((host) => `bench@${host}`)
  const unused = Object.values(serviceListeners)
    .flat()
    .filter(({ protocol }) => !['amqp', 'http', 'mqtt', 'stream'].includes(protocol))
  const nodes = await Promise.all(
    folders.map(async (folder, index) => {
      const [port, managementPort, mqttPort, streamPort] = [
        await freePort(),
        await freePort(),
        await freePort(),
        await freePort(),
      ]
      const { host = '127.0.0.1', prefix = [] } = machines?.[index] ?? {}
      const [command, ...args] = [...prefix, nodeFor(main), main, 'start', '--data-dir', folder]
      const settings = [
        `cluster.nodes=${names}`,
        `cluster.node=${names[index]}`,
        `cluster.secret=${folders[0]}`,
        'cluster.port=25772',
        `cluster.nats_server=${process.env['NATS_SERVER'] ?? 'nats-server'}`,
        `listeners.tcp.local=${host}:${port}`,
        `management.tcp.local=${host}:${managementPort}`,
        `mqtt.listeners.tcp.local=${host}:${mqttPort}`,
        `stream.listeners.tcp.local=${host}:${streamPort}`,
        ...unused.map(({ key }) => `${key}=none`),
        // Another build may not know this key.
        ...(checkout ? [] : ['mqtt.retained_message_store.max_messages=infinity']),
        ...more,
      ]
      const killNats = (): void => void signalNatsServer(natsFolder(folder), 'SIGKILL')
      process.once('exit', killNats)
      return launchBroker({
        label: 'Warren',
        command,
        args: [...args, ...settings.flatMap((each) => ['--set', each])],
        env: { ...process.env, SYS_PREFIX: folder },
        port,
        ports: { host, managementPort, mqttPort, streamPort },
        readyTimeoutMs: 60_000,
        cleanUp: () => {
          killNats()
          rmSync(folder, { recursive: true, force: true })
        },
      })
    }),
  )
  let engine: ReturnType<typeof openEngine> | undefined
  return {
    nodes,
    folders,
    timeEngine: async (seconds, way) => {
      engine ??= openEngine(natsLogin(folders[0] as string), names)
      return (await engine)(seconds, way)
    },
    leaderFirst: async () => {
      // A node that is revived opens its listeners a moment later.
      await Promise.all(nodes.map(untilReady))
      return (await healthyNames(nodes[0] as Broker)).map(
        (name) => nodes[names.indexOf(name)] as Broker,
      )
    },
    runOn: (node) => findRun(node, names[nodes.indexOf(node)] as string),
    signalMachine: (node, signal) => {
      process.kill(-(node.pid?.() as number), signal)
      signalNatsServer(natsFolder(folders[nodes.indexOf(node)] as string), signal)
    },
    setDrained: async (node, isDrained) => {
      const path = `/nodes/${names[nodes.indexOf(node)]}/drain`
      // Just after the first start, the nats-servers may be out of sync once more, and a drain is refused then.
      if (isDrained) await healthyNames(node)
      await callOrThrow(node, path, isDrained ? 'PUT' : 'DELETE')
    },
  }
}

export function callApi(
  { target }: Broker,
  path: string,
  method = 'GET',
  body?: string,
): Promise<Response> {
  const headers = {
    authorization: `Basic ${btoa('guest:guest')}`,
    ...(body && { 'content-type': 'application/json' }),
  }
  return fetch(`http://${target.host}:${target.managementPort}/api${path}`, {
    method,
    headers,
    body: body ?? null,
  })
}

export async function callOrThrow(...request: Parameters<typeof callApi>): Promise<void> {
  const answer = await callApi(...request)
  if (!answer.ok) throw new Error(`${request[1]}: ${await answer.text()}`)
}

/** Returns the name of a new queue that `node` leads, if it leads any. */
export async function declareQuorumQueue(cluster: Cluster, node: Broker): Promise<string> {
  const queue = `${await cluster.runOn(node)}.q0`
  const connection = await connect({ hostname: '127.0.0.1', port: node.target.port })
  const channel = await connection.createChannel()
  await channel.assertQueue(queue, { arguments: { 'x-queue-type': 'quorum' } })
  await connection.close()
  return queue
}

let runs = 0

function newRun(): string {
  return `cluster.${process.pid}.${++runs}`
}

/** The name of a queue decides which group of shards it is in. If the node leads none, any name is returned. */
async function findRun(node: Broker, name: string): Promise<string> {
  for (let tries = 0; ; tries++) {
    const run = newRun()
    const path = `/queues/%2F/${run}.q0`
    await callApi(node, path, 'PUT', '{"durable":true}')
    const { node: leader } = (await (await callApi(node, path)).json()) as { node?: string }
    await callApi(node, path, 'DELETE')
    if (leader === name || tries === 30) return run
  }
}

async function untilReady(broker: Broker): Promise<void> {
  const check = '/health/checks/ready-to-serve-clients'
  while (!(await callApi(broker, check).catch(() => undefined))?.ok) await sleep(200)
}

/** Waits until all nodes are in sync, and lead equally many groups of shards as far as that is possible. */
async function healthyNames(broker: Broker): Promise<string[]> {
  for (; ; await sleep(200)) {
    const nodes = await callApi(broker, '/nodes')
      .then((answer) => answer.json())
      .catch(() => undefined)
    if (!Array.isArray(nodes) || nodes.some((node) => node.cluster_problem || node.being_drained))
      continue
    const counts = nodes.map((node) => node.cluster_groups?.length ?? 0)
    if (Math.max(...counts) - Math.min(...counts) < 2) return nodes.map(({ name }) => name)
    await callApi(broker, '/rebalance/queues', 'POST')
  }
}

export async function startRabbitmqCluster(installation: RabbitmqInstallation): Promise<Cluster> {
  const epmdPort = await freePort()
  const names = loopbackHosts.map((_, index) => `warren-bench-${index}@localhost`)
  const nodes = await Promise.all(
    names.map((name) => startRabbitmq(installation, false, { name, names, epmdPort })),
  )
  return {
    nodes,
    leaderFirst: async () => nodes,
    runOn: async () => newRun(),
    signalMachine: (node, signal) => void process.kill(node.pid?.() as number, signal),
  }
}
