// Decides when this node takes the lead and when it gives it up, and runs the broker in between.

import type { ClusterMember, NodeAction } from '../../shared/cluster.ts'
import { actionRefusal } from '../../shared/cluster.ts'
import type { Membership, NodeStatus } from '../cluster/membership.ts'
import type { BlockId } from '../store/format/feed-record.ts'
import { shardCrashExitCode } from '../supervisor/supervisor.ts'
import type { ClusterPlan } from './cluster-plan.ts'
import { ConditionTimer } from './condition-timer.ts'
import type { BrokerParts } from './leader-broker.ts'
import { LeaderBroker } from './leader-broker.ts'
import { MemberChanges } from './member-changes.ts'
import type { Replication } from './replication.ts'

export interface LeadershipParts
  extends Pick<
    BrokerParts,
    'loaded' | 'listening' | 'directory' | 'log' | 'onReloadTls' | 'onCommittedMembers'
  > {
  readonly onDrain: (node: string, drained: boolean) => void
  readonly plan: ClusterPlan
  readonly membership: Membership
  readonly replication: Replication
  readonly onChange: () => void
  readonly onFatal: (text: string) => void
}

/** A leader that commits nothing for so long steps down. An election in JetStream takes up to 9 s. */
const commitTimeoutMs = 15_000
/** A node that has failed as the leader leaves the lead to others for this long. */
const backoffMs = 3000
/** A leader that hands over goes on serving for at most so long while its successor prepares. */
const prepareMs = 2000
/** The same while no follower is in sync, as during an election in JetStream. Docker kills after 10 s. */
const successorWaitMs = 6000
const maintenanceMs = 1000
const catchUpFactor = 10

export class Leadership {
  /** Defined from the moment at which the node tries to take the lead. */
  broker: LeaderBroker | undefined
  /** The broker that this node has started because the leader is about to hand over to it. */
  standby: LeaderBroker | undefined
  readonly changes: MemberChanges
  private readonly parts: LeadershipParts
  private readonly unfit: ConditionTimer = new ConditionTimer()
  private readonly stalled: ConditionTimer = new ConditionTimer()
  private failedAt: number = Number.NEGATIVE_INFINITY
  private maintainedAt = 0
  private lastMembers = ''
  /** The members as this node has last seen them as the leader. */
  private members: readonly ClusterMember[] = []
  private chosen: { readonly name: string | undefined; readonly at: number } | undefined
  /** Defined from the decision to hand over until the broker has ended. */
  private leaving: { readonly reason: string; readonly since: number } | undefined

  constructor(parts: LeadershipParts) {
    this.parts = parts
    this.changes = new MemberChanges(parts)
  }

  /** The epoch in which this node leads or is about to; 0 for a follower. */
  get epoch(): number {
    return this.broker === undefined ? 0 : (this.parts.replication.member?.ownEpoch ?? 0)
  }

  successor(now: number): string | undefined {
    const { chosen, parts } = this
    return chosen && now - chosen.at < backoffMs + parts.plan.timeoutMs ? chosen.name : undefined
  }

  hasFailedLately(now: number): boolean {
    return now - this.failedAt < backoffMs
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
    if (broker === undefined) {
      if (shouldLead) void this.takeOver()
      else this.prepare(now)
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
    this.parts.onChange()
  }

  stepDown(reason: string): void {
    const { broker, parts } = this
    if (broker === undefined) return
    const level = broker.state === 'serving' ? 'warn' : 'info'
    parts.log[level](`this node gives up the lead: ${reason}`)
    this.broker = undefined
    this.leaving = undefined
    broker.terminate()
    parts.replication.member?.resign()
    parts.onChange()
  }

  private fail(reason: string): void {
    this.failedAt = performance.now()
    this.stepDown(reason)
  }

  private stopIfDue(broker: LeaderBroker, now: number): void {
    const { leaving, parts } = this
    if (leaving === undefined) return
    if (this.chosen?.name === undefined)
      this.chosen = { name: this.members.find(canSucceed)?.name, at: now }
    const { name, at } = this.chosen
    const fit = parts.membership.alive(now).filter(({ problem, drained }) => !problem && !drained)
    const waits =
      name === undefined
        ? fit.length > 0 && now - leaving.since < successorWaitMs
        : fit.some((each) => each.name === name && each.isPrepared === false) &&
          now - at < prepareMs
    if (waits) return
    this.chosen = { name, at: now }
    broker.stop(leaving.reason)
    parts.onChange()
  }

  /** Keeps a broker ready from when the leader names this node as its successor until any node leads. */
  private prepare(now: number): void {
    const { membership, plan } = this.parts
    const leader = membership.leaderAfter(0, now)
    if (leader?.successor === plan.own.name) this.standby ??= this.createBroker()
    else if (leader !== undefined) this.dropStandby()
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
      onAction: (action, node) => this.act(action, node),
      onExit: (code) => this.onExit(code),
    })
  }

  private async takeOver(): Promise<void> {
    const { parts } = this
    const { member } = parts.replication
    // An earlier attempt may still wait for an answer.
    if (member?.ownEpoch !== 0) return
    parts.log.info('the cluster has no leader, so this node takes over')
    const broker = this.standby ?? this.createBroker()
    this.standby = undefined
    this.broker = broker
    this.chosen = undefined
    this.lastMembers = ''
    parts.onChange()
    const leads = await member.lead()
    const isWanted = this.broker === broker
    if (leads && !isWanted) member.resign()
    else if (!leads && isWanted) this.stepDown('another node was first')
  }

  private act(action: NodeAction, node: string): void {
    const { log, plan, onDrain } = this.parts
    // The API has checked this too, but on an older state.
    const refusal = actionRefusal(this.members, action, node)
    if (refusal !== undefined) log.warn(`the request to ${action} is not carried out: ${refusal}`)
    else if (action === 'drain' || action === 'revive') onDrain(node, action === 'drain')
    else if (action !== 'lead')
      this.broker?.post({ mail: 'commitMembers', list: this.changes.listAfter(action, node) })
    else if (node !== plan.own.name) this.handOver(`the lead is moved to ${node}`, node)
  }

  private onExit(code: number): void {
    this.dropStandby()
    if (code === 0) this.stepDown('its broker has stopped in order')
    // The same input may crash the next leader too, so ending the process could end all nodes in turn.
    else if (code === shardCrashExitCode) this.fail('a shard has crashed')
    else this.parts.onFatal('the broker cannot run on this node')
  }

  private lead(broker: LeaderBroker, own: NodeStatus, now: number): void {
    const { membership, plan, replication, loaded } = this.parts
    const others = membership.alive(now)
    const changes = { waiting: this.changes.waiting(now), isResizing: this.changes.isResizing }
    const members: ClusterMember[] = plan.members.nodes.map(({ name }) => ({
      ...describeMember(name, own, others),
      ...(name === own.name && changes),
    }))
    this.members = members
    const successors = members.filter(canSucceed)
    const summary = members
      .map((each) => [
        each.role,
        each.drained,
        each.inService,
        each.problem,
        each.isDiskLow,
        each.waiting,
        each.isResizing,
      ])
      .join()
    const isDue = now - this.maintainedAt >= maintenanceMs
    if (isDue || summary !== this.lastMembers) broker.post({ mail: 'members', members })
    this.lastMembers = summary
    if (own.drained && successors.length > 0) this.handOver('the node is drained')
    if (!isDue) return
    this.maintainedAt = now
    const servers = [...successors.map(({ name }) => name), own.name]
    void replication.maintain(servers, feedBytesMax(members, loaded.config['cluster.feed_max']))
    void this.changes.resizeFeed(now)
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

function canSucceed({ role, problem, drained }: ClusterMember): boolean {
  return role === 'follower' && problem === undefined && !drained
}

/** A status is up to one ping old, in which a busy leader commits up to some hundred blocks. */
const lagMax = 1000

function describeMember(
  name: string,
  leader: NodeStatus,
  others: readonly NodeStatus[],
): ClusterMember {
  const status = [leader, ...others].find((each) => each.name === name)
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
  const { drained, inService, isDiskLow = false, position, process } = status
  const lag = position.epoch === leader.epoch ? leader.position.number - position.number : undefined
  let { problem } = status
  if (lag === undefined || lag > lagMax) problem ??= 'it is catching up'
  if (status.members.version < leader.members.version) problem ??= 'it has an old list of members'
  if (!status.isServerCurrent) problem ??= 'its nats-server is not in sync'
  return {
    name,
    role: status === leader ? 'leader' : 'follower',
    drained,
    inService,
    isDiskLow,
    problem,
    lag,
    process,
  }
}
