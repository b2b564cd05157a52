// How often the deliveries of a classic queue's messages have failed, which only AMQP 1.0 tells (`delivery-count`).
// The counts are kept in memory, and only of messages that its receivers have given back. Any other redelivered message
// counts as having failed once, since JMS clients take a count of 0 for a first delivery.

import { deliveredCountMax, failedShift } from '../../../shared/bus/wire.ts'

/** Further messages of a queue get no count of their own. */
const countedMax = 100_000

export class ClassicFailures {
  private readonly counts: Map<number, number> = new Map()

  /** The bits for the flags of a redelivery. */
  flagsOf(position: number): number {
    if (!this.counts.has(position)) this.set(position, 1)
    return (this.counts.get(position) ?? 1) << failedShift
  }

  returned(position: number, hasFailed: boolean): void {
    const count = (this.counts.get(position) ?? 0) + Number(hasFailed)
    this.set(position, Math.min(count, deliveredCountMax))
  }

  forget(position: number): void {
    this.counts.delete(position)
  }

  private set(position: number, count: number): void {
    if (this.counts.size < countedMax || this.counts.has(position)) this.counts.set(position, count)
  }
}
