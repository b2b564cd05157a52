// A cache of routes: for the exchange and routing key of a message, the queues that it goes to.

import type { Refusal } from '../../shared/errors.ts'
import { hashBytes } from '../../shared/placement.ts'
import type { Outlet } from '../queue/consumer.ts'
import type { Destinations } from './destinations.ts'
import type { RateLimit } from './publish-rates.ts'
import type { RouteCounts } from './shard-counters.ts'

/** The route of all messages that have the same user, vhost, exchange and keys. */
export interface PublishRoute {
  /** The version of the topology for which this route was computed. */
  readonly version: number
  readonly to: Destinations
  /** Why the user may not publish in this way; undefined: it may. */
  readonly refusal: Refusal | undefined
  /** The rate limits that count these messages; undefined: there are none. */
  readonly rates: readonly RateLimit[] | undefined
  /**
   * Queues that are read by gateways (see GatewaySubscriptions). A gateway that publishes to its own one
   * faster than it reads has to wait.
   */
  readonly brakes: readonly { holdsUp(gateway: Outlet): boolean }[]
  readonly counts: RouteCounts
  /** The names of the queues, if the vhost is traced. */
  readonly traced: readonly string[] | undefined
}

interface Entry<Remembered> {
  readonly scope: number
  readonly key: Uint8Array
  readonly route: Remembered
}

/** Every declaration empties the cache, so it begins small. It grows when half of its slots are used. */
const firstSlots = 16
/** A cache that cannot grow is emptied; then each key that is in use has to be routed once more. */
const slotsMax = 1 << 16

/**
 * A hash table with open addressing. The key has two parts: the scope, which stands for user and vhost,
 * and the bytes of exchange name, routing key, further keys (CC, BCC) and MQTT topic. Routes of an older
 * version of the topology are never found.
 */
export class RouteCache<Remembered> {
  private entries: (Entry<Remembered> | undefined)[]
  private count: number
  private version: number

  constructor() {
    this.entries = emptySlots(firstSlots)
    this.count = 0
    this.version = -1
  }

  // HOT: on every change of key of a channel
  find(
    version: number,
    scope: number,
    bytes: Uint8Array,
    at: number,
    size: number,
  ): Remembered | undefined {
    if (this.version !== version) {
      if (this.count > 0) this.entries = emptySlots(firstSlots)
      this.count = 0
      this.version = version
      return undefined
    }
    const slots = this.entries.length
    let slot = hashBytes(bytes, at, at + size, scope) & (slots - 1)
    for (;;) {
      const entry = this.entries[slot]
      if (entry === undefined) return undefined
      if (entry.scope === scope && sameKey(entry.key, bytes, at, size)) return entry.route
      slot = (slot + 1) & (slots - 1)
    }
  }

  add(scope: number, bytes: Uint8Array, at: number, size: number, route: Remembered): void {
    if (this.count * 2 >= this.entries.length) this.makeRoom()
    this.insert({ scope, key: Uint8Array.prototype.slice.call(bytes, at, at + size), route })
  }

  private makeRoom(): void {
    const old = this.entries
    this.entries = emptySlots(Math.min(slotsMax, old.length * 4))
    this.count = 0
    if (old.length === slotsMax) return
    for (const entry of old) if (entry !== undefined) this.insert(entry)
  }

  private insert(entry: Entry<Remembered>): void {
    const mask = this.entries.length - 1
    let slot = hashBytes(entry.key, 0, entry.key.length, entry.scope) & mask
    while (this.entries[slot] !== undefined) slot = (slot + 1) & mask
    this.entries[slot] = entry
    this.count++
  }
}

function emptySlots(count: number): undefined[] {
  return new Array<undefined>(count).fill(undefined)
}

/** Whether `key` equals `bytes[at, at + size)`. */
function sameKey(key: Uint8Array, bytes: Uint8Array, at: number, size: number): boolean {
  if (key.length !== size) return false
  for (let i = 0; i < size; i++) if (key[i] !== bytes[at + i]) return false
  return true
}
