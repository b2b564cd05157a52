// Limits the unfinished handshakes on the port for other nodes. They run on the thread that carries all messages and
// pings, so thousands that go on at one moment would make the node look dead, and nobody needs the secret for that.

import type { Socket } from 'node:net'
import { Crowd } from '../../../shared/crowd.ts'

export const unfinishedMax = 64

export class HandshakeLimit {
  /** The addresses that have proved the secret. A node with many shards opens many connections at once. */
  private readonly trusted: Set<string> = new Set()
  /** The sockets of all other addresses. */
  private readonly unfinished: Crowd<Socket> = new Crowd()

  onConnection(socket: Socket): void {
    const address = socket.remoteAddress
    if (address === undefined) return void socket.destroy()
    if (this.trusted.has(address)) return
    this.unfinished.add(socket, address, unfinishedMax)?.destroy()
  }

  onProved({ remoteAddress }: Socket): void {
    if (remoteAddress === undefined) return
    this.trusted.add(remoteAddress)
    for (const socket of this.unfinished.sockets())
      if (socket.remoteAddress === remoteAddress) this.unfinished.remove(socket)
  }
}
