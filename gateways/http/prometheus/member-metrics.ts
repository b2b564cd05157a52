// The metrics about the nodes of a cluster. docs/operate/cluster-operations.md lists them.

import type { ClusterMember } from '../../../shared/cluster.ts'
import type { MetricHead } from './exposition.ts'

interface MemberMetric {
  readonly name: string
  readonly type: 'gauge'
  readonly help: string
  readonly read: (member: ClusterMember) => number | boolean | undefined
}

function gauge(name: string, help: string, read: MemberMetric['read']): MemberMetric {
  return { name: `warren_cluster_node_${name}`, type: 'gauge', help, read }
}

export const memberMetrics: readonly MemberMetric[] = [
  gauge('up', 'Whether the leader hears the node', ({ role }) => role !== 'down'),
  gauge('leader', 'Whether the node is the leader', ({ role }) => role === 'leader'),
  gauge('groups', 'Groups of shards that the node leads', ({ groups }) => groups?.length),
  gauge('in_sync', 'Whether the node could take over', ({ problem }) => problem === undefined),
  gauge('lag_blocks', 'Blocks of the replication log that the node lacks', ({ lag }) => lag),
  gauge(
    'disk_free_bytes',
    'Free space for the data of the node',
    ({ process }) => process?.diskFree,
  ),
]

export const unreachableMetric: MetricHead = {
  name: 'unreachable_cluster_peers_count',
  type: 'gauge',
  help: 'Nodes that the leader does not hear',
}
