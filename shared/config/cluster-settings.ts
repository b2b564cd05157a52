// Settings of clusters, a part of the table in schema.ts.

import type { SettingValue } from './setting.ts'

/** The rows, with literal types. */
export const clusterSettings = {
  'cluster.nodes': {
    type: 'string',
    default: '',
    doc: 'The 3 to 15 nodes that form the cluster, as `name@host` or `name@host:port` with commas in between. After the first start, `warren cluster join` and `leave` change the members. Empty: this node is in no cluster.',
  },
  'cluster_formation.classic_config.nodes': {
    type: 'list',
    default: [],
    doc: "RabbitMQ's way to write `cluster.nodes`, with one node on each line. A list of this node alone means a single node.",
  },
  'cluster_formation.peer_discovery_backend': {
    type: 'enum',
    default: 'classic_config',
    values: [
      'classic_config',
      'rabbit_peer_discovery_classic_config',
      'dns',
      'rabbit_peer_discovery_dns',
      'k8s',
      'kubernetes',
      'rabbit_peer_discovery_k8s',
    ],
    doc: 'How nodes find each other at their first start: by a list in the configuration, by DNS, or as the numbered pods of a StatefulSet in Kubernetes.',
  },
  'cluster_formation.dns.hostname': {
    type: 'string',
    default: '',
    doc: 'For discovery by DNS: a name that resolves to the IPv4 addresses of all nodes. Their host names come from reverse lookups.',
  },
  'cluster_formation.k8s.seed_node': {
    type: 'string',
    default: '',
    doc: 'For discovery in Kubernetes: a pod, as `rabbit@mq-0.mq`, of the StatefulSet that forms the cluster. Pods of other sets ask to join it. Empty: the set of this pod.',
  },
  'cluster_formation.k8s.ordinal_start': {
    type: 'integer',
    default: 0,
    min: 0,
    max: 1000000,
    doc: 'The number of the first pod of that StatefulSet.',
  },
  'cluster_formation.target_cluster_size_hint': {
    type: 'integer',
    default: 3,
    min: 1,
    max: 15,
    doc: 'For discovery by DNS or in Kubernetes: a new cluster is formed when exactly so many nodes are found, at least 3. In Kubernetes, 1 means a single node without a cluster.',
  },
  'cluster.node': {
    type: 'string',
    default: '',
    env: 'RABBITMQ_NODENAME',
    doc: 'Which of `cluster.nodes` this node is. Empty: the one with the host name or an address of this machine.',
  },
  'cluster.secret': {
    type: 'string',
    default: '',
    secret: true,
    env: 'RABBITMQ_ERLANG_COOKIE',
    doc: 'A random text of at least 16 characters, the same on all nodes. Whoever knows it has full access to the cluster.',
  },
  'cluster.port': {
    type: 'integer',
    default: 25672,
    min: 1,
    max: 65533,
    doc: 'Port for connections between nodes. nats-server takes the next two: the first on loopback only, the second for replication.',
  },
  'distribution.listener.interface': {
    type: 'string',
    default: '',
    doc: "The address on which a node of a cluster listens for the others. Empty: the address in the node's name, or all if that has a host name.",
  },
  'cluster.nats_server': {
    type: 'string',
    default: 'nats-server',
    doc: 'The program that replicates the data, version 2.15.1 or newer: a path, or a name in `PATH`.',
  },
  'cluster.leaders': {
    type: 'integer',
    default: 1,
    min: 1,
    max: 15,
    derived: 'the number of nodes at the first start',
    doc: 'Into how many groups the shards are divided. Each group has its own leader and replicas. Only a restore from a backup can change it.',
  },
  'cluster.replicas': {
    type: 'enum',
    values: ['3', '5'],
    default: '3',
    doc: 'On how many nodes each group is stored. A running cluster changes it when all its nodes have the same value set.',
  },
  'cluster.failure_timeout': {
    type: 'duration',
    default: 1500,
    min: 500,
    max: 60000,
    doc: 'A node that is silent for this long counts as down.',
  },
  'cluster.standby': {
    type: 'boolean',
    default: true,
    doc: 'A follower keeps a broker ready, so that it takes over sooner after a crash. That costs memory and disk space.',
  },
  'cluster.replicate_transient': {
    type: 'enum',
    values: ['non_durable', 'all', 'none'],
    default: 'all',
    doc: 'In which classic queues transient messages are replicated like persistent ones. Elsewhere they are faster, but are lost whenever the leader changes, also in a rolling restart. `non_durable` includes exclusive queues.',
  },
  'cluster.compression': {
    type: 'boolean',
    default: true,
    doc: 'Large commits are compressed with zstd before they are replicated, unless they hardly shrink. That saves network traffic and disk writes, and costs the leader processor time. It is done only while it is on for all nodes.',
  },
  'cluster.feed_max': {
    type: 'bytes',
    default: 1073741824,
    min: 1048576,
    max: 1099511627776,
    doc: 'How much of the replication log is kept for a node that is away, counted before compression. A node that has missed more gets a full copy from the leader, during which ten times as much is kept.',
  },
} as const

type NodeLists = {
  readonly [K in
    | 'cluster.nodes'
    | 'cluster_formation.classic_config.nodes'
    | 'cluster_formation.target_cluster_size_hint'
    | 'cluster_formation.peer_discovery_backend']: SettingValue<(typeof clusterSettings)[K]>
}

/** The nodes as they are written in the configuration. */
export function configuredNodes(config: NodeLists): readonly string[] {
  const listed = config['cluster.nodes'].split(/[\s,]+/).filter(Boolean)
  const classic = config['cluster_formation.classic_config.nodes']
  // Templates list the only node of a small installation too.
  return listed.length > 0 || classic.length === 1 ? listed : classic
}

export function usesDns(config: NodeLists): boolean {
  return config['cluster_formation.peer_discovery_backend'].endsWith('dns')
}

export function usesKubernetes(config: NodeLists): boolean {
  return /(k8s|kubernetes)$/.test(config['cluster_formation.peer_discovery_backend'])
}

export function isClustered(config: NodeLists): boolean {
  const hasPods = usesKubernetes(config) && config['cluster_formation.target_cluster_size_hint'] > 1
  return configuredNodes(config).length > 0 || usesDns(config) || hasPods
}

/** How many groups of shards there are. A single node has one, and a cluster node puts the number into its settings. */
export function shardGroups(config: NodeLists & { readonly 'cluster.leaders': number }): number {
  return isClustered(config) ? config['cluster.leaders'] : 1
}

/** The groups that a node may come to lead share its memory. A node of a large cluster holds only a few of them. */
export function memoryShares(config: NodeLists & { readonly 'cluster.leaders': number }): number {
  return Math.min(shardGroups(config), 5)
}
