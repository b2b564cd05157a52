// What RabbitMQ does with messages, as plainly as it can be said: one thing after another, without
// threads, memory or a disk. Written from its documented behaviour, to be held against that by eye;
// delaying and deduplicating exchanges are as Warren's documentation describes them.
//
// Some things happen at the same time: a message comes to several queues, two messages expire. The
// model takes them in the order in which they came, or in the opposite one (`isReversed`). Where these
// end differently, or the model finds its result `isUnclear`, nobody can say what a broker should do.

import { ImpossibleScenario } from '../violation.ts'
import type { EffectiveSettings } from './effective-settings.ts'
import { settingsOf } from './effective-settings.ts'
import { describeCopy } from './messages.ts'
import { route } from './route.ts'
import type { Exchange, Message, Policy, Publish, Queue, Topology } from './topology.ts'

/** What a publisher is told of its message. */
export type Answer = 'confirmed' | 'refused' | 'returned'
export type Outcome = 'ack' | 'reject' | 'requeue'

/** A message in a queue, or on its way there. */
export interface Copy {
  readonly message: Message
  /** The exchange and the keys that it came by. */
  readonly exchange: string
  readonly keys: readonly string[]
  /** The rows of x-death, the newest first. */
  readonly deaths: readonly Death[]
  readonly expiration: number | undefined
  readonly delay: number
  readonly expiresAt: number
  /** Queues keep their messages in the order of these. */
  readonly place: number
  /** The same for all that have come to their queues at the same time. */
  readonly moment: number
}

export interface Death {
  readonly queue: string
  readonly reason: 'expired' | 'maxlen' | 'rejected'
  readonly count: number
}

interface QueueState {
  readonly queue: Queue
  ready: Copy[]
  /** Delivered and not settled, in the order of delivery. */
  unsettled: Copy[]
  /** Dead letters that stay here until they have reached all places that they go to. */
  kept: KeptLetter[]
  /** Of the messages that come at this moment: how many did, and how many found no room or lost it. */
  arrivals: { readonly came: number; readonly lost: number }
}

interface KeptLetter {
  readonly letter: Copy
  readonly reached: Set<string>
}

interface DelayedMessage {
  readonly exchange: string
  readonly copy: Copy
  readonly dueAt: number
}

const noArrivals = { came: 0, lost: 0 }

export class BrokerModel {
  isUnclear = false
  private readonly topology: Topology
  private readonly isReversed: boolean
  private state: {
    now: number
    /** The last place that was given out, and the last one before this moment. */
    lastPlace: number
    lastPlaceBefore: number
    policies: readonly Policy[]
    readonly queues: readonly QueueState[]
    delayed: DelayedMessage[]
    /** What deduplicating exchanges have seen: exchange and id. */
    readonly seen: Set<string>
  }
  /** What happens next, one after another; nothing between calls. */
  private next: (() => void)[] = []
  /** Ids that were seen and are to be forgotten, all at this moment. */
  private readonly forgotten: Set<string> = new Set()

  constructor(topology: Topology, isReversed: boolean) {
    this.topology = topology
    this.isReversed = isReversed
    const queues = topology.queues.map((queue) => {
      return { queue, ready: [], unsettled: [], kept: [], arrivals: noArrivals }
    })
    const places = { lastPlace: 0, lastPlaceBefore: 0 }
    this.state = { now: 0, ...places, policies: [], queues, delayed: [], seen: new Set() }
  }

  clone(): BrokerModel {
    const twin = new BrokerModel(this.topology, this.isReversed)
    const { state } = this
    // Copies of messages never change, so that both may have them.
    const queues = state.queues.map((queue) => {
      const kept = queue.kept.map(({ letter, reached }) => ({ letter, reached: new Set(reached) }))
      return { ...queue, ready: [...queue.ready], unsettled: [...queue.unsettled], kept }
    })
    twin.state = { ...state, queues, delayed: [...state.delayed], seen: new Set(state.seen) }
    return twin
  }

  /** Messages that are published at the same time; what their publishers are told. */
  publish(publishes: readonly Publish[]): Answer[] {
    const answers = publishes.map((): Answer => 'confirmed')
    for (const [i, { exchange, message }] of publishes.entries()) {
      const { keys, expiration, delay, mandatory } = message
      const rest = { deaths: [], expiresAt: Infinity, place: 0, moment: 0 }
      const copy = { message, exchange, keys, expiration, delay, ...rest }
      this.next.push(() => {
        if (mandatory && !this.hasQueue(copy)) answers[i] = 'returned'
        else
          this.send(copy, (_place, isTaken) => {
            if (!isTaken) answers[i] = 'refused'
          })
      })
    }
    this.run()
    return answers
  }

  /** Delivers the first ready message. */
  get(name: string): Copy | undefined {
    const { ready, unsettled } = this.queue(name)
    const first = ready.filter(({ moment }) => moment === ready[0]?.moment)
    if (mayBeMixed(first)) this.isUnclear = true
    const copy = ready.shift()
    if (copy !== undefined) unsettled.push(copy)
    return copy
  }

  /** Settles the `count` deliveries that have waited longest for it. */
  settle(name: string, count: number, outcome: Outcome): void {
    const queue = this.queue(name)
    const settled = queue.unsettled.splice(0, count)
    if (outcome === 'reject')
      for (const copy of settled) this.next.push(() => this.die(queue, copy, 'rejected'))
    if (outcome === 'requeue') {
      queue.ready = [...queue.ready, ...settled].sort((one, other) => one.place - other.place)
      // Some come back after their time, and there are too many: which of them die, and why, may differ.
      const isLate = settled.some(({ expiresAt }) => expiresAt <= this.state.now)
      if (isLate && this.isTooMuch(queue)) this.isUnclear = true
      this.next.push(() => this.dropHead(queue))
    }
    this.run()
  }

  purge(name: string): void {
    this.queue(name).ready = []
  }

  setPolicies(policies: readonly Policy[]): void {
    const before = this.state.queues.map((queue) => this.settingsOf(queue))
    this.state.policies = policies
    for (const [i, queue] of this.state.queues.entries()) {
      this.next.push(() => this.dropHead(queue))
      const { deadLetterExchange, deadLetterKey, keepsDeadLetters } = this.settingsOf(queue)
      if (keepsDeadLetters) {
        // When dead letters that are kept go where they would go now, is left open.
        const isSameWay =
          deadLetterExchange === before[i]?.deadLetterExchange &&
          deadLetterKey === before[i]?.deadLetterKey
        if (queue.kept.length > 0 && !isSameWay) this.isUnclear = true
        continue
      }
      for (const { letter, reached } of queue.kept.splice(0)) {
        // Nobody gets it twice.
        const others = reached.size === 0 ? undefined : reached
        this.next.push(() => this.send(letter, undefined, others))
      }
    }
    this.run()
  }

  wait(ms: number): void {
    this.run(this.state.now + ms)
  }

  /** Dead letters that are kept are tried again, as brokers do now and then. */
  retry(): void {
    for (const queue of this.state.queues)
      for (const kept of queue.kept) this.next.push(() => this.sendKept(queue, kept))
    this.run()
  }

  /** Whether `retry` would change anything. */
  isRetryDue(): boolean {
    if (this.state.queues.every(({ kept }) => kept.length === 0)) return false
    const later = this.clone()
    later.retry()
    return later.describe() !== this.describe()
  }

  /** The ready messages of a queue, in order. */
  ready(name: string): readonly Copy[] {
    return this.queue(name).ready
  }

  /** How many messages an exchange holds back. */
  delayedCount(exchange: string): number {
    return this.state.delayed.filter((each) => each.exchange === exchange).length
  }

  /** All that there is, but for the order within queues. */
  describe(): string {
    const { queues, delayed, seen } = this.state
    const lines = [...seen]
    for (const { exchange, copy } of delayed) lines.push(`${exchange} delays ${describeCopy(copy)}`)
    for (const { queue, ready, unsettled, kept } of queues) {
      for (const copy of ready) lines.push(`${queue.name} has ${describeCopy(copy)}`)
      for (const copy of unsettled) lines.push(`${queue.name} has sent ${describeCopy(copy)}`)
      for (const { letter, reached } of kept)
        lines.push(`${queue.name} keeps ${describeCopy(letter)}, ${[...reached].sort()} have it`)
    }
    return lines.sort().join('\n')
  }

  private queue(name: string): QueueState {
    const found = this.state.queues.find(({ queue }) => queue.name === name)
    if (found === undefined) throw new ImpossibleScenario(`no queue ${name}`)
    return found
  }

  private settingsOf({ queue }: QueueState): EffectiveSettings {
    return settingsOf(queue, this.state.policies)
  }

  /** Goes on until there is nothing to do, and nothing is due until `end`. */
  private run(end: number = this.state.now): void {
    do {
      while (this.next.length > 0) this.doNext()
    } while (this.passToNextDue(end))
    this.endMoment()
    this.state.now = end
  }

  private doNext(): void {
    const [first, ...others] = this.isReversed ? this.next.toReversed() : this.next
    this.next = []
    first?.()
    // What follows from it comes before all others.
    this.next = this.isReversed ? [...others.toReversed(), ...this.next] : [...this.next, ...others]
  }

  /** A message expires, or has been held back for long enough. False when none is due. */
  private passToNextDue(end: number): boolean {
    const { queues, delayed, now } = this.state
    const due = [
      ...queues.map((queue) =>
        queue.ready.map((copy) => ({ at: copy.expiresAt, happen: () => this.expire(queue, copy) })),
      ),
      ...delayed.map((held) => [{ at: held.dueAt, happen: () => this.release(held) }]),
    ]
    // One queue's messages expire in their order, whatever happens elsewhere.
    const [first] = (this.isReversed ? due.reverse() : due).flat().sort((a, b) => a.at - b.at)
    if (first === undefined || first.at > end) return false
    if (first.at > now) {
      this.endMoment()
      this.state.now = first.at
    }
    first.happen()
    return true
  }

  /** Of messages that came at the same time, some found room and others did not: it could be others. */
  private endMoment(): void {
    for (const queue of this.state.queues) {
      const { came, lost } = queue.arrivals
      const { overflow, lengthMax } = this.settingsOf(queue)
      const hadNoRoom = lost === came && (overflow !== 'drop-head' || lengthMax === 0)
      if (came > 1 && lost > 0 && !hadNoRoom) this.isUnclear = true
      queue.arrivals = noArrivals
    }
    this.state.lastPlaceBefore = this.state.lastPlace
    this.forgotten.clear()
  }

  // RabbitMQ's classic queues look at their first message alone; Warren's are exact.
  private expire(queue: QueueState, copy: Copy): void {
    queue.ready = queue.ready.filter((each) => each !== copy)
    this.die(queue, copy, 'expired')
  }

  private release(held: DelayedMessage): void {
    this.state.delayed = this.state.delayed.filter((each) => each !== held)
    // When a refused message is tried again is left open. core/shard/dispatch/delayed-refusals.long.test.ts is about those.
    const answer = (place: string, isTaken: boolean): void => {
      if (isTaken) return
      const { deadLetterExchange, overflow } = this.settingsOf(this.queue(place))
      // Without an exchange for dead letters, `reject-publish-dlx` only refuses.
      if (overflow === 'reject-publish' || deadLetterExchange === undefined) this.isUnclear = true
    }
    this.send(held.copy, answer, undefined, held.exchange)
  }

  /** Whether any queue gets it, be it held back before or a duplicate. */
  private hasQueue({ exchange, keys, message: { headers } }: Copy): boolean {
    return route(this.topology, exchange, { keys, headers }, () => false).size > 0
  }

  /**
   * Sends a message to all places that it goes to, but for those that it has `reached` (undefined: it is
   * sent once, wherever it gets to): to queues, and to exchanges that hold it back or drop it as a duplicate. Each place answers whether it takes the message.
   * `releasedBy`: the exchange that has held it back until now.
   */
  private send(
    copy: Copy,
    answer: (place: string, isTaken: boolean) => void = () => {},
    reached?: ReadonlySet<string>,
    releasedBy?: string,
  ): string[] {
    const { message, exchange, keys } = copy
    const { headers, deduplicationId } = message
    const { seen } = this.state
    const places = new Map<string, () => boolean>()
    const passed: string[] = []
    const stops = ({ name, deduplicates, delays }: Exchange): boolean => {
      if (name === releasedBy) return false
      const id = `${name} has seen ${deduplicationId}`
      if (deduplicates && deduplicationId !== undefined && copy.deaths.length === 0) {
        if (this.forgotten.has(id)) this.isUnclear = true
        if (seen.has(id)) places.set(name, () => true)
        else passed.push(id)
      }
      if (delays && copy.delay > 0 && !places.has(name))
        places.set(name, () => this.delay(name, copy))
      return places.has(name)
    }
    const routed = { keys, headers }
    const isKept = reached !== undefined && releasedBy === undefined
    const queues = route(this.topology, releasedBy ?? exchange, routed, stops)
    for (const name of queues) {
      // The exchange that has held it back does not know of cycles.
      if (releasedBy !== undefined || !isCycle(copy, name))
        places.set(name, () => this.accept(this.queue(name), copy, isKept))
    }
    for (const place of reached ?? []) places.delete(place)
    for (const id of passed) seen.add(id)
    for (const [place, take] of places) {
      this.next.push(() => {
        const isTaken = take()
        if (!isTaken) this.forget(passed)
        answer(place, isTaken)
      })
    }
    return [...places.keys()]
  }

  /** A message was refused: it may be tried again. */
  private forget(ids: readonly string[]): void {
    for (const id of ids) {
      this.state.seen.delete(id)
      this.forgotten.add(id)
    }
  }

  private delay(exchange: string, copy: Copy): boolean {
    const dueAt = this.state.now + copy.delay
    // A dead letter waits on the shard of its queue, so it is in no order with others that are due with it.
    // The reversed model does not show that, since it reverses both their coming and their leaving.
    const isRival = (other: DelayedMessage): boolean =>
      other.dueAt === dueAt && other.copy.deaths.length + copy.deaths.length > 0
    if (this.state.delayed.some(isRival)) this.isUnclear = true
    // Its header is negated, so that nobody holds it back again.
    this.state.delayed.push({ exchange, copy: { ...copy, delay: -copy.delay }, dueAt })
    return true
  }

  /** False when the queue refuses the message. `isKept`: the queue that it has died in keeps it then. */
  private accept(state: QueueState, copy: Copy, isKept: boolean): boolean {
    // A duplicate is confirmed, even where the queue is full.
    if (state.queue.deduplicates && copy.deaths.length === 0 && hasIdOf(state, copy)) return true
    const { overflow, ttl } = this.settingsOf(state)
    const { came, lost } = state.arrivals
    state.arrivals = { came: came + 1, lost }
    const isFull = this.isTooMuch(state, copy)
    if (isFull && overflow !== 'drop-head') {
      state.arrivals = { came: came + 1, lost: lost + 1 }
      if (overflow === 'reject-publish-dlx' && !isKept) this.die(state, copy, 'maxlen')
      return false
    }
    const { now } = this.state
    const expiresAt = now + Math.min(ttl, copy.expiration ?? Infinity)
    const place = ++this.state.lastPlace
    if (expiresAt > now)
      state.ready.push({ ...copy, expiresAt, place, moment: this.state.lastPlaceBefore })
    else this.die(state, copy, 'expired')
    // Whether such a message takes up room for a moment is not documented.
    if (expiresAt === now && (isFull || came > 0)) this.isUnclear = true
    this.dropHead(state)
    return true
  }

  private dropHead(state: QueueState): void {
    const { bytesMax, overflow } = this.settingsOf(state)
    while (overflow === 'drop-head' && this.isTooMuch(state)) {
      const copy = state.ready.shift() as Copy
      // On the order of messages depends which ones go for their bytes.
      if (Number.isFinite(bytesMax) && mayBeMixed([copy, ...state.ready])) this.isUnclear = true
      const { came, lost } = state.arrivals
      if (copy.place > this.state.lastPlaceBefore) state.arrivals = { came, lost: lost + 1 }
      this.die(state, copy, 'maxlen')
    }
  }

  /** Whether the queue has more than it may, or would have with one message `more`. */
  private isTooMuch(state: QueueState, more?: Copy): boolean {
    const { lengthMax, bytesMax } = this.settingsOf(state)
    const ready = more === undefined ? state.ready : [...state.ready, more]
    const bytes = ready.reduce((sum, { message }) => sum + message.size, 0)
    // Dead letters that cannot go take up room; RabbitMQ counts their bytes, too.
    const before = state.ready.length + state.kept.length
    return Math.max(ready.length, before) > lengthMax || bytes > bytesMax
  }

  private die(state: QueueState, copy: Copy, reason: Death['reason']): void {
    const { name } = state.queue
    const { deadLetterExchange, deadLetterKey, keepsDeadLetters } = this.settingsOf(state)
    if (deadLetterExchange === undefined) return
    const isSame = (death: Death): boolean => death.queue === name && death.reason === reason
    const count = (copy.deaths.find(isSame)?.count ?? 0) + 1
    const letter = {
      ...copy,
      exchange: deadLetterExchange,
      keys: deadLetterKey === undefined ? copy.keys : [deadLetterKey],
      deaths: [{ queue: name, reason, count }, ...copy.deaths.filter((death) => !isSame(death))],
      expiration: undefined,
    }
    if (!keepsDeadLetters) this.next.push(() => this.send(letter))
    else {
      const kept = { letter, reached: new Set<string>() }
      state.kept.push(kept)
      this.next.push(() => this.sendKept(state, kept))
    }
  }

  /** The letter goes from its queue when all places have it, and there is at least one. */
  private sendKept(state: QueueState, { letter, reached }: KeptLetter): void {
    const endIfDone = (): void => {
      const isDone = reached.size > 0 && places.every((place) => reached.has(place))
      if (isDone) state.kept = state.kept.filter((each) => each.letter !== letter)
    }
    const places = this.send(
      letter,
      (place, isTaken) => {
        if (isTaken) reached.add(place)
        endIfDone()
      },
      reached,
    )
    endIfDone()
  }
}

/** Whether three or more have come at the same time: only two orders of them are tried. */
function mayBeMixed(copies: readonly Copy[]): boolean {
  const counts = new Map<number, number>()
  for (const { moment } of copies) counts.set(moment, (counts.get(moment) ?? 0) + 1)
  return [...counts.values()].some((count) => count > 2)
}

/** A dead letter that comes back to a queue without anybody having rejected it since is dropped. */
function isCycle({ deaths }: Copy, queue: string): boolean {
  const last = deaths.findIndex((death) => death.queue === queue)
  return last >= 0 && deaths.slice(0, last + 1).every(({ reason }) => reason !== 'rejected')
}

function hasIdOf({ ready, unsettled }: QueueState, { message }: Copy): boolean {
  const id = message.deduplicationId
  return (
    id !== undefined && [...ready, ...unsettled].some((copy) => copy.message.deduplicationId === id)
  )
}
