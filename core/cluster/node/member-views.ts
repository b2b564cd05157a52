// Describes the nodes for operators, and for a leader that looks for a successor.

import type { ClusterMember } from '../../../shared/cluster.ts'
import type { NodeStatus } from '../rules/membership.ts'
import { lagMax } from '../rules/membership.ts'

/** How a node stands in one group. `statuses` are those of all nodes that are heard. */
export function describeMember(
  name: string,
  leader: NodeStatus | undefined,
  statuses: readonly NodeStatus[],
): ClusterMember {
  const status = statuses.find((each) => each.name === name)
  if (status === undefined) {
    const problem = 'the leader does not hear it'
    return {
      name,
      role: 'down',
      drained: false,
      inService: false,
      isDiskLow: false,
      problem,
      lag: undefined,
      process: undefined,
    }
  }
  const { drained, inService, isDiskLow, diskShortage, isMemoryHigh, position, process } = status
  const lag =
    position.epoch === leader?.epoch
      ? Math.max(0, leader.position.number - position.number)
      : undefined
  let { problem } = status
  if (status.isStopping) problem ??= 'it is stopping'
  if (leader === undefined) problem ??= 'some shards have no leader'
  problem ??= routeProblem(status, leader, statuses)
  if (lag === undefined || lag > lagMax) problem ??= 'it is catching up'
  if (status.members.version < (leader?.members.version ?? 0))
    problem ??= 'it has an old list of members'
  if (!status.isServerCurrent) problem ??= 'its nats-server is not in sync'
  return {
    name,
    role: name === leader?.name ? 'leader' : 'follower',
    drained,
    inService,
    isDiskLow,
    diskShortage,
    isMemoryHigh,
    problem,
    lag,
    process,
  }
}

/**
 * Of two nodes without a route between their nats-servers, only one can count for the majority. That is the one that
 * lacks fewer routes, else the leader, else the first by its name.
 */
function routeProblem(
  own: NodeStatus,
  leader: NodeStatus | undefined,
  statuses: readonly NodeStatus[],
): string | undefined {
  const cutOffFrom = (one: NodeStatus): NodeStatus[] =>
    statuses.filter(
      (other) => one.unrouted.includes(other.name) || other.unrouted.includes(one.name),
    )
  const rankOf = (one: NodeStatus): number => cutOffFrom(one).length - (one === leader ? 0.5 : 0)
  const better = cutOffFrom(own).find(
    (other) => (rankOf(other) - rankOf(own) || other.name.localeCompare(own.name)) < 0,
  )
  return better && `its nats-server has no route to that of ${better.name}`
}

/** Makes one description of each node from those by group. Its role stays that in the first group. */
export function joinViews(views: readonly (readonly ClusterMember[])[]): ClusterMember[] {
  return (views[0] ?? []).map((member, index) => {
    const all = views.map((view) => view[index] as ClusterMember)
    const lags = all.map(({ lag }) => lag)
    return {
      ...member,
      groups: all.flatMap(({ role }, group) => (role === 'leader' ? [group] : [])),
      problem: all.find(({ problem }) => problem)?.problem,
      lag: lags.includes(undefined) ? undefined : Math.max(...(lags as number[])),
    }
  })
}
