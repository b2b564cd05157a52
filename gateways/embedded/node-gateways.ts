// The gateways of one node of the broker for tests: one for all protocols, and one each for HTTP and links, which
// start when they are needed. A reset replaces them.
//
// Heartbeats and handshakes keep to the real clock, because clients do: an hour on the test's clock must not
// look like an hour of silence.

import type { IncomingMessage, ServerResponse } from 'node:http'
import { Doorbell } from '../../shared/bus/doorbell.ts'
import type { CutPoint, EmbeddedGateways, EmbeddedHost } from '../../shared/bus/embedded-gateway.ts'
import type { ThreadReport } from '../../shared/bus/mail.ts'
import type { ProtocolName } from '../../shared/config/services.ts'
import { linksGateway } from '../../shared/links/status.ts'
import type { ListeningAddress } from '../../shared/listening-address.ts'
import type { ErrorFields, Log } from '../../shared/log.ts'
import type { GatewayOptions, Service } from '../host/gateway.ts'
import { Gateway } from '../host/gateway.ts'
import type { HttpService } from '../host/http/http-requests.ts'
import { createLinkHost } from '../host/link-host.ts'
import type { BackgroundWork, Peer, Protocol } from '../host/protocol.ts'
import { systemTime } from '../host/time-source.ts'
import type { Transport } from '../host/transport.ts'
import type { Links } from '../links/runtime/links.ts'
import type { TransportOwner } from './faulty-transport.ts'
import { FaultyTransport } from './faulty-transport.ts'
import { isFrameName } from './frames.ts'
import type { LocalClients } from './local-clients.ts'

/** What stays the same over resets. */
interface Surroundings {
  readonly addresses: readonly ListeningAddress[]
  readonly clients: LocalClients
  readonly http: HttpService
  readonly log: Log
}

export class NodeGateways implements EmbeddedGateways, TransportOwner {
  traffic = 0
  readonly cutPoints: Set<CutPoint> = new Set()
  private readonly host: EmbeddedHost
  private readonly around: Surroundings
  private readonly all: Gateway[] = []
  private readonly main: Gateway
  private http: Gateway | undefined
  private links: Promise<Links> | undefined
  private readonly transports = new Map<FaultyTransport, Peer>()
  private readonly responses = new Set<ServerResponse>()
  private readonly background = new Map<Protocol, BackgroundWork>()
  private isStopping = false

  constructor(host: EmbeddedHost, around: Surroundings) {
    this.host = host
    this.around = around
    const time = { ...systemTime, wall: () => host.clock.wall(), shardNow: () => host.clock.now() }
    this.main = this.start('protocols', { time, files: host.files })
  }

  accept(inner: Transport, peer: Peer, name: ProtocolName, service: Service): void {
    const transport = new FaultyTransport(inner, name, this)
    this.traffic++
    this.transports.set(transport, peer)
    void service.load().then((protocol) => {
      this.startBackground(protocol)
      this.main.accept(transport, peer, service)
    })
  }

  onClosed(transport: FaultyTransport): void {
    if (this.transports.delete(transport)) this.traffic++
  }

  onRequest(protocol: string, request: IncomingMessage, response: ServerResponse): void {
    if (this.isStopping) return void response.writeHead(503).end()
    this.responses.add(response)
    response.once('close', () => this.responses.delete(response))
    this.http ??= this.startHttp()
    this.http.http?.onRequest(protocol, request, response)
  }

  isDrained(): boolean {
    for (const [transport, peer] of this.transports) {
      const client = this.around.clients.socketOf(peer)
      if (client === undefined || !client.writable || transport.destroyed()) return false
      const { bytesReceived, bytesSent } = transport.describe()
      if (client.bytesWritten !== bytesReceived || client.bytesRead !== bytesSent) return false
    }
    return true
  }

  turn(): boolean {
    const before = this.written()
    const now = this.host.clock.running()
    for (const work of this.background.values()) if (work.deadline() <= now) work.onDeadline(now)
    for (const { loop } of this.all) loop.retryWaiting()
    return this.written() !== before
  }

  dueInMs(): number {
    let due = Number.POSITIVE_INFINITY
    for (const work of this.background.values()) due = Math.min(due, work.deadline())
    return due - this.host.clock.running()
  }

  addCutPoint(point: CutPoint): () => void {
    if (!isFrameName(point.frame)) {
      throw new RangeError(
        `no protocol has a frame '${point.frame}'; names look like 'basic.deliver', 'body', 'transfer', 'puback' or 'SEND'`,
      )
    }
    this.cutPoints.add(point)
    return () => this.cutPoints.delete(point)
  }

  cutAll(): void {
    for (const transport of this.transports.keys()) transport.cut()
  }

  dropConfirm(connection: string, channel: number, tag: number): void {
    for (const [{ confirms }, { name }] of this.transports) {
      if (name === connection) confirms.drop(channel, tag)
    }
  }

  startLinks(): void {
    if (!this.isStopping) this.links ??= this.loadLinks()
  }

  async shutdown(): Promise<void> {
    this.isStopping = true
    await (await this.links)?.stop()
    for (const response of this.responses) response.destroy()
    for (const gateway of this.all) gateway.onMail({ mail: 'shutdown', reason: 'shutdown' })
  }

  private start(name: string, options: GatewayOptions): Gateway {
    const start = this.host.link(name)
    const onReport = (what: ThreadReport): void => {
      if (what.report === 'log')
        this.around.log[what.level](what.msg, { ...what.fields } as ErrorFields)
      // As long as a gateway waits for its doorbell, the garbage collector cannot free it.
      else if (what.report === 'stopped') new Doorbell(start.bell).ring()
    }
    const gateway = new Gateway(start, [], onReport, { ...options, isSliced: false })
    this.all.push(gateway)
    return gateway
  }

  private async loadLinks(): Promise<Links> {
    const { startLinks } = await import('../links/index.ts')
    const { mqtt } = await import('../mqtt/index.ts')
    const { openMqttState } = await import('../mqtt/operator/state.ts')
    const time = { ...systemTime, shardNow: () => this.host.clock.now() }
    return startLinks(createLinkHost(this.start(linksGateway, { time }), mqtt, openMqttState))
  }

  private startHttp(): Gateway {
    const { clock } = this.host
    // Rates need a clock that does not stand still.
    const time = { ...systemTime, now: () => clock.running(), shardNow: () => clock.now() }
    const gateway = this.start('http', { time, http: this.around.http })
    for (const address of this.around.addresses) gateway.onMail({ mail: 'listening', ...address })
    return gateway
  }

  /** This waits for the first client of a protocol, since its regular timers slow long advances down. */
  private startBackground(protocol: Protocol): void {
    if (this.background.has(protocol)) return
    const { log, loop, settings } = this.main
    const { clock } = this.host
    const times = { now: () => clock.running(), wall: () => clock.wall() }
    const work = protocol.startBackground?.(loop.port, log, settings, times)
    if (work !== undefined) this.background.set(protocol, work)
  }

  private written(): number {
    return this.all.reduce((sum, { loop }) => sum + loop.port.written(), 0)
  }
}
