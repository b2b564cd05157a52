// The gateway that serves all protocols of messages on a cluster node. It is a process of its own, as with
// `gateways.amqp.isolation = process`, whose bridge leads to the leader. So it outlives any leader.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { encodeBridgeStart } from '../../shared/bus/bridge-wire.ts'
import type { GatewayMail, ThreadReport } from '../../shared/bus/mail.ts'
import type { Config } from '../../shared/config/schema.ts'
import { protocolNames } from '../../shared/config/services.ts'
import type { ErrorFields, Log } from '../../shared/log.ts'
import { nodeNameVariable } from '../../shared/node-name.ts'
import { SessionJournal } from '../failover/session-journal.ts'
import type { BlockId } from '../store/format/feed-record.ts'
import { spawnGateway } from '../supervisor/gateway-process.ts'
import { arenaBytes, availableBytes, highWatermarkBytes } from '../supervisor/memory-plan.ts'
import { countPassedBytes } from './buffer-garbage.ts'
import { ConditionTimer } from './condition-timer.ts'
import { readWhile } from './relay.ts'

/** A connection to the shards of the leader. */
export interface Uplink {
  readonly socket: Socket
  readonly shards: number
  /** Turns a path in the replica of the leader into that of the same file on this node. */
  readonly localPath: (path: string) => string
  /** What the leader has sent is used only while this holds. */
  readonly hasLease: () => boolean
  /** False once the leader has begun to hand over. */
  readonly isServing: () => boolean
}

export interface GatewayParts {
  readonly name: string
  readonly config: Config
  readonly log: Log
  /** Throws if there is no leader for now. */
  readonly connect: () => Promise<Uplink>
  /** How much of the feed is in the replica of this node. */
  readonly position: () => BlockId
  readonly onServing: () => void
  readonly onFatal: (text: string) => void
}

const lookMs = 50
const queuedBytesMax = 512 * 1024
/** The gateway ends when the main thread was silent for so many times `cluster.failure_timeout`. */
const silentTimeouts = 4
/** The gateway gives its clients 3 s to answer that it closes their connections. */
const stopMs = 3600
/** Readers of streams wait for so long for a replica that does not advance. An election in JetStream takes up to 9 s. */
const replicaWaitMs = 15_000

export class NodeGateway {
  /** Resolves when the process has ended. */
  readonly ended: Promise<unknown>
  private readonly parts: GatewayParts
  private readonly child: ChildProcess
  private readonly socket: Socket
  private readonly replicaStalled: ConditionTimer = new ConditionTimer()
  private journal: SessionJournal | undefined
  private uplink: Uplink | undefined
  private stopping = false

  constructor(parts: GatewayParts) {
    const { child, socket } = spawnGateway({ ...process.env, [nodeNameVariable]: parts.name })
    this.parts = parts
    this.child = child
    this.socket = socket.pause()
    socket.on('error', () => {}).on('drain', () => this.flush())
    socket.on('data', (chunk: Buffer) => {
      countPassedBytes(chunk.length)
      this.journal?.fromGateway.push(chunk)
      this.flush()
    })
    const timer = setInterval(() => this.look(), lookMs)
    const ms = silentTimeouts * parts.config['cluster.failure_timeout']
    const heartbeats = setInterval(
      () => this.journal?.toGateway.meta({ meta: 'heartbeat', ms }),
      ms / 10,
    )
    this.ended = once(child, 'exit').finally(() => {
      this.stopping = true
      clearInterval(timer)
      clearInterval(heartbeats)
      socket.destroy()
      this.uplink?.socket.destroySoon()
    })
    void this.stayConnected()
  }

  post(mail: GatewayMail): void {
    this.journal?.toGateway.meta({ meta: 'mail', mail })
    this.flush()
  }

  onReplicaAdvanced(): void {
    this.replicaStalled.observe(false, 0)
    if (this.journal?.replica.awaited !== undefined) this.flush()
  }

  /** The replica of this node cannot be read for now, so clients that read streams have to try another node. */
  closeStreamReaders(why: string): void {
    this.journal?.closeStreamReaders(`node ${this.parts.name} cannot serve streams: ${why}`)
    this.flush()
  }

  /** Closes the listeners, and tells all clients why they are disconnected. */
  async stop(reason: string): Promise<void> {
    this.stopping = true
    this.post({ mail: 'shutdown', reason })
    const timer = setTimeout(
      () => this.child.kill('SIGKILL'),
      this.journal === undefined ? 0 : stopMs,
    )
    await this.ended
    clearTimeout(timer)
  }

  private async stayConnected(): Promise<void> {
    while (!this.stopping) {
      const uplink = await this.parts.connect().catch(() => delay(lookMs))
      if (this.stopping) uplink?.socket.destroy()
      else if (uplink?.socket.readable === true) await this.use(uplink)
    }
  }

  private async use(uplink: Uplink): Promise<void> {
    const { socket } = uplink
    this.journal ??= this.start(uplink.shards)
    this.uplink = uplink
    const reader = this.journal.attach(uplink.localPath)
    // The shards send no more than the windows of the connections allow, so this needs no backpressure.
    readWhile(socket, uplink.hasLease, (chunk) => {
      reader.push(chunk)
      this.flush()
    })
    socket.on('drain', () => this.flush()).once('end', () => socket.destroy())
    this.flush()
    await new Promise((resolve) => socket.once('close', resolve))
    socket.removeAllListeners('data')
    this.uplink = undefined
    this.flush()
  }

  private start(shards: number): SessionJournal {
    const { config, name } = this.parts
    // This gateway listens by itself, as that of a single node does.
    const settings = {
      ...config,
      'cluster.nodes': '',
      'cluster_formation.classic_config.nodes': [],
      'cluster_formation.peer_discovery_backend': 'classic_config',
    }
    const bytes = arenaBytes(highWatermarkBytes(config, availableBytes()), availableBytes())
    this.socket.write(
      encodeBridgeStart({
        gateway: 0,
        name,
        protocols: protocolNames,
        shards,
        arenaBytes: bytes,
        settings,
      }),
    )
    const journal = new SessionJournal(shards, (report) => this.onReport(report))
    journal.toGateway.meta({ meta: 'mail', mail: { mail: 'listen' } })
    return journal
  }

  private look(): void {
    const isWaiting = this.journal?.replica.awaited !== undefined
    if (this.replicaStalled.observe(isWaiting, performance.now()) <= replicaWaitMs)
      return this.flush()
    const why = 'its copy of the data is behind and does not advance'
    this.parts.log.warn(`this node cannot serve streams, and closes their readers: ${why}`)
    this.closeStreamReaders(why)
  }

  /** Sends what the journal has written, and reads from the gateway only while the leader takes more. */
  private flush(): void {
    const { journal, socket, uplink } = this
    if (journal === undefined) return
    journal.replica.onReplicaAt(this.parts.position())
    writeAll(uplink?.socket, journal.toLeader.take())
    writeAll(socket, journal.toGateway.take())
    const isServing = uplink?.isServing() === true && uplink.socket.writable
    // A leader that hands over waits for this, so that no message has to be sent twice.
    if (!isServing && journal.isSettled()) uplink?.socket.end()
    const hasRoom =
      isServing && !journal.isRestoring && uplink.socket.writableLength < queuedBytesMax
    if (hasRoom || (this.stopping && uplink === undefined)) socket.resume()
    else socket.pause()
  }

  private onReport(report: ThreadReport): void {
    const { log, onServing, onFatal } = this.parts
    if (report.report === 'log') log[report.level](report.msg, report.fields as ErrorFields)
    else if (report.report === 'serving') onServing()
    else if (report.report === 'failed') onFatal(report.text)
  }
}

function writeAll(socket: Socket | undefined, pieces: readonly Uint8Array[]): void {
  if (socket?.writable !== true) return
  socket.cork()
  for (const piece of pieces) socket.write(piece)
  socket.uncork()
}
