// A group of shards has no leader, or its replicas bear fewer failures than operators expect.

import { zoneOf } from '../../../shared/cluster.ts'
import { fieldOf, integerOf } from '../../../shared/message/value.ts'
import { effectiveDefinition } from '../../../shared/topology/policy-assignment.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import { clusterNameOf } from '../cluster-name.ts'
import type { GroupState } from '../groups.ts'
import { groupNames, groupsOf, resizingOf, shortGroups, wantedHolders } from '../groups.ts'
import type { Problem, ProblemObject } from './problem.ts'
import type { Watch } from './watch.ts'
import { count, subject } from './words.ts'
import { worst } from './worst.ts'

/** The greatest value of `cluster.replicas`. */
const replicasMax = 5
const sizeArguments = [
  'x-quorum-initial-group-size',
  'x-quorum-target-group-size',
  'x-initial-cluster-size',
]
const sizeKeys = ['target-group-size', 'initial-cluster-size']

export function findLeaderlessGroups(watch: Watch): Problem[] {
  const leaderless = groupsOf(watch.api.host.members).filter(({ hasLeader }) => !hasLeader)
  return leaderless.map(({ group, holders }) => {
    const names = holders.map(({ name, role }) => (role === 'down' ? `${name} (down)` : name))
    return {
      code: 'cluster_group_leaderless',
      severity: 'critical',
      text: `Shard group ${group} has no leader, so its queues do not work. Its holders are ${names.join(', ')}.`,
      object: clusterObject(watch),
      since: watch.now,
      remedy: {
        text: 'If this lasts, see that a majority of these nodes runs, and read their logs.',
      },
    }
  })
}

export function findShortGroups(watch: Watch): Problem[] {
  const { members } = watch.api.host
  const short = shortGroups(members).filter(({ hasLeader }) => hasLeader)
  return [...Map.groupBy(short, ({ inSync }) => inSync.length)].map(([inSync, groups]) => ({
    code: 'cluster_replicas_missing',
    severity: 'warning',
    text: `Only ${inSync} of ${wantedHolders(members)} replicas are in sync in ${namesOf(groups)}.`,
    object: clusterObject(watch),
    since: watch.now,
    remedy: {
      text: 'Bring the other holders back. If one is gone for good, `warren cluster leave` gives its replicas to other nodes.',
    },
  }))
}

export function findCrowdedZones(watch: Watch): Problem[] {
  const { members } = watch.api.host
  const zones = new Set(members.map(({ process }) => zoneOf(process?.tags)))
  // A node that is down tells no zone, and moves may be about to spread the replicas.
  if (members.some(({ role }) => role === 'down') || resizingOf(members) !== undefined) return []
  if (zones.size < 2) return []
  return [...zones].flatMap((zone) => {
    const crowded = groupsOf(members).filter(({ holders }) => {
      const inZone = holders.filter(({ process }) => zoneOf(process?.tags) === zone)
      return inZone.length >= holders.length / 2
    })
    if (zone === undefined || crowded.length === 0) return []
    return {
      code: 'cluster_zone_critical',
      severity: 'warning',
      text: `Without the zone '${zone}', no majority of the replicas would be left in ${namesOf(crowded)}.`,
      object: clusterObject(watch),
      since: watch.now,
      remedy: { text: 'Run nodes in at least three zones, and name each in node_tags.zone.' },
    }
  })
}

/** One problem for each vhost, since a program usually asks the same for all its queues. */
export function findAmbitiousQueues({ api, now }: Watch): Problem[] {
  const { members } = api.host
  const replicas = wantedHolders(members)
  // RabbitMQ too gives a queue no more replicas than there are nodes.
  if (members.filter(({ isLeaving }) => !isLeaving).length <= replicas) return []
  const asking = api.catalog.derive(findAmbitiousQueues, () =>
    [...api.topology.queuesById.values()]
      .map((queue) => ({ queue, asked: askedReplicas(queue) }))
      .filter(({ asked }) => asked > 0),
  )
  const byVhost = Map.groupBy(
    asking.filter(({ asked }) => asked > replicas),
    ({ queue }) => queue.vhost.name,
  )
  const most = worst(
    byVhost,
    ([, queues]) => queues.length,
    ([vhost]) => vhost,
  )
  return most.flatMap(([vhost, [first, ...others]]) => {
    if (first === undefined) return []
    const more =
      others.length > 0 ? ` It is the same with ${count(others.length, 'other queue')}.` : ''
    const canGrow = replicas < replicasMax
    return {
      code: 'queue_replicas_fewer',
      severity: canGrow ? 'warning' : 'info',
      text: `${subject(first.queue)} asks for ${first.asked} replicas, but has the ${replicas} of its shard group.${more}`,
      object: { type: 'queue', vhost, name: first.queue.name },
      since: now,
      remedy: {
        text: canGrow
          ? `Set cluster.replicas = ${replicasMax} on all nodes, and restart one after the other.`
          : `Nothing needs to be done: cluster.replicas = ${replicasMax} is the most.`,
      },
    }
  })
}

function askedReplicas(queue: QueueRecord): number {
  if (queue.type === 'classic') return 0
  const policy = effectiveDefinition(queue)
  return Math.max(
    ...sizeArguments.map((name) => Number(integerOf(fieldOf(queue.arguments, name)) ?? 0)),
    ...sizeKeys.map((key) => Number(policy[key] ?? 0)),
  )
}

function clusterObject({ api }: Watch): ProblemObject {
  return { type: 'cluster', name: clusterNameOf(api) }
}

function namesOf(groups: readonly GroupState[]): string {
  return groupNames(groups.map(({ group }) => group))
}
