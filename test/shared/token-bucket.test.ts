import { expect, test } from 'vitest'
import { TokenBucket } from '../../shared/token-bucket.ts'

test('a take gets its whole cost or nothing, and tokens come back with time', () => {
  const bucket = new TokenBucket(10, 5)
  expect([11, 7, 4, 3, 1].filter((cost) => bucket.take(0, cost))).toEqual([7, 3])
  expect(bucket.waitMs(0, 4)).toBe(20)
  expect([bucket.take(19, 4), bucket.take(20, 4)]).toEqual([false, true])
})

test('a long rest gives no more than a burst', () => {
  const bucket = new TokenBucket(10, 5)
  bucket.take(0)
  expect([bucket.take(1e6, 11), bucket.take(1e6, 10)]).toEqual([false, true])
})
