import { expect, test } from 'vitest'
import { ReplayQueue } from '../../../../core/store/recovery/replay-queue.ts'

test('more messages can have a TTL than a Map can have entries', () => {
  const queue = new ReplayQueue(undefined as never, 0)
  const count = 2 ** 24 + 1
  for (let position = 0; position < count; position++) queue.expire(position, position + 1)
  let right = 0
  queue.expiries.takeAll((position, at) => {
    if (at === position + 1) right++
  })
  expect(right).toBe(count)
})
