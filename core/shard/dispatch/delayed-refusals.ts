// What becomes of a delayed message that a queue refuses when it is due. Its publisher has the confirm and will
// not send it again, so the exchange keeps it, provided that it can wait on disk.
//
// A message that no queue has taken is routed again later. If some have taken it, it is replaced by a copy for
// each of the others. Once those copies are on disk, a restart sends it only to the queues that lack it.
//
// A message that an operator has sent before its time is not given up by that: it waits until its time again.

import { EntryFlag, entryWords, extentsMax, extentWords } from '../../../shared/bus/wire.ts'
import type { ExchangeRecord, QueueRecord } from '../../../shared/topology/records.ts'
import { isStored } from '../../../shared/topology/records.ts'
import type { DelayedMessages } from '../../model/delay/delayed-messages.ts'
import { deadLettersRefused } from '../../model/queue/death.ts'
import type { Destinations } from '../state/destinations.ts'
import { idsOf, newDestinations } from '../state/destinations.ts'
import type { ShardState } from '../state/shard-state.ts'
import type { Origin } from './deduplicated-message.ts'
import { addDelaying, leadsToAbsent } from './destinations.ts'
import { bodyBytesPerStep, stepsPerCopy } from './fan-out-scheduler.ts'
import type { SplittingDispatcher } from './splitting-dispatcher.ts'

/** Refusals are logged at most so often for each exchange. */
const reportMs = 60_000

/** One attempt to hand a delayed message to its queues. */
export class Release implements Origin {
  readonly isReleased: boolean = true
  readonly exchange: ExchangeRecord
  readonly messages: DelayedMessages
  readonly row: number
  readonly position: number
  /** The time that the message had, if an operator has sent it before that. */
  readonly earlyDue: number | undefined
  /** Undefined if the message cannot be kept, since it is due and not on disk, and all its shards are there. */
  reached: Set<number> | undefined
  to: Destinations | undefined = undefined
  /** A deduplicating exchange on its route has dropped it. */
  isDuplicate: boolean = false
  /** Deduplicating exchanges are asked about it. */
  isJudged: boolean = false
  steps: number = 0

  /** It is about the message that `messages.due` has returned. */
  constructor(exchange: ExchangeRecord, messages: DelayedMessages, position: number) {
    this.exchange = exchange
    this.messages = messages
    this.row = messages.dueRow()
    this.position = position
    this.earlyDue = messages.early.dueOf(position)
    const mayStay = this.earlyDue !== undefined || messages.isLogged(this.row)
    this.reached = mayStay ? new Set() : undefined
  }

  onRouted(to: Destinations, steps: number, isDuplicate = false): void {
    this.to = to
    if (leadsToAbsent(to)) this.reached ??= new Set()
    this.isDuplicate = isDuplicate
    this.steps += steps + to.local.length * stepsPerCopy
  }
}

export class DelayedRefusals {
  private readonly state: ShardState
  private readonly dispatcher: SplittingDispatcher
  /** Messages with the queues for which a copy has still to be made. */
  private readonly uncopied: Map<Release, number[]> = new Map()
  private readonly reportedAt = {
    kept: new WeakMap<DelayedMessages, number>(),
    dropped: new WeakMap<DelayedMessages, number>(),
    unroutable: new WeakMap<DelayedMessages, number>(),
    costly: new WeakMap<DelayedMessages, number>(),
  }
  private readonly words: Int32Array = new Int32Array(entryWords + extentsMax * extentWords)

  constructor(state: ShardState, dispatcher: SplittingDispatcher) {
    this.state = state
    this.dispatcher = dispatcher
  }

  get isCopying(): boolean {
    return this.uncopied.size > 0
  }

  /** No queue has refused the message, but there may have been none. */
  end(release: Release): void {
    const { earlyDue, exchange, isDuplicate, messages, position, reached, row, to } = release
    // The way through deduplicating exchanges answers by the id of the exchange that has delayed it.
    reached?.delete(exchange.id)
    const isNowhere = to?.local.length === 0 && to.remote.length === 0 && (reached?.size ?? 0) === 0
    // An exchange that has let it pass would drop it as a duplicate the next time.
    if (isNowhere && earlyDue !== undefined && !release.isJudged && !messages.deleted) {
      messages.putBack(row, position, earlyDue)
      return messages.early.end(position, { outcome: 'unroutable' })
    }
    if (isNowhere && !isDuplicate) this.drop(release, 'unroutable')
    messages.end(row, position)
    if (earlyDue === undefined) return
    const outcome = !isNowhere ? 'delivered' : isDuplicate ? 'duplicate' : 'dropped'
    messages.early.end(position, { outcome })
  }

  add(release: Release): void {
    const { exchange, messages, position, reached, row, steps, to } = release
    if (release.earlyDue !== undefined) return this.addEarly(release, release.earlyDue)
    this.state.counters.onRefusedWhenDue(exchange.id)
    if (reached === undefined && to !== undefined && leadsToAbsent(to))
      return messages.postpone(row, position, steps)
    if (reached === undefined || to === undefined) {
      if (to === undefined || !this.passOnRefused(idsOf(to))) this.drop(release, 'dropped')
      return messages.end(row, position)
    }
    // There are none if the message duplicates one that was refused.
    const refusers = idsOf(to).filter((id) => !reached.has(id))
    const awaited = refusers.filter((id) => this.isAwaited(id))
    const others = refusers.filter((id) => !this.isAwaited(id))
    if (others.length > 0 && !this.passOnRefused(others)) this.drop(release, 'dropped')
    if (awaited.length > 0 || refusers.length === 0) this.report(release, 'kept')
    if (refusers.length === 0 || (reached.size === 0 && awaited.length === refusers.length))
      messages.postpone(row, position, steps)
    else if (awaited.length === 0) messages.end(row, position)
    else this.uncopied.set(release, awaited)
  }

  private addEarly(release: Release, due: number): void {
    const { messages, position, reached, row, to } = release
    const refusers = (to === undefined ? [] : idsOf(to))
      .filter((id) => reached?.has(id) !== true)
      .flatMap((id) => this.state.topology.queuesById.get(id) ?? [])
    const kept = refusers.filter((queue) => !this.passesOn(queue))
    const passed = refusers.filter((queue) => this.passesOn(queue))
    const taken = reached?.size ?? 0
    if (taken + passed.length === 0) messages.putBack(row, position, due)
    else if (kept.length === 0) messages.end(row, position)
    else
      this.uncopied.set(
        release,
        kept.map(({ id }) => id),
      )
    messages.early.end(position, {
      outcome: 'refused',
      taken,
      keptFor: kept.map(({ name }) => name),
      deadLetteredBy: passed.map(({ name }) => name),
    })
  }

  /** A message whose route takes too long to find counts as refused, since its bindings may change. */
  addCostly(release: Release): void {
    this.report(release, 'costly')
    this.add(release)
  }

  /** Makes copies as far as there is room, for about `stepsMax`. Returns what that has cost. */
  copy(stepsMax: number): number {
    if (!this.isCopying) return 0
    const { dispatcher, state, words } = this
    let steps = 0
    for (const [release, queues] of this.uncopied) {
      const { earlyDue, exchange, messages, position, row } = release
      const to = newDestinations()
      addDelaying(state, to, exchange)
      state.messages.writeEntry(row, words, 0)
      while (queues.length > 0 && !messages.deleted) {
        if (steps >= stepsMax || !dispatcher.hasRoom(to, words, EntryFlag.persistent, 1))
          return steps
        if (!messages.keepCopy(row, words, queues.at(-1) as number, earlyDue)) return steps
        queues.pop()
        steps += stepsPerCopy + Math.floor(state.messages.entrySize(row) / bodyBytesPerStep)
      }
      this.uncopied.delete(release)
      messages.end(row, position)
    }
    return steps
  }

  private isAwaited(id: number): boolean {
    const queue = this.state.topology.queuesById.get(id)
    return queue !== undefined && isStored(queue) && !this.passesOn(queue)
  }

  /** A queue with `reject-publish-dlx` has dead-lettered the message, and would do so at each attempt. */
  private passesOn({ settings, shard }: QueueRecord): boolean {
    return deadLettersRefused(settings) && this.state.peers[shard]?.isAbsent !== true
  }

  /** Whether those of the queues that can be full dead-letter what they refuse. */
  private passOnRefused(ids: readonly number[]): boolean {
    const limited = ids
      .flatMap((id) => this.state.topology.queuesById.get(id)?.settings ?? [])
      .filter(({ overflow }) => overflow !== 'drop-head')
    return limited.length > 0 && limited.every(deadLettersRefused)
  }

  private drop(release: Release, why: 'dropped' | 'unroutable'): void {
    if (release.messages.deleted) return
    this.state.counters.onDroppedWhenDue(release.exchange.id)
    this.report(release, why)
  }

  private report({ exchange, messages }: Release, outcome: keyof typeof reports): void {
    const { clock, report } = this.state
    const reportedAt = this.reportedAt[outcome]
    if (clock.now < (reportedAt.get(messages) ?? Number.NEGATIVE_INFINITY) + reportMs) return
    reportedAt.set(messages, clock.now)
    report('warn', `exchange '${exchange.name}': ${reports[outcome]}`, {
      vhost: exchange.vhost.name,
    })
  }
}

const reports = {
  kept: 'delayed messages that are due were refused, so the exchange keeps them until their queues have room',
  dropped: 'a queue has refused delayed messages when they were due, and will not get them',
  unroutable: 'delayed messages had no queue to go to when they were due, and are dropped',
  costly:
    'delayed messages take too long to route, so they count as refused: use fewer bindings, exchanges or headers',
}
