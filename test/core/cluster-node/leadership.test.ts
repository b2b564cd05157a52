import { expect, test } from 'vitest'
import { feedBytesMax } from '../../../core/cluster-node/leadership.ts'
import type { ClusterMember } from '../../../shared/cluster.ts'

test('the feed is cut short for a node that is down, but not for one that has just got its copy', () => {
  const limitWith = (...others: Partial<ClusterMember>[]): number =>
    feedBytesMax([{ role: 'leader' }, { role: 'follower' }, ...others] as ClusterMember[], 1)
  const down = { role: 'down', problem: 'the leader does not hear it' } as const
  expect(limitWith(down)).toBe(1)
  expect(limitWith({ role: 'follower', lag: 500 })).toBe(10)
  expect(limitWith(down, { role: 'follower', problem: 'it needs a copy' })).toBe(10)
})
