// Requests that are much work, through real rings: what one turn does, and what keeps its order.

import { describe, expect, test } from 'vitest'
import { ownedQueuesPerDecision } from '../../../core/model/topology/queue-decisions.ts'
import { pagePropertyBytesMax } from '../../../core/shard/operator/page-budget.ts'
import { requeuesPerTurn } from '../../../core/shard/requests/mass-requeue.ts'
import { httpRequestsPerTurn } from '../../../core/shard/shard.ts'
import { EntryFlag, Outcome } from '../../../shared/bus/wire.ts'
import { textField } from '../../../shared/message/value.ts'
import { SimNode } from '../../support/sim-node.ts'
import { SimChannel, SimConnection } from '../../support/sim-session.ts'

function newClient(ringWords = 256 * 1024) {
  const node = new SimNode({ shards: 1, ringWords })
  const { port } = node.startGateway()
  const connection = new SimConnection(port, 'a 1')
  node.settle()
  const declare = (queue: string, exclusive: boolean): void => {
    const flags = { passive: false, durable: false, exclusive, autoDelete: false, arguments: [] }
    connection.request(0, { op: 'queueDeclare', connection: connection.slot, queue, ...flags })
  }
  declare('q', false)
  const channel = new SimChannel(connection)
  node.settle()
  const publish = (count: number): void => {
    for (let i = 0; i < count; i++) channel.publish('', 'q', Buffer.from(`${i}`))
    node.settle()
  }
  const turn = (): void => {
    port.flush()
    node.turn(0)
    port.drain()
  }
  const { state } = node.shard(0)
  const ready = (): number | undefined => [...state.queues.loaded.values()][0]?.readyCount()
  return { node, state, port, channel, declare, publish, turn, ready }
}

describe('a mass requeue', () => {
  const count = requeuesPerTurn + 10

  function withDeliveries() {
    const client = newClient()
    const { channel, node, port } = client
    const receive = (): string[] => {
      for (let i = 0; i < 10; i++) {
        channel.connection.credit(0)
        node.settle()
      }
      return channel.unacked.splice(0).map(({ entry }) => entry.body.toString())
    }
    channel.consume('q', { noAck: false, prefetch: 0 })
    client.publish(count)
    const settleUpTo = (id: number, outcome: number): boolean =>
      port.link(0).settle(channel.slot, id, outcome, true)
    return { ...client, receive, settleUpTo, bodies: receive() }
  }

  test('by a nack takes several turns, and then the consumer gets all again in order', () => {
    const { bodies, ready, receive, settleUpTo, turn } = withDeliveries()
    settleUpTo(count, Outcome.requeue)
    turn()
    expect(ready()).toBe(requeuesPerTurn)
    expect(receive()).toEqual(bodies)
  })

  test('also holds back a consumer that its channel starts meanwhile', () => {
    const { channel, ready, receive, settleUpTo, turn } = withDeliveries()
    settleUpTo(count, Outcome.requeue)
    channel.consume('q', { noAck: false, prefetch: 0 })
    turn()
    expect(ready()).toBe(requeuesPerTurn)
    expect(receive()).toHaveLength(count)
  })

  test('loses nothing to a multiple ack that follows it', () => {
    const { bodies, receive, settleUpTo } = withDeliveries()
    settleUpTo(count - 1, Outcome.requeue)
    settleUpTo(count, Outcome.complete)
    expect(receive()).toEqual(bodies.slice(0, -1))
  })

  test('by a close is done when that is answered', () => {
    const { channel, node, ready, turn } = withDeliveries()
    const seen: unknown[] = []
    channel.connection.close(() => seen.push(ready()))
    turn()
    seen.push(ready())
    node.settle()
    expect(seen).toEqual([requeuesPerTurn, count])
  })
})

test('a large commit takes several turns, and a close does not cut it in two', () => {
  const { channel, node, publish, ready, turn } = newClient()
  const answers: unknown[] = []
  channel.mode = EntryFlag.transactional
  publish(7000)
  channel.connection.request(0, { op: 'txCommit', channel: channel.slot }, (answer) =>
    answers.push(answer),
  )
  turn()
  expect([ready(), answers]).toEqual([2048, []])
  channel.connection.close()
  node.settle()
  expect([ready(), answers]).toEqual([7000, [{}]])
})

test('many exclusive queues are deleted over several turns, before the close is answered', () => {
  const { channel, declare, node, state, turn } = newClient()
  for (let i = 0; i < 5 * ownedQueuesPerDecision; i++) declare(`own ${i}`, true)
  node.settle()
  const left: number[] = []
  const look = (): number => left.push(state.topology.queuesById.size - 1)
  channel.connection.close(look)
  turn()
  look()
  node.settle()
  expect(left).toEqual([3 * ownedQueuesPerDecision, 0])
})

test('a flood of requests from the HTTP gateway is read over several turns', () => {
  const { channel, node, state, turn } = newClient()
  Object.assign(state.ends[0] ?? {}, { name: 'http' })
  let answers = 0
  for (let i = 0; i < 100; i++)
    channel.connection.request(0, { op: 'fence', channel: channel.slot }, () => answers++)
  turn()
  expect(answers).toBe(httpRequestsPerTurn)
  node.settle()
  expect(answers).toBe(100)
})

test('a turn lists bindings for one connection, and other requests pass those that wait', () => {
  const { node, port, turn } = newClient()
  const answered: string[] = []
  const connections = [1, 2, 3].map((i) => new SimConnection(port, `b ${i}`))
  node.settle()
  const list = {
    op: 'listBindings',
    source: 'amq.direct',
    destination: 'q',
    destinationKind: 'queue',
    routingKey: '',
  } as const
  for (const [i, each] of connections.entries()) {
    const op = i < 2 ? list : ({ op: 'describeQueue', queue: 'q' } as const)
    each.request(0, { ...op, connection: each.slot }, () => answered.push(op.op))
  }
  turn()
  expect(answered).toEqual(['describeQueue', 'listBindings'])
  node.settle()
  expect(answered).toHaveLength(3)
})

test.each(['listConsumers', 'queueConsumers'] as const)(
  '%s ends a page early for large arguments',
  (op) => {
    const { channel, node, port } = newClient()
    for (let i = 0; i < 5; i++)
      channel.consume('q', { arguments: [['a', textField('a'.repeat(pagePropertyBytesMax / 2))]] })
    node.settle()
    const sizes: number[] = []
    const read = (from: number): void =>
      port.command<typeof op>({ op, shard: 0, vhost: '/', queue: 'q', from }, (page) => {
        if (page.error !== undefined) return
        sizes.push(page.items.length)
        if (page.next !== undefined) read(page.next)
      })
    read(0)
    node.settle()
    expect(sizes).toEqual([2, 2, 1])
  },
)

test('clients that keep the ring full of answers starve no consumer, and are all answered', () => {
  const { node, port, channel, turn } = newClient(16 * 1024)
  channel.consume('q', { noAck: false, prefetch: 0 })
  const clients = Array.from({ length: 40 }, (_, i) => new SimConnection(port, `b ${i}`))
  node.settle()
  let asking = clients.length
  let isOver = false
  const ask = (connection: number): void => {
    const op = { op: 'describeStreams', connection, streams: new Array(128).fill('s') } as const
    port.request(0, op, { onReply: () => (isOver ? asking-- : ask(connection)) })
  }
  for (const { slot } of clients) ask(slot)
  turn()
  channel.publish('', 'q', Buffer.of())
  for (let i = 0; i < 30; i++) turn()
  expect(channel.unacked).toHaveLength(1)
  isOver = true
  node.settle()
  expect(asking).toBe(0)
})
