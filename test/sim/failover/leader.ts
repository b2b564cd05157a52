// The leader of one group of shards: real shards and logs, on a disk in memory that stands for the replicated files.
// It starts, hands over and treats gateways as core/cluster/node/leader-broker.ts and remote-gateways.ts do.

import { MessageChannel } from 'node:worker_threads'
import { LostLinks } from '../../../core/cluster/failover/succession.ts'
import { shardStarts } from '../../../core/node/supervisor/shard-starts.ts'
import type { Declarations } from '../../../core/shard/registry/declarations.ts'
import { deleteNonDurable } from '../../../core/shard/registry/non-durable.ts'
import { provision, registrySettings } from '../../../core/shard/registry/provision.ts'
import { Shard } from '../../../core/shard/shard.ts'
import { PackedChanges } from '../../../core/store/metadata/packed-changes.ts'
import { restore } from '../../../core/store/metadata/restoration.ts'
import { applyBatches } from '../../../core/store/metadata/row-batch.ts'
import type { WalLog } from '../../../core/store/wal/wal-log.ts'
import { Arena, createArena } from '../../../shared/bus/arena.ts'
import { Bridge } from '../../../shared/bus/bridge.ts'
import { createDoorbell } from '../../../shared/bus/doorbell.ts'
import { createLink, createNodeWords } from '../../../shared/bus/link.ts'
import type { ShardStart } from '../../../shared/bus/mail.ts'
import { isRingEmpty } from '../../../shared/bus/ring.ts'
import { groupOfShard, registryGroup, registryShard } from '../../../shared/placement.ts'
import { TopologyDigests } from '../../../shared/topology/topology-digests.ts'
import { SteppedStorage } from '../../support/stepped-storage.ts'
import { SimMetadata } from './metadata.ts'
import { SimPeer } from './peer.ts'
import type { Task } from './scheduler.ts'
import { Process } from './scheduler.ts'
import { Wire } from './wire.ts'
import type { World } from './world.ts'
import { arenaBytes, failureTimeoutMs, runBridge } from './world.ts'

/** What one leader of a group leaves to the next. */
export class GroupFiles {
  epoch = 0
  stoppedCleanly = false
  lostLinks = ''
}

interface ShardThread {
  readonly shard: Shard
  readonly mail: (() => void)[]
  isStopped: boolean
}

interface RemoteGateway {
  readonly wire: Wire
  readonly detach: () => void
  readonly isRead: () => boolean
  isSending: boolean
}

const handOverMs = 2000

export class SimLeader extends Process {
  readonly lostLinks: LostLinks
  readonly threads: ShardThread[] = []
  readonly peers: SimPeer[] = []
  readonly gateways: Map<string, RemoteGateway> = new Map()
  isHandingOver = false
  private readonly world: World
  private readonly files: GroupFiles
  private readonly starts: readonly ShardStart[]
  private readonly metadata: SimMetadata
  private readyShards = 0
  private lastLink = 1_000_000

  /** `survivors` is the number of gateways that it waits for. */
  constructor(world: World, group: number, files: GroupFiles, survivors: number) {
    super()
    const { config, groups, scheduler } = world
    const { stoppedCleanly } = files
    this.world = world
    this.files = files
    this.lostLinks = new LostLinks(
      { previous: files.epoch, epoch: ++files.epoch, stoppedCleanly },
      {
        read: () => files.lostLinks,
        overwrite: (text) => {
          files.lostLinks = text
        },
      },
    )
    files.stoppedCleanly = false
    this.metadata = new SimMetadata(world.registryRows, (mail) => this.threads[0]?.mail.push(mail))
    scheduler.repeat(this, () => {
      for (const work of this.metadata.work.splice(0, scheduler.random.between(1, 20))) work()
    })
    const { port1 } = new MessageChannel()
    port1.close()
    const facts = { salt: 1, stoppedCleanly }
    this.starts = shardStarts(
      config,
      // Each link, shard and read keeps a slab open, and gateways may not take the spare ones.
      createArena(2 * arenaBytes),
      createNodeWords(),
      port1,
      facts,
      2 * groups * arenaBytes,
    )
    const isOwn = ({ shard }: ShardStart): boolean => groupOfShard(shard, groups) === group
    const ownShards = this.starts.filter(isOwn).map(({ shard }) => shard)
    for (const start of this.starts.filter(isOwn)) {
      const shard = this.startShard(start)
      shard.requests.takeover.begin({
        gateways: survivors,
        waitMs: failureTimeoutMs,
        shards: ownShards,
      })
      if (start.shard === registryShard) this.restoreRegistry(shard, survivors === 0)
      if (group !== registryGroup) this.preload(shard)
      for (const peer of this.starts)
        if (!isOwn(peer)) this.peers.push(new SimPeer(scheduler, this, start, peer.shard))
    }
  }

  get isServing(): boolean {
    return this.isAlive && !this.isHandingOver && this.readyShards === this.threads.length
  }

  /** Returns the gateway's end of a new link. */
  openGateway(name: string): Wire {
    const { scheduler } = this.world
    this.gateways.get(name)?.detach()
    const { arena, nodeWords, bells: shardBells } = this.starts[0] as ShardStart
    const [wire, bell] = [new Wire(scheduler.random), createDoorbell()]
    const links = shardBells.map(() => ({
      ...createLink(++this.lastLink, new Arena(arena).slabCount),
      isRemote: true,
    }))
    const linkOf = ({ state }: Shard) => links[state.shard] as (typeof links)[number]
    this.tellShards((shard) => shard.addGateway(linkOf(shard), bell, name))
    const bridge: Bridge = Bridge.forCore(
      wire,
      { arena, nodeWords, bell, shardBells, links },
      ({ meta }) => {
        if (meta === 'askPosition')
          bridge.send({ meta: 'position', epoch: 0, number: scheduler.now() })
      },
    )
    const process = new Process()
    const detach = (): void => {
      const isMoving = this.isHandingOver
      process.end()
      if (this.isAlive && !isMoving) this.lostLinks.add(name)
      wire.end()
      this.gateways.delete(name)
      this.tellShards((shard) => shard.loseGateway(linkOf(shard).id, isMoving))
    }
    const isRead = (): boolean => links.every(({ toGateway }) => isRingEmpty(toGateway))
    const gateway = { wire, detach, isRead, isSending: true }
    const mayStay = (): boolean => this.isHandingOver && !wire.isEnded
    const onLeaving = () => this.tellShards((shard) => shard.onGatewayLeaves(linkOf(shard).id))
    runBridge(scheduler, process, bridge, wire, function* () {
      yield* scheduler.until(() => links.every(({ toShard }) => isRingEmpty(toShard)), 200)
      gateway.isSending = false
      if (mayStay()) onLeaving()
      yield* scheduler.until(() => !mayStay())
      detach()
    })
    this.gateways.set(name, gateway)
    return wire.other
  }

  crash(): void {
    for (const { wire } of this.gateways.values()) wire.cut()
    for (const peer of this.peers) peer.link?.cut()
    this.end()
  }

  override end(): void {
    super.end()
    for (const { detach } of this.gateways.values()) detach()
    for (const peer of this.peers) peer.link?.end()
  }

  *handOver(): Task {
    const { threads, peers, gateways } = this
    const { scheduler } = this.world
    const sending = () => [...gateways.values()].filter(({ isSending }) => isSending)
    this.tellShards((shard) => shard.requests.takeover.onConsumersLeave())
    this.isHandingOver = true
    if (!(yield* scheduler.until(() => sending().length === 0, handOverMs)))
      this.world.onDisorder('the hand-over waits no longer')
    for (const { detach } of sending()) detach()
    for (const peer of peers) peer.leave()
    if (!(yield* scheduler.until(() => peers.every(({ isQuiet }) => isQuiet), 500)))
      this.world.onDisorder('the other leaders are not waited for')
    this.tellShards((shard) => shard.finish())
    if (!(yield* scheduler.until(() => threads.every(({ shard }) => shard.isFinished), 500)))
      this.world.onDisorder('the shards have not finished')
    for (const thread of threads) {
      const log = thread.shard.state.log as WalLog
      thread.isStopped = true
      log.stop()
      yield* scheduler.until(() => {
        log.flush()
        log.urge()
        return log.isSettled()
      })
      thread.shard.onLogClosed()
    }
    yield* scheduler.until(() => this.metadata.work.length === 0)
    this.files.stoppedCleanly = true
    if (!(yield* scheduler.until(() => gateways.values().every(({ isRead }) => isRead()), 200)))
      this.world.onDisorder('the last deliveries are not waited for')
    this.end()
  }

  private tellShards(work: (shard: Shard) => void): void {
    for (const { shard, mail } of this.threads) mail.push(() => work(shard))
  }

  private startShard(start: ShardStart): Shard {
    const { config, scheduler } = this.world
    const { random, now, wall } = scheduler
    const storage = new SteppedStorage(start, {
      disk: this.world.disk,
      folder: `shard-${start.shard}`,
      queueMemoryBudget: config.queue_memory_budget,
      tracksDeliveries: true,
      wall,
    })
    const { shard: index, shards, arena } = start
    const shard = new Shard({
      shard: index,
      shards,
      arena,
      storage: storage.store,
      metadata: this.metadata,
      registry: {
        ...registrySettings(config, (size) => new Uint8Array(size).map(() => random.next())),
        isClustered: true,
      },
      random: () => random.next(),
      replicatesTransient: config['cluster.replicate_transient'],
      digests: new TopologyDigests('secret'),
      onRecovered: index === registryShard ? undefined : () => this.readyShards++,
      report: (...[, text]) => {
        if (text.startsWith('the takeover goes on without'))
          this.world.onLateGateway(`shard ${index}: ${text}`)
        else scheduler.note(`shard ${index}: ${text}`)
      },
    })
    for (const [peer, toPeer] of start.toShards.entries())
      if (toPeer)
        shard.addPeer(peer, toPeer, start.fromShards[peer] as SharedArrayBuffer, createDoorbell())
    const thread: ShardThread = { shard, mail: [], isStopped: false }
    this.threads.push(thread)
    shard.setTime(now(), wall())
    scheduler.repeat(this, () => storage.log.turn())
    scheduler.repeat(this, () => storage.readers.turn())
    scheduler.repeat(this, () => {
      if (thread.isStopped) return
      shard.setTime(now(), wall())
      while (thread.mail.length > 0) thread.mail.shift()?.()
      shard.turn(now(), wall())
      shard.sweep()
    })
    return shard
  }

  /** A standby may have got any number of the registry's rows, also some that the registry has not applied yet. */
  private preload({ state }: Shard): void {
    const { registryRows, scheduler } = this.world
    const all = registryRows.declarations
    const count = scheduler.random.between(0, 2 * all.length)
    state.topology.become(restore(applyBatches([], all.slice(0, count))).changes)
  }

  private restoreRegistry({ requests }: Shard, isRestart: boolean): void {
    const declarations = requests.declarations as Declarations
    const changes = new PackedChanges()
    const rows = applyBatches([], this.world.registryRows.declarations)
    const { lastId, provisioned } = restore(rows, (change) => changes.add(change))
    const ready = (): void => void this.readyShards++
    declarations.restore(changes.take(), { lastId }, () =>
      provision(declarations, this.world.config, provisioned, () =>
        requests.recover(() => (isRestart ? deleteNonDurable(declarations, ready) : ready())),
      ),
    )
  }
}
