import { expect, test } from 'vitest'
import type { FieldTable } from '../../../shared/message/value.ts'
import { SimNode } from '../../support/sim-node.ts'
import { SimChannel, SimConnection } from '../../support/sim-session.ts'

function withQueue(args: FieldTable) {
  const node = new SimNode({ shards: 1 })
  const connection = new SimConnection(node.startGateway().port, 'connection 1')
  node.settle()
  const flags = { passive: false, durable: true, exclusive: false, autoDelete: false }
  const op = {
    op: 'queueDeclare',
    connection: connection.slot,
    queue: 'q',
    arguments: args,
  } as const
  for (let i = 0; i < 2; i++) connection.request(0, { ...op, ...flags })
  node.settle()
  return { node, channel: new SimChannel(connection), state: node.shard(0).state }
}

test('a queue is loaded by its first message, not by declarations', () => {
  const { node, channel, state } = withQueue([])
  expect(state.queues.loaded.size).toBe(0)
  channel.publish('', 'q', Buffer.from('x'))
  node.settle()
  expect([...state.queues.loaded.values()].map((queue) => queue.readyCount())).toEqual([1])
})

test('a queue expires although it was never used', () => {
  const { node, state } = withQueue([['x-expires', { type: 'I', value: 100 }]])
  expect(state.topology.queuesById.size).toBe(1)
  node.pass(101)
  expect(state.topology.queuesById.size).toBe(0)
})
