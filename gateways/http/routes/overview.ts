// The node as a whole: what it is, what it holds, and how it does.

import { availableParallelism } from 'node:os'
import type { FastifyInstance } from 'fastify'
import type { Config } from '../../../shared/config/schema.ts'
import { budgetFor } from '../../../shared/system/descriptor-budget.ts'
import { warrenVersion } from '../../../shared/version.ts'
import { hasAccess, visibleVhost, visibleVhosts } from '../access.ts'
import type { Api } from '../api.ts'
import { paramsOf, queryOf } from '../api.ts'
import { notFound } from '../api-error.ts'
import { askedNode, listenersOf, memberJson, otherProcess, runningNodes } from '../cluster.ts'
import { clusterNameOf, clusterTagsOf } from '../cluster-name.ts'
import type { Json } from '../lists/list.ts'
import { objectFor } from '../lists/object.ts'
import {
  applications,
  authMechanisms,
  enabledPlugins,
  exchangeTypes,
  httpContexts,
} from '../node-abilities.ts'
import { memoryInBytes, memoryInPercent, memoryParts, readMemoryParts } from '../node-memory.ts'
import { nodeName } from '../node-name.ts'
import { readNodeStatus } from '../node-status.ts'
import { standbyJson } from '../standby.ts'
import { readSpans } from '../statistics/spans.ts'

export function addOverviewRoutes(server: FastifyInstance, api: Api): void {
  const management = { config: { access: 'management' } } as const
  const monitoring = { config: { access: 'monitoring' } } as const
  const config = api.host.settings as Config
  const version = config['product.version']

  server.get('/api/overview', management, (request, reply) => {
    const { host, statistics } = api
    const node = askedNode(request.raw)
    const { vhost } = queryOf(request)
    const vhosts =
      vhost === undefined
        ? visibleVhosts(api.topology, request.user)
        : [visibleVhost(api.topology, request.user, String(vhost))]
    // Others see what is in their vhosts.
    const monitors = hasAccess(request.user, 'monitoring')
    const seesAll = monitors && vhost === undefined
    const spans = readSpans(queryOf(request))
    const totals = seesAll ? statistics.ofNode(spans) : statistics.ofVhosts(vhosts, spans)
    const json = {
      management_version: version,
      rates_mode: 'basic',
      product_name: 'Warren',
      product_version: otherProcess(host, node)?.version ?? warrenVersion,
      rabbitmq_version: version,
      cluster_name: clusterNameOf(api),
      node_tags: Object.fromEntries(otherProcess(host, node)?.tags ?? config.node_tags),
      cluster_tags: clusterTagsOf(api),
      exchange_types: exchangeTypes,
      default_queue_type: config.default_queue_type,
      disable_stats: false,
      enable_queue_totals: false,
      require_definition_json_extension: false,
      is_op_policy_updating_enabled:
        !config['management.restrictions.operator_policy_changes.disabled'],
      message_stats: totals.messageStats,
      queue_totals: totals.lengths,
      ...(seesAll && { latency: statistics.latencies.ofNode() }),
      object_totals: {
        ...(seesAll ? statistics.clientCounts() : {}),
        consumers: totals.consumers,
        exchanges: count(vhosts.map(({ exchanges }) => exchanges)),
        queues: count(vhosts.map(({ queues }) => queues)),
      },
      node,
      ...(monitors && renderListeners(api, node)),
    }
    return reply.send(objectFor(request, json))
  })

  server.get('/api/nodes', monitoring, async (request, reply) =>
    reply.send((await renderNodes(api, config)).map((node) => objectFor(request, node))),
  )

  server.get('/api/nodes/:node', monitoring, async (request, reply) => {
    const node = (await renderNodes(api, config)).find(
      ({ name }) => name === paramsOf(request)['node'],
    )
    if (node === undefined) throw notFound()
    return reply.send(objectFor(request, node))
  })

  for (const [path, render] of [
    ['/api/nodes/:node/memory', memoryInBytes],
    ['/api/nodes/:node/memory/relative', memoryInPercent],
  ] as const) {
    server.get(path, monitoring, (request, reply) => {
      const { node } = paramsOf(request)
      if (node === nodeName) return reply.send({ memory: render(readMemoryParts(api.host)) })
      const other = otherProcess(api.host, node)
      if (other === undefined) throw notFound()
      return reply.send({ memory: render(memoryParts(other.memoryUsed, 0, 0)) })
    })
  }
}

/** The listeners of all nodes. Those of the node that was asked come first. */
function renderListeners({ host }: Api, asked: string): Json {
  const nodes = [...new Set([asked, ...runningNodes(host)])]
  return {
    listeners: nodes.flatMap((node) =>
      listenersOf(host, node).map(({ address, port, protocol }) => ({
        node,
        protocol,
        ip_address: address,
        port,
      })),
    ),
    contexts: nodes.flatMap((node) =>
      httpContexts(listenersOf(host, node)).map((context) => ({ ...context, node })),
    ),
  }
}

/** The leader comes first: it has the queues and connections, and so the figures that matter. */
async function renderNodes(api: Api, config: Config): Promise<Json[]> {
  const members = api.host.members.map((member) => ({
    ...memberJson(member, api.host.members),
    ...(member.role !== 'down' && renderAbilities(api, member.name)),
  }))
  const own = {
    ...(await renderNode(api, config)),
    ...members.find(({ name }) => name === nodeName),
  }
  return [own, ...members.filter(({ name }) => name !== nodeName)]
}

async function renderNode(api: Api, config: Config): Promise<Json> {
  const status = await readNodeStatus(api.host)
  return {
    name: nodeName,
    type: 'disc',
    running: true,
    being_drained: false,
    partitions: [],
    cluster_links: [],
    os_pid: String(process.pid),
    uptime: status.uptimeMs,
    processors: availableParallelism(),
    mem_used: status.memoryUsed,
    mem_limit: status.memoryLimit,
    mem_alarm: status.memoryAlarm,
    disk_free: status.diskFree,
    disk_total: status.diskTotal,
    disk_free_limit: status.diskLimit,
    disk_free_alarm: status.diskAlarm,
    fd_used: status.openFiles,
    fd_total: status.openFilesMax,
    // As in RabbitMQ, these are the connections of clients. Each needs a file descriptor.
    sockets_used: api.statistics.clientCounts().connections,
    sockets_total: status.openFilesMax && budgetFor(status.openFilesMax).clientsMax,
    db_dir: config.data_dir,
    log_files: api.host.node.logFiles ?? [],
    latency: api.statistics.latencies.ofNode(),
    ...(await standbyJson(api)),
    ...renderAbilities(api, nodeName),
  }
}

function renderAbilities({ host, settings }: Api, node: string): Json {
  const listening = listenersOf(host, node)
  return {
    rabbitmq_version: settings['product.version'],
    product_version: otherProcess(host, node)?.version ?? warrenVersion,
    rates_mode: 'basic',
    applications,
    auth_mechanisms: authMechanisms(settings),
    contexts: httpContexts(listening),
    enabled_plugins: enabledPlugins(listening, settings),
    exchange_types: exchangeTypes,
  }
}

function count(maps: readonly ReadonlyMap<string, unknown>[]): number {
  return maps.reduce((sum, { size }) => sum + size, 0)
}
