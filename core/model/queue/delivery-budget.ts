// All that a shard sends to a gateway goes through one ring, which holds thousands of deliveries. Some of those are
// costly: the gateway converts large headers unless the consumer speaks AMQP 0-9-1, and in a cluster each copy of a
// large message crosses the network. Confirms and small messages could wait behind them for many seconds.
// So only a limited amount of costly deliveries is in the ring at a time, and their consumers take turns.

import type { RingWriter } from '../../../shared/bus/ring.ts'
import type { UnwrittenBytes, UnwrittenLimit } from './unwritten-bytes.ts'

/** Smaller properties and smaller messages are not counted. */
const largeHeaderBytes = 1024
export const largeMessageBytes = 4096
/** A gateway converts so many bytes of headers in a few milliseconds. Costs are counted in such bytes. */
export const unreadHeaderBytesMax: number = 256 * 1024
export const unsentRemoteBytesMax: number = 4 * 1024 * 1024
/** An answer can get lost while a gateway changes to this leader, so it is not awaited for long. */
export const remoteLimit: UnwrittenLimit = { bytesMax: 2 * unreadHeaderBytesMax, patienceMs: 1000 }

/** A shard has one for each gateway. */
export class DeliveryBudget<Consumer> {
  /** The first of these is served next. */
  readonly waiting: Consumer[] = []
  /** Only in a cluster, where what has left the ring can still wait in the buffers on its way. */
  readonly remote: UnwrittenBytes | undefined
  private readonly ring: RingWriter
  private readonly deliveries: UnreadCosts = new UnreadCosts()
  /** Answers to `basic.get` are counted apart, since they have no place among the waiting consumers. */
  private readonly answers: UnreadCosts = new UnreadCosts()

  constructor(ring: RingWriter, remote?: UnwrittenBytes) {
    this.ring = ring
    this.remote = remote
  }

  get isSpent(): boolean {
    return this.deliveries.isFull || this.remote?.isFull === true
  }

  // HOT: once per delivery
  /** It is 0 for most messages. */
  costOf(propsSize: number, bodySize: number, isConverted: boolean): number {
    const conversion = isConverted && propsSize >= largeHeaderBytes ? propsSize : 0
    const bytes = propsSize + bodySize
    if (bytes < largeMessageBytes || this.remote === undefined) return conversion
    return conversion + Math.ceil((bytes * unreadHeaderBytesMax) / unsentRemoteBytesMax)
  }

  /** Counts the delivery that is about to be written. */
  charge(cost: number): void {
    this.deliveries.add(cost, this.ring.total + 1)
    this.remote?.add(cost)
  }

  /** Counts an answer that is about to be written. If it has to wait, the shard is woken when the ring is read. */
  admitsAnswer(cost: number): boolean {
    const { answers, ring } = this
    if (answers.isFull) ring.awaitRoom()
    answers.removeUpTo(ring.releasedTotal())
    if (answers.isFull) return false
    answers.add(cost, ring.total + 1)
    return true
  }

  /**
   * Gives back what has been read, and calls `serve` for waiting consumers until the budget is spent again. Returns
   * whether it has served any. Then it has to be called again before the shard sleeps, since that call asks the
   * gateway to wake the shard.
   */
  renew(serve: (consumer: Consumer) => void): boolean {
    const { deliveries, ring, waiting } = this
    if (deliveries.sum === 0 && waiting.length === 0) return false
    this.remote?.askIfDue()
    // The gateway is asked first, since it may finish reading at any moment.
    if (waiting.length > 0) ring.awaitRoom()
    deliveries.removeUpTo(ring.releasedTotal())
    const servesAny = waiting.length > 0 && !this.isSpent
    while (waiting.length > 0 && !this.isSpent) serve(waiting.shift() as Consumer)
    return servesAny
  }
}

/** The costs of records, each until its ring is released up to a value of `total`. */
class UnreadCosts {
  sum = 0
  private readonly costs: number[] = []
  private readonly totals: number[] = []

  get isFull(): boolean {
    return this.sum >= unreadHeaderBytesMax
  }

  add(cost: number, total: number): void {
    this.sum += cost
    this.costs.push(cost)
    this.totals.push(total)
  }

  removeUpTo(total: number): void {
    while (this.sum > 0 && (this.totals[0] as number) <= total) {
      this.totals.shift()
      this.sum -= this.costs.shift() as number
    }
  }
}
