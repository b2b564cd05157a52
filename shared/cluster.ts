// What the main thread of a cluster node and the gateways tell each other (see docs/internals/cluster.md).

import type { CertificateFile } from './certificates.ts'
import type { ListeningAddress } from './listening-address.ts'
import type { ListExpiry } from './revocation-lists.ts'

/** One node, as the leader of the registry sees it. */
export interface ClusterMember {
  readonly name: string
  readonly role: 'leader' | 'follower' | 'down'
  /** The groups of shards that it leads. The role is that in the first one. */
  readonly groups?: readonly number[]
  /** The groups of which it holds a replica. */
  readonly replicas: readonly number[]
  /** Those of them in which it counts for the majority. */
  readonly inSync?: readonly number[]
  /** How many holders each group is to have, as far as there are nodes. It is the same for all members. */
  readonly wantedHolders?: number
  readonly drained: boolean
  /** It gives away its replicas, and is then removed. */
  readonly isLeaving?: boolean
  /** An operator has moved all leaders to it, so they are not spread again. */
  readonly isFavoured?: boolean
  /** Its listeners take clients. */
  readonly inService: boolean
  /** It has less free space than its `disk_free_limit`. */
  readonly isDiskLow: boolean
  /** A `DiskShortage` (see core/node/supervisor/disk-watch.ts). */
  readonly diskShortage?: number
  /** A leader on it has a memory alarm. */
  readonly isMemoryHigh?: boolean
  /** Why the node could not take over now. */
  readonly problem: string | undefined
  /** How many blocks of the replication log the node is behind; undefined if that is not known. */
  readonly lag: number | undefined
  /** Only the leader has these: the nodes that wait to join, and how the moves of replicas stand. */
  readonly waiting?: readonly string[]
  readonly resizing?: Resizing | undefined
  /** Undefined for a node that is down. */
  readonly process: ProcessFacts | undefined
}

/** A group gets a holder, loses one, or both. */
export interface ReplicaMove {
  readonly group: number
  readonly from?: string | undefined
  readonly to?: string | undefined
}

export interface Resizing {
  /** Undefined between two moves. */
  readonly move: ReplicaMove | undefined
  /** What it waits for. */
  readonly text: string
  /** That includes the one under way. */
  readonly movesLeft: number
}

export interface ProcessFacts {
  readonly version: string
  readonly pid: number
  readonly uptimeMs: number
  readonly memoryUsed: number
  readonly memoryLimit: number
  readonly diskFree: number | undefined
  readonly diskTotal?: number | undefined
  readonly diskLimit: number
  readonly processors: number
  readonly dataDir: string
  readonly logFiles: readonly string[]
  readonly tags: readonly (readonly [name: string, text: string])[]
  readonly listeners: readonly ListeningAddress[]
  readonly certificates: readonly CertificateFile[] | undefined
  readonly expiringLists: readonly ListExpiry[]
  /** Why its TLS files are unusable. */
  readonly tlsProblem: string | undefined
  readonly settings: SettingDigests
  /** What lets the command line in on the machine of that node (see gateways/http/local-token.ts). */
  readonly localToken: { readonly file: string; readonly token: string }
}

/** A digest of each setting that should be the same on all nodes, unless it has its default. */
export type SettingDigests = Readonly<Record<string, string>>

/** The keys in which two nodes differ; none if one of them is down. */
export function differingSettings(one?: SettingDigests, other?: SettingDigests): string[] {
  if (one === undefined || other === undefined) return []
  return Object.keys({ ...one, ...other })
    .filter((key) => one[key] !== other[key])
    .sort()
}

/** Fewer than three nodes survive no failure, and each node talks to each other one. */
export const clusterSize = { min: 3, max: 15 } as const

/** How many of these nodes are more than half. */
export function majorityOf(nodes: readonly unknown[]): number {
  return (nodes.length >> 1) + 1
}

export function zoneOf(tags: ProcessFacts['tags'] = []): string | undefined {
  return tags.find(([name]) => name === 'zone')?.[1] || undefined
}

export function holdersAmong(members: readonly ClusterMember[], group: number): ClusterMember[] {
  return members.filter(({ replicas }) => replicas.includes(group))
}

/**
 * The followers whose low disks block all publishers, so that they stay in sync. One that has fallen out
 * already, as it does when its disk is full, is no reason to stop the others.
 */
export function lowFollowers(members: readonly ClusterMember[]): string[] {
  const inSync = members.filter(({ role, problem }) => role === 'follower' && !problem)
  return inSync.filter(({ isDiskLow }) => isDiskLow).map(({ name }) => name)
}

/** The least `diskShortage` that a majority of the holders does not exceed. Their group needs no more nodes than those. */
export function shortageOfMajority(members: readonly ClusterMember[]): number {
  const heard = members.filter(({ role }) => role !== 'down')
  const shortages = heard.map(({ diskShortage = 0 }) => diskShortage).sort()
  return shortages.slice(0, majorityOf(members)).at(-1) ?? 0
}

/** What an operator can make a node do. `spread` is about all nodes, and evens out how many groups they lead. */
export type NodeAction = 'drain' | 'revive' | 'lead' | 'spread' | 'join' | 'leave'

/** Why the action is not safe or not possible now; undefined if it is. */
export function actionRefusal(
  members: readonly ClusterMember[],
  action: NodeAction,
  node: string,
): string | undefined {
  const member = members.find(({ name }) => name === node)
  if (action === 'spread') return undefined
  if (action === 'join')
    return member ? `Node ${node} is a member already` : joinRefusal(members, node)
  if (member === undefined) return `The cluster has no node ${node}`
  const others = members.filter((each) => each !== member)
  if (action === 'leave') return leaveRefusal(member, others)
  if (member.role === 'down') return `Node ${node} is down`
  if (action === 'lead') return member.drained ? `Node ${node} is drained` : firstProblem([member])
  return action === 'drain' ? drainRefusal(others) : undefined
}

function drainRefusal(others: readonly ClusterMember[]): string | undefined {
  if (others.some(({ drained, problem }) => !drained && !problem)) return undefined
  const reasons = others.map(({ name, drained, problem }) =>
    drained ? `${name} is drained` : `${name} is not in sync (${problem})`,
  )
  return `No other node could serve the clients: ${reasons.join(', and ')}`
}

function joinRefusal(members: readonly ClusterMember[], node: string): string | undefined {
  if (members.length >= clusterSize.max) return `A cluster has at most ${clusterSize.max} nodes`
  if (members.some(({ waiting }) => waiting?.includes(node))) return firstProblem(members)
  return `Node ${node} has not asked to join: start it with an empty data directory, the same cluster.secret, and cluster.nodes that name it and the members`
}

function leaveRefusal(member: ClusterMember, others: readonly ClusterMember[]): string | undefined {
  if (others.length < 2) return 'One node alone is no cluster'
  if (member.role === 'down') {
    // It may be the only node that has the last confirmed messages of such a group.
    const stopped = member.replicas.find(
      (each) => !others.some(({ groups }) => groups?.includes(each)),
    )
    if (stopped !== undefined)
      return `Shard group ${stopped} has no leader, so it needs this node or another of its holders back`
    // Its feed may still be on two servers, and would be left on one.
    const { move } = others.find(({ resizing }) => resizing)?.resizing ?? {}
    if (move !== undefined && move.from === undefined && member.replicas.includes(move.group))
      return `Shard group ${move.group} is still making up for the last holder that it has lost`
    return firstProblem(others.filter(({ role }) => role !== 'down'))
  }
  if (others.length < clusterSize.min)
    return `A cluster needs ${clusterSize.min} nodes, so let another one join first`
  const leaving = others.find(({ isLeaving }) => isLeaving)
  return leaving ? `The leave of node ${leaving.name} is not complete yet` : firstProblem(others)
}

function firstProblem(members: readonly ClusterMember[]): string | undefined {
  const member = members.find(({ problem }) => problem)
  return member && `Node ${member.name} is not in sync: ${member.problem}`
}

export interface LeaderMove {
  readonly group: number
  readonly from: string
  readonly to: string
}

/** The moves after which `only` leads all groups that it holds. */
export function movesTo(members: readonly ClusterMember[], only: string): LeaderMove[] {
  const held = members.find(({ name }) => name === only)?.replicas ?? []
  return members
    .filter(({ name }) => name !== only)
    .flatMap(({ name, groups = [] }) => groups.map((group) => ({ group, from: name, to: only })))
    .filter(({ group }) => held.includes(group))
}

/**
 * The next moves towards even leaders, in their order; none if they are as even as the replicas allow. A group can go
 * only to its holders, so one of those may have to pass on a group of its own first.
 */
export function leaderMoves(members: readonly ClusterMember[]): LeaderMove[] {
  const fit = members.filter(({ drained, problem }) => !drained && !problem)
  const leads = ({ groups = [] }: ClusterMember): number => groups.length
  for (const most of fit.toSorted((a, b) => leads(b) - leads(a))) {
    // A Map is iterated in the order of insertion, so this is a search by breadth.
    const paths = new Map<ClusterMember, LeaderMove[]>([[most, []]])
    for (const [node, moves] of paths) {
      if (leads(most) - leads(node) >= 2) return moves
      // The first group moves last, since it closes the connections of HTTP.
      for (const group of node.groups?.toReversed() ?? []) {
        for (const next of holdersAmong(fit, group).sort((a, b) => leads(a) - leads(b)))
          if (!paths.has(next))
            paths.set(next, [{ group, from: node.name, to: next.name }, ...moves])
      }
    }
  }
  return []
}

/** Gateway -> main thread. */
export type ClusterReport =
  | { readonly about: 'collectGarbage' }
  | { readonly about: 'hung'; readonly thread: string }
  /** The registry's shard has the clients of the last leader back. */
  | { readonly about: 'clientsRestored' }
  /** The listeners of all nodes are to read their certificates again. */
  | { readonly about: 'reloadTls' }
  /** Connections for `protocol` are to be forwarded to this port on loopback. */
  | ({ readonly about: 'listener'; readonly protocol: string } & ForwardTarget)
  | { readonly about: 'action'; readonly action: NodeAction; readonly node: string }

/** A port on loopback where a gateway takes forwarded connections, and the key that they begin with. */
export interface ForwardTarget {
  readonly port: number
  readonly key: string
}

/** Where a forwarded connection comes from. The fields of a socket have the same names. */
export interface ClientOrigin {
  readonly remoteAddress: string
  readonly remotePort: number
  readonly localAddress: string
  readonly localPort: number
  /** The node that has accepted the connection. */
  readonly clusterNode: string
}

/** The key is followed by the JSON of the origin, padded with spaces to this size. */
export const originBytes = 640

/** The gateway's answer to the origin. All that follows it is for the client. */
export const originReceipt = '+'

/** A connection on loopback is closed if it has not sent its key or token after so many milliseconds. */
export const loopbackKeyMs = 10_000
