import { expect, test } from 'vitest'
import { Sampler } from '../../../../core/model/queue/sampler.ts'

/** Passes messages with these times of arrival; returns those that were timed, with their weights. */
function pass(
  sampler: Sampler,
  times: Iterable<number>,
): { readonly index: number; readonly count: number }[] {
  const timed: { index: number; count: number }[] = []
  let index = 0
  for (const now of times) {
    if (--sampler.left === 0) timed.push({ index, count: sampler.take(now) })
    index++
  }
  return timed
}

function* evenly(count: number, perMs: number, from = 1000): Generator<number> {
  for (let i = 0; i < count; i++) yield from + i / perMs
}

test('every message is timed while there are few', () => {
  const timed = pass(new Sampler(), evenly(5000, 1))
  expect(timed).toHaveLength(5000)
  expect(timed.every(({ count }) => count === 1)).toBe(true)
})

test('under load few are timed, and together they stand for all', () => {
  const timed = pass(new Sampler(), evenly(1_000_000, 500))
  expect(timed.length).toBeLessThan(1_000_000 / 50)
  const sum = timed.reduce((all, { count }) => all + count, 0)
  expect(sum).toBeGreaterThan(1_000_000 - 512)
  expect(sum).toBeLessThanOrEqual(1_000_000)
})

test('each place in a batch is met as often as others, whatever the size of the batches', () => {
  for (const size of [10, 64, 100, 128]) {
    const places = new Array<number>(size).fill(0)
    for (const { count, index } of pass(new Sampler(), evenly(2_000_000, 500))) {
      places[index % size] = (places[index % size] as number) + count
    }
    const half = places.slice(0, size / 2).reduce((sum, n) => sum + n, 0)
    expect(half / 2_000_000).toBeGreaterThan(0.47)
    expect(half / 2_000_000).toBeLessThan(0.53)
  }
})

test('after load, the next message is timed', () => {
  const sampler = new Sampler()
  pass(sampler, evenly(10_000, 500))
  while (sampler.left === 1) pass(sampler, [1020])
  sampler.rest(1030)
  expect(sampler.left).toBeGreaterThan(1)
  sampler.rest(2000)
  expect(sampler.left).toBe(1)
  expect(pass(sampler, evenly(10, 0.1, 2000))).toHaveLength(10)
})
