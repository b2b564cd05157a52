// A gateway that serves protocols of messages on a cluster node. It is a process of its own, as with
// `gateways.amqp.isolation = process`, whose bridge leads to the leaders. So it outlives any leader.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import type { Socket } from 'node:net'
import type { Audit } from '../../../shared/audit.ts'
import type { BridgeStart } from '../../../shared/bus/bridge-wire.ts'
import { encodeBridgeStart, silentNodeExitCode } from '../../../shared/bus/bridge-wire.ts'
import type { GatewayMail, ThreadReport } from '../../../shared/bus/mail.ts'
import type { Config } from '../../../shared/config/schema.ts'
import type { ErrorFields, Log } from '../../../shared/log.ts'
import { nodeNameVariable } from '../../../shared/node-name.ts'
import { spawnGateway } from '../../node/supervisor/gateway-process.ts'
import { SessionJournal } from '../failover/session-journal.ts'
import type { CertificateWatch } from './certificate-watch.ts'
import type { Leaders } from './gateway-uplinks.ts'
import { GatewayUplinks } from './gateway-uplinks.ts'

export interface ServiceParts {
  /** That of the node. */
  readonly name: string
  readonly config: Config
  readonly log: Log
  readonly audit: Audit
  readonly leaders: Leaders
  /** See BridgeStart. */
  readonly wallOffset: () => number
  readonly certificates: CertificateWatch
  readonly onFatal: (text: string) => void
}

interface GatewayTask extends Pick<BridgeStart, 'name' | 'protocols' | 'arenaBytes'> {
  /** Other gateways of the node may have its ports open. */
  readonly joinsPorts: boolean
  readonly onServing: () => void
}

/** The gateway ends when the main thread was silent for so many times `cluster.failure_timeout`. */
const silentTimeouts = 4
const beatsPerTimeout = 10
/** A gateway that is silent for so many heartbeats hangs. That is 30 s by default. */
const silentBeatsMax = 5 * beatsPerTimeout
/** The gateway gives its clients 3 s to answer that it closes their connections. */
const stopMs = 3600

export class NodeGateway {
  /** Resolves with the cause when the process has ended or could not be started. */
  readonly ended: Promise<string>
  private readonly parts: ServiceParts
  private readonly task: GatewayTask
  private readonly child: ChildProcess
  private readonly uplinks: GatewayUplinks
  /** What the socket had read at the last heartbeat. */
  private bytesRead = 0
  private silentBeats = 0

  constructor(parts: ServiceParts, task: GatewayTask) {
    const { child, socket } = spawnGateway(parts.config, {
      ...process.env,
      [nodeNameVariable]: parts.name,
    })
    const groups = Array.from({ length: parts.config['cluster.leaders'] }, (_, group) => group)
    const createJournal = (shards: number): SessionJournal => this.start(socket, shards)
    this.parts = parts
    this.task = task
    this.child = child
    this.uplinks = new GatewayUplinks({ ...parts, name: task.name, socket, groups, createJournal })
    const ms = silentTimeouts * parts.config['cluster.failure_timeout']
    const heartbeats = setInterval(() => this.beat(socket, ms), ms / beatsPerTimeout)
    this.ended = once(child, 'exit')
      .then(
        ([code, signal]) =>
          code === silentNodeExitCode
            ? `the node has stood still for more than ${ms} ms`
            : (signal ?? `exit code ${code}`),
        ({ message }: Error) => message,
      )
      .finally(() => {
        clearInterval(heartbeats)
        this.uplinks.close()
      })
  }

  get pid(): number | undefined {
    return this.child.pid
  }

  post(mail: GatewayMail): void {
    this.uplinks.journal?.toGateway.meta({ meta: 'mail', mail })
    this.uplinks.flush()
  }

  /** The leader waits until the journal has let go of it. */
  onLeaderLeaving(): void {
    this.uplinks.flush()
  }

  onReplicaAdvanced(group: number): void {
    if (this.uplinks.journal?.groups.get(group)?.replica.awaited !== undefined) this.uplinks.flush()
  }

  /** The files that readers of streams have open are about to be replaced. */
  onReplicaLost(group: number): void {
    this.uplinks.journal?.groups.get(group)?.replica.bypass()
    this.uplinks.flush()
  }

  /** Closes the listeners, and tells all clients why they are disconnected. */
  async stop(reason: string): Promise<void> {
    this.uplinks.stop()
    this.post({ mail: 'shutdown', reason })
    const timer = setTimeout(
      () => this.child.kill('SIGKILL'),
      this.uplinks.journal === undefined ? 0 : stopMs,
    )
    await this.ended
    clearTimeout(timer)
  }

  private start(socket: Socket, shards: number): SessionJournal {
    const { config, certificates } = this.parts
    const { name, protocols, arenaBytes, joinsPorts } = this.task
    // This gateway listens by itself, as that of a single node does.
    const settings = {
      ...config,
      'cluster.nodes': '',
      'cluster_formation.classic_config.nodes': [],
      'cluster_formation.peer_discovery_backend': 'classic_config',
    }
    socket.write(
      encodeBridgeStart({
        gateway: 0,
        name,
        protocols,
        shards,
        arenaBytes,
        settings,
        wallOffset: this.parts.wallOffset(),
      }),
    )
    const plan = { shards, groups: config['cluster.leaders'] }
    const journal = new SessionJournal(plan, (report) => this.onReport(report))
    const mail: GatewayMail = {
      mail: 'listen',
      keptTlsFiles: certificates.kept,
      checksAllTls: true,
      joinsPorts,
    }
    journal.toGateway.meta({ meta: 'mail', mail })
    return journal
  }

  /** A gateway that hangs would keep the messages of its consumers, and block all lists of clients in the cluster. */
  private beat(socket: Socket, ms: number): void {
    this.uplinks.journal?.toGateway.meta({
      meta: 'heartbeat',
      ms,
      wallOffset: this.parts.wallOffset(),
    })
    const isSilent = socket.bytesRead === this.bytesRead && !socket.isPaused()
    this.bytesRead = socket.bytesRead
    this.silentBeats = isSilent ? this.silentBeats + 1 : 0
    // On a busy machine, the process may take long to start and say anything.
    if (this.silentBeats !== silentBeatsMax * (this.bytesRead === 0 ? 10 : 1)) return
    this.parts.log.error('the gateway does not answer, so it is killed', {
      code: 'gateway_crashed',
    })
    this.child.kill('SIGKILL')
  }

  private onReport(report: ThreadReport): void {
    const { audit, log, onFatal } = this.parts
    if (report.report === 'log') log[report.level](report.msg, report.fields as ErrorFields)
    else if (report.report === 'audit') audit(report.entry)
    else if (report.report === 'serving') this.task.onServing()
    else if (report.report === 'failed') onFatal(report.text)
  }
}
