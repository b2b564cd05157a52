// The main thread of a cluster node. It connects the parts, and takes clients to the leader.

import { once } from 'node:events'
import type { Socket } from 'node:net'
import { join, relative } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { MessageChannel } from 'node:worker_threads'
import type { CommandAnswer, CommandName, CommandOf } from '../../shared/bus/commands.ts'
import type { ListeningAddress } from '../../shared/bus/mail.ts'
import type { ProcessFacts } from '../../shared/cluster.ts'
import type { Log } from '../../shared/log.ts'
import { warrenVersion } from '../../shared/version.ts'
import type { MemberList, NodeAddress } from '../cluster/member-list.ts'
import { findNode, namesOf } from '../cluster/member-list.ts'
import type { NodeStatus } from '../cluster/membership.ts'
import { Membership } from '../cluster/membership.ts'
import type { LoadedConfig } from '../config/load.ts'
import type { NatsServerParts } from '../feed/nats-server.ts'
import type { BlockId } from '../store/format/feed-record.ts'
import { countPassedBytes } from './buffer-garbage.ts'
import type { ClientService } from './client-service.ts'
import type { ClusterDirectory } from './cluster-directory.ts'
import { writeIdentity } from './cluster-directory.ts'
import type { ClusterPlan } from './cluster-plan.ts'
import { ConditionTimer } from './condition-timer.ts'
import type { MembersAnswer } from './formation.ts'
import { readFrame, writeFrame } from './frames.ts'
import { FreeSpaceWatch } from './free-space-watch.ts'
import { Leadership } from './leadership.ts'
import type { Uplink } from './node-gateway.ts'
import type { LinkRequest, NodeLinks } from './node-links.ts'
import { Pings } from './pings.ts'
import { relay } from './relay.ts'
import type { BridgeGreeting } from './remote-gateways.ts'
import { Replication } from './replication.ts'

export interface ClusterNodeParts {
  readonly loaded: LoadedConfig
  readonly plan: ClusterPlan
  readonly directory: ClusterDirectory
  readonly nats: NatsServerParts
  readonly isDiskStalled: () => boolean
  readonly log: Log
  readonly localToken: ProcessFacts['localToken']
  readonly listening: readonly ListeningAddress[]
  readonly links: NodeLinks
  /** `plan.members` has changed. */
  readonly onMembers: () => void
  readonly service: ClientService
  readonly onFatal: (text: string) => void
}

/** The last leader that was seen serving, and the connections that lead to it. */
interface Route {
  readonly epoch: number
  readonly sockets: Set<Socket>
  /** It has begun to hand over. */
  isEnding: boolean
}

const updateMs = 50
/** A client that connects during a takeover waits this long for the new leader. */
const leaderWaitMs = 15_000
const takeoverWaitMs = 1000
/** When a new leader serves, the nodes take about so long to restore their sessions there. */
const restoreMs = 150

export class ClusterNode {
  private readonly parts: ClusterNodeParts
  private readonly membership: Membership
  private readonly pings: Pings
  private readonly replication: Replication
  private readonly leadership: Leadership
  private readonly leaderless: ConditionTimer = new ConditionTimer()
  private readonly freeSpace: FreeSpaceWatch = new FreeSpaceWatch()
  private route: Route | undefined
  /** Those who wait for a leader. They look again after each `update`. */
  private readonly waiting: (() => void)[] = []
  private paused = true
  private drained = false
  private stopping = false
  private takesClients = false
  private announced = ''

  constructor(parts: ClusterNodeParts) {
    const { plan, onFatal } = parts
    const membership = new Membership(
      plan.own.name,
      plan.members.nodes.map(({ name }) => name),
      plan.timeoutMs,
    )
    const onChange = (): void => queueMicrotask(() => this.update())
    this.parts = parts
    this.membership = membership
    const status = (): NodeStatus => this.status(performance.now())
    const onStatus = ({ clusterId, members }: NodeStatus): void => {
      if ((this.replication.clusterId() ?? clusterId) === clusterId) this.adopt(members)
    }
    this.pings = new Pings({ ...parts, membership, status, onStatus, onNews: onChange })
    this.replication = new Replication({
      ...parts,
      hasMajority: () => membership.hasMajority(performance.now()),
      isOtherServerCurrent: () =>
        membership.alive(performance.now()).some((other) => other.isServerCurrent),
      freeSpace: this.freeSpace,
      onLead: (leader) => this.leadership.broker?.start(leader, this.nodesInService()),
      onDeposed: () => this.leadership.stepDown('another node has taken over'),
      onApplied: (id, ops, bytes) => {
        countPassedBytes(bytes)
        this.leadership.onApplied(id, ops)
        parts.service.gateway?.onReplicaAdvanced()
      },
      onCopying: () =>
        parts.service.gateway?.closeStreamReaders('it copies the data from the leader'),
      onBroken: (error) => onFatal(`the replica cannot be synced to disk: ${String(error)}`),
      openSnapshot: async () =>
        parts.links.open(this.addressOf(await this.awaitLeader()), { purpose: 'snapshot' }),
    })
    this.leadership = new Leadership({
      ...parts,
      membership,
      replication: this.replication,
      onChange,
      onCommittedMembers: (members) => this.adopt(members),
      onDrain: (name, drained) => this.tell(name, { purpose: 'drain', drained }),
      onReloadTls: () => {
        for (const { name } of plan.members.nodes) this.tell(name, { purpose: 'reloadTls' })
      },
    })
  }

  get position(): BlockId {
    return this.replication.position
  }

  /** Resolves when the node follows the feed, which may take until the other nodes are started. */
  async start(): Promise<void> {
    this.pings.start()
    void this.freeSpace.watch(this.parts.directory.path, this.parts.loaded.config)
    setInterval(() => this.update(), updateMs)
    await this.replication.start()
  }

  async stop(reason: string): Promise<void> {
    this.stopping = true
    await this.parts.service.close('shutdown')
    this.leadership.handOver(reason)
    while (this.leadership.broker !== undefined) await delay(5)
    this.update()
    await this.awaitSuccessor()
    const others = this.membership.alive(performance.now()).filter(({ problem }) => !problem)
    await this.replication.maintain(
      others.map(({ name }) => name),
      Number.POSITIVE_INFINITY,
    )
    this.replication.stop()
  }

  /** The requests of a takeover would have to be repeated if a nats-server left in the middle of it. */
  private async awaitSuccessor(): Promise<void> {
    if (this.leadership.successor(performance.now()) === undefined) return
    const deadline = performance.now() + takeoverWaitMs
    while (!this.servingLeader(performance.now()) && performance.now() < deadline) await delay(20)
    await delay(restoreMs)
  }

  /** Makes the listeners that run on this node read their certificates again. */
  reload(): void {
    this.parts.service.gateway?.post({ mail: 'reloadTls' })
    const { broker } = this.leadership
    if (broker?.state === 'serving') broker.post({ mail: 'reload' })
  }

  /** See RunningNode. Only the leader takes commands this way. */
  async admin<K extends CommandName>(command: CommandOf<K>): Promise<CommandAnswer<K>> {
    const { broker } = this.leadership
    if (broker?.state !== 'serving') throw new Error('this node does not lead')
    const { port1, port2 } = new MessageChannel()
    broker.post({ mail: 'admin', command, port: port2 })
    return (await once(port1, 'message').finally(() => port1.close()))[0]
  }

  /** Connects an HTTP client of this node with the leader. Throws with the reason if there is none. */
  async forward(protocol: string, client: Socket): Promise<void> {
    const { remoteAddress, remotePort = 0, localAddress = '', localPort = 0 } = client
    if (remoteAddress === undefined) throw new Error('the client has gone')
    const clusterNode = this.parts.plan.own.name
    const origin = { remoteAddress, remotePort, localAddress, localPort, clusterNode }
    const request = { purpose: 'client', protocol, origin } as const
    const deadline = performance.now() + leaderWaitMs
    for (;;) {
      const leader = await this.awaitLeader(deadline)
      if (leader === clusterNode) return this.serve(request, client)
      // The leader may have died a moment ago. Then the client goes to the next one.
      const link = await this.openToLeader(leader, request).catch(() => delay(updateMs))
      if (link !== undefined) return relay(client, link)
      if (client.destroyed) return
    }
  }

  /** Connects the gateway of this node with the shards of the leader. */
  async openUplink(): Promise<Uplink> {
    const leader = await this.awaitLeader()
    const node = this.parts.plan.own.name
    const broker = leader === node ? this.leadership.broker : undefined
    const { route } = this
    const socket = await (broker?.openBridge(node) ??
      this.openToLeader(leader, { purpose: 'bridge', node }))
    const { shards, replica } = await readFrame<BridgeGreeting>(socket)
    return {
      socket,
      shards,
      localPath: (path) => join(this.parts.directory.replica, relative(replica, path)),
      hasLease: () => broker === undefined || this.hasLease(),
      isServing: () => route?.isEnding === false,
    }
  }

  private async openToLeader(leader: string, request: LinkRequest): Promise<Socket> {
    const { route, parts } = this
    return parts.links.open(this.addressOf(leader), request, parts.plan.timeoutMs, (link) =>
      route?.sockets.add(link.once('close', () => route.sockets.delete(link))),
    )
  }

  private addressOf(name: string): NodeAddress {
    const node = findNode(this.parts.plan.members, name)
    if (node === undefined) throw new Error(`${name} has left the cluster`)
    return node
  }

  private adopt(members: MemberList): void {
    const { plan, directory, log, onMembers, onFatal } = this.parts
    if (members.version <= plan.members.version || this.stopping) return
    plan.members = members
    log.info(`the members are now ${namesOf(members)}`)
    this.membership.setMembers(members.nodes.map(({ name }) => name))
    this.pings.start()
    this.pings.sendNow()
    queueMicrotask(() => this.update())
    try {
      writeIdentity(directory.path, plan)
      onMembers()
    } catch (error) {
      onFatal(`the list of members cannot be stored: ${(error as Error).message}`)
    }
  }

  private nodesInService(): number {
    const now = performance.now()
    return [this.status(now), ...this.membership.alive(now)].filter((node) => node.inService).length
  }

  private hasLease(): boolean {
    return this.membership.hasLease(performance.now())
  }

  private async awaitLeader(deadline: number = performance.now() + leaderWaitMs): Promise<string> {
    for (let now = performance.now(); !this.paused && now < deadline; now = performance.now()) {
      const leader = this.servingLeader(now)
      if (leader !== undefined && leader.epoch === this.route?.epoch) return leader.name
      await new Promise<void>((resolve) => this.waiting.push(resolve))
    }
    throw new Error(this.whyPaused())
  }

  async serve(request: LinkRequest, socket: Socket): Promise<void> {
    const { broker } = this.leadership
    if (request.purpose === 'pings') {
      // A connection that ends is the first sign that a process has died.
      await this.pings.answer(socket).finally(() => this.pings.sendNow())
    } else if (request.purpose === 'members') {
      this.leadership.changes.onAsked(request.node)
      await writeFrame(socket, {
        isMember: true,
        list: this.parts.plan.members,
      } satisfies MembersAnswer)
      socket.destroySoon()
    } else if (request.purpose === 'drain') {
      this.drained = request.drained
      socket.destroySoon()
    } else if (request.purpose === 'reloadTls') {
      this.parts.service.gateway?.post({ mail: 'reloadTls' })
      socket.destroySoon()
    } else if (broker?.state !== 'serving') throw new Error('this node does not lead any more')
    else if (request.purpose === 'client') broker.accept(request.protocol, request.origin, socket)
    else if (request.purpose === 'bridge') {
      relay(socket, await broker.openBridge(request.node), () => this.hasLease())
    } else await this.replication.sendSnapshot(socket)
  }

  /** Sends a request that needs no answer to a node, which may be this one. */
  private tell(name: string, request: LinkRequest): void {
    this.parts.links.open(this.addressOf(name), request).then(
      (socket) => socket.destroy(),
      ({ message }: Error) => this.parts.log.warn(`node ${name} cannot be reached: ${message}`),
    )
  }

  private status(now: number): NodeStatus {
    const { name } = this.parts.plan.own
    const { epoch, broker } = this.leadership
    return {
      name,
      epoch,
      serving: broker?.state === 'serving',
      leader: this.membership.leaderAfter(epoch, now)?.name ?? (epoch > 0 ? name : undefined),
      successor: this.leadership.successor(now),
      isPrepared: this.leadership.standby?.isPrepared === true,
      members: this.parts.plan.members,
      problem: this.problem(now),
      drained: this.drained,
      inService: this.parts.service.isOpen,
      timeoutMs: this.parts.plan.timeoutMs,
      position: this.replication.position,
      isServerCurrent: this.replication.server.isCurrent,
      isDiskLow: this.freeSpace.isLow,
      clusterId: this.replication.clusterId(),
      process: {
        version: warrenVersion,
        pid: process.pid,
        uptimeMs: Math.round(now),
        memoryUsed: process.memoryUsage.rss(),
        ports: this.parts.listening.map(({ port }) => port),
        localToken: this.parts.localToken,
      },
    }
  }

  private problem(now: number): string | undefined {
    if (this.stopping && this.leadership.broker === undefined) return 'it is stopping'
    if (!this.membership.hasMajority(now)) return 'it is in a minority'
    if (this.leadership.hasFailedLately(now)) return 'it has just failed as the leader'
    return this.replication.problem()
  }

  private servingLeader(now: number): NodeStatus | undefined {
    const leader = this.membership.leaderAfter(this.leadership.epoch, now) ?? this.status(now)
    return leader.serving ? leader : undefined
  }

  private whyPaused(): string {
    const { members, own } = this.parts.plan
    const alive = [own, ...this.membership.alive(performance.now())].map(({ name }) => name)
    const down = members.nodes.map(({ name }) => name).filter((name) => !alive.includes(name))
    const state = this.problem(performance.now()) ?? 'it waits for a leader'
    const missing = down.length > 0 ? `, and does not hear ${down.join(', ')}` : ''
    return `node ${own.name} is paused: ${state}${missing}`
  }

  private update(): void {
    const now = performance.now()
    const own = this.status(now)
    this.leadership.update(own, now)
    const news = [
      own.epoch,
      own.serving,
      own.leader,
      own.successor,
      own.isPrepared,
      own.problem,
      own.drained,
      own.inService,
    ].join()
    if (news !== this.announced) this.pings.sendNow()
    this.announced = news

    const leader = this.servingLeader(now)
    if (leader !== undefined && leader.epoch !== this.route?.epoch) this.follow(leader, own)
    const claimant = this.membership.leaderAfter(own.epoch, now) ?? own
    if (claimant.epoch === this.route?.epoch) this.route.isEnding = !claimant.serving
    const isCutOff = own.leader === undefined || !this.membership.hasMajority(now)
    if (this.leaderless.observe(isCutOff, now) > this.parts.plan.timeoutMs) this.paused = true
    else if (leader !== undefined && !isCutOff) this.paused = false
    for (const wake of this.waiting.splice(0)) wake()

    const takesClients = !this.paused && !this.drained
    if (takesClients === this.takesClients || this.stopping) return
    this.takesClients = takesClients
    const { service, log } = this.parts
    if (takesClients) return void service.open()
    const reason = this.paused ? this.whyPaused() : 'Node was put into maintenance mode'
    log.warn(`clients are disconnected and refused: ${reason}`)
    void service.close(reason)
  }

  private follow({ name, epoch, clusterId }: NodeStatus, own: NodeStatus): void {
    if (own.clusterId !== undefined && own.clusterId !== clusterId) {
      this.parts.onFatal(
        `the data of this node is from another cluster than that of the leader ${name}: one of the data directories is wrong or was emptied`,
      )
    }
    for (const socket of this.route?.sockets ?? [])
      socket.destroy(new Error('the leader has changed'))
    this.route = { epoch, sockets: new Set(), isEnding: false }
    this.parts.log.info(`the leader is ${name}`, { epoch })
  }
}
