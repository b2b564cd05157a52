// The gateway that serves AMQP, MQTT and STOMP on a cluster node. It is a process of its own, as with
// `gateways.amqp.isolation = process`, whose bridge leads to the leader. So it outlives any leader.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { encodeBridgeStart } from '../../shared/bus/bridge-wire.ts'
import type { GatewayMail, ThreadReport } from '../../shared/bus/mail.ts'
import type { Config } from '../../shared/config/schema.ts'
import type { ErrorFields, Log } from '../../shared/log.ts'
import { nodeNameVariable } from '../../shared/node-name.ts'
import { SessionJournal } from '../failover/session-journal.ts'
import { spawnGateway } from '../supervisor/gateway-process.ts'
import { arenaBytes, availableBytes, highWatermarkBytes } from '../supervisor/memory-plan.ts'
import { countPassedBytes } from './buffer-garbage.ts'
import { readWhile } from './relay.ts'

/** Clients of the other services are forwarded to the leader byte by byte (client-listeners.ts). */
export const localServices = ['amqp', 'mqtt', 'stomp'] as const

/** A connection to the shards of the leader. */
export interface Uplink {
  readonly socket: Socket
  readonly shards: number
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
  readonly onServing: () => void
  readonly onFatal: (text: string) => void
}

const lookMs = 50
const queuedBytesMax = 512 * 1024
/** The gateway ends when the main thread was silent for so many times `cluster.failure_timeout`. */
const silentTimeouts = 4
/** The gateway gives its clients 3 s to answer that it closes their connections. */
const stopMs = 3600

export class NodeGateway {
  /** Resolves when the process has ended. */
  readonly ended: Promise<unknown>
  private readonly parts: GatewayParts
  private readonly child: ChildProcess
  private readonly socket: Socket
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
    const timer = setInterval(() => this.flush(), lookMs)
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
    const reader = this.journal.attach()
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
        protocols: localServices,
        shards,
        arenaBytes: bytes,
        settings,
      }),
    )
    const journal = new SessionJournal(shards, (report) => this.onReport(report))
    journal.toGateway.meta({ meta: 'mail', mail: { mail: 'listen' } })
    return journal
  }

  /** Sends what the journal has written, and reads from the gateway only while the leader takes more. */
  private flush(): void {
    const { journal, socket, uplink } = this
    if (journal === undefined) return
    const [toLeader, toGateway] = [journal.toLeader.take(), journal.toGateway.take()]
    if (toLeader !== undefined) uplink?.socket.write(toLeader)
    if (toGateway !== undefined && socket.writable) socket.write(toGateway)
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
