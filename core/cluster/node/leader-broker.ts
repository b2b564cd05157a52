// The broker that a node runs for one epoch as the leader of a group of shards, as the main thread sees it.

import { randomBytes, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import type { Socket } from 'node:net'
import { connect } from 'node:net'
import { extname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { MessagePort } from 'node:worker_threads'
import { BroadcastChannel, MessageChannel, Worker } from 'node:worker_threads'
import type { Audit } from '../../../shared/audit.ts'
import type { ClientOrigin, ForwardTarget, NodeAction } from '../../../shared/cluster.ts'
import type { ListeningAddress } from '../../../shared/listening-address.ts'
import type { ErrorFields, Log } from '../../../shared/log.ts'
import type { AskNode, LiveSettings } from '../../../shared/node-control.ts'
import { nodeNameVariable } from '../../../shared/node-name.ts'
import { collectForMemoryAlarm } from '../../../shared/system/garbage.ts'
import type { LoadedConfig } from '../../node/config/load.ts'
import { trimFreedMemory } from '../../node/supervisor/malloc-trim.ts'
import { lostLinksName, replicaFiles } from '../../store/files/layout.ts'
import { cleanStop, hasCleanStop } from '../../store/files/node-directory.ts'
import type { Survivors } from '../../store/files/thread-storage.ts'
import type { BlockId } from '../../store/format/feed-record.ts'
import { feedStart } from '../../store/format/feed-record.ts'
import { TransactionGate } from '../../store/metadata/transaction-gate.ts'
import type { LostLinksFile } from '../failover/succession.ts'
import { LostLinks } from '../failover/succession.ts'
import { FileOpKind } from '../replica/file-op.ts'
import { StartSignal } from '../replica/start-signal.ts'
import { WriteBuffers } from '../replica/write-buffer.ts'
import type { Leader } from '../rules/leader.ts'
import type { MemberList } from '../rules/member-list.ts'
import { startBackupProcess } from './backup-relay.ts'
import type {
  BrokerMail,
  BrokerPurpose,
  BrokerReport,
  BrokerStart,
  ShardMemory,
} from './broker-mail.ts'
import type { BrokerMemory } from './broker-memory.ts'
import { freeSharedMemory } from './buffer-garbage.ts'
import type { CertificateWatch } from './certificate-watch.ts'
import type { ClusterDirectory } from './cluster-directory.ts'
import { writeFrame } from './frames.ts'
import type { PeerRequest } from './node-links.ts'
import type { PeerLeaders } from './other-leaders.ts'
import { OtherLeaders } from './other-leaders.ts'
import type { SocketLike } from './relay.ts'
import { relayHttp } from './relay.ts'
import { RemoteGateways } from './remote-gateways.ts'
import { introduceClient } from './unaccepted-clients.ts'

export interface BrokerParts {
  readonly name: string
  readonly group: number
  readonly leaders: PeerLeaders
  readonly memory: BrokerMemory
  readonly loaded: LoadedConfig
  readonly listening: readonly ListeningAddress[]
  readonly directory: ClusterDirectory
  readonly log: Log
  readonly audit: Audit
  readonly certificates: CertificateWatch
  /** Whether this process has ever seen all groups served. */
  readonly hasServed: () => boolean
  readonly hasLease: () => boolean
  /** `state` or `isPrepared` has changed. */
  readonly onChange: () => void
  readonly onAction: (action: NodeAction, node: string) => void
  readonly onReloadTls: () => void
  readonly askNode: AskNode
  readonly live: () => LiveSettings
  readonly onCommittedMembers: (list: MemberList) => void
  /** The broker has ended by itself, with the exit code that a single node would have. */
  readonly onExit: (code: number) => void
  readonly onHung: (thread: string) => void
}

export class LeaderBroker {
  state: 'waiting' | 'starting' | 'serving' | 'stopping' | 'ended' = 'waiting'
  isActivated = false
  /** It is activated, and its threads have loaded their code. */
  isPrepared = false
  private readonly parts: BrokerParts
  private readonly worker: Worker
  private readonly channel: BroadcastChannel
  private readonly scratch: string
  private readonly writes: WriteBuffers = new WriteBuffers((ops) => this.leader?.addAll(ops))
  /** The ports on loopback where its gateway for HTTP takes forwarded connections, by protocol. */
  private readonly ports: Map<string, ForwardTarget> = new Map()
  private readonly sockets: Set<SocketLike> = new Set()
  private readonly token: Buffer = randomBytes(32)
  private readonly gate: TransactionGate = TransactionGate.create()
  private applied: BlockId = feedStart
  private gateways: RemoteGateways | undefined
  private keptTlsFiles: CertificateWatch['kept'] = {}
  private port = 0
  private shards = 0
  private isReady = false
  private lostLinks: LostLinks | undefined
  /** The last leader has stopped in order, and the next one would believe that of this one too. */
  private isMarkedClean = false
  private others: OtherLeaders | undefined
  /** What needs `others`, which are there when the node leads and its broker listens. */
  private readonly waiting: ((others: OtherLeaders | undefined) => void)[] = []
  private leader: Leader | undefined

  /** Starts the threads, which load their code and then wait for `activate` and `start`. Throws if the system refuses a thread. */
  constructor(parts: BrokerParts) {
    this.parts = parts
    const { replica } = parts.directory
    const ending = extname(import.meta.url)
    const scratch = join(parts.directory.scratch, `${parts.group}-${randomUUID()}`)
    this.scratch = scratch
    const module = fileURLToPath(new URL(`../replica/replicated-storage${ending}`, import.meta.url))
    const signal = new StartSignal().memory
    const replication = { module, folder: replicaFiles(replica), scratch, channel: scratch, signal }
    // The thread sends its write buffer as soon as it runs, so the channel has to be open before.
    this.channel = new BroadcastChannel(replication.channel)
    this.channel.onmessage = (event) => this.writes.add((event as { data: SharedArrayBuffer }).data)
    try {
      this.worker = new Worker(new URL(`./broker-worker${ending}`, import.meta.url), {
        name: 'broker',
        workerData: {
          group: parts.group,
          loaded: parts.loaded,
          listening: parts.listening,
          replica,
          dataDir: parts.directory.path,
          memory: parts.memory.memory,
          replication,
          token: this.token,
          isTakeover: parts.hasServed(),
        } satisfies BrokerStart,
        env: { ...process.env, [nodeNameVariable]: parts.name },
      })
    } catch (error) {
      this.channel.close()
      throw error
    }
    this.worker.on('message', (report: BrokerReport) => this.onReport(report))
    this.worker.on('error', ({ stack }) =>
      parts.log.error('the broker has failed', { code: 'internal_error', cause: stack }),
    )
    this.worker.on('exit', this.gate.closeAtExit())
    this.worker.on('exit', (code) => {
      void parts.memory.retire(parts.group, freeSharedMemory())
      // What is left here is removed at the next start.
      rm(scratch, { recursive: true, force: true }).catch(() => {})
      void this.onExit(code)
    })
  }

  /** Whether the broker waits for the feed: for the lead, or for a commit. */
  get isWaiting(): boolean {
    return this.state === 'waiting' || this.writes.isWaiting
  }

  /** See Activation. Only the first call counts. */
  activate(isHandOver: boolean): void {
    if (this.isActivated) return
    this.isActivated = true
    this.keptTlsFiles = this.parts.certificates.kept
    this.post({ mail: 'activate', keptTlsFiles: this.keptTlsFiles, isHandOver })
  }

  start(leader: Leader, survivors: Survivors): void {
    this.leader = leader
    this.state = 'starting'
    const { epoch, after } = leader.lead
    this.applied = { epoch, number: 1 }
    const stoppedCleanly = hasCleanStop(replicaFiles(this.parts.directory.replica))
    this.lostLinks = new LostLinks(
      { epoch, previous: after.epoch, stoppedCleanly },
      this.lostLinksFile(),
    )
    if (stoppedCleanly) this.removeCleanStop()
    this.post({ mail: 'start', ...survivors, stoppedCleanly })
    this.updateSettings()
    this.proceed()
  }

  /** A standby gets them when it starts. */
  updateSettings(): void {
    if (this.state !== 'waiting') this.post({ mail: 'live', live: this.parts.live() })
  }

  /** The broker recovers meanwhile. Its writes come behind this one in the feed, and its clients have to wait. */
  private removeCleanStop(): void {
    this.isMarkedClean = true
    this.writes.write({ kind: FileOpKind.remove, path: cleanStop }, () => {
      this.isMarkedClean = false
      this.proceed()
    })
  }

  private lostLinksFile(): LostLinksFile {
    const path = join(replicaFiles(this.parts.directory.replica), lostLinksName)
    return {
      read: () => (existsSync(path) ? readFileSync(path, 'utf8') : ''),
      overwrite: (text) => {
        const op = { kind: FileOpKind.write, path: lostLinksName, data: Buffer.from(text) }
        if (this.state !== 'ended') this.writes.write(op, () => {})
      },
    }
  }

  onApplied(id: BlockId, ops: number): void {
    if (id.epoch !== this.leader?.lead.epoch) return
    this.applied = id
    this.writes.onApplied(ops)
  }

  post(mail: BrokerMail): void {
    this.worker.postMessage(mail, 'port' in mail ? [mail.port] : [])
  }

  /** A gateway that is started again after a crash must not go back to an old revocation list. */
  updateTlsFiles(): void {
    const files = this.parts.certificates.kept
    if (files !== this.keptTlsFiles) this.post({ mail: 'keptTlsFiles', files })
    this.keptTlsFiles = files
  }

  /** Connects a client with a gateway. Throws if there is none for its protocol, or too many wait for it. */
  async accept(protocol: string, origin: ClientOrigin, client: Socket): Promise<void> {
    const target = this.ports.get(protocol)
    if (target === undefined) {
      const text = `the leader has no listener for ${protocol}: all nodes need the same listeners`
      this.parts.log.warn(text)
      throw new Error(text)
    }
    const socket = this.connect(target.port)
    await introduceClient(socket, target.key, origin, this.parts.log)
    // A leader that was frozen or cut off must not deliver what its successor delivers too.
    relayHttp(client, socket, this.parts.hasLease)
  }

  /** Sends a mail with a port, and resolves to the answer that comes on it. */
  async ask<T>(mailWith: (port: MessagePort) => BrokerMail): Promise<T> {
    const { port1, port2 } = new MessageChannel()
    this.post(mailWith(port2))
    const unanswered = new AbortController()
    port1.once('close', () => unanswered.abort())
    return (await once(port1, 'message', unanswered).finally(() => port1.close()))[0]
  }

  /** Connects a gateway of any node with the shards. A BridgeGreeting comes first. */
  openGateway(name: string): SocketLike {
    const { gateways, lostLinks } = this
    if (gateways === undefined || lostLinks === undefined) throw new Error('the broker has ended')
    return this.track(gateways.open(name, lostLinks))
  }

  /** Connects a backup with the files, for as long as this broker runs. */
  openBackup(): Socket {
    return this.track(startBackupProcess(replicaFiles(this.parts.directory.replica), this.scratch))
  }

  private open(purpose: BrokerPurpose): Socket {
    const socket = this.connect(this.port)
    socket.write(this.token)
    // A failure shows as the end of the socket.
    writeFrame(socket, purpose).catch(() => {})
    return socket
  }

  /** Resolves when the link has ended. Throws if it is not wanted. */
  async acceptPeer(request: PeerRequest, link: Socket): Promise<void> {
    const others = await this.awaitOthers()
    // One that hands over takes it too, since its gateways may wait for messages to the new leader of another group.
    if (others === undefined) throw new Error('the broker has ended')
    await others.accept(request, link)
  }

  /** Leaves expiry and delayed messages to the next leader. This cannot be undone, so `stop` has to follow. */
  pauseTimers(): void {
    this.gateways?.pauseTimers()
  }

  /** Stops a broker that is serving in order. `onExit` follows. */
  stop(reason: string): void {
    this.state = 'stopping'
    void this.gateways?.beginHandOver().then((late) => {
      const text =
        'the hand-over waits no longer for some gateways, so their messages may come twice'
      if (late.length > 0) this.parts.log.warn(text, { gateways: late.join(', ') })
      this.post({ mail: 'stop', reason })
    })
  }

  /** Ends the broker at once. Nothing that it writes or sends from now on has an effect. */
  terminate(): void {
    this.state = 'ended'
    this.writes.close()
    this.channel.close()
    this.others?.close()
    this.gateways = undefined
    for (const resolve of this.waiting.splice(0)) resolve(undefined)
    for (const socket of this.sockets) socket.destroy()
    void this.gate.close().then(() => this.worker.terminate())
  }

  private awaitOthers(): Promise<OtherLeaders | undefined> {
    return this.others === undefined && this.state !== 'ended'
      ? new Promise((resolve) => this.waiting.push(resolve))
      : Promise.resolve(this.others)
  }

  /** The broker may listen before or after the node has the lead, and before or after it is ready. */
  private proceed(): void {
    const { leader, shards, parts } = this
    if (leader === undefined || this.port === 0) return
    this.others ??= new OtherLeaders({
      ...parts,
      groups: parts.loaded.config['cluster.leaders'],
      shards,
      epoch: leader.lead.epoch,
      open: (purpose) => this.open(purpose),
      admitRegistry: (epoch) => this.ask((port) => ({ mail: 'admitRegistry', epoch, port })),
    })
    for (const resolve of this.waiting.splice(0)) resolve(this.others)
    if (!this.isReady || this.isMarkedClean || this.state !== 'starting') return
    this.state = 'serving'
    parts.onChange()
  }

  private connect(port: number): Socket {
    return this.track(connect({ host: '127.0.0.1', port, noDelay: true, allowHalfOpen: true }))
  }

  private track<T extends SocketLike>(socket: T): T {
    this.sockets.add(socket)
    return socket.on('error', () => {}).once('close', () => this.sockets.delete(socket))
  }

  private onReport(report: BrokerReport): void {
    if (report.about === 'audit') return this.parts.audit(report.entry)
    if (this.state === 'ended') return
    if (report.about === 'log')
      this.parts.log[report.level](report.msg, report.fields as ErrorFields)
    else if (report.about === 'listener') this.ports.set(report.protocol, report)
    else if (report.about === 'action') this.parts.onAction(report.action, report.node)
    else if (report.about === 'members') this.parts.onCommittedMembers(report.list)
    else if (report.about === 'reloadTls') this.parts.onReloadTls()
    else if (report.about === 'askNode')
      void this.parts
        .askNode(report.node, report.request)
        .then((answer) => report.port.postMessage(answer))
    else if (report.about === 'collectGarbage') {
      collectForMemoryAlarm()
      trimFreedMemory()
    } else if (report.about === 'hung') this.parts.onHung(report.thread)
    else if (report.about === 'stopped') void this.onExit(0)
    else if (report.about === 'gateway')
      void this.awaitOthers().then((others) => others?.addGateway(report.gateway, report.name))
    else if (report.about === 'leaving')
      void this.others?.leave().then(() => report.port.postMessage(null))
    else this.onProgress(report)
  }

  private async onExit(code: number): Promise<void> {
    if (code === 0) await this.gateways?.passOnLastDeliveries()
    if (this.state !== 'ended') this.parts.onExit(code)
  }

  private onListening(port: number, shards: readonly ShardMemory[]): void {
    this.port = port
    this.shards = (shards[0] as ShardMemory).bells.length
    this.gateways = new RemoteGateways({
      replica: this.parts.directory.replica,
      shards,
      tellShard: (shard, told) => this.post({ mail: 'tellShard', shard, told }),
      applied: () => this.applied,
    })
  }

  private onProgress(report: BrokerReport): void {
    if (report.about === 'listening') this.onListening(report.port, report.shards)
    else if (report.about === 'ready') this.isReady = true
    else this.isPrepared = true
    this.proceed()
    this.parts.onChange()
  }
}
