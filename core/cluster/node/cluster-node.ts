// The main thread of a cluster node. It connects the parts, and takes clients to the leaders.

import type { Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import type { Audit } from '../../../shared/audit.ts'
import type { CommandAnswer, CommandName, CommandOf } from '../../../shared/bus/commands.ts'
import type { LogLine } from '../../../shared/bus/mail.ts'
import { setWallOffset } from '../../../shared/bus/wall-clock.ts'
import type {
  ClusterMember,
  LeaderMove,
  NodeAction,
  ProcessFacts,
} from '../../../shared/cluster.ts'
import { actionRefusal, majorityOf, movesTo } from '../../../shared/cluster.ts'
import type { ListeningAddress } from '../../../shared/listening-address.ts'
import type { ErrorFields, Log } from '../../../shared/log.ts'
import { createLog } from '../../../shared/log.ts'
import type { NodeAnswer, NodeRequest } from '../../../shared/node-control.ts'
import { groupOfShard, registryGroup, registryShard } from '../../../shared/placement.ts'
import type { LoadedConfig } from '../../node/config/load.ts'
import { isSet } from '../../node/config/resolution.ts'
import type { NodeControl } from '../../node/supervisor/node-control.ts'
import { until } from '../../node/supervisor/until.ts'
import { replicaFolder } from '../../store/files/layout.ts'
import type { Survivors } from '../../store/files/thread-storage.ts'
import { feedStart } from '../../store/format/feed-record.ts'
import type { NatsServer, NatsServerParts } from '../nats/nats-server.ts'
import { removeServers } from '../nats/server-removal.ts'
import { feedName, placeFeed } from '../nats/stream-placement.ts'
import type { ClusterClock } from '../rules/cluster-clock.ts'
import type { MemberList, NodeAddress } from '../rules/member-list.ts'
import { describeChange, findNode, holdersOf, namesOf } from '../rules/member-list.ts'
import type { ClusterFacts, NodeFacts, NodeStatus } from '../rules/membership.ts'
import { newsOf } from '../rules/membership.ts'
import { Admission } from './admission.ts'
import { acceptBackups } from './backup-relay.ts'
import { BrokerMemory } from './broker-memory.ts'
import type { CertificateWatch } from './certificate-watch.ts'
import type { ClientService } from './client-service.ts'
import type { ClusterDirectory } from './cluster-directory.ts'
import { knownFacts, readClusterFacts, writeIdentity } from './cluster-directory.ts'
import type { ClusterPlan } from './cluster-plan.ts'
import type { ClusterStandbyLink, LinkedMember } from './cluster-standby-link.ts'
import type { MembersAnswer } from './formation.ts'
import { readFrame, writeFrame } from './frames.ts'
import { FreeSpaceWatch } from './free-space-watch.ts'
import { LeaderSpread } from './leader-spread.ts'
import type { Leadership } from './leadership.ts'
import { LogForwarder } from './log-forwarder.ts'
import { MemberChanges } from './member-changes.ts'
import { withGroups } from './member-views.ts'
import type { LinkRequest, NodeLinks } from './node-links.ts'
import type { PeerLeaders } from './other-leaders.ts'
import { Pings } from './pings.ts'
import { ProcessReport } from './process-report.ts'
import { relayHttp } from './relay.ts'
import { ServerKeeper } from './server-keeper.ts'
import { digestSettings } from './setting-digests.ts'
import { leaderWaitMs, ShardGroup } from './shard-group.ts'

export interface ClusterNodeParts {
  readonly loaded: LoadedConfig
  readonly plan: ClusterPlan
  readonly directory: ClusterDirectory
  readonly nats: NatsServerParts
  readonly natsServer: NatsServer
  readonly log: Log
  readonly audit: Audit
  readonly control: NodeControl
  readonly certificates: CertificateWatch
  readonly localToken: ProcessFacts['localToken']
  readonly listening: readonly ListeningAddress[]
  readonly links: NodeLinks
  readonly clock: ClusterClock
  /** `plan.members` has changed. */
  readonly onMembers: () => void
  readonly service: ClientService
  readonly standby: ClusterStandbyLink | undefined
  readonly onFatal: (text: string) => void
}

const updateMs = 50
const answerMs = 30_000
const takeoverWaitMs = 1000
/** When a new leader serves, the nodes take about so long to restore their sessions there. */
const restoreMs = 150
/** Nodes that get their signals within this time stop together. */
const togetherMs = 200
/** A node that stops waits so long for its own takeover, and for another leader that stops too. */
const ownTakeoverMs = 2000
const otherLeaderMs = 8000

export class ClusterNode {
  readonly leaders: PeerLeaders = {
    connect: (group, name) => this.group(group).openUplink(name),
    position: (group) => this.group(group).held?.replication.position ?? feedStart,
    isAbsent: (group) => this.admission.isAbsent(group),
    openPeer: (group, request) => this.group(group).openPeer(request),
    closeAfter: (group, epoch, link) => this.group(group).closeAfter(epoch, link),
  }
  private readonly parts: ClusterNodeParts
  private readonly groups: readonly ShardGroup[]
  /** The group with the registry. Its leader also serves HTTP, and changes the members. */
  private readonly first: ShardGroup
  private readonly pings: Pings
  private readonly changes: MemberChanges
  private readonly spread: LeaderSpread = new LeaderSpread()
  private readonly server: ServerKeeper
  private readonly admission: Admission
  private readonly freeSpace: FreeSpaceWatch = new FreeSpaceWatch()
  private readonly memory: BrokerMemory = new BrokerMemory()
  private readonly logForwarder: LogForwarder = new LogForwarder((lines) => this.forwardLog(lines))
  private readonly report: ProcessReport
  private readonly askedReplicas: number | undefined
  private cluster: ClusterFacts | undefined
  private drained = false
  private isFavoured = false
  private stopping = false
  private announced = ''

  constructor(parts: ClusterNodeParts) {
    const length = parts.loaded.config['cluster.leaders']
    this.parts = parts
    const settings = digestSettings(parts.loaded.config)
    this.report = new ProcessReport({ ...parts, settings, freeSpace: this.freeSpace })
    if (isSet(parts.loaded.lines, 'cluster.replicas'))
      this.askedReplicas = Number(parts.loaded.config['cluster.replicas'])
    this.cluster = knownFacts(parts.directory.path)
    this.groups = Array.from({ length }, (_, group) => this.createGroup(group))
    this.first = this.group(registryGroup)
    this.admission = new Admission({ ...parts, groups: this.groups })
    const { membership } = this.first
    this.changes = new MemberChanges({
      ...parts,
      heard: (now) => [this.facts(now), ...membership.alive(now)],
      describeNodes: (now) => this.describeMembers(now),
      describeHolders: (group, now) => this.group(group).describeHolders(now),
      commit: (list) => this.first.broker?.post({ mail: 'commitMembers', list }),
      handOver: (group, leader) => this.tell(leader, { purpose: 'handOver', group }),
      removeServers: (names) => removeServers(parts.nats, names),
      placeFeed: (group, on) => placeFeed(this.server.requests, feedName(group), on),
    })
    this.server = new ServerKeeper({
      ...parts,
      groups: this.groups,
      membership,
      freeSpace: this.freeSpace,
    })
    this.pings = new Pings({
      settings,
      ...parts,
      memberships: this.groups.map((group) => group.membership),
      status: () => this.first.status(performance.now()),
      otherGroups: () => this.groups.slice(1).map((group) => group.report(performance.now())),
      isFollower: (name) =>
        this.groups.some(
          ({ broker }, group) =>
            broker !== undefined &&
            (group === registryGroup || holdersOf(parts.plan.members, group).includes(name)),
        ),
      onStatus: (status) => this.learnFrom(status),
      onNews: this.onChange,
    })
  }

  private readonly onChange = (): void => queueMicrotask(() => this.update())

  private createGroup(group: number): ShardGroup {
    const { parts } = this
    const { plan, directory, log } = parts
    const logWithGroup = createLog((level, msg, fields) =>
      log[level](msg, { ...(fields as ErrorFields), group }),
    )
    return new ShardGroup({
      ...parts,
      group,
      log: parts.loaded.config['cluster.leaders'] === 1 ? log : logWithGroup,
      directory: { ...directory, replica: replicaFolder(directory.path, group) },
      leaders: this.leaders,
      onBlock: (before, block) => parts.standby?.onBlock(group, before, block),
      memory: this.memory,
      addressOf: (name) => this.addressOf(name),
      facts: (now) => this.facts(now),
      cluster: () => this.cluster,
      problem: (now) => this.problem(group, now),
      whyPaused: () => this.admission.whyPaused(),
      hasServed: () => this.admission.hasServed,
      survivors: () => this.survivors(),
      describeMembers: (now) =>
        group === registryGroup
          ? this.describeMembers(now)
          : this.group(group).describeHolders(now),
      describeGroup: (now) => this.group(group).describeHolders(now),
      handOversTo: (name, now) =>
        this.leaderships.filter((each) => each.successor(now) === name).length,
      onMaintenance: (now) => group === registryGroup && this.maintain(now),
      onChange: this.onChange,
      onClaim: () => this.dropUnheard(),
      onAction: (action, node) => this.act(action, node),
      onCommittedMembers: (members) => this.adopt(members),
      live: () => parts.control.live,
      askNode: (name, request) => this.askNode(name, request),
      onReloadTls: () => {
        for (const { name } of plan.members.nodes) this.tell(name, { purpose: 'reloadTls' })
      },
    })
  }

  private group(number: number): ShardGroup {
    return this.groups[number] as ShardGroup
  }

  private get leaderships(): Leadership[] {
    return this.groups.flatMap(({ held }) => held?.leadership ?? [])
  }

  /** Resolves when the node follows the feeds, which may take until the other nodes are started. */
  async start(): Promise<void> {
    this.pings.start()
    void this.freeSpace.watch(this.parts.directory.path, () => this.parts.control.live.diskLimit)
    setInterval(() => this.update(), updateMs)
    void this.server.watch()
    void acceptBackups(this.parts.directory.scratch, (group, ...backup) =>
      this.group(group).connectBackup(...backup),
    )
    await Promise.all(this.groups.map((group) => group.start()))
  }

  /** Resolves when nats-server may start. With the data of another cluster, it could overwrite that of this one. */
  async awaitOwnCluster(): Promise<void> {
    const { membership } = this.first
    const id = this.cluster?.clusterId
    const { log, onFatal, plan } = this.parts
    if (id === undefined) return
    log.info('nats-server is started when this node hears a majority of its cluster')
    let logged = ''
    while (!membership.isMajorityOf(id, performance.now())) {
      const others = membership
        .alive(performance.now())
        .filter(({ cluster }) => (cluster?.clusterId ?? id) !== id)
      const text = `the data of this node is from another cluster than that of ${others.map(({ name }) => name).join(', ')}`
      if (others.length >= majorityOf(plan.members.nodes))
        onFatal(`${text}: check its data directory`)
      if (others.length > 0 && text !== logged)
        log.warn(`${text}, so it waits: start the other nodes, or empty the wrong data directory`)
      logged = text
      await delay(updateMs)
    }
  }

  async stop(reason: string): Promise<void> {
    const { groups } = this
    this.stopping = true
    this.update()
    const together = delay(togetherMs)
    // A takeover that is broken off counts as a crash.
    await until(() => !this.leaderships.some(({ isTakingOver }) => isTakingOver), ownTakeoverMs)
    await this.parts.service.close('shutdown')
    for (const leadership of this.leaderships) leadership.handOver(reason)
    while (groups.some(({ broker }) => broker !== undefined)) await delay(5)
    this.update()
    await together
    // A leader needs a majority in order to commit that it has stopped in order.
    const isNeeded = ({ membership }: ShardGroup) =>
      membership.leaderAfter(0, performance.now())?.isStopping
    await until(() => !groups.some(isNeeded), otherLeaderMs)
    await Promise.all(groups.map((group) => this.leave(group)))
  }

  /** The requests of a takeover would have to be repeated if a nats-server left in the middle of it. */
  private async leave(group: ShardGroup): Promise<void> {
    if (group.held === undefined) return
    const { leadership, replication } = group.held
    if (leadership.successor(performance.now()) !== undefined) {
      const deadline = performance.now() + takeoverWaitMs
      while (!group.claimant(performance.now())?.serving && performance.now() < deadline)
        await delay(20)
      await delay(restoreMs)
    }
    const others = group.membership
      .aliveHolders(performance.now())
      .filter(({ problem }) => !problem)
    await replication.maintain(
      others.map(({ name }) => name),
      Number.POSITIVE_INFINITY,
    )
    await replication.stop()
  }

  /** Makes the listeners that run on this node read their certificates again. */
  reload(): void {
    this.reloadGatewayTls()
    for (const { broker } of this.groups)
      if (broker?.state === 'serving') broker.post({ mail: 'reload' })
  }

  /** An operator has changed the settings of this node. */
  setLive(): void {
    for (const { broker } of this.groups) broker?.updateSettings()
  }

  publishLog(line: Omit<LogLine, 'node'>): void {
    this.logForwarder.add({ ...line, node: this.parts.plan.own.name })
  }

  private async forwardLog(lines: readonly LogLine[]): Promise<void> {
    const leader = await this.first.awaitLeader()
    if (leader === this.parts.plan.own.name) return this.onLogLines(lines)
    const socket = await this.parts.links.open(this.addressOf(leader), { purpose: 'log', lines })
    socket.destroy()
  }

  private onLogLines(lines: readonly LogLine[]): void {
    const { broker } = this.first
    if (broker?.state === 'serving')
      broker.post({ mail: 'tellShard', shard: registryShard, told: { mail: 'logLines', lines } })
  }

  private async askNode(name: string, request: NodeRequest): Promise<NodeAnswer> {
    const { control, links, plan } = this.parts
    if (name === plan.own.name) return control.carryOut(request)
    try {
      const socket = await links.open(this.addressOf(name), { purpose: 'control', request })
      socket.setTimeout(answerMs, () => socket.destroy(new Error('it does not answer')))
      return await readFrame<NodeAnswer>(socket).finally(() => socket.destroy())
    } catch (error) {
      return { failure: `Node ${name} cannot be reached: ${(error as Error).message}` }
    }
  }

  private reloadGatewayTls(): void {
    void this.parts.certificates.look()
    this.parts.service.post({ mail: 'reloadTls' })
  }

  /** See RunningNode. Only the leader of the registry takes commands this way. */
  async admin<K extends CommandName>(command: CommandOf<K>): Promise<CommandAnswer<K>> {
    const { broker } = this.first
    if (broker?.state !== 'serving') throw new Error('this node does not lead')
    return broker.ask((port) => ({ mail: 'admin', command, port }))
  }

  forStandby(): LinkedMember {
    return {
      log: this.parts.log,
      admin: (command) => this.admin(command),
      facts: () => this.cluster,
      openToLeader: (group, purpose) => this.group(group).openForStandby(purpose),
      head: (group) => this.group(group).head(),
    }
  }

  /** Connects an HTTP client of this node with the leader. Throws with the reason if there is none. */
  async forward(protocol: string, client: Socket, since: number): Promise<void> {
    const { remoteAddress, remotePort = 0, localAddress = '', localPort = 0 } = client
    if (remoteAddress === undefined) throw new Error('the client has gone')
    const clusterNode = this.parts.plan.own.name
    const origin = { remoteAddress, remotePort, localAddress, localPort, clusterNode }
    const request = { purpose: 'client', protocol, origin } as const
    const deadline = since + leaderWaitMs
    do {
      // A leader that hands over could end in the middle of the request.
      const leader = await this.first.awaitLeader(deadline, true)
      if (leader === clusterNode) return this.serve(request, client)
      // The leader may have died a moment ago. Then the client goes to the next one.
      const link = await this.first.openToLeader(leader, request).catch(() => delay(updateMs))
      if (link === undefined) continue
      // A client that never closes its side must not keep a link that the leader has ended.
      link.once('end', () => link.destroy())
      return relayHttp(client, link)
    } while (!client.destroyed && performance.now() < deadline)
    throw new Error(`node ${clusterNode} cannot reach the leader`)
  }

  async serve(request: LinkRequest, socket: Socket): Promise<void> {
    if (request.purpose === 'pings') {
      // A connection that ends is the first sign that a process has died.
      await this.pings.answer(socket).finally(() => this.pings.sendNow())
    } else if (request.purpose === 'members') {
      this.changes.onAsked(request.node)
      await writeFrame(socket, {
        isMember: true,
        list: this.parts.plan.members,
      } satisfies MembersAnswer)
      socket.destroySoon()
    } else if (request.purpose === 'standby') {
      if (this.parts.standby?.serve(socket) !== true) socket.destroy()
    } else if (request.purpose === 'drain') {
      this.drained = request.drained
      socket.destroySoon()
    } else if (request.purpose === 'favour') {
      this.isFavoured = request.isFavoured
      socket.destroySoon()
    } else if (request.purpose === 'control') {
      await writeFrame(socket, await this.parts.control.carryOut(request.request))
      socket.destroySoon()
    } else if (request.purpose === 'log') {
      this.onLogLines(request.lines)
      socket.destroySoon()
    } else if (request.purpose === 'reloadTls') {
      this.reloadGatewayTls()
      socket.destroySoon()
    } else await this.group(this.groupFor(request)).serve(request, socket)
  }

  private groupFor(request: LinkRequest): number {
    if (request.purpose === 'peer') return groupOfShard(request.to, this.groups.length)
    return 'group' in request ? request.group : registryGroup
  }

  private addressOf(name: string): NodeAddress {
    const node = findNode(this.parts.plan.members, name)
    if (node === undefined) throw new Error(`${name} has left the cluster`)
    return node
  }

  private learnFrom({ cluster, members, epoch, position }: NodeStatus): void {
    // A node that only claims the lead may have the data of another cluster.
    if (this.cluster === undefined && epoch > 0 && position.epoch === epoch)
      this.learnFacts(cluster)
    if (this.cluster === undefined || this.cluster.clusterId === cluster?.clusterId)
      this.adopt(members)
  }

  private learnFacts(facts: ClusterFacts | undefined): void {
    if (facts === undefined) return
    this.cluster = facts
    this.storeIdentity()
    this.pings.sendNow()
  }

  private adopt(members: MemberList): void {
    const { plan, log, onMembers } = this.parts
    const before = plan.members
    if (members.version <= before.version || this.stopping) return
    plan.members = members
    for (const line of describeChange(before, members)) log.info(line)
    // The list is stored first, so that no restart finds a replica gone which the node believes to hold.
    this.storeIdentity(() => {
      for (const group of this.groups) group.onMembers()
      if (namesOf(members) !== namesOf(before)) onMembers()
    })
    this.pings.start()
    this.pings.sendNow()
    this.onChange()
  }

  private storeIdentity(then?: () => void): void {
    const { plan, directory, onFatal } = this.parts
    try {
      writeIdentity(directory.path, plan, this.cluster)
      then?.()
    } catch (error) {
      onFatal(`the list of members cannot be stored: ${(error as Error).message}`)
    }
  }

  private describeMembers(now: number): ClusterMember[] {
    const { changes, parts } = this
    const own = { waiting: changes.waiting(now), resizing: changes.resizing }
    const views = this.groups.map((group) => group.describeHolders(now))
    return this.first
      .describeNodes(now)
      .map((node) => withGroups(node, views, parts.plan.members))
      .map((member) => (member.name === parts.plan.own.name ? { ...member, ...own } : member))
  }

  /** The leader of the registry calls this once a second. */
  private maintain(now: number): void {
    void this.changes.step(now)
    const move = this.spread.look(this.describeMembers(now), now)
    if (move !== undefined) this.moveLead(move)
  }

  /** Carries out what an operator has asked the leader of the registry for. */
  private act(action: NodeAction, node: string): void {
    const members = this.describeMembers(performance.now())
    // The API has checked this too, but on an older state.
    const refusal = actionRefusal(members, action, node)
    if (refusal !== undefined)
      this.parts.log.warn(`the request to ${action} is not carried out: ${refusal}`)
    else if (action === 'drain' || action === 'revive')
      this.tell(node, { purpose: 'drain', drained: action === 'drain' })
    else if (action === 'join' || action === 'leave')
      this.changes.begin(action, node, performance.now())
    else {
      for (const { name } of members.filter(({ role }) => role !== 'down'))
        this.tell(name, { purpose: 'favour', isFavoured: action === 'lead' && name === node })
      if (action === 'spread') this.spread.ask()
      else for (const move of movesTo(members, node)) this.moveLead(move)
    }
  }

  private moveLead({ group, from, to }: LeaderMove): void {
    this.tell(from, { purpose: 'handOver', group, to })
  }

  /** Sends a request that needs no answer to a node, which may be this one. */
  private tell(name: string, request: LinkRequest): void {
    this.parts.links.open(this.addressOf(name), request).then(
      (socket) => socket.destroy(),
      ({ message }: Error) => this.parts.log.warn(`node ${name} cannot be reached: ${message}`),
    )
  }

  /** A new leader knows no clients of a node that is down, so the other leaders have to forget them too. */
  private dropUnheard(): void {
    if (this.groups.length === 1 || this.admission.isPaused) return
    for (const name of this.admission.unheardNodes()) this.parts.links.drop(name)
  }

  private survivors(): Survivors {
    const now = performance.now()
    const nodes = [this.facts(now), ...this.first.membership.alive(now)]
    const gateways = nodes.reduce((sum, node) => sum + node.gateways, 0)
    // A drained node is not in service either, but has followed until now.
    return { gateways, isRestart: gateways === 0 && this.admission.isPaused }
  }

  private facts(now: number): NodeFacts {
    const { plan, service } = this.parts
    return {
      name: plan.own.name,
      members: plan.members,
      cluster: this.cluster,
      askedReplicas: this.askedReplicas,
      nodeProblem: this.nodeProblem(now),
      drained: this.drained,
      isFavoured: this.isFavoured,
      inService: service.isOpen,
      gateways: service.servingCount,
      leads: this.leaderships.filter(({ epoch }) => epoch > 0).length,
      unreachable: this.first.membership.unreachable(now),
      unrouted: this.server.routes.unrouted,
      timeoutMs: plan.timeoutMs,
      isServerCurrent: this.server.isCurrent,
      isDiskLow: this.freeSpace.isLow,
      diskShortage: this.freeSpace.shortage,
      isStopping: this.stopping,
      isMemoryHigh: this.memory.isHigh,
      process: this.report.at(now),
    }
  }

  private nodeProblem(now: number): string | undefined {
    if (!this.first.membership.hasMajority(now)) return 'it is in a minority'
    if (this.first.membership.isUnreachable(now))
      return `the other nodes cannot connect to its port ${this.parts.plan.own.port}`
    return this.parts.natsServer.isDiskStalled ? 'its disk has stalled' : this.server.problem()
  }

  private problem(group: number, now: number): string | undefined {
    if (this.stopping && this.group(group).broker === undefined) return 'it is stopping'
    const problem = this.nodeProblem(now)
    if (problem !== undefined) return problem
    // All leaders have to reach each other. Of two that do not, the one with the higher group gives way.
    for (const lower of this.groups.slice(0, group)) {
      const leader = lower.unheardLeader(now)
      if (leader !== undefined) return `it does not hear ${leader}, which leads other shards`
      const name = lower.unreachableLeader(now)
      if (name !== undefined) return `it cannot connect to ${name}, which leads other shards`
    }
    return undefined
  }

  private update(): void {
    const { groups } = this
    const { clock } = this.parts
    const now = performance.now()
    setWallOffset(clock.offset())
    if (this.cluster === undefined) this.learnFacts(readClusterFacts(this.parts.directory.replica))
    const statuses = groups.map((group) => group.update(now))
    clock.leader = statuses[registryGroup]?.leader ?? clock.leader
    const news = newsOf(statuses[registryGroup] as NodeStatus, statuses)
    if (news !== this.announced) this.pings.sendNow()
    this.announced = news

    this.admission.update(now)
    for (const group of groups) group.wake()
    if (!this.stopping) this.admission.apply(this.drained)
  }
}
