// What a shard has got from a shard of another leader, until it has answered (see peer-journal.ts). Requests and
// questions get new numbers here, since the next leader begins to count again.

import { pack } from '../../../shared/bus/control.ts'
import { Judged, Record } from '../../../shared/bus/wire.ts'
import { monotonicNow, stampOf } from '../../../shared/clock.ts'
import type { PeerOp } from '../../shard/state/shard-requests.ts'
import type { ItemWriter } from './bridge-items.ts'
import { recordOf, wordOf } from './bridge-items.ts'

export class PeerInbox {
  private readonly toShard: ItemWriter
  private readonly toPeer: ItemWriter
  /** How many forwarded messages the shard has not answered: of earlier links, and of this one. */
  private stale = 0
  private unanswered = 0
  private readonly requests: Map<number, (reply: Buffer) => void> = new Map()
  /** The peer's number of each question to a deduplicating exchange, by its number here. */
  private readonly questions: Map<number, number> = new Map()
  /** The other way round, for first messages whose outcome the peer has still to tell. */
  private readonly firsts: Map<number, number> = new Map()
  /** The questions that the shard has got and not judged, also those of earlier links. */
  private readonly unjudged: Set<number> = new Set()
  /** Questions wait here until those of earlier links are judged, or a repeated one would be its own duplicate. */
  private held: Buffer[] | undefined
  private last = 0

  constructor(toShard: ItemWriter, toPeer: ItemWriter) {
    this.toShard = toShard
    this.toPeer = toPeer
  }

  get isEmpty(): boolean {
    return this.unanswered + this.requests.size + this.questions.size + this.firsts.size === 0
  }

  // HOT: once per forwarded message
  /** Takes a record `forward`, `ask` or `firstEnded`. */
  take(type: number, record: Buffer): void {
    const first = wordOf(record, 1)
    if (type === Record.forward) {
      this.unanswered += first
      // The time of its arrival is one of another machine's monotonic clock.
      record.writeInt32LE(stampOf(monotonicNow()), 3 * 4)
    } else if (type === Record.ask) {
      this.questions.set(this.nextNumber(), first)
      record.writeInt32LE(this.last, 4)
      return this.passQuestion(record)
    } else {
      const number = this.firsts.get(first)
      if (number === undefined) return
      this.firsts.delete(first)
      record.writeInt32LE(number, 4)
    }
    this.toShard.record(0, record)
  }

  onRequest(request: number, payload: Buffer): void {
    this.send(payload, (reply) => this.toPeer.control(0, Record.reply, request, reply))
  }

  /** Sends the shard a request of the journal. `onReply` is not called if the link breaks before. */
  ask(op: PeerOp, onReply?: (reply: Buffer) => void): void {
    this.send(pack(op), onReply)
  }

  onReply(request: number, payload: Buffer): void {
    this.requests.get(request)?.(payload)
    this.requests.delete(request)
  }

  /** Takes a record `forwarded` or `judged` of the shard. */
  onAnswer(type: number, record: Buffer): void {
    const [first, second] = [wordOf(record, 1), wordOf(record, 2)]
    if (type === Record.judged) return this.onJudged(first, second)
    const count = Math.max(0, first - this.stale)
    this.stale -= first - count
    this.unanswered -= count
    if (count > 0) this.toPeer.record(0, recordOf(Record.forwarded, [count, second]))
  }

  /** The link is gone. */
  forget(): void {
    this.stale += this.unanswered
    this.unanswered = 0
    this.requests.clear()
    this.questions.clear()
    this.held = this.unjudged.size > 0 ? [] : undefined
    for (const number of this.firsts.values()) this.forgetId(number)
    this.firsts.clear()
  }

  private passQuestion(record: Buffer): void {
    if (this.held !== undefined) return void this.held.push(record)
    this.unjudged.add(wordOf(record, 1))
    this.toShard.record(0, record)
  }

  private onJudged(number: number, judged: number): void {
    const theirs = this.questions.get(number)
    if (judged !== Judged.openDuplicate) this.questions.delete(number)
    if (theirs !== undefined) this.toPeer.record(0, recordOf(Record.judged, [theirs, judged]))
    if (judged === Judged.first) {
      if (theirs === undefined) this.forgetId(number)
      else this.firsts.set(theirs, number)
    }
    const { held, unjudged } = this
    unjudged.delete(number)
    if (held === undefined || unjudged.size > 0) return
    this.held = undefined
    for (const record of held) this.passQuestion(record)
  }

  /** Nobody will tell whether the first message with an id is safe, so the exchange has to let the next one pass. */
  private forgetId(number: number): void {
    this.toShard.record(0, recordOf(Record.firstEnded, [number, 1]))
  }

  /** As `ask`, for a request that is packed already. */
  send(payload: Uint8Array, onReply: ((reply: Buffer) => void) | undefined): void {
    const request = this.nextNumber()
    if (onReply !== undefined) this.requests.set(request, onReply)
    this.toShard.control(0, Record.control, request, payload)
  }

  private nextNumber(): number {
    this.last = (this.last % 0x7fffffff) + 1
    return this.last
  }
}
