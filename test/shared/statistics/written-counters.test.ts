import { expect, test } from 'vitest'
import { createShardCounters, ShardCounters } from '../../../core/shard/state/shard-counters.ts'
import { WrittenCounters } from '../../../shared/statistics/written-counters.ts'

test('a reader asks a shard for the counters of what it has answered, and waits for them', async () => {
  const memory = createShardCounters(1)
  const shard = new ShardCounters(memory)
  const calls: string[] = []
  const wake = (): void => {
    calls.push(shard.isAsked ? 'asked' : 'woken without a question')
    setImmediate(() => {
      shard.flush()
      calls.push('written')
    })
  }
  const written = new WrittenCounters([memory.node], wake)
  // The answer to a login changes no counter, so nobody has to wait for it.
  shard.onTold()
  await written.haveCaughtUp()
  expect(calls).toEqual([])
  shard.onRouteUsed(shard.countsFor(1, 1, 'amqp091'))
  shard.onTold()
  await written.haveCaughtUp()
  expect(calls).toEqual(['asked', 'written'])
  expect(shard.isAsked).toBe(false)
})
