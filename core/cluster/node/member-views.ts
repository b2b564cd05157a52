// Describes the nodes for operators, and for a leader that looks for a successor.

import type { ClusterMember } from '../../../shared/cluster.ts'
import type { MemberList } from '../rules/member-list.ts'
import type { NodeStatus } from '../rules/membership.ts'
import { lagMax } from '../rules/membership.ts'

/** How a node stands, whatever it holds. `statuses` are those of all nodes that are heard. */
export function describeNode(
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
      replicas: [],
      drained: false,
      inService: false,
      isDiskLow: false,
      problem,
      lag: undefined,
      process: undefined,
    }
  }
  const { drained, isFavoured, inService, isDiskLow, diskShortage, isMemoryHigh, process } = status
  let problem = status.nodeProblem
  if (status.isStopping) problem ??= 'it is stopping'
  problem ??= routeProblem(status, leader, statuses)
  if (!status.isServerCurrent) problem ??= 'its nats-server is not in sync'
  return {
    name,
    role: name === leader?.name ? 'leader' : 'follower',
    replicas: [],
    drained,
    isFavoured,
    inService,
    isDiskLow,
    diskShortage,
    isMemoryHigh,
    problem,
    lag: 0,
    process,
  }
}

/** How a holder stands in its group. */
export function describeHolder(
  name: string,
  group: number,
  leader: NodeStatus | undefined,
  statuses: readonly NodeStatus[],
): ClusterMember {
  const node = { ...describeNode(name, leader, statuses), replicas: [group] }
  const status = statuses.find((each) => each.name === name)
  if (status === undefined) return node
  const { position } = status
  const lag =
    position.epoch === leader?.epoch
      ? Math.max(0, leader.position.number - position.number)
      : undefined
  let { problem } = status
  if (leader === undefined) problem ??= `shard group ${group} has no leader`
  if (lag === undefined || lag > lagMax) problem ??= 'it is catching up'
  return { ...node, problem: problem ?? node.problem, lag }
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

/**
 * Adds to a node how it stands in the groups, whose holders are in `views`. A replica that it is only getting is no
 * problem of the node, since the group does not depend on it yet.
 */
export function withGroups(
  node: ClusterMember,
  views: readonly (readonly ClusterMember[])[],
  { move, leaving, replicas: wantedHolders }: MemberList,
): ClusterMember {
  const own = views.flatMap((view) => view.filter(({ name }) => name === node.name))
  const groupsOf = (some: ClusterMember[]): number[] => some.flatMap(({ replicas }) => replicas)
  const lasting = own.filter(({ replicas }) => move?.to !== node.name || replicas[0] !== move.group)
  const lags = [node, ...lasting].map(({ lag }) => lag)
  return {
    ...node,
    groups: groupsOf(own.filter(({ role }) => role === 'leader')),
    replicas: groupsOf(own),
    inSync: groupsOf(own.filter(({ problem }) => !problem)),
    wantedHolders,
    isLeaving: leaving === node.name,
    problem: [...lasting, node].find(({ problem }) => problem)?.problem,
    lag: lags.includes(undefined) ? undefined : Math.max(...(lags as number[])),
  }
}
