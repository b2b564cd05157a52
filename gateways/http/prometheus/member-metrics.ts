// The metrics about the nodes of a cluster and its groups of shards.

import type { ClusterMember } from '../../../shared/cluster.ts'
import { groupsOf, resizingOf, shortGroups } from '../groups.ts'
import type { MetricHead } from './exposition.ts'

interface Gauge<T> extends MetricHead {
  readonly read: (subject: T) => number | boolean | undefined
}

function gauge<T>(name: string, help: string, read: Gauge<T>['read']): Gauge<T> {
  return { name: `warren_cluster_${name}`, type: 'gauge', help, read }
}

export const memberMetrics: readonly Gauge<ClusterMember>[] = [
  gauge('node_up', 'Whether the leader hears the node', ({ role }) => role !== 'down'),
  gauge('node_leader', 'Whether the node leads shard group 0', ({ role }) => role === 'leader'),
  gauge('node_groups', 'Groups of shards that the node leads', ({ groups }) => groups?.length),
  gauge('node_replicas', 'Groups of shards that the node holds', ({ replicas }) => replicas.length),
  gauge('node_in_sync', 'Whether the node could take over', ({ problem }) => problem === undefined),
  gauge('node_lag_blocks', 'Blocks of the replication log that the node lacks', ({ lag }) => lag),
  gauge(
    'node_disk_free_bytes',
    'Free space for the data of the node',
    ({ process }) => process?.diskFree,
  ),
  gauge(
    'node_disk_size_bytes',
    'Size of the file system with the data of the node',
    ({ process }) => process?.diskTotal,
  ),
]

export const clusterMetrics: readonly Gauge<readonly ClusterMember[]>[] = [
  gauge(
    'groups_without_leader',
    'Groups of shards that no node leads',
    (members) => groupsOf(members).filter(({ hasLeader }) => !hasLeader).length,
  ),
  gauge(
    'groups_under_replicated',
    'Groups of shards that have too few holders in sync',
    (members) => shortGroups(members).length,
  ),
  gauge(
    'replica_moves_left',
    'Replicas that are still to be moved',
    (members) => resizingOf(members)?.movesLeft ?? 0,
  ),
]

export const unreachableMetric: MetricHead = {
  name: 'unreachable_cluster_peers_count',
  type: 'gauge',
  help: 'Nodes that the leader does not hear',
}
