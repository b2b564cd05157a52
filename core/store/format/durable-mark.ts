// Tells gateways how far the log is synced, so that they can send confirms without asking the shard
// (see CommitProgress).

import { Doorbell } from '../../../shared/bus/doorbell.ts'
import { DurableWord } from '../../../shared/bus/link.ts'

interface Waiter {
  readonly link: number
  readonly bell: Doorbell
  readonly awaits: Int32Array
}

/** The log thread's side of CommitProgress. */
export class DurableMark {
  private readonly durable: Int32Array
  private readonly waiters: Waiter[]

  constructor(durable: SharedArrayBuffer) {
    this.durable = new Int32Array(durable)
    this.waiters = []
  }

  /** Adds a gateway. `awaits` is the word in which it asks to be woken (see CommitProgress). */
  add(link: number, bell: SharedArrayBuffer, awaits: SharedArrayBuffer): void {
    this.waiters.push({ link, bell: new Doorbell(bell), awaits: new Int32Array(awaits) })
  }

  remove(link: number): void {
    const index = this.waiters.findIndex((waiter) => waiter.link === link)
    if (index >= 0) this.waiters.splice(index, 1)
  }

  /** Whether the shard wants to know of a commit. */
  isShardAwaiting(): boolean {
    return Atomics.load(this.durable, DurableWord.unwanted) === 0
  }

  /** Whether a client waits for records that are not synced yet. */
  isClientAwaiting(): boolean {
    const { durable } = this
    const ahead =
      Atomics.load(durable, DurableWord.awaited) - Atomics.load(durable, DurableWord.position)
    return (ahead | 0) > 0
  }

  /** Announces that a commit has failed. That holds until the next `advance`. */
  fail(): void {
    Atomics.store(this.durable, DurableWord.failing, 1)
  }

  /**
   * Announces that everything up to `position` is synced, and wakes the gateways that wait.
   * Positions count the words of the ring, mod 2^32.
   */
  advance(position: number): void {
    Atomics.store(this.durable, DurableWord.failing, 0)
    Atomics.store(this.durable, DurableWord.position, position)
    // An old position must not fall so far behind that it seems to be ahead.
    const awaited = Atomics.load(this.durable, DurableWord.awaited)
    if (((awaited - position) | 0) < 0)
      Atomics.compareExchange(this.durable, DurableWord.awaited, awaited, position)
    for (const { awaits, bell } of this.waiters) {
      if (Atomics.load(awaits, 0) === 1 && Atomics.exchange(awaits, 0, 0) === 1) bell.ring()
    }
  }
}
