// Which nodes a cluster has, and which of them hold each group of shards. The list changes by one node or one replica
// at a time, so any majority of it overlaps with any majority of the list before. A version is committed to the feed
// of the registry before any node uses it.

import type { ReplicaMove } from '../../../shared/cluster.ts'

export interface NodeAddress {
  readonly name: string
  readonly host: string
  readonly port: number
}

export interface ListedNode extends NodeAddress {
  /** Its number in the feed (see member.ts). */
  readonly number: number
}

export interface MemberList {
  readonly version: number
  /** The first node of the first list, after which the cluster is named by default. */
  readonly founder: string
  readonly nodes: readonly ListedNode[]
  /** The names of the last nodes that have left. */
  readonly removed: readonly string[]
  /** By group, the names of the nodes that hold a replica of it. The first of them leads a new cluster. */
  readonly holders: readonly (readonly string[])[]
  /** How many holders each group is to have, as far as there are nodes. */
  readonly replicas: number
  /** Until it is complete, both of its nodes are holders. */
  readonly move?: ReplicaMove | undefined
  /** This node gives away its replicas, and is then removed. */
  readonly leaving?: string | undefined
}

/** Release 7c31f837 stores no placement, since each of its nodes holds everything. */
export type StoredList = MemberList | Omit<MemberList, 'holders' | 'replicas'>

const removedMax = 8

/** All founders get the same list, in whichever order they know each other. No group has holders yet. */
export function firstList(founders: readonly NodeAddress[], groups = 1, replicas = 3): MemberList {
  const sorted = founders.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  return {
    version: 0,
    founder: sorted[0]?.name ?? '',
    nodes: sorted.map((node, i) => ({ ...node, number: i + 1 })),
    removed: [],
    holders: Array.from({ length: groups }, () => []),
    replicas,
  }
}

export function fromStored(list: StoredList, groups: number): MemberList {
  if ('holders' in list) return list
  const holders = Array.from({ length: groups }, () => list.nodes.map(({ name }) => name))
  return { ...list, holders, replicas: list.nodes.length > 3 ? 5 : 3 }
}

export function changed(list: MemberList, changes: Partial<MemberList>): MemberList {
  return { ...list, ...changes, version: list.version + 1 }
}

export function withNode(list: MemberList, node: NodeAddress): MemberList {
  let number = 1
  while (list.nodes.some((each) => each.number === number)) number++
  return changed(list, {
    nodes: [...list.nodes, { ...node, number }],
    removed: list.removed.filter((name) => name !== node.name),
  })
}

export function withoutNode(list: MemberList, name: string): MemberList {
  const { move, leaving } = list
  return changed(list, {
    nodes: list.nodes.filter((node) => node.name !== name),
    removed: [...list.removed, name].slice(-removedMax),
    holders: list.holders.map((names) => names.filter((each) => each !== name)),
    move: move && holdersOf(list, move.group).includes(name) ? afterLoss(move, name) : move,
    leaving: leaving === name ? undefined : leaving,
  })
}

/** A group that loses a holder during a move needs both the old and the new one. */
function afterLoss({ group, to }: ReplicaMove, lost: string): ReplicaMove | undefined {
  return to === undefined || to === lost ? undefined : { group, to }
}

export function withMoveBegun(list: MemberList, move: ReplicaMove): MemberList {
  const { group, to } = move
  const holders = [...holdersOf(list, group), ...(to === undefined ? [] : [to])]
  return changed(list, { holders: list.holders.with(group, holders), move })
}

export function withMoveEnded(list: MemberList, { group }: ReplicaMove): MemberList {
  const holders = list.holders.with(group, lastingHolders(list, group))
  return changed(list, { holders, move: undefined })
}

export function holdersOf({ holders }: MemberList, group: number): readonly string[] {
  return holders[group] ?? []
}

/** Those that hold the group when the move is complete. */
export function lastingHolders(list: MemberList, group: number): string[] {
  const from = list.move?.group === group ? list.move.from : undefined
  return holdersOf(list, group).filter((name) => name !== from)
}

export function groupsOn({ holders }: MemberList, name: string): number[] {
  return holders.flatMap((names, group) => (names.includes(name) ? [group] : []))
}

/** Whether the replica of this node comes or goes, so that its nats-server may lack the feed. */
export function isMoving({ move }: MemberList, group: number, name: string): boolean {
  return move?.group === group && (move.to === name || move.from === name)
}

export function findNode({ nodes }: MemberList, name: string): ListedNode | undefined {
  return nodes.find((node) => node.name === name)
}

export function namedNodes({ nodes }: MemberList, names: readonly string[]): ListedNode[] {
  return nodes.filter(({ name }) => names.includes(name))
}

export function namesOf({ nodes }: MemberList): string {
  return nodes.map(({ name }) => name).join(', ')
}

/** Lines for the log. */
export function describeChange(before: MemberList, after: MemberList): string[] {
  const lines = after.holders.flatMap((names, group) =>
    names.join() === holdersOf(before, group).join()
      ? []
      : `shard group ${group} is now held by ${names.join(', ')}`,
  )
  if (namesOf(before) !== namesOf(after)) lines.unshift(`the members are now ${namesOf(after)}`)
  return lines
}
