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
  readonly drained: boolean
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
  /** Only the leader has these: the nodes that wait to join, and whether a join or leave is under way. */
  readonly waiting?: readonly string[]
  readonly isResizing?: boolean
  /** Undefined for a node that is down. */
  readonly process: ProcessFacts | undefined
}

export interface ProcessFacts {
  readonly version: string
  readonly pid: number
  readonly uptimeMs: number
  readonly memoryUsed: number
  readonly memoryLimit: number
  readonly diskFree: number | undefined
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

/** JetStream keeps five replicas at most, and fewer than three survive no failure. */
export const clusterSize = { min: 3, max: 5 } as const

/**
 * The followers whose low disks block all publishers, so that they stay in sync. One that has fallen out
 * already, as it does when its disk is full, is no reason to stop the others.
 */
export function lowFollowers(members: readonly ClusterMember[]): string[] {
  const inSync = members.filter(({ role, problem }) => role === 'follower' && !problem)
  return inSync.filter(({ isDiskLow }) => isDiskLow).map(({ name }) => name)
}

/** The least `diskShortage` that a majority of the nodes does not exceed. The cluster needs no more nodes than those. */
export function shortageOfMajority(members: readonly ClusterMember[]): number {
  const heard = members.filter(({ role }) => role !== 'down')
  const shortages = heard.map(({ diskShortage = 0 }) => diskShortage).sort()
  return shortages.slice(0, (members.length >> 1) + 1).at(-1) ?? 0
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
  if (members.some(({ waiting }) => waiting?.includes(node))) return resizeRefusal(members)
  return `Node ${node} has not asked to join: start it with an empty data directory, the same cluster.secret, and cluster.nodes that name it and the members`
}

function leaveRefusal(
  { name, role, groups = [] }: ClusterMember,
  others: readonly ClusterMember[],
): string | undefined {
  if (others.length < 2) return 'One node alone is no cluster'
  // To remove a node that is down costs no replica.
  if (role === 'down') return firstProblem(others.filter((each) => each.role !== 'down'))
  if (others.length < clusterSize.min)
    return `A cluster needs ${clusterSize.min} nodes, so let another one join first`
  if (role === 'leader') return `Node ${name} is the leader, so drain it first`
  return groups.length > 0 ? `Node ${name} leads shards, so drain it first` : resizeRefusal(others)
}

function resizeRefusal(members: readonly ClusterMember[]): string | undefined {
  const isResizing = members.some((each) => each.isResizing)
  return (
    firstProblem(members) ?? (isResizing ? 'The last join or leave is not complete yet' : undefined)
  )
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

/** The moves after which `only` leads all groups. Without it, no node that is fit leads two more than another. */
export function leaderMoves(members: readonly ClusterMember[], only?: string): LeaderMove[] {
  if (only !== undefined) {
    const others = members.filter(({ name }) => name !== only)
    return others.flatMap(({ name, groups = [] }) =>
      groups.map((group) => ({ group, from: name, to: only })),
    )
  }
  const fit = members.filter(({ drained, problem }) => !drained && !problem)
  const loads = fit.map(({ name, groups = [] }) => ({ name, groups: [...groups] }))
  const moves: LeaderMove[] = []
  for (;;) {
    const [least, ...rest] = loads.sort((a, b) => a.groups.length - b.groups.length)
    const most = rest.at(-1)
    if (!least || !most || most.groups.length - least.groups.length < 2) return moves
    // The first group moves last, since it closes the connections of HTTP.
    const group = most.groups.pop() as number
    least.groups.unshift(group)
    moves.push({ group, from: most.name, to: least.name })
  }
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
