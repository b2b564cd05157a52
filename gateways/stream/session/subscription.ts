// One subscription. Chunks go from the stream's files to the socket as they are: one for each
// credit, as fast as the socket takes them.

import type { DeliveryEvents, SlotKind } from '../../../shared/bus/gateway-port.ts'
import { viewOf } from '../../../shared/bytes/view.ts'
import { ChunkType, chunkHeaderBytes, writeU64 } from '../../../shared/stream/chunk.ts'
import type { OffsetSpec, Place } from '../../../shared/stream/log-cursor.ts'
import { fixedStart, isSystemError } from '../../../shared/stream/log-cursor.ts'
import type { BusConnection, ConnectionPart } from '../../bus/bus-connection.ts'
import type { ClientFilter, Describable, SubscriptionFacts } from '../../host/client-facts.ts'
import type { Outbox } from '../../host/protocol.ts'
import { Key } from '../codec/commands.ts'
import type { ReaderProperties } from '../codec/reader-properties.ts'
import { deliverHeadBytes, deliverHeadBytes2 } from '../codec/sizes.ts'
import type { Counts } from './counts.ts'
import type { Cursor, FollowedStream, FollowedStreams, Follower } from './follower.ts'
import type { ReaderScheduler } from './reader-scheduler.ts'
import { stepCost } from './reader-scheduler.ts'

/**
 * Up to this size, chunks are copied to the outbox. Larger ones are read into a cache, from
 * which the socket takes them without a copy.
 */
const copyBytesMax: number = 32 * 1024
/** This holds the header of a chunk and its filter. */
const chunkHeadBytes = 512
const unfilteredChunksPerStep = 4096

/** What a subscription needs of its connection. */
export interface SubscriptionOwner {
  readonly out: Outbox
  /** The version of the deliver command that the client understands: 1 or 2. */
  readonly deliverVersion: number
  readonly scheduler: ReaderScheduler
  readonly counts: Counts
  onGone(subscription: Subscription): void
  onActive(subscription: Subscription, active: boolean): void
  onDamage(subscription: Subscription, reason: string): void
  /** A file cannot be read now, so `sendChunks` must be called again later. */
  onRefused(subscription: Subscription, error: Error): void
}

/** What a client asks for. */
export interface SubscribeOptions extends ReaderProperties {
  readonly id: number
  readonly stream: string
  readonly from: OffsetSpec
  readonly credit: number
}

export class Subscription implements DeliveryEvents, Follower, ConnectionPart, Describable {
  readonly options: SubscribeOptions
  /** Its consumer slot on the bus. */
  readonly slot: number
  credit: number
  /** Whether it may read. With single active consumer, only one subscription of a name may. */
  active: boolean
  /** The correlation id of the last consumer update that its client was sent. */
  lastUpdate = 0
  private readonly bus: BusConnection
  private readonly owner: SubscriptionOwner
  private streams: FollowedStreams | undefined
  private stream: FollowedStream | undefined
  private cursor: Cursor | undefined
  /** Where the cursor has to go before it reads; undefined once it is there. */
  private from: OffsetSpec | Place | undefined
  /** Where the last damage was found, so that the log tells it only once. */
  private damageAt: number
  /** How many messages it was sent, and where the last chunk of them began. */
  private consumed: number
  private chunkAt: number
  /** The offset behind the last chunk that it was sent, or that its filter has passed over. */
  private readTo: number
  /** What it costs to look at a chunk. One that is passed over takes no credit, and a stream may have millions. */
  private readonly lookCost: number

  constructor(options: SubscribeOptions, bus: BusConnection, owner: SubscriptionOwner) {
    this.options = options
    this.slot = bus.port.consumers.add(this)
    this.credit = options.credit
    this.active = false
    this.bus = bus
    this.owner = owner
    this.lookCost = Math.ceil(
      stepCost / (options.matcher?.chunksPerTurn ?? unfilteredChunksPerStep),
    )
    this.streams = undefined
    this.stream = undefined
    this.cursor = undefined
    this.from = undefined
    this.damageAt = -1
    this.consumed = 0
    this.chunkAt = 0
    this.readTo = 0
    bus.add(this)
  }

  /** The shard has accepted the subscription. */
  follow(streams: FollowedStreams, stream: FollowedStream): void {
    this.streams = streams
    this.stream = stream
  }

  get isFollowing(): boolean {
    return this.stream !== undefined
  }

  /** Begins to read at `from`. */
  start(from: OffsetSpec): void {
    if (this.stream === undefined) return
    this.active = true
    this.readTo = 0
    this.readFrom(fixedStart(from, this.stream.end))
  }

  onMoved(): void {
    if (this.cursor !== undefined) this.readFrom(this.from ?? this.cursor.place())
  }

  private readFrom(from: OffsetSpec | Place): void {
    const { streams, stream } = this
    if (streams === undefined || stream === undefined) return
    this.cursor?.close()
    this.cursor = streams.openCursor(stream, () => this.sendChunks())
    this.from = from
    this.sendChunks()
  }

  /** Another subscription of the same name reads from now on, or none does. */
  stop(): void {
    this.active = false
    this.owner.scheduler.forget(this)
    this.cursor?.close()
    this.cursor = undefined
  }

  /** For ConnectionPart: a subscription publishes nothing, so there is nothing to wait for. */
  fence(next: () => void): void {
    next()
  }

  /** For ConnectionPart: nothing more is read. */
  shut(): void {
    this.stop()
    if (this.stream !== undefined) this.streams?.unfollow(this.stream, this)
    this.stream = undefined
  }

  /** For ConnectionPart: the shard has forgotten the subscription. */
  release(): void {
    this.bus.port.consumers.remove(this.slot)
    this.bus.remove(this)
  }

  /** For Describable. */
  describe(filter: ClientFilter): SubscriptionFacts | undefined {
    const { active, bus, consumed, credit, cursor, options, stream } = this
    const owner = bus.ownerFor(filter)
    if (owner === undefined || stream === undefined) return undefined
    const next = Math.max(cursor?.startOffset ?? 0, this.readTo)
    return {
      kind: 'subscription',
      ...owner,
      id: options.id,
      stream: options.stream,
      credit,
      consumed,
      offset: consumed === 0 ? next : this.chunkAt,
      next: cursor === undefined ? undefined : next,
      lag: cursor === undefined ? 0 : Math.max(0, stream.end.next - next),
      active,
      singleActive: options.singleActive,
      properties: propertiesOf(options),
    }
  }

  onDeliver(): void {}

  onCancelled(): void {
    this.owner.onGone(this)
  }

  onActive(active: boolean): void {
    this.owner.onActive(this, active)
  }

  /**
   * Sends chunks as long as there are some, the client has given credit, and the scheduler admits them.
   */
  sendChunks(): void {
    const { cursor, stream, owner, streams } = this
    if (cursor === undefined || stream === undefined || streams === undefined) return
    const { scheduler } = owner
    if (scheduler.isWaiting(this)) return
    // A time is looked up at once, since one in the future stands for the present end of the stream.
    if (this.from?.kind === 'offset' && !scheduler.takeSearch()) return scheduler.wait(this)
    let hasToWait = false
    try {
      if (this.from !== undefined) cursor.attach(this.from, stream.end)
      this.from = undefined
      while (this.credit > 0) {
        // After a large chunk, the next is likely to be large too, and the data of those is not taken from the window.
        const bytesMin = cursor.header.dataSize > copyBytesMax ? chunkHeadBytes : undefined
        const found = cursor.look(stream.end, streams.window, bytesMin)
        if (found === 'end') break
        hasToWait = !scheduler.admits(
          this.lookCost + (found === 'chunk' ? cursor.header.dataSize : 0),
        )
        if (hasToWait) break
        scheduler.charge(this.lookCost)
        if (found === 'chunk' && this.takeChunk(cursor, stream, streams)) continue
        this.tellDamage(cursor.position)
        if (!cursor.skipDamage(stream.end)) break
      }
    } catch (error) {
      if (isSystemError(error)) owner.onRefused(this, error)
      else this.bus.onFault(error)
    }
    if (hasToWait) scheduler.wait(this)
  }

  /** Sends the chunk at the cursor or passes over it. Returns false if it is damaged. */
  private takeChunk(cursor: Cursor, stream: FollowedStream, streams: FollowedStreams): boolean {
    if (this.isWanted(cursor, cursor.limit(stream.end))) {
      if (!this.send(cursor, stream, streams)) return false
      this.credit--
      this.consumed += cursor.header.records
      this.owner.counts.onDelivered(cursor.header.records)
      this.chunkAt = cursor.header.firstOffset
    }
    this.readTo = cursor.header.firstOffset + cursor.header.records
    cursor.pass()
    return true
  }

  /** For ConnectionPart. */
  owns(kind: SlotKind, slot: number): boolean {
    return kind === 'consumer' && slot === this.slot
  }

  private tellDamage(position: number): void {
    if (this.damageAt === position) return
    this.damageAt = position
    this.owner.onDamage(this, `no chunk at ${position}`)
  }

  private isWanted({ header, fd, position, startOffset }: Cursor, limit: number): boolean {
    if (header.type !== ChunkType.user) return false
    if (header.firstOffset + header.records <= startOffset) return false
    const { streams } = this
    const { matcher } = this.options
    if (matcher === undefined || streams === undefined) return true
    const { window } = streams
    const size = header.bloomSize
    const at = window.find(fd, position + chunkHeaderBytes, size, limit)
    return matcher.matches(window.bytes, at, at < 0 ? 0 : size)
  }

  // HOT: once per chunk
  /**
   * Sends the chunk at the cursor. False if the file does not have all of it; nothing is sent then.
   */
  private send(
    cursor: Cursor,
    stream: FollowedStream,
    { window, largeChunks }: FollowedStreams,
  ): boolean {
    const { out, deliverVersion } = this.owner
    const { header, fd, position } = cursor
    const { dataSize, bloomSize } = header
    const dataFrom = chunkHeaderBytes + bloomSize
    const isSmall = dataSize <= copyBytesMax
    const wanted = isSmall ? dataFrom + dataSize : chunkHeaderBytes
    const at = window.find(fd, position, wanted, cursor.limit(stream.end))
    const large = isSmall ? undefined : largeChunks.read(fd, position + dataFrom, dataSize)
    if (at < 0 || (!isSmall && large === undefined)) return false
    const head = deliverVersion === 2 ? deliverHeadBytes2 : deliverHeadBytes
    out.reserve(head + chunkHeaderBytes)
    const view = viewOf(out.bytes)
    view.setUint32(out.at, head - 4 + chunkHeaderBytes + dataSize)
    view.setUint16(out.at + 4, Key.deliver)
    view.setUint16(out.at + 6, deliverVersion)
    view.setUint8(out.at + 8, this.options.id)
    if (deliverVersion === 2) writeU64(view, out.at + 9, Math.max(0, stream.end.lastChunk))
    window.bytes.copy(out.bytes, out.at + head, at, at + chunkHeaderBytes)
    out.at += head + chunkHeaderBytes
    if (large === undefined) {
      out.reserve(dataSize)
      window.bytes.copy(out.bytes, out.at, at + dataFrom, at + dataFrom + dataSize)
      out.at += dataSize
    } else large.sendTo(out)
    out.touch()
    this.owner.scheduler.onWritten(head + chunkHeaderBytes + dataSize)
    return true
  }
}

/** The properties that the client has subscribed with, as far as they mean something. */
function propertiesOf(options: SubscribeOptions): Record<string, string> {
  const { listedFilters, matchUnfiltered, name, singleActive, superStream } = options
  return {
    ...(name === '' ? {} : { name }),
    ...(singleActive ? { 'single-active-consumer': 'true' } : {}),
    ...(superStream === '' ? {} : { 'super-stream': superStream }),
    ...Object.fromEntries(listedFilters.map((value, i) => [`filter.${i}`, value])),
    ...(matchUnfiltered ? { 'match-unfiltered': 'true' } : {}),
  }
}
