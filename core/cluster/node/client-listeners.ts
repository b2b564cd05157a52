// The HTTP ports of a cluster node, whose clients are forwarded to the leader byte by byte, TLS included.

import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import type { AddressInfo, Server, Socket } from 'node:net'
import { createServer } from 'node:net'
import { AddressLimit } from '../../../shared/address-limit.ts'
import type { Config } from '../../../shared/config/schema.ts'
import type { ListenerRow } from '../../../shared/config/services.ts'
import {
  listenerHost,
  listenerSocketsMax,
  serviceListeners,
} from '../../../shared/config/services.ts'
import type { ListenerAddress } from '../../../shared/config/setting.ts'
import { Crowd } from '../../../shared/crowd.ts'
import type { ListeningAddress } from '../../../shared/listening-address.ts'
import { listeningLine, socketPathOf } from '../../../shared/listening-address.ts'
import type { Log } from '../../../shared/log.ts'
import { limitSockets } from '../../../shared/socket-limit.ts'
import { descriptorBudget, refusesClient } from '../../../shared/system/descriptor-budget.ts'
import { descriptorOf } from '../../../shared/system/node-internals.ts'
import { TokenBucket } from '../../../shared/token-bucket.ts'
import { hasGivenUp } from './abandoned-client.ts'
import { ForwardQueue } from './forward-queue.ts'

/** Hardly any client gives up sooner. */
const patienceMsMin = 1000

export interface ListenerParts {
  readonly config: Config
  readonly log: Log
  /** Connects a client, which has waited `since` that time, with the broker. Throws with the reason if there is none. */
  readonly forward: (protocol: string, socket: Socket, since: number) => Promise<void>
}

interface Listener {
  readonly row: ListenerRow
  /** With the port that the system has chosen, once it was opened. */
  address: ListenerAddress
  readonly server: Server
}

export class ClientListeners {
  /** Those of all protocols, known after `start`. */
  readonly addresses: ListeningAddress[] = []
  private readonly parts: ListenerParts
  private readonly listeners: readonly Listener[]
  private readonly queue: ForwardQueue = new ForwardQueue()
  /** Those that get a 503 once they have sent their request. */
  private readonly turnedAway: Crowd<Socket> = new Crowd()
  private readonly warnings: TokenBucket = new TokenBucket(10, 1000)

  constructor(parts: ListenerParts) {
    this.parts = parts
    const rows = Object.values(serviceListeners).flat()
    this.listeners = rows.flatMap((row) => parts.config[row.key].map((at) => this.create(row, at)))
  }

  /**
   * Opens every port once, to fail early if one is in use, and leaves those for HTTP open. The others belong to
   * the node's gateway. Returns the configuration with the ports that the system has chosen.
   */
  async start(): Promise<Config> {
    const { config, log } = this.parts
    const chosen: Record<string, ListenerAddress[]> = {}
    for (const listener of this.listeners) {
      const { row } = listener
      const { address, port } = await this.open(listener)
      listener.address = { ...listener.address, port }
      const listening = { protocol: row.protocol, address, port }
      this.addresses.push(listening)
      log.info(listeningLine(listening))
      chosen[row.key] = [...(chosen[row.key] ?? []), listener.address]
    }
    for (const { row, server } of this.listeners) if (!isHttp(row)) server.close()
    return { ...config, ...chosen }
  }

  private async open({ address, row, server }: Listener): Promise<Omit<AddressInfo, 'family'>> {
    const { config } = this.parts
    const host = listenerHost(config, row.key, address)
    // The gateway knows what to do about a file that is in the way.
    if (socketPathOf(host) !== undefined) return { address: host, port: 0 }
    const backlog = config['tcp_listen_options.backlog']
    await once(server.listen({ host: host || undefined, port: address.port, backlog }), 'listening')
    return server.address() as AddressInfo
  }

  private refuse(socket: Socket, peer: string): void {
    const { config, log } = this.parts
    const reason = `max_connections_per_address (${config.max_connections_per_address}) is reached`
    if (this.warnings.take(performance.now())) log.warn('connection refused', { peer, reason })
    socket.destroy()
  }

  private create(row: ListenerRow, address: ListenerAddress): Listener {
    const { config, log, forward } = this.parts
    const options = {
      allowHalfOpen: true,
      pauseOnConnect: true,
      noDelay: config['tcp_listen_options.nodelay'],
      keepAlive: config['tcp_listen_options.keepalive'],
    }
    const limit = new AddressLimit(config.max_connections_per_address)
    const server = createServer(options, (socket) => {
      socket.on('error', () => {})
      if (!isHttp(row)) return void socket.destroy()
      const budget = descriptorBudget(readFileSync)
      if (refusesClient(budget, descriptorOf(socket), true, log)) return void socket.destroy()
      const peer = socket.remoteAddress ?? ''
      if (!limit.admit(socket, peer)) return this.refuse(socket, peer)
      const since = performance.now()
      this.queue
        .run(peer, async () => {
          const isLate = performance.now() - since > patienceMsMin
          if (isLate && (await hasGivenUp(socket))) socket.destroy()
          else await forward(row.protocol, socket, since)
        })
        .catch(({ message }: Error) => {
          if (row.tls || socket.destroyed) return void socket.destroy()
          answerUnavailable(socket, message)
          this.turnedAway.add(socket, peer, budget.turnedAwayMax)?.destroy()
        })
    })
    limitSockets(server, listenerSocketsMax(config, row), log)
    // `start` reports a failure to listen. Later only accept() can fail, and the listener goes on.
    server.on('error', () => {})
    return { row, address, server }
  }
}

function isHttp(row: ListenerRow): boolean {
  return serviceListeners.http.includes(row)
}

const requestMs = 5000

/** The body has the fields of a failed health check and those of an error of the API. */
function answerUnavailable(socket: Socket, reason: string): void {
  const body = JSON.stringify({ status: 'failed', error: 'service_unavailable', reason })
  const head = [
    'HTTP/1.1 503 Service Unavailable',
    'content-type: application/json',
    `content-length: ${Buffer.byteLength(body)}`,
    'connection: close',
  ]
  // A parser would make thousands of requests of one read, and all would get the same answer.
  socket.once('data', (request) => {
    const isHead = request.toString('latin1', 0, 5) === 'HEAD '
    socket.end(`${head.join('\r\n')}\r\n\r\n${isHead ? '' : body}`)
  })
  socket.once('end', () => socket.end()).resume()
  setTimeout(() => socket.destroy(), requestMs)
}
