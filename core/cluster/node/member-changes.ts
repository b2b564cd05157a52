// How the leader lets nodes join and leave. It commits the new member list, the nodes learn it from pings, and
// then the replicas of the feeds are made to match it. A later leader goes on where this one has stopped.

import type { Log } from '../../../shared/log.ts'
import type { NatsServerParts } from '../nats/nats-server.ts'
import { removeServers } from '../nats/server-removal.ts'
import type { MemberList, NodeAddress } from '../rules/member-list.ts'
import { findNode, withNode, withoutNode } from '../rules/member-list.ts'
import type { ClusterPlan } from './cluster-plan.ts'
import { ConditionTimer } from './condition-timer.ts'
import type { Replication } from './replication.ts'

interface ChangeParts {
  readonly plan: ClusterPlan
  readonly log: Log
  readonly nats: NatsServerParts
  readonly replications: readonly Replication[]
}

/** A node waits to join if it has asked within so many times `cluster.failure_timeout`. */
const askedTimeouts = 4
/** The nats-server of a removed node is taken in again if it is started, so the check is repeated. */
const recheckMs = 30_000

export class MemberChanges {
  private readonly parts: ChangeParts
  private readonly asked: Map<string, { readonly node: NodeAddress; readonly at: number }> =
    new Map()
  private readonly stuck: ConditionTimer = new ConditionTimer(recheckMs)
  /** The version of the list that the feeds were last seen to match. */
  private matched = 0
  private checkedAt = 0
  private isChecking = false

  constructor(parts: ChangeParts) {
    this.parts = parts
  }

  get isResizing(): boolean {
    return this.matched !== this.parts.plan.members.version
  }

  onAsked(node: NodeAddress): void {
    this.asked.set(node.name, { node, at: performance.now() })
  }

  /** The names of the nodes that wait to join. */
  waiting(now: number): string[] {
    const { members, timeoutMs } = this.parts.plan
    for (const [name, { at }] of this.asked) {
      if (now - at > askedTimeouts * timeoutMs || findNode(members, name)) this.asked.delete(name)
    }
    return [...this.asked.keys()]
  }

  /** The list after an action that `actionRefusal` allows. */
  listAfter(action: 'join' | 'leave', name: string): MemberList {
    const { members } = this.parts.plan
    if (action === 'leave') return withoutNode(members, name)
    return withNode(members, this.asked.get(name)?.node as NodeAddress)
  }

  /** The leader calls this now and then. */
  async resizeFeeds(now: number): Promise<void> {
    const { plan, nats, replications, log } = this.parts
    const { members } = plan
    const isDue = this.isResizing || (members.version > 0 && now - this.checkedAt > recheckMs)
    if (this.isChecking || !isDue) return
    this.isChecking = true
    this.checkedAt = now
    let reason = await removeServers(nats, members.removed)
    for (const replication of replications) reason ??= await replication.resize(members)
    this.isChecking = false
    if (reason === undefined) this.matched = members.version
    if (this.stuck.observe(this.isResizing, now) < recheckMs) return
    this.stuck.observe(false, now)
    log.warn('the replicas of the replication log do not match the members yet', { reason })
  }
}
