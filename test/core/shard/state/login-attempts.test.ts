import { expect, test } from 'vitest'
import { LoginAttempts } from '../../../../core/shard/state/login-attempts.ts'

test('attempts from very many sources are all counted, and the latest sources are kept', () => {
  const attempts = new LoginAttempts()
  const guess = { protocol: 'http', address: '::1' }
  for (let i = 0; i < 1500; i++) attempts.count({ ...guess, user: `user${i}` }, false)
  attempts.count({ ...guess, user: 'user1499' }, true)
  expect(attempts.list(false)).toEqual([{ protocol: 'http', failed: 1500, succeeded: 1 }])
  const sources = attempts.list(true)
  expect(sources).toHaveLength(1000)
  expect(sources.at(-1)).toEqual({ ...guess, user: 'user1499', failed: 1, succeeded: 1 })
  attempts.forget()
  expect([...attempts.list(true), ...attempts.list(false)]).toEqual([])
})
