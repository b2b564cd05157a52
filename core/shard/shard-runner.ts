// A shard with all that it needs around it: what it has on disk, the metadata if it has the registry, and
// the mail of the supervisor. Whoever has a thread for it calls `turn` (worker.ts, local-shard.ts).

import { randomBytes, randomInt } from 'node:crypto'
import { hostname } from 'node:os'
import type { MessagePort } from 'node:worker_threads'
import { receiveMessageOnPort } from 'node:worker_threads'
import { assert } from '../../shared/assert.ts'
import type { CommandName, OperatorCommand } from '../../shared/bus/commands.ts'
import { unpack } from '../../shared/bus/control.ts'
import { Doorbell } from '../../shared/bus/doorbell.ts'
import { NodeWord } from '../../shared/bus/link.ts'
import type { ShardMail, ShardStart, ThreadReport } from '../../shared/bus/mail.ts'
import { wallNow } from '../../shared/bus/wall-clock.ts'
import { monotonicNow } from '../../shared/clock.ts'
import { isClustered } from '../../shared/config/cluster-settings.ts'
import type { Config } from '../../shared/config/schema.ts'
import { categorized } from '../../shared/log.ts'
import { nodeNameOn } from '../../shared/node-name.ts'
import { groupOfShard, registryShard, shardsOfGroup } from '../../shared/placement.ts'
import { collectAsAsked } from '../../shared/system/garbage.ts'
import { systemExchanges } from '../../shared/topology/system-exchanges.ts'
import { TopologyDigests } from '../../shared/topology/topology-digests.ts'
import { shardFolder } from '../store/files/layout.ts'
import type { PreloadSink, Survivors } from '../store/files/thread-storage.ts'
import { openThreadStorage } from '../store/files/thread-storage.ts'
import type { ChangesPart } from '../store/metadata/metadata-mail.ts'
import { NoMetadata } from '../store/metadata/metadata-store.ts'
import { ShardStore } from '../store/shard-store.ts'
import { generationBytes } from '../store/wal/generations.ts'
import type { Declarations } from './registry/declarations.ts'
import type { LoadedMetadata } from './registry/metadata-port.ts'
import { MetadataPort } from './registry/metadata-port.ts'
import { deleteNonDurable } from './registry/non-durable.ts'
import { provision, registrySettings } from './registry/provision.ts'
import { Shard } from './shard.ts'

/** An idle shard rests at most this long, and then looks for slabs that can be used again. */
const idleMs = 1000
/** The same while slabs wait for a gateway or the log to be done with them. */
const sweepMs = 20

export class ShardRunner {
  /** Rung by everybody who has something for the shard. */
  readonly bell: Doorbell
  /** False once the supervisor has told the shard to stop. */
  running: boolean
  private readonly port: MessagePort
  private readonly config: Config
  private readonly storage: ShardStore
  private readonly metadata: MetadataPort | undefined
  private readonly shard: Shard
  private readonly survivors: Survivors
  private slabsWait: boolean
  private hasFinished: boolean
  private hasAskedForLinks = false

  /** Mail from the supervisor comes by `port`, and reports go there. */
  constructor(start: ShardStart, port: MessagePort) {
    const config = start.settings as Config
    const bell = start.bells[start.shard] as SharedArrayBuffer
    this.bell = new Doorbell(bell)
    this.running = true
    this.port = port
    this.config = config
    const { disk, cluster } = openThreadStorage()
    const nodeWords = new Int32Array(start.nodeWords)
    this.storage = new ShardStore({
      disk,
      tracksDeliveries: cluster !== undefined,
      folder: shardFolder(config.data_dir, start.shard),
      ...start.log,
      generationBytes,
      staysSmall: () => Atomics.load(nodeWords, NodeWord.smallLogs) !== 0,
      stoppedCleanly: start.stoppedCleanly,
      memoryBudget: start.memoryBudget,
      queueMemoryBudget: config.queue_memory_budget,
      shardBell: bell,
      onReaderNeeded: () => this.report({ report: 'readerNeeded' }),
      onReport: (level, msg, fields) => this.report({ report: 'log', level, msg, fields }),
    })
    const groups = cluster === undefined ? 1 : config['cluster.leaders']
    const shards = shardsOfGroup(groupOfShard(start.shard, groups), groups, start.shards)
    this.metadata =
      start.metadata === undefined
        ? undefined
        : new MetadataPort(
            start.metadata,
            (changes) => this.declarations().restore(changes, { lastId: 0 }, () => {}, shards),
            (loaded) => this.onMetadata(loaded),
          )
    this.shard = this.build(start, groups)
    this.slabsWait = false
    this.hasFinished = false
    // All that needs no file is done before, while the last leader of a cluster may still serve.
    cluster?.openPreloading().receive(this.preloadSink())
    const handover = cluster?.awaitLead()
    this.survivors = handover ?? { gateways: 0, isRestart: true }
    if (handover === undefined) return
    this.storage.stoppedCleanly = handover.stoppedCleanly
    const waitMs = config['cluster.failure_timeout']
    this.shard.requests.takeover.begin({ gateways: handover.gateways, waitMs, shards })
    this.shard.setTime(monotonicNow(), wallNow())
    // The other groups do this when the registry has corrected their topology.
    if (shards.includes(registryShard)) this.shard.requests.adoptTopology()
  }

  /** Does one turn of the shard. True if the next one should follow at once, since it may find more. */
  turn(): boolean {
    if (this.bell.takeMail() && !this.readMail()) {
      this.running = false
      this.metadata?.flush()
      if (this.storage.close()) this.shard.onLogClosed()
      this.report({ report: 'stopped' })
      return false
    }
    const now = monotonicNow()
    const busy = this.shard.turn(now, wallNow(now))
    this.metadata?.flush()
    this.slabsWait = this.shard.sweep()
    if (this.shard.isFinished && !this.hasFinished) {
      this.hasFinished = true
      this.report({ report: 'finished' })
    }
    if (!this.hasAskedForLinks && this.needsLinks()) {
      this.hasAskedForLinks = true
      this.report({ report: 'linksNeeded' })
    }
    return busy
  }

  /** See LocalShard. */
  get isPaused(): boolean {
    return this.shard.isPaused
  }

  /** After how many milliseconds the shard needs a turn, if nobody rings before. */
  restMs(): number {
    const due = this.shard.deadline()
    const most = this.slabsWait ? sweepMs : idleMs
    return due === Number.POSITIVE_INFINITY
      ? most
      : Math.min(most, Math.max(0, due - monotonicNow()))
  }

  /** Links publish, so they wait for the end of a takeover as clients do. */
  private needsLinks(): boolean {
    const { declarations } = this.shard.requests
    if (declarations === undefined || this.shard.state.areConsumersAway) return false
    return declarations.topology.hadLinks || this.config['shovel.static'].length > 0
  }

  /** It ignores the effects of changes, since a standby must have no queues with files or timers. */
  private preloadSink(): PreloadSink {
    const { requests, state } = this.shard
    const copies = [state.topology, requests.declarations?.topology]
    return {
      apply: (part) => {
        for (const change of unpack<ChangesPart>(part))
          for (const topology of copies) topology?.apply(change)
      },
      clear: () => {
        for (const topology of copies) topology?.become([])
      },
    }
  }

  private build(start: ShardStart, groups: number): Shard {
    const made = new Shard({
      shard: start.shard,
      shards: start.shards,
      arena: start.arena,
      storage: this.storage,
      metadata: this.metadata ?? new NoMetadata(),
      registry: registrySettings(this.config, (size) => randomBytes(size)),
      nodeName: nodeNameOn(hostname()),
      // Names of direct reply-to queues are made of these numbers, and no client may guess those.
      random: () => randomInt(0x100000000),
      deliveryTimeoutMs: this.config.consumer_timeout,
      trackedNamesMax: this.config['stream.max_tracked_names'],
      replicatesTransient: isClustered(this.config)
        ? this.config['cluster.replicate_transient']
        : 'none',
      // The shard with the registry is ready only when all shards have read their messages (see onMetadata).
      onRecovered: this.metadata === undefined ? () => this.report({ report: 'ready' }) : undefined,
      digests: groups > 1 ? new TopologyDigests(this.config['cluster.secret']) : undefined,
      rates: start.rates,
      nodeWords: start.nodeWords,
      alarmCopiesMax: start.alarmCopiesMax,
      counters: start.counters,
      loginRules: this.config,
      systemExchanges: systemExchanges(this.config).length > 0 ? this.config : undefined,
      audit: this.config['log.audit.file']
        ? (entry) => this.report({ report: 'audit', entry })
        : undefined,
      report: (level, msg, fields) =>
        this.report({ report: 'log', level, msg, fields: categorized(fields, 'queue') }),
    })
    for (let peer = 0; peer < start.shards; peer++) {
      const toPeer = start.toShards[peer]
      const fromPeer = start.fromShards[peer]
      const peerBell = start.bells[peer]
      if (toPeer === undefined || fromPeer === undefined || peerBell === undefined) continue
      made.addPeer(peer, toPeer, fromPeer, peerBell)
    }
    return made
  }

  /**
   * Restores the rest of what was declared, adds what the configuration declares, and then makes all
   * shards read their messages from disk.
   */
  private onMetadata(loaded: LoadedMetadata): void {
    const declarations = this.declarations()
    const { changes, provisioned } = loaded
    const { gateways, isRestart } = this.survivors
    const ready = (): void => {
      this.report({ report: 'ready' })
      this.shard.requests.takeover.whenOver(() =>
        this.report({ report: 'cluster', about: 'clientsRestored' }),
      )
    }
    const recover = (): void =>
      this.shard.requests.recover(() => {
        // After a takeover, the store would first be completed from its log, while clients wait.
        if (gateways > 0) return ready()
        this.shard.requests.vhostRows?.sweep()
        if (isRestart) deleteNonDurable(declarations, ready)
        else this.shard.requests.takeover.deleteQueuesOfClients(ready)
      })
    const onRefused = (reason: string): void => {
      const msg = 'a part of default_vhosts or default_users is left out'
      this.report({ report: 'log', level: 'warn', msg, fields: { reason } })
    }
    declarations.restore(changes, loaded, () =>
      provision(declarations, this.config, provisioned, recover, onRefused),
    )
  }

  private declarations(): Declarations {
    const { declarations } = this.shard.requests
    assert(declarations !== undefined, 'the shard that gets the metadata has the registry')
    return declarations
  }

  /** Does what the supervisor asks. Returns false when the shard has to stop. */
  private readMail(): boolean {
    const { port, shard } = this
    shard.setTime(monotonicNow(), wallNow())
    this.metadata?.receive()
    for (
      let got = receiveMessageOnPort(port);
      got !== undefined;
      got = receiveMessageOnPort(port)
    ) {
      const mail = got.message as ShardMail
      if (mail.mail === 'stop') return false
      if (mail.mail === 'finish') shard.finish()
      else if (mail.mail === 'collectGarbage') collectAsAsked(mail)
      else if (mail.mail === 'admin') this.answer(mail.request, mail.command)
      else if (mail.mail === 'logLines')
        for (const line of mail.lines) shard.state.outbox?.onLogLine(line)
      else if (mail.mail === 'gateway') shard.addGateway(mail.link, mail.bell, mail.name)
      else if (mail.mail === 'consumersLeave') shard.requests.takeover.onConsumersLeave()
      else if (mail.mail === 'gatewayLeaves') shard.onGatewayLeaves(mail.link)
      else shard.loseGateway(mail.link, mail.isMoving)
    }
    return true
  }

  private answer(request: number, command: OperatorCommand): void {
    this.shard.requests.command<CommandName>(command, (reply) =>
      this.report({ report: 'answer', request, reply }),
    )
  }

  private report(what: ThreadReport): void {
    this.port.postMessage(what)
  }
}
