// The HTTP requests of a gateway. What answers them takes much memory, and many nodes never get one. So it is loaded
// with the first request, unless `prepare` is called before.

import type { IncomingMessage, ServerResponse } from 'node:http'
import { assert } from '../../../shared/assert.ts'
import type { GatewayStart, ThreadReport } from '../../../shared/bus/mail.ts'
import type { ClusterMember } from '../../../shared/cluster.ts'
import type { Config } from '../../../shared/config/schema.ts'
import type { ListeningAddress } from '../../../shared/listening-address.ts'
import type { LiveSettings, NodeAnswer } from '../../../shared/node-control.ts'
import { nodeUser } from '../../../shared/topology/permissions.ts'
import { BusWaits } from '../bus-waits.ts'
import type { ListenerPlan } from '../listener-plan.ts'
import type { GatewayHost } from '../protocol.ts'
import { checkTlsFiles } from '../tls/tls-files.ts'
import type { TurnLoop } from '../turn-loop.ts'
import { onRequestAuthenticated } from './forwarded-strangers.ts'
import type { HttpApp, HttpHost } from './http-app.ts'

/** What answers HTTP requests, and its listeners. */
export interface HttpService {
  readonly listeners: readonly ListenerPlan[]
  /** Begins to keep statistics, since the first request may ask for their history. Each gateway calls this once. */
  start(host: HttpHost): LoadApp
}

type LoadApp = () => Promise<HttpApp>

/** The gateway that the requests come to. */
interface Owner {
  readonly loop: TurnLoop
  report(report: ThreadReport): void
  readonly host: GatewayHost
}

export class HttpRequests {
  readonly listeners: readonly ListenerPlan[]
  /** Defined once `prepare` was called. It never rejects. */
  prepared: Promise<unknown> | undefined
  private readonly service: HttpService
  private readonly owner: Owner
  private readonly start: GatewayStart
  private readonly listening: ListeningAddress[]
  private readonly members: ClusterMember[] = []
  private loadApp: LoadApp | undefined
  private app: Promise<HttpApp> | undefined
  private readonly waits: BusWaits
  private keepsAlive = true
  private readonly nodeAnswers: Map<number, (answer: NodeAnswer) => void> = new Map()
  private lastNodeRequest = 0

  constructor(service: HttpService, owner: Owner, start: GatewayStart) {
    this.listeners = service.listeners
    this.service = service
    this.owner = owner
    this.start = start
    this.listening = []
    this.app = undefined
    this.waits = new BusWaits(owner.loop)
  }

  /** Some gateway of the node listens there. */
  onListening({ address, port, protocol }: ListeningAddress): void {
    this.listening.push({ protocol, address, port })
  }

  onMembers(members: readonly ClusterMember[]): void {
    this.members.splice(0, this.members.length, ...members)
    this.owner.loop.retryWaiting()
  }

  /** The API reads both objects for each request. */
  onLive({ values, ...facts }: LiveSettings): void {
    Object.assign(this.owner.host.settings, values)
    Object.assign(this.start.node ?? {}, facts)
  }

  onNodeAnswer(id: number, answer: NodeAnswer): void {
    this.nodeAnswers.get(id)?.(answer)
    this.nodeAnswers.delete(id)
  }

  /** Busy clients are to come back on new connections, so that the end of this gateway cuts off no request. */
  endKeepAlive(): void {
    this.keepsAlive = false
  }

  startService(): LoadApp {
    this.loadApp ??= this.service.start(this.createHost())
    return this.loadApp
  }

  /** Loads what answers requests, so that the first one need not wait for it. */
  prepare(): void {
    // If it fails, the first request tries again, and reports why.
    this.prepared = this.load().catch(() => {
      this.app = undefined
    })
  }

  onRequest(protocol: string, request: IncomingMessage, response: ServerResponse): void {
    if (!this.keepsAlive) response.shouldKeepAlive = false
    this.load().then(
      (app) => app.handle(protocol, request, response),
      (error: unknown) => {
        this.owner.host.log.error('the HTTP API cannot start', {
          code: 'internal_error',
          reason: String(error),
        })
        response.writeHead(503).end()
      },
    )
  }

  close(): void {
    this.waits.stopTimer()
    void this.app?.then((app) => app.close())
  }

  private load(): Promise<HttpApp> {
    const loadApp = this.startService()
    this.app ??= loadApp()
    return this.app
  }

  private createHost(): HttpHost {
    const { host, loop } = this.owner
    const { counters, node } = this.start
    assert(counters !== undefined && node !== undefined, 'the gateway for HTTP is told of the node')
    return {
      ...host,
      counters,
      node,
      listening: this.listening,
      members: this.members,
      act: (action, name) =>
        this.owner.report({ report: 'cluster', about: 'action', action, node: name }),
      askNode: (name, request) =>
        new Promise((resolve) => {
          const id = ++this.lastNodeRequest
          this.nodeAnswers.set(id, resolve)
          this.owner.report({ report: 'askNode', id, node: name, request })
        }),
      catchUp: () => {
        loop.begin()
        loop.end()
      },
      whenMoved: (proceed) => this.waits.whenMoved(proceed),
      onRequestAuthenticated,
      audit: (entry) => {
        const user = entry.user === nodeUser ? '(local token)' : entry.user
        this.owner.report({ report: 'audit', entry: { ...entry, user } })
      },
      reloadTls: () => {
        const validityProblem = checkTlsFiles(host.settings as Config)
        // Only a listener knows whether the certificate that it has is any better.
        this.owner.report({ report: 'reloadAsked' })
        if (validityProblem !== undefined) throw new Error(validityProblem)
      },
    }
  }
}
