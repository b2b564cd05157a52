// The publishers of one connection.

import { Buffer } from 'node:buffer'
import { viewOf } from '../../../shared/bytes/view.ts'
import { Code, Key } from '../codec/commands.ts'
import type { FieldReader } from '../codec/frame-reader.ts'
import { messageAt, messageSize } from '../codec/publish-entries.ts'
import { confirmIdsMax } from '../codec/sizes.ts'
import { codeOf } from '../mapping/codes.ts'
import type { StreamClient } from './client.ts'
import type { PublisherOwner } from './publisher.ts'
import { Publisher } from './publisher.ts'

export class Publishers implements PublisherOwner {
  private readonly client: StreamClient
  private readonly onStreamGone: (stream: string) => void
  private readonly publishers: Map<number, Publisher>
  /** How many entries have no confirm yet. */
  private unconfirmed: number
  private mustWait: boolean
  /** How many bytes of the current frame are published already. */
  private publishedBytes: number

  /** `onStreamGone` is called when a stream that has a publisher is deleted. */
  constructor(client: StreamClient, onStreamGone: (stream: string) => void) {
    this.client = client
    this.onStreamGone = onStreamGone
    this.publishers = new Map()
    this.unconfirmed = 0
    this.mustWait = false
    this.publishedBytes = 0
  }

  /** Whether so many entries wait for their confirm that no more may be published now. */
  isFull(): boolean {
    return this.mustWait
  }

  /** Handles a command that wants an answer. False if it is not about publishers. */
  onCommand(key: number, correlation: number, fields: FieldReader): boolean {
    if (key === Key.declarePublisher) {
      this.declare(correlation, fields.u8(), fields.reference(), fields.string())
    } else if (key === Key.deletePublisher) {
      this.delete(correlation, fields.u8())
    } else if (key === Key.queryPublisherSequence) {
      this.query(correlation, fields.string(), fields.string())
    } else return false
    return true
  }

  // HOT: once per publish frame
  /**
   * Publishes the frame, or the rest of it. False if there is no room for all; the caller tries
   * again later.
   */
  onPublish(fields: FieldReader, version: number): boolean {
    const publisher = this.publishers.get(fields.u8())
    fields.u32()
    const { bytes, at, end } = fields
    const filters = version === 2
    if (publisher === undefined || publisher.ended) {
      const code = publisher === undefined ? Code.noPublisher : Code.streamUnavailable
      this.publishedBytes = 0
      this.refuseAll(bytes[at - 5] ?? 0, bytes, at, end, filters, code)
      return true
    }
    const before = publisher.ids.count()
    const from = at + this.publishedBytes
    const next = publisher.publish(bytes, from, end, filters)
    this.unconfirmed += publisher.ids.count() - before
    if (this.unconfirmed >= this.client.settings.unconfirmedMax) this.mustWait = true
    if (next < 0) {
      this.publishedBytes = 0
      this.refuseAll(publisher.id, bytes, -1 - next, end, filters, Code.preconditionFailed)
      return true
    }
    if (next < end) {
      this.publishedBytes = next - at
      return false
    }
    this.publishedBytes = 0
    return true
  }

  // HOT: once per confirmed record
  onConfirmed(
    publisher: Publisher,
    ids: Buffer,
    at: number,
    count: number,
    refused: boolean,
  ): void {
    // The entries of a closed publisher were subtracted all at once when it was closed.
    if (this.client.bus.closed || this.publishers.get(publisher.id) !== publisher) return
    this.unconfirmed -= count
    if (this.unconfirmed <= this.client.settings.unconfirmedLow) this.mustWait = false
    for (let from = 0; from < count; from += confirmIdsMax) {
      const some = Math.min(confirmIdsMax, count - from)
      if (refused) this.refuseIds(publisher.id, ids, at + 8 * from, some, Code.streamUnavailable)
      else this.confirm(publisher.id, ids, at + 8 * from, some)
    }
  }

  onEnded(publisher: Publisher): void {
    if (this.publishers.get(publisher.id) === publisher) this.onStreamGone(publisher.stream)
  }

  /** A stream was deleted, and its publishers end with it. */
  dropStream(stream: string): void {
    for (const publisher of this.publishers.values()) {
      if (publisher.stream !== stream) continue
      this.publishers.delete(publisher.id)
      this.close(publisher, () => undefined)
    }
  }

  /** The connection ends. */
  end(): void {
    for (const publisher of this.publishers.values()) publisher.end()
    this.publishers.clear()
    this.mustWait = false
  }

  private declare(
    correlation: number,
    id: number,
    reference: string | undefined,
    stream: string,
  ): void {
    const { client } = this
    const { bus, settings } = client
    const isTaken = [...this.publishers.values()].some(
      (other) => reference !== '' && other.reference === reference && other.stream === stream,
    )
    if (this.publishers.has(id) || isTaken || reference === undefined) {
      client.respond(Key.declarePublisher, correlation, Code.preconditionFailed).send()
      return
    }
    const publisher = new Publisher(id, stream, reference, bus, settings.batchBytesMax, this)
    const { channel } = publisher
    const op = { op: 'declarePublisher', channel: channel.slot, stream, reference } as const
    channel.request(bus.shardOfStream(stream), op, ({ error }) => {
      if (error === undefined) this.publishers.set(id, publisher)
      else this.close(publisher, () => undefined)
      client.respond(Key.declarePublisher, correlation, codeOf(error)).send()
    })
  }

  private delete(correlation: number, id: number): void {
    const { client } = this
    const publisher = this.publishers.get(id)
    if (publisher === undefined) {
      client.respond(Key.deletePublisher, correlation, Code.noPublisher).send()
      return
    }
    this.publishers.delete(id)
    const done = client.bus.awaiting(() => {
      client.respond(Key.deletePublisher, correlation, Code.ok).send()
    })
    this.close(publisher, done)
  }

  private close(publisher: Publisher, done: () => void): void {
    this.unconfirmed -= publisher.ids.count()
    if (this.unconfirmed <= this.client.settings.unconfirmedLow) this.mustWait = false
    publisher.end()
    publisher.channel.close(done)
  }

  private query(correlation: number, reference: string, stream: string): void {
    const { client } = this
    const { bus } = client
    const op = { op: 'publisherSequence', connection: bus.slot, stream, reference } as const
    bus.request(bus.shardOfStream(stream), op, (reply) => {
      const sequence = reply.error === undefined ? reply.sequence : 0
      client
        .respond(Key.queryPublisherSequence, correlation, codeOf(reply.error))
        .u64(sequence)
        .send()
    })
  }

  private confirm(id: number, ids: Buffer, at: number, count: number): void {
    const { out } = this.client.host
    const size = 13 + 8 * count
    out.reserve(size)
    const view = viewOf(out.bytes)
    view.setUint32(out.at, size - 4)
    view.setUint16(out.at + 4, Key.publishConfirm)
    view.setUint16(out.at + 6, 1)
    view.setUint8(out.at + 8, id)
    view.setUint32(out.at + 9, count)
    ids.copy(out.bytes, out.at + 13, at, at + 8 * count)
    out.at += size
    out.touch()
  }

  private refuseIds(id: number, ids: Buffer, at: number, count: number, code: number): void {
    const { counts, writer } = this.client
    const view = viewOf(ids)
    counts.onError(code)
    writer.begin(Key.publishError).u8(id).u32(count)
    for (let i = at; i < at + 8 * count; i += 8) {
      writer
        .u32(view.getUint32(i))
        .u32(view.getUint32(i + 4))
        .u16(code)
    }
    writer.send()
  }

  /** Refuses the entries at `bytes[at, end)`, as far as their ids can be found. */
  private refuseAll(
    id: number,
    bytes: Buffer,
    at: number,
    end: number,
    filters: boolean,
    code: number,
  ): void {
    const view = viewOf(bytes)
    const ids: Buffer[] = []
    for (let i = at; i + 12 <= end;) {
      ids.push(bytes.subarray(i, i + 8))
      const entryAt = messageAt(view, i, end, filters)
      const size = entryAt < 0 ? -1 : messageSize(view, entryAt, end)
      if (size < 0) break
      i = entryAt + size
    }
    for (let from = 0; from < ids.length; from += confirmIdsMax) {
      const some = Buffer.concat(ids.slice(from, from + confirmIdsMax))
      this.refuseIds(id, some, 0, some.length / 8, code)
    }
  }
}
