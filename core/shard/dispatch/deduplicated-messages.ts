// Routes messages through deduplicating exchanges. Each such exchange on a route is asked whether
// it lets the message through; its ids may be on another shard. When all have answered, the message
// is dispatched to all its queues at once. So each queue gets it once, however many bindings lead
// there, and cycles of exchanges end.
//
// A duplicate waits until its exchange knows the outcome of the first message with its id. That
// outcome waits only for queues and for deeper exchanges, so no two messages can wait for each other.

import { entryWords, extentsMax, extentWords } from '../../../shared/bus/wire.ts'
import type { ExchangeRecord } from '../../../shared/topology/records.ts'
import { ExchangeDepths } from '../../model/routing/exchange-depths.ts'
import type { Route } from '../../model/routing/router.ts'
import { newRoute } from '../../model/routing/router.ts'
import { routeTooCostly } from '../../model/topology/refusals.ts'
import type { Destinations } from '../state/destinations.ts'
import { newDestinations } from '../state/destinations.ts'
import type { ShardState } from '../state/shard-state.ts'
import { CountedAnswers } from './counted-answers.ts'
import type { DeduplicatedMessage, MessageEvents, Origin } from './deduplicated-message.ts'
import { DeduplicatedRoute } from './deduplicated-message.ts'
import type { DeduplicatingExchanges } from './deduplicating-exchanges.ts'
import { destinationsOf, without } from './destinations.ts'
import { stepsPerTurn } from './fan-out-scheduler.ts'
import { DecodedFacts } from './message-facts.ts'
import type { SplittingDispatcher } from './splitting-dispatcher.ts'

/** The most messages that are dispatched in one turn of the shard. */
const messagesPerTurn = 512

export class DeduplicatedMessages implements MessageEvents {
  private readonly state: ShardState
  private readonly dispatcher: SplittingDispatcher
  private readonly exchanges: DeduplicatingExchanges
  /**
   * The messages from index `head` on are waiting. They are dispatched in the order in which they
   * came, since the messages of a channel must stay in order.
   */
  private readonly pending: DeduplicatedMessage[]
  private head: number
  /** How many of the waiting messages come from the shard itself, and not from a publisher. */
  private fromShardCount = 0
  /** Exchanges were asked about all messages before this index of `pending`. */
  private askedTo: number
  /**
   * Messages about which other shards have answered all questions. Their routes may lead to further
   * exchanges that have to be asked.
   */
  private readonly answered: DeduplicatedMessage[]
  /**
   * Messages with a question that found no room, the earliest last. Meanwhile nothing is asked in
   * advance, or a later duplicate would be taken for the first.
   */
  private readonly stalled: DeduplicatedMessage[] = []
  /**
   * True while `decide` is running. When exchanges answer at once, `decide` goes on by itself, and
   * the message need not be put into `answered`.
   */
  private isDeciding: boolean
  /** Messages that all their queues have accepted, but that may wait for the log or for a deeper exchange. */
  private readonly unsynced: DeduplicatedMessage[]
  private readonly fences: { readonly last: DeduplicatedMessage; readonly next: () => void }[] = []
  /** How many messages were taken whose senders do not know the outcome yet. */
  private unended = 0
  /** What searches for routes may still cost in this turn. */
  private stepsLeft = 0
  private readonly depths: ExchangeDepths
  private readonly route: Route
  private readonly facts: DecodedFacts
  private readonly words: Int32Array

  constructor(
    state: ShardState,
    dispatcher: SplittingDispatcher,
    exchanges: DeduplicatingExchanges,
  ) {
    this.state = state
    this.dispatcher = dispatcher
    this.exchanges = exchanges
    this.pending = []
    this.head = 0
    this.askedTo = 0
    this.answered = []
    this.isDeciding = false
    this.unsynced = []
    this.depths = new ExchangeDepths(state.topology)
    this.route = newRoute()
    this.facts = new DecodedFacts()
    this.words = new Int32Array(entryWords + extentsMax * extentWords)
  }

  /**
   * The destinations of a message from `origin` with this route. If deduplicating exchanges have to
   * be asked first, they are represented by a single target.
   */
  destinationsOf(route: Route, origin: Origin): Destinations {
    if (route.deduplicatedBy.length === 0) return destinationsOf(this.state, route)
    const target = new DeduplicatedRoute(this.state.messages, origin, this)
    return { ...newDestinations(), local: [target], late: [target], isOpen: true }
  }

  /**
   * Whether a further delayed message may go to these destinations. Those that wait here have passed
   * the CopyLimit already, so they have to be few. Publishes do not count, or they could starve the others.
   */
  hasRoom({ late }: Destinations): boolean {
    return late.length === 0 || this.fromShardCount < messagesPerTurn
  }

  /** Implements MessageEvents. */
  onTaken(message: DeduplicatedMessage): void {
    this.unended++
    this.enqueue(message)
  }

  /** Implements MessageEvents. */
  onJudged(message: DeduplicatedMessage): void {
    if (!this.isDeciding) this.answered.push(message)
  }

  /** Implements MessageEvents. */
  onRetry(message: DeduplicatedMessage): void {
    this.enqueue(message)
  }

  private enqueue(message: DeduplicatedMessage): void {
    this.pending.push(message)
    if (isFromShard(message)) this.fromShardCount++
  }

  /** Implements MessageEvents. */
  onEnded({ reached, row }: DeduplicatedMessage): void {
    this.unended--
    if (reached !== undefined) this.state.messages.release(row)
  }

  /** Implements MessageEvents. */
  sharesCycle(exchange: ExchangeRecord): boolean {
    return this.depths.deduplicatingInCycleOf(exchange) > 1
  }

  /**
   * Dispatches messages that all exchanges have answered about, and tells the senders of messages
   * that are safe. Returns whether there were any.
   */
  turn(): boolean {
    const { pending } = this
    const from = this.head
    const end = Math.min(pending.length, from + messagesPerTurn)
    this.stepsLeft = stepsPerTurn
    while (
      this.head < end &&
      this.stepsLeft > 0 &&
      this.send(pending[this.head] as DeduplicatedMessage)
    )
      this.head++
    this.askAhead(end)
    const any = this.head > from
    if (this.head === pending.length || this.head > 4096) {
      pending.splice(0, this.head)
      this.askedTo -= this.head
      this.head = 0
    }
    while (this.fences[0]?.last.isSent === true) this.fences.shift()?.next()
    return this.endSafe() || any
  }

  /** Asks about the messages before index `end`, so that none has to wait for the answers about another. */
  private askAhead(end: number): void {
    const { answered, pending, stalled } = this
    this.askedTo = Math.max(this.askedTo, this.head)
    while (stalled.at(-1)?.questions === 0) {
      const message = stalled.pop() as DeduplicatedMessage
      if (!message.isSent) this.decide(message)
      if (stalled.at(-1) === message) return
    }
    let count = 0
    while (stalled.length === 0 && count < answered.length) {
      const message = answered[count++] as DeduplicatedMessage
      if (!message.isSent) this.decide(message)
    }
    answered.splice(0, count)
    while (stalled.length === 0 && this.askedTo < end && this.stepsLeft > 0)
      this.decide(pending[this.askedTo++] as DeduplicatedMessage)
  }

  /** Calls `next` when all messages that are waiting now have been dispatched. */
  afterPending(next: () => void): void {
    const last = this.pending.at(-1)
    if (last === undefined || last.isSent) next()
    else this.fences.push({ last, next })
  }

  get isIdle(): boolean {
    return this.unended === 0
  }

  /** Whether a dispatched message may wait for a commit of the log. */
  get awaitsLog(): boolean {
    return this.unsynced.length > 0
  }

  /** Dispatches a message. Returns false if it has to wait for an answer or for room. */
  private send(message: DeduplicatedMessage): boolean {
    if (!this.decide(message)) return false
    const { dispatcher, words } = this
    if (message.mayBeRetried) message.reached ??= message.origin.reached ?? new Set()
    const { row, flags, origin, reached } = message
    const all = destinationsOf(this.state, this.route)
    const to = reached === undefined ? all : without(all, (id) => reached.has(id))
    if (!dispatcher.hasRoom(to, words, flags, 0)) return false
    message.isSent = true
    if (isFromShard(message)) this.fromShardCount--
    origin.onRouted?.(to, this.route.steps, message.isDuplicate)
    const { isTooCostly } = this.route
    if (isTooCostly)
      this.state.report(
        'warn',
        routeTooCostly(origin.exchange.name, origin.exchange.vhost.name).text,
        {},
      )
    const onAll = ({ refused, logPosition }: CountedAnswers): void => {
      message.refused ||= refused || isTooCostly
      message.logPosition = logPosition
      this.unsynced.push(message)
    }
    dispatcher.send(to, words, flags, row, new CountedAnswers(onAll, to, reached ?? origin.reached))
    if (reached === undefined) this.state.messages.release(row)
    return true
  }

  /**
   * Whether all deduplicating exchanges on the route of the message have answered. If so, `route`
   * is complete; if not, the missing exchanges are asked.
   */
  private decide(message: DeduplicatedMessage): boolean {
    if (message.questions > 0) return false
    this.state.messages.writeEntry(message.row, this.words, 0)
    this.isDeciding = true
    let isAsked = true
    do {
      this.findRoute(message)
      for (const exchange of this.route.deduplicatedBy) {
        isAsked = this.ask(exchange, message)
        if (!isAsked) break
      }
      if (isAsked && this.route.deduplicatedBy.length > 0) message.earlierSteps = this.route.steps
      // Exchanges of this shard have answered at once, and the route may go on to further ones.
    } while (isAsked && message.questions === 0 && this.route.deduplicatedBy.length > 0)
    this.isDeciding = false
    return this.route.deduplicatedBy.length === 0
  }

  /** Sets `route` to the route of the message, as far as exchanges have let it through. */
  private findRoute(message: DeduplicatedMessage): void {
    const { state, words, facts, route } = this
    const bytes = state.arena.slab(words[0] as number)
    const at = words[1] as number
    const extraAt = at + (words[2] as number)
    const extraSize = words[3] as number
    facts.look(bytes, extraAt + extraSize, words[4] as number)
    message.visited.clear()
    const { vhost } = message.origin.exchange
    const search = (): void => {
      state.router.route(vhost, bytes, at, extraAt, extraSize, facts, route, message)
      this.stepsLeft -= route.steps - message.earlierSteps
    }
    search()
    message.leaveUnvisited()
    if (route.deduplicatedBy.length === 0 && !route.isTooCostly) message.narrowRoute(search)
  }

  /** Returns false if there is no room to send the question. */
  private ask(exchange: ExchangeRecord, message: DeduplicatedMessage): boolean {
    message.questions++
    if (this.exchanges.ask(exchange, this.words, message)) return true
    message.questions--
    if (!this.stalled.includes(message)) this.stalled.push(message)
    return false
  }

  private endSafe(): boolean {
    const { committedUpTo } = this.state.log
    const { unsynced } = this
    let kept = 0
    let hasTold = false
    for (const message of unsynced) {
      const { logPosition, untold } = message
      if (logPosition <= committedUpTo) message.tellExchanges(this.depths)
      if (message.untold < untold) hasTold = true
      if (logPosition > committedUpTo || message.awaitsDeeper) unsynced[kept++] = message
      else message.end()
    }
    const any = hasTold || kept < unsynced.length
    unsynced.length = kept
    return any
  }
}

function isFromShard({ origin }: DeduplicatedMessage): boolean {
  return origin.isReleased === true
}
