import { expect, test } from 'vitest'
import type { ClusterMember } from '../../shared/cluster.ts'
import {
  actionRefusal,
  leaderMoves,
  lowFollowers,
  movesTo,
  shortageOfMajority,
} from '../../shared/cluster.ts'

const states = {
  leader: { role: 'leader', waiting: ['new'], groups: [0] },
  mending: { role: 'leader', groups: [0], resizing: { move: { group: 0, to: '1' } } },
  up: { role: 'follower' },
  leaving: { role: 'follower', isLeaving: true },
  behind: { role: 'follower', problem: 'it is catching up' },
  down: { role: 'down', problem: 'the leader does not hear it', replicas: [0] },
  needed: { role: 'down', problem: 'the leader does not hear it', replicas: [0, 1] },
}

test.each([
  ['leader up up', 'join', 'new', 'allowed'],
  ['leader up up', 'join', 'typo', 'has not asked'],
  ['leader up down', 'join', 'new', 'not in sync'],
  [`leader${' up'.repeat(13)}`, 'join', 'new', 'allowed'],
  [`leader${' up'.repeat(14)}`, 'join', 'new', 'at most 15'],
  ['leader up up', 'leave', '2', 'needs 3'],
  ['leader down', 'leave', '1', 'no cluster'],
  ['leader leaving down', 'leave', '2', 'allowed'],
  ['mending up up down', 'leave', '3', 'still making up'],
  ['leader up up needed', 'leave', '3', 'group 1 has no leader'],
  ['leader up up up leaving', 'leave', '2', 'node 4 is not complete'],
  ['leader behind down', 'leave', '2', 'not in sync'],
  ['leader up down down up', 'leave', '2', 'allowed'],
  ['leader up up down', 'leave', '2', 'not in sync'],
  ['leader up up up', 'leave', '0', 'allowed'],
  ['leader up behind', 'lead', '2', 'not in sync'],
  ['leader down behind', 'drain', '0', 'No other node could serve the clients: 1 is not in sync'],
] as const)('with the nodes %s, %s of %s: %s', (nodes, action, node, expected) => {
  const members = nodes
    .split(' ')
    .map((state, i) => ({ name: `${i}`, ...states[state as 'up'] }) as ClusterMember)
  expect(actionRefusal(members, action, node) ?? 'allowed').toContain(expected)
})

test('only followers that are in sync block publishers by their low disks', () => {
  const members = Object.entries(states).map(([name, state]) => ({
    name,
    isDiskLow: true,
    ...state,
  }))
  expect(lowFollowers(members as ClusterMember[])).toEqual(['up', 'leaving'])
})

test.each([
  ['2 0 0', 0],
  ['0 2 1', 1],
  ['0 down 0', 0],
  ['0 down 2', 2],
  ['0 0 2 2', 2],
  ['2 0 2 0 0', 0],
  ['1 0 down 2 0', 1],
])('with the disk shortages %s, that of the cluster is %i', (nodes, expected) => {
  const members = nodes
    .split(' ')
    .map((each) => (each === 'down' ? states.down : { ...states.up, diskShortage: Number(each) }))
  expect(shortageOfMajority(members as ClusterMember[])).toBe(expected)
})

/** Each node is given by the groups that it leads, and those that it holds besides. */
function nodes(...all: [number[], number[], Partial<ClusterMember>?][]): ClusterMember[] {
  return all.map(([groups, others, more], index) => ({
    name: 'abcd'[index],
    groups,
    replicas: [...groups, ...others],
    ...more,
  })) as ClusterMember[]
}

test('leaders are spread over the holders that are fit, and the registry stays where it is', () => {
  const all = [0, 1, 2]
  expect(leaderMoves(nodes([all, []], [[], all], [[], all]))).toEqual([
    { group: 2, from: 'a', to: 'b' },
  ])
  expect(leaderMoves(nodes([[0, 2], [1]], [[], all, { drained: true }], [[1], [0, 2]]))).toEqual([])
  expect(leaderMoves(nodes([[0, 2], []], [[], all, { problem: 'it lags' }], [[], [0]]))).toEqual([
    { group: 0, from: 'a', to: 'c' },
  ])
  expect(leaderMoves(nodes([[0, 1], []], [[], [2]]))).toEqual([])
})

test('a node makes room for a group by passing on its own', () => {
  expect(leaderMoves(nodes([[0, 1], []], [[2], [1]], [[], [2]]))).toEqual([
    { group: 2, from: 'b', to: 'c' },
    { group: 1, from: 'a', to: 'b' },
  ])
})

test('one node can be given the groups that it holds', () => {
  const moves = movesTo(nodes([[0], []], [[1], [0]], [[2], []]), 'b')
  expect(moves).toEqual([{ group: 0, from: 'a', to: 'b' }])
})
