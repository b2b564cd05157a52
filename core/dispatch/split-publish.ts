// A message to more queues than the rings to the log and to other shards can name at once. It is
// dispatched to one part of them after the other, and confirmed when all parts have it.

import type { Receipt } from '../queue/receipt.ts'
import type { Destinations } from '../state/destinations.ts'
import type { PublishRoute } from '../state/route-cache.ts'
import { partsOf } from './destinations.ts'
import type { Dispatcher } from './dispatch.ts'

export class SplitPublish implements Receipt {
  readonly route: PublishRoute
  /** The parts that do not have the message yet. */
  private readonly parts: Destinations[]
  /** What has become of the message in the parts so far; see `Receipt.placed`. */
  private answers = 0
  private position = 0
  private refused = false
  private isFirm = false

  constructor(route: PublishRoute, to: Destinations) {
    this.route = route
    this.parts = partsOf(to)
  }

  /**
   * As `Dispatcher.send`, as far as there is room. False: it has to be called again with the same
   * message, since a part or an answer is missing.
   */
  send(
    dispatcher: Dispatcher,
    words: Int32Array,
    e: number,
    flags: number,
    row: number,
    receipt: Receipt | undefined,
  ): boolean {
    for (let to = this.parts[0]; to !== undefined; to = this.parts[0]) {
      if (!dispatcher.hasRoom(to, words, e, flags, 0)) return false
      dispatcher.send(to, words, e, flags, row, receipt === undefined ? undefined : this)
      this.parts.shift()
    }
    if (this.answers > 0) return false
    receipt?.placed(0, this.position, this.refused, this.isFirm)
    return true
  }

  placed(answers: number, position: number, refused: boolean, isFirm: boolean): number {
    this.answers += answers
    this.position = Math.max(this.position, position)
    this.refused ||= refused
    this.isFirm ||= isFirm
    return 0
  }

  answered(_sequence: number, refused: boolean): void {
    this.answers--
    this.refused ||= refused
  }
}
