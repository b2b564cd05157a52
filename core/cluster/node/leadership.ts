// Decides when this node takes the lead of a group of shards and when it gives it up, and runs the broker in between.

import { backoffMs } from '../../../shared/backoff.ts'
import type { ClusterMember } from '../../../shared/cluster.ts'
import { lowFollowers } from '../../../shared/cluster.ts'
import { registryGroup } from '../../../shared/placement.ts'
import { shardCrashExitCode } from '../../node/supervisor/supervisor.ts'
import type { BlockId } from '../../store/format/feed-record.ts'
import { groupsOn } from '../rules/member-list.ts'
import type { Membership, NodeStatus } from '../rules/membership.ts'
import type { ClusterPlan } from './cluster-plan.ts'
import { ConditionTimer } from './condition-timer.ts'
import type { BrokerParts } from './leader-broker.ts'
import { LeaderBroker } from './leader-broker.ts'
import type { Replication } from './replication.ts'

export interface LeadershipParts
  extends Omit<BrokerParts, 'name' | 'hasLease' | 'onExit' | 'onHung'> {
  /** The members as the broker is to know them, and the holders as they stand in this group. */
  readonly describeMembers: (now: number) => ClusterMember[]
  readonly describeGroup: (now: number) => ClusterMember[]
  /** For how many groups this node has just named that one as its successor. */
  readonly handOversTo: (name: string, now: number) => number
  /** Called once a second while this node leads. */
  readonly onMaintenance: (now: number) => void
  readonly plan: ClusterPlan
  readonly membership: Membership
  readonly replication: Replication
  readonly onFatal: (text: string) => void
}

/** A leader that commits nothing for so long steps down. An election in JetStream takes up to 9 s. */
const commitTimeoutMs = 15_000
/** A node that has failed as the leader leaves the lead to others for this long. */
const standBackMs = 3000
/**
 * A leader that hands over goes on serving for at most so long, while no follower is in sync or its successor
 * prepares. Docker kills after 10 s.
 */
const successorWaitMs = 6000
/**
 * A leader pauses expiry and delayed messages this long before the gateways leave, and serves its clients meanwhile.
 * Messages that are under way have to reach their consumers first, or a queue with a TTL of 0 would drop them.
 */
const timerPauseMs = 100
/** A leader that is only slow must not make this node start threads again and again. */
const suspicionPauseMs = 10_000
/** A node starts its standby when it has followed for so long. By then, the memory of its last broker is free. */
const standbyAfterMs = 3000
/** The wait doubles up to this each time that a standby fails, since the machine may lack threads or memory for long. */
const standbyAfterMaxMs = 600_000
/** Of the memory watermark. The standby of the registry's group ends last, since all clients wait for that group. */
const standbyMemoryShares = {
  registry: { startsBelow: 0.5, endsAbove: 0.8 },
  others: { startsBelow: 0.3, endsAbove: 0.6 },
}
const maintenanceMs = 1000
const catchUpFactor = 10

export class Leadership {
  /** Defined from the moment at which the node tries to take the lead. */
  broker: LeaderBroker | undefined
  /** The broker that this node has started ahead of time, so that a takeover does not wait for its threads. */
  standby: LeaderBroker | undefined
  private readonly parts: LeadershipParts
  private readonly unfit: ConditionTimer = new ConditionTimer()
  private readonly stalled: ConditionTimer = new ConditionTimer()
  private readonly lacksStandby: ConditionTimer = new ConditionTimer()
  private readonly replaced: ConditionTimer = new ConditionTimer()
  private failedAt: number = Number.NEGATIVE_INFINITY
  private suspectedAt: number = Number.NEGATIVE_INFINITY
  private standbyFailures = 0
  private maintainedAt = 0
  private lastMembers = ''
  /** The nodes that could take over, as this node has last seen them as the leader. */
  private successors: readonly string[] = []
  private chosen: { readonly name: string | undefined; readonly at: number } | undefined
  /** Defined from the decision to hand over until the broker has ended. */
  private leaving:
    | { readonly reason: string; readonly since: number; pausedAt?: number }
    | undefined

  constructor(parts: LeadershipParts) {
    this.parts = parts
  }

  /** The epoch in which this node leads or is about to; 0 for a follower. */
  get epoch(): number {
    return this.broker === undefined ? 0 : (this.parts.replication.member?.ownEpoch ?? 0)
  }

  get isTakingOver(): boolean {
    return this.broker?.state === 'waiting' || this.broker?.state === 'starting'
  }

  successor(now: number): string | undefined {
    const { chosen, parts } = this
    return chosen && now - chosen.at < standBackMs + parts.plan.timeoutMs ? chosen.name : undefined
  }

  hasFailedLately(now: number): boolean {
    return now - this.failedAt < standBackMs
  }

  /** Acts on the state of the cluster. It is called whenever that may have changed. */
  update(own: NodeStatus, now: number): void {
    const { membership, plan } = this.parts
    const shouldLead = membership.shouldLead(own, now)
    if (own.leader !== undefined && own.leader !== own.name) this.chosen = undefined
    const { broker } = this
    // A broker that stops needs no lease, but without a majority it could never commit its last writes.
    const mayGoOn = membership.hasLease(now) || broker?.state === 'stopping'
    const problem = own.problem ?? (mayGoOn ? undefined : 'its lease has expired')
    const unfitMs = this.unfit.observe(broker !== undefined && problem !== undefined, now)
    const stalledMs = this.stalled.observe(broker?.isWaiting === true, now)
    this.keepStandby(own, now)
    if (broker === undefined) {
      if (shouldLead) void this.takeOver()
      else this.prepare(own, now)
    } else if (own.leader !== own.name) this.stepDown('another node takes over')
    else if (unfitMs > plan.timeoutMs) this.stepDown(`${problem}`)
    else if (stalledMs > commitTimeoutMs) this.fail('nats-server commits nothing')
    else if (broker.state === 'serving') {
      this.lead(broker, own, now)
      this.stopIfDue(broker, now)
    }
  }

  onApplied(id: BlockId, ops: number): void {
    this.stalled.observe(false, 0)
    this.broker?.onApplied(id, ops)
  }

  /** Gives up the lead, in order if the broker is running. */
  handOver(reason: string, successor?: string): void {
    if (this.leaving !== undefined) return
    if (this.broker?.state !== 'serving') return this.stepDown(reason)
    this.chosen = { name: successor, at: performance.now() }
    this.leaving = { reason, since: this.chosen.at }
    this.broker.post({ mail: 'handingOver' })
    this.parts.onChange()
  }

  stepDown(reason: string, isInOrder = false): void {
    const { broker, parts } = this
    if (broker === undefined) return
    const level = isInOrder || this.isTakingOver ? 'info' : 'warn'
    parts.log[level](`this node gives up the lead: ${reason}`)
    this.broker = undefined
    this.leaving = undefined
    broker.terminate()
    parts.replication.member?.resign()
    parts.onChange()
  }

  /** The node no longer holds the group. */
  close(): void {
    this.stepDown('its replica has moved to another node')
    this.dropStandby()
  }

  private fail(reason: string): void {
    this.failedAt = performance.now()
    this.stepDown(reason)
  }

  /** The other nodes that could lead, once they have caught up. */
  private fitNodes(now: number): NodeStatus[] {
    return this.parts.membership
      .aliveHolders(now)
      .filter(({ problem, drained }) => !problem && !drained)
  }

  private stopIfDue(broker: LeaderBroker, now: number): void {
    const { leaving, parts } = this
    if (leaving === undefined) return
    const fit = this.fitNodes(now)
    if (this.chosen === undefined || !fit.some(({ name }) => name === this.chosen?.name)) {
      const leadsOf = (name: string): number =>
        (fit.find((each) => each.name === name)?.leads ?? 0) + parts.handOversTo(name, now)
      this.chosen = {
        name: this.successors.toSorted((a, b) => leadsOf(a) - leadsOf(b))[0],
        at: now,
      }
    }
    const { name } = this.chosen
    const isTooEarly =
      name === undefined
        ? fit.length > 0
        : fit.some((each) => each.name === name && !each.isPrepared)
    this.chosen = { name, at: now }
    if (isTooEarly && now - leaving.since < successorWaitMs) return
    if (leaving.pausedAt === undefined) broker.pauseTimers()
    leaving.pausedAt ??= now
    if (now - leaving.pausedAt < timerPauseMs) return
    broker.stop(leaving.reason)
    parts.onChange()
  }

  /** With several leaders, a standby counts for the memory alarm of the groups that its node leads. */
  private keepStandby(own: NodeStatus, now: number): void {
    const { group, loaded, log, membership } = this.parts
    const { inService, problem, process } = own
    const { memoryUsed, memoryLimit } = process
    const share = loaded.config['cluster.leaders'] > 1 ? memoryUsed / memoryLimit : 0
    const { startsBelow, endsAbove } =
      standbyMemoryShares[group === registryGroup ? 'registry' : 'others']
    if (share > endsAbove && this.standby?.isActivated === false) {
      log.warn(
        'this node ends its standby since it is near its memory watermark, so a takeover will take longer',
      )
      this.postponeStandby()
    }
    const leader = membership.leaderAfter(0, now)
    const isFollowing = inService && problem === undefined && leader?.serving === true
    const isInLine = isFollowing && this.isInLine(leader, own, now)
    const isReplaced =
      isFollowing && !isInLine && membership.aliveHolders(now).some(({ hasStandby }) => hasStandby)
    if (
      this.replaced.observe(isReplaced, now) > standbyAfterMs &&
      this.standby?.isActivated === false
    )
      this.dropStandby()
    const isWanted = loaded.config['cluster.standby'] && share < startsBelow
    const isLacking = isWanted && isInLine && (this.broker ?? this.standby) === undefined
    const waitMs = backoffMs(standbyAfterMs, this.standbyFailures, standbyAfterMaxMs)
    if (this.lacksStandby.observe(isLacking, now) < waitMs) return
    log.info('this node starts the threads of a broker, so that it can take over sooner')
    this.startStandby()
  }

  /** Each standby has all that is declared in its memory, so a group has one. A node that leads nothing can afford another. */
  private isInLine(leader: NodeStatus, own: NodeStatus, now: number): boolean {
    const { membership, plan, group } = this.parts
    if (membership.heirOf(leader, own, now) === own.name) return true
    return own.leads === 0 && groupsOn(plan.members, own.name)[0] === group
  }

  /**
   * Keeps a broker ready while the leader names this node as its successor or is silent, and until any node leads.
   * One that was activated in vain has to go, so a standby that is there already stays as it is for a silent leader.
   */
  private prepare(own: NodeStatus, now: number): void {
    const { membership } = this.parts
    const leader = membership.leaderAfter(0, now)
    if (leader === undefined || this.hasFailedLately(now)) return
    if (leader.successor === own.name) this.activateStandby(true, now)
    else if (!membership.expectsToSucceed(leader, own, now)) {
      if (this.standby?.isActivated) this.dropStandby()
    } else if (this.standby === undefined && now - this.suspectedAt > suspicionPauseMs) {
      this.suspectedAt = now
      this.activateStandby(false, now)
    }
  }

  private activateStandby(isHandOver: boolean, now: number): void {
    this.startStandby()
    if (this.standby === undefined) this.failedAt = now
    else this.standby.activate(isHandOver)
  }

  private startStandby(): void {
    try {
      this.standby ??= this.createBroker()
    } catch (error) {
      this.onStandbyFailed(`the system refuses a thread (${(error as Error).message})`)
    }
  }

  private onStandbyFailed(reason: string): void {
    this.parts.log.warn(
      'this node goes on without a standby, and may be unable to lead: check its limits on threads, files and memory',
      { reason },
    )
    this.postponeStandby()
  }

  private postponeStandby(): void {
    this.standbyFailures++
    this.lacksStandby.observe(false, 0)
    this.dropStandby()
  }

  private dropStandby(): void {
    this.standby?.terminate()
    this.standby = undefined
  }

  private createBroker(): LeaderBroker {
    const { parts } = this
    return new LeaderBroker({
      ...parts,
      name: parts.plan.own.name,
      hasLease: () => parts.membership.hasLease(performance.now()),
      onExit: (code) => this.onExit(code),
      onHung: (thread) => this.fail(`its thread '${thread}' hangs`),
    })
  }

  private async takeOver(): Promise<void> {
    const { parts } = this
    const { member } = parts.replication
    // An earlier attempt may still wait for an answer.
    if (member?.ownEpoch !== 0) return
    parts.log.info('the cluster has no leader, so this node takes over')
    const broker = this.standby ?? this.createBroker()
    broker.activate(false)
    this.standby = undefined
    this.standbyFailures = 0
    this.broker = broker
    this.chosen = undefined
    this.lastMembers = ''
    parts.onChange()
    const leads = await member.lead()
    const isWanted = this.broker === broker
    if (leads && !isWanted) member.resign()
    else if (!leads && isWanted) this.stepDown('another node was first')
  }

  private onExit(code: number): void {
    if (this.standby !== undefined) {
      // The leader then looks for another successor.
      if (this.standby.isActivated) this.failedAt = performance.now()
      this.onStandbyFailed(`it has ended with exit code ${code}`)
    } else if (code === 0) this.stepDown('its broker has stopped in order', true)
    // The same input may crash the next leader too, so ending the process could end all nodes in turn.
    else if (code === shardCrashExitCode) this.fail('a shard has crashed')
    else this.parts.onFatal('the broker cannot run on this node')
  }

  private lead(broker: LeaderBroker, own: NodeStatus, now: number): void {
    const { replication, loaded, describeMembers, describeGroup, onMaintenance } = this.parts
    const [members, inGroup] = [describeMembers(now), describeGroup(now)]
    const successors = inGroup.filter(canSucceed).map(({ name }) => name)
    this.successors = successors
    const summary = members
      .map((each) => [
        each.role,
        each.drained,
        each.inService,
        each.problem,
        each.isDiskLow,
        each.diskShortage,
        each.isMemoryHigh,
        each.groups,
        each.waiting,
        each.replicas,
        each.isLeaving,
        each.resizing?.text,
      ])
      .join()
    const isDue = now - this.maintainedAt >= maintenanceMs
    if (isDue || summary !== this.lastMembers) broker.post({ mail: 'members', members })
    this.lastMembers = summary
    broker.updateTlsFiles()
    if (own.drained && successors.length > 0) this.handOver('the node is drained')
    // A leader that wakes from a freeze takes all others for dead, and would fetch the streams to its own machine.
    if (!isDue || !this.parts.membership.hasLease(now)) return
    this.maintainedAt = now
    const bytesMax = feedBytesMax(inGroup, loaded.config['cluster.feed_max'])
    const hasDiskAlarm = own.isDiskLow || lowFollowers(members).length > 0
    const servers = streamServers(successors, this.fitNodes(now), own.name)
    void replication.maintain(servers, bytesMax, hasDiskAlarm)
    onMaintenance(now)
  }
}

/**
 * `forAbsent` is kept for a node that is down. One that receives a snapshot needs all that is written meanwhile,
 * also while it applies that afterwards, or it would have to begin again.
 */
export function feedBytesMax(members: readonly ClusterMember[], forAbsent: number): number {
  const isCatchingUp = members.some(({ role, problem }) => role === 'follower' && problem)
  const isAnyDown = members.some(({ role }) => role === 'down')
  return forAbsent * (isAnyDown && !isCatchingUp ? 1 : catchUpFactor)
}

/**
 * The nodes that should lead the streams, best first. One that only lags keeps its stream, since on the leader's
 * own machine that stream would delay the next takeover.
 */
export function streamServers(
  successors: readonly string[],
  fit: readonly Pick<NodeStatus, 'name' | 'isDiskLow'>[],
  leader: string,
): string[] {
  const others = fit.filter(({ isDiskLow }) => !isDiskLow).map(({ name }) => name)
  return [...new Set([...successors, ...others, leader])]
}

function canSucceed({ role, problem, drained }: ClusterMember): boolean {
  return role === 'follower' && problem === undefined && !drained
}
