import { expect, test } from 'vitest'
import type { ClusterMember } from '../../shared/cluster.ts'
import { actionRefusal, lowFollowers, shortageOfMajority } from '../../shared/cluster.ts'

const states = {
  leader: { role: 'leader', waiting: ['new'] },
  resizing: { role: 'leader', waiting: ['new'], isResizing: true },
  up: { role: 'follower' },
  behind: { role: 'follower', problem: 'it is catching up' },
  down: { role: 'down', problem: 'the leader does not hear it' },
}

test.each([
  ['leader up up', 'join', 'new', 'allowed'],
  ['leader up up', 'join', 'typo', 'has not asked'],
  ['leader up down', 'join', 'new', 'not in sync'],
  ['resizing up up', 'join', 'new', 'not complete'],
  ['leader up up up up', 'join', 'new', 'at most 5'],
  ['leader up up', 'leave', '2', 'needs 3'],
  ['leader down', 'leave', '1', 'no cluster'],
  ['resizing up down', 'leave', '2', 'allowed'],
  ['leader behind down', 'leave', '2', 'not in sync'],
  ['leader up down down up', 'leave', '2', 'allowed'],
  ['leader up up down', 'leave', '2', 'not in sync'],
  ['leader up up up', 'leave', '0', 'drain it first'],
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
  expect(lowFollowers(members as ClusterMember[])).toEqual(['up'])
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
