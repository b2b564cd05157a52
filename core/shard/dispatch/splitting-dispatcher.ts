// Dispatches what a shard sends by itself: dead letters, delayed and deduplicated messages, and copies
// for tracing. A message to more queues than a ring can name at once is kept, and goes to one part of them
// after the other. Later messages wait for it, which keeps their order.
//
// Streams have files of their own, which may reach the disk later than the record by which the sender
// gives the message up. So the receipt of a message to a stream of this shard waits for the commit.

import { entryWords, extentsMax, extentWords } from '../../../shared/bus/wire.ts'
import type { Destinations } from '../state/destinations.ts'
import type { ShardState } from '../state/shard-state.ts'
import type { CountedAnswers } from './counted-answers.ts'
import { isLogged, needsParts, partsByAnswer, partsOf } from './destinations.ts'
import type { Dispatcher } from './dispatch.ts'

interface SplitMessage {
  readonly row: number
  readonly flags: number
  /** The parts that do not have the message yet, and a receipt for each if the sender has one. */
  readonly parts: Destinations[]
  readonly receipts: CountedAnswers[]
}

export class SplittingDispatcher {
  private readonly state: ShardState
  private readonly dispatcher: Dispatcher
  private readonly words: Int32Array = new Int32Array(entryWords + extentsMax * extentWords)
  private split: SplitMessage | undefined = undefined
  /** The receipts that wait for a commit, oldest first. */
  private readonly unsynced: CountedAnswers[] = []

  constructor(state: ShardState, dispatcher: Dispatcher) {
    this.state = state
    this.dispatcher = dispatcher
  }

  get isIdle(): boolean {
    return this.split === undefined && !this.awaitsLog
  }

  get awaitsLog(): boolean {
    return this.unsynced.length > 0
  }

  /** As `Dispatcher.hasRoom`, for the message at the beginning of `words`. */
  hasRoom(to: Destinations, words: Int32Array, flags: number, moreExtents: number): boolean {
    if (this.split !== undefined) return false
    if (isLogged(to, flags) && this.state.log.holdsBackCopies()) return false
    return needsParts(to) || this.dispatcher.hasRoom(to, words, 0, flags, moreExtents)
  }

  /** As `Dispatcher.send`. If `to` needs parts, only the receipt tells when they have the message. */
  send(
    to: Destinations,
    words: Int32Array,
    flags: number,
    row: number,
    receipt: CountedAnswers | undefined,
  ): void {
    const byAnswer = receipt?.tracksTargets === true ? partsByAnswer(this.state, to) : undefined
    if (byAnswer === undefined && !needsParts(to))
      return this.dispatch(to, words, flags, row, receipt)
    const parts = byAnswer ?? partsOf(to)
    const receipts = receipt?.split(parts) ?? []
    this.split = { row: this.state.messages.add(words, 0, flags), flags, parts, receipts }
    // Small parts need no turn each, so they go as far as there is room.
    let goesOn = !needsParts(to)
    while (goesOn) goesOn = this.sendPart()
  }

  /** Goes on with the messages that wait for a commit or for room. Returns whether it did anything. */
  turn(): boolean {
    let count = 0
    while (this.isCommitted(count)) count++
    if (count > 0) for (const receipt of this.unsynced.splice(0, count)) receipt.answered(0, false)
    return this.sendPart() || count > 0
  }

  private isCommitted(index: number): boolean {
    const receipt = this.unsynced[index]
    return receipt !== undefined && receipt.logPosition <= this.state.log.committedUpTo
  }

  private dispatch(
    to: Destinations,
    words: Int32Array,
    flags: number,
    row: number,
    receipt: CountedAnswers | undefined,
  ): void {
    if (receipt !== undefined && (to.logsAll || receipt.awaitsCommit)) {
      receipt.expectAnswer()
      this.unsynced.push(receipt)
    }
    this.dispatcher.send(to, words, 0, flags, row, receipt)
  }

  /** Sends a kept message to its next part, if there is room. Returns whether it did. */
  private sendPart(): boolean {
    const { dispatcher, split, words } = this
    if (split === undefined) return false
    const { flags, parts, receipts, row } = split
    const to = parts[0] as Destinations
    this.state.messages.writeEntry(row, words, 0)
    if (!dispatcher.hasRoom(to, words, 0, flags, 0)) return false
    this.dispatch(to, words, flags, row, receipts.shift())
    parts.shift()
    if (parts.length === 0) {
      this.split = undefined
      this.state.messages.release(row)
    }
    return true
  }
}
