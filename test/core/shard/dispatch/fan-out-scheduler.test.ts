// Messages to many queues, through real rings: what one turn does, and what keeps its order.

import { describe, expect, test } from 'vitest'
import { backlogMax, copiesPerTurn } from '../../../../core/shard/dispatch/fan-out-scheduler.ts'
import { copiesPerDrain } from '../../../../core/shard/shard.ts'
import { EntryFlag } from '../../../../shared/bus/wire.ts'
import { SimNode } from '../../../support/sim-node.ts'
import { SimChannel, SimConnection } from '../../../support/sim-session.ts'

const wideRoute = 100
const burst = backlogMax * 3

/** A node whose first client has just published a burst to `width` queues. */
function afterBurst(shards: number, width = wideRoute) {
  const node = new SimNode({ shards, ringWords: 16 * 1024 })
  const gateway = node.startGateway()
  const { port } = gateway
  const [first, second] = [new SimConnection(port, 'a 1'), new SimConnection(port, 'b 2')]
  node.settle()
  const flags = { passive: false, durable: true, exclusive: false, autoDelete: false }
  for (let i = 0; i <= width; i++) {
    const named = { connection: first.slot, queue: i === width ? 'other' : `q${i}`, arguments: [] }
    first.request(0, { op: 'queueDeclare', ...named, ...flags })
    if (i < width)
      first.request(0, { op: 'queueBind', ...named, exchange: 'amq.fanout', routingKey: '' })
  }
  const [wide, other] = [new SimChannel(first), new SimChannel(second)]
  const pauses: boolean[] = []
  Object.assign(port.connections.get(first.slot) ?? {}, {
    onPaused: (is: boolean) => pauses.push(is),
  })
  node.settle()
  wide.mode = EntryFlag.confirm
  other.mode = EntryFlag.confirm
  for (let i = 0; i < burst; i++) wide.publish('amq.fanout', '', Buffer.from(`${i}`))
  const turn = (): void => {
    port.flush()
    node.turn(0)
    port.drain()
  }
  const bodiesOf = (queue: string): string[] => {
    const bodies: string[] = []
    other.onDelivery = ({ entry }) => bodies.push(entry.body.toString())
    other.consume(queue, { noAck: true })
    node.settle()
    return bodies
  }
  return { node, gateway, first, wide, other, pauses, turn, bodiesOf }
}

const perTurn = Math.ceil(copiesPerTurn / wideRoute)

test('a turn does a bounded part of a burst, and serves the client behind it', () => {
  const { node, wide, other, pauses, turn } = afterBurst(1)
  other.publish('', 'other', Buffer.from('x'))
  turn()
  expect([wide.confirmed, other.confirmed, pauses]).toEqual([perTurn, 1, [true]])
  node.settle()
  expect([wide.confirmed, pauses]).toEqual([burst, [true, false]])
})

test('a turn makes no more copies for a few queues than a ring of deliveries holds', () => {
  const { node, wide, turn } = afterBurst(1, 16)
  turn()
  expect(wide.confirmed).toBe(copiesPerDrain / 16)
  node.settle()
  expect(wide.confirmed).toBe(burst)
})

test('routes that are costly to find count against the budget', () => {
  const { node, wide, other, turn, first } = afterBurst(1, 0)
  node.settle()
  const named = { connection: first.slot, queue: 'other', exchange: 'amq.topic', arguments: [] }
  for (let i = 0; i < 20; i++)
    first.request(0, {
      op: 'queueBind',
      ...named,
      routingKey: `#.${'*.'.repeat(i)}${'a.'.repeat(50)}b`,
    })
  node.settle()
  for (let i = 0; i < burst; i++) wide.publish('amq.topic', `${'a.'.repeat(100)}${i}`, Buffer.of())
  other.publish('', 'other', Buffer.from('x'))
  turn()
  expect(other.confirmed).toBe(1)
  expect(wide.confirmed).toBeLessThan(1.1 * burst)
  node.settle()
  expect(wide.confirmed).toBe(2 * burst)
})

test('turns are larger when no other client has been at work for a while', () => {
  const { node, wide, turn } = afterBurst(1)
  node.now += 1000
  turn()
  expect(wide.confirmed).toBe(burst)
})

test('slow turns are not taken for a time without other clients', () => {
  const { node, wide, turn } = afterBurst(1)
  node.now += 5
  turn()
  node.now += 200
  turn()
  expect(wide.confirmed).toBe(2 * perTurn)
})

test('a second publisher to many queues does not wait for all of the first', () => {
  const { wide, other, turn } = afterBurst(1)
  other.publish('amq.fanout', '', Buffer.from('x'))
  for (let i = 0; i < 3; i++) turn()
  expect(other.confirmed).toBe(1)
  expect(wide.confirmed).toBeLessThan(burst / 2)
})

test('a backlog rests only while others are active', () => {
  const { node, wide, other, turn } = afterBurst(1)
  turn()
  node.now += 10
  other.publish('', 'other', Buffer.from('x'))
  turn()
  expect([wide.confirmed, other.confirmed]).toEqual([perTurn, 1])
  expect(node.shard(0).deadline()).toBe(node.now + 2)
  expect(node.shard(0).isPaused).toBe(true)
  node.pass(2)
  expect([wide.confirmed, node.shard(0).isPaused]).toEqual([burst, false])
})

test('a consumer gets nothing while its close waits behind a burst', () => {
  const { node, wide, other, bodiesOf } = afterBurst(1)
  wide.consume('other', { noAck: true })
  wide.connection.close()
  other.publish('', 'other', Buffer.from('x'))
  node.settle()
  expect(bodiesOf('other')).toEqual(['x'])
})

test('the backlog of a gateway that has crashed is dropped', () => {
  const { node, gateway, turn } = afterBurst(1)
  turn()
  node.shard(0).loseGateway(gateway.links[0]?.id ?? 0)
  node.settle()
  expect(node.messageCount()).toBe(perTurn)
})

test('a shard does not stop before its backlogs are done', () => {
  const { node, turn } = afterBurst(1)
  turn()
  node.shard(0).finish()
  node.turn(0)
  expect(node.shard(0).isFinished).toBe(false)
  node.settle()
  expect([node.shard(0).isFinished, node.messageCount()]).toEqual([true, burst])
})

describe.each([1, 3])('with %i shards', (shards) => {
  test('a message to one queue and the end of the connection stay behind the burst', () => {
    const { node, wide, bodiesOf } = afterBurst(shards)
    wide.publish('', 'q7', Buffer.from('last'))
    wide.connection.close()
    node.settle()
    expect(bodiesOf('q7')).toEqual([...Array.from({ length: burst }, (_, i) => `${i}`), 'last'])
  })
})
