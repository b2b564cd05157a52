// One group of shards on this node: its replica if the node holds one, who leads it, and the connections to that
// leader. Groups have their own feeds and takeovers, so a node that dies interrupts only those that it has led.

import type { Socket } from 'node:net'
import { join, relative } from 'node:path'
import type { ClusterMember } from '../../../shared/cluster.ts'
import { registryGroup } from '../../../shared/placement.ts'
import { DataDirectoryError } from '../../store/files/node-directory.ts'
import type { Survivors } from '../../store/files/thread-storage.ts'
import type { BlockId } from '../../store/format/feed-record.ts'
import { lacksBlocks } from '../rules/epoch-ends.ts'
import type { NodeAddress } from '../rules/member-list.ts'
import { findNode, holdersOf } from '../rules/member-list.ts'
import type { ClusterFacts, GroupReport, NodeFacts, NodeStatus } from '../rules/membership.ts'
import { Membership, withoutReplica } from '../rules/membership.ts'
import { countPassedBytes } from './buffer-garbage.ts'
import type { ClientService } from './client-service.ts'
import { markDiverged } from './divergence.ts'
import { readFrame } from './frames.ts'
import type { Uplink } from './gateway-uplinks.ts'
import type { Held } from './holding.ts'
import { Holding } from './holding.ts'
import type { LeaderBroker } from './leader-broker.ts'
import type { LeadershipParts } from './leadership.ts'
import { Leadership } from './leadership.ts'
import { describeHolder, describeNode } from './member-views.ts'
import type { LinkRequest, NodeLinks, PeerRequest } from './node-links.ts'
import { relay } from './relay.ts'
import type { BridgeGreeting } from './remote-gateways.ts'
import type { ReplicationParts } from './replication.ts'
import { Replication } from './replication.ts'

export interface ShardGroupParts
  extends Omit<LeadershipParts, 'membership' | 'replication'>,
    Pick<ReplicationParts, 'nats' | 'onBlock'> {
  readonly links: NodeLinks
  readonly service: ClientService
  readonly addressOf: (name: string) => NodeAddress
  readonly facts: (now: number) => NodeFacts
  readonly cluster: () => ClusterFacts | undefined
  /** Why this node cannot lead the group, for reasons that lie outside of it. */
  readonly problem: (now: number) => string | undefined
  /** Undefined unless the node takes no clients for want of a leader. */
  readonly whyPaused: () => string | undefined
  readonly survivors: () => Survivors
  /** Another node has begun to take over. */
  readonly onClaim: () => void
}

/** The last leader that was seen serving, and the connections that lead to it. */
interface Route {
  readonly epoch: number
  readonly sockets: Set<Socket>
  /** It has begun to hand over. */
  isEnding: boolean
}

/** A client that connects during a takeover waits this long for the new leader. */
export const leaderWaitMs = 15_000
/** How long the links to a leader that has handed over are still read when the next one serves. */
const lastReadMs = 200

export class ShardGroup {
  readonly membership: Membership
  private readonly holding: Holding
  private readonly parts: ShardGroupParts
  private route: Route | undefined
  /** The links between shards of this group and shards that this node leads, with the epoch of their leader. */
  private readonly peerLinks: Map<Socket, number> = new Map()
  private latestEpoch = 0
  private expectedLeader: string | undefined
  /** Those who wait for a leader. They look again after each `wake`. */
  private readonly waiting: (() => void)[] = []

  constructor(parts: ShardGroupParts) {
    this.parts = parts
    this.membership = new Membership(parts.plan.own.name, [], parts.plan.timeoutMs)
    this.holding = new Holding({ ...parts, open: () => this.openReplica() })
    this.onMembers()
  }

  get held(): Held | undefined {
    return this.holding.held
  }

  /** The broker of this node, from the moment at which it tries to take the lead. */
  get broker(): LeaderBroker | undefined {
    return this.held?.leadership.broker
  }

  /** Resolves when the node follows the feed, if it holds the group. */
  start(): Promise<void> {
    return this.holding.start()
  }

  /** The member list has changed. */
  onMembers(): void {
    const { plan, group } = this.parts
    const { membership } = this
    const names = plan.members.nodes.map(({ name }) => name)
    membership.setMembers(names, holdersOf(plan.members, group))
    this.holding.set(membership.isHolder)
  }

  private openReplica(): Held {
    const { parts, membership } = this
    const { group, service, onFatal } = parts
    const replication: Replication = new Replication({
      ...parts,
      onLead: (leader) => leadership.broker?.start(leader, parts.survivors()),
      onDeposed: () => leadership.stepDown('another node has taken over'),
      onApplied: (id, ops, bytes) => {
        countPassedBytes(bytes)
        leadership.onApplied(id, ops)
        for (const gateway of service.gateways) gateway.onReplicaAdvanced(group)
      },
      onCopying: () => {
        for (const gateway of service.gateways) gateway.onReplicaLost(group)
      },
      onBroken: (error) =>
        onFatal(
          error instanceof DataDirectoryError
            ? error.message
            : `the replica cannot be synced to disk: ${String(error)}`,
        ),
      openSnapshot: async () =>
        parts.links.open(parts.addressOf(await this.awaitLeader()), {
          purpose: 'snapshot',
          group,
        }),
    })
    const leadership = new Leadership({ ...parts, membership, replication })
    return { replication, leadership }
  }

  status(now: number): NodeStatus {
    return { ...this.parts.facts(now), ...withoutReplica, ...this.report(now) }
  }

  report(now: number): GroupReport {
    const leader = this.claimant(now)?.name
    if (!this.membership.isHolder) return { leader }
    if (this.held === undefined) return { leader, problem: this.problem(now) }
    const { leadership, replication } = this.held
    return {
      epoch: leadership.epoch,
      serving: this.broker?.state === 'serving',
      leader,
      successor: leadership.successor(now),
      isPrepared: leadership.standby?.isPrepared === true,
      hasStandby: leadership.standby !== undefined,
      problem: this.problem(now),
      position: replication.position,
      epochEnds: replication.epochEnds,
      isEmpty: this.isEmpty,
    }
  }

  problem(now: number): string | undefined {
    const { held, parts } = this
    const outside = parts.problem(now)
    if (outside !== undefined) return outside
    if (held === undefined) return this.membership.isHolder ? 'it opens its replica' : undefined
    if (held.leadership.hasFailedLately(now)) return 'it has just failed as the leader'
    // An empty registry would begin a new cluster, to which all queues of the other groups are unknown.
    const lacksRegistry =
      parts.group === registryGroup && this.isEmpty && parts.cluster() !== undefined
    return held.replication.problem() ?? (lacksRegistry ? 'it needs a copy of the data' : undefined)
  }

  private get isEmpty(): boolean {
    return (this.held?.replication.position.epoch ?? 0) === 0
  }

  /** The node that leads, or is about to. */
  claimant(now: number): Pick<NodeStatus, 'name' | 'epoch' | 'serving' | 'successor'> | undefined {
    const leadership = this.held?.leadership
    const epoch = leadership?.epoch ?? 0
    const [serving, successor] = [this.broker?.state === 'serving', leadership?.successor(now)]
    const own = { name: this.parts.plan.own.name, epoch, serving, successor }
    return this.membership.leaderAfter(epoch, now) ?? (epoch > 0 ? own : undefined)
  }

  /** A leader that other nodes follow, but this one does not hear. */
  unheardLeader(now: number): string | undefined {
    if (this.claimant(now) !== undefined) return undefined
    const others = this.membership.alive(now)
    const heard = [this.parts.plan.own, ...others].map(({ name }) => name)
    return others.find(({ leader }) => leader && !heard.includes(leader))?.leader
  }

  /** A leader that this node hears, but cannot connect to. */
  unreachableLeader(now: number): string | undefined {
    return this.membership.unreachable(now).find((name) => name === this.claimant(now)?.name)
  }

  /** All members as nodes, with the role that they have in this group. */
  describeNodes(now: number): ClusterMember[] {
    const { leader, statuses } = this.statuses(now)
    return this.parts.plan.members.nodes.map(({ name }) => describeNode(name, leader, statuses))
  }

  describeHolders(now: number): ClusterMember[] {
    const { plan, group } = this.parts
    const { leader, statuses } = this.statuses(now)
    return holdersOf(plan.members, group).map((name) =>
      describeHolder(name, group, leader, statuses),
    )
  }

  private statuses(now: number): { leader: NodeStatus | undefined; statuses: NodeStatus[] } {
    const statuses = [this.status(now), ...this.membership.alive(now)]
    const claimant = this.claimant(now)
    return {
      statuses,
      leader: statuses.find(({ name }) => claimant?.serving && name === claimant.name),
    }
  }

  /** Acts on the state of the cluster, and returns the status of this node before that. */
  update(now: number): NodeStatus {
    const own = this.status(now)
    this.held?.leadership.update(own, now)
    const claimant = this.claimant(now)
    if (claimant === undefined) return own
    this.expectLeader(claimant.successor ?? claimant.name)
    if (claimant.epoch > this.latestEpoch) this.parts.onClaim()
    this.latestEpoch = Math.max(this.latestEpoch, claimant.epoch)
    for (const [link, epoch] of this.peerLinks) if (epoch < claimant.epoch) closeAsReplaced(link)
    if (claimant.serving && claimant.epoch !== this.route?.epoch) this.follow(claimant, own, now)
    if (claimant.serving) this.holding.onServed()
    if (claimant.epoch === this.route?.epoch && this.route.isEnding === claimant.serving) {
      this.route.isEnding = !claimant.serving
      if (this.route.isEnding)
        for (const gateway of this.parts.service.gateways) gateway.onLeaderLeaving()
    }
    return own
  }

  wake(): void {
    for (const wake of this.waiting.splice(0)) wake()
  }

  /**
   * Returns the name of the leader when it serves. With `mustStay`, one that has named its successor does not count.
   * Throws with the reason if there is none.
   */
  async awaitLeader(
    deadline: number = performance.now() + leaderWaitMs,
    mustStay = false,
  ): Promise<string> {
    for (let now = performance.now(); ; now = performance.now()) {
      const leader = this.claimant(now)
      if (this.parts.whyPaused() !== undefined) break
      const isLeaving = mustStay && leader?.successor !== undefined
      if (leader?.serving && leader.epoch === this.route?.epoch && !isLeaving) return leader.name
      if (now >= deadline) break
      await this.nextUpdate()
    }
    throw new Error(this.parts.whyPaused() ?? `node ${this.parts.plan.own.name} waits for a leader`)
  }

  /** Connects a gateway of this node with the shards of the leader. */
  async openUplink(name: string): Promise<Uplink> {
    const { plan, group, directory } = this.parts
    const leader = await this.awaitLeader()
    const broker = leader === plan.own.name ? this.broker : undefined
    const { route } = this
    const socket = await (broker?.openGateway(name) ??
      this.openToLeader(leader, { purpose: 'bridge', node: name, group }))
    const { shards, replica, succession } = await readFrame<BridgeGreeting>(socket)
    return {
      socket,
      shards,
      succession,
      localPath: (path) => join(directory.replica, relative(replica, path)),
      isLocal: broker !== undefined,
      hasLease: () => broker === undefined || this.hasLease(),
      isServing: () => route?.isEnding === false,
    }
  }

  /** See ConnectBackup. A leader that hands over would end before the backup. */
  async connectBackup(backup: Socket, onLeader: (name: string) => Promise<void>): Promise<void> {
    const request = { purpose: 'backup', group: this.parts.group } as const
    const leader = await this.awaitLeader(undefined, true)
    await onLeader(leader)
    if (leader === this.parts.plan.own.name) await this.serve(request, backup)
    else relay(backup, await this.openToLeader(leader, request), () => true)
  }

  /** See LinkedMember. A node that no longer leads can still finish a snapshot. */
  async openForStandby(purpose: 'standby' | 'snapshot'): Promise<Socket> {
    const { links, addressOf, group } = this.parts
    const leader = await this.awaitLeader()
    if (purpose === 'standby') return this.openToLeader(leader, { purpose })
    return links.open(addressOf(leader), { purpose, group })
  }

  /** See LinkedMember. */
  head(): BlockId {
    if (this.held === undefined || this.broker?.state !== 'serving' || !this.hasLease())
      throw new Error('the leader of its cluster has changed')
    return this.held.replication.position
  }

  openToLeader(leader: string, request: LinkRequest): Promise<Socket> {
    const { route, parts } = this
    return parts.links.open(parts.addressOf(leader), request, parts.plan.timeoutMs, (link) =>
      route?.sockets.add(link.once('close', () => route.sockets.delete(link))),
    )
  }

  /** See PeerLeaders. A leader cannot serve before it has these links, so they do not wait for that. */
  async openPeer(request: PeerRequest): Promise<Socket> {
    const { links, addressOf, plan } = this.parts
    for (;;) {
      const claimant = this.claimant(performance.now())
      if (claimant !== undefined) {
        return links.open(addressOf(claimant.name), request, plan.timeoutMs, (link) =>
          this.closeAfter(claimant.epoch, link),
        )
      }
      await this.nextUpdate()
    }
  }

  closeAfter(epoch: number, link: Socket): void {
    if (link.destroyed) return
    this.peerLinks.set(link, epoch)
    link.once('close', () => this.peerLinks.delete(link))
  }

  /** Serves a link that is meant for the leader. */
  async serve(request: LinkRequest, socket: Socket): Promise<void> {
    const { broker, held } = this
    if (request.purpose === 'peer' && broker !== undefined) await broker.acceptPeer(request, socket)
    else if (broker?.state !== 'serving') throw new Error('this node does not lead any more')
    else if (request.purpose === 'client')
      await broker.accept(request.protocol, request.origin, socket)
    else if (request.purpose === 'bridge')
      relay(socket, broker.openGateway(request.node), () => this.hasLease())
    // Without its lease, a leader may lack what its successor has confirmed.
    else if (request.purpose === 'backup') relay(socket, broker.openBackup(), () => this.hasLease())
    else if (request.purpose === 'handOver') {
      held?.leadership.handOver(`the lead is moved to ${request.to ?? 'another node'}`, request.to)
      socket.destroySoon()
    } else if (request.purpose === 'snapshot') await held?.replication.sendSnapshot(socket)
    else throw new Error(`this node knows no link for ${request.purpose}`)
  }

  private expectLeader(name: string): void {
    if (name === this.expectedLeader) return
    this.expectedLeader = name
    const { links, plan, service } = this.parts
    const node = findNode(plan.members, name)
    if (node === undefined || name === plan.own.name) return
    for (let left = service.servingCount; left > 0; left--) links.prepareBridge(node)
  }

  private nextUpdate(): Promise<void> {
    return new Promise((resolve) => this.waiting.push(resolve))
  }

  private hasLease(): boolean {
    return this.membership.hasLease(performance.now())
  }

  private follow(
    { name, epoch }: Pick<NodeStatus, 'name' | 'epoch'>,
    own: NodeStatus,
    now: number,
  ): void {
    const { group, log, onFatal } = this.parts
    const leader = this.membership.alive(now).find((each) => each.name === name) ?? own
    if (own.cluster !== undefined && own.cluster.clusterId !== leader.cluster?.clusterId) {
      onFatal(
        `the data of this node is from another cluster than that of the leader ${name}: one of the data directories is wrong or was emptied`,
      )
    }
    // A copy from the leader would replace the only data that has these blocks.
    if (lacksBlocks(leader, own)) onFatal(markDiverged(this.parts.directory.path, name))
    if (this.route !== undefined) closeRoute(this.route)
    this.route = { epoch, sockets: new Set(), isEnding: false }
    const whose = group === registryGroup ? '' : ` of shard group ${group}`
    log.info(`the leader${whose} is ${name}`, { epoch })
  }
}

/** The last deliveries of a leader that has handed over may still wait in its links. */
function closeRoute({ sockets, isEnding }: Route): void {
  const close = (): void => {
    for (const socket of sockets) closeAsReplaced(socket)
  }
  if (isEnding) setTimeout(close, lastReadMs).unref()
  else close()
}

/** Without the error, whoever waits for the handshake of the link would wait for ever. */
function closeAsReplaced(link: Socket): void {
  link.destroy(new Error('the leader has changed'))
}
