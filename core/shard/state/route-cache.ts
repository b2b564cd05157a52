// A cache of routes: for the exchange and routing key of a message, the queues that it goes to.

import { copyBytes } from '../../../shared/bytes/copy.ts'
import type { ByteView } from '../../../shared/bytes/view.ts'
import { matchesAt, viewOf } from '../../../shared/bytes/view.ts'
import { highWord, lowWord } from '../../../shared/bytes/words.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { mixHash } from '../../../shared/placement.ts'
import type { Outlet } from '../../model/queue/consumer.ts'
import type { Destinations } from './destinations.ts'
import type { RateLimit } from './publish-rates.ts'
import type { RouteCounts } from './shard-counters.ts'

/** Makes publishers wait while the gateway that reads a subscription is too far behind. */
export interface Brake {
  /** How many clients the gateway copies each message to; 0: only a few. */
  readonly subscribers: number
  holdsUp(gateway: Outlet): boolean
  onSent?(bodySize: number): void
}

/** The route of all messages that have the same user, vhost, exchange and keys. */
export interface PublishRoute {
  /** The version of the topology for which this route was computed. */
  readonly version: number
  readonly to: Destinations
  /** Why the user may not publish in this way; undefined: it may. */
  readonly refusal: Refusal | undefined
  /** The rate limits that count these messages; undefined: there are none. */
  readonly rates: readonly RateLimit[] | undefined
  /** One for each queue that is read by a gateway (see GatewaySubscriptions). */
  readonly brakes: readonly Brake[]
  /** The copies of each message: those for queues, and those that gateways make for their clients. */
  readonly fanOut: number
  readonly counts: RouteCounts
  /** The names of the queues, if the vhost is traced. */
  readonly traced: readonly string[] | undefined
}

/** Every declaration empties the cache, so it begins small. It grows when half of its slots are used. */
const firstSlots = 16
/** A publisher can choose keys with the same hash. A route is not remembered if so many slots in a row are taken. */
const probesMax = 64
const firstKeyBytes = 256
/** A cache that cannot grow is emptied; then each key that is in use has to be routed once more. */
const slotsMax = 1 << 16
const keyBytesMax = 16 * 1024 * 1024
/** The most queues in all routes together. Each takes about 10 bytes. */
export const cachedTargetsMax = 2_000_000

/** The words of a slot. */
const Word = { hash: 0, scopeLow: 1, scopeHigh: 2, keyAt: 3, keySize: 4 } as const
const slotWords = 5

/**
 * A hash table with open addressing. The key has two parts: the scope, which stands for user and vhost,
 * and the bytes of exchange name, routing key, further keys (CC, BCC) and MQTT topic. Routes of an older
 * version of the topology are never found. Slots and keys lie in two arrays, since an object for each would
 * cost a miss in the processor's cache.
 */
export class RouteCache<Remembered> {
  /** By slot; undefined where it is free. */
  private routes: (Remembered | undefined)[] = freeSlots(firstSlots)
  private words: Int32Array = new Int32Array(firstSlots * slotWords)
  private keys: ByteView = viewOf(new Uint8Array(firstKeyBytes))
  private keysEnd = 0
  private count = 0
  private targets = 0
  private version = -1

  // HOT: on every change of key of a channel
  find(
    version: number,
    scope: number,
    bytes: Uint8Array,
    at: number,
    size: number,
  ): Remembered | undefined {
    if (this.version !== version) {
      if (this.count > 0) this.clear()
      this.version = version
      return undefined
    }
    const { keys, routes, words } = this
    const view = viewOf(bytes)
    const hash = hashKey(scope, view, at, size)
    const mask = routes.length - 1
    for (let probe = 0; probe < probesMax; probe++) {
      const slot = (hash + probe) & mask
      const route = routes[slot]
      const from = slot * slotWords
      if (
        route === undefined ||
        (words[from + Word.hash] === hash &&
          words[from + Word.scopeLow] === lowWord(scope) &&
          words[from + Word.scopeHigh] === highWord(scope) &&
          words[from + Word.keySize] === size &&
          matchesAt(view, at, keys, size, words[from + Word.keyAt]))
      )
        return route
    }
    return undefined
  }

  /** `targets` is the number of queues in the route, or 0 if it shares them with an earlier one. */
  add(
    scope: number,
    bytes: Uint8Array,
    at: number,
    size: number,
    route: Remembered,
    targets = 0,
  ): void {
    if (
      this.count * 2 >= slotsMax ||
      this.keysEnd + size > keyBytesMax ||
      this.targets > cachedTargetsMax
    )
      this.clear()
    else if (this.count * 2 >= this.routes.length) this.grow()
    const keyAt = this.keysEnd
    this.keysEnd += size
    if (this.keysEnd > this.keys.size) {
      const larger = new Uint8Array(2 * this.keysEnd)
      larger.set(this.keys.bytes)
      this.keys = viewOf(larger)
    }
    copyBytes(bytes, at, this.keys.bytes, keyAt, size)
    const hash = hashKey(scope, this.keys, keyAt, size)
    this.insert([hash, lowWord(scope), highWord(scope), keyAt, size], route)
    this.count++
    this.targets += targets
  }

  private clear(): void {
    if (this.routes.length > firstSlots) this.words = new Int32Array(firstSlots * slotWords)
    if (this.keys.size > firstKeyBytes) this.keys = viewOf(new Uint8Array(firstKeyBytes))
    this.routes = freeSlots(firstSlots)
    this.keysEnd = 0
    this.count = 0
    this.targets = 0
  }

  private grow(): void {
    const { routes, words } = this
    this.routes = freeSlots(routes.length * 4)
    this.words = new Int32Array(words.length * 4)
    for (const [slot, route] of routes.entries()) {
      if (route !== undefined)
        this.insert(words.subarray(slot * slotWords, (slot + 1) * slotWords), route)
    }
  }

  private insert(words: ArrayLike<number>, route: Remembered): void {
    const mask = this.routes.length - 1
    for (let probe = 0; probe < probesMax; probe++) {
      const slot = ((words[Word.hash] as number) + probe) & mask
      if (this.routes[slot] !== undefined) continue
      this.routes[slot] = route
      this.words.set(words, slot * slotWords)
      return
    }
  }
}

function freeSlots(count: number): undefined[] {
  return new Array<undefined>(count).fill(undefined)
}

// HOT: four bytes at a time
function hashKey(scope: number, view: DataView, at: number, size: number): number {
  const end = at + size
  let hash = Math.imul(scope, 0x9e3779b1)
  let i = at
  for (; i + 4 <= end; i += 4) {
    hash = Math.imul(hash ^ view.getInt32(i, true), 0x9e3779b1)
    hash ^= hash >>> 15
  }
  for (; i < end; i++) hash = Math.imul(hash ^ view.getUint8(i), 0x9e3779b1)
  return mixHash(hash) | 0
}
