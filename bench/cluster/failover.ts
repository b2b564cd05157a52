/** For how long a publisher on another node gets no confirm when something happens to its queue's leader. */

import type { Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'amqplib'
import type { MqttClient } from 'mqtt'
import { signalProcess } from '../../core/cluster/nats/nats-server.ts'
import { declareStreams, fill } from '../load/housekeeping.ts'
import type { Broker } from '../peers/broker.ts'
import type { Cluster } from './clusters.ts'
import { callOrThrow, declareQuorumQueue } from './clusters.ts'
import { connectFleet } from './fleet.ts'

export type Fault = {
  /** Without one, the node is drained. */
  readonly signal?: NodeJS.Signals
  readonly machine?: true
  readonly backlog?: number
  /** The queue is led by the third node, if that leads any, and is not the one that is hit. */
  readonly bystander?: true
  /** It hits a node that does not lead the registry's group, which needs several leaders. */
  readonly otherLeader?: true
  /** So many MQTT clients are on the other nodes, and have to stay connected. */
  readonly subscribers?: number
  /** There are so many bindings, with a queue for every ten of them. */
  readonly bindings?: number
  /** There are so many vhosts, each with a user, a policy and a queue. They stay afterwards. */
  readonly tenants?: number
  /** There are so many retained MQTT messages, which stay afterwards. Each wait includes one more. */
  readonly retained?: number
  /** Streams that get so many messages of 16 KiB each. The first wait includes one more message for each. */
  readonly streams?: { readonly count: number; readonly messages: number }
}

const handOverMsMax = 3000
/** A cluster that has just recovered moves the leaders of its streams, one of each group in a second. */
const settleMs = 5000

/** Returns the longest wait for a confirm in milliseconds, with a backlog also for a delivery. The publisher keeps its connection. */
export async function measureFailover(
  cluster: Cluster,
  {
    signal,
    machine,
    bystander,
    otherLeader,
    backlog = 0,
    subscribers = 0,
    bindings = 0,
    tenants = 0,
    retained = 0,
    streams,
  }: Fault,
): Promise<number> {
  const [first, other, last] = (await cluster.leaderFirst()) as [Broker, Broker, Broker]
  const [leader, third] = otherLeader ? [last, first] : [first, last]
  await declareTopology(leader, bindings)
  await declareTenants(leader, tenants)
  const clients = await subscribe([other, third], subscribers)
  const [device] = await subscribe([other], Math.min(1, retained))
  await retain(device, retained)
  const queue = await declareQuorumQueue(cluster, bystander ? third : leader)
  const connection = await connect(
    { hostname: '127.0.0.1', port: other.target.port },
    { noDelay: true },
  )
  // The call that is waited for fails too, and ends only this row.
  connection.on('error', () => {})
  const channel = await connection.createConfirmChannel()
  const publish = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) channel.sendToQueue(queue, body, { persistent: true })
    await channel.waitForConfirms()
  }
  const streamNames = await declareStreams(channel, queue, streams?.count ?? 0)
  await fill(channel, streamNames, streams?.messages ?? 0)
  const megabytes = (): string =>
    [other, third].map((node) => node.megabytes()?.toFixed()).join(' and ')
  // A node that has just come back starts its standby, which must not count as the memory of the backlog.
  if (backlog > 0) await sleep(settleMs)
  const before = megabytes()
  for (let sent = 0; sent < backlog; sent += 5000) await publish(5000)
  for (const until = performance.now() + settleMs; performance.now() < until; await sleep(10))
    await publish(1)

  if (backlog > 0) {
    console.error(
      `${other.label}: the follower with the publisher and the one without had ${before} MB, and with the backlog ${megabytes()} MB`,
    )
  }
  if (bindings > 0) console.error(`${other.label}: the followers have ${megabytes()} MB`)
  const pid = leader.pid?.() as number
  if (signal === undefined) await cluster.setDrained?.(leader, true)
  else if (machine) cluster.signalMachine(leader, signal)
  else process.kill(pid, signal)
  let longest = 0
  // A leader that hands over goes on serving until its successor is ready.
  const until = performance.now() + (signal === undefined || bystander ? handOverMsMax : 0)
  const isLeaving = (): boolean =>
    performance.now() < until || (signal === 'SIGTERM' && signalProcess(pid, 0))
  for (let i = 0; i < 50 || isLeaving(); i++, await sleep(10)) {
    const since = performance.now()
    if (i === 0) for (const name of streamNames) channel.sendToQueue(name, body)
    await publish(1)
    await retain(device, 1)
    if (backlog > 0) await channel.get(queue, { noAck: true })
    longest = Math.max(longest, performance.now() - since)
  }
  const closed = clients.filter(({ connected }) => !connected).length
  if (closed > 0) throw new Error(`${closed} MQTT clients have lost their connection`)
  await Promise.all(clients.map((client) => client.endAsync()))
  if (signal === undefined) await cluster.setDrained?.(leader, false)
  else if (signal === 'SIGSTOP') cluster.signalMachine(leader, 'SIGCONT')
  else await leader.restart()
  const [nextLeader] = await cluster.leaderFirst()
  if (signal === undefined && nextLeader === leader) throw new Error('the lead has not moved')
  for (const name of [queue, ...streamNames]) await channel.deleteQueue(name)
  await connection.close()
  await device?.endAsync()
  if (bindings > 0) await callOrThrow(other, `/vhosts/${topologyVhost}`, 'DELETE')
  return longest
}

async function retain(client: MqttClient | undefined, count: number): Promise<void> {
  if (client === undefined) return
  const [socket, state] = [client.stream as Socket, Buffer.alloc(100, 'x')]
  socket.setNoDelay()
  for (let left = count - 1; left >= 0; left--) {
    const topic = `devices/${left}/state`
    if (left % 900 === 0) await client.publishAsync(topic, state, { retain: true, qos: 1 })
    else client.publish(topic, state, { retain: true })
  }
}

const topologyVhost = 'topology'

async function declareTopology(node: Broker, count: number): Promise<void> {
  const vhost = topologyVhost
  for (let from = 0; from < count; from += 10_000) {
    const bindings = Array.from({ length: Math.min(10_000, count - from) }, (_, i) => ({
      vhost,
      source: i % 2 === 0 ? 'amq.direct' : 'amq.topic',
      destination: `orders.${Math.floor((from + i) / 10)}`,
      destination_type: 'queue',
      routing_key: `tenant${i % 1000}.order.${from + i}`,
      arguments: {},
    }))
    const names = new Set(bindings.map(({ destination }) => destination))
    const queues = [...names].map((name) => ({ vhost, name, durable: true, arguments: {} }))
    const definitions = { vhosts: [{ name: vhost }], queues, bindings }
    await callOrThrow(node, '/definitions', 'POST', JSON.stringify(definitions))
  }
}

async function declareTenants(node: Broker, count: number): Promise<void> {
  if (count === 0) return
  const names = Array.from({ length: count }, (_, i) => `tenant-${i}`)
  const all = { configure: '.*', write: '.*', read: '.*' }
  const policy = { name: 'limit', pattern: '.*', definition: { 'max-length': 1000 } }
  const definitions = {
    vhosts: names.map((name) => ({ name })),
    users: names.map((name) => ({ name, password_hash: '', tags: [] })),
    permissions: names.map((name) => ({ user: name, vhost: name, ...all })),
    policies: names.map((vhost) => ({ vhost, ...policy })),
    queues: names.map((vhost) => ({ vhost, name: 'orders', durable: true, arguments: {} })),
  }
  await callOrThrow(node, '/definitions', 'POST', JSON.stringify(definitions))
}

/** Half of them subscribe with QoS 0, and half with QoS 1. */
async function subscribe(nodes: readonly Broker[], count: number): Promise<MqttClient[]> {
  const clients = await connectFleet(nodes, count, () => ({ protocolVersion: 4 }))
  for (const client of clients) client.on('error', () => {})
  await Promise.all(
    clients.map((client, i) => client.subscribeAsync('all', { qos: i % 4 < 2 ? 1 : 0 })),
  )
  return clients
}

const body = Buffer.alloc(16, 'x')
