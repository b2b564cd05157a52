// A shard that is not whole yet, or whose consumers are away, does nothing by itself that could lose a message.

import { describe, expect, test, vi } from 'vitest'
import { longField, textField } from '../../../../shared/message/value.ts'
import { Client } from './client.ts'

/** Begins such a time on a shard, and returns what ends it. */
type Pause = (client: Client, shard: number) => () => void

const readingIds: Pause = ({ node }, shard) => {
  const { requests, state } = node.shard(shard)
  const read = vi.spyOn(state.unreadIds, 'read').mockReturnValue()
  requests.recovery.run(() => {})
  return () => read.mock.lastCall?.[0]()
}

const untilMemoryIsShort: Pause = (client, shard) => {
  readingIds(client, shard)
  const { arena } = client.node.shard(shard).state
  return () => vi.spyOn(arena, 'used').mockReturnValue(0.8 * arena.slabCount)
}

const takeover: Pause = ({ node }, shard) => {
  const shards = [0, 1]
  const on = (each: number) => node.shard(each).requests.takeover
  for (const each of shards) on(each).begin({ gateways: 1, waitMs: 1000, shards })
  on(1 - shard).onTimer()
  return () => {
    on(shard).onTimer()
    node.turn(shard)
  }
}

describe.each([0, 1])('with a queue on shard %i', (shard) => {
  test.each([
    ['a delayed message waits for the takeover', 'delayed', takeover],
    ['a dead letter waits for the takeover', 'dead', takeover],
    ['a delayed message waits for the ids of duplicates', 'delayed', readingIds],
    ['a dead letter waits for the ids of duplicates', 'dead', readingIds],
    ['a dead letter waits no longer when memory is short', 'dead', untilMemoryIsShort],
  ])('%s', (_, kind, pause) => {
    const client = new Client(2)
    const { channel, node } = client
    channel.ingress = 0
    const target = client.queue(shard)
    const delays = { type: 't', value: kind === 'delayed' } as const
    const exchange = client.exchange(0, 'fanout', [['x-delayed-exchange', delays]])
    const expiring = client.queue(0, [
      ['x-message-ttl', longField(50)],
      ['x-dead-letter-exchange', textField('')],
      ['x-dead-letter-routing-key', textField(target)],
    ])
    client.bindQueue(exchange, delays.value ? target : expiring)
    client.publish(exchange, 'id', 'm', [['x-delay', longField(50)]])
    node.settle()
    const end = pause(client, shard)
    node.pass(100)
    expect(client.count(target)).toBe(0)
    end()
    node.settle()
    node.pass(200)
    expect(client.count(target)).toBe(1)
  })

  test('x-expires counts from the end of a takeover, and not at all in a handover', () => {
    const client = new Client(2)
    const { node } = client
    const queuesAfter = (ms: number): number => {
      node.pass(ms)
      return node.shard(0).state.topology.queuesById.size
    }
    client.queue(shard, [['x-expires', longField(100)]])
    const end = takeover(client, shard)
    expect(queuesAfter(500)).toBe(1)
    end()
    expect([queuesAfter(50), queuesAfter(200)]).toEqual([1, 0])
    client.queue(shard, [['x-expires', longField(100)]])
    for (const each of [0, 1]) node.shard(each).requests.takeover.onConsumersLeave()
    expect(queuesAfter(500)).toBe(1)
  })
})
