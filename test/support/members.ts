// The members of a cluster as its leader describes them, for tests that need no real nodes.

import type { ClusterMember, ProcessFacts } from '../../shared/cluster.ts'

type Changes = Readonly<Record<number, Partial<ClusterMember>>>

export function memberName(index: number): string {
  return `warren@mq${index}`
}

/** Node n leads group n, which the next two nodes hold too. The nodes get the `zones` in turns. */
export function ringOf(
  length: number,
  changes: Changes = {},
  zones: readonly string[] = [],
): ClusterMember[] {
  return Array.from({ length }, (_, index) => {
    const replicas = [0, 1, 2].map((back) => (index - back + length) % length).sort((a, b) => a - b)
    const zone = zones[index % zones.length]
    return {
      name: memberName(index),
      role: index === 0 ? 'leader' : 'follower',
      groups: [index],
      replicas,
      inSync: replicas,
      wantedHolders: 3,
      drained: false,
      inService: true,
      isDiskLow: false,
      problem: undefined,
      lag: 0,
      process: {
        version: '1.0.0',
        uptimeMs: 86_400_000,
        memoryUsed: 3e8,
        memoryLimit: 1e9,
        diskFree: 1e11 - (index + 1) * 6e9,
        diskTotal: 1e11,
        diskLimit: 2e9,
        tags: zone === undefined ? [] : [['zone', zone]],
      } as Partial<ProcessFacts> as ProcessFacts,
      ...(index === 0 && { waiting: [] }),
      ...changes[index],
    }
  })
}

export const down: Partial<ClusterMember> = {
  role: 'down',
  groups: [],
  inSync: [],
  problem: 'the leader does not hear it',
  process: undefined,
}
