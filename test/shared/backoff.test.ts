import { expect, test } from 'vitest'
import { backoffMs } from '../../shared/backoff.ts'

test('a wait doubles up to its limit, however often it has failed', () => {
  const doublings = [0, 1, 2, 3, 4, 5000]
  expect(doublings.map((n) => backoffMs(100, n, 1000))).toEqual([100, 200, 400, 800, 1000, 1000])
  expect(backoffMs(0, 5000, 1000)).toBe(0)
})
