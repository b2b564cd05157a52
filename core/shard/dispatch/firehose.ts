// The firehose, as RabbitMQ calls it: while a vhost is traced, each message that is published or
// delivered there is also published to `amq.rabbitmq.trace`. The copies are sent a little later, so
// that no queue gets a message while it delivers another one. They are sent at most once: if there is
// no memory for a copy, or if too many wait, it is dropped, and the node's log says so.

import {
  deliverEntryAt,
  EntryFlag,
  entryWords,
  extentsMax,
  extentWords,
} from '../../../shared/bus/wire.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { textField } from '../../../shared/message/value.ts'
import type { QueueRecord, VhostRecord } from '../../../shared/topology/records.ts'
import { EntryCopier } from '../../model/message/entry-copier.ts'
import { isTraceCopy, TraceEntry } from '../../model/message/trace-entry.ts'
import type { Route } from '../../model/routing/router.ts'
import { newRoute } from '../../model/routing/router.ts'
import type { ShardChannel } from '../state/connections.ts'
import type { Destinations } from '../state/destinations.ts'
import { newDestinations } from '../state/destinations.ts'
import { RouteCache } from '../state/route-cache.ts'
import type { ShardState } from '../state/shard-state.ts'
import type { DeduplicatedMessages } from './deduplicated-messages.ts'
import { DecodedFacts } from './message-facts.ts'
import type { SplittingDispatcher } from './splitting-dispatcher.ts'

/** The most copies that wait to be sent. */
const waitingMax = 50_000
/** The log is told of dropped copies at most so often. */
const reportMs = 10_000

interface Copy {
  readonly row: number
  readonly to: Destinations
}

export class Firehose {
  private readonly state: ShardState
  private readonly dispatcher: SplittingDispatcher
  private readonly deduplicated: DeduplicatedMessages
  private readonly copier: EntryCopier
  private readonly entry: TraceEntry
  private readonly cache: RouteCache<Destinations>
  private readonly route: Route
  private readonly facts: DecodedFacts
  private readonly words: Int32Array
  private waiting: Copy[]
  private dropped: number
  private reportedAt: number

  constructor(
    state: ShardState,
    dispatcher: SplittingDispatcher,
    deduplicated: DeduplicatedMessages,
  ) {
    this.state = state
    this.dispatcher = dispatcher
    this.deduplicated = deduplicated
    this.copier = new EntryCopier(state.arena, state.slabs)
    this.entry = new TraceEntry()
    this.cache = new RouteCache()
    this.route = newRoute()
    this.facts = new DecodedFacts()
    this.words = new Int32Array(entryWords + extentsMax * extentWords)
    this.waiting = []
    this.dropped = 0
    this.reportedAt = Number.NEGATIVE_INFINITY
  }

  /** How many copies wait. What is published at this moment belongs behind them. */
  get place(): number {
    return this.waiting.length
  }

  /**
   * Copies a message that was published to `queues`. Its entry words are at `words[e..]`. The copy is
   * sent at `place`, in front of those of deliveries that the message has led to.
   */
  onPublished(
    channel: ShardChannel,
    queues: readonly string[],
    words: Int32Array,
    e: number,
    place: number,
  ): void {
    const bytes = this.state.arena.slab(words[e] as number)
    const at = words[e + 1] as number
    const exchange = bytes.toString('utf8', at + 1, at + 1 + (bytes[at] as number))
    const copy = this.copy(channel.connection.vhost, `publish.${exchange}`, words, e, [
      ...aboutClient(channel),
      ['routed_queues', { type: 'A', value: queues.map(textField) }],
    ])
    if (copy !== undefined) this.waiting.splice(place, 0, copy)
  }

  /** Copies a message that was delivered to `channel`, by the record at `words[i..]`. */
  onDelivered(queue: QueueRecord, channel: ShardChannel, words: Int32Array, i: number): void {
    const flags = words[i + 3] as number
    const e = i + deliverEntryAt
    const bytes = this.state.arena.slab(words[e] as number)
    if (isTraceCopy(bytes, words, e, (flags & EntryFlag.died) !== 0)) return
    const redelivered = (flags & EntryFlag.redelivered) === 0 ? 0 : 1
    const copy = this.copy(queue.vhost, `deliver.${queue.name}`, words, e, [
      ...aboutClient(channel),
      ['redelivered', { type: 'I', value: redelivered }],
    ])
    if (copy !== undefined) this.waiting.push(copy)
  }

  /** Sends the copies that wait, as far as there is room for them. Returns whether any was sent. */
  turn(): boolean {
    const { dispatcher, state, waiting, words } = this
    if (waiting.length === 0) return false
    // A copy is never traced itself, so this adds none.
    let sent = 0
    for (const { row, to } of waiting) {
      state.messages.writeEntry(row, words, 0)
      if (!dispatcher.hasRoom(to, words, EntryFlag.headers, 0)) break
      dispatcher.send(to, words, EntryFlag.headers, row, undefined)
      state.messages.release(row)
      sent++
    }
    waiting.splice(0, sent)
    return sent > 0
  }

  /** Undefined if nobody gets a copy, or if there is no room for it. */
  private copy(
    vhost: VhostRecord,
    key: string,
    words: Int32Array,
    e: number,
    more: FieldTable,
  ): Copy | undefined {
    const { copier, entry, state } = this
    entry.address(key)
    const known = this.cache.find(
      state.topology.version,
      vhost.id,
      entry.bytes,
      0,
      entry.exchangeAndKeySize,
    )
    if (known !== undefined && isNowhere(known)) return undefined
    const bytes = state.arena.slab(words[e] as number)
    entry.describe(bytes, words, e, [...more, ['node', textField(state.nodeName)]])
    const to = known ?? this.destinations(vhost)
    if (isNowhere(to)) return undefined
    if (this.waiting.length >= waitingMax || !copier.copyUnder(words, e, entry)) {
      this.drop(vhost)
      return undefined
    }
    const row = state.messages.add(copier.words, 0, EntryFlag.headers)
    copier.close()
    return { row, to }
  }

  /** Where the copy goes whose head was just written. */
  private destinations(vhost: VhostRecord): Destinations {
    const { entry, facts, route } = this
    const { router } = this.state
    const { bytes, exchangeAndKeySize, propsSize } = entry
    facts.look(bytes, exchangeAndKeySize, propsSize)
    router.route(vhost, bytes, 0, exchangeAndKeySize, 0, facts, route)
    if (route.exchange === undefined) return newDestinations()
    const to = this.deduplicated.destinationsOf(route, { exchange: route.exchange })
    if (route.cacheable)
      this.cache.add(vhost.id, bytes, 0, exchangeAndKeySize, to, route.queues.length)
    return to
  }

  private drop({ name }: VhostRecord): void {
    const { clock, report } = this.state
    this.dropped++
    if (clock.now < this.reportedAt + reportMs) return
    const text = 'copies for amq.rabbitmq.trace are dropped, since messages come faster than they'
    report('warn', `${text} can be copied`, { vhost: name, copies: this.dropped })
    this.reportedAt = clock.now
    this.dropped = 0
  }
}

function isNowhere({ local, remote }: Destinations): boolean {
  return local.length === 0 && remote.length === 0
}

/** The headers about who publishes or gets a message. */
function aboutClient({ connection, number }: ShardChannel): FieldTable {
  return [
    ['vhost', textField(connection.vhost.name)],
    ['connection', textField(connection.name)],
    ['channel', { type: 'I', value: number ?? 0 }],
    ['user', textField(connection.user)],
  ]
}
