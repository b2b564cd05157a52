// Asks deduplicating exchanges whether a message is a duplicate. The ids of an exchange are all on
// one shard, so other shards have to ask that one.

import { Judged, Record } from '../../../shared/bus/wire.ts'
import { placeQueue } from '../../../shared/placement.ts'
import type { ExchangeRecord } from '../../../shared/topology/records.ts'
import type { AnswerListener } from '../../model/queue/receipt.ts'
import type { PeerLink } from '../state/peer-link.ts'
import type { ShardState } from '../state/shard-state.ts'
import type { FirstMessage, OpenMessage } from './deduplicating-exchange.ts'
import { DeduplicatingExchange } from './deduplicating-exchange.ts'

/**
 * Asks exchanges about a message. `answered` is called for a duplicate, when the outcome of the
 * first message with its id is known. Its sequence number is the id of the exchange.
 */
export interface Asker extends AnswerListener {
  /** The exchange lets the message through. If `first` is given, it has to be told the outcome. */
  passed(exchange: ExchangeRecord, first: FirstMessage | undefined): void
  /** The exchange drops the message as a duplicate. With `isOpen`, a call of `answered` follows. */
  dropped(exchange: ExchangeRecord, isOpen: boolean): void
}

interface Question {
  readonly exchange: ExchangeRecord
  readonly asker: Asker
}

export class DeduplicatingExchanges {
  private readonly state: ShardState
  /** The exchanges whose message ids are on this shard, by the id of the exchange. */
  private readonly exchanges: Map<number, DeduplicatingExchange>
  /** Questions to other shards that are not fully answered yet, by their numbers. */
  private readonly questions: Map<number, Question>
  private lastQuestion: number
  /**
   * First messages that other shards are dispatching, by shard and by the number of its question.
   */
  private readonly firsts: Map<number, OpenMessage>[]

  constructor(state: ShardState) {
    this.state = state
    this.exchanges = new Map()
    this.questions = new Map()
    this.lastQuestion = 0
    this.firsts = Array.from({ length: state.shards }, () => new Map())
  }

  /** See IdWindow. */
  forgetExpired(): number {
    return this.exchanges.values().reduce((sum, exchange) => sum + exchange.forgetExpired(), 0)
  }

  /** Applies the deduplication settings of an exchange, which may be new, changed or removed. */
  configure(record: ExchangeRecord): void {
    const { deduplication } = record
    const known = this.exchanges.get(record.id)
    if (deduplication === undefined) this.remove(record)
    else if (known !== undefined) known.configure(deduplication)
    else if (this.shardOf(record) === this.state.shard) {
      this.exchanges.set(record.id, new DeduplicatingExchange(record, deduplication, this.state))
    }
  }

  remove({ id }: ExchangeRecord): void {
    this.exchanges.get(id)?.destroy()
    this.exchanges.delete(id)
  }

  /**
   * Asks an exchange about the message with entry words at `words[0..]`. The answer goes to
   * `asker`, possibly before this method returns. Returns false if there is no room to send the
   * question; then ask again later.
   */
  ask(exchange: ExchangeRecord, words: Int32Array, asker: Asker): boolean {
    const peer = this.state.peers[this.shardOf(exchange)]
    if (peer === undefined) {
      this.askHere(exchange, words, asker)
      return true
    }
    const number = this.lastQuestion === 0x7fffffff ? 1 : this.lastQuestion + 1
    if (!peer.ask(number, exchange.id, words)) return false
    this.lastQuestion = number
    this.questions.set(number, { exchange, asker })
    return true
  }

  private askHere(exchange: ExchangeRecord, words: Int32Array, asker: Asker): void {
    const judgement = this.exchanges.get(exchange.id)?.judge(words, 0)
    if (judgement === undefined) asker.passed(exchange, undefined)
    else if (!judgement.isDuplicate) asker.passed(exchange, judgement.first)
    else {
      judgement.first?.tell(asker, exchange.id)
      asker.dropped(exchange, judgement.first !== undefined)
    }
  }

  /** Handles the `ask` record at index `i`, by which another shard asks about a message. */
  onAsk(peer: PeerLink, i: number): void {
    const { words } = peer.in
    const question = words[i + 1] as number
    const judgement = this.exchanges.get(words[i + 2] as number)?.judge(words, i + 3)
    const answer = (judged: number): void => peer.lane.short(Record.judged, question, judged)
    if (judgement === undefined) return answer(Judged.passes)
    const { first } = judgement
    if (judgement.isDuplicate) {
      const answered = (_sequence: number, refused: boolean): void =>
        answer(refused ? Judged.firstIsRefused : Judged.firstIsSafe)
      first?.tell({ answered }, 0)
      return answer(first === undefined ? Judged.duplicate : Judged.openDuplicate)
    }
    if (judgement.first === undefined) return answer(Judged.passes)
    this.firsts[peer.shard]?.set(question, judgement.first)
    return answer(Judged.first)
  }

  /** Another shard has answered question `number`. */
  onJudged(peer: PeerLink, number: number, judged: number): void {
    const question = this.questions.get(number)
    if (question === undefined) return
    const { exchange, asker } = question
    if (judged === Judged.openDuplicate) return asker.dropped(exchange, true)
    this.questions.delete(number)
    if (judged === Judged.passes) asker.passed(exchange, undefined)
    else if (judged === Judged.first) {
      const end = (outcome: number): void => peer.lane.short(Record.firstEnded, number, outcome)
      asker.passed(exchange, { end })
    } else if (judged === Judged.duplicate) asker.dropped(exchange, false)
    else asker.answered(exchange.id, judged === Judged.firstIsRefused)
  }

  /** Another shard tells the outcome of the first message that its question `number` was about. */
  onEnded(peer: PeerLink, number: number, outcome: number): void {
    const firsts = this.firsts[peer.shard]
    firsts?.get(number)?.end(outcome)
    firsts?.delete(number)
  }

  /**
   * The shard that has the message ids of an exchange. It is the one that would own a queue of the
   * same name.
   */
  private shardOf({ vhost, name }: ExchangeRecord): number {
    return placeQueue(vhost.name, name, this.state.shards)
  }
}
