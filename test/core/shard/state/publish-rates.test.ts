import { expect, test } from 'vitest'
import { createRateMemory, PublishRates } from '../../../../core/shard/state/publish-rates.ts'

test('after more queues than there are slots, new limits still leave a busy one alone', () => {
  const rates = new PublishRates(createRateMemory())
  const busy = Array.from({ length: 100 }, (_, i) => rates.limit(`busy ${i}`, 1))
  rates.charge(busy, 1, 1000)
  let waits = 0
  for (let i = 1; i < 17_500; i++) waits += rates.charge([rates.limit(`${i}`, 1000)], i, 1)
  expect(waits).toBe(0)
  expect(busy.map((_, i) => rates.limit(`busy ${i}`, 1))).toEqual(busy)
})

test('a rate that is raised holds at once', () => {
  const rates = new PublishRates(createRateMemory())
  rates.charge([rates.limit('app', 0)], 1, 5)
  expect(rates.charge([rates.limit('app', 1000)], 2, 1)).toBe(0)
})
