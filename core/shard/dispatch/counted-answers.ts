// A receipt for a single message. It counts the answers of the targets, and reports once when all
// have answered.

import type { AnswerListener, Receipt } from '../../model/queue/receipt.ts'
import type { Destinations } from '../state/destinations.ts'

export class CountedAnswers implements Receipt {
  /** At least one target has refused the message. */
  refused: boolean
  /** The message is safe on this shard when the log is committed up to this position. */
  logPosition: number
  /** With this, SplittingDispatcher lets it report only when the log of this shard is committed that far. */
  awaitsCommit: boolean = false
  private waits: number
  private readonly onAll: (answers: CountedAnswers) => void
  private readonly to: Destinations | undefined
  private readonly reached: Set<number> | undefined

  /**
   * `onAll` is called when all targets have answered. The ids of the targets in `to` that have
   * taken the message are added to `reached`, so that the sender can try the others again.
   */
  constructor(onAll: (answers: CountedAnswers) => void, to?: Destinations, reached?: Set<number>) {
    this.refused = false
    this.logPosition = 0
    this.waits = 0
    this.onAll = onAll
    this.to = to
    this.reached = reached
  }

  /** Whether the sender has to know which of the targets have taken the message. */
  get tracksTargets(): boolean {
    return this.reached !== undefined
  }

  /** One more call of `answered` will come than the targets make. Call this before `placed`. */
  expectAnswer(): void {
    this.waits++
  }

  placed(answers: number, position: number, refused: boolean): number {
    const { to, reached } = this
    this.waits += answers
    this.logPosition = position
    this.refused = refused
    if (to !== undefined && reached !== undefined) {
      for (const target of to.local)
        if (!target.refused && !target.answersLater) reached.add(target.id)
    }
    if (this.waits === 0) this.onAll(this)
    return 0
  }

  /** Returns a receipt for each part of the destinations. This one reports when all of those have. */
  split(parts: readonly Destinations[]): CountedAnswers[] {
    const onPart = ({ logPosition, refused }: CountedAnswers): void => {
      this.logPosition = Math.max(this.logPosition, logPosition)
      this.answered(0, refused)
    }
    this.waits = parts.length
    const receipts = parts.map((part) => new CountedAnswers(onPart, part, this.reached))
    for (const receipt of receipts) receipt.awaitsCommit = this.awaitsCommit
    return receipts
  }

  answered(_sequence: number, refused: boolean): void {
    this.waits--
    if (refused) this.refused = true
    if (this.waits === 0) this.onAll(this)
  }

  partFor(targets: readonly number[]): AnswerListener {
    const { reached } = this
    if (reached === undefined) return this
    return {
      answered: (sequence, refused) => {
        if (!refused) for (const id of targets) reached.add(id)
        this.answered(sequence, refused)
      },
    }
  }
}
