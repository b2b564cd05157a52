// A gateway converts the headers of each delivery, unless its consumer speaks AMQP 0-9-1. A ring holds thousands of
// deliveries, so a backlog of messages with large headers could keep the gateway from its sockets for many seconds.
// So only a limited amount of those is in the ring at a time, and their consumers take turns.

import type { RingWriter } from '../../shared/bus/ring.ts'

/** Messages whose properties are smaller than this are not counted. */
export const largeHeaderBytes = 1024
/** A gateway converts so much in a few milliseconds. */
export const unreadHeaderBytesMax: number = 256 * 1024

/** A shard has one for each gateway. */
export class DeliveryBudget<Consumer> {
  /** The first of these is served next. */
  readonly waiting: Consumer[] = []
  private readonly ring: RingWriter
  private bytes = 0
  /** The ring's `total` behind the last delivery that was counted. */
  private countedUpTo = 0

  constructor(ring: RingWriter) {
    this.ring = ring
  }

  get isSpent(): boolean {
    return this.bytes >= unreadHeaderBytesMax
  }

  /** Counts the delivery that was written last. */
  charge(bytes: number): void {
    this.bytes += bytes
    this.countedUpTo = this.ring.total
  }

  /**
   * Renews the budget if the gateway has read all that was counted, and calls `serve` for waiting consumers until it
   * is spent again. Returns whether it has served any. Then it has to be called again before the shard sleeps, since
   * that call asks the gateway to wake the shard.
   */
  renew(serve: (consumer: Consumer) => void): boolean {
    if (this.bytes === 0) return false
    const { ring, waiting } = this
    const hasWaiting = waiting.length > 0
    // The gateway is asked first, since it may finish reading at any moment.
    if (hasWaiting) ring.awaitRoom()
    if (ring.releasedTotal() < this.countedUpTo) return false
    this.bytes = 0
    while (waiting.length > 0 && !this.isSpent) serve(waiting.shift() as Consumer)
    return hasWaiting
  }
}
