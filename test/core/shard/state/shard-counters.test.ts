import { expect, test } from 'vitest'
import type { Queue } from '../../../../core/model/queue/queue.ts'
import { QueueCounts } from '../../../../core/model/queue/queue-counts.ts'
import { createShardCounters, ShardCounters } from '../../../../core/shard/state/shard-counters.ts'
import { ExchangeColumn, QueueColumn } from '../../../../shared/statistics/columns.ts'
import { CounterReader } from '../../../../shared/statistics/counter-table.ts'
import { queueKinds } from '../../../../shared/statistics/queue-kinds.ts'
import { plainSettings } from '../../../../shared/topology/effective-settings.ts'

function queueWith(ready: number): Queue & { settings: Queue['settings'] } {
  const queue: Partial<Queue> = {
    id: 7,
    counts: new QueueCounts(),
    consumers: { all: new Map() } as unknown as Queue['consumers'],
    settings: plainSettings,
    unackedCount: 0,
    unackedBytes: 0,
    readyCount: () => ready,
    delayedCount: () => 0,
    readyBytes: () => 0,
    oldestArrival: () => 0,
    headTimestamp: () => 0,
  }
  return queue as Queue
}

test('a queue takes its messages along to the kind that a policy makes of it', () => {
  const memory = createShardCounters(4)
  const counters = new ShardCounters(memory)
  const kinds = new CounterReader(memory.kinds)
  const readyOf = (deadLetters: string): number | undefined => {
    const kind = queueKinds.findIndex(
      (each) => each.type === 'classic' && each.deadLetters === deadLetters,
    )
    return kinds.values[(kinds.rowOf(kind + 1) as number) + QueueColumn.ready]
  }
  const queue = queueWith(3)
  counters.open(queue)
  counters.flush()
  expect([readyOf('disabled'), readyOf('at_most_once')]).toEqual([3, 0])

  queue.settings = { ...plainSettings, deadLetterExchange: 'dead' }
  counters.onConfigured(queue)
  expect([readyOf('disabled'), readyOf('at_most_once')]).toEqual([0, 3])

  counters.close(queue)
  expect([readyOf('disabled'), readyOf('at_most_once')]).toEqual([0, 0])
})

test('what is published to an exchange in its last turn does not count for the next one', () => {
  const memory = createShardCounters(4)
  const counters = new ShardCounters(memory)
  const exchanges = new CounterReader(memory.exchanges)
  const publish = (exchange: number): void => {
    const route = counters.countsFor(exchange, 1, 'amqp091')
    counters.onRouteUsed(route)
    route.published++
  }
  publish(5)
  counters.closeExchange(5)
  publish(6)
  counters.flush()
  expect(exchanges.rowOf(5)).toBeUndefined()
  const row = exchanges.rowOf(6) as number
  expect(exchanges.values[row + ExchangeColumn.published]).toBe(1)
  expect(exchanges.columnSums()[ExchangeColumn.published]).toBe(2)
})
