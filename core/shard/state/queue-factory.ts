// Makes the queues of a shard, and gives them what they all share: memory, log, clock and timers.

import { Record } from '../../../shared/bus/wire.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import type { DeduplicationSettings, QueueSettings } from '../../../shared/queue-settings.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import { isStored } from '../../../shared/topology/records.ts'
import { QueueIds } from '../../model/dedup/queue-ids.ts'
import type { Log } from '../../model/log/log.ts'
import type { UnloadedQueues } from '../../model/log/storage.ts'
import { copyWithHeaders } from '../../model/message/header-copy.ts'
import type { MessageTable } from '../../model/message/message-table.ts'
import type { Consumer, ConsumerChannel, DeliveryTap } from '../../model/queue/consumer.ts'
import type { DeathSink } from '../../model/queue/death.ts'
import { DeliveryMemory } from '../../model/queue/delivery-memory.ts'
import type { Latencies } from '../../model/queue/latencies.ts'
import { MessageQueue } from '../../model/queue/message-queue.ts'
import type { Queue } from '../../model/queue/queue.ts'
import type { IdentifiedQueue, QueueContext } from '../../model/queue/queue-context.ts'
import { OffsetWriter } from '../../model/stream/offset-writer.ts'
import type { StreamContext } from '../../model/stream/stream-queue.ts'
import { StreamQueue } from '../../model/stream/stream-queue.ts'
import type { ShardClock } from '../../model/time/clock.ts'
import type { TimerOwner, TimerWheel } from '../../model/time/timer-wheel.ts'
import type { ShardChannel } from './connections.ts'
import type { ShardState } from './shard-state.ts'

/** Loading a queue takes about as long as the expiry of so many messages. */
const loadCost = 20
/** A slow consumer is paused again after each delivery, so the log names only one in so many milliseconds. */
const pauseReportMs = 60_000

export class QueueFactory implements QueueContext, StreamContext, TimerOwner, UnloadedQueues {
  readonly messages: MessageTable
  readonly log: Log
  readonly queueMemoryBudget: number
  readonly trackedNamesMax: number
  readonly offsetWriter: OffsetWriter
  readonly hold: StreamContext['hold']
  readonly clock: ShardClock
  readonly timers: TimerWheel
  readonly latencies: Latencies
  readonly deaths: DeathSink
  readonly deliveryMemory: DeliveryMemory
  readonly wake: (queue: Queue) => void
  readonly counted: (queue: Queue) => void
  private readonly state: ShardState
  private nextPauseReportAt = 0
  /** The queues that are not loaded (see QueueTable): their rows of counters by their ids. */
  private readonly unloaded: Map<number, number>
  private readonly tapFor: ((record: QueueRecord) => DeliveryTap | undefined) | undefined

  /**
   * `deaths` gets the messages that a queue drops or rejects, to dead-letter them. `tapFor` says who
   * hears of the deliveries of a queue.
   */
  constructor(
    state: ShardState,
    deaths: DeathSink,
    tapFor?: (record: QueueRecord) => DeliveryTap | undefined,
  ) {
    this.messages = state.messages
    this.log = state.log
    this.queueMemoryBudget = state.queueMemoryBudget
    this.trackedNamesMax = state.trackedNamesMax
    this.offsetWriter = new OffsetWriter(state)
    this.hold = (stream, words, e, flags) => state.streamCopies.holdMessage(stream, words, e, flags)
    this.clock = state.clock
    this.timers = state.timers
    this.latencies = state.latencies
    this.deaths = deaths
    this.deliveryMemory = new DeliveryMemory(state.arena, (consumer) => this.reportPause(consumer))
    this.wake = state.wake
    this.counted = state.counters.onChanged
    this.state = state
    this.tapFor = tapFor
    this.unloaded = new Map()
    state.queues.load = (id) => this.load(id)
  }

  /** A queue was declared that this shard owns. */
  declare(record: QueueRecord): void {
    this.unloaded.set(record.id, this.state.counters.openRow(record.id))
    if (mustBeLoaded(record.settings)) this.create(record)
  }

  /** See UnloadedQueues. */
  durableIds(): number[] {
    const { queuesById } = this.state.topology
    return [...this.unloaded.keys()].filter((id) => isStored(queuesById.get(id)))
  }

  load(id: number): Queue | undefined {
    const record = this.unloaded.has(id) ? this.state.topology.queuesById.get(id) : undefined
    return record === undefined ? undefined : this.create(record)
  }

  /** A queue was deleted. Returns it if it was loaded. */
  remove(id: number): Queue | undefined {
    const { counters, queues } = this.state
    const row = this.unloaded.get(id)
    if (row !== undefined) counters.closeRow(row)
    this.unloaded.delete(id)
    const queue = queues.loaded.get(id)
    queues.loaded.delete(id)
    return queue
  }

  /** Loads a declared queue. */
  create(record: QueueRecord): Queue {
    const { id, name, settings } = record
    const queue =
      record.type === 'stream'
        ? new StreamQueue(id, name, settings, this)
        : new MessageQueue(id, isStored(record), settings, this)
    queue.consumers.paused = record.paused
    queue.consumers.tap = this.tapFor?.(record)
    this.state.queues.loaded.set(id, queue)
    this.state.queues.seals.applyTo(queue)
    this.state.counters.open(queue, this.unloaded.get(id))
    this.unloaded.delete(id)
    return queue
  }

  /** A policy or an alteration has changed the settings of a queue. */
  configure({ id, settings }: QueueRecord): void {
    const { counters, queues } = this.state
    const queue = settings.deduplication === undefined ? queues.loaded.get(id) : queues.get(id)
    if (queue !== undefined) {
      queue.configure(settings)
      counters.onConfigured(queue)
    } else if (this.unloaded.has(id) && mustBeLoaded(settings)) {
      // A policy can give thousands of queues an expiry, so these are loaded a few in each turn.
      this.timers.add(this.clock.now, this, id)
    }
  }

  /** See TimerOwner. */
  onTimer(id: number): number {
    return this.load(id) === undefined ? 1 : loadCost
  }

  /** Makes the queue of a gateway's own subscription. No client has declared it, and it is never durable. */
  createInternal(id: number, settings: QueueSettings): MessageQueue {
    const queue = new MessageQueue(id, false, settings, this)
    this.state.queues.loaded.set(id, queue)
    return queue
  }

  private reportPause({ queue, tag, unacked }: Consumer): void {
    if (this.clock.now < this.nextPauseReportAt) return
    this.nextPauseReportAt = this.clock.now + pauseReportMs
    const record = this.state.topology.queuesById.get((queue as Queue).id)
    const text =
      'memory is short, so a consumer gets more only as it acknowledges: lower its prefetch'
    const fields = { vhost: record?.vhost.name, queue: record?.name, consumer: tag, unacked }
    this.state.report('warn', text, fields)
  }

  /** See StreamContext. */
  readonly onOffsetRefused = ({ id, name }: StreamQueue, consumer: string): void => {
    const vhost = this.state.topology.queuesById.get(id)?.vhost.name
    const text = `stream '${name}' stores no offsets for new consumer names: it has reached stream.max_tracked_names`
    this.state.report('warn', text, { vhost, consumer, limit: this.trackedNamesMax })
  }

  /** See QueueContext. */
  readonly measuring: QueueContext['measuring'] = new Set()

  /** See QueueContext. */
  readonly areConsumersAway = (): boolean => this.state.areConsumersAway

  /** See QueueContext. */
  readonly unused = (queue: Queue): void => {
    this.state.unusedQueues.push(queue)
  }

  /** See QueueContext. */
  readonly lost = (id: number, messages: number): void => {
    const record = this.state.topology.queuesById.get(id)
    const fields = { code: 'data_damaged', vhost: record?.vhost.name, messages } as const
    this.state.report(
      'error',
      `queue '${record?.name}': delayed messages could not be read back`,
      fields,
    )
  }

  /** See QueueContext. */
  readonly want = (asking: ConsumerChannel): void => {
    const channel = asking as ShardChannel
    if (channel.wanting) return
    channel.wanting = true
    channel.outlet.lane.short(Record.want, channel.id, 0)
  }

  /** See QueueContext. */
  readonly copyWithHeaders = (row: number, headers: FieldTable): number =>
    copyWithHeaders(this.state, row, headers)

  /** See QueueContext. */
  readonly newIds = (queue: IdentifiedQueue, settings: DeduplicationSettings): QueueIds =>
    new QueueIds(queue.id, queue.durable, settings, this.state, (position) =>
      queue.isLogged(position),
    )

  /** See StreamContext. */
  readonly advanced = (stream: StreamQueue): void => {
    if (stream.followers.size > 0) this.state.advancedStreams.add(stream)
  }
}

/** Whether a queue has files, a timer or ids on disk even while nobody uses it. */
function mustBeLoaded({ type, expiresMs, deduplication }: QueueSettings): boolean {
  return type === 'stream' || expiresMs !== undefined || deduplication !== undefined
}
