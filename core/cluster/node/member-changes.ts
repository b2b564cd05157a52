// How the leader of the registry lets nodes join and leave, and moves replicas, one at a time. It commits each step as
// a new member list, which the nodes learn from pings. So a later leader goes on where this one has stopped.
//
// A move makes the new node a holder, and waits until it has a copy. JetStream then moves the feed, the old node hands
// over the lead, and only then is it taken from the holders.

import type { ClusterMember, ReplicaMove, Resizing } from '../../../shared/cluster.ts'
import { zoneOf } from '../../../shared/cluster.ts'
import type { Log } from '../../../shared/log.ts'
import type { ListedNode, MemberList, NodeAddress } from '../rules/member-list.ts'
import {
  changed,
  findNode,
  groupsOn,
  lastingHolders,
  namedNodes,
  withMoveBegun,
  withMoveEnded,
  withNode,
  withoutNode,
} from '../rules/member-list.ts'
import type { NodeFacts } from '../rules/membership.ts'
import { plannedMoves } from '../rules/replica-placement.ts'
import type { ClusterPlan } from './cluster-plan.ts'
import { ConditionTimer } from './condition-timer.ts'

export interface ChangeParts {
  readonly plan: ClusterPlan
  readonly log: Log
  /** What the nodes that are heard say of themselves, this one included. */
  readonly heard: (now: number) => readonly Pick<NodeFacts, 'members' | 'askedReplicas'>[]
  readonly describeNodes: (now: number) => readonly ClusterMember[]
  readonly describeHolders: (group: number, now: number) => readonly ClusterMember[]
  /** Of two lists with one version, only the first is committed. */
  readonly commit: (list: MemberList) => void
  readonly handOver: (group: number, leader: string) => void
  /** These take a step in JetStream, and return what is missing, if anything. */
  readonly removeServers: (names: readonly string[]) => Promise<string | undefined>
  readonly placeFeed: (group: number, on: readonly ListedNode[]) => Promise<string | undefined>
}

/** A node waits to join if it has asked within so many times `cluster.failure_timeout`. */
const askedTimeouts = 4
/** The nats-server of a removed node is taken in again if it is started, so the check is repeated. */
const recheckMs = 30_000
/** The operator is told after so long that a request has failed, so it must not be carried out much later. */
const requestMs = 15_000

export class MemberChanges {
  private readonly parts: ChangeParts
  private readonly asked: Map<string, { readonly node: NodeAddress; readonly at: number }> =
    new Map()
  private readonly stuck: ConditionTimer = new ConditionTimer(recheckMs)
  /** The join or leave that an operator has asked for, until the list shows it. */
  private request:
    | { readonly joins?: NodeAddress; readonly name: string; readonly at: number }
    | undefined
  /** The version of the list that JetStream was last seen to match, and that no move was planned for. */
  private matched = 0
  private settled = 0
  private checkedAt = 0
  private isStepping = false
  private state = { text: 'it begins', movesLeft: 0 }

  constructor(parts: ChangeParts) {
    this.parts = parts
  }

  /** Undefined when all replicas are where they belong. */
  get resizing(): Resizing | undefined {
    const { version, move } = this.parts.plan.members
    return this.settled === version ? undefined : { move, ...this.state }
  }

  onAsked(node: NodeAddress, now: number = performance.now()): void {
    this.asked.set(node.name, { node, at: now })
  }

  /** The names of the nodes that wait to join. */
  waiting(now: number): string[] {
    const { members, timeoutMs } = this.parts.plan
    for (const [name, { at }] of this.asked) {
      if (now - at > askedTimeouts * timeoutMs || findNode(members, name)) this.asked.delete(name)
    }
    return [...this.asked.keys()]
  }

  /** For an action that `actionRefusal` allows. */
  begin(action: 'join' | 'leave', name: string, now: number): void {
    const joins = action === 'join' ? { joins: this.asked.get(name)?.node as NodeAddress } : {}
    this.request = { ...joins, name, at: now }
    void this.step(now)
  }

  /** The leader calls this now and then. */
  async step(now: number): Promise<void> {
    const { plan, heard, commit } = this.parts
    const list = plan.members
    // A node that misses two versions could count a majority that no other list overlaps with.
    if (heard(now).some(({ members }) => members.version !== list.version)) return
    const asked = this.askedList(list, now)
    if (asked !== undefined) return commit(asked)
    if (this.isStepping) return
    this.isStepping = true
    const next = await (list.move ? this.advance(list, list.move, now) : this.planNext(list, now))
    this.isStepping = false
    if (typeof next === 'object') commit(next)
    this.note(typeof next === 'string' ? next : undefined, now)
  }

  private askedList(list: MemberList, now: number): MemberList | undefined {
    const { request, parts } = this
    if (request !== undefined && now - request.at < requestMs) {
      const { joins, name } = request
      const member = parts.describeNodes(now).find((each) => each.name === name)
      if (joins !== undefined && member === undefined) return withNode(list, joins)
      if (joins === undefined && member?.role === 'down') return withoutNode(list, name)
      if (joins === undefined && member !== undefined && list.leaving !== name)
        return changed(list, { leaving: name })
    }
    this.request = undefined
    // With only the leader's setting, replicas would come and go with each change of the leader.
    const wishes = parts.heard(now).map(({ askedReplicas }) => askedReplicas)
    const [replicas = list.replicas] = wishes
    const isAgreed = wishes.filter((each) => each === replicas).length === list.nodes.length
    return isAgreed && replicas !== list.replicas ? changed(list, { replicas }) : undefined
  }

  /** Returns the next list, or what it waits for. */
  private async advance(
    list: MemberList,
    move: ReplicaMove,
    now: number,
  ): Promise<MemberList | string> {
    const { describeHolders, handOver } = this.parts
    const { group, from, to } = move
    const holder = (name: string | undefined): ClusterMember | undefined =>
      describeHolders(group, now).find((each) => each.name === name)
    this.state.movesLeft = 1 + this.planned(withMoveEnded(list, move), now).length
    const newHolder = holder(to)
    // With a dead holder too many, the group could not bear the loss of another.
    if (newHolder?.role === 'down') return changed(list, { move: { group, from: to } })
    if (newHolder?.problem !== undefined) return `${to}: ${newHolder.problem}`
    const missing = await this.placeFeed(list, group)
    if (missing !== undefined) return `the replication log is being moved: ${missing}`
    if (from !== undefined && holder(from)?.role === 'leader') {
      handOver(group, from)
      return `${from} hands over the lead`
    }
    this.state.movesLeft--
    return withMoveEnded(list, move)
  }

  /** Returns undefined if nothing is left to do. */
  private async planNext(list: MemberList, now: number): Promise<MemberList | string | undefined> {
    const { leaving, version, removed } = list
    const isDue = this.matched !== version || (version > 0 && now - this.checkedAt > recheckMs)
    const unremoved = isDue ? await this.parts.removeServers(removed) : undefined
    if (unremoved !== undefined) return unremoved
    const moves = this.planned(list, now)
    // Replicas are evened out only when all nodes can take part. One that has just joined is not even heard yet.
    const late = this.parts
      .describeNodes(now)
      .find(({ role, problem, replicas }) => problem && (role !== 'down' || replicas.length === 0))
    this.state.movesLeft = moves.length
    if (moves[0] !== undefined) return withMoveBegun(list, moves[0])
    if (leaving !== undefined && groupsOn(list, leaving).length > 0)
      return `no node that is in sync can take the replicas of ${leaving}`
    if (isDue) {
      const all = await Promise.all(list.holders.map((_, group) => this.placeFeed(list, group)))
      const missing = all.find(Boolean)
      if (missing !== undefined) return missing
      this.matched = version
      this.checkedAt = now
    }
    if (leaving !== undefined) return withoutNode(list, leaving)
    if (late !== undefined && this.settled !== version) return `${late.name}: ${late.problem}`
    this.settled = version
    return undefined
  }

  private planned(list: MemberList, now: number): ReplicaMove[] {
    const nodes = this.parts.describeNodes(now)
    const sites = nodes
      .filter(({ problem, isDiskLow }) => !problem && !isDiskLow)
      .map(({ name, process }) => ({ name, zone: zoneOf(process?.tags) }))
    const served = new Set(nodes.flatMap(({ groups = [] }) => groups))
    return [...plannedMoves(list, sites, (group) => served.has(group))]
  }

  private placeFeed(list: MemberList, group: number): Promise<string | undefined> {
    return this.parts.placeFeed(group, namedNodes(list, lastingHolders(list, group)))
  }

  private note(reason: string | undefined, now: number): void {
    const isSame = reason === this.state.text
    this.state.text = reason ?? 'it begins'
    if (this.stuck.observe(isSame, now) < recheckMs) return
    this.stuck.observe(false, now)
    this.parts.log.warn('the replicas are not where they belong yet', { reason })
  }
}
