// Messages on their way over exchanges that deduplicate, on whatever shards those are.

import { expect, test, vi } from 'vitest'
import { retriesPerTurn } from '../../../../core/shard/dispatch/dead-letters.ts'
import { queuesPerPart } from '../../../../core/shard/dispatch/destinations.ts'
import type { PeerLink } from '../../../../core/shard/state/peer-link.ts'
import { EntryFlag, Outcome } from '../../../../shared/bus/wire.ts'
import { encodeProperties } from '../../../../shared/message/properties.ts'
import type { FieldTable } from '../../../../shared/message/value.ts'
import { textField } from '../../../../shared/message/value.ts'
import { SimChannel } from '../../../support/sim-session.ts'
import { Client, deduplicating, limit } from './client.ts'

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
  const first = client.exchange(0)
  client.bindExchange(first, 'amq.fanout')
  for (const exchange of ['amq.direct', first]) {
    for (const id of ['a', 'b']) client.publish(exchange, id, id)
    client.node.settle()
  }
  expect(client.channel.confirmed).toBe(4)
  expect([...new Set(queues.map((queue) => client.count(queue)))]).toEqual([4])
  expect(client.node.shard(0).state.messages.count).toBe(0)
})

test.each([1, 2])(
  'exchanges that choose by chance do so once for a message (%i shards)',
  (shards) => {
    const client = new Client(shards)
    const queues = Array.from({ length: 40 }, () => {
      const [random, queue] = [client.exchange(0, 'x-random', []), client.queue(0)]
      client.bindExchange('amq.fanout', random)
      for (const exchange of [client.exchange(0), client.exchange(1)]) {
        client.bindExchange(random, exchange)
        client.bindQueue(exchange, queue)
      }
      return queue
    })
    client.publish('amq.fanout', 'a', 'm')
    client.node.settle()
    expect(client.channel.confirmed).toBe(1)
    expect(queues.map((queue) => client.count(queue))).toEqual(queues.map(() => 1))
  },
)

const largeHeader: FieldTable = [['large', textField('a'.repeat(120_000))]]

/** A chain of exchanges from amq.fanout to the queue that is returned. */
function chain(client: Client, length: number, type: string, args?: FieldTable): string {
  let last = 'amq.fanout'
  for (let i = 0; i < length; i++) {
    const next = client.exchange(0, type, args)
    client.bindExchange(last, next)
    last = next
  }
  const queue = client.queue(0)
  client.bindQueue(last, queue)
  return queue
}

test('a message whose route takes too long is refused, also when its delay is over', () => {
  const client = new Client(1, 4096, 512 * 1024)
  const queue = chain(client, 600, 'headers', [])
  const delaying = client.exchange(0, 'fanout', [
    ['x-delayed-exchange', { type: 't', value: true }],
  ])
  client.bindExchange(delaying, 'amq.fanout')
  client.publish('amq.fanout', undefined, 'small')
  client.publish(delaying, undefined, 'late', [
    ...largeHeader,
    ['x-delay', { type: 'I', value: 5 }],
  ])
  client.node.settle()
  client.publish('amq.fanout', undefined, 'refused', largeHeader)
  client.node.settle()
  client.node.pass(10)
  expect(client.channel.failed).toContain('takes too long to route')
  expect([client.channel.confirmed, client.count(queue)]).toEqual([2, 1])
})

test.each([[[]], [deduplicating]])(
  'a persistent delayed message is kept until its route is cheaper (%j)',
  (args) => {
    const client = new Client(1, 4096, 512 * 1024)
    const { channel, node } = client
    chain(client, 600, 'headers', [])
    const [delaying, next, queue] = [
      client.exchange(0, 'fanout', delays),
      client.exchange(0, 'fanout', args),
      client.queue(0),
    ]
    client.bindExchange(delaying, next)
    client.bindExchange(next, 'amq.fanout')
    client.bindQueue(next, queue)
    channel.mode |= EntryFlag.persistent
    client.publish(delaying, 'id', 'm', [...largeHeader, ...delay])
    node.settle()
    node.pass(10)
    expect([client.count(queue), node.messageCount()]).toEqual([0, 1])
    const unbind = { source: next, destination: 'amq.fanout', routingKey: '', arguments: [] }
    client.connection.request(
      0,
      { op: 'exchangeUnbind', connection: client.connection.slot, ...unbind },
      () => {},
    )
    node.settle()
    node.pass(1000)
    expect([client.count(queue), node.messageCount()]).toEqual([1, 1])
  },
)

test('the limit holds for all passes over deduplicating exchanges together, which forget the id', () => {
  const client = new Client(1, 4096, 512 * 1024)
  const queue = chain(client, 50, 'fanout')
  client.publish('amq.fanout', 'a', 'refused', largeHeader)
  client.node.settle()
  expect([client.channel.nacked, client.count(queue)]).toEqual([1, 0])
  client.publish('amq.fanout', 'a', 'small')
  client.node.settle()
  expect([client.channel.confirmed, client.count(queue)]).toEqual([1, 1])
})

test('dead letters that were kept are retried over several turns', () => {
  const client = new Client(1, 64 * 1024)
  const dying = client.queue(0, [
    ['x-queue-type', textField('quorum')],
    ['x-message-ttl', { type: 'I', value: 5 }],
    ['x-overflow', textField('reject-publish')],
    ['x-dead-letter-strategy', textField('at-least-once')],
    ['x-dead-letter-exchange', textField('amq.fanout')],
  ])
  client.bindQueue('amq.direct', dying)
  for (let i = 0; i < 3 * retriesPerTurn; i++) client.publish('amq.direct', undefined, 'm')
  client.node.settle()
  // A queue lets a thousand messages expire at a time.
  for (let i = 0; i < 2; i++) client.node.pass(10)
  const target = client.queue(0)
  const shard = client.node.shard(0)
  const turn = shard.turn.bind(shard)
  const counts = new Set<number>()
  vi.spyOn(shard, 'turn').mockImplementation((now, wall) => {
    counts.add(Math.max(0, client.count(target)) / retriesPerTurn)
    return turn(now, wall)
  })
  client.bindQueue('amq.fanout', target)
  expect([...counts]).toEqual([0, 1, 2, 3])
})

test('a duplicate is refused with its first message, whatever other queues answer later', () => {
  const client = new Client(2)
  const ingress = client.channel.slot % 2
  const [first, plain] = [client.exchange(ingress), client.exchange(ingress, 'fanout', [])]
  const full = client.queue(ingress, limit(0))
  client.bindQueue(first, full)
  client.bindExchange(plain, first)
  client.bindQueue(plain, client.queue(ingress + 1))
  client.publish(first, 'earlier', 'm')
  client.node.settle()
  const before = client.channel.confirmed
  for (const exchange of [first, plain]) client.publish(exchange, 'a', 'm')
  client.node.settle()
  expect(client.channel.confirmed).toBe(before)
})

test('a fence waits only for its own channel in front of a deduplicating exchange', () => {
  const client = new Client(1, 64 * 1024)
  const [exchange, queue] = [client.exchange(0), client.queue(0)]
  client.bindQueue(exchange, queue)
  for (let i = 0; i < 2000; i++) client.publish(exchange, undefined, 'm')
  const counts: number[] = []
  for (const { slot: channel } of [client.channel, new SimChannel(client.connection)])
    client.connection.request(0, { op: 'fence', channel }, () => counts.push(client.count(queue)))
  client.node.settle()
  expect(counts.map((count) => count === 2000)).toEqual([false, true])
})

test('an expired queue stays if it gets a consumer before the registry has heard of it', () => {
  const client = new Client(2)
  const { node, channel, connection } = client
  const queue = client.queue(1, [['x-expires', { type: 'I', value: 100 }]])
  const registryAway = vi.spyOn(node.shard(0), 'turn').mockReturnValue(false)
  node.pass(200)
  const consumer = channel.consume(queue)
  node.settle()
  expect(consumer.ready).toBe(true)
  registryAway.mockRestore()
  node.settle()
  expect(client.count(queue)).toBe(0)
  connection.close()
  node.settle()
  node.pass(200)
  expect(client.count(queue)).toBe(-1)
})

test.each([
  [3, 3 + 3 * 2 + 3 * 2, []],
  [12, 12 + 12 * 11 + 12 * 11 * 10, []],
  [12, 12 + 12 * 11 + 12 * 11 * 10, deduplicating],
])(
  '%i queues that dead-letter to each other make %i dead letters of one message (%j)',
  (count, copies, exchangeArguments) => {
    const client = new Client(1, 4096, 256 * 1024)
    const exchange = client.exchange(0, 'fanout', exchangeArguments)
    const args: FieldTable = [
      ['x-message-ttl', { type: 'I', value: 0 }],
      ['x-dead-letter-exchange', textField(exchange)],
    ]
    for (let i = 0; i < count; i++) client.bindQueue(exchange, client.queue(0, args))
    const witness = client.queue(0)
    client.bindQueue(exchange, witness)
    client.publish(exchange, undefined, 'm')
    client.node.settle()
    expect(client.count(witness)).toBe(1 + copies)
  },
)

const delays: FieldTable = [['x-delayed-exchange', { type: 't', value: true }]]
const delay: FieldTable = [['x-delay', { type: 'I', value: 5 }]]

test.each([0, 1])(
  'transient delayed messages that a queue on shard %i refuses are counted, and logged once a minute',
  (shard) => {
    const client = new Client(2)
    const { channel, node } = client
    const exchange = client.exchange(0, 'fanout', delays)
    const full = client.queue(shard, limit(1))
    client.bindQueue(exchange, full)
    channel.ingress = 0
    const { state } = node.shard(0)
    const spies = [vi.spyOn(state, 'report'), vi.spyOn(state.counters, 'onRefusedWhenDue')]
    for (const ms of [10, 10, 10, 60_000]) {
      client.publish(exchange, undefined, 'm', delay)
      node.settle()
      node.pass(ms)
    }
    expect(spies.map(({ mock }) => mock.calls.length)).toEqual([2, 3])
  },
)

test.each([1, 2])(
  'a delayed duplicate takes the place of a refused first message (%i shards)',
  (shards) => {
    const client = new Client(shards)
    const [one = '', other = ''] = [0, 0].map(() => client.exchange(0, 'fanout', delays))
    const [before, exchange] = [client.exchange(0), client.exchange(1)]
    const [beside, behind] = [client.queue(1), client.queue(0)]
    const full = client.queue(1, limit(0))
    client.bindExchange(one, exchange)
    client.bindQueue(one, full)
    client.bindExchange(other, before)
    client.bindQueue(before, beside)
    client.bindExchange(before, exchange)
    client.bindQueue(exchange, behind)
    client.publish(one, 'a', 'refused', [['x-delay', { type: 'I', value: 2 }]])
    client.publish(other, 'a', 'again', delay)
    client.node.settle()
    client.node.pass(10)
    client.publish(before, 'a', 'a duplicate of the second')
    client.node.settle()
    // The same would happen if the second message were due only after the refusal.
    expect([client.count(beside), client.count(behind)]).toEqual([1, 2])
    for (const queue of [beside, behind, behind]) client.channel.get(queue, true, () => {})
    client.node.settle()
    expect(client.node.messageCount()).toBe(0)
  },
)

test.each([1, 2])(
  'a duplicate does not overtake a message whose question to shard +%i found no room',
  (step) => {
    const client = new Client(3)
    const { node, channel } = client
    client.publish('amq.direct', undefined, 'chooses the shard')
    node.settle()
    const { ingress } = channel
    const exchanges = [1, 2].map((i) => client.exchange(ingress + i))
    const queue = client.queue(0)
    for (const exchange of exchanges) client.bindExchange('amq.fanout', exchange)
    client.bindQueue(exchanges[step - 1] ?? '', queue)
    const peer = node.shard(ingress).state.peers[(ingress + step) % 3] as PeerLink
    const ask = peer.ask.bind(peer)
    vi.spyOn(peer, 'ask').mockImplementationOnce(ask).mockReturnValueOnce(false)
    client.publish('amq.fanout', 'a', 'head')
    for (const body of ['first', 'duplicate']) client.publish('amq.fanout', 'b', body)
    channel.consume(queue)
    node.settle()
    expect(channel.unacked.map(({ entry }) => String(entry.body))).toEqual(['head', 'first'])
  },
)

test('an id that found no room in the log is written in a later turn, and a stop waits for it', () => {
  const client = new Client(1)
  const exchange = client.exchange(0)
  const shard = client.node.shard(0)
  const full = vi.spyOn(shard.state.log, 'hasRoom').mockReturnValue(false)
  const enqueue = vi.spyOn(shard.state.log, 'enqueue')
  client.publish(exchange, 'a', 'm')
  shard.finish()
  client.node.settle()
  expect(client.channel.confirmed).toBe(1)
  const wasFinished = shard.isFinished
  full.mockRestore()
  client.node.settle()
  expect([wasFinished, enqueue.mock.calls.length, shard.isFinished]).toEqual([false, 1, true])
})

test('a shard is not finished while a delayed message waits for a deduplicating exchange', () => {
  const client = new Client(2)
  const { node } = client
  const later = client.exchange(0, 'fanout', delays)
  client.publish(later, 'a', 'm', delay)
  node.settle()
  const at = node.shards.findIndex(({ state }) => state.messages.count > 0)
  const [exchange, queue] = [client.exchange(at + 1), client.queue(at)]
  client.bindExchange(later, exchange)
  client.bindQueue(exchange, queue)
  node.now += 10
  node.turn(at)
  node.shard(at).finish()
  node.turn(at)
  expect(node.shard(at).isFinished).toBe(false)
  node.settle()
  expect([node.shard(at).isFinished, client.count(queue), node.messageCount()]).toEqual([
    true,
    1,
    1,
  ])
})

test.each([
  [0, 600],
  [200, 0],
])('%i ms into a stop, %i rejected messages are still dead-lettered', (ms, count) => {
  const client = new Client(1, 64 * 1024)
  const { node, channel } = client
  const dying = client.queue(0, [['x-dead-letter-exchange', textField('amq.fanout')]])
  const target = client.queue(0)
  client.bindQueue('amq.direct', dying)
  client.bindQueue('amq.fanout', target)
  for (let i = 0; i < 600; i++) client.publish('amq.direct', undefined, 'm')
  channel.consume(dying)
  node.settle()
  for (const delivery of [...channel.unacked]) channel.settle(delivery, Outcome.discard)
  channel.port.flush()
  node.shard(0).finish()
  node.now += ms
  node.turn(0)
  for (let i = 0; i < 10 && !node.shard(0).isFinished; i++) node.turn(0)
  expect([node.shard(0).isFinished, client.count(target)]).toEqual([true, count])
})

const expiring: FieldTable = [
  ['x-message-ttl', { type: 'I', value: 5 }],
  ['x-dead-letter-exchange', textField('amq.fanout')],
]
const atLeastOnce: FieldTable = [
  ...expiring,
  ['x-queue-type', textField('quorum')],
  ['x-overflow', textField('reject-publish')],
  ['x-dead-letter-strategy', textField('at-least-once')],
]

/** Leaves a message on `shard` that sets out for `target` when 10 ms have passed. */
function sendSoon(client: Client, way: string, target: string, shard = 0): void {
  client.bindQueue('amq.fanout', target)
  const queue = client.queue(shard, { 'at-most-once': expiring, 'at-least-once': atLeastOnce }[way])
  if (way === 'delay') {
    const delaying = client.exchange(0, 'fanout', delays)
    client.bindExchange('amq.direct', delaying)
    client.bindExchange(delaying, 'amq.fanout')
  } else client.bindQueue('amq.direct', queue)
  client.publish('amq.direct', undefined, 'm', [['x-delay', { type: 'I', value: 5 }]])
  client.node.settle()
  if (way !== 'move') return
  client.node
    .shard(0)
    .requests.command({ op: 'moveMessages', vhost: '/', queue, to: target }, () => {})
}

test.each(['at-most-once', 'at-least-once', 'move', 'delay'])(
  'a message is kept until a stream on its shard has it on disk, also at a stop (%s)',
  (way) => {
    const client = new Client(1)
    const { node } = client
    const shard = node.shard(0)
    sendSoon(client, way, client.queue(0, [['x-queue-type', textField('stream')]]))
    const slowDisk = vi.spyOn(shard.state.log, 'flush').mockReturnValue()
    const rest = vi.spyOn(shard.state.log, 'rest')
    node.pass(10)
    shard.finish()
    expect([node.messageCount(), shard.isFinished]).toEqual([1, false])
    expect(rest).toHaveBeenLastCalledWith(true)
    slowDisk.mockRestore()
    node.settle()
    expect([node.messageCount(), shard.isFinished]).toEqual([0, true])
  },
)

test.each([
  ['plain', []],
  ['deduplicating', deduplicating],
])('only the full queue of another shard gets a dead letter again (%s exchange)', (_, args) => {
  const client = new Client(2)
  const limited = (value: number): string => client.queue(1, limit(value))
  const [full, exchange] = [limited(1), client.exchange(0, 'fanout', args)]
  client.bindQueue(exchange, full)
  client.publish(exchange, undefined, 'filler')
  client.bindExchange('amq.fanout', exchange)
  // The ring does not hold a record for each of them at once.
  const others = [
    client.queue(0),
    client.queue(1),
    ...Array.from({ length: 400 }, () => limited(9)),
  ]
  for (const queue of others) client.bindQueue(exchange, queue)
  sendSoon(client, 'at-least-once', full)
  for (const ms of [10, 1100, 2100]) client.node.pass(ms)
  const { connection } = client
  connection.request(1, { op: 'queuePurge', connection: connection.slot, queue: full })
  client.node.settle()
  expect(client.count(full)).toBe(0)
  client.node.pass(4100)
  expect([...new Set(others.map((queue) => client.count(queue)))]).toEqual([1])
  expect([client.count(full), client.node.shard(0).state.messages.count]).toEqual([1, 1])
})

test.each(['at-least-once', 'move'])(
  'a message stays if its target on another shard is deleted while it is on its way (%s)',
  (way) => {
    const client = new Client(2)
    const { node, connection } = client
    const queue = client.queue(0)
    sendSoon(client, way, queue, 1)
    const { lane } = node.shard(1).state.peers[0] as PeerLink
    const slowRing = vi.spyOn(lane.ring, 'publish').mockReturnValue(false)
    // A move takes its first step a moment after its command has come.
    for (let i = 0; i < 2; i++) node.pass(10)
    const conditions = { ifEmpty: true, ifUnused: false }
    connection.request(0, { op: 'queueDelete', connection: connection.slot, queue, ...conditions })
    node.settle()
    expect(client.count(queue)).toBe(-1)
    slowRing.mockRestore()
    node.turn(1)
    node.settle()
    expect(node.messageCount()).toBe(1)
  },
)

test('a deduplicated message is confirmed before the shard sleeps again after its commit', () => {
  const client = new Client(1)
  const exchange = client.exchange(0)
  client.bindQueue(exchange, client.queue(0))
  client.channel.mode |= EntryFlag.persistent
  const slowDisk = vi.spyOn(client.node.shard(0).state.log, 'flush').mockReturnValue()
  client.publish(exchange, 'a', 'm')
  client.node.settle()
  expect(client.channel.confirmed).toBe(0)
  slowDisk.mockRestore()
  client.node.settle()
  expect(client.channel.confirmed).toBe(1)
})

/** Two exchanges, one behind the other, and a first message in the second whose queue has not answered. */
function chainWithOpenFirst(distance: number, way = 'binding') {
  const client = new Client(3)
  const ingress = client.channel.slot % 3
  const back = client.exchange(ingress)
  const alternate: FieldTable = way !== 'alternate' ? [] : [['alternate-exchange', textField(back)]]
  const front = client.exchange(ingress + distance, 'fanout', [...deduplicating, ...alternate])
  if (way !== 'alternate') client.bindExchange(front, back)
  if (way === 'bound both ways') {
    // The way back is not for these messages, or the first would have passed both exchanges.
    client.bindExchange(back, 'amq.direct')
    client.bindExchange('amq.direct', front, 'another key')
  }
  if (way.endsWith('cycle')) {
    const other = way === 'in a cycle' ? front : 'amq.direct'
    client.bindExchange(other, 'amq.fanout')
    for (const next of [other, front]) client.bindExchange('amq.fanout', next)
  }
  const queue = client.queue(ingress + 2, limit(1))
  client.bindQueue(back, queue)
  client.publish(back, 'filler', 'm')
  client.node.settle()
  const slowShard = vi.spyOn(client.node.shard((ingress + 2) % 3), 'turn').mockReturnValue(false)
  client.publish(back, 'a', 'm')
  return { client, front, queue, slowShard }
}

test.each([
  [0, 'binding'],
  [1, 'binding'],
  [1, 'alternate'],
  [1, 'in a cycle'],
  [1, 'behind a cycle'],
  [0, 'bound both ways'],
  [1, 'bound both ways'],
])('an exchange forgets an id that is refused behind it (shard +%i, %s)', (distance, way) => {
  const { client, front, queue, slowShard } = chainWithOpenFirst(distance, way)
  const { channel, node } = client
  const duplicates = 2
  for (let i = 0; i < duplicates; i++) client.publish(front, 'a', 'duplicate')
  node.settle()
  slowShard.mockRestore()
  node.settle()
  channel.get(queue, true, () => undefined)
  node.settle()
  client.publish(front, 'a', 'retry')
  node.settle()
  expect([client.count(queue), channel.confirmed, channel.nacked]).toEqual([1, 2, 1 + duplicates])
})

test.each(['side by side', 'in a circle', 'in a chain'])(
  'two messages that are duplicates of each other are confirmed (exchanges %s)',
  (shape) => {
    const client = new Client(2)
    const [left, right] = [client.exchange(0), client.exchange(1)]
    for (const exchange of [left, right]) client.bindExchange('amq.fanout', exchange)
    if (shape !== 'side by side') client.bindExchange(left, right)
    if (shape === 'in a circle') client.bindExchange(right, left)
    const channels = [client.channel, new SimChannel(client.connection)]
    const headers: FieldTable = [['x-deduplication-header', textField('a')]]
    const options = { props: Buffer.from(encodeProperties({ headers })), flags: EntryFlag.confirm }
    for (const channel of channels) channel.publish('amq.fanout', '', Buffer.from('m'), options)
    client.connection.port.flush()
    // Each shard asks its own exchange before it hears the question of the other.
    const { lane } = client.node.shard(0).state.peers[1] as PeerLink
    const slowRing = vi.spyOn(lane.ring, 'publish').mockReturnValue(false)
    client.node.settle()
    slowRing.mockRestore()
    client.node.turn(0)
    client.node.settle()
    expect(channels.map(({ confirmed }) => confirmed)).toEqual([1, 1])
  },
)
