// One message to thousands of queues, through real rings: when it is divided, and what holds meanwhile.

import { expect, test } from 'vitest'
import {
  allowsSteps,
  queuesPerStep,
  steppedBodyMax,
  steppedRouteMin,
} from '../../../../core/shard/dispatch/fan-out-steps.ts'
import type { RemoteTarget } from '../../../../core/shard/state/destinations.ts'
import { newDestinations } from '../../../../core/shard/state/destinations.ts'
import { createShardCounters } from '../../../../core/shard/state/shard-counters.ts'
import { EntryFlag } from '../../../../shared/bus/wire.ts'
import { encodeProperties } from '../../../../shared/message/properties.ts'
import type { FieldTable } from '../../../../shared/message/value.ts'
import { ExchangeColumn } from '../../../../shared/statistics/columns.ts'
import { CounterReader } from '../../../../shared/statistics/counter-table.ts'
import { SimNode } from '../../../support/sim-node.ts'
import { SimChannel, SimConnection } from '../../../support/sim-session.ts'

const width = steppedRouteMin + 100
const wanted: FieldTable = [['kind', { type: 'S', value: 'wanted' }]]

/** A node with `width` queues that each have a consumer, and are bound to `amq.fanout` and `amq.match`. */
function audience() {
  const counters = createShardCounters(width)
  const node = new SimNode({ shards: 1, ringWords: 128 * 1024, counters: [counters] })
  const { port } = node.startGateway()
  const [first, second] = [new SimConnection(port, 'a 1'), new SimConnection(port, 'b 2')]
  node.settle()
  const [wide, other] = [new SimChannel(first), new SimChannel(second)]
  const flags = { passive: false, durable: true, exclusive: false, autoDelete: false }
  for (let i = 0; i < width; i++) {
    const named = { connection: second.slot, queue: `q${i}`, arguments: wanted }
    second.request(0, { op: 'queueDeclare', ...named, ...flags })
    for (const exchange of ['amq.fanout', 'amq.match'])
      second.request(0, { op: 'queueBind', ...named, exchange, routingKey: '' })
    node.settle()
    other.consume(`q${i}`, { noAck: true })
  }
  node.settle()
  const bodies: string[] = []
  other.onDelivery = ({ entry }) => bodies.push(entry.body.toString())
  wide.mode = EntryFlag.confirm
  other.mode = EntryFlag.confirm
  const turn = (): void => {
    port.flush()
    node.turn(0)
    port.drain()
  }
  return { node, wide, other, bodies, turn, exchanges: new CounterReader(counters.exchanges) }
}

test('a turn delivers one step and serves other clients, and the confirm follows the last step', () => {
  const { node, wide, other, bodies, turn } = audience()
  wide.publish('amq.fanout', '', Buffer.from('wide'))
  other.publish('', `q${width - 1}`, Buffer.from('other'))
  turn()
  expect([bodies.length, bodies.at(-1), other.confirmed]).toEqual([queuesPerStep + 1, 'other', 1])
  while (bodies.length <= width) {
    expect(wide.confirmed).toBe(0)
    turn()
  }
  node.settle()
  expect([bodies.length, wide.confirmed]).toEqual([width + 1, 1])
  expect(node.shard(0).state.messages.count).toBe(0)
})

test('a message is not divided when no other client has been at work for a while', () => {
  const { node, wide, bodies, turn } = audience()
  node.now += 1000
  wide.publish('amq.fanout', '', Buffer.from('wide'))
  turn()
  expect([bodies.length, wide.confirmed]).toEqual([width, 1])
})

test('a publisher that is behind gets whole messages, which keep their order', () => {
  const { node, wide, bodies, turn } = audience()
  for (const body of ['a', 'b', 'c']) wide.publish('amq.fanout', '', Buffer.from(body))
  while (bodies.length < width) turn()
  turn()
  expect(bodies.length).toBeGreaterThanOrEqual(2 * width)
  node.settle()
  expect(bodies.join('')).toBe(['a', 'b', 'c'].map((body) => body.repeat(width)).join(''))
})

test('a queue that is deleted between two steps is left out, and no other', () => {
  const { node, wide, other, bodies, turn } = audience()
  wide.publish('amq.fanout', '', Buffer.from('wide'))
  turn()
  const { connection } = other
  const named = { connection: connection.slot, queue: `q${width - 1}` }
  connection.request(0, { op: 'queueDelete', ...named, ifUnused: false, ifEmpty: false })
  node.settle()
  expect([bodies.length, wide.confirmed]).toEqual([width - 1, 1])
  expect(node.shard(0).state.messages.count).toBe(0)
})

test.each([1, 2])(
  'message %i of an exchange that is deleted between steps is in no row',
  (count) => {
    const { node, wide, other, turn, exchanges } = audience()
    const { connection } = other
    const named = { connection: connection.slot, exchange: 'brief', arguments: [] }
    const flags = { passive: false, durable: true, autoDelete: false, internal: false }
    connection.request(0, { op: 'exchangeDeclare', ...named, ...flags, type: 'fanout' })
    const ends = { source: 'brief', destination: 'amq.fanout', routingKey: '' }
    connection.request(0, { op: 'exchangeBind', ...named, ...ends })
    for (let i = 0; i < count; i++) {
      node.settle()
      wide.publish('brief', '', Buffer.from('wide'))
    }
    turn()
    expect(wide.confirmed).toBe(count - 1)
    connection.request(0, { op: 'exchangeDelete', ...named, ifUnused: false })
    node.settle()
    other.publish('', 'q0', Buffer.from('other'))
    node.settle()
    node.pass(1000)
    const rows = [...exchanges.allRows().values()]
    expect(rows.map((row) => exchanges.values[row + ExchangeColumn.published])).toEqual([1])
    expect(exchanges.columnSums()[ExchangeColumn.published]).toBe(count + 1)
  },
)

test('the next message does not inherit a route that was found by headers', () => {
  const { node, wide, bodies } = audience()
  const props = Buffer.from(encodeProperties({ headers: wanted }))
  wide.publish('amq.match', '', Buffer.from('wanted'), { props })
  wide.publish('amq.match', '', Buffer.from('unwanted'))
  node.settle()
  expect([bodies.length, wide.confirmed]).toEqual([width, 2])
})

test('steps are not taken where they would make a publisher wait, or multiply a large body', () => {
  const to = { ...newDestinations(), durable: width }
  const large = steppedBodyMax + 1
  expect(allowsSteps(to, steppedBodyMax, EntryFlag.persistent)).toBe(true)
  expect(allowsSteps(to, large, 0)).toBe(true)
  expect(allowsSteps(to, large, EntryFlag.persistent)).toBe(false)
  expect(allowsSteps(to, 0, EntryFlag.once)).toBe(false)
  expect(allowsSteps(to, 0, EntryFlag.transactional)).toBe(false)
  expect(allowsSteps({ ...to, isOpen: true }, 0, 0)).toBe(false)
  expect(allowsSteps({ ...to, remote: [{} as RemoteTarget] }, 0, 0)).toBe(false)
})
