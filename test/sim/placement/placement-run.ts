// Nodes join, leave, die and are cut off while replicas move. The real rules decide who leads and what moves; copying
// and JetStream are models that take a while. The same seed gives the same run.

import { MemberChanges } from '../../../core/cluster/node/member-changes.ts'
import {
  describeHolder,
  describeNode,
  withGroups,
} from '../../../core/cluster/node/member-views.ts'
import type { MemberList } from '../../../core/cluster/rules/member-list.ts'
import {
  findNode,
  firstList,
  groupsOn,
  holdersOf,
} from '../../../core/cluster/rules/member-list.ts'
import type { NodeStatus } from '../../../core/cluster/rules/membership.ts'
import { Membership } from '../../../core/cluster/rules/membership.ts'
import { placeFirst } from '../../../core/cluster/rules/replica-placement.ts'
import type { ClusterMember } from '../../../shared/cluster.ts'
import { actionRefusal } from '../../../shared/cluster.ts'
import { createLog } from '../../../shared/log.ts'
import { Random } from '../random.ts'

const tickMs = 200
const timeoutMs = 1500
const letters = 'abcdefghijklmnopqrstuvwxyz'
const addressOf = (name: string) => ({ name, host: name, port: 1 })
const zoneOf = (name: string): string => `${letters.indexOf(name) % 3}`

class SimNode {
  isUp = true
  isCutOff = false
  diedAt = 0
  /** The groups of which it has all data, and by group the epoch in which it leads. */
  readonly copies = new Set<number>()
  readonly epochs = new Map<number, number>()
  readonly name: string
  readonly plan: { members: MemberList; timeoutMs: number; own: ReturnType<typeof addressOf> }
  memberships: Membership[] = []
  changes!: MemberChanges
  private readonly world: World

  constructor(world: World, name: string, members: MemberList) {
    this.world = world
    this.name = name
    this.plan = { members, timeoutMs, own: addressOf(name) }
    this.start()
  }

  start(): void {
    const { world, plan } = this
    this.isUp = true
    this.memberships = plan.members.holders.map(() => new Membership(this.name, [], timeoutMs))
    this.adopt(plan.members)
    this.changes = new MemberChanges({
      plan,
      log: createLog(() => {}),
      heard: () => this.statuses(0),
      describeNodes: () => this.describeNodes(),
      describeHolders: (group) => this.describeHolders(group),
      commit: (list) => world.commit(this, list),
      handOver: (group, leader) => world.handOver(group, leader),
      removeServers: async (names) => world.removeServers(names),
      placeFeed: async (group, on) =>
        world.placeFeed(
          group,
          on.map(({ name }) => name),
        ),
    })
  }

  adopt(members: MemberList): void {
    if (members.version < this.plan.members.version) return
    this.plan.members = members
    const names = members.nodes.map(({ name }) => name)
    for (const [group, membership] of this.memberships.entries()) {
      membership.setMembers(names, holdersOf(members, group))
      if (membership.isHolder) continue
      this.epochs.delete(group)
      if (this.copies.delete(group)) this.world.onCopyRemoved(group)
    }
    if (!names.includes(this.name)) this.isUp = false
  }

  status(group: number): NodeStatus {
    const { now, feedEpochs } = this.world
    const membership = this.memberships[group] as Membership
    const epoch = this.epochs.get(group) ?? 0
    const nodeProblem = membership.hasMajority(now) ? undefined : 'it is in a minority'
    const lacksCopy = membership.isHolder && !this.copies.has(group)
    return {
      name: this.name,
      members: this.plan.members,
      epoch,
      serving: epoch > 0,
      leader: membership.leaderAfter(epoch, now)?.name ?? (epoch > 0 ? this.name : undefined),
      successor: this.world.successors.get(group),
      nodeProblem,
      problem: nodeProblem ?? (lacksCopy ? 'it needs a copy' : undefined),
      position: { epoch: this.copies.has(group) ? feedEpochs[group] : 0, number: 1 },
      leads: this.epochs.size,
      inService: true,
      isServerCurrent: true,
      timeoutMs,
      unrouted: [],
      process: { tags: [['zone', zoneOf(this.name)]] },
    } as unknown as NodeStatus
  }

  describeNodes(): ClusterMember[] {
    const { members } = this.plan
    const statuses = this.statuses(0)
    const views = members.holders.map((_, group) => this.describeHolders(group))
    return members.nodes.map(({ name }) =>
      withGroups(describeNode(name, statuses[0], statuses), views, members),
    )
  }

  private describeHolders(group: number): ClusterMember[] {
    const statuses = this.statuses(group)
    const leader = statuses.find(({ name }) => name === statuses[0]?.leader)
    return holdersOf(this.plan.members, group).map((name) =>
      describeHolder(name, group, leader, statuses),
    )
  }

  private statuses(group: number): NodeStatus[] {
    return [this.status(group), ...(this.memberships[group]?.alive(this.world.now) ?? [])]
  }
}

class World {
  now = 0
  moves = 0
  readonly violations: string[] = []
  readonly feedEpochs: number[]
  readonly successors = new Map<number, string>()
  private readonly random: Random
  private readonly nodes = new Map<string, SimNode>()
  /** By group, the servers that have its feed. */
  private readonly feeds: string[][]
  /** By group, when each epoch has begun. */
  private readonly takeovers: number[][]
  private committed: MemberList

  constructor(seed: number) {
    this.random = new Random(seed)
    const names = [...letters.slice(0, this.random.between(3, 7))]
    const founders = names.map((name) => ({ name, zone: zoneOf(name), stored: [] }))
    this.committed = placeFirst(firstList(names.map(addressOf), names.length), founders)
    this.feeds = this.committed.holders.map((holders) => [...holders])
    this.feedEpochs = this.feeds.map(() => 1)
    this.takeovers = this.feeds.map(() => [])
    for (const name of names) {
      const node = new SimNode(this, name, this.committed)
      for (const group of groupsOn(this.committed, name)) node.copies.add(group)
      this.nodes.set(name, node)
    }
  }

  async run(): Promise<void> {
    const faults = { join: 4, leave: 4, kill: 4, killZone: 1, cutOff: 3, heal: 6 }
    for (let i = 0; i < 25; i++) {
      await this.pass(this.random.between(1, 30))
      this.fail(this.random.weighted(faults))
    }
    for (let calm = 0, i = 0; i < 300 && calm < 3; i++) {
      this.fail('heal')
      await this.pass(10)
      calm = this.unsettled() === undefined ? calm + 1 : 0
    }
    const unsettled = this.unsettled()
    if (unsettled !== undefined) this.violations.push(`in the end, ${unsettled}`)
  }

  commit(node: SimNode, list: MemberList): void {
    if (node.epochs.get(0) !== this.feedEpochs[0] || !this.reachesFeed(node, 0)) return
    if (list.version !== this.committed.version + 1) return
    if (this.committed.move && !list.move) this.moves++
    this.committed = list
    for (const { name } of list.nodes)
      if (!this.nodes.has(name)) this.nodes.set(name, new SimNode(this, name, list))
    // It may die before it tells anybody.
    if (this.random.chance(0.03)) this.kill(node)
    else node.adopt(list)
  }

  handOver(group: number, leader: string): void {
    const node = this.nodes.get(leader) as SimNode
    const [successor] =
      node.memberships[group]?.aliveHolders(this.now).filter(({ problem }) => !problem) ?? []
    if (successor === undefined || !node.epochs.delete(group)) return
    this.successors.set(group, successor.name)
  }

  removeServers(names: readonly string[]): undefined {
    for (const [group, servers] of this.feeds.entries())
      this.feeds[group] = servers.filter((name) => !names.includes(name))
  }

  placeFeed(group: number, on: readonly string[]): string | undefined {
    if (on.length < 3 || on.toSorted().join() === this.feeds[group]?.toSorted().join())
      return undefined
    const added = on.filter((name) => !this.feeds[group]?.includes(name))
    if (
      added.every((name) => this.isLive(name)) &&
      this.hasQuorum(group) &&
      this.random.chance(0.5)
    )
      this.feeds[group] = [...on]
    return 'it moves'
  }

  onCopyRemoved(group: number): void {
    const holders = holdersOf(this.committed, group)
    const copies = holders.filter((name) => this.nodes.get(name)?.copies.has(group))
    if (copies.length < 2)
      this.violations.push(`a copy of group ${group} is removed, and only ${copies} has one`)
  }

  private isLive(name: string): boolean {
    const node = this.nodes.get(name)
    return node?.isUp === true && !node.isCutOff
  }

  private hasQuorum(group: number): boolean {
    const servers = this.feeds[group] as string[]
    return servers.filter((name) => this.isLive(name)).length > servers.length / 2
  }

  private reachesFeed({ name }: SimNode, group: number): boolean {
    return this.isLive(name) && this.hasQuorum(group)
  }

  private registry(): SimNode | undefined {
    return [...this.nodes.values()].find(({ epochs }) => epochs.get(0) === this.feedEpochs[0])
  }

  private kill(node: SimNode): void {
    node.isUp = false
    node.diedAt = this.now
    node.epochs.clear()
  }

  private fail(fault: string): void {
    const members = this.committed.nodes.map(({ name }) => this.nodes.get(name) as SimNode)
    const victim = this.random.pick(members) as SimNode
    if (fault === 'kill') this.kill(victim)
    else if (fault === 'cutOff') victim.isCutOff = true
    else if (fault === 'leave') this.ask('leave', victim.name)
    else if (fault === 'join') this.ask('join', letters[this.nodes.size] as string)
    else if (fault === 'killZone') {
      for (const node of members) if (zoneOf(node.name) === zoneOf(victim.name)) this.kill(node)
    } else {
      for (const node of members) {
        node.isCutOff = false
        // A process that starts has to wait for its nats-server, by when the others have missed the last one.
        if (!node.isUp && this.now - node.diedAt > timeoutMs) node.start()
      }
    }
  }

  private ask(action: 'join' | 'leave', name: string): void {
    const leader = this.registry()
    const members = leader
      ?.describeNodes()
      .map((each) => ({ ...each, waiting: [name], resizing: leader.changes.resizing }))
    if (!leader || !members || actionRefusal(members, action, name) !== undefined) return
    leader.changes.onAsked(addressOf(name), this.now)
    leader.changes.begin(action, name, this.now)
  }

  private async pass(ticks: number): Promise<void> {
    for (let tick = 0; tick < ticks; tick++) {
      this.now += tickMs
      const running = [...this.nodes.values()].filter(({ isUp }) => isUp)
      this.ping(running)
      for (const node of running) for (const group of this.feeds.keys()) this.update(node, group)
      for (const group of this.feeds.keys()) this.checkLeases(running, group)
      if (this.now % 1000 === 0) await this.registry()?.changes.step(this.now)
    }
  }

  private ping(running: readonly SimNode[]): void {
    const statuses = new Map(
      running.map((node) => [node, this.feeds.map((_, group) => node.status(group))]),
    )
    const arrives = (from: SimNode, to: SimNode, sentAt?: number): boolean => {
      if (to === from || from.isCutOff || to.isCutOff || this.random.chance(0.3)) return false
      to.adopt(from.plan.members)
      for (const [group, status] of statuses.get(from)?.entries() ?? [])
        to.memberships[group]?.hear(status, this.now, sentAt)
      return true
    }
    for (const one of running)
      for (const other of running) if (arrives(one, other)) arrives(other, one, this.now)
  }

  private update(node: SimNode, group: number): void {
    const membership = node.memberships[group] as Membership
    const own = node.status(group)
    const shouldLead = membership.shouldLead(own, this.now)
    const isFenced = own.epoch !== this.feedEpochs[group] && this.reachesFeed(node, group)
    if (own.epoch > 0 && (own.leader !== node.name || own.problem || isFenced))
      node.epochs.delete(group)
    else if (own.epoch === 0 && shouldLead && node.isUp && this.reachesFeed(node, group)) {
      this.feedEpochs[group] = (this.feedEpochs[group] as number) + 1
      node.epochs.set(group, this.feedEpochs[group])
      this.takeovers[group]?.push(this.now)
      this.successors.delete(group)
      if (group === 0) node.adopt(this.committed)
    } else if (
      membership.isHolder &&
      own.leader !== undefined &&
      this.isLive(own.leader) &&
      this.random.chance(0.1)
    )
      node.copies.add(group)
  }

  private checkLeases(running: readonly SimNode[], group: number): void {
    const serving = running.filter(
      ({ epochs, memberships }) => epochs.has(group) && memberships[group]?.hasLease(this.now),
    )
    // Two that take over at once may both count the same vote until the next ping, and the fences decide between them.
    const [earlier = 0, later = 0] = this.takeovers[group]?.slice(-2) ?? []
    if (serving.length > 1 && later - earlier > timeoutMs)
      this.violations.push(`${serving.map(({ name }) => name)} all serve group ${group}`)
  }

  private unsettled(): string | undefined {
    const { committed } = this
    const leader = this.registry()
    if (leader === undefined) return 'the registry has no leader'
    // It waits for a node to join.
    if (committed.leaving !== undefined && committed.nodes.length <= 3) return undefined
    if (leader.changes.resizing) return `it waits: ${leader.changes.resizing.text}`
    const zones = new Set(committed.nodes.map(({ name }) => zoneOf(name))).size
    for (const [group, holders] of committed.holders.entries()) {
      const whole = holders.filter(
        (name) => findNode(committed, name) && this.nodes.get(name)?.copies.has(group),
      )
      if (whole.length !== Math.min(3, committed.nodes.length))
        return `group ${group} is on ${whole}`
      if (new Set(holders.map(zoneOf)).size !== zones) return `group ${group} lacks a zone`
      if (holders.length === 3 && holders.some((name) => !this.feeds[group]?.includes(name)))
        return `the feed of group ${group} is elsewhere`
    }
    return undefined
  }
}

export async function runPlacement(
  seed: number,
): Promise<{ moves: number; violations: readonly string[] }> {
  const world = new World(seed)
  await world.run()
  return world
}
