// Limits the unfinished handshakes on the port for other nodes. They run on the thread that carries all messages and
// pings, so thousands that go on at one moment would make the node look dead, and nobody needs the secret for that.

import type { Socket } from 'node:net'
import { ofBusiestAddresses, sourceOf } from '../../shared/addresses.ts'

export const unfinishedMax = 64

export class HandshakeLimit {
  /** The addresses that have proved the secret. A node with many shards opens many connections at once. */
  private readonly trusted: Set<string> = new Set()
  /** The sockets of all other addresses, the oldest first. */
  private readonly unfinished: Map<Socket, string> = new Map()

  onConnection(socket: Socket): void {
    const address = socket.remoteAddress
    if (address === undefined) return void socket.destroy()
    if (this.trusted.has(address)) return
    this.unfinished.set(socket, sourceOf(address))
    socket.once('close', () => this.unfinished.delete(socket))
    if (this.unfinished.size > unfinishedMax) this.closeOne()
  }

  onProved({ remoteAddress }: Socket): void {
    if (remoteAddress === undefined) return
    this.trusted.add(remoteAddress)
    for (const socket of this.unfinished.keys())
      if (socket.remoteAddress === remoteAddress) this.unfinished.delete(socket)
  }

  /** Closes the oldest socket of the address with the most, so that a new node gets in during a flood. */
  private closeOne(): void {
    const oldest = ofBusiestAddresses(this.unfinished)[0] as Socket
    this.unfinished.delete(oldest)
    oldest.destroy()
  }
}
