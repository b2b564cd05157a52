// The ports of a cluster node whose clients are forwarded to the leader byte by byte, TLS included.

import { once } from 'node:events'
import { createServer as createHttpServer } from 'node:http'
import type { AddressInfo, Server, Socket } from 'node:net'
import { createServer } from 'node:net'
import type { Config } from '../../shared/config/schema.ts'
import type { ListenerRow } from '../../shared/config/services.ts'
import { listenerHost, serviceListeners } from '../../shared/config/services.ts'
import type { ListenerAddress } from '../../shared/config/setting.ts'
import type { Log } from '../../shared/log.ts'
import { formatAddress } from '../supervisor/supervisor.ts'
import { localServices } from './node-gateway.ts'

export interface ListenerParts {
  readonly config: Config
  readonly log: Log
  /** Connects a client with the broker. Throws with the reason if there is none. */
  readonly forward: (protocol: string, socket: Socket) => Promise<void>
}

interface Listener {
  readonly row: ListenerRow
  /** With the port that the system has chosen, once it was opened. */
  address: ListenerAddress
  readonly server: Server
  readonly sockets: Set<Socket>
}

export class ClientListeners {
  private readonly parts: ListenerParts
  private readonly listeners: readonly Listener[]

  constructor(parts: ListenerParts) {
    this.parts = parts
    const rows = Object.values(serviceListeners).flat()
    this.listeners = rows.flatMap((row) => parts.config[row.key].map((at) => this.create(row, at)))
  }

  /**
   * Opens every port once, to fail early if one is in use, and leaves those for HTTP open. Returns the
   * configuration with the ports that the system has chosen.
   */
  async start(): Promise<Config> {
    await this.listen(this.listeners)
    const chosen: Record<string, ListenerAddress[]> = {}
    for (const { row, address, server } of this.listeners) {
      const bound = (server.address() as AddressInfo).address
      this.parts.log.info(`listening: ${row.protocol} on ${formatAddress(bound, address.port)}`)
      chosen[row.key] = [...(chosen[row.key] ?? []), address]
    }
    this.close()
    return { ...this.parts.config, ...chosen }
  }

  ports(): number[] {
    return this.listeners.map(({ address }) => address.port)
  }

  open(): Promise<void> {
    const local = localServices.flatMap((service) => serviceListeners[service])
    return this.listen(this.listeners.filter(({ row }) => !local.includes(row)))
  }

  private async listen(listeners: readonly Listener[]): Promise<void> {
    const { config } = this.parts
    for (const listener of listeners) {
      const { row, address, server } = listener
      if (server.listening) continue
      const host = listenerHost(config, row.key, address) || undefined
      const backlog = config['tcp_listen_options.backlog']
      await once(server.listen({ host, port: address.port, backlog }), 'listening')
      listener.address = { ...address, port: (server.address() as AddressInfo).port }
    }
  }

  /** Closes the ports for messaging, and their clients. HTTP stays open, for health checks and operators. */
  close(): void {
    for (const { row, server, sockets } of this.listeners) {
      if (serviceListeners.http.includes(row)) continue
      server.close()
      for (const socket of sockets) socket.destroy()
    }
  }

  private create(row: ListenerRow, address: ListenerAddress): Listener {
    const { config, forward } = this.parts
    const sockets = new Set<Socket>()
    const options = {
      allowHalfOpen: true,
      pauseOnConnect: true,
      noDelay: config['tcp_listen_options.nodelay'],
      keepAlive: config['tcp_listen_options.keepalive'],
    }
    const server = createServer(options, (socket) => {
      sockets.add(socket)
      socket.on('error', () => {}).once('close', () => sockets.delete(socket))
      forward(row.protocol, socket).catch(({ message }: Error) => {
        if (serviceListeners.http.includes(row) && !row.tls) answerUnavailable(socket, message)
        else socket.destroy()
      })
    })
    // `open` reports a failure to listen. Later only accept() can fail, and the listener goes on.
    server.on('error', () => {})
    return { row, address, server, sockets }
  }
}

const requestMs = 5000

/** The body has the fields of a failed health check and those of an error of the API. */
function answerUnavailable(socket: Socket, reason: string): void {
  if (socket.destroyed) return
  const server = createHttpServer((_, response) => {
    response.writeHead(503, { 'content-type': 'application/json', connection: 'close' })
    response.end(JSON.stringify({ status: 'failed', error: 'service_unavailable', reason }))
  })
  server.emit('connection', socket)
  socket.resume()
  setTimeout(() => socket.destroy(), requestMs)
}
