// The nodes of a cluster, for the API and for metrics. The leader of the registry answers all requests, whichever
// node a client has connected to.

import type { IncomingMessage } from 'node:http'
import type { ClientOrigin, ClusterMember, ProcessFacts, Resizing } from '../../shared/cluster.ts'
import { leaderMoves, lowFollowers, zoneOf } from '../../shared/cluster.ts'
import type { HttpHost } from '../host/http/http-app.ts'
import { nodeName } from './node-name.ts'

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

/** The fields that `/api/nodes` has for a node of a cluster. The leader's also tell of the whole. */
export function memberJson(
  member: ClusterMember,
  members: readonly ClusterMember[],
): Record<string, unknown> {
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
    cluster_replicas_in_sync: member.inSync,
    cluster_leaving: member.isLeaving,
    cluster_favoured: member.isFavoured,
    ...(member.waiting && {
      cluster_waiting_nodes: member.waiting,
      cluster_resizing: member.resizing !== undefined,
      cluster_move: member.resizing && moveJson(member.resizing),
      cluster_leaders_even: leaderMoves(members).length === 0,
    }),
    ...(process && {
      cluster_zone: zoneOf(process.tags),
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
      disk_total: process.diskTotal,
      disk_free_limit: process.diskLimit,
      disk_free_alarm: member.isDiskLow,
    }),
  }
}

function moveJson({ move, movesLeft, text: reason }: Resizing): Record<string, unknown> {
  const left =
    movesLeft > 0 ? `; ${movesLeft} ${movesLeft === 1 ? 'move is' : 'moves are'} left` : ''
  return {
    ...move,
    waits_for: reason,
    moves_left: movesLeft,
    text: `${moveText(move)} (${reason})${left}`,
  }
}

function moveText(move: Resizing['move']): string {
  if (move === undefined) return 'the next step is prepared'
  const { group, from, to } = move
  if (from === undefined) return `shard group ${group} is copied to ${to}`
  if (to === undefined) return `shard group ${group} is taken from ${from}`
  return `shard group ${group} moves from ${from} to ${to}`
}
