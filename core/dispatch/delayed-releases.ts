// Publishes delayed messages when their delay is over. Each is routed as if it had just been
// published to its exchange. The exchange keeps the message, in the log too, until all destinations
// have it. So a crash may deliver a message twice, but loses none. A destination that refuses the
// message is not tried again; that is counted and logged.

import { EntryFlag, entryWords, extentsMax } from '../../shared/bus/wire.ts'
import type { ExchangeRecord } from '../../shared/topology/records.ts'
import { isStored } from '../../shared/topology/records.ts'
import type { DelayContext } from '../delay/delayed-messages.ts'
import { DelayedMessages, dueBytes } from '../delay/delayed-messages.ts'
import { EntryCopier } from '../message/entry-copier.ts'
import { publishFlagsOf } from '../message/publish-flags.ts'
import type { Route } from '../routing/router.ts'
import { newRoute } from '../routing/router.ts'
import type { ShardState } from '../state/shard-state.ts'
import { CountedAnswers } from './counted-answers.ts'
import type { DeduplicatedMessages } from './deduplicated-messages.ts'
import { stepsPerCopy, stepsPerTurn } from './fan-out-scheduler.ts'
import { DecodedFacts } from './message-facts.ts'
import type { SplittingDispatcher } from './splitting-dispatcher.ts'

/** The most delayed messages that are published in one turn of the shard. */
const releasesPerTurn = 512
/** Refusals are logged at most so often for each exchange. */
const reportMs = 60_000

export class DelayedReleases {
  private readonly state: ShardState
  private readonly dispatcher: SplittingDispatcher
  private readonly deduplicated: DeduplicatedMessages
  private readonly copier: EntryCopier
  /** Exchanges that delay messages, or still have delayed ones, by id. */
  private readonly exchanges: Map<number, ExchangeRecord>
  /** The messages of exchanges that have something to do in the next turn. */
  private woken: DelayedMessages[]
  /** What releases may still cost in this turn. */
  private stepsLeft = 0
  private readonly reportedAt: WeakMap<DelayedMessages, number> = new WeakMap()
  private readonly route: Route
  private readonly facts: DecodedFacts
  private readonly words: Int32Array

  constructor(
    state: ShardState,
    dispatcher: SplittingDispatcher,
    deduplicated: DeduplicatedMessages,
  ) {
    this.state = state
    this.dispatcher = dispatcher
    this.deduplicated = deduplicated
    this.copier = new EntryCopier(state.arena, state.slabs)
    this.exchanges = new Map()
    this.woken = []
    this.route = newRoute()
    this.facts = new DecodedFacts()
    this.words = new Int32Array(entryWords + extentsMax * 3)
  }

  /** Applies the settings of an exchange, which may have begun or stopped to delay messages. */
  configure(exchange: ExchangeRecord): void {
    const known = this.of(exchange)
    if (known !== undefined) {
      known.hurried = !exchange.delayed
      if (!exchange.delayed) known.hurry()
      return
    }
    if (exchange.delayed) this.open(exchange)
  }

  /** Exchanges that do not delay, by id. The log may still have messages of one whose policy was removed. */
  undelayed(): Map<number, ExchangeRecord> {
    const found = new Map<number, ExchangeRecord>()
    for (const { exchanges } of this.state.topology.vhosts.values()) {
      for (const exchange of exchanges.values()) {
        if (isStored(exchange) && this.of(exchange) === undefined) found.set(exchange.id, exchange)
      }
    }
    return found
  }

  open(exchange: ExchangeRecord): void {
    const messages = new DelayedMessages(exchange.id, isStored(exchange), this.contextOf(exchange))
    messages.hurried = !exchange.delayed
    this.exchanges.set(exchange.id, exchange)
    this.state.delayed.set(exchange.id, messages)
  }

  /** Removes a deleted exchange and its delayed messages. */
  remove(exchange: ExchangeRecord): void {
    this.of(exchange)?.destroy()
    this.exchanges.delete(exchange.id)
    this.state.delayed.delete(exchange.id)
  }

  of(exchange: ExchangeRecord): DelayedMessages | undefined {
    return this.state.delayed.get(exchange.id)
  }

  /** Publishes the messages whose delay is over. Returns whether there were any. */
  turn(): boolean {
    if (this.woken.length === 0) return false
    const { woken } = this
    this.woken = []
    let left = releasesPerTurn
    this.stepsLeft = stepsPerTurn
    for (const messages of woken) {
      messages.woken = false
      const exchange = this.exchanges.get(messages.id)
      if (exchange === undefined || messages.deleted) continue
      while (messages.due() >= 0) {
        if (left > 0 && this.stepsLeft > 0 && this.release(exchange, messages)) left--
        else {
          this.wake(messages)
          break
        }
      }
    }
    return left < releasesPerTurn
  }

  private readonly wake = (messages: DelayedMessages): void => {
    if (messages.woken) return
    messages.woken = true
    this.woken.push(messages)
  }

  private contextOf(exchange: ExchangeRecord): DelayContext {
    const { messages, arena, log, clock, timers, queueMemoryBudget } = this.state
    return {
      messages,
      arena,
      log,
      clock,
      timers,
      memoryBudget: queueMemoryBudget,
      copies: this.copier,
      wake: this.wake,
      lost: (_delayed, count) => {
        const text = `exchange '${exchange.name}': delayed messages could not be read back`
        this.state.report('error', text, {
          code: 'data_damaged',
          vhost: exchange.vhost.name,
          messages: count,
        })
      },
    }
  }

  /**
   * Publishes the message that is due first. Returns false, without any effect, if there is no room
   * for it yet.
   */
  private release(exchange: ExchangeRecord, messages: DelayedMessages): boolean {
    const { state, words } = this
    const row = messages.dueRow()
    // Earlier builds could store the id of a deduplicated message in place of this one.
    if ((state.messages.exchangeAndKeySize[row] as number) < dueBytes) {
      messages.dropDamaged()
      return true
    }
    const { bytes, at } = this.read(row)
    const moved = (state.messages.flags[row] as number) & EntryFlag.moved
    const flags = publishFlagsOf(state.messages, row) | moved
    const extraSize = words[3] as number
    const extraAt = at + (words[2] as number)
    this.facts.look(bytes, extraAt + extraSize, words[4] as number)
    state.router.routeReleased(exchange, bytes, at, extraAt, extraSize, this.facts, this.route)
    const to = this.deduplicated.destinationsOf(this.route, { exchange, isReleased: true })
    if (!this.dispatcher.hasRoom(to, words, flags, 0)) return false
    this.stepsLeft -= this.route.steps + to.local.length * stepsPerCopy
    const position = messages.due()
    messages.take()
    const receipt = new CountedAnswers(({ refused }) => {
      if (refused && !messages.deleted) this.onRefused(exchange, messages)
      messages.end(row, position)
    })
    this.dispatcher.send(to, words, flags, -1, receipt)
    return true
  }

  private onRefused({ id, name, vhost }: ExchangeRecord, messages: DelayedMessages): void {
    const { clock, counters, report } = this.state
    counters.onRefusedWhenDue(id)
    if (clock.now < (this.reportedAt.get(messages) ?? Number.NEGATIVE_INFINITY) + reportMs) return
    this.reportedAt.set(messages, clock.now)
    const text = 'a queue has refused delayed messages when they were due, and will not get them'
    report('warn', `exchange '${name}': ${text}`, { vhost: vhost.name })
  }

  /**
   * Writes the entry words of a delayed message to `words`, without the due time in front of it.
   */
  private read(row: number): { bytes: Buffer; at: number } {
    const { messages, arena } = this.state
    const { words } = this
    messages.writeEntry(row, words, 0)
    const at = (words[1] as number) + dueBytes
    words[1] = at
    words[2] = (words[2] as number) - dueBytes
    return { bytes: arena.slab(words[0] as number), at }
  }
}
