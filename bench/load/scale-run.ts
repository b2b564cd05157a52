/** Things that are done once and are large: many queues, many connections, the purge of a long queue. */

import { setTimeout as sleep } from 'node:timers/promises'
import type { LoadConnection } from './connection.ts'
import { closeAll, FRAME_MAX, openConnection } from './connection.ts'
import { startConsumer } from './consumer.ts'
import type { LoadOptions } from './options.ts'
import { buildPublishBlock } from './publish-block.ts'
import type { LoadResult } from './result.ts'
import { roundsBetween, usageNow } from './result.ts'
import type { Topology } from './topology.ts'
import {
  bindAll,
  declareQueue,
  declareTopology,
  deleteTopology,
  overChannels,
  planTopology,
} from './topology.ts'
import { MethodId, methodFrame, short, u8, u16 } from './wire.ts'

type Run = {
  readonly options: LoadOptions
  readonly control: LoadConnection
  readonly topology: Topology
  /** Those of consumers. They are closed when the measurement is over. */
  readonly connections: LoadConnection[]
}

/** Prepares what it needs, and gives what is to be measured. That returns how many things it has done. */
type Task = (run: Run) => Promise<() => Promise<number>>

/** Connections that are opened at a time, except in a storm. */
const OPEN_BATCH = 100
const CLOSE_TIMEOUT_MS = 1000
/** A broker may answer a purge first and free the memory afterwards, so this time counts too. */
const AFTER_PURGE_MS = 200

/** `seconds` of the result is how long the task has taken. */
export async function runScale(options: LoadOptions): Promise<LoadResult> {
  const task = tasks[options.mode]
  if (task === undefined) throw new Error(`no task is called ${options.mode}`)
  const control = await openConnection(options)
  await control.openChannel(1)
  const topology = planTopology(options)
  await declareTopology(control, options, topology)
  const connections: LoadConnection[] = []
  const start = await task({ options, control, topology, connections })
  const before = { usage: usageNow(), rounds: 0 }
  const rounds = await start()
  const result = roundsBetween(options.mode, before, { usage: usageNow(), rounds }, 0)
  await closeAll(connections, CLOSE_TIMEOUT_MS)
  if (task !== bindQueues) await deleteTopology(control, topology)
  return result
}

/** Binds each of the `queues` by its name. They stay when the run ends. */
const bindQueues: Task =
  async ({ control, topology }) =>
  async () => {
    await overChannels(control, topology.queues, (queue, channel) =>
      bindAll(control, queue, 'amq.direct', [queue], channel),
    )
    return topology.queues.length
  }

/** Purges a queue of `messages` messages. */
const purge: Task = async (run) => {
  const { control, options, topology } = run
  const [queue = ''] = topology.queues
  await publish(run)
  while ((await declareQueue(control, queue)) < options.messages) await sleep(50)
  return async () => {
    const frame = methodFrame(1, MethodId.queuePurge, u16(0), short(queue), u8(0))
    const ok = await control.request(1, frame, MethodId.queuePurgeOk)
    await sleep(AFTER_PURGE_MS)
    return ok.readUInt32BE(0)
  }
}

/** A channel closes that has `messages` unacknowledged deliveries. */
const requeue: Task = async (run) => {
  const { options, topology } = run
  const consumer = await openConnection(options)
  run.connections.push(consumer)
  await consumer.openChannel(1)
  await startConsumer(consumer, topology.queues[0] ?? '', String(options.messages + 1), 0)
  await publish(run)
  while ((consumer.scanner.deliveriesOn[1] ?? 0) < options.messages) await sleep(50)
  return () => consumer.closeChannel(1).then(() => options.messages)
}

/** Commits a transaction of `messages` messages. */
const commit: Task = async (run) => {
  const { control, options, topology } = run
  await control.request(1, methodFrame(1, MethodId.txSelect), MethodId.txSelectOk)
  await publish(run)
  // This is answered when the broker has read all messages.
  await declareQueue(control, topology.queues[0] ?? '')
  return async () => {
    await control.request(1, methodFrame(1, MethodId.txCommit), MethodId.txCommitOk)
    return options.messages
  }
}

/** `consumers` connections, each with a channel and a consumer, stay open for `seconds`. */
const stayConnected: Task = async (run) => {
  await connectAll(run, OPEN_BATCH)
  return () => sleep(run.options.seconds * 1000, 0)
}

/** `consumers` such connections break at the same moment, and all come back at once. */
const reconnect: Task = async (run) => {
  const connections = await connectAll(run, OPEN_BATCH)
  return async () => {
    for (const { socket } of connections) socket.resetAndDestroy()
    return (await connectAll(run, connections.length)).length
  }
}

/** `consumers` connections stop reading while `messages` messages are published to them. */
const stopReading: Task = async (run) => {
  for (const { socket } of await connectAll(run, OPEN_BATCH)) socket.pause()
  await publish(run)
  return () => sleep(run.options.seconds * 1000, 0)
}

async function connectAll(
  { connections, options, topology }: Run,
  atOnce: number,
): Promise<LoadConnection[]> {
  const { queues } = topology
  const connect = async (index: number): Promise<LoadConnection> => {
    const connection = await openConnection(options)
    await connection.openChannel(1)
    await startConsumer(
      connection,
      queues[index % queues.length] ?? '',
      options.ack,
      options.prefetch,
    )
    return connection
  }
  const all: LoadConnection[] = []
  while (all.length < options.consumers) {
    const length = Math.min(atOnce, options.consumers - all.length)
    all.push(...(await Promise.all(Array.from({ length }, (_, i) => connect(all.length + i)))))
  }
  connections.push(...all)
  return all
}

async function publish({ control, options, topology }: Run): Promise<void> {
  const { bytes, count, messageSize } = buildPublishBlock({
    exchange: topology.exchange,
    routingKeys: topology.routingKeysOf(0),
    bodySize: options.size,
    persistent: options.persistent,
    frameMax: FRAME_MAX,
    channel: 1,
  })
  for (let left = options.messages; left > 0; left -= count) {
    const some = bytes.subarray(0, Math.min(left, count) * messageSize)
    await new Promise((written) => control.socket.write(some, written))
  }
}

const tasks: Readonly<Record<string, Task>> = {
  'scale-queues': bindQueues,
  'scale-purge': purge,
  'scale-requeue': requeue,
  'scale-commit': commit,
  'scale-connections': stayConnected,
  'scale-storm': reconnect,
  'scale-slow-readers': stopReading,
}
