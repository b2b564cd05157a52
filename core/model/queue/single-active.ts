// Which consumer is served in a queue with `x-single-active-consumer`. All others have `Block.waiting`.

import type { Consumer } from './consumer.ts'
import { Block } from './consumer.ts'
import type { Queue } from './queue.ts'

export class SingleActive {
  private readonly queue: Queue
  /** All consumers: the highest priority first, and among equals the oldest. */
  private readonly line: Consumer[] = []
  active: Consumer | undefined = undefined
  private readonly onChanged: (consumer: Consumer) => void

  /** `onChanged` is called for each consumer that has become the active one, or no longer is. */
  constructor(queue: Queue, onChanged: (consumer: Consumer) => void) {
    this.queue = queue
    this.onChanged = onChanged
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
    this.activate(consumer)
    this.elect()
  }

  /**
   * In a quorum queue, the active one gives way as soon as it has settled everything: to a higher priority, or
   * after a timeout to any other.
   */
  elect(): void {
    const { queue } = this
    const first = this.line.find(({ blocked }) => (blocked & Block.timeout) === 0)
    if (first === undefined) return
    let next = this.active ?? first
    const givesWay = first.priority > next.priority || (next.blocked & Block.timeout) !== 0
    if (givesWay && queue.settings.type === 'quorum') {
      queue.consumers.block(next, Block.waiting)
      if (next.unacked > 0) return
      next = first
    }
    this.activate(next)
    queue.unblock(next, Block.waiting)
  }

  private activate(consumer: Consumer): void {
    const last = this.active
    if (last === consumer) return
    this.active = consumer
    if (last !== undefined) this.onChanged(last)
    this.onChanged(consumer)
  }
}
