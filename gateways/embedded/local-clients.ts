// Finds the sockets of clients that run on the same thread as the broker. With both ends of a connection at
// hand, the broker knows whether bytes are still on their way, and need not wait to find out.

import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { Socket } from 'node:net'
import type { Peer } from '../host/protocol.ts'

const channel = 'net.client.socket'

export class LocalClients {
  private readonly ports: ReadonlySet<number | undefined>
  /** By the port of the client and that of the broker. */
  private readonly sockets = new Map<string, Socket>()

  /** `ports` are those on which the broker listens. */
  constructor(ports: readonly number[]) {
    this.ports = new Set(ports)
    subscribe(channel, this.onSocket)
  }

  /** Undefined if the client runs elsewhere, or Node.js has not announced its socket. */
  socketOf({ port, localPort }: Peer): Socket | undefined {
    return this.sockets.get(`${port} ${localPort}`)
  }

  close(): void {
    unsubscribe(channel, this.onSocket)
  }

  private readonly onSocket = (message: unknown): void => {
    const { socket } = message as { readonly socket: Socket }
    socket.once('connect', () => {
      if (!this.ports.has(socket.remotePort)) return
      const key = `${socket.localPort} ${socket.remotePort}`
      this.sockets.set(key, socket)
      socket.once('close', () => this.sockets.delete(key))
      // Nagle's algorithm would hold a small write back for up to 40 ms. This runs after the client
      // library has made its own choice.
      void Promise.resolve().then(() => socket.setNoDelay(true))
    })
  }
}
