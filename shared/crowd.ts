// Sockets of which only so many may stay open, such as those that have not logged in. A new one always gets in, so a
// flood from some addresses does not lock out the others.

import { ofBusiestAddresses, sourceOf } from './addresses.ts'

interface Closable {
  once(event: 'close', listener: () => void): unknown
}

export class Crowd<Socket extends Closable> {
  /** The oldest is first. */
  private readonly sources: Map<Socket, string> = new Map()

  /**
   * Counts an open socket until it closes or is removed. If that makes more than `socketsMax`, it returns the oldest
   * of the address with the most, which the caller has to close.
   */
  add(socket: Socket, address: string, socketsMax: number): Socket | undefined {
    this.sources.set(socket, sourceOf(address))
    socket.once('close', () => this.remove(socket))
    if (this.sources.size <= socketsMax) return undefined
    const oldest = ofBusiestAddresses(this.sources)[0] as Socket
    this.remove(oldest)
    return oldest
  }

  remove(socket: Socket): void {
    this.sources.delete(socket)
  }

  sockets(): Iterable<Socket> {
    return this.sources.keys()
  }
}
