// The groups of shards of a cluster: who holds and leads each, and so where a queue is.

import type { ClusterMember, Resizing } from '../../shared/cluster.ts'
import { holdersAmong, majorityOf } from '../../shared/cluster.ts'
import { shardGroups } from '../../shared/config/cluster-settings.ts'
import type { Config } from '../../shared/config/schema.ts'
import { groupOfShard, registryGroup } from '../../shared/placement.ts'
import type { HttpHost } from '../host/http/http-app.ts'
import { nodeName } from './node-name.ts'

interface OnShard {
  readonly shard: number
}

export interface GroupState {
  readonly group: number
  /** During a move, both of its nodes are among them. */
  readonly holders: readonly ClusterMember[]
  readonly inSync: readonly ClusterMember[]
  readonly hasLeader: boolean
}

export interface Holder extends Pick<ClusterMember, 'name' | 'role'> {
  readonly isInSync: boolean
  /** It is only getting its replica. */
  readonly isNew: boolean
}

/** A single node has none. */
export function groupsOf(members: readonly ClusterMember[]): GroupState[] {
  const length = Math.max(-1, ...members.flatMap(({ replicas }) => replicas)) + 1
  return Array.from({ length }, (_, group) => {
    const holders = holdersAmong(members, group)
    return {
      group,
      holders,
      inSync: holders.filter(({ inSync }) => inSync?.includes(group)),
      hasLeader: holders.some(({ groups }) => groups?.includes(group)),
    }
  })
}

/** How many holders each group has when no replica moves any more. */
export function wantedHolders(members: readonly ClusterMember[]): number {
  const staying = members.filter(({ isLeaving }) => !isLeaving)
  return Math.min(members[0]?.wantedHolders ?? 1, staying.length)
}

export function shortGroups(members: readonly ClusterMember[]): GroupState[] {
  const wanted = wantedHolders(members)
  return groupsOf(members).filter(({ inSync }) => inSync.length < wanted)
}

export function resizingOf(members: readonly ClusterMember[]): Resizing | undefined {
  return members.find(({ resizing }) => resizing !== undefined)?.resizing
}

/** The groups of `member` in which no majority of the holders would be in sync without it. */
export function criticalGroups(members: readonly ClusterMember[], member: ClusterMember): number[] {
  return groupsOf(members)
    .filter(({ holders }) => holders.includes(member))
    .filter(({ holders, inSync }) => lacksMajority(inSync, member, holders))
    .map(({ group }) => group)
}

/** Whether no majority of all nodes would work without `member`. The trouble of one group is not that of its nodes. */
export function isCriticalNode(members: readonly ClusterMember[], member: ClusterMember): boolean {
  const working = members.filter(({ problem, inSync = [] }) => !problem || inSync.length > 0)
  return lacksMajority(working, member, members)
}

function lacksMajority(
  working: readonly ClusterMember[],
  stopped: ClusterMember,
  all: readonly ClusterMember[],
): boolean {
  return working.filter((each) => each !== stopped).length < majorityOf(all)
}

/** `shard group 1`, `shard groups 1, 2`. */
export function groupNames(groups: readonly number[]): string {
  return `shard group${groups.length === 1 ? '' : 's'} ${groups.join(', ')}`
}

export function groupOf({ settings }: HttpHost, { shard }: OnShard): number {
  return groupOfShard(shard, shardGroups(settings as Config))
}

/** The node that leads a queue's shard; undefined during a takeover. A single node is its own leader. */
export function leaderOf(host: HttpHost, queue: OnShard): string | undefined {
  return leaderOfGroup(host, groupOf(host, queue))
}

function leaderOfGroup({ members }: HttpHost, group: number): string | undefined {
  return group === registryGroup
    ? nodeName
    : members.find(({ groups }) => groups?.includes(group))?.name
}

/** The nodes that have a replica of a queue, with their roles for it. */
export function holdersOf(host: HttpHost, queue: OnShard): Holder[] {
  const { members } = host
  if (members.length === 0)
    return [{ name: nodeName, role: 'leader', isInSync: true, isNew: false }]
  const group = groupOf(host, queue)
  const leader = leaderOfGroup(host, group)
  const move = resizingOf(members)?.move
  return holdersAmong(members, group).map(({ name, role, inSync = [] }) => ({
    name,
    role: role === 'down' ? role : name === leader ? 'leader' : 'follower',
    isInSync: inSync.includes(group),
    isNew: move?.group === group && move.to === name,
  }))
}

/** Whether a queue's group has no leader, and too few holders to get one. */
export function isDown(host: HttpHost, queue: OnShard): boolean {
  if (leaderOf(host, queue) !== undefined) return false
  const holders = holdersAmong(host.members, groupOf(host, queue))
  const up = holders.filter(({ role }) => role !== 'down')
  return holders.length > 0 && up.length < majorityOf(holders)
}

/** The fields of a queue that say where it is. RabbitMQ's classic queues have no members. */
export function placeOf(
  host: HttpHost,
  queue: OnShard & { readonly type: string },
): Record<string, unknown> {
  const holders = holdersOf(host, queue)
  const leader = holders.find(({ role }) => role === 'leader')?.name
  return {
    node: leader ?? holders[0]?.name,
    shard_group: host.members.length > 0 ? groupOf(host, queue) : undefined,
    ...(queue.type !== 'classic' && {
      leader: leader ?? null,
      members: holders.map(({ name }) => name),
      online: holders.filter(({ role }) => role !== 'down').map(({ name }) => name),
    }),
  }
}
