import { expect, test } from 'vitest'
import { feedBytesMax, streamServers } from '../../../../core/cluster/node/leadership.ts'
import type { ClusterMember } from '../../../../shared/cluster.ts'

test('the feed is cut short for a node that is down, but not for one that has just got its copy', () => {
  const limitWith = (...others: Partial<ClusterMember>[]): number =>
    feedBytesMax([{ role: 'leader' }, { role: 'follower' }, ...others] as ClusterMember[], 1)
  const down = { role: 'down', problem: 'the leader does not hear it' } as const
  expect(limitWith(down)).toBe(1)
  expect(limitWith({ role: 'follower', lag: 500 })).toBe(10)
  expect(limitWith(down, { role: 'follower', problem: 'it needs a copy' })).toBe(10)
})

test('a stream goes to the machine of the leader only if a follower is gone or its disk is full', () => {
  const twoOf = (...fit: { name: string; isDiskLow: boolean }[]): string[] =>
    streamServers(['in sync'], [...fit, { name: 'in sync', isDiskLow: false }], 'leader').slice(
      0,
      2,
    )
  expect(twoOf({ name: 'lagging', isDiskLow: false })).toEqual(['in sync', 'lagging'])
  expect(twoOf({ name: 'full', isDiskLow: true })).toEqual(['in sync', 'leader'])
  expect(twoOf()).toEqual(['in sync', 'leader'])
})
