// Decides whether a node takes clients. It pauses when it has been cut off for longer than a takeover may take.
// It does not pause for a group that can be absent.

import type { Log } from '../../../shared/log.ts'
import { registryGroup } from '../../../shared/placement.ts'
import type { Membership } from '../rules/membership.ts'
import type { ClientService } from './client-service.ts'
import type { ClusterPlan } from './cluster-plan.ts'
import { ConditionTimer } from './condition-timer.ts'
import { GroupAbsence } from './group-absence.ts'
import type { ShardGroup } from './shard-group.ts'

export interface AdmissionParts {
  readonly plan: ClusterPlan
  readonly groups: readonly ShardGroup[]
  readonly service: ClientService
  readonly log: Log
}

export class Admission {
  isPaused = true
  hasServed = false
  private readonly parts: AdmissionParts
  private readonly membership: Membership
  private readonly absences: readonly GroupAbsence[]
  private readonly leaderless: ConditionTimer = new ConditionTimer()
  private readonly shutOut: ConditionTimer = new ConditionTimer()
  private takesClients = false

  constructor(parts: AdmissionParts) {
    this.parts = parts
    const registry = parts.groups[registryGroup] as ShardGroup
    this.membership = registry.membership
    this.absences = parts.groups.map(
      (group, number) => new GroupAbsence({ ...parts, number, group, registry }),
    )
  }

  isAbsent(group: number): boolean {
    return this.absences[group]?.isAbsent === true
  }

  update(now: number): void {
    const { absences, membership } = this
    const { groups, plan } = this.parts
    // A leader that nobody can reach gives up after one timeout. The clients of this node should outlast that.
    const shutOutMs = this.shutOut.observe(this.unreachableLeader(now) !== undefined, now)
    for (const absence of absences) absence.update(now)
    const isCutOff =
      groups.some((group, number) => !group.claimant(now) && !absences[number]?.isMissed) ||
      !membership.hasMajority(now) ||
      shutOutMs > plan.timeoutMs
    const isReady = groups.every(
      (group, number) => group.claimant(now)?.serving || this.isAbsent(number),
    )
    if (this.leaderless.observe(isCutOff, now) > membership.longestTimeoutMs(now))
      this.isPaused = true
    else if (!isCutOff && isReady) this.isPaused = false
    this.hasServed ||= !this.isPaused
  }

  /** Opens or closes the listeners, if that is due. */
  apply(isDrained: boolean): void {
    const takesClients = !this.isPaused && !isDrained
    if (takesClients === this.takesClients) return
    this.takesClients = takesClients
    const { service, log } = this.parts
    if (takesClients) return void service.open()
    const reason = this.whyPaused() ?? 'Node was put into maintenance mode'
    log.warn(`clients are disconnected and refused: ${reason}`)
    void service.close(reason)
  }

  /** Undefined unless the node is paused. */
  whyPaused(): string | undefined {
    if (!this.isPaused) return undefined
    const { groups, plan } = this.parts
    const now = performance.now()
    const down = this.unheardNodes()
    const leader = this.unreachableLeader(now)
    const lack = leader ? `it cannot connect to the leader ${leader}` : 'it waits for a leader'
    const state = groups.map((group) => group.problem(now)).find(Boolean) ?? lack
    const missing = down.length > 0 ? `, and does not hear ${down.join(', ')}` : ''
    return `node ${plan.own.name} is paused: ${state}${missing}`
  }

  unheardNodes(): string[] {
    const { members, own } = this.parts.plan
    const alive = [own, ...this.membership.alive(performance.now())].map(({ name }) => name)
    return members.nodes.map(({ name }) => name).filter((name) => !alive.includes(name))
  }

  private unreachableLeader(now: number): string | undefined {
    return this.parts.groups.map((group) => group.unreachableLeader(now)).find(Boolean)
  }
}
