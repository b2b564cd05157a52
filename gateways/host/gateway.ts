// One gateway: a port to the bus, listeners, connections and their timer. It runs on a thread or in
// a process of its own. The two entries (worker.ts, process.ts) differ only in how messages from
// the main thread come.

import type { RequestListener } from 'node:http'
import type { Audit } from '../../shared/audit.ts'
import { GatewayPort } from '../../shared/bus/gateway-port.ts'
import { NodeWord } from '../../shared/bus/link.ts'
import type { LocalShard } from '../../shared/bus/local-shard.ts'
import type { GatewayMail, GatewayStart, ThreadReport } from '../../shared/bus/mail.ts'
import type { Config } from '../../shared/config/schema.ts'
import { forAll } from '../../shared/countdown.ts'
import type { Log } from '../../shared/log.ts'
import { inCategory } from '../../shared/log.ts'
import type { LogFiles } from '../../shared/stream/log-cursor.ts'
import { collectAsAsked } from '../../shared/system/garbage.ts'
import type { Listener } from './admission/acceptor.ts'
import { openHttpListeners, openListeners } from './admission/acceptor.ts'
import type { Pace } from './admission/admission.ts'
import { BlockPool } from './block-pool.ts'
import { answerQuestions } from './client-lists.ts'
import type { ConnectionOwner } from './connection.ts'
import { Connection } from './connection.ts'
import type { HttpService } from './http/http-requests.ts'
import { HttpRequests } from './http/http-requests.ts'
import { createLimitedLog } from './limited-log.ts'
import type { ListenerPlan } from './listener-plan.ts'
import type { BackgroundWork, GatewayHost, Peer, Protocol } from './protocol.ts'
import { BusyPoll } from './scheduling/busy-poll.ts'
import { logFiles } from './stream-files.ts'
import type { TimeSource } from './time-source.ts'
import { systemTime } from './time-source.ts'
import { checkTlsFiles } from './tls/tls-files.ts'
import type { Transport } from './transport.ts'
import { TurnLoop } from './turn-loop.ts'

/** A protocol and its listeners. */
export interface Service {
  readonly listeners: readonly ListenerPlan[]
  /** Loads the protocol. Every call gives the same one. */
  load(): Promise<Protocol>
  /** Loads the protocol for a WebSocket sub-protocol. An empty name stands for none. */
  loadWeb?(subprotocol: string): Promise<Protocol>
}

/**
 * How often deadlines and alarms are checked, in milliseconds. Deadlines in between get a timer.
 */
const tickMs = 500
/** While a client is interactive, so many connections are checked in one step. */
const checksPerStep = 16

/** How long clients may take to answer a shutdown, in milliseconds. The whole node has 5 s. */
const shutdownMs = 3000

/** Starts shovels and federation. They are stopped first, since they need their gateway to close in order. */
export type StartLinks = (gateway: Gateway) => { stop(): Promise<void> }

export interface GatewayOptions {
  readonly links?: StartLinks | undefined
  readonly http?: HttpService | undefined
  /** The shard that works on the same thread. */
  readonly localShard?: LocalShard | undefined
  readonly time?: TimeSource | undefined
  /** The files of streams, if they are not on disk. */
  readonly files?: LogFiles | undefined
  /** False if all input has to be handled as it comes, however long other clients wait for that. */
  readonly isSliced?: boolean
}

/** A gateway. It works on the thread that creates it. */
export class Gateway implements ConnectionOwner {
  readonly loop: TurnLoop
  readonly host: GatewayHost
  readonly pool: BlockPool
  readonly busyPoll: BusyPoll
  readonly files: LogFiles
  /** For the lines about connections. */
  readonly log: Log
  readonly settings: Readonly<Record<string, unknown>>
  private readonly services: readonly Service[]
  readonly report: (report: ThreadReport) => void
  private readonly loaded: Map<Service, Protocol>
  private readonly connections: Set<Connection>
  private listeners: Listener[]
  private timer: NodeJS.Timeout | undefined
  /** The connections whose deadlines are still to be checked in this tick. */
  private unchecked: Connection[] = []
  private alarms: number
  private stopping: boolean
  private readonly stopped: AbortController = new AbortController()
  private stopAt: number
  private readonly background: BackgroundWork[]
  readonly http: HttpRequests | undefined
  private readonly links: ReturnType<StartLinks> | undefined

  constructor(
    start: GatewayStart,
    services: readonly Service[],
    report: (report: ThreadReport) => void,
    {
      http,
      links,
      localShard,
      time = systemTime,
      files = logFiles,
      isSliced = true,
    }: GatewayOptions = {},
  ) {
    this.loop = new TurnLoop(new GatewayPort(start), time, localShard, isSliced)
    this.files = files
    this.pool = new BlockPool()
    const log = createLimitedLog(time, (level, msg, fields) =>
      report({ report: 'log', level, msg, ...(fields === undefined ? {} : { fields }) }),
    )
    this.log = inCategory(log, 'connection')
    this.settings = start.settings as Readonly<Record<string, unknown>>
    const pollMs = Number(this.settings['gateways.busy_poll_us'] ?? 0) / 1000
    this.busyPoll = new BusyPoll(time, pollMs, () => this.loop.pollBus())
    this.host = {
      port: this.loop.port,
      log,
      settings: this.settings,
      stopped: this.stopped.signal,
      now: () => time.now(),
      wall: () => time.wall(),
      flushSoon: () => this.loop.planTurn(),
      paceLogin: (step) => this.loop.defer('handshake', step),
    }
    this.services = services
    this.report = report
    this.loaded = new Map()
    this.connections = new Set()
    this.listeners = []
    this.timer = undefined
    this.alarms = 0
    this.stopping = false
    this.stopAt = Number.POSITIVE_INFINITY
    this.background = []
    this.http = http === undefined ? undefined : new HttpRequests(http, this, start)
    answerQuestions(this.loop.port)
    // A question about links may wait in a ring already.
    this.links = links?.(this)
    this.loop.start()
    report({ report: 'ready' })
  }

  /** Handles a message from the main thread. */
  onMail(mail: GatewayMail): void {
    if (mail.mail === 'listen') void this.listen(mail)
    else if (mail.mail === 'listening') this.http?.onListening(mail)
    else if (mail.mail === 'keepStatistics') this.http?.startService()
    else if (mail.mail === 'loadApi') this.http?.prepare()
    else if (mail.mail === 'reloadTls') for (const listener of this.listeners) listener.reloadTls()
    else if (mail.mail === 'ticketSecret')
      for (const listener of this.listeners) listener.shareTickets?.(mail.secret)
    else if (mail.mail === 'collectGarbage') collectAsAsked(mail)
    else if (mail.mail === 'members') this.http?.onMembers(mail.members)
    else if (mail.mail === 'live') this.http?.onLive(mail.live)
    else if (mail.mail === 'nodeAnswer') this.http?.onNodeAnswer(mail.id, mail.answer)
    else if (mail.mail === 'handingOver') {
      this.http?.endKeepAlive()
      // What links publish after the consumers have left would pass those by.
      void this.links?.stop()
    } else if (this.links === undefined) this.shutdown(mail.reason)
    else void this.links.stop().then(() => this.shutdown(mail.reason))
  }

  onGone(connection: Connection): void {
    this.connections.delete(connection)
    if (this.stopping) this.checkStopped()
  }

  closeStalledConsumers(): void {
    for (const connection of this.connections) connection.closeIfHoldingMessages()
  }

  private async listen({
    keptTlsFiles,
    checksAllTls,
    joinsPorts,
  }: Extract<GatewayMail, { mail: 'listen' }>): Promise<void> {
    const pace: Pace = (kind, step) => this.loop.slices.pace(kind, step)
    const audit: Audit = (entry) => this.report({ report: 'audit', entry })
    try {
      if (checksAllTls) checkTlsFiles(this.settings as Config, keptTlsFiles)
      await this.http?.prepared
      for (const service of this.services) {
        for (const plan of service.listeners) {
          const accept = (transport: Transport, peer: Peer): void =>
            this.accept(transport, peer, service)
          this.onListening(
            await openListeners(
              { ...plan, keptTlsFiles, joinsPorts },
              this.host.log,
              accept,
              pace,
              audit,
            ),
          )
        }
      }
      for (const plan of this.http?.listeners ?? []) {
        const { protocol } = plan
        const onRequest: RequestListener = (request, response) =>
          this.http?.onRequest(protocol, request, response)
        this.onListening(
          await openHttpListeners({ ...plan, keptTlsFiles }, this.host.log, onRequest, pace, audit),
        )
      }
      this.report({ report: 'serving' })
      // The code of the protocols is loaded now, since otherwise the first client would have to
      // wait for it.
      for (const service of this.services) {
        const protocol = await service.load()
        this.loaded.set(service, protocol)
        if (service.listeners.length > 0) this.startBackground(protocol)
      }
    } catch (error) {
      this.report({
        report: 'failed',
        text: error instanceof Error ? error.message : String(error),
      })
    }
  }

  private onListening(opened: readonly Listener[]): void {
    this.listeners.push(...opened)
    if (this.stopping) this.closeListeners()
    for (const { plan, address, port, forward } of opened) {
      if (forward !== undefined) {
        this.report({
          report: 'cluster',
          about: 'listener',
          protocol: plan.protocol,
          ...forward,
        })
      }
      this.report({ report: 'listening', protocol: plan.protocol, address, port })
    }
  }

  startBackground(protocol: Protocol, settings: GatewayHost['settings'] = this.settings): void {
    const { log, loop } = this
    const clock = { now: () => loop.now, wall: () => loop.time.wall() }
    const work = protocol.startBackground?.(loop.port, log, settings, clock)
    if (work === undefined || this.stopping) return
    this.background.push(work)
    this.timer ??= setInterval(() => this.tick(), tickMs)
  }

  /** Serves a client that a listener of `service` has accepted. */
  accept(transport: Transport, peer: Peer, service: Service): void {
    const loaded = this.loaded.get(service)
    if (peer.web === undefined && loaded !== undefined) {
      this.connect(transport, peer, loaded)
      return
    }
    const web = peer.web === undefined ? undefined : service.loadWeb?.(peer.web.subprotocol)
    void (web ?? service.load()).then((protocol) => this.connect(transport, peer, protocol))
  }

  /** Runs a protocol on a connection that a listener has accepted, or that a link has opened. */
  connect(transport: Transport, peer: Peer, protocol: Protocol): void {
    if (this.stopping) {
      transport.destroy()
      return
    }
    this.loop.begin()
    this.connections.add(new Connection(transport, peer, protocol, this))
    this.timer ??= setInterval(() => this.tick(), tickMs)
    this.loop.end()
  }

  private tick(): void {
    this.loop.begin()
    const now = this.loop.now
    // If the steps of the last tick are not done yet, heartbeats cannot wait for further ones.
    const isLate = this.unchecked.splice(0).length > 0
    this.unchecked = [...this.connections]
    this.checkDeadlines(this.unchecked, isLate)
    for (const each of this.background) if (each.deadline() <= now) each.onDeadline(now)
    if (now >= this.stopAt) {
      for (const connection of this.connections) connection.destroy()
      this.stop()
    }
    this.loop.end()
    // No event tells that an alarm has ended, so it is checked at each tick.
    const alarms = Atomics.load(this.loop.port.nodeWords, NodeWord.alarms)
    if (alarms !== this.alarms) {
      this.alarms = alarms
      this.loop.retryWaiting()
    }
    this.pool.trim(now)
    const idle =
      this.connections.size === 0 && this.background.length === 0 && !this.pool.hasSurplus()
    if (idle && this.timer !== undefined) {
      clearInterval(this.timer)
      this.timer = undefined
    }
  }

  private checkDeadlines(left: Connection[], isLate = false): void {
    const { loop } = this
    const some = left.splice(loop.isSlicing() && !isLate ? -checksPerStep : 0)
    for (const connection of some) connection.onTick(loop.now, tickMs)
    if (left.length > 0) loop.defer('sweep', () => this.checkDeadlines(left))
  }

  private shutdown(reason: string): void {
    if (this.stopping) return
    this.stopping = true
    this.closeListeners()
    this.loop.begin()
    this.stopAt = this.loop.now + shutdownMs
    for (const connection of this.connections) connection.onShutdown(reason)
    this.http?.close()
    this.loop.end()
    this.checkStopped()
  }

  private closeListeners(): void {
    for (const listener of this.listeners) listener.close()
    this.listeners = []
  }

  private checkStopped(): void {
    if (this.connections.size > 0) return
    forAll(
      this.background,
      (work, done) => work.finish(done),
      () => this.stop(),
    )
  }

  private stop(): void {
    if (this.connections.size > 0 || this.stopped.signal.aborted) return
    this.stopped.abort()
    // This comes after the turn in which the last connection was closed on the shards.
    setImmediate(() => {
      this.loop.end()
      this.loop.stop()
      if (this.timer !== undefined) clearInterval(this.timer)
      this.report({ report: 'stopped' })
    })
  }
}
