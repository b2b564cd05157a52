import { expect, test } from 'vitest'
import type { FieldTable } from '../../../../shared/message/value.ts'
import { SimNode } from '../../../support/sim-node.ts'
import { SimChannel, SimConnection } from '../../../support/sim-session.ts'

function declaration({ slot }: SimConnection, queue: string, args: FieldTable) {
  const flags = { passive: false, durable: true, exclusive: false, autoDelete: false }
  return { op: 'queueDeclare', connection: slot, queue, arguments: args, ...flags } as const
}

function withQueue(args: FieldTable) {
  const node = new SimNode({ shards: 1 })
  const connection = new SimConnection(node.startGateway().port, 'connection 1')
  node.settle()
  for (let i = 0; i < 2; i++) connection.request(0, declaration(connection, 'q', args))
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

test('a policy that makes many queues expire loads them over several turns', () => {
  const { node, channel, state } = withQueue([])
  const { connection } = channel
  for (let i = 0; i < 500; i++) connection.request(0, declaration(connection, `q${i}`, []))
  node.settle()
  node.admin({ op: 'setPolicy', vhost: '/', name: 'p', pattern: 'q', definition: { expires: 100 } })
  node.now++
  node.turn(0)
  expect(state.queues.loaded.size).toBeGreaterThan(0)
  expect(state.queues.loaded.size).toBeLessThan(100)
  node.pass(99)
  expect(state.topology.queuesById.size).toBe(501)
  node.pass(101)
  expect(state.topology.queuesById.size).toBe(0)
})
