// The broker that is attacked. It is always one that this script starts on loopback.

import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import type { Socket } from 'node:net'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { writeSelfSigned } from '../../core/cli/self-signed.ts'
import { password, user } from '../fuzz/input.ts'
import type { Broker } from '../support/broker.ts'
import { leadersSetting, startWarren, throughCluster } from '../support/broker.ts'
import { HttpApi } from '../support/http-api.ts'
import {
  commandOf,
  gatewayProcessesOf,
  mappedBytes,
  peakResidentBytes,
} from '../support/process-tree.ts'
import { eventually } from '../support/wait.ts'

/** In a cluster, everything is replicated, and some attacks make 20,000 declarations or store gigabytes. */
export const attackMs: number = throughCluster ? 400_000 : 120_000

/** Attacks, and says what it has done. Throws if the broker has allowed something that it should not. */
export type Attack = (target: Target) => Promise<string>

export const listeners = [
  'amqp',
  'amqp/ssl',
  'mqtt',
  'stomp',
  'stream',
  'http',
  'https',
  'http/web-stomp',
  'http/web-mqtt',
  'http/prometheus',
] as const
/** The ports on which the nodes of a cluster, and their nats-servers, reach each other. */
const clusterPorts = { links: 25672, routes: 25674 }
/** Tests of clusters change these, since they share the machine. */
const clusterDefaults = ['cluster.failure_timeout=1500ms', 'cluster.standby=true']
const withoutStandbys = /^cluster\.(standby=false|leaders=[2-9])/
export type ListenerName = (typeof listeners)[number] | keyof typeof clusterPorts

export class Target {
  readonly broker: Broker
  /** As the user that attackers with an account have. */
  readonly api: HttpApi
  readonly folder: string
  private readonly sockets = new Set<Socket>()
  /** The id of the broker's process. In a cluster, those of the attacked node, its gateway and the leader. */
  private readonly processes: readonly number[]
  private dialed = 0

  private constructor(broker: Broker, folder: string) {
    this.broker = broker
    this.folder = folder
    this.api = new HttpApi(broker, user, password)
    const pid = broker.process?.pid as number
    const gateways = gatewayProcessesOf(pid)
    this.processes = [pid, ...gateways, ...(broker.leader === undefined ? [] : [broker.leader.pid])]
  }

  /** Limits and timeouts have their defaults, unless `settings` change them. */
  static async start(settings: readonly string[], execArgv: string[] = []): Promise<Target> {
    const folder = mkdtempSync(join(tmpdir(), 'warren-attack-'))
    writeSelfSigned([], { dir: folder, days: '365' })
    const broker = await startWarren({
      dataDir: join(folder, 'data'),
      execArgv,
      listen: listeners.slice(1),
      settings: [
        `ssl_options.certfile=${folder}/server.pem`,
        `ssl_options.keyfile=${folder}/server.key`,
        `ssl_options.cacertfile=${folder}/ca.pem`,
        `log.audit.file=${folder}/audit.log`,
        `default_users.${user}.password=${password}`,
        `default_users.${user}.tags=policymaker`,
        'tcp_listen_options.backlog=4096',
        ...(throughCluster ? clusterDefaults : []),
        ...settings,
      ],
    })
    const target = new Target(broker, folder)
    await target.api.get('/overview')
    // The start of a standby must not count as the effect of an attack.
    const lacksStandbys = [...leadersSetting, ...settings].some((each) =>
      withoutStandbys.test(each),
    )
    const readyStandbys = (): number => target.logs().match(/the standby is ready/g)?.length ?? 0
    if (throughCluster && !lacksStandbys)
      await eventually('both followers have a standby', () => readyStandbys() >= 2)
    return target
  }

  /** A socket from one of 20 loopback addresses. It stays open when the broker closes its side. */
  dial(listener: ListenerName): Socket {
    const localAddress = `127.0.1.${1 + (this.dialed++ % 20)}`
    const socket = connect({
      ...this.addressOf(listener),
      localAddress,
      allowHalfOpen: true,
      noDelay: true,
    })
    this.sockets.add(socket)
    return socket
      .on('error', () => {})
      .on('close', () => this.sockets.delete(socket))
      .resume()
  }

  /** Sends everything, closes its side, and returns all that the broker has answered. */
  exchange(listener: ListenerName, ...parts: readonly (string | Uint8Array)[]): Promise<string> {
    const socket = this.dial(listener).setEncoding('latin1')
    let answer = ''
    socket.on('data', (text) => {
      answer += text
    })
    for (const part of parts) socket.write(part)
    // The HTTP server drops the requests of a client that has closed its side.
    if (listener === 'http') socket.once('end', () => socket.destroy())
    else socket.end()
    return new Promise((resolve) => socket.once('close', () => resolve(answer)))
  }

  openFiles(): number {
    return this.processes.flatMap((pid) => readdirSync(`/proc/${pid}/fd`)).length
  }

  /** The most memory that each process has had so far. */
  peakMegabytes(): number[] {
    return this.processes.map((pid) => Math.round(peakResidentBytes(pid) / 2 ** 20))
  }

  /** How much each process has now in mapped files beyond its programs, such as the table of retained messages. */
  mappedMegabytes(): number[] {
    return this.processes.map((pid) => Math.max(0, Math.round(mappedBytes(pid) / 2 ** 20) - 64))
  }

  takeovers(): number {
    return this.logs().match(/the leader is /g)?.length ?? 0
  }

  /** The log and the audit log. */
  logs(): string {
    return this.broker.process?.output() + readFileSync(join(this.folder, 'audit.log'), 'utf8')
  }

  /** Kills the broker, and throws unless another one starts with its data. */
  async crashAndRecover(): Promise<void> {
    this.broker.process?.kill('SIGKILL')
    await this.broker.process?.exited
    await (await startWarren({ dataDir: join(this.folder, 'data') })).stop()
  }

  async stop(): Promise<void> {
    for (const socket of this.sockets) socket.destroy()
    await this.broker.stop()
    rmSync(this.folder, { recursive: true })
  }

  private addressOf(listener: ListenerName): { host: string; port: number } {
    if (listener !== 'links' && listener !== 'routes')
      return { host: '127.0.0.1', port: this.broker.portOf(listener) }
    const command = commandOf(this.broker.process?.pid as number)
    return {
      host: /cluster\.node=\w+@([\d.]+)/.exec(command)?.[1] as string,
      port: clusterPorts[listener],
    }
  }
}
