// Limits how many messages a second are published to a queue, by a user, or into a vhost. This is the
// generic cell rate algorithm: for each limit there is a time at which the next message is due, and
// every message moves it on by 1 / rate. A publisher that is ahead of that time has to wait; no message
// is refused. The times lie in memory that all shards share, so a rate holds for the whole node.
//
//   times      for each limit, when its next message is due, in microseconds of the monotonic clock (Int64)
//   keys       for each limit, the hash of its name (Int64); 0: the slot is free. Slots are found by
//              linear probing. If none is free, a limit takes the one that has been idle for longest,
//              which is most likely that of a deleted queue.

import { createHash } from 'node:crypto'

const slots = 16 * 1024
const probesMax = 128
/** How far a publisher may be ahead before it has to wait, so that short bursts are not slowed down. */
const toleranceUs = 100_000
/** The longest time between two messages, however low the rate is, even for a rate of 0. */
const perMessageUsMax = 3_600_000_000
/** A publisher waits at most this long; then it may send something, and has to wait again. */
const holdMsMax = 1000

/** Makes the memory with the times and keys, which all shards of a node share. */
export function createRateMemory(): SharedArrayBuffer {
  return new SharedArrayBuffer(2 * 8 * slots)
}

/** One limit: where its time lies, and how far each message moves that. */
export interface RateLimit {
  readonly slot: number
  readonly perMessageUs: bigint
}

export class PublishRates {
  private readonly times: BigInt64Array
  private readonly keys: BigInt64Array

  constructor(memory: SharedArrayBuffer) {
    this.times = new BigInt64Array(memory, 0, slots)
    this.keys = new BigInt64Array(memory, 8 * slots, slots)
  }

  /** The limit of `rate` messages a second for `name`, which has to be unique in the node. */
  limit(name: string, rate: number): RateLimit {
    const perMessageUs = BigInt(Math.max(1, Math.min(perMessageUsMax, Math.round(1e6 / rate))))
    // A new rate begins anew, since a very low one leaves its time hours ahead.
    return { slot: this.slotOf(`${rate} ${name}`), perMessageUs }
  }

  /**
   * Counts `messages` against all `limits` at the time `nowMs` of the monotonic clock. Returns how
   * many milliseconds the publisher has to wait before its next message.
   */
  charge(limits: readonly RateLimit[], nowMs: number, messages: number): number {
    const now = BigInt(Math.round(nowMs * 1000))
    let waitUs = 0
    for (const { slot, perMessageUs } of limits) {
      const costUs = perMessageUs * BigInt(messages)
      const before = Atomics.add(this.times, slot, costUs)
      if (before < now) {
        // The limit was not used for a while. That time is lost, or else a publisher could send all
        // the messages of that time at once.
        Atomics.compareExchange(this.times, slot, before + costUs, now + costUs)
      } else waitUs = Math.max(waitUs, Number(before + costUs - now) - toleranceUs)
    }
    return waitUs <= 0 ? 0 : Math.min(holdMsMax, Math.ceil(waitUs / 1000))
  }

  private slotOf(name: string): number {
    const hash = createHash('sha256').update(name).digest().readBigInt64LE()
    const key = hash === 0n ? 1n : hash
    let slot = Number(BigInt.asUintN(32, key)) % slots
    let idlest = slot
    for (let i = 0; i < probesMax; i++) {
      const found = Atomics.compareExchange(this.keys, slot, 0n, key)
      if (found === 0n || found === key) return slot
      if (Atomics.load(this.times, slot) < Atomics.load(this.times, idlest)) idlest = slot
      slot = (slot + 1) % slots
    }
    Atomics.store(this.keys, idlest, key)
    return idlest
  }
}
