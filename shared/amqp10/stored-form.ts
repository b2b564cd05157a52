// Messages in the form in which streams keep them: as a client of AMQP 1.0 would get them, with exchange
// and routing key among the annotations. RabbitMQ keeps them so too, and clients of the stream protocol
// are sent them as they are.
//
//   header | message annotations | properties | application properties | body | footer
//
// Both directions remember how the last message began: messages of one publisher differ, as a rule, in
// their bodies alone.

import { Buffer } from 'node:buffer'
import { EntryFlag } from '../bus/wire.ts'
import { copyBytes } from '../bytes/copy.ts'
import { DecodeError } from '../bytes/decode-error.ts'
import { Scratch } from '../bytes/scratch.ts'
import { fitsShortstr } from '../bytes/utf8.ts'
import type { ByteView } from '../bytes/view.ts'
import { viewOf } from '../bytes/view.ts'
import { FieldTag, findField } from '../message/field-table.ts'
import { encodeProperties, PropertyScan } from '../message/properties.ts'
import { textField } from '../message/value.ts'
import { EntryToSections, writeDataHead } from './entry-to-sections.ts'
import { checkHeadSize } from './field-writer.ts'
import { BodyLayout } from './native-form.ts'
import { renewOldForm } from './old-form.ts'
import { SectionsToEntry } from './sections-to-entry.ts'

/** Longest beginning that is remembered. */
const rememberedMax = 4096

/** Gives the bytes of a body in order. */
export interface BodySource {
  /** Copies the next `size` bytes to `at` in `to`. */
  copyTo(to: ByteView, at: number, size: number): void
}

/** Entries to what streams keep. */
export class StoredFormWriter {
  /** Value of the header x-stream-filter-value; empty without one. */
  filter: Uint8Array
  private readonly sections: EntryToSections
  private readonly scan: PropertyScan
  /** Keys, native part and properties of the last entry, and the flags that count. */
  private readonly last: Buffer
  private lastSize: number
  private lastExtraSize = 0
  private lastFlags: number

  constructor() {
    this.filter = noBytes
    this.sections = new EntryToSections()
    this.scan = new PropertyScan()
    this.last = Buffer.alloc(rememberedMax)
    this.lastSize = -1
    this.lastFlags = 0
  }

  // HOT: once per message published to a stream
  /**
   * Turns to an entry that begins at `bytes[at]` and was published with `flags`. `bodySize`: -1 where the
   * body does not lie behind it in one piece.
   */
  prepare(
    bytes: Buffer,
    at: number,
    exchangeAndKeySize: number,
    extraSize: number,
    propsSize: number,
    bodySize: number,
    flags: number,
  ): void {
    const size = exchangeAndKeySize + extraSize + propsSize
    const died = flags & EntryFlag.died
    // The properties of one entry can have the very bytes of the native part and the properties of another.
    const isAlike =
      size === this.lastSize && extraSize === this.lastExtraSize && died === this.lastFlags
    if (!isAlike || !same(this.last, 0, bytes, at, size)) {
      this.convert(bytes, at, exchangeAndKeySize, extraSize, propsSize, died)
    }
    const { sections } = this
    if (sections.isClaimed) sections.checkBody(bytes, at + size, bodySize)
  }

  private convert(
    bytes: Buffer,
    at: number,
    exchangeAndKeySize: number,
    extraSize: number,
    propsSize: number,
    died: number,
  ): void {
    const size = exchangeAndKeySize + extraSize + propsSize
    this.lastSize = -1
    let from = bytes
    let fromAt = at
    if (size <= rememberedMax) {
      // What is remembered must not lie in a slab: other messages will come there.
      from = this.last
      fromAt = 0
      copyBytes(bytes, at, from, 0, size)
      this.lastSize = size
      this.lastExtraSize = extraSize
      this.lastFlags = died
    }
    try {
      this.sections.convertHead(from, fromAt, exchangeAndKeySize, extraSize, propsSize, died)
      this.findFilter(from, fromAt + exchangeAndKeySize + extraSize, propsSize)
    } catch (error) {
      this.lastSize = -1
      this.convertWithoutProperties(bytes.subarray(at, at + exchangeAndKeySize), error)
    }
  }

  /** No known message needs this. But the log would try such a one for ever, and commit nothing behind it. */
  private convertWithoutProperties(exchangeAndKey: Buffer, error: unknown): void {
    const props = encodeProperties({ headers: [['x-conversion-error', textField(String(error))]] })
    const entry = Buffer.concat([exchangeAndKey, props])
    this.sections.convertHead(entry, 0, exchangeAndKey.length, 0, props.length, 0)
    this.filter = noBytes
  }

  /** Bytes of the whole message with a body of `bodySize`. */
  size(bodySize: number): number {
    const { head, layout, tailSize, form } = this.sections
    let size = head.at + bodySize + tailSize
    if (layout === BodyLayout.data) size += bodySize < 256 ? 5 : 8
    else if (layout === BodyLayout.dataList) size += form.headsSize
    return size
  }

  // HOT: once per message published to a stream
  /** Writes the message, whose body `source` has; `size` says how much room it needs. */
  write(to: Buffer, at: number, source: BodySource, bodySize: number): void {
    const { sections } = this
    const { head, layout, tail, tailAt, tailSize } = sections
    copyBytes(head.bytes, 0, to, at, head.at)
    const view = viewOf(to)
    let end = at + head.at
    if (layout === BodyLayout.dataList) end = this.writeList(to, end, source)
    else {
      if (layout === BodyLayout.data) end = writeDataHead(view, end, bodySize)
      source.copyTo(view, end, bodySize)
      end += bodySize
    }
    if (tailSize > 0) copyBytes(tail, tailAt, to, end, tailSize)
  }

  /** Several data sections, each with its own head. */
  private writeList(to: Buffer, at: number, source: BodySource): number {
    let end = at
    this.sections.form.forEachHead(this.sections.tail, (headAt, headSize, dataSize) => {
      copyBytes(this.sections.tail, headAt, to, end, headSize)
      source.copyTo(viewOf(to), end + headSize, dataSize)
      end += headSize + dataSize
    })
    return end
  }

  private findFilter(bytes: Uint8Array, at: number, size: number): void {
    const { scan } = this
    this.filter = noBytes
    scan.scan(bytes, at, size)
    if (scan.headersAt < 0) return
    const valueAt = findField(bytes, scan.headersAt, filterName)
    if (valueAt < 0 || bytes[valueAt] !== FieldTag.longstr) return
    const valueSize = viewOf(bytes).getUint32(valueAt + 1)
    this.filter = Uint8Array.prototype.slice.call(bytes, valueAt + 5, valueAt + 5 + valueSize)
  }
}

/** What streams keep to entries. */
export class StoredFormReader {
  /** Exchange and routing key, native part, properties. */
  bytes: Uint8Array
  exchangeAndKeySize: number
  extraSize: number
  propsSize: number
  /** Where the body lies. */
  body: Uint8Array
  bodyAt: number
  bodySize: number
  private readonly queue: Uint8Array
  private readonly converter: SectionsToEntry
  private readonly head: Scratch
  private offsetAt: number
  /** All sections before the body of the last message, if that was one data section alone. */
  private readonly last: Buffer
  private lastSize: number

  /** `queue`: the routing key of messages that name none. */
  constructor(queue: string) {
    this.bytes = noBytes
    this.exchangeAndKeySize = 0
    this.extraSize = 0
    this.propsSize = 0
    this.body = noBytes
    this.bodyAt = 0
    this.bodySize = 0
    this.queue = Buffer.from(fitsShortstr(queue) ? queue : '')
    this.converter = new SectionsToEntry()
    this.head = new Scratch(1024)
    this.offsetAt = 0
    this.last = Buffer.alloc(rememberedMax)
    this.lastSize = -1
  }

  // HOT: once per message read from a stream for a consumer of another protocol
  /**
   * Turns to the message at `bytes[at, at + size)`. What is no message of AMQP 1.0 is given as a body
   * as it is: stream clients may publish any bytes. So is one whose properties no slab can hold.
   */
  prepare(bytes: Buffer, at: number, size: number): void {
    const { lastSize } = this
    if (lastSize >= 0 && lastSize + 5 <= size && same(this.last, 0, bytes, at, lastSize)) {
      const view = viewOf(bytes)
      const headEnd = at + lastSize
      if (view.getUint8(headEnd) === 0 && view.getUint16(headEnd + 1) === 0x5375) {
        const code = view.getUint8(headEnd + 3)
        this.body = bytes
        if (code === 0xa0) {
          this.bodyAt = headEnd + 5
          this.bodySize = view.getUint8(headEnd + 4)
        } else if (code === 0xb0 && lastSize + 8 <= size) {
          this.bodyAt = headEnd + 8
          this.bodySize = view.getUint32(headEnd + 4)
        } else this.bodySize = -1
        if (this.bodySize >= 0 && this.bodyAt + this.bodySize === at + size) return
      }
    }
    this.convert(bytes, at, size)
  }

  // HOT: as `prepare`
  /** Says in `bytes` at which offset the message lies. */
  setOffset(offset: number): void {
    const { view } = this.head
    view.setUint32(this.offsetAt, Math.floor(offset / 0x1_0000_0000))
    view.setUint32(this.offsetAt + 4, offset >>> 0)
  }

  private convert(bytes: Buffer, at: number, size: number): void {
    const { converter } = this
    this.lastSize = -1
    try {
      converter.convertStored(bytes, at, at + size)
      const { scan } = converter
      const headSize = scan.bodyAt - at
      if (scan.isDataUpTo(at + size) && headSize <= rememberedMax) {
        copyBytes(bytes, at, this.last, 0, headSize)
        this.lastSize = headSize
      }
      const renewed = renewOldForm(bytes, at, at + size, scan)
      if (renewed !== undefined) converter.convertStored(renewed, 0, renewed.length)
      this.finish(renewed ?? bytes)
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.lastSize = -1
      converter.convertStored(emptyMessage, 0, emptyMessage.length)
      this.finish(emptyMessage)
      this.body = bytes
      this.bodyAt = at
      this.bodySize = size
    }
  }

  private finish(message: Buffer): void {
    const { converter, head, queue } = this
    const { annotations, table, extra, props } = converter
    const { exchange, routingKey } = annotations
    head.at = 0
    head.u8(exchange.size)
    head.copy(message, exchange.at, exchange.size)
    if (routingKey.at >= 0) {
      head.u8(routingKey.size)
      head.copy(message, routingKey.at, routingKey.size)
    } else {
      head.u8(queue.length)
      head.copy(queue, 0, queue.length)
    }
    this.exchangeAndKeySize = head.at
    head.copy(extra.bytes, 0, extra.at)
    this.extraSize = extra.at
    this.offsetAt = head.at + table.offsetAt
    head.copy(props.bytes, 0, props.at)
    checkHeadSize(head)
    this.propsSize = props.at
    this.bytes = head.bytes
    converter.findBody(message)
    this.body = converter.body
    this.bodyAt = converter.bodyAt
    this.bodySize = converter.bodySize
  }
}

// HOT: once per message of a stream
function same(a: Buffer, from: number, b: Buffer, at: number, size: number): boolean {
  if (size > 192) return b.compare(a, from, from + size, at, at + size) === 0
  const left = viewOf(a)
  const right = viewOf(b)
  let i = 0
  for (; i + 4 <= size; i += 4) {
    if (left.getInt32(from + i) !== right.getInt32(at + i)) return false
  }
  for (; i < size; i++) {
    if (left.getUint8(from + i) !== right.getUint8(at + i)) return false
  }
  return true
}

const noBytes = new Uint8Array(0)
/** One data section without content. */
const emptyMessage = Buffer.from([0, 0x53, 0x75, 0xa0, 0])
const filterName = Buffer.from('x-stream-filter-value')
