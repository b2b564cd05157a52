// One publisher. The entries of its frames go to slabs as they are, and their publishing ids wait
// here for the confirm. One record on the bus carries many entries, which are confirmed together.

import type { Buffer } from 'node:buffer'
import type { Arena } from '../../../shared/bus/arena.ts'
import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import { contiguousMax } from '../../../shared/bus/slab-writer.ts'
import { extentWords } from '../../../shared/bus/wire.ts'
import { copyBytes } from '../../../shared/bytes/copy.ts'
import { viewOf } from '../../../shared/bytes/view.ts'
import { batchHeaderBytes } from '../../../shared/stream/chunk.ts'
import { isIdAbove } from '../../../shared/stream/publishing-id.ts'
import type { ChannelEvents } from '../../bus/bus-channel.ts'
import { BusChannel } from '../../bus/bus-channel.ts'
import type { BusConnection, Unsent } from '../../bus/bus-connection.ts'
import { giveUpPlace } from '../../bus/message-place.ts'
import type { ClientFilter, Describable, PublisherFacts } from '../../host/client-facts.ts'
import { messageAt, messageSize } from '../codec/publish-entries.ts'
import { IdQueue } from './id-queue.ts'

/** How many entries one record may have. A chunk should not have more. */
const entriesMax = 2048

/** Is told what becomes of the entries. */
export interface PublisherOwner {
  /** The `count` ids that begin at `ids[at]` are confirmed, or refused. */
  onConfirmed(publisher: Publisher, ids: Buffer, at: number, count: number, refused: boolean): void
  onEnded(publisher: Publisher): void
}

/** A record that found no room in the ring. Its bytes lie in slabs already. */
interface UnsentRecord {
  readonly entries: number
  readonly messages: number
  readonly slab: number
  readonly at: number
  readonly headSize: number
  readonly bodySize: number
  readonly extents: readonly number[]
}

export class Publisher implements ChannelEvents, Unsent, Describable {
  readonly id: number
  readonly stream: string
  readonly reference: string
  /** The channel, which talks only to the shard that has the stream. */
  readonly channel: BusChannel
  ended: boolean
  readonly ids: IdQueue
  /** How many entries were confirmed, and refused, so far. */
  private confirmed: number
  private refused: number
  private readonly owner: PublisherOwner
  private readonly batchBytesMax: number
  private readonly link: GatewayLink
  private readonly arena: Arena
  /** The number of entries of each record that the shard has not confirmed. */
  private entriesOfRecords: number[]
  private unsent: UnsentRecord | undefined
  private readonly extents: number[]

  constructor(
    id: number,
    stream: string,
    reference: string,
    bus: BusConnection,
    batchBytesMax: number,
    owner: PublisherOwner,
  ) {
    this.id = id
    this.stream = stream
    this.reference = reference
    this.channel = new BusChannel(bus, this, { shard: bus.shardOfStream(stream) })
    this.link = this.channel.ingress('', stream)
    this.arena = bus.port.arena
    this.ended = false
    this.ids = new IdQueue()
    this.confirmed = 0
    this.refused = 0
    this.owner = owner
    this.batchBytesMax = batchBytesMax
    this.entriesOfRecords = []
    this.unsent = undefined
    this.extents = []
  }

  // HOT: once per publish frame
  /**
   * Publishes the entries of a frame at `bytes[at, end)`. Each is a publishing id (u64), with
   * `filters` a filter value, and the entry itself. The result is `end`, or the place to go on from
   * when there is no room now. If an entry is malformed, it is -1 - (its place).
   */
  publish(bytes: Buffer, at: number, end: number, filters: boolean): number {
    let from = at
    while (from < end) {
      if (this.unsent !== undefined) return from
      const next = this.publishSome(bytes, from, end, filters)
      if (next === from) return from
      if (next < 0) return next
      from = next
    }
    return end
  }

  /** For Unsent: sends the record that found no room. */
  retry(): boolean {
    const { channel, link, unsent } = this
    if (unsent === undefined) return true
    const { entries, messages, slab, at, headSize, bodySize, extents } = unsent
    const sent = link.publishStream(
      channel.slot,
      entries,
      messages,
      slab,
      at,
      headSize,
      bodySize,
      extents,
    )
    if (!sent) return false
    this.entriesOfRecords.push(entries)
    this.unsent = undefined
    channel.onPublished()
    return true
  }

  /** The channel closes. A record that is not in the ring by now is given up. */
  end(): void {
    if (this.unsent !== undefined) giveUpPlace(this.link.slabs, this.unsent)
    this.unsent = undefined
    this.channel.connection.forget(this)
  }

  // HOT: once per confirmed record
  onConfirm(count: number, nack: boolean): void {
    let entries = 0
    for (let i = 0; i < count; i++) entries += this.entriesOfRecords[i] ?? 0
    this.entriesOfRecords =
      count === this.entriesOfRecords.length ? [] : this.entriesOfRecords.slice(count)
    if (nack) this.refused += entries
    else this.confirmed += entries
    const { ids } = this
    this.owner.onConfirmed(this, ids.bytes, ids.at, entries, nack)
    ids.drop(entries)
  }

  /** For Describable. */
  describe(filter: ClientFilter): PublisherFacts | undefined {
    const { channel, confirmed, id, ids, reference, refused, stream } = this
    const owner = channel.connection.ownerFor(filter)
    if (!channel.open || owner === undefined) return undefined
    const published = confirmed + refused + ids.count()
    return { kind: 'publisher', ...owner, id, stream, reference, published, confirmed, refused }
  }

  onError(): void {}

  onPublisherEnded(): void {
    this.ended = true
    this.owner.onEnded(this)
  }

  /** Publishes as many entries as fit into one record. The result is that of `publish`. */
  private publishSome(bytes: Buffer, from: number, end: number, filters: boolean): number {
    const view = viewOf(bytes)
    const hasReference = this.reference !== ''
    let at = from
    let entries = 0
    let messages = 0
    let bodySize = 0
    let filterBytes = 0
    let lastIdAt = from
    while (at < end && entries < entriesMax) {
      const entryAt = messageAt(view, at, end, filters)
      const size = entryAt < 0 ? -1 : this.checkedSize(view, entryAt, end)
      if (size < 0) {
        if (entries === 0) return -1 - at
        break
      }
      const filterSize = entryAt - at - 8
      if (entries > 0) {
        const whole = bodySize + size + filterBytes + filterSize + 8 * (entries + 1)
        if (whole > recordBytesMax) break
      }
      if (hasReference && entries > 0 && !isIdAbove(view, at, lastIdAt)) break
      lastIdAt = at
      bodySize += size
      filterBytes += filterSize
      entries++
      messages += view.getUint32(entryAt) >= 0x80000000 ? view.getUint16(entryAt + 1) : 1
      at = entryAt + size
    }
    const headSize =
      hasReference || filters ? 4 + (hasReference ? 8 * entries : 0) + filterBytes : 0
    return this.gather(bytes, from, at, entries, messages, headSize, bodySize, filters)
  }

  /** The size of the entry at `at`, -1 if it is malformed. */
  private checkedSize(view: DataView, at: number, end: number): number {
    const isBatch = view.getUint32(at) >= 0x80000000
    if (isBatch && this.batchCount(view, at, end) === 0) return -1
    const size = messageSize(view, at, end)
    return at + size > end ? -1 : size
  }

  /** The number of messages in the batch at `at`, 0 if it is malformed. */
  private batchCount(view: DataView, at: number, end: number): number {
    if (at + batchHeaderBytes > end) return 0
    const codec = (view.getUint8(at) >> 4) & 7
    const count = view.getUint16(at + 1)
    const plainSize = view.getUint32(at + 3)
    if (codec > 4 || count * 4 > plainSize || plainSize > this.batchBytesMax) return 0
    return count
  }

  /**
   * Copies entries to slabs, with the ids and filter values that the shard needs. The result is
   * that of `publish`.
   */
  private gather(
    bytes: Buffer,
    from: number,
    to: number,
    entries: number,
    messages: number,
    headSize: number,
    bodySize: number,
    filters: boolean,
  ): number {
    const { slabs } = this.link
    if (!slabs.takeSome(headSize, bodySize)) return from
    const { slab, at } = slabs
    const left = headSize + bodySize - slabs.size
    if (left > 0 && !this.takeRest(left)) {
      slabs.close(slab)
      return from
    }
    const target = this.arena.slab(slab)
    if (headSize > 0) this.copyHead(bytes, from, to, entries, filters, target, at)
    this.copyEntries(bytes, from, to, filters, target, at + headSize)
    if (left > 0) this.copyRest(bytes, to - left)
    this.unsent = { entries, messages, slab, at, headSize, bodySize, extents: this.extents.slice() }
    this.extents.length = 0
    if (!this.retry()) this.channel.connection.retryLater(this)
    return to
  }

  // HOT: the loop over the entries of a frame
  private copyEntries(
    bytes: Buffer,
    from: number,
    to: number,
    filters: boolean,
    target: Buffer,
    bodyAt: number,
  ): void {
    const view = viewOf(bytes)
    const { ids } = this
    let at = bodyAt
    for (let i = from; i < to;) {
      ids.push(view, i)
      const entryAt = filters ? i + 10 + Math.max(0, view.getInt16(i + 8)) : i + 8
      const size = messageSize(view, entryAt, to)
      // The rest of a large entry is copied to further slabs by `copyRest`.
      const room = Math.min(size, target.length - at)
      copyBytes(bytes, entryAt, target, at, room)
      at += room
      i = entryAt + size
    }
  }

  /** Writes publishing ids and filter values in front of the entries (see Record.streamPublish). */
  private copyHead(
    bytes: Buffer,
    from: number,
    to: number,
    entries: number,
    filters: boolean,
    target: Buffer,
    at: number,
  ): void {
    const view = viewOf(bytes)
    const into = viewOf(target)
    const hasReference = this.reference !== ''
    let idAt = at + 4
    let filterAt = hasReference ? idAt + 8 * entries : idAt
    into.setUint32(at, filterAt - idAt)
    for (let i = from; i < to;) {
      if (hasReference) {
        copyBytes(bytes, i, target, idAt, 8)
        idAt += 8
      }
      let entryAt = i + 8
      if (filters) {
        const size = Math.max(0, view.getInt16(entryAt))
        into.setUint16(filterAt, size)
        copyBytes(bytes, entryAt + 2, target, filterAt + 2, size)
        filterAt += 2 + size
        entryAt += 2 + size
      }
      i = entryAt + messageSize(view, entryAt, to)
    }
  }

  /** Takes room in further slabs for the rest of a large entry. */
  private takeRest(size: number): boolean {
    const { slabs } = this.link
    const { extents } = this
    let left = size
    while (left > 0) {
      if (!slabs.takeSome(0, left)) {
        for (let i = 0; i < extents.length; i += extentWords) slabs.close(extents[i] as number)
        extents.length = 0
        return false
      }
      extents.push(slabs.slab, slabs.at, slabs.size)
      left -= slabs.size
    }
    return true
  }

  /** Copies the rest of a large entry, which begins at `from`, to the further slabs. */
  private copyRest(bytes: Buffer, from: number): void {
    const { extents } = this
    let at = from
    for (let i = 0; i < extents.length; i += extentWords) {
      const size = extents[i + 2] as number
      copyBytes(bytes, at, this.arena.slab(extents[i] as number), extents[i + 1] as number, size)
      at += size
    }
  }
}

/** The size of a record with several entries. It lies in one slab, with a little to spare. */
const recordBytesMax: number = contiguousMax - 64
