// Finds the queues that a message goes to. It follows bindings to queues and exchanges, alternate exchanges,
// and the further routing keys in the headers CC and BCC. Each queue is found once, even if several bindings
// lead to it.

import { hasPacketIdKey, isFolded, NativePart } from '../../../shared/message/native-part.ts'
import type {
  ExchangeRecord,
  MessageFacts,
  QueueRecord,
  RouteTarget,
  VhostRecord,
} from '../../../shared/topology/records.ts'
import { TargetList } from './target-list.ts'

/** A message may pass thousands of exchanges that are bound to each other. */
const stepsPerExchange = 4
const stepsPerJudgement = 16
/** The search for one message cannot be divided, so it is given up after so many steps: some tenths of a second. */
export const routeStepsMax = 8_000_000

/** Where a message goes. The router fills the same object again for the next message. */
export interface Route {
  /** The exchange that the message was published to; undefined: it does not exist. */
  exchange: ExchangeRecord | undefined
  readonly queues: QueueRecord[]
  /** The exchanges that delay the message. `queues` does not have the queues that these will lead to. */
  readonly delayedBy: ExchangeRecord[]
  /**
   * The exchanges that have to say first whether the message is a duplicate. `queues` does not have the
   * queues that these will lead to.
   */
  readonly deduplicatedBy: ExchangeRecord[]
  /** The exchanges on the way that keep a history of their messages. */
  readonly keptBy: ExchangeRecord[]
  /** Until the topology changes, all messages with the same exchange and keys have this route. */
  cacheable: boolean
  /** What it has cost to find the route (see RouteInput). */
  steps: number
  /** The search was given up, so the route leads nowhere. */
  isTooCostly: boolean
}

export function newRoute(): Route {
  return {
    exchange: undefined,
    queues: [],
    delayedBy: [],
    deduplicatedBy: [],
    keptBy: [],
    cacheable: true,
    steps: 0,
    isTooCostly: false,
  }
}

/** How the search for a message differs from that for a new publish. */
export interface RouteRules {
  /** Where the route begins, whatever exchange the message names. */
  readonly origin?: RouteOrigin
  /** Exchanges at which the route begins too. */
  readonly furtherStarts?: readonly ExchangeRecord[] | undefined
  /** What earlier searches for the message have cost. They count towards `routeStepsMax`. */
  readonly earlierSteps?: number
  readonly ignoresDelays?: boolean
  readonly ignoresDuplicates?: boolean
  /** Whether a deduplicating `exchange` lets the message pass; undefined: it has not answered yet. */
  judgementOf?(exchange: ExchangeRecord): boolean | undefined
  /** The number that `exchange` has drawn for the message before, or else one from `draw`. */
  randomFor?(exchange: ExchangeRecord, draw: () => number): number
  /** The bindings of `exchange` have found `targets`. The message goes on to what is left in that list. */
  onMatched?(exchange: ExchangeRecord, targets: TargetList): void
  /** `exchange` passes the message to its alternate, which may be missing. */
  onAlternate?(exchange: ExchangeRecord): void
}

export interface RouteOrigin {
  readonly exchange: ExchangeRecord
  /** The exchange has delayed the message until now, so it is not asked again whether that is a duplicate. */
  readonly isReleased?: boolean
}

/** For a message that comes from a queue. It is no new publish, and so no duplicate. */
export const fromQueue: RouteRules = { ignoresDuplicates: true }
/** No exchange delays the message or drops it as a duplicate. */
export const unhindered: RouteRules = { ignoresDelays: true, ignoresDuplicates: true }

/** The facts of a message without headers and properties. */
export const noFacts: MessageFacts = {
  headers: () => undefined,
  delay: () => 0,
  property: () => undefined,
}

/**
 * Routes the messages of one shard. Each topology has only one router, since the router marks the records of
 * exchanges and queues that it has seen.
 */
export class Router {
  readonly #input: {
    bytes: Uint8Array
    keyStart: number
    keyEnd: number
    topicStart: number
    topicEnd: number
    facts: MessageFacts
    random: () => number
    steps: number
  }
  readonly #targets = new TargetList()
  #queueCount = 0
  readonly #work: ExchangeRecord[] = []
  #current: ExchangeRecord | undefined = undefined
  #stamp = 0
  #rules: RouteRules | undefined = undefined
  // The routing keys from CC and BCC: start and end of each in the bytes of the input.
  readonly #extraKeys: number[] = []
  /** Whether the only one of these keys is that of an MQTT packet id. It is not valid if there are none. */
  #isPacketIdKey = false
  readonly #native = new NativePart()

  /** `random` gives whole numbers from 0 to 2^32 - 1, for exchange types that choose by chance. */
  constructor(random: () => number) {
    this.#input = {
      bytes: new Uint8Array(0),
      keyStart: 0,
      keyEnd: 0,
      topicStart: 0,
      topicEnd: 0,
      facts: noFacts,
      random: () => this.#rules?.randomFor?.(this.#current as ExchangeRecord, random) ?? random(),
      steps: 0,
    }
  }

  /**
   * Fills `into` with the route of a message. `bytes` has exchange name and routing key at
   * `exchangeAndKeyAt`, both as shortstrs. The further keys and the native part are at `extraAt`
   * and have `extraSize` bytes. This checks neither permissions nor whether the exchange is
   * internal.
   */
  // HOT: on every miss of the shard's route cache; no allocation.
  route(
    vhost: VhostRecord,
    bytes: Uint8Array,
    exchangeAndKeyAt: number,
    extraAt: number,
    extraSize: number,
    facts: MessageFacts,
    into: Route,
    rules?: RouteRules,
  ): void {
    const keySizeAt = exchangeAndKeyAt + 1 + (bytes[exchangeAndKeyAt] as number)
    const exchange =
      rules?.origin?.exchange ?? vhost.exchangesByBytes.find(bytes, exchangeAndKeyAt + 1, keySizeAt)
    const keyStart = keySizeAt + 1
    const keyEnd = keyStart + (bytes[keySizeAt] as number)
    this.#extraKeys.length = 0
    this.#input.topicEnd = 0
    if (extraSize > 0) {
      if (bytes[extraAt] !== 0) this.#readExtraKeys(bytes, extraAt, extraSize)
      this.#findTopic(bytes, extraAt, extraSize, keyStart, keyEnd)
    }
    this.#rules = rules
    this.#start(exchange, bytes, keyStart, keyEnd, facts, into)
    this.#rules = undefined
  }

  #readExtraKeys(bytes: Uint8Array, extraAt: number, extraSize: number): void {
    this.#isPacketIdKey = hasPacketIdKey(bytes, extraAt, extraSize)
    const count = bytes[extraAt] as number
    let at = extraAt + 1
    for (let i = 0; i < count; i++) {
      const end = at + 1 + (bytes[at] as number)
      this.#extraKeys.push(at + 1, end)
      at = end
    }
  }

  #findTopic(
    bytes: Uint8Array,
    extraAt: number,
    extraSize: number,
    keyStart: number,
    keyEnd: number,
  ): void {
    const native = this.#native
    native.look(bytes, extraAt, extraSize)
    const { topicAt, topicSize } = native
    if (topicSize === 0) return
    if (!isFolded(bytes, topicAt, topicSize, bytes, keyStart, keyEnd - keyStart)) return
    this.#input.topicStart = topicAt
    this.#input.topicEnd = topicAt + topicSize
  }

  #start(
    exchange: ExchangeRecord | undefined,
    bytes: Uint8Array,
    keyStart: number,
    keyEnd: number,
    facts: MessageFacts,
    into: Route,
  ): void {
    into.exchange = exchange
    into.cacheable = true
    into.isTooCostly = false
    this.#queueCount = 0
    this.#input.steps = this.#rules?.earlierSteps ?? 0
    if (into.delayedBy.length > 0) into.delayedBy.length = 0
    if (into.deduplicatedBy.length > 0) into.deduplicatedBy.length = 0
    if (into.keptBy.length > 0) into.keptBy.length = 0
    if (exchange !== undefined) this.#traverse(exchange, bytes, keyStart, keyEnd, facts, into)
    into.steps = this.#input.steps
    // The array is cut only now. If it were emptied first, it would have to grow again for each message.
    if (into.queues.length !== this.#queueCount) into.queues.length = this.#queueCount
  }

  #traverse(
    exchange: ExchangeRecord,
    bytes: Uint8Array,
    keyStart: number,
    keyEnd: number,
    facts: MessageFacts,
    into: Route,
  ): void {
    const input = this.#input
    input.bytes = bytes
    input.keyStart = keyStart
    input.keyEnd = keyEnd
    input.facts = facts
    this.#stamp++
    exchange.routeMark = this.#stamp
    this.#work.push(exchange)
    const starts = this.#rules?.furtherStarts
    if (starts !== undefined) for (const start of starts) this.#reach(start, into)
    for (;;) {
      const next = this.#work.pop()
      this.#current = next
      if (next === undefined) break
      this.#visit(next, keyStart, keyEnd, into)
      if (this.#isExhausted()) this.#giveUp(into)
    }
    input.facts = noFacts
  }

  #isExhausted(): boolean {
    return this.#input.steps > routeStepsMax
  }

  #giveUp(into: Route): void {
    this.#work.length = 0
    this.#queueCount = 0
    into.delayedBy.length = 0
    into.deduplicatedBy.length = 0
    into.keptBy.length = 0
    into.cacheable = false
    into.isTooCostly = true
  }

  #visit(exchange: ExchangeRecord, keyStart: number, keyEnd: number, into: Route): void {
    if (exchange.deduplication !== undefined && this.#isDropped(exchange, into)) return
    if (exchange.delayed && this.#isHeldBack(exchange, into)) return
    const input = this.#input
    const targets = this.#targets
    const table = exchange.table
    targets.clear()
    input.steps += stepsPerExchange
    input.keyStart = keyStart
    input.keyEnd = keyEnd
    table.match(input, targets)
    const byRoutingKey = targets.count
    if (this.#extraKeys.length > 0) this.#matchExtraKeys(exchange)
    if (!table.cacheable) into.cacheable = false
    if (table.historyLength !== undefined) into.keptBy.push(exchange)
    this.#rules?.onMatched?.(exchange, targets)
    // A message is not routed just because queues keep its packet id.
    if ((this.#isPacketIdKey ? byRoutingKey : targets.count) === 0) this.#visitAlternate(exchange)
    for (let i = 0; i < targets.count; i++) this.#reach(targets.items[i] as RouteTarget, into)
  }

  /** Whether a deduplicating exchange has dropped the message, or still has to be asked. */
  #isDropped(exchange: ExchangeRecord, into: Route): boolean {
    const rules = this.#rules
    if (rules?.ignoresDuplicates === true) return false
    if (rules?.origin?.isReleased === true && exchange === rules.origin.exchange) return false
    const isThrough = rules?.judgementOf?.(exchange)
    if (isThrough === undefined) into.deduplicatedBy.push(exchange)
    this.#input.steps += stepsPerJudgement + (this.#input.facts.stepsPerRead ?? 0)
    return isThrough !== true
  }

  #isHeldBack(exchange: ExchangeRecord, into: Route): boolean {
    into.cacheable = false
    if (this.#rules?.ignoresDelays === true || this.#input.facts.delay() <= 0) return false
    into.delayedBy.push(exchange)
    return true
  }

  #matchExtraKeys(exchange: ExchangeRecord): void {
    const table = this.#isPacketIdKey ? exchange.packetIdTable : exchange.table
    if (table === undefined || !table.matchesEveryKey) return
    const input = this.#input
    const keys = this.#extraKeys
    for (let i = 0; i < keys.length && !this.#isExhausted(); i += 2) {
      input.keyStart = keys[i] as number
      input.keyEnd = keys[i + 1] as number
      table.match(input, this.#targets)
    }
  }

  #visitAlternate(exchange: ExchangeRecord): void {
    if (exchange.alternate === undefined) return
    this.#rules?.onAlternate?.(exchange)
    const alternate = exchange.vhost.exchanges.get(exchange.alternate)
    // Alternate exchanges can form a loop. The mark ends it.
    if (alternate === undefined || alternate.routeMark === this.#stamp) return
    alternate.routeMark = this.#stamp
    this.#work.push(alternate)
  }

  #reach(target: RouteTarget, into: Route): void {
    if (target.routeMark === this.#stamp) return
    target.routeMark = this.#stamp
    if (target.kind === 'queue') into.queues[this.#queueCount++] = target
    else this.#work.push(target)
  }
}
