// Keys that most files for a cluster of RabbitMQ have, and that Warren does without. They get a warning instead of
// ending the start. A key whose loss would change what clients may do does not belong here.

import type { Assignment } from './syntax.ts'

const reasons: readonly (readonly [keys: RegExp, reason: string])[] = [
  [
    /^cluster_partition_handling($|\.pause_if_all_down\.)/,
    'a node without a majority always pauses',
  ],
  [
    /^cluster_formation\.k8s\.(host|port|scheme|(token|cert|namespace)_path|address_type|service_name|hostname_suffix)$/,
    'the API of Kubernetes is not asked for the nodes',
  ],
  [
    /^cluster_formation\.node_cleanup\.(interval|only_log_warning)$/,
    'a node stays a member until `warren cluster leave`',
  ],
  [
    /^(cluster_formation\.(discovery_retry_(limit|interval)|randomized_startup_delay_range\.(min|max))|mnesia_table_loading_retry_(limit|timeout))$/,
    'a node waits for the others as long as it takes',
  ],
  [
    /^(net_ticktime|cluster_keepalive_interval)$/,
    'cluster.failure_timeout says when a node is down',
  ],
  [
    /^quorum_queue\.(initial_cluster_size$|continuous_membership_reconciliation\.)/,
    'every node has a replica of every queue',
  ],
  [
    /^total_memory_available_override_value$/,
    'the memory of the machine or container counts (vm_memory_high_watermark.absolute sets another limit)',
  ],
]

/** The warning if the key is one of them. */
export function needlessKeyWarning({ key, origin }: Assignment): string | undefined {
  const found = reasons.find(([keys]) => keys.test(key))
  return found && `${origin}: ${key} is ignored, since ${found[1]}`
}
