// Three gateways, the leaders of the groups of shards, and the faults that can hit them. The election and the replication
// are left out, since sim/feed covers them: a new leader simply finds what the last one has written.

import { MemoryDisk } from '../../../core/embedded/storage/memory-disk.ts'
import { replyIdMin } from '../../../core/shard/state/queue-table.ts'
import type { Config } from '../../../shared/config/schema.ts'
import { groupOfShard, registryGroup } from '../../../shared/placement.ts'
import { SimGateway } from './gateway.ts'
import { GroupFiles, SimLeader } from './leader.ts'
import { StoredRows } from './metadata.ts'
import type { Scheduler, Task } from './scheduler.ts'
import { Process } from './scheduler.ts'
import { Wire } from './wire.ts'
import type { World } from './world.ts'
import { failureTimeoutMs } from './world.ts'

export const faults = [
  'handOver',
  'crashLeader',
  'stopGateway',
  'killGateway',
  'killNode',
  'freezeNode',
  'cutUplink',
  'cutPeer',
  'partition',
] as const
/** The clients of most workloads expect no refusals, so they cannot do with `loseGroup`. */
export type Fault = (typeof faults)[number] | 'loseGroup'

export class SimCluster extends Process implements World {
  readonly scheduler: Scheduler
  readonly config: Config
  readonly registryRows: StoredRows = new StoredRows()
  readonly groups: number
  readonly disk: MemoryDisk = new MemoryDisk()
  readonly leaders: SimLeader[] = []
  readonly gateways: SimGateway[] = []
  /** There have been only orderly hand-overs. */
  isOrderly = true
  hadLateGateway = false
  /** A registry has found no node in service, and so has deleted the queues that are not durable. */
  hadRestart = false
  /** The groups that get no leader for now. */
  readonly lost: Set<number> = new Set()
  /** The groups that are served, but that the first gateway cannot reach and takes for absent. */
  readonly hidden: Set<number> = new Set()
  /** How often each group was lost or hidden. */
  readonly losses: number[] = []
  /** Clients begin new work. */
  hasTraffic = false

  constructor(scheduler: Scheduler, config: Config, groups: number) {
    super()
    this.scheduler = scheduler
    this.config = config
    this.groups = groups
    for (let group = 0; group < groups; group++) {
      const files = new GroupFiles()
      const survivors = (): number =>
        this.gateways.filter(
          (each) => each.isAlive && each.isInService && each.frozenUntil <= scheduler.now(),
        ).length
      this.keepAlive(
        this.leaders,
        () => {
          this.hadRestart ||= group === registryGroup && files.epoch > 0 && survivors() === 0
          return new SimLeader(this, group, files, survivors())
        },
        () => !this.lost.has(group),
      )
      this.losses.push(0)
    }
    for (const name of ['node-a', 'node-b', 'node-c'])
      this.keepAlive(this.gateways, () => new SimGateway(this, name, this.leaders))
    if (groups > 1) scheduler.repeat(this, () => this.connectSomePeers())
  }

  get isWhole(): boolean {
    return (
      this.leaders.every(({ isServing }) => isServing) &&
      this.gateways.every(
        ({ isAlive, journal, uplinks }) =>
          isAlive &&
          [...journal.groups].every(
            ([group, { isOpen }]) => isOpen && uplinks.get(group)?.leader.isServing,
          ),
      )
    )
  }

  /** What is still there, although all clients have gone. */
  leftover(): string | undefined {
    for (const { name, journal, thread } of this.gateways) {
      if ([...journal.groups.values()].some((group) => !group.isSettled()))
        return `an unanswered request of ${name}`
      if ([...thread.loop.port.connections.values()].length > 0) return `a connection on ${name}`
    }
    for (const { shard } of this.leaders.flatMap(({ threads }) => threads)) {
      const { ends, queues, topology } = shard.state
      if (ends.some(({ connectionCount }) => connectionCount > 0))
        return `a connection on shard ${shard.state.shard}`
      if (queues.loaded.keys().some((id) => id < 0 && id >= replyIdMin))
        return `a reply queue on shard ${shard.state.shard}`
      const exclusive = [...topology.queuesById.values()].find(({ owner }) => owner !== undefined)
      if (exclusive !== undefined) return `the exclusive queue '${exclusive.name}'`
    }
    return undefined
  }

  onDisorder(what: string): void {
    this.scheduler.note(what)
    this.isOrderly = false
  }

  onLateGateway(what: string): void {
    this.onDisorder(what)
    this.hadLateGateway = true
  }

  cause(fault: Fault): void {
    const { scheduler } = this
    const { random } = scheduler
    const group = random.below(this.groups)
    const [leader, gateway] = [
      this.leaders[group] as SimLeader,
      random.pick(this.gateways) as SimGateway,
    ]
    scheduler.note(`FAULT ${fault} (group ${group}, ${gateway.name})`)
    if (fault !== 'handOver' || !this.isWhole) this.isOrderly = false
    this.hadLateGateway ||= ['freezeNode', 'cutUplink', 'partition'].includes(fault)
    if (fault === 'handOver' && leader.isServing) scheduler.start(leader, leader.handOver())
    if (fault === 'crashLeader' || fault === 'killNode') leader.crash()
    if (fault === 'killGateway' || fault === 'killNode') gateway.end()
    if (fault === 'stopGateway') scheduler.start(gateway, gateway.stop())
    if (fault === 'cutUplink') gateway.uplinks.get(group)?.wire.cut()
    if (fault === 'cutPeer') random.pick(leader.peers)?.link?.cut()
    if (fault === 'partition') scheduler.start(this, this.partition(gateway, group))
    if (fault === 'loseGroup' && group !== registryGroup)
      scheduler.start(this, this.loseForSomeTime(group))
    if (fault === 'freezeNode') {
      if (random.chance(0.5)) leader.crash()
      scheduler.start(this, this.freeze(gateway))
    }
  }

  /** The group stays without a leader until it is taken out of `lost`. */
  lose(group: number): void {
    this.onDisorder(`FAULT group ${group} is lost`)
    this.lost.add(group)
    this.leaders[group]?.crash()
    this.scheduler.start(this, this.spreadAbsence(group, ++(this.losses[group] as number)))
  }

  hide(group: number): void {
    this.onLateGateway(`FAULT group ${group} is hidden`)
    this.hidden.add(group)
    this.losses[group] = (this.losses[group] as number) + 1
    this.scheduler.start(this, this.keepHidden(group))
  }

  private *keepHidden(group: number): Task {
    for (; this.hidden.has(group); yield* this.scheduler.sleep(20)) {
      const gateway = this.gateways[0] as SimGateway
      gateway.unreachable.add(group)
      gateway.uplinks.get(group)?.wire.cut()
      if (gateway.isAlive && gateway.frozenUntil <= this.scheduler.now())
        gateway.beginAbsence(group)
    }
    this.gateways[0]?.unreachable.delete(group)
  }

  private *loseForSomeTime(group: number): Task {
    this.lose(group)
    yield* this.scheduler.sleep(this.scheduler.random.below(4 * failureTimeoutMs))
    this.lost.delete(group)
  }

  /** Each journal learns of it at a time of its own. */
  private *spreadAbsence(group: number, loss: number): Task {
    const { scheduler } = this
    const { random } = scheduler
    yield* scheduler.sleep(random.below(failureTimeoutMs))
    while (this.lost.has(group) && this.losses[group] === loss) {
      const gateway = random.pick(this.gateways) as SimGateway
      if (gateway.isAlive && gateway.frozenUntil <= scheduler.now()) gateway.beginAbsence(group)
      const peers = this.leaders.flatMap((leader) => (leader.isAlive ? leader.peers : []))
      random
        .pick(peers.filter(({ peer }) => groupOfShard(peer, this.groups) === group))
        ?.beginAbsence()
      yield* scheduler.sleep(random.below(20))
    }
  }

  /** Each leader gives the gateway up at a time of its own. */
  private *freeze(gateway: SimGateway): Task {
    const { scheduler } = this
    gateway.frozenUntil = scheduler.now() + scheduler.random.below(5 * failureTimeoutMs)
    yield* scheduler.sleep(failureTimeoutMs)
    for (const leader of this.leaders) {
      if (scheduler.now() < gateway.frozenUntil) leader.gateways.get(gateway.name)?.detach()
      yield* scheduler.sleep(scheduler.random.below(failureTimeoutMs / 2))
    }
  }

  /** The gateway loses one leader for some time, and goes on with the others. */
  private *partition(gateway: SimGateway, group: number): Task {
    gateway.unreachable.add(group)
    gateway.uplinks.get(group)?.wire.cut()
    yield* this.scheduler.sleep(this.scheduler.random.below(4 * failureTimeoutMs))
    gateway.unreachable.delete(group)
  }

  /** Adds a process to the list, and replaces it some time after each end. */
  private keepAlive<P extends Process>(list: P[], create: () => P, mayStart = () => true): void {
    const { scheduler } = this
    const index = list.push(create()) - 1
    function* replace(): Task {
      for (;;) {
        yield* scheduler.until(() => list[index]?.isAlive === false)
        yield* scheduler.sleep(2 ** scheduler.random.below(8))
        yield* scheduler.until(mayStart)
        list[index] = create()
        if (scheduler.random.chance(0.3)) scheduler.disturb()
      }
    }
    scheduler.start(this, replace())
    this.atEnd.push(() => list[index]?.end())
  }

  /** Of two groups, the one with the higher number connects. */
  private connectSomePeers(): void {
    const { random } = this.scheduler
    const peers = this.leaders.flatMap((leader) => (leader.isAlive ? leader.peers : []))
    const from = random.pick(peers)
    if (from === undefined || from.link !== undefined) return
    const to = peers.find(({ shard, peer }) => shard === from.peer && peer === from.shard)
    if (
      to === undefined ||
      groupOfShard(from.shard, this.groups) < groupOfShard(to.shard, this.groups)
    )
      return
    const link = new Wire(random)
    from.use(link)
    to.use(link.other)
  }
}
