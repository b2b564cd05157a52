import { describe, expect, test, vi } from 'vitest'
import { retryMs } from '../../../../core/model/delay/retry-pace.ts'
import { EntryFlag } from '../../../../shared/bus/wire.ts'
import type { FieldTable } from '../../../../shared/message/value.ts'
import { longField, textField } from '../../../../shared/message/value.ts'
import { Client, limit } from './client.ts'

describe.each([
  [0, false],
  [1, false],
  [1, true],
])('delayed messages that a queue refuses (shard %i, deduplicated: %s)', (shard, deduplicates) => {
  function setUp() {
    const client = new Client(2)
    const { channel, node } = client
    channel.mode |= EntryFlag.persistent
    channel.ingress = 0
    const exchange = client.exchange(0, 'fanout', [
      ['x-delayed-exchange', { type: 't', value: true }],
    ])
    const last = deduplicates ? client.exchange(1) : exchange
    if (deduplicates) client.bindExchange(exchange, last)
    const { state } = node.shard(0)
    const [delayed] = state.delayed.values()
    if (delayed === undefined) throw new Error('the exchange does not delay')
    const bound = (args: FieldTable): string => {
      const queue = client.queue(shard, args)
      client.bindQueue(last, queue)
      return queue
    }
    const publish = (count: number): void => {
      for (let i = 0; i < count; i++) {
        client.publish(exchange, `${i}`, 'm', [['x-delay', longField(5)]])
        node.settle()
      }
      node.pass(10)
    }
    const drain = (queue: string): number => {
      let count = 0
      for (; client.count(queue) > 0 && count < 100; count++) {
        channel.get(queue, true, () => {})
        node.settle()
        node.pass(2 * retryMs)
      }
      return count
    }
    return { client, node, state, exchange, delayed, bound, publish, drain }
  }

  test.each([[[1]], [[1, 9]], [[1, 1]], [[1, 2, 9]]])(
    'reach queues of the lengths %j once',
    (lengths) => {
      const { node, bound, publish, drain } = setUp()
      const queues = lengths.map((length) => bound(limit(length)))
      publish(5)
      expect(queues.map(drain)).toEqual(lengths.map(() => 5))
      expect(node.messageCount()).toBe(0)
    },
  )

  test('are dead-lettered once by reject-publish-dlx, also beside a queue that they wait for', () => {
    const { client, bound, publish, drain } = setUp()
    const dead = client.queue(0)
    client.bindQueue('amq.fanout', dead)
    bound([...limit(0, 'reject-publish-dlx'), ['x-dead-letter-exchange', textField('amq.fanout')]])
    const full = bound(limit(1))
    publish(3)
    expect([drain(full), drain(dead)]).toEqual([3, 3])
  })

  test.each([0, 9])('go with their queues (the other has room for %i)', (room) => {
    const { client, node, delayed, bound, publish } = setUp()
    const queues = [bound(limit(0)), bound(limit(room))]
    publish(3)
    expect(delayed.count()).toBe(3)
    const rest = { connection: client.connection.slot, ifEmpty: false, ifUnused: false }
    for (const queue of queues)
      client.connection.request(0, { op: 'queueDelete', queue, ...rest }, () => {})
    node.settle()
    node.pass(2 * retryMs)
    expect([delayed.count(), node.messageCount()]).toEqual([0, 0])
  })

  test('do not hold back others when the exchange stops delaying', () => {
    const { client, node, exchange, delayed, bound, publish } = setUp()
    bound(limit(0))
    const free = bound([])
    publish(1)
    client.publish(exchange, 'late', 'm', [['x-delay', longField(86_400_000)]])
    node.settle()
    delayed.hurry()
    node.pass(1)
    expect(client.count(free)).toBe(2)
  })

  test('reach another queue once, however many have the same id', () => {
    const { client, node, exchange, bound } = setUp()
    bound(limit(0))
    const beside = client.queue(0)
    client.bindQueue(exchange, beside)
    for (let i = 0; i < 10; i++) client.publish(exchange, 'a', 'm', [['x-delay', longField(5)]])
    node.settle()
    for (let i = 0; i < 5; i++) node.pass(retryMs)
    expect(client.count(beside)).toBe(10)
  })

  test('are copied for their queue before the shard has finished', () => {
    const { client, node, state, exchange, delayed, bound } = setUp()
    bound(limit(0))
    bound([])
    client.publish(exchange, 'a', 'm', [['x-delay', longField(5)]])
    node.settle()
    vi.spyOn(state.counters, 'onRefusedWhenDue').mockImplementation(() => node.shard(0).finish())
    node.pass(10)
    expect([delayed.count(), node.shard(0).isFinished]).toEqual([1, true])
  })

  test.each([false, true])('are tried at a limited rate (no longer delaying: %s)', (isHurried) => {
    const { node, state, delayed, bound, publish } = setUp()
    bound(limit(0))
    publish(3000)
    if (isHurried) delayed.hurry()
    const refusals = vi.spyOn(state.counters, 'onRefusedWhenDue')
    for (let i = 0; i < 30; i++) node.pass(100)
    expect(refusals.mock.calls.length).toBeGreaterThan(4000)
    // The hurry itself is one more attempt for each.
    expect(refusals.mock.calls.length).toBeLessThan(isHurried ? 9000 : 6000)
    expect(delayed.count()).toBe(3000)
  })
})
