// Which consumer is served in a queue with `x-single-active-consumer`. All others have `Block.waiting`.

import type { Consumer } from './consumer.ts'
import { Block } from './consumer.ts'
import type { Queue } from './queue.ts'

export class SingleActive {
  private readonly queue: Queue
  /** All consumers: the highest priority first, and among equals the oldest. */
  private readonly line: Consumer[] = []
  private active: Consumer | undefined = undefined

  constructor(queue: Queue) {
    this.queue = queue
  }

  add(consumer: Consumer): void {
    const { line } = this
    let low = 0
    for (let high = line.length; low < high;) {
      const middle = (low + high) >> 1
      if ((line[middle] as Consumer).priority >= consumer.priority) low = middle + 1
      else high = middle
    }
    line.splice(low, 0, consumer)
    this.queue.consumers.block(consumer, Block.waiting)
    this.elect()
  }

  remove(consumer: Consumer): void {
    const place = this.line.indexOf(consumer)
    if (place >= 0) this.line.splice(place, 1)
    if (this.active === consumer) this.active = undefined
    this.elect()
  }

  /** The consumer was the active one under the last leader of a cluster. */
  restore(consumer: Consumer): void {
    if (this.active !== undefined) this.queue.consumers.block(this.active, Block.waiting)
    this.active = consumer
    this.elect()
  }

  /** In a quorum queue, the active one gives way to a higher priority as soon as it has settled everything. */
  elect(): void {
    const { queue } = this
    const first = this.line[0]
    if (first === undefined) return
    this.active ??= first
    if (first.priority > this.active.priority && queue.settings.type === 'quorum') {
      queue.consumers.block(this.active, Block.waiting)
      if (this.active.unacked > 0) return
      this.active = first
    }
    queue.unblock(this.active, Block.waiting)
  }
}
