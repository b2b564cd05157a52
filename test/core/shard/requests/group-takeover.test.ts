// With several leaders, one shard can be in a takeover while clients go on with the others.

import { expect, test } from 'vitest'
import type { OpOf } from '../../../../shared/bus/control.ts'
import type { RequestName } from '../../../../shared/bus/replies.ts'
import { placeQueue } from '../../../../shared/placement.ts'
import { SimNode } from '../../../support/sim-node.ts'
import { SimChannel, SimConnection } from '../../../support/sim-session.ts'

/** Its name puts it on shard 1. */
const queue = [...'abcdefgh'].find((name) => placeQueue('/', name, 2) === 1) as string

function takeoverOf(shard: number) {
  const node = new SimNode({ shards: 2, takeover: { gateways: 0, waitMs: 0 } })
  node.shard(shard).requests.takeover.begin({ gateways: 1, waitMs: 1000 })
  const { port } = node.startGateway()
  const ask = (to: number, op: OpOf<RequestName>): void => {
    port.request(to, op, { onReply: ({ error }) => expect(error).toBeUndefined() })
    node.settle()
  }
  /** Only the registry hears of the connection, since a journal holds what is meant for the other shard. */
  const open = (connection: number): void => {
    const login = { owner: `owner ${connection}`, user: 'guest', vhost: '/', window: 1 }
    ask(0, { op: 'openConnection', connection, ...login, resumable: true })
  }
  const declare = (connection: number, exclusive = false): void => {
    const kind = { passive: false, durable: false, exclusive, autoDelete: true, arguments: [] }
    ask(0, { op: 'queueDeclare', connection, queue, ...kind })
  }
  const finish = (): void => ask(shard, { op: 'restored', isNew: false })
  const hasQueue = () => node.shard(0).state.topology.vhosts.get('/')?.queues.has(queue)
  return { node, port, ask, open, declare, finish, hasQueue }
}

test('an auto-delete queue that never had a consumer stays without its connection', () => {
  const { ask, open, declare, finish, hasQueue } = takeoverOf(1)
  open(1)
  declare(1)
  ask(0, { op: 'closeConnection', connection: 1 })
  finish()
  expect(hasQueue()).toBe(true)
})

test('a client that declares the auto-delete queue of its last connection again has one afterwards', () => {
  const { node, open, declare, finish, hasQueue } = takeoverOf(1)
  const { port, links } = node.startGateway()
  const last = new SimConnection(port, 'last')
  open(1)
  declare(1)
  new SimChannel(last).consume(queue, { resumable: true })
  node.settle()
  for (const [shard, { id }] of links.entries()) node.shard(shard).loseGateway(id, true)
  // Only the leader before has counted that consumer.
  node.shard(1).requests.takeover.movedConsumers.clear()
  open(2)
  declare(2)
  finish()
  expect(hasQueue()).toBe(true)
})

test('an exclusive queue whose last consumer ends stays until the registry has checked its connection', () => {
  const { node, port, declare, finish, hasQueue } = takeoverOf(0)
  const connection = new SimConnection(port, 'owner')
  declare(connection.slot, true)
  const channel = new SimChannel(connection)
  const consumer = channel.consume(queue)
  node.settle()
  channel.cancel(consumer)
  node.settle()
  expect(hasQueue()).toBe(true)
  finish()
  expect(hasQueue()).toBe(false)
})
