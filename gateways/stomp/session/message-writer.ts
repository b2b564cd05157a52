// Writes messages from their slabs as MESSAGE frames. Two parts of the head are usually the same as
// in the message before: the lines that follow from exchange and routing key, and those that follow
// from the properties. They are kept together with the bytes from which they were made, and are
// made again when these differ.

import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import { EntryFlag } from '../../../shared/bus/wire.ts'
import { copyViewed, copyWords } from '../../../shared/bytes/copy.ts'
import { encodeUtf8 } from '../../../shared/bytes/utf8.ts'
import type { ByteView } from '../../../shared/bytes/view.ts'
import { matchesAt, viewOf } from '../../../shared/bytes/view.ts'
import { Writer } from '../../../shared/bytes/writer.ts'
import { ConversionCache, largePropertiesMin } from '../../../shared/message/conversion-cache.ts'
import { withHeaders } from '../../../shared/message/properties.ts'
import { deliveryHeaders, hasCounts } from '../../bus/delivery-counts.ts'
import { copyOut, inlineMax, writeBody } from '../../bus/message-output.ts'
import { writeDecimal } from '../codec/frame-writer.ts'
import { formatDestination } from '../mapping/destination.ts'
import { escapeHeader, writeMessageHeaders } from '../mapping/message-headers.ts'
import type { StompClient } from './client.ts'

/** Writes the messages of one subscription. */
export class MessageWriter {
  /** The beginning of all message ids: `tag@@session@@`. Clients send it back in ACK and NACK. */
  readonly idPrefix: Uint8Array
  private readonly client: StompClient
  private readonly start: string
  private readonly ackLine: CachedBytes
  private readonly end: CachedBytes
  // `head` has everything from the command up to the delivery tag, and was made from `names`.
  private readonly names: CachedBytes
  private readonly head: CachedBytes
  // `lines` has the headers for properties, and was made from `props`.
  private readonly props: CachedBytes
  private readonly lines: Writer

  /**
   * `tag` stands in message ids, `id` is that of the subscription if it has one, and `acks` says
   * whether messages get an `ack` header.
   */
  constructor(client: StompClient, tag: string, id: string | undefined, acks: boolean) {
    const prefix = `${tag}@@${client.id}@@`
    this.client = client
    this.idPrefix = encodeUtf8(prefix)
    this.start = id === undefined ? 'MESSAGE\n' : `MESSAGE\nsubscription:${escapeHeader(id)}\n`
    this.ackLine = new CachedBytes(acks ? `ack:${escapeHeader(prefix)}` : '')
    this.end = client.settings.trailingLineFeed ? frameEndWithLineFeed : frameEnd
    this.names = new CachedBytes()
    this.head = new CachedBytes()
    this.props = new CachedBytes()
    this.lines = new Writer(0)
  }

  // HOT: once per delivery
  /** Writes the message that is described at `link.words[at]`. `flags` are those of its deliver record. */
  write(link: GatewayLink, at: number, tag: number, flags: number): void {
    const { words } = link
    const { bus, out, settings } = this.client
    const { arena } = bus.port
    const entry = arena.slabView(words[at] as number)
    const entryAt = words[at + 1] as number
    const exchangeAndKeySize = words[at + 2] as number
    const propsSize = words[at + 4] as number
    const bodySize = words[at + 5] as number
    const propsAt = entryAt + exchangeAndKeySize + (words[at + 3] as number)
    if (!this.names.equals(entry, entryAt, exchangeAndKeySize))
      this.setNames(entry.bytes.subarray(entryAt, entryAt + exchangeAndKeySize))
    const redelivered = (flags & EntryFlag.redelivered) !== 0
    const lines =
      hasCounts(flags) || settings.tellsSentTime
        ? this.linesWithHeaders(entry, propsAt, propsSize, flags)
        : this.linesFor(entry, propsAt, propsSize)
    const headSize = this.head.size + lines.at + this.ackLine.size + fixedSize
    if (headSize + bodySize <= inlineMax && words[at + 6] === 0) {
      out.reserve(headSize + bodySize)
      const view = out.dataView
      const linesAt = this.writeStart(view, out.at, tag, redelivered)
      if (lines.at > 0) copyViewed(viewOf(lines.bytes), 0, view, linesAt, lines.at)
      const to = endHead(view, linesAt + lines.at, bodySize)
      copyViewed(entry, propsAt + propsSize, view, to, bodySize)
      out.at = this.end.copyTo(view, to + bodySize)
    } else {
      const scratch = viewOf(new Uint8Array(headSize - lines.at))
      copyOut(out, scratch.bytes, 0, this.writeStart(scratch, 0, tag, redelivered))
      // Shared lines never change, so they need no copy for each subscriber.
      if (lines === this.lines) copyOut(out, lines.bytes, 0, lines.at)
      else out.view(lines.bytes.subarray(0, lines.at), () => {})
      copyOut(out, scratch.bytes, 0, endHead(scratch, 0, bodySize))
      writeBody(out, arena, link, words, at)
      copyOut(out, this.end.view.bytes, 0, this.end.size)
    }
    out.touch()
  }

  /** Writes the head up to the lines for properties. */
  private writeStart(view: ByteView, at: number, tag: number, redelivered: boolean): number {
    const { head, ackLine } = this
    const { bytes } = view
    let to = writeDecimal(bytes, head.copyTo(view, at), tag)
    to = (redelivered ? redeliveredTrue : redeliveredFalse).copyTo(view, to)
    if (ackLine.size > 0) {
      to = writeDecimal(bytes, ackLine.copyTo(view, to), tag)
      view.setUint8(to++, lf)
    }
    return to
  }

  private setNames(source: Uint8Array): void {
    const names = this.names.set(source)
    const exchangeSize = names[0] as number
    const destination = formatDestination(
      names.subarray(1, 1 + exchangeSize),
      names.subarray(exchangeSize + 2),
    )
    const text = `${this.start}destination:${escapeHeader(destination)}\nmessage-id:`
    this.head.set(encodeUtf8(text + escapeHeader(Buffer.from(this.idPrefix).toString('utf8'))))
  }

  private linesWithHeaders(entry: ByteView, at: number, size: number, flags: number): Writer {
    const { host, settings } = this.client
    const headers = deliveryHeaders(flags, settings.tellsSentTime ? host.wall() : undefined)
    const props = withHeaders(entry.bytes, at, size, headers)
    return this.linesFor(viewOf(props), 0, props.length)
  }

  private linesFor(entry: ByteView, at: number, size: number): Writer {
    if (size >= largePropertiesMin) return sharedLinesFor(entry.bytes, at, size)
    if (!this.props.equals(entry, at, size)) {
      this.lines.at = 0
      writeMessageHeaders(this.lines, this.props.set(entry.bytes.subarray(at, at + size)), 0, size)
    }
    return this.lines
  }
}

function endHead(view: ByteView, at: number, bodySize: number): number {
  let to = at
  if (bodySize > 0) {
    to = writeDecimal(view.bytes, contentLength.copyTo(view, to), bodySize)
    view.setUint8(to++, lf)
  }
  view.setUint8(to++, lf)
  return to
}

const cache = new ConversionCache<Writer>()

/** If each subscription kept the lines of large properties, a single message could take gigabytes. */
function sharedLinesFor(bytes: Uint8Array, at: number, size: number): Writer {
  return cache.get(bytes, at, size, () => {
    const lines = new Writer(size)
    writeMessageHeaders(lines, bytes, at, size)
    return lines
  })
}

/** Bytes with their view and their size, because asking an array for those is slow (see `viewOf`). */
class CachedBytes {
  view: ByteView = noBytes
  size = 0

  constructor(text = '') {
    this.set(encodeUtf8(text))
  }

  /** Keeps a copy of `source`, and returns the copy. */
  set(source: Uint8Array): Uint8Array {
    if (source.length !== this.size) this.view = viewOf(new Uint8Array(source.length))
    this.size = source.length
    this.view.bytes.set(source)
    return this.view.bytes
  }

  equals(other: ByteView, at: number, size: number): boolean {
    return size === this.size && matchesAt(other, at, this.view, size)
  }

  /** Returns the offset behind the copy. */
  copyTo(target: ByteView, at: number): number {
    if (this.size < nativeCopyMin) copyWords(this.view, 0, target, at, this.size)
    else target.bytes.set(this.view.bytes, at)
    return at + this.size
  }
}

/** A whole array needs no view for `set`, so that pays earlier than in `copyBytes`. */
const nativeCopyMin = 48
const noBytes = viewOf(new Uint8Array(0))
const redeliveredFalse = new CachedBytes('\nredelivered:false\n')
const redeliveredTrue = new CachedBytes('\nredelivered:true\n')
const contentLength = new CachedBytes('content-length:')
const frameEnd = new CachedBytes('\0')
const frameEndWithLineFeed = new CachedBytes('\0\n')
const lf = 0x0a

/**
 * The largest size of the rest: two delivery tags, `redelivered`, `content-length`, and the ends of
 * lines and frame.
 */
const fixedSize = 100
