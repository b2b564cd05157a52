// AMQP 1.0 receivers that have asked how much credit they have left (drain or echo). They are
// answered after the deliveries that are due, so that the numbers are right.

import { LinkFlag, Record } from '../../../shared/bus/wire.ts'
import type { Consumer, ConsumerRing } from './consumer.ts'
import { Block } from './consumer.ts'

export class PendingLinkStates {
  /** Receivers that have not been answered yet. */
  count: number
  private consumers: Consumer[]

  constructor() {
    this.count = 0
    this.consumers = []
  }

  add(consumer: Consumer): void {
    if (!this.consumers.includes(consumer)) this.consumers.push(consumer)
    this.count = this.consumers.length
  }

  /**
   * Answers them; `available` messages are left in the queue. A receiver that drains its credit has
   * to get the messages that there are first.
   */
  answer(ring: ConsumerRing, available: number): void {
    const waiting = this.consumers
    this.consumers = []
    for (const c of waiting) {
      const { link } = c
      if (link === undefined || c.ended) continue
      const drain = link.drain
      if (drain && link.credit > 0) {
        // It can't take them now: its connection or ring is full, or they are still on disk. The
        // queue is pumped again when that has changed.
        if (available > 0 && (c.blocked & Block.waiting) === 0) {
          this.consumers.push(c)
          continue
        }
        link.useUp()
        ring.block(c, Block.credit)
      }
      link.answered()
      const { lane } = c.channel.outlet
      const flags = drain ? LinkFlag.drain : 0
      lane.short(Record.linkState, c.id, link.deliveryCount, link.credit, available, flags)
    }
    this.count = this.consumers.length
  }
}
