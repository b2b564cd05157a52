// A message that is dispatched to one part of its queues after the other, and confirmed when all parts have
// it. That is done if the rings to the log and to other shards cannot name all of its queues at once, and if
// other clients would have to wait too long (fan-out-steps.ts).

import type { Receipt } from '../../model/queue/receipt.ts'
import type { Destinations } from '../state/destinations.ts'
import type { PublishRoute } from '../state/route-cache.ts'
import type { Dispatcher } from './dispatch.ts'

/** Runs the dispatch to one part, and returns whether this turn has time for a further one. */
export type Pace = (step: () => void) => boolean

const atOnce: Pace = (step) => {
  step()
  return true
}

export class SplitPublish implements Receipt {
  readonly route: PublishRoute
  /** The parts that do not have the message yet. */
  private readonly parts: Destinations[]
  private readonly pace: Pace
  /** What has become of the message in the parts so far; see `Receipt.placed`. */
  private answers = 0
  private position = 0
  private refused = false
  private isFirm = false
  private refuser = 0

  constructor(route: PublishRoute, parts: readonly Destinations[], pace: Pace = atOnce) {
    this.route = route
    this.parts = [...parts]
    this.pace = pace
  }

  /**
   * As `Dispatcher.send`, as far as there is room and time. False: it has to be called again with the same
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
    const { parts } = this
    while (parts.length > 0) {
      const to = parts[0] as Destinations
      if (!dispatcher.hasRoom(to, words, e, flags, 0)) return false
      parts.shift()
      const hasTime = this.pace(() => dispatcher.send(to, words, e, flags, row, receipt && this))
      if (!hasTime && parts.length > 0) return false
    }
    if (this.answers > 0) return false
    const sequence = receipt?.placed(0, this.position, this.refused, this.isFirm) ?? 0
    if (this.refuser !== 0) receipt?.refusedBy?.(sequence, this.refuser)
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

  refusedBy(_sequence: number, target: number): void {
    this.refuser = target
  }
}
