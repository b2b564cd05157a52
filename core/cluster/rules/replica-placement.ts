// Where the replicas of the groups belong: each group in as many zones as possible, and then equally many on each node.

import type { ReplicaMove } from '../../../shared/cluster.ts'
import { clusterSize } from '../../../shared/cluster.ts'
import type { MemberList } from './member-list.ts'
import { groupsOn, holdersOf, withMoveBegun, withMoveEnded } from './member-list.ts'

/** A node that can take replicas. */
export interface Site {
  readonly name: string
  /** A node without one counts as a zone of its own. */
  readonly zone: string | undefined
}

export interface Founder extends Site {
  /** The groups of which it has data, as after a restore. */
  readonly stored: readonly number[]
}

/** More than any difference in the numbers of replicas. */
const sharedZoneCost = 1000

/** Gives the groups of a new cluster their holders. One of them has the data, or the group would begin empty. */
export function placeFirst(list: MemberList, founders: readonly Founder[]): MemberList {
  const sites = founders.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const firsts = list.holders.map((_, group) => {
    const withData = sites.filter(({ stored }) => stored.includes(group))
    const choice = withData.length > 0 ? withData : sites
    return [(choice[group % choice.length] as Site).name]
  })
  const mayGo = (group: number, name: string): boolean => firsts[group]?.[0] !== name
  let placed: MemberList = { ...list, holders: firsts }
  for (;;) {
    const move = neededMove(placed, sites) ?? betterMove(placed, sites, mayGo)
    if (move === undefined) return { ...list, holders: placed.holders }
    placed = afterMove(placed, move)
  }
}

/**
 * The moves that lead to the right placement, in their order. `sites` are the nodes that are up and in sync, and only
 * the `served` groups can change. While a node is missing, only groups that lack a holder or lose one do.
 */
export function* plannedMoves(
  list: MemberList,
  sites: readonly Site[],
  served: (group: number) => boolean,
): Generator<ReplicaMove> {
  const staying = sites.filter(({ name }) => name !== list.leaving)
  const isWhole = sites.length === list.nodes.length
  for (let now = list; ;) {
    const move =
      neededMove(now, staying, served) ?? (isWhole ? betterMove(now, staying) : undefined)
    if (move === undefined) return
    yield move
    now = afterMove(now, move)
  }
}

function afterMove(list: MemberList, move: ReplicaMove): MemberList {
  return withMoveEnded(withMoveBegun(list, move), move)
}

/** The group with the fewest holders comes first, since it is in the greatest danger. */
function neededMove(
  list: MemberList,
  sites: readonly Site[],
  served: (group: number) => boolean = () => true,
): ReplicaMove | undefined {
  const { leaving, replicas, nodes } = list
  const remaining = nodes.length - (leaving === undefined ? 0 : 1)
  const wanted = Math.min(replicas, Math.max(clusterSize.min, remaining))
  const groups = [...list.holders.entries()].filter(([group]) => served(group))
  for (const [group, holders] of groups.sort(([, a], [, b]) => a.length - b.length)) {
    const from = holders.find((name) => name === leaving)
    const staying = holders.filter((name) => name !== leaving)
    if (staying.length < wanted) {
      const to = bestNewHolder(list, sites, group, staying)
      // A group that is short gives up no holder.
      if (to !== undefined) return holders.length < wanted ? { group, to } : { group, from, to }
    } else if (from !== undefined) return { group, from }
    else if (staying.length > wanted && staying.every((name) => sites.some(isNamed(name)))) {
      const cost = (name: string): number => costOf(list, sites, name, without(holders, name))
      return { group, from: holders.toSorted((a, b) => cost(b) - cost(a))[0] }
    }
  }
  return undefined
}

/** The move that gains most. Each lowers the sum of the squares of all counts, so they come to an end. */
function betterMove(
  list: MemberList,
  sites: readonly Site[],
  mayGo: (group: number, name: string) => boolean = () => true,
): ReplicaMove | undefined {
  let best: { gain: number; move?: ReplicaMove } = { gain: 0 }
  // Of equal moves, one of the group on the fullest nodes, so that each group gets a holder with room to lead it.
  const loadOf = (names: readonly string[]): number =>
    names.flatMap((name) => groupsOn(list, name)).length
  for (const [group, holders] of [...list.holders.entries()].sort(
    ([, a], [, b]) => loadOf(b) - loadOf(a),
  )) {
    for (const from of holders.filter((name) => mayGo(group, name))) {
      const others = without(holders, from)
      const to = bestNewHolder(list, sites, group, others)
      if (to === undefined) continue
      // The count of the old holder includes this replica.
      const gain = costOf(list, sites, from, others) - 1 - costOf(list, sites, to, others)
      if (gain > best.gain) best = { gain, move: { group, from, to } }
    }
  }
  return best.move
}

/** Of equal ones, the next behind the first holder, so that the groups of a new cluster form a ring. */
function bestNewHolder(
  list: MemberList,
  sites: readonly Site[],
  group: number,
  beside: readonly string[],
): string | undefined {
  const holders = holdersOf(list, group)
  const at = sites.findIndex(isNamed(holders[0])) + 1
  const ring = [...sites.slice(at), ...sites.slice(0, at)].map(({ name }) => name)
  const free = ring.filter((name) => !holders.includes(name))
  const costs = free.map((name) => costOf(list, sites, name, beside))
  return free[costs.indexOf(Math.min(...costs))]
}

function costOf(
  list: MemberList,
  sites: readonly Site[],
  name: string,
  beside: readonly string[],
): number {
  const zoneOf = (node: string): string | undefined => sites.find(isNamed(node))?.zone
  const zone = zoneOf(name)
  const shared = zone === undefined ? 0 : beside.filter((other) => zoneOf(other) === zone).length
  return shared * sharedZoneCost + groupsOn(list, name).length
}

function isNamed(name: string | undefined): (site: Site) => boolean {
  return (site) => site.name === name
}

function without(names: readonly string[], name: string): string[] {
  return names.filter((each) => each !== name)
}
