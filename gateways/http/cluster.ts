// The nodes of a cluster, for the API and for metrics. The leader of the registry answers all requests, whichever
// node a client has connected to.

import type { IncomingMessage } from 'node:http'
import type { ClientOrigin, ClusterMember, ProcessFacts } from '../../shared/cluster.ts'
import { lowFollowers } from '../../shared/cluster.ts'
import { shardGroups } from '../../shared/config/cluster-settings.ts'
import type { Config } from '../../shared/config/schema.ts'
import { groupOfShard, registryGroup } from '../../shared/placement.ts'
import type { HttpHost } from '../host/http/http-app.ts'
import { nodeName } from './node-name.ts'

interface OnShard {
  readonly shard: number
}

/** The node that a request was sent to; undefined on a single node. */
export function askedMember(host: HttpHost, request: IncomingMessage): ClusterMember | undefined {
  return memberNamed(host, clusterNodeOf(request))
}

/** The name of the node that a request was sent to. One that joins or leaves may not be among the members. */
export function askedNode(request: IncomingMessage): string {
  return clusterNodeOf(request) ?? nodeName
}

/** Undefined on a single node. */
export function clusterNodeOf({ socket }: IncomingMessage): string | undefined {
  return (socket as Partial<ClientOrigin>).clusterNode
}

export function memberNamed(host: HttpHost, node: string | undefined): ClusterMember | undefined {
  return host.members.find(({ name }) => name === node)
}

export function isNode(host: HttpHost, node: string | undefined): boolean {
  return node === nodeName || memberNamed(host, node) !== undefined
}

/** This node comes first. */
export function runningNodes({ members }: HttpHost): string[] {
  const others = members.filter(({ name, role }) => name !== nodeName && role !== 'down')
  return [nodeName, ...others.map(({ name }) => name)]
}

/** What another node has told of itself. It is undefined for this node, whose facts can be read afresh. */
export function otherProcess(host: HttpHost, node: string | undefined): ProcessFacts | undefined {
  return node === nodeName ? undefined : memberNamed(host, node)?.process
}

/** A node that has not told its listeners is taken to have the same as this one. */
export function listenersOf(host: HttpHost, node: string): HttpHost['listening'] {
  return otherProcess(host, node)?.listeners ?? host.listening
}

/** The node that leads a queue's shard; undefined during a takeover. A single node is its own leader. */
export function leaderOf({ members, settings }: HttpHost, { shard }: OnShard): string | undefined {
  const group = groupOfShard(shard, shardGroups(settings as Config))
  return group === registryGroup
    ? nodeName
    : members.find(({ groups }) => groups?.includes(group))?.name
}

/** All nodes with their roles for a queue. */
export function rolesOf(host: HttpHost, queue: OnShard): Pick<ClusterMember, 'name' | 'role'>[] {
  const leader = leaderOf(host, queue)
  const nodes = host.members.length > 0 ? host.members : [{ name: nodeName, role: 'leader' }]
  return nodes.map(({ name, role }) => ({
    name,
    role: role === 'down' ? role : name === leader ? 'leader' : 'follower',
  }))
}

/** Where a quorum queue or a stream is. */
export function replicasOf(
  host: HttpHost,
  queue: OnShard,
): { leader: string | null; members: string[]; online: string[] } {
  const nodes = rolesOf(host, queue)
  const online = nodes.filter(({ role }) => role !== 'down').map(({ name }) => name)
  return { leader: leaderOf(host, queue) ?? null, members: nodes.map(({ name }) => name), online }
}

/** The nodes that cause an alarm which is in effect. */
export function nodesWithAlarm({ members }: HttpHost, resource: string): string[] {
  if (resource !== 'disk') {
    const high = members.filter(({ isMemoryHigh }) => isMemoryHigh).map(({ name }) => name)
    return high.length > 0 ? high : [nodeName]
  }
  const followers = lowFollowers(members)
  const isOwn = members.some(({ name, isDiskLow }) => name === nodeName && isDiskLow)
  return isOwn || followers.length === 0 ? [nodeName, ...followers] : followers
}

/** Whether fewer than a majority of the nodes would be up to date without `member`. */
export function isQuorumCritical({ members }: HttpHost, member: ClusterMember): boolean {
  const others = members.filter((each) => each !== member && each.problem === undefined)
  return others.length <= members.length / 2
}

/** The fields that `/api/nodes` has for every node of a cluster. */
export function memberJson(member: ClusterMember): Record<string, unknown> {
  const { name, role, drained, problem, lag, process } = member
  return {
    name,
    type: 'disc',
    running: role !== 'down',
    being_drained: drained,
    partitions: [],
    cluster_in_service: member.inService,
    cluster_role: role,
    cluster_groups: member.groups,
    cluster_problem: problem,
    replication_lag: lag,
    cluster_replicas: member.replicas,
    cluster_leaving: member.isLeaving,
    cluster_resizing: member.waiting && member.resizing !== undefined,
    cluster_waiting_nodes: member.waiting,
    ...(process && {
      product_version: process.version,
      os_pid: String(process.pid),
      uptime: process.uptimeMs,
      processors: process.processors,
      db_dir: process.dataDir,
      log_files: process.logFiles,
      mem_used: process.memoryUsed,
      mem_limit: process.memoryLimit,
      mem_alarm: member.isMemoryHigh,
      disk_free: process.diskFree,
      disk_free_limit: process.diskLimit,
      disk_free_alarm: member.isDiskLow,
    }),
  }
}
