import { expect, test } from 'vitest'
import { canTakeLead, stateIn } from '../../../../core/cluster/nats/server-state.ts'

function heard(agoMs: number, lag = 0) {
  const replica = { name: 'b', active: agoMs * 1e6, lag, current: lag === 0 }
  return { cluster: { leader: 'a', replicas: [replica] } }
}

test('a server that has just started is not in sync by what its last process has said', () => {
  expect(stateIn(heard(2000), 'b', 60_000)).toBe('current')
  expect(stateIn(heard(2000), 'b', 300)).toBe('silent')
  expect(stateIn(heard(100), 'b', 300)).toBe('current')
  expect(stateIn(heard(4000), 'b', 60_000)).toBe('silent')
})

test('a server that lags a little is in sync, but is not handed the lead of a stream', () => {
  expect(stateIn(heard(100, 5), 'b', 60_000)).toBe('current')
  expect(canTakeLead(heard(100, 5), 'b')).toBe(false)
  expect(canTakeLead(heard(100), 'b')).toBe(true)
})
