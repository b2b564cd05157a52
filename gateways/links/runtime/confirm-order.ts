// Puts the answers of a destination that come in any order back into the order of its messages.

import type { DestinationEvents, Settlement } from './ends.ts'

export class ConfirmOrder {
  /** The number of the latest message. The first one has 1. */
  sent = 0
  /** All messages up to this number were reported. */
  settled = 0
  private readonly onSettled: DestinationEvents['onSettled']
  /** Answers that wait for those of earlier messages. */
  private readonly early: Map<number, Settlement> = new Map()

  constructor(onSettled: DestinationEvents['onSettled']) {
    this.onSettled = onSettled
  }

  /** Takes the answer for the messages from `first` to `last`. One that has an answer keeps it. */
  settle(first: number, last: number, settlement: Settlement): void {
    const { early } = this
    const from = Math.max(first, this.settled + 1)
    const to = Math.min(last, this.sent)
    if (from > to) return
    if (from === this.settled + 1 && early.size === 0) {
      this.report(to - this.settled, settlement)
      return
    }
    for (let each = from; each <= to; each++) if (!early.has(each)) early.set(each, settlement)
    for (let next = early.get(this.settled + 1); next; next = early.get(this.settled + 1)) {
      let end = this.settled + 1
      while (early.get(end) === next) early.delete(end++)
      this.report(end - 1 - this.settled, next)
    }
  }

  private report(count: number, settlement: Settlement): void {
    this.settled += count
    this.onSettled(count, settlement)
  }
}
