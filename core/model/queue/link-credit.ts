// Credit of an AMQP 1.0 link, as its sender counts it. Counts are serial numbers of 32 bits (RFC
// 1982): they wrap around, so two of them are compared by the sign of their difference.

import { LinkFlag } from '../../../shared/bus/wire.ts'

/** The credit that a receiver has granted, less what the queue has used. */
export class LinkCredit {
  /**
   * Deliveries sent on the link, plus credit used up by draining, as AMQP 1.0 counts them. An int32
   * that wraps around.
   */
  deliveryCount: number
  /** Deliveries that may still be sent. */
  credit: number
  /**
   * The receiver drains: credit for which there is no message is to be used up, and the receiver
   * told.
   */
  drain: boolean
  /** The receiver has asked for the state of the link. */
  echo: boolean
  hasBeenGranted = false
  /** The last notice of whether the receiver is served (active-notice.ts). */
  toldActive: boolean | undefined = undefined

  constructor() {
    this.deliveryCount = 0
    this.credit = 0
    this.drain = false
    this.echo = false
  }

  /**
   * The receiver grants `credit` (at most 2^31 - 1), having received `deliveryCount` deliveries.
   * Those still on their way to it count against the credit (AMQP 1.0, 2.6.7). True if it has to be
   * answered.
   */
  grant(deliveryCount: number, credit: number, flags: number): boolean {
    const left = (deliveryCount + credit - this.deliveryCount) | 0
    this.credit = Math.max(left, 0)
    this.hasBeenGranted = true
    this.drain = (flags & LinkFlag.drain) !== 0
    if ((flags & LinkFlag.echo) !== 0) this.echo = true
    return this.drain || this.echo
  }

  // HOT: once per delivery on a link
  /** A delivery was sent. True if it has used up the credit. */
  spend(): boolean {
    this.deliveryCount = (this.deliveryCount + 1) | 0
    return --this.credit === 0
  }

  /** Uses up the credit that is left, as a receiver that drains has asked. */
  useUp(): void {
    this.deliveryCount = (this.deliveryCount + this.credit) | 0
    this.credit = 0
  }

  /** The receiver has been told the state of the link. */
  answered(): void {
    this.drain = false
    this.echo = false
  }
}
