import { expect, test } from 'vitest'
import type { ClusterFacts, NodeStatus } from '../../../../core/cluster/rules/membership.ts'
import { Membership } from '../../../../core/cluster/rules/membership.ts'

function status(name: string, changes: Partial<NodeStatus> = {}): NodeStatus {
  const position = { epoch: 65, number: 10 }
  return {
    name,
    epoch: 0,
    drained: false,
    timeoutMs: 1500,
    position,
    ...changes,
  } as NodeStatus
}

/** Node b of three, which has heard these at the time 0. */
function hearing(...others: NodeStatus[]): Membership {
  const membership = new Membership('b', ['a', 'b', 'c'], 1500)
  for (const other of others) membership.hear(other, 0)
  return membership
}

test('a node takes over only if a majority hears no leader', () => {
  expect(hearing().shouldLead(status('b'), 0)).toBe(false)
  expect(hearing(status('c', { leader: 'a' })).shouldLead(status('b'), 0)).toBe(false)
  expect(hearing(status('c')).shouldLead(status('b'), 1500)).toBe(false)
  expect(hearing(status('c')).shouldLead(status('b'), 0)).toBe(true)
})

test.each([
  ['is further', { position: { epoch: 65, number: 9 } }],
  ['is not drained', { drained: true }],
  ['was chosen', { successor: 'c' }],
])('a node that %s gets the first turn', (_, changes) => {
  const membership = hearing(status('c'))
  expect([0, 1000].map((now) => membership.shouldLead(status('b', changes), now))).toEqual([
    false,
    true,
  ])
})

test('an empty node does not lead beside one that has data', () => {
  const membership = hearing(status('c', { problem: 'it waits' }))
  expect(membership.shouldLead(status('b', { isEmpty: true }), 1000)).toBe(false)
})

test('an empty node does not lead while it does not hear all others', () => {
  const [a, b, c] = [...'abc'].map((name) => status(name, { isEmpty: true })) as [
    NodeStatus,
    NodeStatus,
    NodeStatus,
  ]
  expect(hearing(c).shouldLead(b, 0)).toBe(false)
  expect(hearing({ ...a, drained: true }, c).shouldLead(b, 0)).toBe(true)
})

test('only members count for the majority', () => {
  const membership = hearing(status('c'), status('d'))
  membership.setMembers(['a', 'b', 'c', 'd'])
  expect(membership.hasMajority(0)).toBe(false)
  membership.hear(status('d'), 0)
  expect(membership.hasMajority(0)).toBe(true)
  membership.setMembers(['a', 'b', 'e'])
  expect(membership.hasMajority(0)).toBe(false)
})

test('a lease counts from when the ping was sent, and ends when the other node follows another', () => {
  const membership = hearing(status('c', { leader: 'b' }))
  expect(membership.hasLease(0)).toBe(false)
  membership.hear(status('c', { leader: 'b' }), 1400, 100)
  expect([1599, 1600].map((now) => membership.hasLease(now))).toEqual([true, false])
  membership.hear(status('c', { leader: 'a' }), 1450)
  expect(membership.hasLease(1450)).toBe(false)
})

test('a node that leads fewer groups gets the first turn, unless it is far behind', () => {
  const own = status('b', { leads: 1, inService: true })
  expect(hearing(status('c')).shouldLead(own, 0)).toBe(false)
  const far = { ...own, position: { epoch: 65, number: 5000 } }
  expect(hearing(status('c')).shouldLead(far, 0)).toBe(true)
})

test('at a start, a node leaves a second group to one that is not ready yet, but not for ever', () => {
  const membership = hearing()
  const shouldLead = (now: number): boolean => {
    membership.hear(status('c', { problem: 'it waits for its nats-server' }), now)
    return membership.shouldLead(status('b', { leads: 1 }), now)
  }
  expect([0, 2000, 3000].map(shouldLead)).toEqual([false, false, true])
})

test.each([
  [[], false],
  [['one'], true],
  [[undefined], true],
  [['other'], false],
  [['other', undefined], false],
  [['other', 'one'], true],
])('beside nodes with the data of %j, the own cluster has a majority: %s', (ids, expected) => {
  const others = ids.map((clusterId, index) =>
    status(index === 0 ? 'a' : 'c', {
      cluster: clusterId === undefined ? undefined : ({ clusterId } as ClusterFacts),
    }),
  )
  expect(hearing(...others).isMajorityOf('one', 0)).toBe(expected)
})

test('a node waits for a takeover as long as the most patient one that it hears', () => {
  const membership = hearing(status('c', { timeoutMs: 10_000 }))
  expect([0, 1500].map((now) => membership.longestTimeoutMs(now))).toEqual([10_000, 1500])
})

test('a node that pings but answers no pings becomes unreachable, until it answers one', () => {
  const membership = hearing()
  const pingUntil = (from: number, to: number): string[] => {
    for (let now = from; now <= to; now += 200) membership.hear(status('a'), now)
    return membership.unreachable(to)
  }
  expect(pingUntil(0, 4400)).toEqual([])
  expect(pingUntil(4600, 4600)).toEqual(['a'])
  expect(membership.unreachable(7000)).toEqual([])
  // The time in which it was not heard at all does not count.
  expect(pingUntil(7000, 11_400)).toEqual([])
  expect(pingUntil(11_600, 11_600)).toEqual(['a'])
  membership.hear(status('a'), 11_700, 11_650)
  expect(membership.unreachable(11_700)).toEqual([])
})

test('a node counts itself as unreachable only if a majority says so, which can go on without it', () => {
  const [a, c] = [...'ac'].map((name) => status(name, { unreachable: ['b'] })) as [
    NodeStatus,
    NodeStatus,
  ]
  expect(hearing(a, c).isUnreachable(0)).toBe(true)
  expect(hearing(a).isUnreachable(0)).toBe(false)
  expect(hearing(a, status('c', { unreachable: ['a'] })).isUnreachable(0)).toBe(false)
})

/** Node b of five, of which it holds a group with d and e. */
function holding(...others: NodeStatus[]): Membership {
  const membership = hearing()
  membership.setMembers([...'abcde'], [...'bde'])
  for (const other of others) membership.hear(other, 0, 0)
  return membership
}

test('only the holders of a group count for its takeover and its lease', () => {
  expect(holding(status('a'), status('c')).shouldLead(status('b'), 0)).toBe(false)
  expect(holding(status('d')).shouldLead(status('b'), 0)).toBe(true)
  const naming = (name: string) => status(name, { leader: 'b' })
  expect(holding(naming('a'), naming('c')).hasLease(0)).toBe(false)
  expect(holding(naming('e')).hasLease(0)).toBe(true)
})

test('a node that holds no replica never takes over', () => {
  const membership = hearing(status('a'), status('c'))
  membership.setMembers([...'abcd'], [...'acd'])
  expect([0, 1400].map((now) => membership.shouldLead(status('b'), now))).toEqual([false, false])
})

test('the holder with the standby gets the first turn, and that is the next fit one behind the leader', () => {
  expect(holding(status('d', { hasStandby: true })).shouldLead(status('b'), 0)).toBe(false)
  const heirOf = (leader: string, e = {}) =>
    holding(status('a'), status('d'), status('e', e)).heirOf(status(leader), status('b'), 0)
  expect([heirOf('d'), heirOf('e'), heirOf('d', { drained: true })]).toEqual(['e', 'b', 'b'])
})
