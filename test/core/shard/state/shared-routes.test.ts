import { expect, test } from 'vitest'
import type { MessageTarget } from '../../../../core/model/queue/queue.ts'
import { newDestinations } from '../../../../core/shard/state/destinations.ts'
import type { PublishRoute } from '../../../../core/shard/state/route-cache.ts'
import { RouteCounts } from '../../../../core/shard/state/shard-counters.ts'
import { SharedRoutes } from '../../../../core/shard/state/shared-routes.ts'

function routeTo(ids: number[], exchange = 1, version = 1): PublishRoute {
  const to = { ...newDestinations(), local: ids.map((id) => ({ id }) as MessageTarget) }
  const counts = new RouteCounts(exchange, ids.length, 0)
  return {
    version,
    to,
    counts,
    refusal: undefined,
    rates: undefined,
    brakes: [],
    fanOut: ids.length,
    traced: undefined,
  }
}

test('routes are shared only if scope, exchange, queues and topology are the same', () => {
  const shared = new SharedRoutes()
  const first = shared.oneFor(1, routeTo([5, 6]))
  expect(shared.oneFor(1, routeTo([5, 6]))).toBe(first)
  expect(shared.oneFor(2, routeTo([5, 6]))).not.toBe(first)
  for (const other of [routeTo([5]), routeTo([5, 7]), routeTo([5, 6], 2), routeTo([5, 6], 1, 2)])
    expect(shared.oneFor(1, other)).toBe(other)
})

test('so are routes to many queues', () => {
  const shared = new SharedRoutes()
  const ids = [...new Array(1000).keys()]
  const first = shared.oneFor(1, routeTo(ids))
  expect(shared.oneFor(1, routeTo(ids))).toBe(first)
  expect(shared.oneFor(1, routeTo(ids.with(500, 1000)))).not.toBe(first)
})
