// Decides when a group of shards counts as absent, so that the cluster goes on without it (see failover/absent-shard.ts).
//
// The registry then answers changes that the group has not applied, so no leader may still serve that group. One that
// hears a majority is heard by a node which this one hears too. Any other has stepped down by the time that is waited here.

import type { Log } from '../../../shared/log.ts'
import { registryGroup } from '../../../shared/placement.ts'
import { holdersOf } from '../rules/member-list.ts'
import type { ClusterPlan } from './cluster-plan.ts'
import { ConditionTimer } from './condition-timer.ts'
import type { ShardGroup } from './shard-group.ts'

export interface GroupAbsenceParts {
  readonly number: number
  readonly group: ShardGroup
  readonly registry: ShardGroup
  readonly plan: ClusterPlan
  readonly log: Log
}

/** Both are multiples of `cluster.failure_timeout`. */
const absentTimeouts = 3
const cutOffTimeouts = 2.5
/** The wait for a group that has enough holders, none of which leads. They may be starting, or wait for JetStream. */
const unwillingMs = 30_000

export class GroupAbsence {
  /** It has no leader, and will be absent if that lasts. */
  isMissed = false
  /** False as soon as any node claims the lead. Journals go on answering in its place until they have a link. */
  isAbsent = false
  private readonly parts: GroupAbsenceParts
  private readonly missed: ConditionTimer = new ConditionTimer()
  private readonly lacksHolders: ConditionTimer = new ConditionTimer()
  private hadMajorityAt: number = performance.now()

  constructor(parts: GroupAbsenceParts) {
    this.parts = parts
  }

  update(now: number): void {
    const { number, group, registry, plan, log } = this.parts
    const { membership } = group
    // A group that all nodes hold has a majority whenever the cluster has one.
    const canBeAbsent =
      number !== registryGroup && holdersOf(plan.members, number).length < plan.members.nodes.length
    // The usual timers do not count the time for which a process was frozen, but the other nodes have counted it.
    if (canBeAbsent && now - this.hadMajorityAt > cutOffTimeouts * plan.timeoutMs)
      group.held?.leadership.stepDown('the other nodes may have gone on without this group')
    const hasMajority = membership.hasMajority(now)
    if (hasMajority) this.hadMajorityAt = now

    this.isMissed = canBeAbsent && hasMajority && !group.claimant(now) && !group.unheardLeader(now)
    const waitMs = absentTimeouts * membership.longestTimeoutMs(now)
    const missedMs = this.missed.observe(this.isMissed, now)
    const lacksMs = this.lacksHolders.observe(
      this.isMissed && !membership.hasHolderMajority(now),
      now,
    )
    const isDue = lacksMs > waitMs || missedMs > Math.max(waitMs, unwillingMs)
    const isAbsent = this.isMissed && (this.isAbsent || (isDue && !!registry.claimant(now)))
    if (isAbsent && !this.isAbsent)
      log.warn(
        `shard group ${number} has no leader, so its queues are down until most of its holders are back`,
        {
          holders: holdersOf(plan.members, number).join(', '),
        },
      )
    this.isAbsent = isAbsent
  }
}
