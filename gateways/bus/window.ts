// Keeps account of how much of the connection's window the shards have used.

import type { GatewayPort } from '../../shared/bus/gateway-port.ts'
import { connectionWindow } from '../../shared/bus/wire.ts'

/**
 * The bytes of deliveries that the socket has not taken yet, or whose part of the window was not
 * given back yet. A shard stops delivering when its window is used up, so a client that does not
 * read cannot fill the memory.
 */
export class Window {
  private readonly port: GatewayPort
  private readonly used: Float64Array

  constructor(port: GatewayPort) {
    this.port = port
    this.used = new Float64Array(port.shardCount)
  }

  // HOT: once per delivery
  /** Adds a delivery of `bytes` (see `deliveryCost` in wire.ts) from `shard`. */
  add(shard: number, bytes: number): void {
    this.used[shard] = (this.used[shard] as number) + bytes
  }

  /**
   * Gives back the window for everything so far. Called when the socket has taken all that was
   * written.
   */
  giveBack(connection: number): void {
    // Before `open` and after `close` the connection has no window.
    if (connection === 0) return
    for (let shard = 0; shard < this.used.length; shard++) {
      const bytes = this.used[shard] as number
      if (bytes < returnedMin) continue
      // The record has 32 bits for the size. One GiB at a time is more than any window.
      const now = Math.min(bytes, 0x4000_0000)
      this.port.link(shard).credit(connection, now)
      this.used[shard] = bytes - now
    }
  }
}

/**
 * A sixteenth of the window is given back at a time. So there are few records, and a shard never
 * has to wait for a part that is kept back.
 */
const returnedMin: number = connectionWindow / 16
