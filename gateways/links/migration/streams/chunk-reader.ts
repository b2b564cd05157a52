// Copies a stream by the stream protocol, chunk by chunk.

import { crc32 } from 'node:zlib'
import { viewOf } from '../../../../shared/bytes/view.ts'
import { ChunkHeader, ChunkType, chunkHeaderBytes } from '../../../../shared/stream/chunk.ts'
import { holdsMessages } from '../../../../shared/stream/log-cursor.ts'
import { Key, OffsetType, responseBit } from '../../../stream/codec/commands.ts'
import type { FieldReader } from '../../../stream/codec/frame-reader.ts'
import { messageSize } from '../../../stream/codec/publish-entries.ts'
import type { StreamConnection } from './connection.ts'
import type { LocalStream } from './local-stream.ts'
import { otherMessages, pieceBytesMax } from './local-stream.ts'
import type { Reader } from './reader.ts'
import { pause } from './reader.ts'
import type { TrackingCopy } from './tracking.ts'

const subscription = 0
/** About so much is on its way. The answers on the same connection wait behind it. */
const windowBytes: number = 8 * 1024 * 1024
const creditMin = 2
const creditMax = 4000

export class ChunkReader implements Reader {
  private readonly there: StreamConnection
  private readonly here: LocalStream
  private readonly tracking: TrackingCopy | undefined
  private readonly header: ChunkHeader = new ChunkHeader()
  /** The first offset of the last chunk that has come. */
  private lastChunk = -1
  private credit = creditMin
  private chunkBytes = windowBytes

  private constructor(
    there: StreamConnection,
    here: LocalStream,
    tracking: TrackingCopy | undefined,
  ) {
    this.tracking = tracking
    this.there = there
    this.here = here
    here.onProgress = () => this.askForMore()
    there.listeners.set(Key.deliver, (fields) => this.onDeliver(fields))
    there.listeners.set(Key.credit | responseBit, () =>
      there.socket.fail('the subscription has ended'),
    )
  }

  /** The last chunk here is read once more, to see that both are the same stream. */
  static async open(
    there: StreamConnection,
    here: LocalStream,
    tracking?: TrackingCopy,
  ): Promise<ChunkReader> {
    const reader = new ChunkReader(there, here, tracking)
    const known = here.wasEmpty() ? 0 : (here.lastChunk?.firstOffset ?? here.next)
    const from = Math.min(known, await reader.lastChunkThere())
    // RabbitMQ's chunks of tracking have offsets too. Without them, its last chunk might never come.
    await there.ask(Key.subscribe, (frame) => {
      frame.u8(subscription).string(here.name).u16(OffsetType.offset).u64(Math.max(0, from))
      frame.u16(creditMin).pairs([['chunk_selector', 'all']])
    })
    return reader
  }

  async catchUp(): Promise<void> {
    const last = await this.lastChunkThere()
    while (this.lastChunk < last) await pause(this.there.socket.attempt)
  }

  /** -1 if it has none. */
  private async lastChunkThere(): Promise<number> {
    const fields = await this.there.ask(Key.streamStats, (frame) => frame.string(this.here.name))
    const stats = new Map(fields?.array(() => [fields.string(), fields.i64()] as const))
    return Math.max(stats.get('committed_chunk_id') ?? -1, stats.get('last_chunk_id') ?? -1)
  }

  // HOT: once per chunk
  private onDeliver(fields: FieldReader): void {
    const { header, there } = this
    const { bytes } = fields
    fields.u8()
    if (!header.read(bytes, fields.take(chunkHeaderBytes)))
      throw new Error('a chunk is of no known kind')
    if (!this.followsCopy()) return there.socket.attempt.fail(otherMessages())
    if (holdsMessages(header)) {
      const data = bytes.subarray(fields.take(header.dataSize), fields.at)
      if (crc32(data) !== header.crc)
        return there.socket.fail(`the chunk at offset ${header.firstOffset} is damaged`)
      this.write(data)
    } else fields.u32()
    // What is left is the trailer, or the one entry of a chunk of tracking.
    if (fields.at < fields.end)
      this.tracking?.onRecords(
        bytes.subarray(fields.at, fields.end),
        header.type === ChunkType.trackingSnapshot,
      )
    this.lastChunk = header.firstOffset
    this.credit--
    // It follows larger chunks at once, and smaller ones slowly.
    this.chunkBytes = Math.max(header.dataSize, this.chunkBytes * 0.9)
    this.askForMore()
  }

  private followsCopy(): boolean {
    const { header, here, lastChunk } = this
    if (here.wasEmpty()) return !holdsMessages(header) || header.firstOffset >= here.next
    const last = here.lastChunk
    if (lastChunk >= 0 || last === undefined || header.firstOffset > last.firstOffset) return true
    return (
      header.firstOffset + header.records > last.firstOffset && header.timestamp === last.timestamp
    )
  }

  /** Leaves out the entries that the stream here has, and divides a large chunk. */
  private write(data: Buffer): void {
    const { header, here } = this
    const { firstOffset, timestamp: time } = header
    const hasFilter = header.bloomSize > 0
    if (firstOffset >= here.next && data.length <= pieceBytesMax) {
      const { entries, records: messages } = header
      return here.write({ offset: firstOffset, time, hasFilter, entries, messages, data })
    }
    const view = viewOf(data)
    for (let at = 0, next = firstOffset; at < data.length;) {
      const [from, offset] = [at, next]
      const isKnown = offset < here.next
      let entries = 0
      do {
        next += view.getUint8(at) >= 0x80 ? view.getUint16(at + 1) : 1
        at += entrySize(view, at, data.length)
        entries++
      } while (
        !isKnown &&
        at < data.length &&
        at - from + entrySize(view, at, data.length) <= pieceBytesMax
      )
      const piece = { offset, time, hasFilter, entries, messages: next - offset }
      if (!isKnown) here.write({ ...piece, data: data.subarray(from, at) })
    }
  }

  private askForMore(): void {
    const { here, there } = this
    if (there.socket.blocked !== here.isFull()) there.socket.setPaused(here.isFull())
    const window = Math.max(
      creditMin,
      Math.min(creditMax, Math.floor(windowBytes / this.chunkBytes)),
    )
    const more = window - this.credit - here.pending() - here.unconfirmed()
    if (more < window / 4) return
    this.credit += more
    there.send(Key.credit, (frame) => frame.u8(subscription).u16(more))
  }
}

function entrySize(view: DataView, at: number, end: number): number {
  const size = messageSize(view, at, end)
  if (size < 0 || at + size > end) throw new Error('an entry is longer than its chunk')
  return size
}
