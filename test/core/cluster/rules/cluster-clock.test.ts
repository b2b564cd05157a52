import { expect, test } from 'vitest'
import { ClusterClock } from '../../../../core/cluster/rules/cluster-clock.ts'

const hour = 3_600_000

test.each([
  ['the own clock is ahead', hour, [0, 0], 0],
  ['the own clock is behind', -hour, [0, 0], 0],
  ['another clock is ahead', 0, [hour, 0], 0],
  ['another clock is behind', 0, [-hour, 0], 0],
  ['all are close', 500, [0, 0], 500],
])('the time of the cluster if %s', (_, own, others, expected) => {
  const clock = new ClusterClock(() => own)
  for (const [node, offset] of others.entries()) clock.hear(`${node}`, 7 + offset, 7, 7)
  expect(clock.offset()).toBe(expected)
})

test('neither a jump of the own clock nor answers that are read after a freeze move the time', () => {
  let own = 0
  const clock = new ClusterClock(() => own)
  for (const node of 'bc') clock.hear(node, 1, 0, 2)
  own = hour
  for (const node of 'bc') clock.hear(node, 11, 10, 60_000)
  expect([clock.offset(), clock.differsFromOwn('b')]).toEqual([0, true])
})

test.each([hour, -hour])('of two nodes that differ by %i ms, the leader is right', (offset) => {
  const clock = new ClusterClock(() => 0)
  clock.hear('b', offset, 0, 0)
  expect(clock.offset()).toBe(0)
  clock.leader = 'b'
  expect(clock.offset()).toBe(offset)
})

test('in a tie, a follower takes the time that the leader goes by, and not its clock', () => {
  const clock = new ClusterClock(() => 0)
  clock.leader = 'b'
  clock.hear('b', hour, 0, 0, -hour)
  expect(clock.offset()).toBe(0)
})

test('a leader that was outvoted keeps the time when a node leaves, or when its clock jumps in a tie', () => {
  let own = hour
  const clock = new ClusterClock(() => own)
  for (const node of 'bc') clock.hear(node, 0, 0, 0)
  expect(clock.offset()).toBe(0)
  clock.forget('c')
  for (own of [hour, 0, -hour]) expect(clock.offset()).toBe(0)
  clock.hear('b', -hour, 0, 0)
  expect(clock.offset()).toBe(-hour)
})
