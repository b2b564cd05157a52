// Publishes delayed messages when their delay is over. Each is routed as if it had just been
// published to its exchange. The exchange keeps the message, in the log too, until all destinations
// have it. So a crash may deliver a message twice, but loses none.

import { EntryFlag, entryWords, extentsMax } from '../../../shared/bus/wire.ts'
import type { ExchangeRecord } from '../../../shared/topology/records.ts'
import { isStored } from '../../../shared/topology/records.ts'
import type { DelayContext } from '../../model/delay/delayed-messages.ts'
import { DelayedMessages } from '../../model/delay/delayed-messages.ts'
import { EntryCopier } from '../../model/message/entry-copier.ts'
import { publishFlagsOf } from '../../model/message/publish-flags.ts'
import type { Route } from '../../model/routing/router.ts'
import { newRoute } from '../../model/routing/router.ts'
import type { Attempt } from '../state/copy-limit.ts'
import type { Destinations } from '../state/destinations.ts'
import { newDestinations } from '../state/destinations.ts'
import type { ShardState } from '../state/shard-state.ts'
import { CountedAnswers } from './counted-answers.ts'
import type { DeduplicatedMessages } from './deduplicated-messages.ts'
import { DelayedRefusals, Release } from './delayed-refusals.ts'
import { addQueue } from './destinations.ts'
import { stepsPerTurn } from './fan-out-scheduler.ts'
import { DecodedFacts } from './message-facts.ts'
import type { MessageTaps } from './message-taps.ts'
import type { SplittingDispatcher } from './splitting-dispatcher.ts'

/** The most delayed messages that are published in one turn of the shard. */
const releasesPerTurn = 512

export class DelayedReleases {
  private readonly state: ShardState
  private readonly dispatcher: SplittingDispatcher
  private readonly deduplicated: DeduplicatedMessages
  private readonly taps: MessageTaps
  private readonly copier: EntryCopier
  /** Exchanges that delay messages, or still have delayed ones, by id. */
  private readonly exchanges: Map<number, ExchangeRecord>
  /** The messages of exchanges that have something to do in the next turn. */
  private woken: DelayedMessages[]
  /** The messages of exchanges that the CopyLimit holds back. They count as woken, so that nothing else wakes them. */
  private held: DelayedMessages[] = []
  /** The version of the CopyLimit when the first of them was held back. */
  private heldVersion = -1
  /** What releases may still cost in this turn. */
  private stepsLeft = 0
  private readonly refusals: DelayedRefusals
  private readonly route: Route
  private readonly facts: DecodedFacts
  private readonly words: Int32Array

  constructor(
    state: ShardState,
    dispatcher: SplittingDispatcher,
    deduplicated: DeduplicatedMessages,
    taps: MessageTaps,
  ) {
    this.state = state
    this.dispatcher = dispatcher
    this.deduplicated = deduplicated
    this.taps = taps
    this.copier = new EntryCopier(state.arena, state.slabs)
    this.exchanges = new Map()
    this.woken = []
    this.refusals = new DelayedRefusals(state, dispatcher)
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

  /** Whether a restart would send no message again to a queue that has it. */
  get isIdle(): boolean {
    return !this.refusals.isCopying
  }

  /** Publishes the messages whose delay is over, unless they have to wait. Returns whether it did anything. */
  turn(mustWait: boolean): boolean {
    const copySteps = this.refusals.copy(stepsPerTurn)
    if (this.held.length > 0 && this.state.copyLimit.version !== this.heldVersion) {
      this.woken = this.held.concat(this.woken)
      this.held = []
    }
    // Messages that wait to be copied cannot leave memory, so no further ones may join them.
    if (this.woken.length === 0 || mustWait || !this.isIdle) return copySteps > 0
    const { woken } = this
    this.woken = []
    let left = releasesPerTurn
    this.stepsLeft = stepsPerTurn - copySteps
    for (const messages of woken) {
      messages.woken = false
      const exchange = this.exchanges.get(messages.id)
      if (exchange === undefined || messages.deleted) continue
      for (let position = messages.due(); position >= 0; position = messages.due()) {
        const attempt =
          left > 0 && this.stepsLeft > 0
            ? this.release(new Release(exchange, messages, position))
            : 'lacksRoom'
        if (attempt === 'lacksRoom') this.wake(messages)
        else left--
        if (attempt !== 'handled') break
      }
    }
    return left < releasesPerTurn || copySteps > 0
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
      onDelayed: (delayMs, words, e) => this.taps.delayed(exchange, delayMs, words, e),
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

  /** Publishes the message that is due first. */
  private release(release: Release): Attempt {
    const { state, words } = this
    const { messages, row } = release
    if (!messages.writeEntry(row, words)) {
      messages.dropDamaged()
      return 'handled'
    }
    const moved = (state.messages.flags[row] as number) & EntryFlag.moved
    const flags = publishFlagsOf(state.messages, row) | moved
    const queue = messages.queueOf(row)
    const to = queue === undefined ? this.byRoute(release) : this.onlyTo(release, queue)
    if (to === undefined) return this.refuseCostly(release)
    if (!this.deduplicated.hasRoom(to) || !this.dispatcher.hasRoom(to, words, flags, 0))
      return 'lacksRoom'
    this.stepsLeft -= release.steps
    if (this.state.copyLimit.holdsBackDelayed(release.exchange, to)) return this.holdBack(messages)
    messages.take()
    const onAll = ({ refused }: CountedAnswers): void => {
      if (refused && !messages.deleted) this.refusals.add(release)
      else this.refusals.end(release)
    }
    this.taps.releasing(release.exchange, to, words)
    this.dispatcher.send(to, words, flags, -1, new CountedAnswers(onAll, to, release.reached))
    return 'handled'
  }

  private holdBack(messages: DelayedMessages): Attempt {
    messages.woken = true
    if (this.held.push(messages) === 1) this.heldVersion = this.state.copyLimit.version
    return 'heldBack'
  }

  private refuseCostly(release: Release): Attempt {
    this.stepsLeft -= release.steps
    release.messages.take()
    this.refusals.addCostly(release)
    return 'handled'
  }

  /** Undefined if the search for the route was given up. */
  private byRoute(release: Release): Destinations | undefined {
    const { facts, route, state, words } = this
    const bytes = state.arena.slab(words[0] as number)
    const at = words[1] as number
    const extraSize = words[3] as number
    const extraAt = at + (words[2] as number)
    facts.look(bytes, extraAt + extraSize, words[4] as number)
    const { vhost } = release.exchange
    state.router.route(vhost, bytes, at, extraAt, extraSize, facts, route, { origin: release })
    const to = this.deduplicated.destinationsOf(route, release)
    release.isJudged = route.deduplicatedBy.length > 0
    release.onRouted(to, route.steps)
    return route.isTooCostly ? undefined : to
  }

  /** There is no destination if the queue has been deleted. */
  private onlyTo(release: Release, id: number): Destinations {
    const to = newDestinations()
    const queue = this.state.topology.queuesById.get(id)
    if (queue?.vhost === release.exchange.vhost) addQueue(this.state, to, queue)
    release.onRouted(to, 0)
    return to
  }
}
