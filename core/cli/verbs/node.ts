// The status of the node and its cluster, in the format of RabbitMQ's tools.

import type { Item } from '../client/api.ts'
import { path } from '../client/api.ts'
import type { Report } from '../output/result.ts'
import type { Verb } from '../verb.ts'
import { fieldOf, listVerb, sameNames } from './listing.ts'
import {
  alarmLine,
  alarmsOf,
  listenerLine,
  listenersOf,
  numberAt,
  ownListeners,
  ownNode,
  sections,
  sizeText,
} from './overview.ts'

/** The `status` of RabbitMQ's tools. `warren status` is much shorter. */
export const longStatus: Verb = {
  name: 'status',
  about: 'show all that there is to know of the node',
  banner: ({ node }) => `Status of node ${node} ...`,
  run: async ({ api }) => {
    const { overview, node, nodes } = await ownNode(api)
    const vhosts = await api.list('/vhosts?columns=name')
    return statusReport(overview, node, nodes, vhosts.length)
  },
}

function statusOf(overview: Item, node: Item, nodes: readonly Item[], vhosts: number) {
  return {
    rabbitmq_version: overview['rabbitmq_version'],
    product_name: overview['product_name'],
    product_version: overview['product_version'],
    erlang_version: overview['erlang_version'],
    pid: Number(node['os_pid']),
    uptime: Math.floor(numberAt(node, 'uptime') / 1000),
    alarms: alarmsOf(nodes),
    listeners: ownListeners(overview),
    memory: { total: { rss: node['mem_used'] } },
    vm_memory_high_watermark_limit: node['mem_limit'],
    disk_free: node['disk_free'],
    disk_free_limit: node['disk_free_limit'],
    file_descriptors: { total_used: node['fd_used'], total_limit: node['fd_total'] },
    data_directory: node['db_dir'],
    config_files: texts(node['config_files']),
    log_files: texts(node['log_files']),
    tags: overview['node_tags'] ?? {},
    active_plugins: texts(node['enabled_plugins']),
    is_under_maintenance: node['being_drained'] ?? false,
    totals: {
      connection_count: fieldOf(overview, 'object_totals.connections'),
      queue_count: fieldOf(overview, 'object_totals.queues'),
      virtual_host_count: vhosts,
    },
  }
}

function statusReport(overview: Item, node: Item, nodes: readonly Item[], vhosts: number): Report {
  const value = statusOf(overview, node, nodes, vhosts)
  const text = sections([
    [
      'Runtime',
      [
        `OS PID: ${value.pid}`,
        `Uptime (seconds): ${value.uptime}`,
        `Is under maintenance?: ${value.is_under_maintenance}`,
        `Product name: ${value.product_name}`,
        `Product version: ${value.product_version}`,
        `RabbitMQ version: ${value.rabbitmq_version}`,
        `Node name: ${overview['node']}`,
      ],
    ],
    ['Plugins', value.active_plugins.map((name) => ` * ${name}`)],
    ['Data directory', [`Node data directory: ${value.data_directory ?? 'unknown'}`]],
    ['Config files', value.config_files.map((file) => ` * ${file}`)],
    ['Log file(s)', value.log_files.map((file) => ` * ${file}`)],
    ['Alarms', value.alarms.map(alarmLine)],
    ['Tags', Object.entries(value.tags).map(([key, tag]) => `${key}: ${tag}`)],
    [
      'Memory',
      [
        `Total memory used: ${sizeText(numberAt(node, 'mem_used'))}`,
        `Memory high watermark: ${sizeText(numberAt(node, 'mem_limit'))}`,
      ],
    ],
    [
      'File Descriptors',
      [`Total: ${node['fd_used'] ?? 'unknown'}, limit: ${node['fd_total'] ?? 'unknown'}`],
    ],
    [
      'Free Disk Space',
      [
        `Low free disk space watermark: ${sizeText(numberAt(node, 'disk_free_limit'))}`,
        `Free disk space: ${sizeText(numberAt(node, 'disk_free'))}`,
      ],
    ],
    [
      'Totals',
      [
        `Connection count: ${value.totals.connection_count}`,
        `Queue count: ${value.totals.queue_count}`,
        `Virtual host count: ${vhosts}`,
      ],
    ],
    ['Listeners', value.listeners.map(listenerLine)],
  ])
  return { text, value }
}

function texts(value: unknown): string[] {
  return Array.isArray(value) ? value.map(String) : []
}

export const clusterVerbs: readonly Verb[] = [
  {
    name: 'cluster_status',
    about: 'show the nodes of the cluster',
    banner: ({ node }) => `Cluster status of node ${node} ...`,
    run: async ({ api }) => {
      const { overview, nodes } = await ownNode(api)
      const flags = await api.list('/feature-flags')
      return clusterReport(overview, nodes, flags)
    },
  },
  {
    name: 'set_cluster_name',
    about: 'give the cluster another name',
    arguments: [{ name: 'name' }],
    banner: (_, name) => `Setting cluster name to ${name} ...`,
    run: async ({ api }, name) => {
      await api.put('/cluster-name', { name })
      return undefined
    },
  },
  listVerb({
    name: 'list_feature_flags',
    about: 'list feature flags',
    banner: () => 'Listing feature flags ...',
    path: () => '/feature-flags',
    columns: sameNames('name', 'state', 'stability', 'provided_by', 'desc', 'doc_url'),
    usual: ['name', 'state'],
  }),
  {
    name: 'enable_feature_flag',
    about: 'turn a feature flag on, or all of them',
    arguments: [{ name: 'flag', about: 'all for every one that is stable' }],
    options: {
      'opt-in': { short: 'o', about: '', ignored: true },
      experimental: { short: 'e', about: '', ignored: true },
    },
    banner: (_, flag) =>
      flag === 'all' ? 'Enabling all feature flags ...' : `Enabling feature flag "${flag}" ...`,
    run: async ({ api }, flag = '') => {
      const all = flag === 'all' ? await api.list('/feature-flags') : [{ name: flag }]
      const off = all.filter(
        (item: Item) => item['state'] !== 'enabled' && item['stability'] !== 'experimental',
      )
      for (const { name } of off) await api.put(path`/feature-flags/${String(name)}/enable`)
      return undefined
    },
  },
  listVerb({
    name: 'list_deprecated_features',
    about: 'list features that will go',
    options: { used: { about: 'only those that are in use' } },
    banner: () => 'Listing deprecated features ...',
    path: (call) => `/deprecated-features${call.has('used') ? '/used' : ''}`,
    columns: {
      name: 'name',
      deprecation_phase: 'deprecation_phase',
      ...sameNames('state', 'provided_by', 'desc', 'doc_url'),
    },
    usual: ['name', 'deprecation_phase', 'state'],
  }),
]

function maintenanceOf({ running, being_drained: isDrained }: Item): string {
  if (running !== true) return 'unknown'
  return isDrained === true ? 'under maintenance' : 'not under maintenance'
}

function versionOf({ product_name, product_version, rabbitmq_version }: Item): Item {
  return { rabbitmq_name: product_name, rabbitmq_version, product_version }
}

function versionText({ rabbitmq_name: name, product_version, rabbitmq_version }: Item): string {
  const own = `${name} ${product_version}`
  return name === 'RabbitMQ' ? own : `${own}, announced as RabbitMQ ${rabbitmq_version}`
}

function clusterReport(overview: Item, nodes: readonly Item[], flags: readonly Item[]): Report {
  const listeners = listenersOf(overview)
  const names = nodes.map(({ name }) => String(name))
  const running = nodes.filter((node) => node['running'] === true).map(({ name }) => String(name))
  const versions = nodes
    .filter((node) => node['running'] === true)
    .map((node) => [String(node['name']), versionOf({ ...overview, ...node })] as const)
  const cores = nodes.flatMap(({ name, processors }) =>
    typeof processors === 'number' && running.includes(String(name))
      ? [[String(name), processors] as const]
      : [],
  )
  const totalCores = cores.reduce((sum, [, count]) => sum + count, 0)
  const value = {
    cluster_name: overview['cluster_name'],
    cluster_tags: overview['cluster_tags'] ?? {},
    cpu_cores: Object.fromEntries(cores),
    disk_nodes: names,
    ram_nodes: [],
    running_nodes: running,
    maintenance_status: Object.fromEntries(
      nodes.map((node) => [String(node['name']), maintenanceOf(node)]),
    ),
    versions: Object.fromEntries(versions),
    alarms: alarmsOf(nodes),
    partitions: Object.fromEntries(
      nodes
        .map((node) => [String(node['name']), texts(node['partitions'])] as const)
        .filter(([, partitions]) => partitions.length > 0),
    ),
    listeners: Object.fromEntries(
      names.map((name) => [name, listeners.filter(({ node }) => node === name)]),
    ),
    feature_flags: flags.map(({ name, state }) => ({ name, state })),
  }
  const text = sections([
    [
      'Basics',
      [
        `Cluster name: ${value.cluster_name}`,
        `Total CPU cores available cluster-wide: ${totalCores}`,
      ],
    ],
    ['Cluster Tags', Object.entries(value.cluster_tags).map(([key, tag]) => `${key}: ${tag}`)],
    ['Disk Nodes', names],
    ['Running Nodes', running],
    ['Versions', versions.map(([name, version]) => `${name}: ${versionText(version)}`)],
    ['CPU Cores', cores.map(([name, count]) => `Node: ${name}, available CPU cores: ${count}`)],
    [
      'Maintenance status',
      nodes.map((node) => `Node: ${node['name']}, status: ${maintenanceOf(node)}`),
    ],
    ['Alarms', value.alarms.map(alarmLine)],
    [
      'Network Partitions',
      Object.entries(value.partitions).map(
        ([node, others]) => `Node ${node}: ${others.join(', ')}`,
      ),
    ],
    [
      'Listeners',
      listeners.map(
        (listener) =>
          `Node: ${listener.node}, ${listenerLine(listener).replace('Interface', 'interface')}`,
      ),
    ],
    ['Feature flags', flags.map(({ name, state }) => `Flag: ${name}, state: ${state}`)],
  ])
  return { text, value }
}
