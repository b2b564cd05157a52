// Handles the messages that clients publish: checks permissions, finds the destinations, and
// returns mandatory messages that reach no queue.

import {
  deliverEntryAt,
  EntryFlag,
  entryWords,
  extentsMax,
  extentWords,
  publishEntryAt,
  Record,
} from '../../../shared/bus/wire.ts'
import { copyWords } from '../../../shared/bytes/copy.ts'
import { matchesAt, viewOf } from '../../../shared/bytes/view.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { channelRefusal, ReplyCode } from '../../../shared/errors.ts'
import { furtherKeysOf } from '../../../shared/message/further-keys.ts'
import { NativePart, routingSize, topicToRoutingKey } from '../../../shared/message/native-part.ts'
import { replacedParameter, replacedRefusal } from '../../../shared/standby.ts'
import { ProtocolColumn } from '../../../shared/statistics/columns.ts'
import {
  checkAccess,
  checkTopicAccess,
  hasTopicPermissions,
  nodeUser,
  permissionFor,
  topicsDependOnClient,
} from '../../../shared/topology/permissions.ts'
import type { ExchangeRecord, QueueRecord, VhostRecord } from '../../../shared/topology/records.ts'
import type { Permission } from '../../../shared/topology/rights.ts'
import type { Route } from '../../model/routing/router.ts'
import { newRoute, unhindered } from '../../model/routing/router.ts'
import { internalExchange, noExchange, routeTooCostly } from '../../model/topology/refusals.ts'
import type { GatewayEnd, ShardChannel } from '../state/connections.ts'
import type { Destinations } from '../state/destinations.ts'
import { newDestinations } from '../state/destinations.ts'
import type { PublishRoute } from '../state/route-cache.ts'
import { RouteCache } from '../state/route-cache.ts'
import { smallBody } from '../state/shard-counters.ts'
import type { ShardState } from '../state/shard-state.ts'
import { SharedRoutes } from '../state/shared-routes.ts'
import type { BackendQuestions } from './backend-questions.ts'
import type { DeduplicatedMessages } from './deduplicated-messages.ts'
import {
  addQueue,
  destinationsOf,
  durableHere,
  historiesIn,
  partsOf,
  queuesPerPart,
} from './destinations.ts'
import type { Dispatcher } from './dispatch.ts'
import { divert } from './diversion.ts'
import type { FanOutScheduler } from './fan-out-scheduler.ts'
import {
  copiesPerTurn,
  headerBytesPerStep,
  stepsPerCopy,
  wideRouteMin,
} from './fan-out-scheduler.ts'
import { allowsSteps, steppedRouteMin, stepsOf } from './fan-out-steps.ts'
import type { GatewaySubscriptions } from './gateway-subscriptions.ts'
import { DecodedFacts } from './message-facts.ts'
import type { MessageTaps } from './message-taps.ts'
import { chargePublish, ratesOf } from './publish-pauses.ts'
import { SplitPublish } from './split-publish.ts'

/** To commit a message costs about as much as so many further copies of it. */
const commitCopies = 3

/** Finds the queue that a direct reply-to name stands for, and its shard. */
type ReplyQueueFinder = (key: string) => { readonly shard: number; readonly id: number } | undefined

const routingKeyMax = 255
/** The size of the longest exchange name and the longest routing key, each written as a shortstr. */
const keyBytesMax = 512
const replyPrefix = 'amq.rabbitmq.reply-to.'
/** No client gets this: the message waits in the backlog until a backend has answered, or a migration ends. */
const undecided = channelRefusal('unavailable', 'ACCESS_REFUSED', 'a backend is being asked')

export class Publisher {
  /** Counts the queues that get a published message, unless FanOutScheduler does. The shard sets it back. */
  copies = 0
  private readonly shared: SharedRoutes = new SharedRoutes()
  private readonly context: ShardState
  private readonly dispatcher: Dispatcher
  private readonly deduplicated: DeduplicatedMessages
  private readonly replyQueue: ReplyQueueFinder
  private readonly cache: RouteCache<PublishRoute>
  private readonly route: Route
  /** The route that the message would take if no exchange delayed or dropped it. */
  private readonly fullRoute: Route
  private readonly facts: DecodedFacts
  private readonly native: NativePart
  private readonly subscriptions: GatewaySubscriptions
  private readonly taps: MessageTaps
  private readonly fanOuts: FanOutScheduler
  private readonly questions: BackendQuestions
  /** Set while an external user's transaction commits: its messages were permitted when they came. */
  private isPermitted = false
  /** What it has cost to find the route of the last message, in copies. It is read only by commits. */
  private searchCopies = 0
  /** The message of a channel that only some of its queues have yet. */
  private readonly splits: WeakMap<ShardChannel, SplitPublish>
  /**
   * Whether the result of the last permission check depends on the client id, and so holds for one
   * client only.
   */
  private dependsOnClient: boolean
  /** Entry words of a message that was held back, for its transaction or in a backlog. */
  private readonly heldWords: Int32Array

  constructor(
    context: ShardState,
    dispatcher: Dispatcher,
    deduplicated: DeduplicatedMessages,
    replyQueue: ReplyQueueFinder,
    subscriptions: GatewaySubscriptions,
    taps: MessageTaps,
    fanOuts: FanOutScheduler,
    questions: BackendQuestions,
  ) {
    this.context = context
    this.dispatcher = dispatcher
    this.deduplicated = deduplicated
    this.replyQueue = replyQueue
    this.cache = new RouteCache()
    this.route = newRoute()
    this.fullRoute = newRoute()
    this.facts = new DecodedFacts()
    this.native = new NativePart()
    this.subscriptions = subscriptions
    this.taps = taps
    this.fanOuts = fanOuts
    this.questions = questions
    this.splits = new WeakMap()
    this.dependsOnClient = false
    this.heldWords = new Int32Array(entryWords + extentsMax * extentWords)
  }

  // HOT: once per publish
  /**
   * Handles the publish record at index `i`. Returns false, without any effect, if there is no room
   * for the message yet.
   */
  publish(end: GatewayEnd, i: number): boolean {
    const words = end.in.words
    const channel = end.channels[words[i + 1] as number]
    // The message was on its way when its channel failed or was closed.
    if (channel === undefined || channel.failed) return true
    const flags = words[i + 2] as number
    const e = i + publishEntryAt
    if (channel.connection.backlog === undefined) {
      const route = this.resolve(channel, words, e)
      if (route.fanOut < wideRouteMin && route.refusal !== undecided)
        return this.take(channel, route, words, e, flags, -1)
      if (this.fanOuts.admits() && this.take(channel, route, words, e, flags, -1)) return true
    }
    this.defer(channel, this.context.messages.add(words, e, flags), flags)
    return true
  }

  /** Publishes the message of `row` in a later turn. */
  private defer(channel: ShardChannel, row: number, flags: number): void {
    const { messages } = this.context
    const words = this.heldWords
    this.fanOuts.defer(channel.connection, () => {
      if (!channel.closed && !channel.failed) {
        messages.writeEntry(row, words, 0)
        if (!this.take(channel, this.resolve(channel, words, 0), words, 0, flags, row)) return false
      }
      messages.release(row)
      return true
    })
  }

  // HOT: once per publish
  private take(
    channel: ShardChannel,
    route: PublishRoute,
    words: Int32Array,
    e: number,
    flags: number,
    row: number,
  ): boolean {
    if (route.refusal === undecided) return false
    if ((flags & EntryFlag.transactional) !== 0) return this.hold(channel, route, words, e, flags)
    const refusal = this.context.copyLimit.mayRefuse
      ? this.refusalNow(channel, route, flags)
      : route.refusal
    if (refusal !== undefined) {
      if ((flags & EntryFlag.lenient) === 0) this.context.failChannel(channel, refusal)
      else this.refuse(channel, words, e, flags, refusal)
      return true
    }
    if ((flags & EntryFlag.once) !== 0) channel.lastQos2 = channel.confirms.nextSequence()
    const isSent =
      route.traced === undefined
        ? this.dispatch(channel, route, words, e, flags, row)
        : this.dispatchTraced(channel, route, words, e, flags, row)
    if (!isSent) return false
    this.count(route, flags, words[e + 5] as number)
    if (route.rates !== undefined) chargePublish(this.context, channel, route.rates, 1)
    return true
  }

  /** A message that some of its queues have already is not refused for lack of memory or disk space. */
  private refusalNow(
    channel: ShardChannel,
    { refusal, to }: PublishRoute,
    flags: number,
  ): Refusal | undefined {
    const shortage = this.context.copyLimit.refusalOf(to, channel.connection.vhost)
    if (shortage === undefined) return refusal
    return (flags & EntryFlag.here) !== 0 || this.splits.has(channel) ? refusal : shortage
  }

  /**
   * Dispatches the messages of a transaction that commits, while there is room, and no more than a turn
   * should.
   */
  commit(channel: ShardChannel): 'done' | 'no room' | 'unfinished' {
    const { messages } = this.context
    let done = 0
    let copies = 0
    this.isPermitted = channel.connection.rights !== undefined
    for (const { row, flags } of channel.held) {
      messages.writeEntry(row, this.heldWords, 0)
      this.searchCopies = 0
      const route = this.resolve(channel, this.heldWords, 0)
      if (route.refusal === undecided) break
      if (this.refusalNow(channel, route, flags) === undefined) {
        const asked = flags | EntryFlag.confirm
        if (!this.dispatchTraced(channel, route, this.heldWords, 0, asked, row)) break
        this.count(route, flags, this.heldWords[5] as number)
        channel.commitOpen++
      } else channel.commitRefused = true
      messages.release(row)
      done++
      copies += commitCopies + route.fanOut + this.searchCopies
      // The gateway may have to convert the headers for a consumer.
      copies += Math.floor((this.heldWords[4] as number) / (headerBytesPerStep * stepsPerCopy))
      if (copies >= copiesPerTurn) break
    }
    this.isPermitted = false
    channel.held.splice(0, done)
    if (channel.held.length === 0) return 'done'
    if (copies < copiesPerTurn) return 'no room'
    this.fanOuts.charge(copies)
    return 'unfinished'
  }

  // HOT: once per publish
  private count(route: PublishRoute, flags: number, bodySize: number): void {
    const { counts, fanOut } = route
    if (counts.published++ === 0) this.context.counters.onRouteUsed(counts)
    counts.bytes += bodySize
    if (fanOut < wideRouteMin) this.copies += fanOut
    else {
      this.fanOuts.charge(fanOut)
      for (const brake of route.brakes) brake.onSent?.(bodySize)
    }
    if (bodySize > smallBody) this.context.counters.onLargeBody(counts, bodySize)
    if ((flags & EntryFlag.confirm) !== 0) counts.confirmed++
  }

  private hold(
    channel: ShardChannel,
    route: PublishRoute,
    words: Int32Array,
    e: number,
    flags: number,
  ): boolean {
    const { refusal, rates } = route
    if (refusal !== undefined) this.context.failChannel(channel, refusal)
    else {
      channel.held.push({ row: this.context.messages.add(words, e, flags), flags })
      if (rates !== undefined) chargePublish(this.context, channel, rates, 1)
    }
    return true
  }

  /**
   * Drops a message and tells the gateway why. If the publisher waits for a confirm, that follows.
   */
  private refuse(
    channel: ShardChannel,
    words: Int32Array,
    e: number,
    flags: number,
    error: Refusal,
  ): void {
    const bytes = this.context.arena.slab(words[e] as number)
    const at = words[e + 1] as number
    const exchange = bytes.toString('utf8', at + 1, at + 1 + (bytes[at] as number))
    const awaited = (flags & EntryFlag.confirm) !== 0
    const sequence = awaited ? channel.confirms.push(0, 0) >>> 0 : -1
    if (awaited) this.context.confirmed(channel)
    this.context.event(channel.outlet, {
      event: 'publishRefused',
      channel: channel.id,
      sequence,
      exchange,
      error,
    })
  }

  // HOT: once per publish
  /** Returns false if a destination has no room for the message: it has to be tried again. */
  private dispatch(
    channel: ShardChannel,
    route: PublishRoute,
    words: Int32Array,
    e: number,
    asked: number,
    row: number,
  ): boolean {
    if ((asked & (EntryFlag.here | EntryFlag.mandatory)) !== 0) {
      return this.dispatchUnusual(channel, route, words, e, asked, row)
    }
    if (route.brakes.length > 0 && isHeldUp(channel, route)) return false
    return this.send(channel, route, route.to, words, e, asked, row)
  }

  /** `dispatch` for a message that somebody may want to hear of. */
  private dispatchTraced(
    channel: ShardChannel,
    route: PublishRoute,
    words: Int32Array,
    e: number,
    asked: number,
    row: number,
  ): boolean {
    const { interceptor, place } = this.taps
    // A message that is published again after a crash was traced before.
    const queues = (asked & EntryFlag.here) === 0 ? route.traced : undefined
    const isNew = queues !== undefined && !this.splits.has(channel)
    const takeBack = isNew ? this.taps.publishing(channel, route.to, words, e) : undefined
    const dispatch = (): boolean => this.dispatch(channel, route, words, e, asked, row)
    let isSent: boolean
    if (interceptor !== undefined) {
      const isRouted = this.isRouted(channel, route.to, words, e)
      const message = { channel, queues: route.traced ?? [], isRouted, words, e, flags: asked }
      isSent = interceptor.publish(message, dispatch)
    } else isSent = dispatch()
    if (isSent && queues !== undefined) this.taps.published(channel, queues, words, e, place)
    if (!isSent && !this.splits.has(channel)) takeBack?.()
    return isSent
  }

  private dispatchUnusual(
    channel: ShardChannel,
    route: PublishRoute,
    words: Int32Array,
    e: number,
    asked: number,
    row: number,
  ): boolean {
    const { to } = route
    if ((asked & EntryFlag.here) !== 0) {
      // Deduplicating exchanges are passed by, since they would let the message through for one shard at most.
      const passesBy = to.late.length > 0 && this.routesNow(channel, words, e)
      const here = durableHere(passesBy ? destinationsOf(this.context, this.route) : to)
      // As the first time, the message has to be stored together with its packet id.
      const flags = (asked & ~EntryFlag.here) | EntryFlag.once
      return this.send(channel, route, here, words, e, flags, row)
    }
    if (!this.isRouted(channel, to, words, e)) {
      // An exchange keeps its history also while nothing is bound.
      const kept = to.isOpen ? historiesIn(this.context, to) : undefined
      if (kept !== undefined && !this.dispatcher.hasRoom(kept, words, e, asked, 0)) return false
      if (!this.giveUp(channel, words, e, asked)) return false
      if (kept !== undefined) this.dispatcher.send(kept, words, e, asked, row, undefined)
      route.counts.returned++
      return true
    }
    if (isHeldUp(channel, route)) return false
    return this.send(channel, route, to, words, e, asked, row)
  }

  // HOT: once per publish
  private send(
    channel: ShardChannel,
    route: PublishRoute,
    to: Destinations,
    words: Int32Array,
    e: number,
    flags: number,
    row: number,
  ): boolean {
    const { dispatcher } = this
    const receipt = (flags & EntryFlag.confirm) === 0 ? undefined : channel
    if (to.late.length > 0) channel.usesDeduplication = true
    if (route.counts.copies >= steppedRouteMin) {
      const split =
        this.splits.get(channel) ?? this.split(channel, route, to, words[e + 5] as number, flags)
      if (split !== undefined)
        return split.send(dispatcher, words, e, flags, row, receipt) && this.splits.delete(channel)
    }
    if (!dispatcher.hasRoom(to, words, e, flags, 0)) return false
    dispatcher.send(to, words, e, flags, row, receipt)
    return true
  }

  /** Divides a message to very many queues, if other clients would wait for it, or if the rings need that. */
  private split(
    channel: ShardChannel,
    route: PublishRoute,
    to: Destinations,
    bodySize: number,
    flags: number,
  ): SplitPublish | undefined {
    const { fanOuts } = this
    let split: SplitPublish
    if (fanOuts.wantsSteps(channel.connection) && allowsSteps(to, bodySize, flags))
      split = new SplitPublish(route, stepsOf(to), fanOuts.pace)
    else if (route.counts.copies > queuesPerPart) split = new SplitPublish(route, partsOf(to))
    else return undefined
    this.splits.set(channel, split)
    return split
  }

  /** Whether the message would reach a queue if no exchange delayed or dropped it. */
  private isRouted(channel: ShardChannel, to: Destinations, words: Int32Array, e: number): boolean {
    if (to.isOpen) return this.routesNow(channel, words, e)
    return to.local.length > 0 || to.remote.length > 0
  }

  /**
   * `isRouted` for a message that an exchange may delay or drop: finds its route as if none did.
   */
  private routesNow(channel: ShardChannel, words: Int32Array, e: number): boolean {
    const bytes = this.context.arena.slab(words[e] as number)
    const at = words[e + 1] as number
    const extraAt = at + (words[e + 2] as number)
    const extraSize = words[e + 3] as number
    this.facts.look(bytes, extraAt + extraSize, words[e + 4] as number)
    const { vhost } = channel.connection
    this.context.router.route(
      vhost,
      bytes,
      at,
      extraAt,
      extraSize,
      this.facts,
      this.route,
      unhindered,
    )
    return this.route.queues.length > 0 || this.route.isTooCostly
  }

  /** Returns a mandatory message that reaches no queue to its publisher, and confirms it. */
  private giveUp(channel: ShardChannel, words: Int32Array, e: number, flags: number): boolean {
    if (!this.giveBack(channel, words, e)) return false
    if ((flags & EntryFlag.confirm) === 0) return true
    channel.confirms.push(0, 0)
    this.context.confirmed(channel)
    return true
  }

  /**
   * Sends a message back to its publisher (`basic.return`). Returns false if the ring has no room.
   */
  private giveBack(channel: ShardChannel, words: Int32Array, e: number): boolean {
    const { lane, lastReference } = channel.outlet
    const entrySize = entryWords + (words[e + 6] as number) * extentWords
    const size = deliverEntryAt + entrySize
    const index = lane.reserve(size)
    if (index < 0) return false
    const to = lane.ring.words
    to[index] = (size << 8) | Record.returned
    to[index + 1] = channel.id
    to[index + 2] = ReplyCode.NO_ROUTE
    to[index + 3] = channel.confirms.nextSequence()
    for (let i = 0; i < entrySize; i++) to[index + deliverEntryAt + i] = words[e + i] as number
    lane.ring.commit(size)
    lastReference[words[e] as number] = lane.ring.total
    for (let i = entryWords; i < entrySize; i += extentWords) {
      lastReference[words[e + i] as number] = lane.ring.total
    }
    return true
  }

  // HOT: once per publish
  private resolve(channel: ShardChannel, words: Int32Array, e: number): PublishRoute {
    const view = this.context.arena.slabView(words[e] as number)
    const bytes = view.bytes as Buffer
    const at = words[e + 1] as number
    const size = routingSize(bytes, at, words[e + 2] as number, words[e + 3] as number)
    const last = channel.lastRoute
    if (
      last !== undefined &&
      last.version === this.context.topology.version &&
      size === channel.lastKeySize &&
      matchesAt(view, at, channel.lastKey, size)
    ) {
      return last
    }
    return this.resolveNew(channel, words, e, bytes, at, size)
  }

  private resolveNew(
    channel: ShardChannel,
    words: Int32Array,
    e: number,
    bytes: Buffer,
    at: number,
    size: number,
  ): PublishRoute {
    const { version } = this.context.topology
    const { protocol, scope, vhost } = channel.connection
    if (!channel.publishes) {
      channel.publishes = true
      this.context.counters.onProtocol(protocol, ProtocolColumn.publishers, 1)
    }
    // A message keeps its route once some queues have it. That route may not hold for the next message.
    const begun = this.splits.get(channel)
    if (begun !== undefined) return this.resume(begun.route, vhost, bytes, at)
    let found = this.cache.find(version, scope, bytes, at, size)
    if (found === undefined) {
      const extraAt = at + (words[e + 2] as number)
      const extraSize = words[e + 3] as number
      this.facts.look(bytes, extraAt + extraSize, words[e + 4] as number)
      const { router } = this.context
      router.route(vhost, bytes, at, extraAt, extraSize, this.facts, this.route)
      const diversion = divert(this.context.topology, channel.connection, this.route, bytes, at)
      const isOpen = this.route.deduplicatedBy.length > 0
      if (isOpen) {
        router.route(vhost, bytes, at, extraAt, extraSize, this.facts, this.fullRoute, unhindered)
        this.route.isTooCostly = this.fullRoute.isTooCostly
      }
      const { queues, cacheable, steps } = isOpen ? this.fullRoute : this.route
      const searchCopies = Math.floor(steps / stepsPerCopy)
      this.searchCopies = searchCopies
      if (searchCopies >= wideRouteMin) this.fanOuts.chargeSearch(channel.connection, searchCopies)
      found = this.build(channel, bytes, at, extraAt, extraSize, queues)
      if (diversion === 'waits') return { ...found, refusal: undecided }
      if (diversion === 'diverted') found.to.isOpen = true
      if (!this.route.cacheable || !cacheable || this.isPermitted) return found
      if (found.refusal !== undefined && channel.connection.rights !== undefined) return found
      // Another client of the same user may have other permissions.
      if (!this.dependsOnClient) {
        const shared = this.shared.oneFor(scope, found)
        this.cache.add(scope, bytes, at, size, shared, shared === found ? queues.length : 0)
        found = shared
      }
    }
    if (size <= keyBytesMax) {
      if (channel.lastKey.size === 0) channel.lastKey = viewOf(new Uint8Array(keyBytesMax))
      copyWords(this.context.arena.slabView(words[e] as number), at, channel.lastKey, 0, size)
      channel.lastKeySize = size
      channel.lastRoute = found
    }
    return found
  }

  /** Returns the route of a split message, whose exchange may have been deleted since the last part. */
  private resume(route: PublishRoute, vhost: VhostRecord, bytes: Buffer, at: number): PublishRoute {
    const exchange = vhost.exchangesByBytes.find(bytes, at + 1, at + 1 + (bytes[at] as number))
    if (exchange?.id !== route.counts.exchange || exchange.deleted)
      this.context.counters.detachRoute(route.counts)
    return route
  }

  /**
   * The routing key for an MQTT topic that is longer than routing keys can be; undefined if it is
   * not.
   */
  private longTopic(bytes: Buffer, extraAt: number, extraSize: number): string | undefined {
    this.native.look(bytes, extraAt, extraSize)
    const { topicAt, topicSize } = this.native
    if (topicSize <= routingKeyMax) return undefined
    return topicToRoutingKey(bytes.toString('utf8', topicAt, topicAt + topicSize))
  }

  /**
   * Checks permissions and collects the destinations. `queues` are all those that the message may
   * reach.
   */
  private build(
    channel: ShardChannel,
    bytes: Buffer,
    at: number,
    extraAt: number,
    extraSize: number,
    queues: readonly QueueRecord[],
  ): PublishRoute {
    const { context, subscriptions } = this
    const { version } = context.topology
    const { protocol } = channel.connection
    const exchangeEnd = at + 1 + (bytes[at] as number)
    const key = bytes.toString(
      'utf8',
      exchangeEnd + 1,
      exchangeEnd + 1 + (bytes[exchangeEnd] as number),
    )
    const further = furtherKeysOf(bytes, extraAt, extraSize)
    // An MQTT topic may be longer than a routing key can be. Bindings match either, so both are checked.
    const topic = extraSize === 0 ? undefined : this.longTopic(bytes, extraAt, extraSize)
    const { exchange } = this.route
    const name = exchange?.name ?? bytes.toString('utf8', at + 1, exchangeEnd)
    const keys = topic === undefined ? [key, ...further] : [topic, key, ...further]
    const refusal = this.refusalOf(channel, exchange, name, keys)
    if (refusal !== undefined || exchange === undefined) {
      const to = newDestinations()
      const counts = context.counters.countsFor(0, 0, protocol)
      return {
        version,
        to,
        refusal,
        rates: undefined,
        brakes: [],
        fanOut: 0,
        counts,
        traced: undefined,
      }
    }
    const to = this.deduplicated.destinationsOf(this.route, { exchange })
    // A message without copies counts as unroutable. An exchange that delays it keeps one.
    let copies = queues.length > 0 ? queues.length : this.route.delayedBy.length
    if (exchange.name === '') {
      for (const each of new Set([key, ...further])) {
        const reply = each.startsWith(replyPrefix) ? this.replyQueue(each) : undefined
        if (reply === undefined) continue
        addQueue(context, to, reply)
        copies++
      }
    }
    const rates = ratesOf(context, channel, queues)
    const brakes = queues
      .filter(({ id }) => id < 0)
      .flatMap(({ id }) => subscriptions.find(id)?.brakeFor(topic ?? key) ?? [])
    const fanOut = brakes.reduce((sum, { subscribers }) => sum + subscribers, copies)
    const counts = context.counters.countsFor(exchange.id, copies, protocol)
    // Subscriptions of gateways have no names.
    const traced = this.taps.watches(channel.connection.vhost)
      ? queues.filter(({ id }) => id >= 0).map((queue) => queue.name)
      : undefined
    return { version, to, refusal, rates, brakes, fanOut, counts, traced }
  }

  private refusalOf(
    channel: ShardChannel,
    exchange: ExchangeRecord | undefined,
    name: string,
    keys: readonly string[],
  ): Refusal | undefined {
    const { users, globalParameters } = this.context.topology
    const { connection } = channel
    const { vhost } = connection
    this.dependsOnClient = false
    if (globalParameters.has(replacedParameter)) return replacedRefusal
    const who = this.isPermitted ? { user: nodeUser, rights: undefined } : connection
    if (
      who.rights?.answers !== undefined &&
      !this.questions.areAnswered(connection, toPublish(exchange, name, keys))
    )
      return undecided
    // Permission is checked before the look-up, so that nobody can find out which names exist.
    const refused = checkAccess(users, who, vhost.name, 'exchange', name, 'write')
    if (refused !== undefined) return refused
    if (exchange === undefined) return noExchange(name, vhost.name)
    if (exchange.internal) return internalExchange(name, vhost.name)
    if (this.route.isTooCostly) return routeTooCostly(name, vhost.name)
    if (exchange.type === 'topic' && hasTopicPermissions(users, who, vhost.name, name, 'write')) {
      this.dependsOnClient = topicsDependOnClient(users, who, vhost.name, name)
      for (const key of keys) {
        const denied = checkTopicAccess(users, who, vhost.name, name, key, 'write')
        if (denied !== undefined) return denied
      }
    }
    return undefined
  }
}

function toPublish(
  exchange: ExchangeRecord | undefined,
  name: string,
  keys: readonly string[],
): Permission[] {
  const topics = exchange?.type === 'topic' ? keys : []
  return [
    permissionFor('exchange', name, 'write'),
    ...topics.map((key) => ({ kind: 'topic', name, access: 'write', key }) as const),
  ]
}

function isHeldUp({ outlet }: ShardChannel, { brakes }: PublishRoute): boolean {
  for (let i = 0; i < brakes.length; i++) if (brakes[i]?.holdsUp(outlet) === true) return true
  return false
}
