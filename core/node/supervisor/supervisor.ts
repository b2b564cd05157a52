// The supervisor runs in the main thread. It starts the threads of the node, connects gateways with shards,
// starts a crashed gateway again, raises alarms, and stops everything in order. It never sees a message.

import { hostname } from 'node:os'
import type { MessagePort } from 'node:worker_threads'
import { MessageChannel } from 'node:worker_threads'
import { Arena } from '../../../shared/bus/arena.ts'
import type { CommandAnswer, CommandName, CommandOf } from '../../../shared/bus/commands.ts'
import { createDoorbell, Doorbell } from '../../../shared/bus/doorbell.ts'
import { createLink, createNodeWords, NodeWord } from '../../../shared/bus/link.ts'
import type {
  CollectMail,
  GatewayMail,
  GatewayStart,
  LocalShardStart,
  LogLine,
  LogMail,
  LogStart,
  ShardMail,
  ShardStart,
  StreamReaderStart,
  ThreadReport,
} from '../../../shared/bus/mail.ts'
import { wallNow } from '../../../shared/bus/wall-clock.ts'
import type { ListeningAddress } from '../../../shared/listening-address.ts'
import { listeningLine } from '../../../shared/listening-address.ts'
import type { ErrorFields } from '../../../shared/log.ts'
import type { LiveSettings } from '../../../shared/node-control.ts'
import { nodeNameOn } from '../../../shared/node-name.ts'
import { registryShard } from '../../../shared/placement.ts'
import { collectAsAsked } from '../../../shared/system/garbage.ts'
import type { KeptTlsFiles } from '../../../shared/tls-check.ts'
import { shardFolder } from '../../store/files/layout.ts'
import type { MetadataStart } from '../../store/metadata/metadata-mail.ts'
import { Alarms } from './alarms.ts'
import { Backoff } from './backoff.ts'
import { firstGateways, firstToListen, nextToListen } from './gateway-order.ts'
import type { GatewayPlan } from './gateway-plan.ts'
import { linksPlan, planGateways, showsNode } from './gateway-plan.ts'
import { trimFreedMemory } from './malloc-trim.ts'
import type { HeapLimits } from './memory-plan.ts'
import { heapLimits } from './memory-plan.ts'
import { bellOf, portsOf, shardStarts } from './shard-starts.ts'
import type { SupervisorOptions } from './supervisor-options.ts'
import type { Thread, ThreadEvents } from './thread.ts'
import { startThread } from './thread.ts'
import type { GatewaySlot, LogSlot, MetadataSlot, ShardSlot } from './thread-slots.ts'
import { ThreadWatch } from './thread-watch.ts'
import { ticketSecrets } from './ticket-secrets.ts'
import { until } from './until.ts'

/** Exit code after a crash of a shard (EX_SOFTWARE of sysexits.h). */
export const shardCrashExitCode = 70
const readerRetryMs = 1000

// A stop may take 5 s in all. Most of that is for clients to answer `connection.close`.
const gatewayStopMs = 3600
const shardFinishMs = 400
const shardStopMs = 500
const metadataStopMs = 300

type Phase = 'starting' | 'running' | 'stopping'

interface CommandSink {
  onAnswer(answer: CommandAnswer<CommandName>): void
}

export class Supervisor {
  /** Only the leader of a cluster has them. */
  keptTlsFiles: KeptTlsFiles | undefined
  private readonly options: SupervisorOptions
  private readonly nodeWords: SharedArrayBuffer
  private readonly arena: Arena
  /** Those of this broker, by their numbers. */
  private readonly shards: Map<number, ShardSlot>
  private readonly logs: Map<number, LogSlot>
  private readonly readers: Thread[]
  private readonly readerBells: Doorbell[] = []
  shardStarts: readonly ShardStart[]
  readonly alarms: Alarms
  private readonly watch: ThreadWatch
  private metadata: MetadataSlot | undefined
  private readonly gateways: GatewaySlot[]
  /** Shard 0, if it shares the thread of a gateway. */
  private localShard: LocalShardStart | undefined
  /** Where gateways listen, by the line that has told it. */
  private readonly listening: Map<string, ListeningAddress>
  private readonly startedAt: number
  private readonly heapLimits: HeapLimits
  private phase: Phase
  /** The shards are ready, and `options.prepare` is done. */
  private isPrepared = false
  private mayListen = false
  private needsLinks: boolean
  private live: LiveSettings | undefined
  /** Who waits for the answer to an operator's command, by the number of the command. */
  private readonly answers: Map<number, CommandSink>
  private lastRequest: number
  private lastLink: number
  private lastGateway: number
  private readonly renewTicketSecret = ticketSecrets((mail) => this.tellGateways(mail))

  constructor(options: SupervisorOptions) {
    this.options = options
    this.heapLimits = heapLimits(options.config)
    this.nodeWords = createNodeWords()
    this.arena = new Arena(options.arena)
    this.shards = new Map()
    this.logs = new Map()
    this.readers = []
    this.shardStarts = []
    this.alarms = new Alarms(options, this.arena, this.nodeWords, {
      onChange: () => this.wakeAll(),
      collectGarbage: () => {
        options.onClusterReport?.({ about: 'collectGarbage' })
        for (const collect of this.collections({ mail: 'collectGarbage' })) collect()
        trimFreedMemory()
      },
    })
    this.watch = new ThreadWatch({
      timeoutMs: options.config.thread_timeout,
      nodeWords: this.nodeWords,
      log: options.log,
      onVitalHung: (thread) => options.onClusterReport?.({ about: 'hung', thread }),
    })
    this.metadata = undefined
    this.gateways = []
    this.localShard = undefined
    this.listening = new Map(options.listening?.map((each) => [listeningLine(each), each]))
    this.startedAt = wallNow()
    this.phase = 'starting'
    this.needsLinks = false
    this.answers = new Map()
    this.lastRequest = 0
    this.lastLink = 0
    this.lastGateway = 0
  }

  /** Starts the threads. Then either `onReady` is called, or `exit` if the node can't start. */
  start(): void {
    const { config, arena, disk, watermarkBytes, shardUrl } = this.options
    const hasRegistry = !this.isRemote(registryShard)
    const plans = hasRegistry ? planGateways(config) : []
    const isFirstLocal = plans.some(({ hasShard }) => hasShard)
    const channel = new MessageChannel()
    const starts = shardStarts(
      config,
      arena,
      this.nodeWords,
      channel.port1,
      disk,
      watermarkBytes,
      (shard) => this.isRemote(shard),
    )
    this.shardStarts = starts
    if (hasRegistry) this.startMetadata(channel.port2, starts)
    for (const start of starts.filter(({ shard }) => !this.isRemote(shard))) {
      this.startLog(start)
      this.watch.add(`shard ${start.shard}`, bellOf(start), 'vital')
      const events = {
        onReport: (report: ThreadReport) => this.onShardReport(start.shard, report),
        onEnd: (cause: string | undefined) => this.onShardEnd(start.shard, cause),
      }
      this.shards.set(start.shard, {
        thread:
          start.shard === 0 && isFirstLocal
            ? this.placeLocally(start, events)
            : startThread(
                this.heapLimits,
                shardUrl,
                `shard ${start.shard}`,
                start,
                events,
                portsOf(start),
              ),
        bell: new Doorbell(bellOf(start)),
        ready: false,
        finished: false,
        stopped: false,
        stoppedCleanly: false,
      })
    }
    for (const plan of plans) this.addGateway(plan)
    for (const slot of firstGateways(this.gateways)) this.startGateway(slot)
  }

  private isRemote(shard: number): boolean {
    return this.options.remoteShards?.has(shard) === true
  }

  /** Closes all connections, stops all threads and ends the process, within 5 s in any case. */
  stop(reason: string): void {
    if (this.phase === 'stopping') return
    this.phase = 'stopping'
    this.alarms.stop()
    this.watch.stop()
    this.options.log.info(`stopping: ${reason}`)
    Atomics.store(new Int32Array(this.nodeWords), NodeWord.shutdown, 1)
    void this.stopThreads()
  }

  /**
   * Stops gateways, shards and the metadata, in this order. The shards stop in two steps. A shard that
   * sends a message to another one keeps it until the other has answered: if one of them stopped before
   * that, the message would be there twice after the next start.
   */
  private async stopThreads(): Promise<void> {
    const { gateways, metadata, options } = this
    const shards = [...this.shards.values()]
    for (const slot of gateways) this.postGateway(slot, { mail: 'shutdown', reason: 'shutdown' })
    await until(() => gateways.every(({ stopped }) => stopped), gatewayStopMs)
    await options.remoteShards?.leave()
    for (const slot of shards) this.postShard(slot, { mail: 'finish' })
    await until(() => shards.every((slot) => slot.finished || slot.stopped), shardFinishMs)
    for (const slot of shards) this.postShard(slot, { mail: 'stop' })
    await until(() => shards.every(({ stopped }) => stopped), shardStopMs)
    metadata?.thread.post({ mail: 'stop' })
    await until(() => metadata?.stopped !== false, metadataStopMs)
    const clean = metadata?.stopped !== false && shards.every((slot) => slot.stoppedCleanly)
    if (clean) options.onCleanStop()
    options.log.info('stopped')
    options.exit(0, undefined)
  }

  /** Carries out an operator's command (see shared/bus/commands.ts). */
  admin<K extends CommandName>(command: CommandOf<K>): Promise<CommandAnswer<K>> {
    const request = ++this.lastRequest
    return new Promise((resolve) => {
      this.answers.set(request, { onAnswer: resolve })
      this.tellShard(registryShard, { mail: 'admin', request, command })
    })
  }

  /** See LeasedNode in core/node/backup/lease.ts. */
  pauseWriters(memory: SharedArrayBuffer): number {
    if (this.phase !== 'running') return 0
    for (const shard of this.logs.keys()) this.postLog(shard, { mail: 'pause', memory })
    this.metadata?.thread.post({ mail: 'pause', memory })
    return this.logs.size + (this.metadata === undefined ? 0 : 1)
  }

  /** Makes all listeners read their certificate files again. */
  reload(): void {
    this.tellGateways({ mail: 'reloadTls' })
  }

  /** Takes over the settings that an operator can change. */
  setLive(live: LiveSettings): void {
    this.live = live
    this.alarms.setLimits(live.memoryLimit, live.diskLimit)
    this.tellHttp({ mail: 'live', live })
  }

  publishLog(line: Omit<LogLine, 'node'>): void {
    const lines = [{ ...line, node: nodeNameOn(hostname()) }]
    if (this.phase === 'running') this.tellShard(registryShard, { mail: 'logLines', lines })
  }

  /** Ends every thread at once. */
  terminate(): void {
    for (const { thread } of this.shards.values()) thread.terminate()
    this.metadata?.thread.terminate()
    for (const { thread } of this.logs.values()) thread.terminate()
    for (const thread of this.readers) thread.terminate()
    for (const { thread } of this.gateways) thread?.terminate()
  }

  private startMetadata(port: MessagePort, starts: readonly ShardStart[]): void {
    const start: MetadataStart = {
      dataDir: this.options.config.data_dir,
      port,
      bell: starts[0]?.bells[0] ?? createDoorbell(),
      ownBell: createDoorbell(),
      nodeWords: this.nodeWords,
    }
    const events = {
      onReport: (report: ThreadReport) => this.onMetadataReport(report),
      onEnd: (cause: string | undefined) => this.fail(cause ?? 'the metadata thread ended'),
    }
    const thread = startThread(
      this.heapLimits,
      this.options.metadataUrl,
      'metadata',
      start,
      events,
      [port],
    )
    this.metadata = { thread, stopped: false }
    this.watch.add('metadata', start.ownBell, 'background')
  }

  private onMetadataReport(report: ThreadReport): void {
    if (report.report === 'failed') this.fail(report.text)
    else if (report.report === 'stopped' && this.metadata !== undefined)
      this.metadata.stopped = true
    else this.onCommonReport(report)
  }

  /** Ends the node, since it can't store what is declared any more. */
  private fail(text: string): void {
    if (this.phase === 'stopping') return
    this.phase = 'stopping'
    this.alarms.stop()
    this.options.exit(1, text)
  }

  /**
   * Starts the thread that writes the log of a shard. If it crashes, the node ends, as for a shard: nobody
   * knows which of its last messages are on disk.
   */
  private startLog({ shard, shards, arena, nodeWords, log, bells }: ShardStart): void {
    const start: LogStart = {
      shard,
      shards,
      folder: shardFolder(this.options.config.data_dir, shard),
      trash: this.options.trash?.folder,
      arena,
      nodeWords,
      log,
      shardBell: bells[shard] ?? createDoorbell(),
    }
    const thread = startThread(this.heapLimits, this.options.logUrl, `log ${shard}`, start, {
      onReport: (report) => {
        if (report.report === 'movedToTrash') this.options.trash?.remove(report.path)
        else this.onCommonReport(report)
      },
      onEnd: (cause) => this.onShardEnd(shard, cause),
    })
    this.logs.set(shard, { thread, bell: new Doorbell(log.bell) })
    this.watch.add(`log ${shard}`, log.bell, 'background')
  }

  /** Starts the thread that reads streams for a shard. A shard asks for it when it needs it first. */
  private startReader(shard: number): void {
    const { arena, readerUrl } = this.options
    const shardStart = this.shardStarts[shard]
    if (shardStart === undefined || this.phase === 'stopping') return
    const messageBytesMax = this.options.config.max_message_size
    const start: StreamReaderStart = {
      shard,
      arena,
      streams: shardStart.log.streams,
      shardBell: bellOf(shardStart),
      messageBytesMax,
    }
    let isReady = false
    const thread = startThread(this.heapLimits, readerUrl, `reader ${shard}`, start, {
      onReport: (report) => {
        if (report.report !== 'ready') return this.onCommonReport(report)
        isReady = true
        this.readerBells.push(new Doorbell(start.streams.readerBell))
        this.watch.add(`reader ${shard}`, start.streams.readerBell, 'background')
      },
      onEnd: (cause) => {
        if (isReady || this.phase === 'stopping') return this.onShardEnd(shard, cause)
        // It has taken no request yet. A flood of connections may have left no file descriptor for it.
        const text = 'the thread that reads streams cannot be started now: their consumers wait'
        this.options.log.error(text, { code: 'disk_read_failed', cause })
        this.readers.splice(this.readers.indexOf(thread), 1)
        setTimeout(() => this.startReader(shard), readerRetryMs)
      },
    })
    this.readers.push(thread)
  }

  /** Leaves a shard to the gateway whose thread it shares. Its mail waits until that has started. */
  private placeLocally(shard: ShardStart, events: ThreadEvents): Thread {
    const { port1, port2 } = new MessageChannel()
    port1.on('message', (report: ThreadReport) => events.onReport(report))
    const url = this.options.localShardUrl.href
    this.localShard = { url, shard, port: port2, gatewayBell: createDoorbell() }
    return { post: (mail) => port1.postMessage(mail), terminate: () => port1.close() }
  }

  private addGateway(plan: GatewayPlan): GatewaySlot {
    const slot: GatewaySlot = {
      plan,
      backoff: new Backoff(performance.now()),
      thread: undefined,
      bell: new Doorbell(createDoorbell()),
      links: [],
      disconnect: undefined,
      serving: false,
      stopped: true,
    }
    this.gateways.push(slot)
    return slot
  }

  /** Links begin only when the node serves clients, so they do not delay its start. */
  private startLinks(): void {
    this.needsLinks = true
    if (this.phase !== 'running' || this.gateways.some(({ plan }) => plan === linksPlan)) return
    this.startGateway(this.addGateway(linksPlan))
  }

  private startGateway(slot: GatewaySlot): void {
    const { arena, config, gatewayUrl, httpUrl, linksUrl, bridgeUrl } = this.options
    const { hasShard, isolation, name, services } = slot.plan
    const localShard = hasShard ? this.localShard : undefined
    // One bridge stands in for all remote shards.
    const bridgeBell = createDoorbell()
    const shardBells = this.shardStarts.map((each) =>
      this.isRemote(each.shard) ? bridgeBell : bellOf(each),
    )
    // Who has something for the gateway or for its shard wakes the one thread that both work on.
    const bell = (localShard && shardBells[0]) ?? createDoorbell()
    if (localShard !== undefined) shardBells[0] = localShard.gatewayBell
    slot.bell = new Doorbell(bell)
    slot.links = this.shardStarts.map(({ log, shard }) => {
      // A gateway in a process of its own shares no memory with the log, so it can't see how far that is
      // synced. Nor can any gateway see the log of a remote shard.
      const durable = isolation === 'process' || this.isRemote(shard) ? undefined : log.durable
      return createLink(++this.lastLink, this.arena.slabCount, undefined, durable)
    })
    slot.serving = false
    slot.stopped = false
    const start: GatewayStart = {
      gateway: ++this.lastGateway,
      name,
      protocols: services,
      arena,
      nodeWords: this.nodeWords,
      bell,
      shardBells,
      links: slot.links,
      settings: config,
      ...(localShard === undefined ? {} : { localShard }),
      ...(showsNode(slot.plan) ? this.factsToShow() : {}),
    }
    for (const [index, shard] of this.shards) {
      const link = slot.links[index]
      if (link === undefined) continue
      const { id, confirms } = link
      // The log hears of the gateway before the shard does, so that it wakes the gateway from the first
      // confirm on that waits for the log.
      if (confirms !== undefined)
        this.postLog(index, { mail: 'gateway', link: id, bell, awaits: confirms.awaits })
      // Nobody has to wake a gateway for a shard that has its turn on the same thread.
      const wakes = localShard !== undefined && index === 0 ? createDoorbell() : bell
      this.postShard(shard, { mail: 'gateway', link, bell: wakes, name })
    }
    slot.disconnect = this.options.remoteShards?.connect(start)
    const threadUrl = showsNode(slot.plan)
      ? httpUrl
      : slot.plan === linksPlan
        ? linksUrl
        : gatewayUrl
    const url = isolation === 'process' ? bridgeUrl : threadUrl
    const events: ThreadEvents = {
      onReport: (report) => this.onGatewayReport(slot, report),
      onEnd: (cause) => (hasShard ? this.onShardEnd(0, cause) : this.onGatewayEnd(slot, cause)),
    }
    const ports = localShard === undefined ? [] : [localShard.port, ...portsOf(localShard.shard)]
    slot.thread = startThread(this.heapLimits, url, `gateway ${name}`, start, events, ports)
    if (!hasShard)
      this.watch.add(`gateway ${name}`, bell, slot.plan === linksPlan ? 'background' : 'vital')
    if (!showsNode(slot.plan)) return
    if (this.live !== undefined) this.postGateway(slot, { mail: 'live', live: this.live })
    for (const address of this.listening.values()) {
      this.postGateway(slot, { mail: 'listening', ...address })
    }
  }

  private factsToShow(): Pick<GatewayStart, 'counters' | 'node'> {
    const { diskLimitBytes: diskLimit, watermarkBytes: memoryLimit } = this.options
    return {
      counters: this.shardStarts.map(({ counters }) => counters),
      node: { startedAt: this.startedAt, memoryLimit, diskLimit },
    }
  }

  private onShardReport(index: number, report: ThreadReport): void {
    const slot = this.shards.get(index)
    if (slot === undefined) return
    if (report.report === 'ready') {
      slot.ready = true
      if (this.areShardsReady()) void this.openGateways()
    } else if (report.report === 'finished') slot.finished = true
    else if (report.report === 'stopped') {
      slot.stopped = true
      slot.stoppedCleanly = true
    } else if (report.report === 'answer') {
      this.answers.get(report.request)?.onAnswer(report.reply)
      this.answers.delete(report.request)
    } else if (report.report === 'readerNeeded') this.startReader(index)
    else if (report.report === 'linksNeeded') this.startLinks()
    else if (report.report === 'failed') this.onShardEnd(index, report.text)
    else this.onCommonReport(report)
  }

  private onShardEnd(index: number, cause: string | undefined): void {
    const slot = this.shards.get(index)
    if (slot !== undefined) slot.stopped = true
    if (this.phase === 'stopping') return
    this.phase = 'stopping'
    this.alarms.stop()
    const reason = cause ?? 'its thread ended without an error'
    const text = `shard ${index} crashed, so the node stops: ${reason}`
    this.options.exit(shardCrashExitCode, text)
  }

  private async openGateways(): Promise<void> {
    const problem = await this.options.prepare()
    if (this.phase !== 'starting') return
    if (problem !== undefined) {
      this.fail(problem)
      return
    }
    this.isPrepared = true
    this.listen()
    this.checkReady()
  }

  /** Lets the gateways open their ports. If nobody has asked before, that is done when the shards are ready. */
  listen(): void {
    if (this.mayListen) return
    this.mayListen = true
    for (const slot of firstToListen(this.gateways)) this.letListen(slot)
  }

  private letListen(slot: GatewaySlot): void {
    const joinsPorts = slot.plan.joins !== undefined || this.phase === 'running'
    this.postGateway(slot, { mail: 'listen', keptTlsFiles: this.keptTlsFiles, joinsPorts })
  }

  get isListening(): boolean {
    return this.gateways.every(({ serving }) => serving)
  }

  private startOtherGateways(): void {
    for (const slot of this.gateways) if (slot.thread === undefined) this.startGateway(slot)
  }

  private onServing(slot: GatewaySlot): void {
    slot.serving = true
    if (this.phase === 'starting')
      for (const next of nextToListen(this.gateways, slot)) this.letListen(next)
    if (this.gateways.some(({ plan }) => plan.joins)) this.renewTicketSecret()
    this.checkReady()
  }

  private onGatewayReport(slot: GatewaySlot, report: ThreadReport): void {
    if (report.report === 'stopped') slot.stopped = true
    else if (report.report === 'failed') this.onGatewayEnd(slot, report.text)
    else if (report.report === 'reloadAsked') {
      this.reload()
      this.options.onClusterReport?.({ about: 'reloadTls' })
    } else if (report.report === 'askNode') {
      const { thread } = slot
      void this.options
        .askNode?.(report.node, report.request)
        .then((answer) => thread?.post({ mail: 'nodeAnswer', id: report.id, answer }))
    } else if (report.report === 'listening') this.onListening(report)
    else if (report.report === 'ready' && this.phase === 'starting') this.startOtherGateways()
    else if (report.report === 'serving') this.onServing(slot)
    else this.onCommonReport(report)
  }

  private onListening({ address, port, protocol }: ListeningAddress): void {
    const line = listeningLine({ address, port, protocol })
    // Several threads serve one port, and a restarted one serves it again.
    if (this.listening.has(line)) return
    this.listening.set(line, { protocol, address, port })
    // A cluster node has opened its ports long before it leads, and has logged them then.
    if (this.options.onClusterReport === undefined) this.options.log.info(line)
    this.tellHttp({ mail: 'listening', protocol, address, port })
  }

  /** Mail for a remote shard is dropped. */
  tellShard(index: number, mail: ShardMail): void {
    const slot = this.shards.get(index)
    if (slot !== undefined) this.postShard(slot, mail)
  }

  tellGateways(mail: GatewayMail): void {
    for (const slot of this.gateways) this.postGateway(slot, mail)
  }

  tellHttp(mail: GatewayMail): void {
    for (const slot of this.gateways) if (showsNode(slot.plan)) this.postGateway(slot, mail)
  }

  private onCommonReport(report: ThreadReport): void {
    if (report.report === 'audit') this.options.audit?.(report.entry)
    if (report.report === 'cluster') this.options.onClusterReport?.(report)
    if (report.report !== 'log') return
    this.options.log[report.level](report.msg, { ...report.fields } as ErrorFields)
  }

  private areShardsReady(): boolean {
    return [...this.shards.values()].every(({ ready }) => ready)
  }

  private checkReady(): void {
    if (this.phase !== 'starting' || !this.isPrepared || !this.isListening) return
    this.phase = 'running'
    this.watch.start()
    if (this.needsLinks) this.startLinks()
    this.options.onReady()
  }

  /** The gateway has crashed, or reports that it can't go on. It is started again after a while. */
  private onGatewayEnd(slot: GatewaySlot, cause: string | undefined): void {
    const { thread, links } = slot
    if (thread === undefined) return
    slot.thread = undefined
    slot.stopped = true
    if (this.phase === 'stopping') return
    if (this.phase === 'starting') {
      this.phase = 'stopping'
      this.options.exit(1, cause ?? `gateway ${slot.plan.name} ended while it started`)
      return
    }
    thread.terminate()
    this.watch.remove(`gateway ${slot.plan.name}`)
    slot.disconnect?.()
    for (const [index, shard] of this.shards) {
      const link = links[index]
      if (link === undefined) continue
      this.postLog(index, { mail: 'gatewayLost', link: link.id })
      this.postShard(shard, { mail: 'gatewayLost', link: link.id })
    }
    const delayMs = slot.backoff.crashed(performance.now())
    this.options.log.error(
      `gateway ${slot.plan.name} crashed, starting it again in ${delayMs} ms`,
      {
        code: 'gateway_crashed',
        cause: cause ?? 'its thread ended without an error',
      },
    )
    setTimeout(() => {
      if (this.phase !== 'running') return
      this.startGateway(slot)
      this.letListen(slot)
    }, delayMs)
  }

  wakeAll(): void {
    for (const { bell } of this.gateways) bell.ring()
    for (const { bell } of this.shards.values()) bell.ring()
  }

  /** Each of these functions has one thread collect its garbage. */
  collections(mail: CollectMail): (() => void)[] {
    const ownThreads = [...this.shards.keys()].filter((shard) => shard !== 0 || !this.localShard)
    return [
      ...this.gateways.map((slot) => () => this.postGateway(slot, mail)),
      ...ownThreads.map((shard) => () => this.tellShard(shard, mail)),
      ...[...this.logs.keys()].map((shard) => () => this.postLog(shard, mail)),
      ...this.readerBells.map((bell) => () => bell.ringMail()),
      () => this.metadata?.thread.post(mail),
      () => collectAsAsked(mail),
    ]
  }

  private postShard(slot: ShardSlot, mail: ShardMail): void {
    slot.thread.post(mail)
    slot.bell.ringMail()
  }

  private postLog(shard: number, mail: LogMail): void {
    const slot = this.logs.get(shard)
    slot?.thread.post(mail)
    slot?.bell.ringMail()
  }

  private postGateway(slot: GatewaySlot, mail: GatewayMail): void {
    slot.thread?.post(mail)
  }
}
