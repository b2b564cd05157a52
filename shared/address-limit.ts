// Counts the open sockets of each address on one listener.

import { sourceOf } from './addresses.ts'

export class AddressLimit {
  private readonly socketsMax: number
  private readonly open = new Map<string, number>()

  constructor(socketsMax: number) {
    this.socketsMax = socketsMax
  }

  /** Counts the socket until it closes. False if its address has too many. */
  admit(socket: { once(event: 'close', listener: () => void): unknown }, address: string): boolean {
    const source = sourceOf(address)
    if ((this.open.get(source) ?? 0) >= this.socketsMax) return false
    this.add(source, 1)
    socket.once('close', () => this.add(source, -1))
    return true
  }

  private add(source: string, change: number): void {
    const count = (this.open.get(source) ?? 0) + change
    if (count === 0) this.open.delete(source)
    else this.open.set(source, count)
  }
}
