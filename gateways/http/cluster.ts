// The nodes of a cluster, for the API and for metrics. The leader answers all requests, whichever node a
// client has connected to.

import type { IncomingMessage } from 'node:http'
import type { ClientOrigin, ClusterMember } from '../../shared/cluster.ts'
import { lowFollowers } from '../../shared/cluster.ts'
import type { HttpHost } from '../host/http-app.ts'
import { nodeName } from './node-name.ts'

/** The node that a request was sent to; undefined on a single node. */
export function askedMember(host: HttpHost, request: IncomingMessage): ClusterMember | undefined {
  const { clusterNode } = request.socket as Partial<ClientOrigin>
  return host.members.find(({ name }) => name === clusterNode)
}

/** All nodes with their roles. A single node is its own leader. */
export function rolesOf({ members }: HttpHost): readonly Pick<ClusterMember, 'name' | 'role'>[] {
  return members.length > 0 ? members : [{ name: nodeName, role: 'leader' }]
}

/** Where a quorum queue or a stream is. */
export function replicasOf(host: HttpHost): {
  leader: string
  members: string[]
  online: string[]
} {
  const nodes = rolesOf(host)
  const online = nodes.filter(({ role }) => role !== 'down').map(({ name }) => name)
  return { leader: nodeName, members: nodes.map(({ name }) => name), online }
}

/** The nodes that cause an alarm which is in effect. */
export function nodesWithAlarm({ members }: HttpHost, resource: string): string[] {
  const followers = resource === 'disk' ? lowFollowers(members) : []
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
    cluster_role: role,
    cluster_problem: problem,
    replication_lag: lag,
    cluster_resizing: member.isResizing,
    cluster_waiting_nodes: member.waiting,
    ...(process && {
      product_version: process.version,
      os_pid: String(process.pid),
      uptime: process.uptimeMs,
      mem_used: process.memoryUsed,
      disk_free_alarm: member.isDiskLow,
    }),
  }
}
