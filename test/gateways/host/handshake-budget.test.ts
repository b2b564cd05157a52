import { expect, test } from 'vitest'
import { HandshakeBudget, shortHandshakeBytes } from '../../../gateways/host/handshake-budget.ts'

test('ordinary steps are free, and so is a long one now and then', () => {
  const budget = new HandshakeBudget()
  for (let now = 0; now < 60_000; now += 10)
    expect(budget.charge('10.0.0.1', now % 10_000 === 0 ? 150 : 10, now)).toBe(false)
})

test('a costly chain stops its own network for long, and the long handshakes of others for a moment', () => {
  const budget = new HandshakeBudget()
  const allowedAt = (now: number): number[] =>
    ['2001:db8::2', '10.0.0.1'].map((address) => budget.bytesAllowed(address, now))
  expect(budget.charge('2001:db8::1', 400, 0)).toBe(true)
  expect(allowedAt(1000)).toEqual([0, shortHandshakeBytes])
  expect(allowedAt(10_000)).toEqual([0, Number.POSITIVE_INFINITY])
  expect(allowedAt(20_000)).toEqual([Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY])
})
