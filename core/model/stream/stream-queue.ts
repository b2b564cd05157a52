// A stream: an append-only log that clients use like a queue. Reading does not remove messages, and
// each consumer has its own place. Published messages go straight to the log and are not kept in
// memory. What consumers read comes back from the log, a little ahead of what they may be sent.

import { EntryFlag } from '../../../shared/bus/wire.ts'
import { fitsShortstr } from '../../../shared/bytes/utf8.ts'
import { keepNewest } from '../../../shared/keep-newest.ts'
import type { QueueSettings } from '../../../shared/queue-settings.ts'
import type { StreamEnd } from '../../../shared/stream/chunk.ts'
import { emptyEnd } from '../../../shared/stream/chunk.ts'
import { intervalMs } from '../../../shared/stream/interval.ts'
import type { PublishingId } from '../../../shared/stream/publishing-id.ts'
import { TextMap } from '../../../shared/text-map.ts'
import type { Log } from '../log/log.ts'
import type { StreamLog, StreamOwner, StreamSettings } from '../log/stream-log.ts'
import { copyWriter } from '../log/stream-log.ts'
import type { Consumer, ConsumerChannel } from '../queue/consumer.ts'
import { ConsumerRing } from '../queue/consumer.ts'
import type { DeliveryHolder } from '../queue/delivery-holder.ts'
import type { GetOutcome, LateTarget, Queue } from '../queue/queue.ts'
import { QueueCounts } from '../queue/queue-counts.ts'
import type { AnswerListener } from '../queue/receipt.ts'
import { ActiveGroup } from './active-group.ts'
import type { OffsetWriter } from './offset-writer.ts'
import { StoredOffsets } from './stored-offsets.ts'
import type { ReaderContext, ReadOptions } from './stream-reader.ts'
import { StreamReader, startNameOf } from './stream-reader.ts'

/** A message that waits for the old broker of a migration. */
export interface HeldMessage {
  onAnswer: ((isRefused: boolean) => void) | undefined
}

/** What the streams of a shard get from it. */
export interface StreamContext extends ReaderContext {
  readonly log: Log
  /** The setting `stream.max_tracked_names`. */
  readonly trackedNamesMax: number
  readonly offsetWriter: OffsetWriter
  /** Keeps a message that must not be appended now, since the stream is a copy. */
  readonly hold: (
    stream: StreamQueue,
    words: Int32Array,
    e: number,
    flags: number,
  ) => HeldMessage | undefined
  readonly onOffsetRefused: (stream: StreamQueue, name: string) => void
  /** Makes the shard call `pump` of the stream before its turn ends. */
  readonly wake: (queue: Queue) => void
  /** The counts of the stream have changed, or how many messages or consumers it has. */
  readonly counted: (queue: Queue) => void
  /**
   * More of the stream is committed. Gateways that read its files are told before the turn ends.
   */
  readonly advanced: (stream: StreamQueue) => void
}

/** The defaults of RabbitMQ: segments of 500 MB, Bloom filters of 16 bytes. */
export const defaultSegmentBytes = 500_000_000
const defaultFilterBytes = 16
const warningPauseMs = 60_000

export class StreamQueue implements Queue, LateTarget, StreamOwner {
  readonly id: number
  readonly name: string
  readonly durable: boolean
  readonly logsAll: boolean
  readonly singleActive: boolean
  readonly consumers: ConsumerRing
  readonly counts: QueueCounts
  unackedCount: number
  readonly unackedBytes: number
  woken: boolean
  deleted: boolean
  logPosition: number
  /** Position in the shard's log of the last batch that came by the stream protocol. */
  lastPosition: number
  /** A stream refuses messages only while it is sealed. */
  refused: boolean
  answersLater = false
  settings: QueueSettings
  /** How far the stream is committed, and the offset of its oldest message. */
  end: StreamEnd
  first: number
  /** The size of its segments. */
  storedBytes: number = 0
  /**
   * The last publishing id of each publisher reference, for deduplication, and the stored offset of
   * each consumer name.
   */
  readonly sequences: Map<string, PublishingId>
  readonly offsets: StoredOffsets
  readonly log: StreamLog
  /**
   * Gateways that read the stream's files themselves, for clients of the stream protocol, with the
   * number of their subscriptions.
   */
  readonly followers: Map<object, number>
  /** How many of those subscriptions have each name. */
  readonly subscribedNames: Map<string, number> = new Map()
  private readonly context: StreamContext
  /** A consumer that has left keeps its reader, since it may still acknowledge deliveries. */
  private readonly readers: WeakMap<DeliveryHolder, StreamReader>
  private readonly options: Map<Consumer, ReadOptions>
  private readonly groups: TextMap<ActiveGroup>
  private dirty: StreamReader[]
  private lastReference = ''
  private warnsFrom = 0
  private held: HeldMessage | undefined = undefined
  /** The offset behind the last copied chunk, which may not be committed yet. */
  private copiedTo = 0

  constructor(id: number, name: string, settings: QueueSettings, context: StreamContext) {
    this.id = id
    this.name = name
    this.durable = true
    this.logsAll = true
    this.singleActive = false
    this.consumers = new ConsumerRing()
    this.counts = new QueueCounts()
    this.unackedCount = 0
    this.unackedBytes = 0
    this.woken = false
    this.deleted = false
    this.logPosition = 0
    this.lastPosition = 0
    this.refused = false
    this.settings = settings
    this.end = emptyEnd(settings.initialOffset)
    this.first = settings.initialOffset
    this.sequences = new Map()
    this.offsets = new StoredOffsets(context.trackedNamesMax)
    this.followers = new Map()
    this.context = context
    this.readers = new WeakMap()
    this.options = new Map()
    this.groups = new TextMap()
    this.dirty = []
    this.log = context.log.openStream(id, name, streamSettings(settings), this)
  }

  configure(settings: QueueSettings): void {
    this.settings = settings
    this.log.configure(streamSettings(settings))
  }

  /** Streams are not deleted when nobody uses them. */
  used(): void {}

  restored(
    sequences: ReadonlyMap<string, PublishingId>,
    offsets: ReadonlyMap<string, number>,
  ): void {
    for (const [reference, id] of sequences) this.sequences.set(reference, id)
    for (const [name, offset] of offsets) this.offsets.byName.set(name, offset)
  }

  advanced(end: StreamEnd, first: number, bytes: number): void {
    this.end = end
    this.storedBytes = bytes
    this.first = first
    this.context.counted(this)
    this.context.advanced(this)
  }

  /** How many messages the stream has. */
  readyCount(): number {
    return this.end.next - this.first
  }

  /** RabbitMQ tells no size of streams either. */
  delayedCount(): number {
    return 0
  }

  readyBytes(): number {
    return 0
  }

  /** Reading takes nothing away, so a stream has no message that waits. */
  oldestArrival(): number {
    return 0
  }

  headTimestamp(): number {
    return 0
  }

  /** See MessageQueue.setSealed. */
  setSealed(isSealed: boolean): void {
    this.refused = isSealed
  }

  // HOT: once per publish and stream
  accept(words: Int32Array, e: number, flags: number, row: number): number {
    this.answersLater = false
    if (this.refused && (flags & (EntryFlag.confirm | EntryFlag.moved)) !== 0) return row
    this.held = this.context.hold(this, words, e, flags)
    this.answersLater = this.held !== undefined
    if (this.answersLater) this.logPosition = 0
    else this.append(words, e, flags)
    return row
  }

  // HOT: once per publish and stream
  append(words: Int32Array, e: number, flags: number): void {
    this.logPosition = this.deleted ? 0 : this.log.append(words, e, flags)
    this.counts.published++
  }

  tell(listener: AnswerListener, sequence: number): void {
    if (this.held !== undefined)
      this.held.onAnswer = (isRefused) => listener.answered(sequence, isRefused)
  }

  /**
   * Takes a chunk that a migration copies, unless the stream has it already. False if it has only a part of it.
   * Without `offset`, its messages are new ones.
   */
  acceptCopy(
    offset: number | undefined,
    words: Int32Array,
    e: number,
    entries: number,
    messages: number,
  ): boolean {
    if (offset !== undefined) {
      const next = Math.max(this.copiedTo, this.end.next)
      if (offset < next) return offset + messages <= next
      this.copiedTo = offset + messages
    }
    this.counts.published += messages
    this.lastPosition = this.log.appendBatch(words, e, 0, entries, messages, copyWriter, 0)
    return true
  }

  storeSequence(reference: string, sequence: PublishingId): void {
    keepNewest(this.sequences.set(reference, sequence), this.context.trackedNamesMax)
    this.log.storeSequence(reference, sequence)
  }

  // HOT: once per batch of a stream client
  /** Takes a batch that came by the stream protocol; see StreamLog.appendBatch. */
  acceptBatch(
    words: Int32Array,
    e: number,
    skipped: number,
    entries: number,
    messages: number,
  ): number {
    this.counts.published += messages
    this.lastPosition = this.log.appendBatch(words, e, skipped, entries, messages, 0, 0)
    return this.lastPosition
  }

  /** `acceptBatch` for a named publisher, whose last publishing id is `sequence` now. */
  acceptBatchOf(
    reference: string,
    sequence: PublishingId,
    words: Int32Array,
    e: number,
    skipped: number,
    entries: number,
    messages: number,
  ): number {
    const writer = this.log.writer(reference)
    const { sequences } = this
    // The map is in the order of the last publishes.
    if (reference !== this.lastReference) sequences.delete(reference)
    this.lastReference = reference
    keepNewest(sequences.set(reference, sequence), this.context.trackedNamesMax)
    this.counts.published += messages
    this.lastPosition = this.log.appendBatch(words, e, skipped, entries, messages, writer, sequence)
    return this.lastPosition
  }

  pump(): void {
    this.context.counted(this)
    const { dirty } = this
    this.dirty = []
    for (let i = 0; i < dirty.length; i++) (dirty[i] as StreamReader).pump()
  }

  /** Not possible for streams: the request is refused before it comes here. */
  get(
    _channel: ConsumerChannel,
    _getter: DeliveryHolder,
    _request: number,
    _noAck: boolean,
  ): GetOutcome {
    return 'empty'
  }

  // HOT: once per settled delivery
  settled(holder: DeliveryHolder, _row: number, position: number, outcome: number): void {
    holder.unacked--
    this.unackedCount--
    this.counts.acknowledged++
    if (!this.counts.isChanged) this.context.counted(this)
    this.readers.get(holder)?.settled(position, outcome)
  }

  // HOT: once per settled delivery
  afterSettle(consumer: Consumer): void {
    if (!consumer.ended) this.readers.get(consumer)?.afterSettle()
  }

  unblock(consumer: Consumer, reason: number): void {
    const isFree = this.consumers.unblock(consumer, reason)
    const reader = this.readers.get(consumer)
    // One that stays blocked has to pass its permit on.
    if (reader !== undefined && (isFree || reader.permit !== undefined)) this.touch(reader)
  }

  grantCredit(consumer: Consumer, deliveryCount: number, credit: number, flags: number): void {
    this.readers.get(consumer)?.grantCredit(deliveryCount, credit, flags)
  }

  /** Sets where and how `consumer` reads. To be called before `addConsumer`. */
  prepare(consumer: Consumer, options: ReadOptions): void {
    this.options.set(consumer, options)
  }

  addConsumer(consumer: Consumer): void {
    const options = this.options.get(consumer) ?? readNext
    this.options.delete(consumer)
    this.consumers.add(consumer)
    this.context.counted(this)
    const reader = new StreamReader(this, consumer, options, this.context)
    this.readers.set(consumer, reader)
    const { name, singleActive } = options
    if (name !== undefined && singleActive) reader.join(this.group(name, -1))
    else reader.activate()
  }

  removeConsumer(consumer: Consumer): void {
    consumer.ended = true
    this.consumers.remove(consumer)
    this.context.counted(this)
    this.readers.get(consumer)?.end()
  }

  /** The group of consumers with this name, made if it is missing; see ActiveGroup. */
  group(name: string, partition: number): ActiveGroup {
    let group = this.groups.get(name)
    if (group === undefined) {
      group = new ActiveGroup(partition, () => this.groups.delete(name))
      this.groups.set(name, group)
    }
    return group
  }

  /** `storeOffset` within the limit of names. Consumers of other protocols are checked when they begin. */
  storeClientOffset(name: string, offset: number): void {
    if (this.offsets.makeRoom(name, this.first)) return this.storeOffset(name, offset)
    const { now } = this.context.clock
    if (now < this.warnsFrom) return
    this.warnsFrom = now + warningPauseMs
    this.context.onOffsetRefused(this, name)
  }

  storeOffset(name: string, offset: number): void {
    // The name under which a consumer's start is noted is longer than the consumer's own.
    if (!fitsShortstr(name)) return
    this.offsets.byName.set(name, offset)
    this.context.offsetWriter.write(this, name)
  }

  /**
   * Makes the consumer of that name go on at the offset `next`, and logs that at once. What is stored is the offset
   * before it. 0 has none, so the name loses its offset, and is noted to have begun there.
   */
  resetOffset(name: string, next: number): void {
    const { log, offsets } = this
    if (next === 0 && offsets.byName.delete(name)) log.removeOffset(name)
    const [key, offset] = next === 0 ? [startNameOf(name), 0] : [name, next - 1]
    offsets.byName.set(key, offset)
    log.storeOffset(key, offset)
  }

  readerOf(consumer: DeliveryHolder): StreamReader | undefined {
    return this.readers.get(consumer)
  }

  /** The offset that was stored for a consumer name; undefined: none was. */
  storedOffset(name: string): number | undefined {
    return this.offsets.byName.get(name)
  }

  /** Makes the next `pump` include `reader`. */
  touch(reader: StreamReader): void {
    if (reader.touched) return
    reader.touched = true
    this.dirty.push(reader)
    this.context.wake(this)
  }

  /** Not possible for streams: the request is refused before it comes here. */
  purge(): number {
    return 0
  }

  destroy(): void {
    this.deleted = true
    this.log.delete()
  }
}

const readNext: ReadOptions = {
  from: { kind: 'next' },
  filter: undefined,
  matchUnfiltered: false,
  name: undefined,
  singleActive: false,
}

function streamSettings(settings: QueueSettings): StreamSettings {
  const { bytesMax, maxAge, segmentBytesMax, filterBytes, initialOffset } = settings
  return {
    bytesMax,
    ageMaxMs: maxAge === undefined ? undefined : intervalMs(maxAge),
    segmentBytesMax: segmentBytesMax ?? defaultSegmentBytes,
    filterBytes: filterBytes ?? defaultFilterBytes,
    initialOffset,
  }
}
