import { expect, test } from 'vitest'
import { AskedActions } from '../../../gateways/http/asked-actions.ts'
import type { ClusterMember, NodeAction } from '../../../shared/cluster.ts'

/** Each letter of `names` is a member. The nodes x and y wait to join. */
function operator() {
  const asked = new AskedActions()
  return (names: string, action: NodeAction, node: string, at = 0) => {
    const members = [...names].map(
      (name): Partial<ClusterMember> => ({ name, waiting: ['x', 'y'] }),
    )
    return asked.admit(members as ClusterMember[], { action, node, at }) ?? 'allowed'
  }
}

test('a second join is refused until the first one shows, but the first may be repeated', () => {
  const ask = operator()
  expect(ask('abc', 'join', 'x')).toBe('allowed')
  expect(ask('abc', 'join', 'y')).toBe('The join of node x is not complete yet')
  expect(ask('abc', 'join', 'x')).toBe('allowed')
  expect(ask('abcx', 'join', 'y')).toBe('allowed')
})

test('a second leave is refused until the first one shows or is taken as lost', () => {
  const ask = operator()
  expect(ask('abcde', 'leave', 'e')).toBe('allowed')
  expect(ask('abcde', 'leave', 'd')).toBe('The leave of node e is not complete yet')
  expect(ask('abcd', 'leave', 'd')).toBe('allowed')
  expect(ask('abcd', 'leave', 'c', 5000)).toBe('allowed')
})

test('drains that do not show yet count, unless the node was revived', () => {
  const ask = operator()
  expect([ask('abc', 'drain', 'a'), ask('abc', 'drain', 'b')]).toEqual(['allowed', 'allowed'])
  expect(ask('abc', 'drain', 'c')).toContain('No other node')
  expect([ask('abc', 'revive', 'a'), ask('abc', 'drain', 'c')]).toEqual(['allowed', 'allowed'])
})
