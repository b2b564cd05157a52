// Publishes to the stream of the old broker what was published to its copy here.

import { StoredFormReader } from '../../../../shared/amqp10/stored-form.ts'
import { viewOf } from '../../../../shared/bytes/view.ts'
import { Writer } from '../../../../shared/bytes/writer.ts'
import type { HeldBatch, Relayed } from '../../../../shared/stream/copy.ts'
import { Key } from '../../../stream/codec/commands.ts'
import { messageSize, publishHeadBytes } from '../../../stream/codec/publish-entries.ts'
import type { Attempt } from '../../runtime/attempt.ts'
import type { Destination } from '../../runtime/ends.ts'
import { encodeRoute, LinkMessage } from '../../runtime/message.ts'
import { removeUserId, setHeaders } from '../../runtime/transforms.ts'
import type { Joint } from '../joint.ts'
import type { StreamConnection } from './connection.ts'
import { explain } from './connection.ts'
import { offsetHeader } from './message-reader.ts'
import { pause } from './reader.ts'

interface Entry {
  /** Only a named publisher has given one. */
  readonly id: Uint8Array | undefined
  readonly filter: Uint8Array | undefined
  readonly bytes: Uint8Array
}

/** A connection has so many. */
const publishersMax = 256
const frameBytesMax: number = 256 * 1024
/** What a frame with one entry has beside that and its filter value. */
const frameOverhead: number = 4 + publishHeadBytes + 8 + 2

export class Relay {
  private readonly joint: Joint
  private readonly attempt: Attempt
  private readonly stream: string
  private readonly there: StreamConnection | undefined
  private readonly publishers: Map<string, number> = new Map()
  private byAmqp: Destination | undefined
  private lastId = 0
  private unconfirmed = 0
  private onConfirmed: (() => void) | undefined

  constructor(joint: Joint, attempt: Attempt, stream: string, there: StreamConnection | undefined) {
    this.joint = joint
    this.attempt = attempt
    this.stream = stream
    this.there = there
    there?.listeners.set(Key.publishConfirm, (fields) => {
      fields.u8()
      this.confirm(fields.u32())
    })
    there?.listeners.set(Key.publishError, (fields) => {
      fields.take(1 + 4 + 8)
      there.socket.fail(`a message was not taken: ${explain(fields.u16())}`)
    })
  }

  /** Resolves when the old broker has confirmed them. */
  async publish(batches: readonly HeldBatch[]): Promise<Relayed[]> {
    const { there } = this
    const results: Relayed[] = []
    for (const batch of batches) {
      const entries = entriesOf(batch)
      const fits = there !== undefined && entries.every((each) => sizeOf(each) <= there.frameMax)
      // AMQP has neither deduplication nor sub-entry batches.
      const isRefused = !fits && (batch.reference !== '' || entries.some(isSubBatch))
      if (fits) this.send(there, await this.publisherOf(there, batch.reference), entries)
      else if (!isRefused) await this.sendByAmqp(entries)
      results.push({ id: batch.id, isRefused })
    }
    await this.confirmed()
    return results
  }

  private async publisherOf(there: StreamConnection, reference: string): Promise<number> {
    const { publishers } = this
    const known = publishers.get(reference)
    if (known !== undefined) return known
    if (publishers.size === publishersMax) {
      await this.confirmed()
      await Promise.all(
        publishers.values().map((id) => there.ask(Key.deletePublisher, (frame) => frame.u8(id))),
      )
      publishers.clear()
    }
    const id = publishers.size
    await there.ask(Key.declarePublisher, (frame) =>
      frame.u8(id).string(reference).string(this.stream),
    )
    publishers.set(reference, id)
    return id
  }

  /** Only version 2 of the frame has filter values, and RabbitMQ takes no sub-entry batch in it. */
  private send(there: StreamConnection, publisher: number, entries: readonly Entry[]): void {
    const sizeMax = Math.min(frameBytesMax, there.frameMax)
    for (let at = 0; at < entries.length;) {
      const from = at
      const hasFilter = entries[at]?.filter !== undefined
      const frame = new Writer(4096)
      frame.at = 4 + publishHeadBytes
      for (let entry = entries[at]; entry !== undefined; entry = entries[++at]) {
        const isApart =
          (entry.filter !== undefined) !== hasFilter || frame.at + sizeOf(entry) > sizeMax
        if (at > from && isApart) break
        this.writeEntry(frame, entry)
      }
      const bytes = frame.finish()
      const view = viewOf(bytes)
      view.setUint32(0, bytes.length - 4)
      view.setUint16(4, Key.publish)
      view.setUint16(6, hasFilter ? 2 : 1)
      view.setUint8(8, publisher)
      view.setUint32(9, at - from)
      there.socket.write(bytes)
    }
    this.unconfirmed += entries.length
  }

  private writeEntry(frame: Writer, { bytes, filter, id }: Entry): void {
    if (id === undefined) frame.u64(++this.lastId)
    else frame.raw(id)
    if (filter !== undefined) {
      frame.u16(filter.length)
      frame.raw(filter)
    }
    frame.raw(bytes)
  }

  /** The default exchange is the only way into one stream, so a message loses its own exchange and routing key. */
  private async sendByAmqp(entries: readonly Entry[]): Promise<void> {
    const { attempt, stream, there } = this
    // The messages on the two connections must not pass each other.
    if (there !== undefined) await this.confirmed()
    this.byAmqp ??= await this.openAmqp()
    const form = new StoredFormReader(stream)
    const message = new LinkMessage()
    for (const { bytes, filter } of entries) {
      form.prepare(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length), 4, bytes.length - 4)
      message.route.set(encodeRoute('', stream))
      message.props.point(
        viewOf(form.bytes),
        form.exchangeAndKeySize + form.extraSize,
        form.propsSize,
      )
      message.body.point(viewOf(form.body), form.bodyAt, form.bodySize)
      const value = filter && ({ type: 'S', value: Buffer.from(filter).toString() } as const)
      setHeaders(message, value ? [['x-stream-filter-value', value]] : [], [offsetHeader, 'CC'])
      if (!this.joint.state().isImpersonator) removeUserId(message)
      const own = message.copy()
      while (!this.byAmqp.send(own)) await pause(attempt, 1)
      this.unconfirmed++
      attempt.host.flushSoon()
    }
    if (there !== undefined) await this.confirmed()
  }

  private async openAmqp(): Promise<Destination> {
    const { attempt } = this
    const client = await this.joint.connectThere(attempt)
    const destination = await client.openDestination({ ackMode: 'on-confirm', queue: this.stream })
    destination.start({
      onSettled: (count, settlement) =>
        settlement === 'accepted'
          ? this.confirm(count)
          : attempt.fail('the old broker has refused a message'),
      onReady: () => undefined,
    })
    return destination
  }

  private confirm(count: number): void {
    this.unconfirmed -= count
    if (this.unconfirmed === 0 && this.attempt.ending === undefined) this.onConfirmed?.()
  }

  private async confirmed(): Promise<void> {
    if (this.unconfirmed === 0) return
    await new Promise<void>((resolve) => {
      this.onConfirmed = resolve
    })
  }
}

/** See Record.streamPublish. */
function entriesOf({ body, head }: HeldBatch): Entry[] {
  const entries: Entry[] = []
  const [view, headView] = [viewOf(body), viewOf(head)]
  const idsEnd = head.length === 0 ? 0 : 4 + headView.getUint32(0)
  for (let at = 0, idAt = 4, filterAt = idsEnd; at < body.length; idAt += 8) {
    const bytes = body.subarray(at, at + messageSize(view, at, body.length))
    const size = filterAt < head.length ? headView.getUint16(filterAt) : 0
    const hasFilter = size > 0 && !isSubBatch({ bytes })
    entries.push({
      id: idAt < idsEnd ? head.subarray(idAt, idAt + 8) : undefined,
      filter: hasFilter ? head.subarray(filterAt + 2, filterAt + 2 + size) : undefined,
      bytes,
    })
    at += bytes.length
    filterAt += 2 + size
  }
  return entries
}

function isSubBatch({ bytes }: Pick<Entry, 'bytes'>): boolean {
  return (bytes[0] as number) >= 0x80
}

function sizeOf({ bytes, filter }: Entry): number {
  return frameOverhead + bytes.length + (filter?.length ?? 0)
}
