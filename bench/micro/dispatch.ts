/** A publish from the ring of its gateway to its queues: the time that a turn of the shard takes for each. */

import type { GatewayPort } from '../../shared/bus/gateway-port.ts'
import { deliveryCost, EntryFlag } from '../../shared/bus/wire.ts'
import { shortstrBytes } from '../../shared/bytes/utf8.ts'
import { placeQueue } from '../../shared/placement.ts'
import { SimNode } from '../../test/support/sim-node.ts'
import { SimChannel, SimConnection } from '../../test/support/sim-session.ts'
import type { Micro } from './harness.ts'

const PUBLISHES_PER_TURN = 400
const EXCHANGE = 'amq.fanout'
const keys: Uint8Array = Buffer.concat([shortstrBytes(EXCHANGE), shortstrBytes('key')])
/** Two bytes of flags: the message has no properties. */
const PROPS_SIZE = 2
const BODY_SIZE = 16
const ENTRY_SIZE: number = keys.length + PROPS_SIZE + BODY_SIZE
const COST: number = deliveryCost(keys.length, PROPS_SIZE, BODY_SIZE)

export function dispatchMicros(): readonly Micro[] {
  const { confirm } = EntryFlag
  return [
    dispatched('to a consumer', { queues: 1, consumed: true, flags: 0 }),
    dispatched('to a consumer, confirmed', { queues: 1, consumed: true, flags: confirm }),
    dispatched('kept, confirmed', { queues: 1, consumed: false, flags: confirm }),
    dispatched('to five, confirmed', { queues: 5, consumed: true, flags: confirm }),
    forwarded(),
  ]
}

type Load = {
  readonly queues: number
  /** Whether each queue has a consumer that need not acknowledge. */
  readonly consumed: boolean
  readonly flags: number
}

function dispatched(name: string, { queues, consumed, flags }: Load): Micro {
  const node = newNode(1)
  const { port } = node.startGateway()
  const { connection, channel } = connect(node, port)
  for (let i = 0; i < queues; i++) addQueue(connection, `q${i}`)
  node.settle()
  if (consumed) for (let i = 0; i < queues; i++) consume(port, channel, `q${i}`)
  node.settle()
  const shard = node.shard(0)
  const prepare = (): void => {
    port.drain()
    if (consumed) port.link(0).credit(connection.slot, queues * PUBLISHES_PER_TURN * COST)
    else for (const queue of shard.state.queues.loaded.values()) queue.purge()
    port.flush()
    shard.turn(node.now, node.wall)
    shard.sweep()
    for (let i = 0; i < PUBLISHES_PER_TURN; i++) publish(port, channel, flags)
    port.flush()
  }
  const batch = (): void => {
    shard.turn(node.now, node.wall)
  }
  return { name: `dispatch: ${name}`, size: PUBLISHES_PER_TURN, prepare, batch }
}

/** Publishes that come to a queue by another shard: the turn of the queue's shard. */
function forwarded(): Micro {
  const node = newNode(2)
  const { port } = node.startGateway()
  const { connection, channel } = connect(node, port)
  let queue = 'q'
  while (placeQueue('/', queue, 2) !== 1) queue += 'q'
  addQueue(connection, queue)
  node.settle()
  const [first, second] = [node.shard(0), node.shard(1)]
  const prepare = (): void => {
    for (const each of second.state.queues.loaded.values()) each.purge()
    node.settle()
    for (let i = 0; i < PUBLISHES_PER_TURN; i++) publish(port, channel, EntryFlag.confirm)
    port.flush()
    first.turn(node.now, node.wall)
  }
  const batch = (): void => {
    second.turn(node.now, node.wall)
  }
  return { name: 'dispatch: from another shard', size: PUBLISHES_PER_TURN, prepare, batch }
}

function newNode(shards: number): SimNode {
  return new SimNode({ shards, slabs: 64, slabBytes: 1 << 18, ringWords: 1 << 16 })
}

/** Opens a connection and a channel (its slot is given). */
function connect(node: SimNode, port: GatewayPort): { connection: SimConnection; channel: number } {
  const connection = new SimConnection(port, 'publisher', 1 << 30)
  node.settle()
  return { connection, channel: new SimChannel(connection).slot }
}

function publish(port: GatewayPort, channel: number, flags: number): void {
  const link = port.link(0)
  const { slabs } = link
  if (!slabs.take(ENTRY_SIZE)) throw new Error('no slab is free')
  const { slab, at } = slabs
  port.arena.slab(slab).set(keys, at)
  link.publish(channel, flags, slab, at, keys.length, 0, PROPS_SIZE, BODY_SIZE)
}

/** Declares a queue and binds it. */
function addQueue({ port, slot: connection }: SimConnection, queue: string): void {
  const onReply = (): void => undefined
  const options = { passive: false, durable: false, exclusive: true, autoDelete: false } as const
  const declare = { op: 'queueDeclare', connection, queue, arguments: [], ...options } as const
  port.request(0, declare, { onReply })
  const binding = { queue, exchange: EXCHANGE, routingKey: '', arguments: [] } as const
  port.request(0, { op: 'queueBind', connection, ...binding }, { onReply })
}

/** Consumes what needs no acknowledgement, and looks at none of it. */
function consume(port: GatewayPort, channel: number, queue: string): void {
  const ignore = (): void => undefined
  const consumer = port.consumers.add({ onDeliver: ignore, onCancelled: ignore })
  const options = { noAck: true, exclusive: false, prefetch: 0, arguments: [] } as const
  const op = { op: 'consume', channel, consumer, queue, tag: queue, ...options } as const
  port.request(0, op, { onReply: ignore })
}
