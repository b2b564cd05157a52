// The main thread of a cluster node. It connects the parts, and takes clients to the leader.

import type { Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import type { ProcessFacts } from '../../shared/cluster.ts'
import type { Log } from '../../shared/log.ts'
import { warrenVersion } from '../../shared/version.ts'
import type { NodeStatus } from '../cluster/membership.ts'
import { Membership } from '../cluster/membership.ts'
import type { LoadedConfig } from '../config/load.ts'
import type { NatsServerParts } from '../feed/nats-server.ts'
import type { ClusterDirectory } from './cluster-directory.ts'
import type { ClusterPlan } from './cluster-plan.ts'
import { deriveKey } from './cluster-plan.ts'
import { ConditionTimer } from './condition-timer.ts'
import { Leadership } from './leadership.ts'
import type { LinkRequest } from './node-links.ts'
import { NodeLinks } from './node-links.ts'
import { Pings } from './pings.ts'
import { relay } from './relay.ts'
import { Replication } from './replication.ts'

export interface ClusterNodeParts {
  readonly loaded: LoadedConfig
  readonly plan: ClusterPlan
  readonly directory: ClusterDirectory
  readonly nats: NatsServerParts
  readonly log: Log
  readonly localToken: ProcessFacts['localToken']
  /** The node takes clients from now on, or with a reason no longer. */
  readonly onService: (refusal: string | undefined) => void
  readonly onFatal: (text: string) => void
}

const updateMs = 50
/** A client that connects during a takeover waits this long for the new leader. */
const leaderWaitMs = 15_000

export class ClusterNode {
  private readonly parts: ClusterNodeParts
  private readonly membership: Membership
  private readonly links: NodeLinks
  private readonly pings: Pings
  private readonly replication: Replication
  private readonly leadership: Leadership
  private readonly leaderless: ConditionTimer = new ConditionTimer()
  /** The last leader that was seen serving, and the connections that lead to it. */
  private route: { readonly epoch: number; readonly sockets: Set<Socket> } | undefined
  private paused = true
  private drained = false
  private stopping = false
  private takesClients = false
  private announced = ''

  constructor(parts: ClusterNodeParts) {
    const { plan, loaded, onFatal } = parts
    const membership = new Membership(plan.own.name, plan.nodes.length, plan.timeoutMs)
    const links = new NodeLinks(plan, deriveKey(loaded.config, 'links'))
    const onChange = (): void => queueMicrotask(() => this.update())
    this.parts = parts
    this.membership = membership
    this.links = links
    const status = (): NodeStatus => this.status(performance.now())
    this.pings = new Pings({ ...parts, links, membership, status, onNews: onChange })
    this.replication = new Replication({
      ...parts,
      onLead: (leader) => this.leadership.broker?.start(leader),
      onDeposed: () => this.leadership.stepDown('another node has taken over'),
      onApplied: (id, ops) => this.leadership.onApplied(id, ops),
      onBroken: (error) => onFatal(`the replica cannot be synced to disk: ${String(error)}`),
      openSnapshot: async () => links.open(await this.awaitLeader(), { purpose: 'snapshot' }),
    })
    this.leadership = new Leadership({
      ...parts,
      membership,
      replication: this.replication,
      onChange,
      onDrain: (name, drained) => this.drain(name, drained),
    })
  }

  /** Resolves when the node follows the feed, which may take until the other nodes are started. */
  async start(): Promise<void> {
    await this.links.listen((request, socket) => this.serve(request, socket))
    this.pings.start()
    setInterval(() => this.update(), updateMs)
    await this.replication.start()
  }

  async stop(reason: string): Promise<void> {
    this.stopping = true
    this.leadership.handOver(reason)
    while (this.leadership.broker !== undefined) await delay(5)
    this.update()
    const others = this.membership.alive(performance.now()).filter(({ problem }) => !problem)
    await this.replication.maintain(
      others.map(({ name }) => name),
      Number.POSITIVE_INFINITY,
    )
    this.replication.stop()
  }

  /** Connects a client of this node with the leader. Throws with the reason if there is none. */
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
      const { route, links, parts } = this
      // The leader may have died a moment ago. Then the client goes to the next one.
      const link = await links
        .open(leader, request, parts.plan.timeoutMs)
        .catch(() => delay(updateMs))
      if (link === undefined) continue
      route?.sockets.add(link.once('close', () => route.sockets.delete(link)))
      return relay(client, link)
    }
  }

  private async awaitLeader(deadline: number = performance.now() + leaderWaitMs): Promise<string> {
    for (let now = performance.now(); !this.paused && now < deadline; now = performance.now()) {
      const leader = this.servingLeader(now)
      if (leader !== undefined && leader.epoch === this.route?.epoch) return leader.name
      await delay(10)
    }
    throw new Error(this.whyPaused())
  }

  private async serve(request: LinkRequest, socket: Socket): Promise<void> {
    const { broker } = this.leadership
    if (request.purpose === 'pings') {
      // A connection that ends is the first sign that a process has died.
      await this.pings.answer(socket).finally(() => this.pings.sendNow())
    } else if (request.purpose === 'drain') {
      this.drained = request.drained
      socket.destroySoon()
    } else if (broker?.state !== 'serving') throw new Error('this node does not lead any more')
    else if (request.purpose === 'client') broker.accept(request.protocol, request.origin, socket)
    else await this.replication.sendSnapshot(socket)
  }

  private drain(name: string, drained: boolean): void {
    this.links.open(name, { purpose: 'drain', drained }).then(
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
      problem: this.problem(now),
      drained: this.drained,
      position: this.replication.position,
      clusterId: this.replication.clusterId(),
      process: {
        version: warrenVersion,
        pid: process.pid,
        uptimeMs: Math.round(now),
        memoryUsed: process.memoryUsage.rss(),
        localToken: this.parts.localToken,
      },
    }
  }

  private problem(now: number): string | undefined {
    if (this.stopping) return 'it is stopping'
    if (!this.membership.hasMajority(now)) return 'it is in a minority'
    if (this.leadership.hasFailedLately(now)) return 'it has just failed as the leader'
    return this.replication.problem()
  }

  private servingLeader(now: number): NodeStatus | undefined {
    const leader = this.membership.leaderAfter(this.leadership.epoch, now) ?? this.status(now)
    return leader.serving ? leader : undefined
  }

  private whyPaused(): string {
    const { nodes, own } = this.parts.plan
    const alive = [own, ...this.membership.alive(performance.now())].map(({ name }) => name)
    const down = nodes.map(({ name }) => name).filter((name) => !alive.includes(name))
    const state = this.problem(performance.now()) ?? 'it waits for a leader'
    const missing = down.length > 0 ? `, and does not hear ${down.join(', ')}` : ''
    return `node ${own.name} is paused: ${state}${missing}`
  }

  private update(): void {
    const now = performance.now()
    const own = this.status(now)
    this.leadership.update(own, now)
    const news = [own.epoch, own.serving, own.leader, own.problem, own.drained].join()
    if (news !== this.announced) this.pings.sendNow()
    this.announced = news

    const leader = this.servingLeader(now)
    if (leader !== undefined && leader.epoch !== this.route?.epoch) this.follow(leader, own)
    const isCutOff = own.leader === undefined || !this.membership.hasMajority(now)
    if (this.leaderless.observe(isCutOff, now) > this.parts.plan.timeoutMs) this.paused = true
    else if (leader !== undefined && !isCutOff) this.paused = false

    const takesClients = !this.paused && !this.drained
    if (takesClients === this.takesClients || this.stopping) return
    this.takesClients = takesClients
    if (takesClients) this.parts.onService(undefined)
    else this.parts.onService(this.paused ? this.whyPaused() : 'Node was put into maintenance mode')
  }

  private follow({ name, epoch, clusterId }: NodeStatus, own: NodeStatus): void {
    if (own.clusterId !== undefined && own.clusterId !== clusterId) {
      this.parts.onFatal(
        `the data of this node is from another cluster than that of the leader ${name}: one of the data directories is wrong or was emptied`,
      )
    }
    for (const socket of this.route?.sockets ?? []) socket.destroy()
    this.route = { epoch, sockets: new Set() }
    this.parts.log.info(`the leader is ${name}`, { epoch })
  }
}
