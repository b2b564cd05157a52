// Dead-lettering: sends messages that have died in a queue to its dead-letter exchange. The number
// of messages in a turn is limited, so that queues which dead-letter to each other can neither
// block the shard nor overflow the stack.
//
// The queue keeps the message, in the log too, until all targets have it. Queues on this shard
// have it at once, since their records come before its end in the same log. Those on other shards
// have to answer, and streams have to be synced. So a crash may deliver a dead letter twice, but
// loses none. If no queue takes the message, the at-most-once strategy drops it, which is logged and
// counted, and at-least-once keeps it and tries again.

import { backoffMs } from '../../../shared/backoff.ts'
import { EntryFlag, entryWords, extentsMax, extentWords } from '../../../shared/bus/wire.ts'
import { routingSize } from '../../../shared/message/native-part.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { DeathReason } from '../../model/log/delivery-history.ts'
import { DeathEntry } from '../../model/message/death-entry.ts'
import { publishFlagsOf } from '../../model/message/publish-flags.ts'
import type { DeathSink, DyingQueue } from '../../model/queue/death.ts'
import type { MessageTarget } from '../../model/queue/queue.ts'
import type { Route } from '../../model/routing/router.ts'
import { fromQueue, newRoute } from '../../model/routing/router.ts'
import type { TimerOwner } from '../../model/time/timer-wheel.ts'
import type { Attempt } from '../state/copy-limit.ts'
import type { Destinations } from '../state/destinations.ts'
import { RouteCache } from '../state/route-cache.ts'
import type { ShardState } from '../state/shard-state.ts'
import { CountedAnswers } from './counted-answers.ts'
import { DeathCycles } from './death-cycles.ts'
import { DeathList, HeldDeaths } from './death-list.ts'
import { destinationsOf, historiesIn, leadsToAbsent, needsParts, without } from './destinations.ts'
import {
  bodyBytesPerStep,
  headerBytesPerStep,
  stepsPerCopy,
  stepsPerTurn,
} from './fan-out-scheduler.ts'
import { DecodedFacts } from './message-facts.ts'
import type { Death, Failure, OpenDeath, Redirect } from './open-death.ts'
import { failureText } from './open-death.ts'
import type { SplittingDispatcher } from './splitting-dispatcher.ts'

/** The most dead letters that are sent in one turn of the shard. */
const deathsPerTurn = 512
/** Retries come again and again while a target is missing, so they get less of a turn. */
export const retriesPerTurn = 64
/**
 * The wait before the first retry of an at-least-once dead letter. It doubles with each further
 * retry, up to `retryMsMax`.
 */
const retryMs = 1000
const retryMsMax = 60_000
/** Dead letters wake the log's thread so often. Once awake, it also looks for records by itself at this interval. */
const syncEveryMs = 10
/** The most problems that are remembered as reported, so that each is logged only once. */
const reportedMax = 1000
/** The bytes of dead letters that may be on their way between all shards. Each shard may exceed its part by one message. */
const forwardedBytesMax = 32 * 1024 * 1024

export class DeadLetters implements DeathSink, TimerOwner {
  /**
   * No slab was free for the last dead letter. Freed slabs wake nobody, so the shard has to try
   * again by itself.
   */
  starved: boolean
  private readonly state: ShardState
  private readonly dispatcher: SplittingDispatcher
  private readonly cycles: DeathCycles
  private readonly entry: DeathEntry
  private readonly cache: RouteCache<Destinations>
  private readonly route: Route
  private readonly facts: DecodedFacts
  private readonly words: Int32Array
  private readonly pending: DeathList = new DeathList()
  private readonly held: HeldDeaths
  /** At-least-once dead letters that have not reached all their targets. */
  private readonly undelivered: OpenDeath[]
  /** Those whose next attempt is due. The last one is next. */
  private due: OpenDeath[] = []
  /** What dead letters may still cost in this turn. */
  private stepsLeft = 0
  private nextSyncAt = 0
  private timerAt = Number.POSITIVE_INFINITY
  /** Handle of the timer for the next retry; -1 if there is none. */
  private timer: number
  private retriedVersion: number
  private readonly reported: Set<string>

  constructor(state: ShardState, dispatcher: SplittingDispatcher) {
    this.starved = false
    this.state = state
    this.dispatcher = dispatcher
    this.cycles = new DeathCycles(state, (record, text) => this.reportOnce({ record }, text))
    this.entry = new DeathEntry()
    this.cache = new RouteCache()
    this.route = newRoute()
    this.facts = new DecodedFacts()
    this.words = new Int32Array(entryWords + extentsMax * extentWords)
    this.held = new HeldDeaths(state.copyLimit, state.messages)
    this.undelivered = []
    this.timer = -1
    this.retriedVersion = -1
    this.reported = new Set()
  }

  /** Implements DeathSink. */
  add(
    queue: DyingQueue,
    row: number,
    position: number,
    reason: DeathReason,
    onOffered?: (isTaken: boolean) => void,
  ): void {
    const record = this.state.topology.queuesById.get(queue.id)
    const onEnd = onOffered && ((failure?: Failure) => onOffered(failure === undefined))
    if (record === undefined) queue.completeMove(row, position)
    else this.pending.push({ queue, record, row, position, reason, redirect: undefined, onEnd })
  }

  /**
   * Moves a message that has not died to another place. If that fails, the message goes back to its
   * queue.
   */
  redirect(
    queue: DyingQueue,
    record: QueueRecord,
    row: number,
    position: number,
    redirect: Redirect,
  ): void {
    const onEnd = (failure: Failure | undefined): void => {
      if (failure === undefined) queue.completeMove(row, position)
      else queue.cancelMove(row, position)
      redirect.onEnd(failure)
    }
    this.pending.push({ queue, record, row, position, reason: undefined, redirect, onEnd })
  }

  /** Whether a rejected message waits that would be back in its queue after a restart. */
  get hasRejected(): boolean {
    return this.pending.some((death) => death.reason === 'rejected' && !isKept(death))
  }

  /** Sends messages that have died. Returns whether any was handled. */
  turn(): boolean {
    const { version } = this.state.copyLimit
    if (this.undelivered.length > 0 && this.due.length === 0 && this.retriedVersion !== version)
      this.takeDue(Number.POSITIVE_INFINITY)
    this.stepsLeft = stepsPerTurn
    this.starved = false
    const hasRetried = this.retry()
    // New dead letters must not overtake those that were kept. After those, they have a budget of their own.
    if (this.due.length > 0) return hasRetried
    this.stepsLeft = stepsPerTurn
    let count = 0
    while (count < deathsPerTurn && this.stepsLeft > 0 && this.sendNext()) count++
    return count > 0 || hasRetried
  }

  /** Returns false if no dead letter can be handled now. */
  private sendNext(): boolean {
    const { held, pending } = this
    if (held.tryNext(this.publishFirstTime)) return true
    const death = pending.first
    if (death === undefined) return false
    const isBehindHeld = death.redirect === undefined && held.has(death.queue)
    const attempt = isBehindHeld ? 'heldBack' : this.publish(death, undefined)
    if (attempt === 'lacksRoom') return false
    if (attempt === 'heldBack') held.add(death)
    pending.removeFirst()
    return true
  }

  private readonly publishFirstTime = (death: Death): Attempt => this.publish(death, undefined)

  /** Implements TimerOwner: the next turns retry the dead letters that are due. */
  onTimer(_key: number): number {
    this.timer = -1
    this.takeDue(this.state.clock.now)
    return 1
  }

  private publish(death: Death, before: OpenDeath | undefined): Attempt {
    const { settings } = death.queue
    const name = death.redirect?.target.exchange ?? settings.deadLetterExchange
    if (before !== undefined && death.queue.deleted) return this.end(death)
    if (name === undefined) return this.fail(death, before, 'noExchangeSet')
    const open = before ?? (isKept(death) ? newOpenDeath(death) : undefined)
    if (!death.record.vhost.exchanges.has(name)) return this.fail(death, open, 'noExchange')
    this.build(death, name, settings.deadLetterRoutingKey)
    const { exchangeAndKeySize, extraSize, propsSize } = this.entry
    this.stepsLeft -= Math.floor(propsSize / headerBytesPerStep)
    if (exchangeAndKeySize + extraSize + propsSize > this.state.arena.slabBytes)
      return this.fail(death, open, 'tooLarge')
    const all = this.findRoute(death)
    if (all === undefined) return this.fail(death, open, 'tooCostly')
    const to = this.narrow(death, all, open)
    if (isNowhere(to)) return this.fail(death, open, isNowhere(all) ? 'noRoute' : 'cycle')
    // A history is no place for a message that must not get lost.
    if (open !== undefined && to.isOpen && historiesIn(this.state, to) === to)
      return this.fail(death, open, 'noRoute')
    if (death.redirect === undefined && leadsToAbsent(to)) return this.holdBack(death)
    if (this.state.copyLimit.holdsBackDeadLetter(death.record, death.row, to))
      return this.holdBack(death)
    this.cycles.noteCircle(this.entry.deaths, death.queue.id)
    return this.send(death, open, to) ? 'handled' : 'lacksRoom'
  }

  /** A message that an operator moves goes back to its queue instead, so that the command ends. */
  private holdBack(death: Death): Attempt {
    if (death.redirect !== undefined) return this.fail(death, undefined, 'alarm')
    return death.queue.deleted ? this.end(death) : 'heldBack'
  }

  private build(death: Death, exchange: string, routingKey: string | undefined): void {
    const { messages, arena, clock } = this.state
    const { row } = death
    const sizes = {
      exchangeAndKey: messages.exchangeAndKeySize[row] as number,
      extra: messages.extraSize[row] as number,
      props: messages.propsSize[row] as number,
    }
    const source = arena.slab(messages.slab[row] as number)
    const at = messages.at[row] as number
    const { redirect, reason } = death
    if (redirect !== undefined || reason === undefined) {
      const target = redirect?.target ?? { exchange, routingKey }
      this.entry.redirect(source, at, sizes, target, redirect?.keepDeaths === true)
      return
    }
    this.entry.build(
      source,
      at,
      sizes,
      { exchange, routingKey },
      death.record.name,
      reason,
      Math.floor(clock.wall / 1000),
      ((messages.flags[row] as number) & EntryFlag.died) !== 0,
    )
  }

  /** Undefined if the search for the route was given up. */
  private findRoute({ record: { vhost } }: Death): Destinations | undefined {
    const { entry, facts, route, state } = this
    const { bytes, exchangeAndKeySize, extraSize } = entry
    const keysEnd = routingSize(bytes, 0, exchangeAndKeySize, extraSize)
    const known = this.cache.find(state.topology.version, vhost.id, bytes, 0, keysEnd)
    if (known !== undefined) return known
    facts.look(bytes, exchangeAndKeySize + extraSize, entry.propsSize)
    state.router.route(vhost, bytes, 0, exchangeAndKeySize, extraSize, facts, route, fromQueue)
    this.stepsLeft -= route.steps
    if (route.isTooCostly) return undefined
    const found = destinationsOf(state, route)
    if (route.cacheable) this.cache.add(vhost.id, bytes, 0, keysEnd, found, route.queues.length)
    return found
  }

  /** Leaves out the targets that have the message, and those that it must not return to. */
  private narrow(death: Death, all: Destinations, open: OpenDeath | undefined): Destinations {
    if (death.reason === 'rejected' && open === undefined) return all
    // A message that no consumer has rejected must not return to a queue in which it has died.
    const deaths = death.reason === 'rejected' ? [] : this.entry.deaths
    const isOut = (id: number): boolean =>
      open?.reached.has(id) === true || this.cycles.isCycle(deaths, id)
    return this.cycles.limitCopies(deaths, all, without(all, isOut))
  }

  private send(death: Death, open: OpenDeath | undefined, to: Destinations): boolean {
    const { dispatcher, words } = this
    const { copier, log, messages } = this.state
    messages.writeEntry(death.row, words, 0)
    const flags = this.flagsOf(death) | (open === undefined ? 0 : EntryFlag.staysIfRefused)
    // The message may need one extent more than before, since its head may have grown into another
    // slab.
    if (!dispatcher.hasRoom(to, words, flags, 1)) return false
    const bodySize = words[5] as number
    this.starved =
      (to.remote.length > 0 && !this.mayForward(bodySize)) ||
      !copier.copyUnder(words, 0, this.entry)
    if (this.starved) return false
    this.stepsLeft -= Math.floor(bodySize / bodyBytesPerStep) + to.local.length * stepsPerCopy
    const receipt = this.receiptFor(death, open, to)
    log.isAwaited = receipt !== undefined || death.onEnd !== undefined || this.isSyncDue()
    dispatcher.send(to, copier.words, flags, -1, receipt)
    log.isAwaited = true
    for (const { peer } of to.remote) peer.deadLetterBytes.add(bodySize, peer.lane.ring.total)
    if (receipt === undefined) this.onAnswered(death, open, to.local.some(hasRefused))
    copier.close()
    return true
  }

  /** Until a dead letter is synced, a crash leaves its message in the old queue. So many can share one sync. */
  private isSyncDue(): boolean {
    const { now } = this.state.clock
    if (now < this.nextSyncAt) return false
    this.nextSyncAt = now + syncEveryMs
    return true
  }

  /** Nothing is freed before the other shard has made a second copy, so first copies must not fill the arena. */
  private mayForward(bodySize: number): boolean {
    const { arena, peers, shards } = this.state
    let bytes = 0
    for (const peer of peers) {
      if (peer === undefined || peer.deadLetterBytes.bytes === 0) continue
      peer.deadLetterBytes.release(peer.lane.ring.releasedTotal())
      bytes += peer.deadLetterBytes.bytes
    }
    const slabs = Math.floor((2 * bodySize) / arena.slabBytes)
    return bytes < forwardedBytesMax / shards && slabs <= arena.left()
  }

  /** Undefined if no answer has to be awaited, since all targets take the message at once. */
  private receiptFor(
    death: Death,
    open: OpenDeath | undefined,
    to: Destinations,
  ): CountedAnswers | undefined {
    if (open === undefined && to.remote.length === 0 && !to.logsAll && !needsParts(to))
      return undefined
    const absences = absencesIn(to)
    const onAll = ({ refused }: CountedAnswers): void => {
      // Whatever its strategy, a dead letter is not dropped because a shard has gone while it was on its way.
      if (refused && death.onEnd === undefined && absencesIn(to) > absences)
        this.keep(open ?? newOpenDeath(death))
      else this.onAnswered(death, open, refused)
    }
    return new CountedAnswers(onAll, to, open?.reached)
  }

  private flagsOf({ row, redirect }: Death): number {
    const flags = publishFlagsOf(this.state.messages, row)
    if (redirect !== undefined)
      return (redirect.keepDeaths ? flags : flags & ~EntryFlag.died) | EntryFlag.moved
    return (flags & ~EntryFlag.expiration) | EntryFlag.headers | EntryFlag.died
  }

  /** All targets of the message have answered. */
  private onAnswered(death: Death, open: OpenDeath | undefined, refused: boolean): void {
    if (refused) this.fail(death, open, 'refused')
    else this.end(death)
  }

  /** Handles a message that a target, or every target, does not have: it goes back, is kept, or is dropped. */
  private fail(death: Death, open: OpenDeath | undefined, failure: Failure): Attempt {
    const { onEnd, queue, redirect } = death
    const hasArrived =
      open?.reached.values().some((id) => !this.state.histories.byId.has(id)) === true
    const isMissed = failure === 'refused' || failure === 'tooCostly'
    // The targets that lacked it at the last attempt are gone.
    if (hasArrived && !isMissed) return this.end(death)
    if (onEnd !== undefined && (redirect !== undefined || !hasArrived)) {
      if (redirect === undefined)
        this.reportFailure(death, failure, 'nacked messages stay in it beyond the delivery limit')
      onEnd(failure)
    } else if (onEnd === undefined && queue.atLeastOnce()) {
      this.reportFailure(death, failure, 'dead letters are kept')
      this.keep(open ?? newOpenDeath(death))
    } else {
      this.reportFailure(death, failure, 'dead letters are dropped')
      queue.countDropped()
      this.end(death)
    }
    return 'handled'
  }

  private end({ onEnd, position, queue, row }: Death): Attempt {
    if (onEnd === undefined) queue.completeMove(row, position)
    else onEnd(undefined)
    return 'handled'
  }

  private keep(open: OpenDeath): void {
    const waitMs = backoffMs(retryMs, open.tries++, retryMsMax)
    const { clock, copyLimit } = this.state
    open.dueAt = clock.now + waitMs
    if (this.undelivered.push(open) === 1) this.retriedVersion = copyLimit.version
    if (open.dueAt < this.timerAt) this.setTimer(open.dueAt)
  }

  private setTimer(at: number): void {
    const { timers } = this.state
    if (this.timer >= 0) timers.cancel(this.timer)
    this.timer = at === Number.POSITIVE_INFINITY ? -1 : timers.add(at, this, 0)
    this.timerAt = at
  }

  /** Moves the dead letters that are due at `now` from `undelivered` to `due`. */
  private takeDue(now: number): void {
    const due: OpenDeath[] = []
    let next = Number.POSITIVE_INFINITY
    for (const open of this.undelivered.splice(0)) {
      if (open.dueAt <= now || open.death.queue.deleted) due.push(open)
      else {
        this.undelivered.push(open)
        next = Math.min(next, open.dueAt)
      }
    }
    this.due = due.reverse().concat(this.due)
    const waitMs = Math.max(retryMsMin, this.undelivered.length * retryMsPerDeath)
    this.setTimer(Math.max(next, now + waitMs))
  }

  /** Returns whether any dead letter was handled. One for which there is no room stays the next. */
  private retry(): boolean {
    const { due } = this
    let count = 0
    for (; due.length > 0 && count < retriesPerTurn && this.stepsLeft > 0; count++) {
      const open = due.at(-1) as OpenDeath
      const attempt = this.publish(open.death, open)
      if (attempt === 'lacksRoom') break
      due.pop()
      if (attempt === 'heldBack') this.keep(open)
    }
    return count > 0
  }

  private reportFailure(death: Death, failure: Failure, fate: string): void {
    const cause = failureText(failure, death, death.queue.settings.deadLetterExchange)
    this.reportOnce(death, `${fate}, since ${cause}`)
  }

  private reportOnce({ record }: Pick<Death, 'record'>, text: string): void {
    const key = `${record.id} ${text}`
    if (this.reported.has(key)) return
    if (this.reported.size >= reportedMax) this.reported.clear()
    this.reported.add(key)
    this.state.report('warn', `queue '${record.name}': ${text}`, { vhost: record.vhost.name })
  }
}

/** Whether the message stays in its queue until all targets have accepted it. */
function isKept(death: Death): boolean {
  return death.onEnd !== undefined || death.queue.atLeastOnce()
}

function isNowhere({ local, remote }: Destinations): boolean {
  return local.length === 0 && remote.length === 0
}

function absencesIn({ remote }: Destinations): number {
  return remote.reduce((sum, { peer }) => sum + peer.absences, 0)
}

function hasRefused({ refused }: MessageTarget): boolean {
  return refused
}

function newOpenDeath(death: Death): OpenDeath {
  return { death, reached: new Set(), tries: 0, dueAt: 0 }
}

/** The shortest wait between two looks at all that wait. It grows with their number, as the time for a look does. */
const retryMsMin = 50
const retryMsPerDeath = 0.01
