// Messages on their way over exchanges that deduplicate, on whatever shards those are.

import { expect, test } from 'vitest'
import { queuesPerPart } from '../../../core/dispatch/destinations.ts'
import type { OpOf } from '../../../shared/bus/control.ts'
import { EntryFlag } from '../../../shared/bus/wire.ts'
import { encodeProperties } from '../../../shared/message/properties.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { placeQueue } from '../../../shared/placement.ts'
import { SimNode } from '../../support/sim-node.ts'
import { SimChannel, SimConnection } from '../../support/sim-session.ts'

type Declaration = 'exchangeDeclare' | 'queueDeclare' | 'exchangeBind' | 'queueBind'

class Client {
  readonly node: SimNode
  readonly channel: SimChannel
  private readonly shards: number
  private readonly connection: SimConnection
  private last = 0

  constructor(shards: number, ringWords = 4096) {
    this.shards = shards
    this.node = new SimNode({ shards, ringWords })
    this.connection = new SimConnection(this.node.startGateway().port, 'connection')
    this.node.settle()
    this.channel = new SimChannel(this.connection)
    this.channel.mode = EntryFlag.confirm
  }

  /** A name that is new, of a queue or exchange that lies on `shard`. */
  nameOn(shard: number): string {
    for (;;) {
      const name = `name ${++this.last}`
      if (placeQueue('/', name, this.shards) === shard % this.shards) return name
    }
  }

  exchange(shard: number): string {
    const { slot: connection } = this.connection
    const exchange = this.nameOn(shard)
    const flags = { passive: false, durable: true, autoDelete: false, internal: false } as const
    const args: FieldTable = [['x-message-deduplication', { type: 't', value: true }]]
    this.request({
      op: 'exchangeDeclare',
      connection,
      exchange,
      type: 'fanout',
      ...flags,
      arguments: args,
    })
    return exchange
  }

  queue(shard: number, args: FieldTable = []): string {
    const { slot: connection } = this.connection
    const queue = this.nameOn(shard)
    const flags = { passive: false, durable: true, exclusive: false, autoDelete: false } as const
    this.request({ op: 'queueDeclare', connection, queue, ...flags, arguments: args })
    return queue
  }

  bindExchange(source: string, destination: string): void {
    const { slot: connection } = this.connection
    this.request({
      op: 'exchangeBind',
      connection,
      source,
      destination,
      routingKey: '',
      arguments: [],
    })
  }

  bindQueue(exchange: string, queue: string): void {
    const { slot: connection } = this.connection
    this.request({ op: 'queueBind', connection, exchange, queue, routingKey: '', arguments: [] })
  }

  publish(exchange: string, id: string | undefined, body: string): void {
    const headers: FieldTable =
      id === undefined ? [] : [['x-deduplication-header', { type: 'S', value: id }]]
    const props = Buffer.from(encodeProperties({ headers }))
    expect(this.channel.publish(exchange, '', Buffer.from(body), { props })).toBe(true)
  }

  /** Messages that wait in a queue. */
  count(queue: string): number {
    const { state } = this.node.shard(placeQueue('/', queue, this.shards))
    const record = state.topology.vhosts.get('/')?.queues.get(queue)
    return state.queues.get(record?.id ?? 0)?.readyCount() ?? -1
  }

  private request(op: OpOf<Declaration>): void {
    let error: unknown = 'no answer'
    this.connection.request(0, op, (reply) => {
      error = reply.error
    })
    this.node.settle()
    expect(error).toBeUndefined()
  }
}

// An answer that waits for another must not hold up those that this one waits for.
test('confirms come through exchanges that lie on two shards by turns', () => {
  const client = new Client(2)
  const exchanges = [0, 1, 0, 1, 0].map((shard) => client.exchange(shard))
  const [first = ''] = exchanges
  const queue = client.queue(1)
  client.bindQueue(exchanges.at(-1) ?? '', queue)
  for (const [i, next] of exchanges.slice(1).entries()) {
    client.bindExchange(exchanges[i] ?? '', next)
  }
  for (let i = 0; i < 20; i++) client.publish(first, `${i % 10}`, 'm')
  client.node.settle()
  expect(client.count(queue)).toBe(10)
  expect(client.channel.confirmed).toBe(20)
})

test.each([1, 2])('exchanges in a circle confirm what they get (%i shards)', (shards) => {
  const client = new Client(shards)
  const exchanges = [0, 1, 1].map((shard) => client.exchange(shard))
  const queues = exchanges.map((exchange, i) => {
    const queue = client.queue(i)
    client.bindQueue(exchange, queue)
    client.bindExchange(exchange, exchanges[(i + 1) % 3] ?? '')
    return queue
  })
  for (const exchange of exchanges) for (const id of ['a', 'b']) client.publish(exchange, id, 'm')
  client.node.settle()
  expect(queues.map((queue) => client.count(queue))).toEqual([2, 2, 2])
  expect(client.channel.confirmed).toBe(6)
})

test.each([1, 2])(
  'a queue gets a message once, before and behind exchanges (%i shards)',
  (shards) => {
    const client = new Client(shards)
    const [first = '', second = '', third = ''] = [0, 1, 1].map((shard) => client.exchange(shard))
    const queue = client.queue(1)
    for (const exchange of [first, second, third]) client.bindQueue(exchange, queue)
    client.bindExchange(first, second)
    client.bindExchange(first, third)
    client.publish(third, 'a', 'seen by one of them')
    client.node.settle()
    for (const id of ['a', 'b', undefined]) client.publish(first, id, 'm')
    client.node.settle()
    expect(client.count(queue)).toBe(4)
    expect(client.channel.confirmed).toBe(4)
  },
)

test.each([1, 2])('a dead letter goes round no circle behind an exchange (%i shards)', (shards) => {
  const client = new Client(shards)
  const exchange = client.exchange(0)
  const queue = client.queue(1, [
    ['x-message-ttl', { type: 'I', value: 5 }],
    ['x-dead-letter-exchange', { type: 'S', value: exchange }],
  ])
  client.bindQueue(exchange, queue)
  client.publish(exchange, undefined, 'm')
  client.node.settle()
  expect(client.count(queue)).toBe(1)
  client.node.pass(10)
  expect(client.count(queue)).toBe(0)
  expect(client.node.messageCount()).toBe(0)
})

test('dead letters and deduplicated messages reach more queues than a ring can name at once', () => {
  const client = new Client(2, 32 * 1024)
  const queues = Array.from({ length: queuesPerPart + 500 }, () => client.queue(1))
  for (const queue of queues) client.bindQueue('amq.fanout', queue)
  const dying = client.queue(0, [
    ['x-max-length', { type: 'I', value: 0 }],
    ['x-dead-letter-exchange', { type: 'S', value: 'amq.fanout' }],
  ])
  client.bindQueue('amq.direct', dying)
  const deduplicating = client.exchange(0)
  client.bindExchange(deduplicating, 'amq.fanout')
  for (const exchange of ['amq.direct', deduplicating]) {
    for (const id of ['a', 'b']) client.publish(exchange, id, id)
    client.node.settle()
  }
  expect(client.channel.confirmed).toBe(4)
  expect([...new Set(queues.map((queue) => client.count(queue)))]).toEqual([4])
  expect(client.node.shard(0).state.messages.count).toBe(0)
})
