// A message whose route leads through deduplicating exchanges, and the target that accepts such
// messages from their senders.

import { EntryFlag, FirstOutcome } from '../../../shared/bus/wire.ts'
import type { ExchangeRecord } from '../../../shared/topology/records.ts'
import type { MessageTable } from '../../model/message/message-table.ts'
import type { LateTarget } from '../../model/queue/queue.ts'
import type { AnswerListener } from '../../model/queue/receipt.ts'
import type { ExchangeDepths } from '../../model/routing/exchange-depths.ts'
import type { RouteOrigin, RouteRules } from '../../model/routing/router.ts'
import type { Destinations } from '../state/destinations.ts'
import type { FirstMessage } from './deduplicating-exchange.ts'
import type { Asker } from './deduplicating-exchanges.ts'

/** Where a message comes from. */
export interface Origin extends RouteOrigin {
  /**
   * The ids of the targets that have the message; new ones are added. Only senders that keep the
   * message until it has arrived, and try again, need this.
   */
  readonly reached?: Set<number> | undefined
  /** Is told where the message goes when all exchanges have answered, and what it has cost to find that. */
  onRouted?(to: Destinations, steps: number, isDuplicate: boolean): void
}

/** Is told how far messages have come. */
export interface MessageEvents {
  /** The message was accepted from its sender. */
  onTaken(message: DeduplicatedMessage): void
  /** All exchanges that were asked about the message have answered. */
  onJudged(message: DeduplicatedMessage): void
  /** The message has to be dispatched once more. */
  onRetry(message: DeduplicatedMessage): void
  /** Its sender was told the outcome. */
  onEnded(message: DeduplicatedMessage): void
  /** Whether the exchange is in a cycle with another one that deduplicates. */
  sharesCycle(exchange: ExchangeRecord): boolean
}

/** Without a limit, many duplicates in front of a full queue would each be tried once for each other. */
const retriesMax = 3

/**
 * The target that stands for all deduplicating exchanges on a route. Senders dispatch to it as to a
 * queue.
 */
export class DeduplicatedRoute implements LateTarget {
  readonly id: number
  readonly durable: boolean
  readonly logsAll: boolean
  readonly logPosition: number
  readonly refused: boolean
  readonly answersLater: boolean
  private readonly messages: MessageTable
  private readonly origin: Origin
  private readonly events: MessageEvents
  private last: DeduplicatedMessage | undefined

  constructor(messages: MessageTable, origin: Origin, events: MessageEvents) {
    this.id = origin.exchange.id
    // Nothing is logged when a message is accepted.
    this.durable = false
    this.logsAll = false
    this.logPosition = 0
    this.refused = false
    this.answersLater = true
    this.messages = messages
    this.origin = origin
    this.events = events
    this.last = undefined
  }

  /** Accepts a message, which is routed later in the turn. */
  accept(words: Int32Array, e: number, flags: number, row: number): number {
    const kept = row < 0 ? this.messages.add(words, e, flags) : row
    if (row >= 0) this.messages.hold(row)
    this.last = new DeduplicatedMessage(this.origin, kept, flags & ~publisherFlags, this.events)
    this.events.onTaken(this.last)
    return kept
  }

  tell(listener: AnswerListener, sequence: number): void {
    this.last?.tell(listener, sequence)
  }
}

export class DeduplicatedMessage implements Asker, RouteRules {
  readonly origin: Origin
  readonly row: number
  readonly flags: number
  /** The number of exchanges that were asked about the message and have not answered yet. */
  questions: number
  /** Implements RouteRules. */
  earlierSteps = 0
  isSent: boolean
  refused: boolean
  /**
   * The message is safe in the queues of this shard when the log is committed up to this position.
   */
  logPosition: number
  /** The targets that have the message, if it is kept for a retry. */
  reached: Set<number> | undefined = undefined
  /** Implements RouteRules. */
  furtherStarts: readonly ExchangeRecord[] | undefined = undefined
  /**
   * The ids of exchanges in a cycle that have dropped the message for one that is not safe yet. That one cannot
   * answer for the rest of the cycle (see `outcomeFor`), so this message asks the exchanges behind them by itself.
   */
  private askedBehind: Set<number> | undefined = undefined
  private retries = 0
  private isFirstRefused = false
  private readonly events: MessageEvents
  /** Whether an exchange has let the message through, by the id of the exchange. */
  private readonly judgements: Map<number, boolean>
  /** Ids of the exchanges that have answered and are on the route that was computed last. */
  readonly visited: Set<number>
  /**
   * The exchanges for which this message is the first with its id, until they are told the
   * outcome.
   */
  private readonly firsts: Map<ExchangeRecord, FirstMessage>
  /**
   * The exchanges that have an earlier message with the same id whose outcome is not known yet, by
   * their ids. It is undefined if there are none.
   */
  private openFirsts: Map<number, ExchangeRecord> | undefined
  private hasEnded: boolean
  private randoms: Map<ExchangeRecord, number> | undefined
  private readonly listeners: AnswerListener[]
  private readonly sequences: number[]

  constructor(origin: Origin, row: number, flags: number, events: MessageEvents) {
    this.origin = origin
    this.row = row
    this.flags = flags
    this.questions = 0
    this.isSent = false
    this.refused = false
    this.logPosition = 0
    this.events = events
    this.judgements = new Map()
    this.visited = new Set()
    this.firsts = new Map()
    this.openFirsts = undefined
    this.hasEnded = false
    this.listeners = []
    this.sequences = []
  }

  /**
   * Calls `listener` when this message and those that it duplicates are safe, or one of them was
   * refused.
   */
  tell(listener: AnswerListener, sequence: number): void {
    this.listeners.push(listener)
    this.sequences.push(sequence)
  }

  /** Implements RouteRules: whether the exchange has let the message through. */
  judgementOf({ id }: ExchangeRecord): boolean | undefined {
    // A dead letter or a moved message that an exchange has delayed is no new publish.
    if ((this.flags & (EntryFlag.died | EntryFlag.moved)) !== 0) return true
    // The exchange that delays it could only send it to all queues again, also to those that have it.
    if (this.retries === retriesMax && (this.origin.reached?.size ?? 0) > 0) return true
    const isThrough = this.judgements.get(id)
    if (isThrough !== undefined) this.visited.add(id)
    if (this.furtherStarts === undefined && this.askedBehind?.has(id) === true) return true
    return isThrough
  }

  /**
   * If the last search has gone behind exchanges that have dropped the message, this repeats it without
   * their queues. Those of all exchanges for which the message is the first stay on the route.
   */
  narrowRoute(search: () => void): void {
    if (this.askedBehind === undefined) return
    this.furtherStarts = [...this.firsts.keys()]
    search()
    this.furtherStarts = undefined
  }

  /** Implements RouteRules. If exchanges drew again each time, they could lead to new questions for ever. */
  randomFor(exchange: ExchangeRecord, draw: () => number): number {
    this.randoms ??= new Map()
    const random = this.randoms.get(exchange) ?? draw()
    this.randoms.set(exchange, random)
    return random
  }

  /** Withdraws the message from exchanges that are no longer on its route, since bindings have changed. */
  leaveUnvisited(): void {
    for (const [exchange, first] of this.firsts) {
      if (this.visited.has(exchange.id)) continue
      this.firsts.delete(exchange)
      this.judgements.delete(exchange.id)
      first.end(FirstOutcome.refused)
    }
  }

  /** Implements Asker. */
  passed(exchange: ExchangeRecord, first: FirstMessage | undefined): void {
    if (first !== undefined) this.firsts.set(exchange, first)
    this.judged(exchange.id, true)
  }

  /** Implements Asker. */
  dropped(exchange: ExchangeRecord, isOpen: boolean): void {
    if (isOpen) {
      this.openFirsts ??= new Map()
      this.openFirsts.set(exchange.id, exchange)
      if (this.events.sharesCycle(exchange)) {
        this.askedBehind ??= new Set()
        this.askedBehind.add(exchange.id)
      }
    }
    this.judged(exchange.id, false)
  }

  private judged(exchange: number, isThrough: boolean): void {
    this.judgements.set(exchange, isThrough)
    this.questions--
    if (this.questions === 0) this.events.onJudged(this)
  }

  /** Whether any exchange has dropped the message. */
  get isDuplicate(): boolean {
    return this.judgements.values().some((isThrough) => !isThrough)
  }

  /**
   * Whether this is a delayed duplicate of a message that is not safe. Its publisher has the confirm
   * and will not send it again, so it is retried here if that message is refused.
   */
  get mayBeRetried(): boolean {
    return this.origin.isReleased === true && (this.openFirsts !== undefined || this.isFirstRefused)
  }

  private get hasRetry(): boolean {
    return this.mayBeRetried && this.retries < retriesMax
  }

  /** Whether exchanges are told the outcome only when that of a message in a deeper one is known. */
  get awaitsDeeper(): boolean {
    return this.firsts.size > 0 && this.openFirsts !== undefined
  }

  /** How many exchanges have let the message through and were not told the outcome yet. */
  get untold(): number {
    return this.firsts.size
  }

  /**
   * The message is safe in all its queues, or was refused. This tells the exchanges, except those in
   * front of one where it duplicates a message that may still be refused: they would drop the retry.
   */
  tellExchanges(depths: ExchangeDepths): void {
    if (this.firsts.size === 0) return
    // The next attempt decides the outcome.
    if (this.hasRetry && this.openFirsts === undefined) return
    let deepest = 0
    if (this.openFirsts !== undefined && (!this.refused || this.hasRetry)) {
      for (const open of this.openFirsts.values()) deepest = Math.max(deepest, depths.of(open))
    }
    for (const exchange of this.firsts.keys()) {
      if (deepest > 0 && depths.of(exchange) < deepest) continue
      this.firsts.get(exchange)?.end(this.outcomeFor(exchange, depths))
      this.firsts.delete(exchange)
    }
  }

  private outcomeFor(exchange: ExchangeRecord, depths: ExchangeDepths): number {
    if (this.refused) return FirstOutcome.refused
    if (this.openFirsts === undefined) return FirstOutcome.safe
    // In a cycle, the message that this one duplicates may wait for this one, so its outcome cannot be awaited.
    for (const open of this.openFirsts.values())
      if (depths.areInOneCycle(exchange, open)) return FirstOutcome.unsure
    return FirstOutcome.safe
  }

  /** This attempt has nothing more to tell the exchanges. */
  end(): void {
    this.hasEnded = true
    if (this.openFirsts === undefined) this.answerAll()
  }

  /** Implements Asker: the outcome of a message that this one duplicates is known. */
  answered(exchange: number, refused: boolean): void {
    this.openFirsts?.delete(exchange)
    if (this.openFirsts?.size === 0) this.openFirsts = undefined
    this.refused ||= refused
    this.isFirstRefused ||= refused
    if (this.hasEnded && this.openFirsts === undefined) this.answerAll()
  }

  /** Only the exchanges that have dropped the message are asked again. */
  private retry(): void {
    for (const [id, isThrough] of this.judgements) if (!isThrough) this.judgements.delete(id)
    this.askedBehind = undefined
    this.retries++
    this.isSent = false
    this.hasEnded = false
    this.refused = false
    this.isFirstRefused = false
    this.events.onRetry(this)
  }

  private answerAll(): void {
    if (this.hasRetry) return this.retry()
    const { listeners, sequences, refused } = this
    for (let i = 0; i < listeners.length; i++) {
      listeners[i]?.answered(sequences[i] as number, refused)
    }
    this.events.onEnded(this)
  }
}

/** These flags concern only the publisher and the first exchange, and are not passed on. */
const publisherFlags: number = EntryFlag.mandatory | EntryFlag.confirm | EntryFlag.transactional
