// How many costly deliveries a shard puts into the ring of a gateway.

import { expect, test, vi } from 'vitest'
import {
  remoteLimit,
  unreadHeaderBytesMax,
  unsentRemoteBytesMax,
} from '../../../../core/model/queue/delivery-budget.ts'
import { EntryFlag, Outcome } from '../../../../shared/bus/wire.ts'
import { encodeHeader } from '../../../support/amqp-wire.ts'
import { SimNode } from '../../../support/sim-node.ts'
import { SimChannel, SimConnection } from '../../../support/sim-session.ts'

const batch = 8
const large = encodeHeader(1, 0, {
  headers: { h: 'a'.repeat(unreadHeaderBytesMax / batch) },
}).subarray(19, -1)

function setUp(convertsHeaders = true, isRemote = false) {
  const node = new SimNode({ shards: 1, slabBytes: 256 * 1024, slabs: 128 })
  const { port } = node.startGateway('amqp', isRemote)
  const connection = new SimConnection(port, 'a 1', 1 << 30, convertsHeaders)
  node.settle()
  const flags = {
    passive: false,
    durable: false,
    exclusive: false,
    autoDelete: false,
    arguments: [],
  }
  for (const queue of 'abc')
    connection.request(0, { op: 'queueDeclare', connection: connection.slot, queue, ...flags })
  const channel = new SimChannel(connection)
  node.settle()
  const publish = (queue: string, count: number, props = large, body = Buffer.of()): void => {
    for (let i = 0; i < count; i++) expect(channel.publish('', queue, body, { props })).toBe(true)
  }
  const consume = (queues: string, prefetch = 0): void => {
    for (const queue of queues) channel.consume(queue, { noAck: false, prefetch })
  }
  /** Lets the shard do all that it can, and returns the queues of what the gateway then finds. */
  const read = (): string => {
    port.flush()
    while (node.turn(0));
    port.drain()
    return channel.unacked
      .splice(0)
      .map(({ entry }) => entry.key)
      .join('')
  }
  return { node, port, channel, publish, consume, read }
}

test('backlogs go out in batches and in turns, and the gateway wakes the shard for each', () => {
  const { port, publish, consume, read } = setUp()
  const ring = port.link(0).in
  const release = vi.spyOn(ring, 'release')
  for (const queue of 'ab') publish(queue, 3 * batch)
  consume('ab')
  for (const queue of 'aabab') {
    expect(read()).toBe(queue.repeat(batch))
    expect(release).toHaveLastReturnedWith(true)
  }
  expect([read(), read()]).toEqual(['b'.repeat(batch), ''])
})

test('new messages and backlogs with small headers do not wait for them', () => {
  const { port, channel, publish, consume, read } = setUp()
  publish('c', 2, Buffer.alloc(2))
  consume('c', 1)
  expect(read()).toBe('c')
  publish('a', 3 * batch)
  consume('ab')
  read()
  publish('b', 2 * batch)
  port.link(0).settle(channel.slot, 1, Outcome.complete, false)
  expect(read()).toBe(`${'b'.repeat(2 * batch)}c${'a'.repeat(batch)}`)
})

test('without conversions, only redeliveries count', () => {
  const { port, channel, publish, consume, read } = setUp(false)
  publish('a', 2 * batch)
  consume('a')
  expect(read()).toHaveLength(2 * batch)
  port.link(0).settle(channel.slot, 2 * batch, Outcome.requeue, true)
  expect([read().length, read().length]).toEqual([batch, batch])
})

test('a commit dispatches no more of them in a turn', () => {
  const { node, port, channel, publish, consume, read } = setUp(false)
  channel.mode = EntryFlag.transactional
  publish('a', 3 * batch)
  consume('a')
  read()
  channel.connection.request(0, { op: 'txCommit', channel: channel.slot })
  port.flush()
  node.turn(0)
  port.drain()
  expect(channel.unacked).toHaveLength(batch)
})

test('a commit delivers them only as fast as the gateway reads, however many turns the shard has', () => {
  const { channel, publish, consume, read } = setUp()
  channel.mode = EntryFlag.transactional
  publish('a', 3 * batch)
  consume('a')
  read()
  channel.connection.request(0, { op: 'txCommit', channel: channel.slot })
  expect([read().length, read().length, read().length]).toEqual([batch, batch, batch])
})

test('a consumer that leaves while it waits holds up nobody', () => {
  const { channel, publish, consume, read } = setUp()
  for (const queue of 'ab') publish(queue, 2 * batch)
  const leaving = channel.consume('a', { noAck: false, prefetch: 0 })
  consume('b')
  read()
  channel.cancel(leaving)
  expect(read()).toBe('b'.repeat(batch))
})

const noProperties = Buffer.alloc(2)
const largeBody = Buffer.alloc(unsentRemoteBytesMax / batch)

test.each([true, false])('large bodies let small ones pass only in a cluster (%s)', (isRemote) => {
  const { publish, consume, read } = setUp(false, isRemote)
  consume('ab')
  read()
  publish('a', 3 * batch, noProperties, largeBody)
  publish('b', 1, noProperties)
  const all = read() + read() + read()
  expect([all.indexOf('b'), all.length]).toEqual([isRemote ? batch : 3 * batch, 3 * batch + 1])
})

test('a gateway of a cluster has to say that it has written them, or the shard waits for a while', () => {
  const { node, port, publish, consume, read } = setUp(true, true)
  port.afterWrites = () => {}
  publish('a', 3 * batch)
  consume('a')
  expect(read() + read() + read()).toHaveLength(2 * batch)
  node.now += 2 * remoteLimit.patienceMs
  expect(read()).toHaveLength(batch)
})

test('large answers to basic.get go to a gateway of a cluster in batches', () => {
  const { port, channel, publish, read } = setUp(false, true)
  publish('a', 2 * batch, noProperties, largeBody)
  read()
  const release = vi.spyOn(port.link(0).in, 'release')
  for (let i = 0; i < 2 * batch; i++) channel.get('a', false, () => {})
  expect(read()).toHaveLength(batch)
  expect(release).toHaveLastReturnedWith(true)
  expect(read()).toHaveLength(batch)
})
