// Who hears of the messages that pass this shard: the firehose, and the traces of operators. A vhost
// in which nobody listens has no taps, so that its messages cost nothing more.

import type { TraceEvent, TraceStep } from '../../../shared/bus/trace-commands.ts'
import {
  deliverEntryAt,
  EntryFlag,
  entryWords,
  extentsMax,
  extentWords,
  Outcome,
} from '../../../shared/bus/wire.ts'
import type { ExchangeRecord, QueueRecord, VhostRecord } from '../../../shared/topology/records.ts'
import type { DeathReason } from '../../model/log/delivery-history.ts'
import type { ConsumerChannel, DeliveryTap } from '../../model/queue/consumer.ts'
import { newRoute, unhindered } from '../../model/routing/router.ts'
import type { ShardChannel } from '../state/connections.ts'
import type { Destinations } from '../state/destinations.ts'
import { idsOf } from '../state/destinations.ts'
import type { ShardState } from '../state/shard-state.ts'
import type { Firehose } from './firehose.ts'
import { DecodedFacts } from './message-facts.ts'
import { MessageTraces } from './message-traces.ts'

/** A message that a client publishes. Its entry words are at `words[e..]`. */
export interface InterceptedPublish {
  readonly channel: ShardChannel
  readonly queues: readonly string[]
  /** It reaches a queue or a subscription, or would if no exchange delayed or dropped it. */
  readonly isRouted: boolean
  readonly words: Int32Array
  readonly e: number
  readonly flags: number
}

/** Sees every publish and delivery, and may interfere. Only the broker for tests has one. */
export interface MessageInterceptor {
  /** Calls `dispatch` and returns its result, or answers the publisher itself and returns true. */
  publish(message: InterceptedPublish, dispatch: () => boolean): boolean
  /** The record of a delivery is at `words[i..]`. */
  delivered(queue: QueueRecord, channel: ShardChannel, words: Int32Array, i: number): void
}

export class MessageTaps {
  readonly interceptor: MessageInterceptor | undefined
  readonly traces: MessageTraces
  private readonly state: ShardState
  private readonly firehose: Firehose

  constructor(state: ShardState, firehose: Firehose, interceptor?: MessageInterceptor) {
    this.interceptor = interceptor
    this.state = state
    this.firehose = firehose
    this.traces = new MessageTraces(state, (vhost) => this.refresh(vhost))
  }

  /** Whether anybody wants to hear of the messages of the vhost. */
  watches(vhost: VhostRecord): boolean {
    return vhost.traced || this.interceptor !== undefined || this.traces.watches(vhost)
  }

  /** What hears of the deliveries of a queue; undefined: nobody wants to. */
  tapFor(queue: QueueRecord): DeliveryTap | undefined {
    if (!this.watches(queue.vhost)) return undefined
    return new QueueTap(this.state, this.firehose, this, queue)
  }

  /** To be asked before a message is dispatched, for `published`. */
  get place(): number {
    return this.firehose.place
  }

  /**
   * A message is about to be dispatched to `to`, where a consumer may get it at once. The result has to be
   * called if it finds no room.
   */
  publishing(
    channel: ShardChannel,
    to: Destinations,
    words: Int32Array,
    e: number,
  ): (() => void) | undefined {
    const { vhost } = channel.connection
    if (!this.traces.watches(vhost)) return undefined
    const queues = to.isOpen ? this.queuesAhead(vhost, words, e) : this.queuesIn(to)
    return this.traces.note(vhost, { event: 'published', queues, ...clientOf(channel) }, words, e)
  }

  /**
   * A message was published to `queues`; its entry words are at `words[e..]`. `place` was the place
   * before it was dispatched.
   */
  published(
    channel: ShardChannel,
    queues: readonly string[],
    words: Int32Array,
    e: number,
    place: number,
  ): void {
    if (channel.connection.vhost.traced) this.firehose.onPublished(channel, queues, words, e, place)
  }

  // HOT: once per delayed message
  delayed({ name, vhost }: ExchangeRecord, delayMs: number, words: Int32Array, e: number): void {
    if (!this.traces.watches(vhost)) return
    const dueAt = this.state.clock.wall + delayMs
    this.traces.note(vhost, { event: 'delayed', queues: [], exchange: name, dueAt }, words, e)
  }

  // HOT: once per delayed message
  /** The delay of a message is over, and it is about to be dispatched to `to`. */
  releasing({ name, vhost }: ExchangeRecord, to: Destinations, words: Int32Array): void {
    if (!this.traces.watches(vhost)) return
    const queues = to.isOpen ? this.queuesAhead(vhost, words, 0) : this.queuesIn(to)
    this.traces.note(vhost, { event: 'released', queues, exchange: name }, words, 0)
  }

  /** The subscriptions of gateways and the queues for direct replies have no names. */
  private queuesIn(to: Destinations): string[] {
    return idsOf(to).flatMap((id) => this.state.topology.queuesById.get(id)?.name ?? [])
  }

  /** The queues that a message would reach if no exchange delayed or dropped it. */
  private queuesAhead(vhost: VhostRecord, words: Int32Array, e: number): string[] {
    const bytes = this.state.arena.slab(words[e] as number)
    const at = words[e + 1] as number
    const extraAt = at + (words[e + 2] as number)
    const extraSize = words[e + 3] as number
    const [facts, route] = [new DecodedFacts(), newRoute()]
    facts.look(bytes, extraAt + extraSize, words[e + 4] as number)
    this.state.router.route(vhost, bytes, at, extraAt, extraSize, facts, route, unhindered)
    return route.queues.filter(({ id }) => id >= 0).map(({ name }) => name)
  }

  /** Gives the queues of the vhost their taps, or takes them away. */
  private refresh(vhost: VhostRecord): void {
    for (const record of vhost.queues.values()) {
      const queue = this.state.queues.loaded.get(record.id)
      if (queue !== undefined) queue.consumers.tap = this.tapFor(record)
    }
    // Routes are remembered together with whether their messages are watched.
    this.state.topology.version++
  }
}

class QueueTap implements DeliveryTap {
  private readonly state: ShardState
  private readonly firehose: Firehose
  private readonly traces: MessageTraces
  private readonly interceptor: MessageInterceptor | undefined
  private readonly queue: QueueRecord

  constructor(state: ShardState, firehose: Firehose, taps: MessageTaps, queue: QueueRecord) {
    this.state = state
    this.firehose = firehose
    this.traces = taps.traces
    this.interceptor = taps.interceptor
    this.queue = queue
  }

  delivered(to: ConsumerChannel, words: Int32Array, i: number): void {
    const { name, vhost } = this.queue
    const channel = to as ShardChannel
    if (vhost.traced) this.firehose.onDelivered(this.queue, channel, words, i)
    const isAgain = ((words[i + 3] as number) & EntryFlag.redelivered) !== 0
    const event = isAgain ? 'redelivered' : 'delivered'
    if (this.traces.watches(vhost))
      this.traces.note(
        vhost,
        { event, queues: [name], ...clientOf(channel) },
        words,
        i + deliverEntryAt,
      )
    this.interceptor?.delivered(this.queue, channel, words, i)
  }

  settled(row: number, outcome: number): void {
    // Of what is rejected, `died` tells.
    if (outcome !== Outcome.discard) {
      this.note(row, outcome === Outcome.complete ? 'acknowledged' : 'returned')
    }
  }

  died(row: number, reason: DeathReason): void {
    this.note(row, reason)
  }

  private note(row: number, event: TraceEvent): void {
    const { name, vhost } = this.queue
    if (!this.traces.watches(vhost)) return
    this.state.messages.writeEntry(row, entry, 0)
    this.traces.note(vhost, { event, queues: [name] }, entry, 0)
  }
}

function clientOf({ connection }: ShardChannel): Pick<TraceStep, 'connection' | 'user'> {
  return { connection: connection.name, user: connection.user }
}

/** The entry words of the message that `note` is about. */
const entry = new Int32Array(entryWords + extentsMax * extentWords)
