// A message of AMQP 1.0, from a client or from a stream, as an entry (shared/bus/wire.ts): properties for
// whoever reads 0-9-1, and its own sections in the native part for whoever reads 1.0.

import { DecodeError } from '../bytes/decode-error.ts'
import { Scratch } from '../bytes/scratch.ts'
import { viewOf } from '../bytes/view.ts'
import { PropertyFlag } from '../message/properties.ts'
import { queues, unquote } from './address-parts.ts'
import { Code, skipValue } from './constructors.ts'
import { FaultCode } from './fault.ts'
import { writeKey } from './field-writer.ts'
import { HeaderTable } from './header-table.ts'
import {
  BodyLayout,
  bodyLayoutOf,
  encodedBodyType,
  forEachData,
  needsNativePart,
  writeBareParts,
  writeLayout,
  writeNativePart,
} from './native-form.ts'

import { ElementCursor, Section, SectionScan } from './sections.ts'
import { StoredAnnotations } from './stored-annotations.ts'
import { asciiOf, textAt, textSize, writeId, writeShort, writeText } from './texts.ts'

/** Fields of the properties section, by index. */
const Property = {
  messageId: 0,
  userId: 1,
  to: 2,
  subject: 3,
  replyTo: 4,
  correlationId: 5,
  contentType: 6,
  contentEncoding: 7,
  absoluteExpiryTime: 8,
  creationTime: 9,
  groupId: 10,
} as const
const propertyCount = 13

/**
 * Converts one message after another. After that, `scan` says where the body lies in the bytes given;
 * `props` and `extra` hold what goes in front of it. Everything is reused.
 */
export class SectionsToEntry {
  readonly scan: SectionScan
  readonly props: Scratch
  /** Further keys and native part; empty where there is neither. */
  readonly extra: Scratch
  persistent: boolean
  /** Of header.priority; -1 if there is none. */
  priority: number
  expiration: boolean
  headers: boolean
  /** Where the text of a property is, behind its size; -1: not there. */
  toAt: number
  toSize: number
  subjectAt: number
  subjectSize: number
  userIdAt: number
  userIdSize: number
  /** Set by `findBody`. */
  body: Uint8Array
  bodyAt: number
  bodySize: number
  /** Says where in `props` the offset of a message from a stream belongs. */
  readonly table: HeaderTable
  /** Has exchange and routing key of a message from a stream. */
  readonly annotations: StoredAnnotations
  private readonly cursor: ElementCursor
  /** Positions of the properties' values; -1 for null. */
  private readonly fields: Int32Array
  private ttlAt: number
  private ttl: number
  private isStored: boolean
  private isTransient: boolean

  constructor() {
    this.scan = new SectionScan()
    this.props = new Scratch(512)
    this.extra = new Scratch(1024)
    this.persistent = false
    this.priority = -1
    this.expiration = false
    this.headers = false
    this.toAt = -1
    this.toSize = 0
    this.subjectAt = -1
    this.subjectSize = 0
    this.userIdAt = -1
    this.userIdSize = 0
    this.cursor = new ElementCursor()
    this.fields = new Int32Array(propertyCount)
    this.ttlAt = -1
    this.ttl = 0
    this.body = noBytes
    this.bodyAt = 0
    this.bodySize = 0
    this.table = new HeaderTable(this.props)
    this.annotations = new StoredAnnotations()
    this.isStored = false
    this.isTransient = false
  }

  // HOT: once per publish
  /**
   * Converts the message in `bytes[at..end)`. Throws DecodeError for one that is malformed, with
   * FaultCode.invalidField for an `x-cc` of another type.
   */
  convert(bytes: Uint8Array, at: number, end: number): void {
    const { scan, extra } = this
    scan.scan(bytes, at, end)
    this.begin(bytes, false)
    if (!needsNativePart(scan)) {
      this.writePlain()
      return
    }
    this.writeAll(bytes)
    extra.u8(0)
    if (this.table.ccAt >= 0) this.writeFurtherKeys(bytes)
    writeNativePart(extra, bytes, scan)
  }

  // HOT: once per message of a stream that begins unlike the one before
  /**
   * Converts the message in `bytes[at..end)` as a stream keeps it: exchange and routing key are among
   * its annotations. Throws DecodeError where there are no sections.
   */
  convertStored(bytes: Uint8Array, at: number, end: number): void {
    const { scan, extra } = this
    scan.scan(bytes, at, end, true)
    this.begin(bytes, true)
    this.writeAll(bytes)
    extra.u8(0)
    writeLayout(extra, scan, true)
    this.annotations.write(extra, bytes, scan)
    writeBareParts(extra, bytes, scan)
  }

  // HOT: once per publish
  /** Finds the entry's body region in the `bytes` that were converted. */
  findBody(bytes: Uint8Array): void {
    const { scan } = this
    const layout = bodyLayoutOf(scan)
    this.body = bytes
    this.bodyAt = scan.dataAt
    this.bodySize = scan.dataSize
    if (layout === BodyLayout.encoded) {
      this.bodyAt = scan.bodyAt
      this.bodySize = (scan.footerAt < 0 ? scan.bodyEnd : scan.footerEnd) - scan.bodyAt
    } else if (layout === BodyLayout.dataList) {
      const parts: Uint8Array[] = []
      forEachData(bytes, scan, (_headAt, dataAt, size) => {
        parts.push(bytes.subarray(dataAt, dataAt + size))
      })
      this.body = Buffer.concat(parts)
      this.bodyAt = 0
      this.bodySize = this.body.length
    }
  }

  private begin(bytes: Uint8Array, isStored: boolean): void {
    this.isStored = isStored
    this.persistent = false
    this.isTransient = false
    this.priority = -1
    this.ttlAt = -1
    this.toAt = -1
    this.subjectAt = -1
    this.userIdAt = -1
    this.headers = false
    this.expiration = false
    this.extra.at = 0
    this.props.at = 2
    if (this.scan.headerAt >= 0) this.readHeader(bytes)
  }

  // The header section alone.
  private writePlain(): void {
    const flags = this.writeMode() | this.writeExpiration()
    this.props.view.setUint16(0, flags)
  }

  private readHeader(bytes: Uint8Array): void {
    const { cursor, scan } = this
    cursor.enterSection(bytes, scan.headerAt, scan.headerEnd, Code.list8)
    const { view } = cursor
    for (let i = 0; i < 3 && cursor.left > 0; i++) {
      const at = cursor.at
      cursor.next()
      const code = view.getUint8(at)
      if (i === 0) {
        this.persistent =
          code === Code.true || (code === Code.boolean && view.getUint8(at + 1) !== 0)
        // Only streams keep the difference between no and nothing said.
        this.isTransient = this.isStored && !this.persistent && code !== Code.null
      } else if (i === 1) {
        if (code !== Code.ubyte) continue
        this.priority = view.getUint8(at + 1)
      } else if (code !== Code.null) {
        if (this.isStored && !isUint(code)) continue
        this.ttlAt = at
        this.ttl = readUint(view, at)
        this.expiration = true
      }
    }
  }

  private writeAll(bytes: Uint8Array): void {
    const { scan, props, fields, table } = this
    fields.fill(-1)
    if (scan.propertiesAt >= 0) this.readProperties(bytes)
    const view = viewOf(bytes)
    const messageId = fields[Property.messageId] as number
    const correlationId = fields[Property.correlationId] as number
    let flags = 0
    if (writeShort(props, bytes, view, fields[Property.contentType] as number)) {
      flags |= PropertyFlag.contentType
    }
    if (writeShort(props, bytes, view, fields[Property.contentEncoding] as number)) {
      flags |= PropertyFlag.contentEncoding
    }
    this.headers = table.write(bytes, scan, messageId, correlationId, this.isStored)
    if (this.headers) flags |= PropertyFlag.headers
    flags |= this.writeMode()
    if (writeId(props, bytes, view, correlationId)) flags |= PropertyFlag.correlationId
    if (this.writeReplyTo(bytes, view, fields[Property.replyTo] as number)) {
      flags |= PropertyFlag.replyTo
    }
    flags |= this.writeExpiration()
    if (writeId(props, bytes, view, messageId)) flags |= PropertyFlag.messageId
    if (this.writeTimestamp(view, fields[Property.creationTime] as number)) {
      flags |= PropertyFlag.timestamp
    }
    if (scan.bodyCode !== Section.data) {
      flags |= PropertyFlag.type
      writeText(props, encodedBodyType)
    } else if (writeShort(props, bytes, view, table.typeAt)) flags |= PropertyFlag.type
    if (writeShort(props, bytes, view, fields[Property.userId] as number)) {
      flags |= PropertyFlag.userId
    }
    if (writeShort(props, bytes, view, fields[Property.groupId] as number)) {
      flags |= PropertyFlag.appId
    }
    props.view.setUint16(0, flags)
  }

  /** Writes delivery-mode and priority; gives the flags of those that are there. */
  private writeMode(): number {
    const { props } = this
    let flags = 0
    props.reserve(2)
    if (this.persistent || this.isTransient) {
      flags |= PropertyFlag.deliveryMode
      props.view.setUint8(props.at++, this.persistent ? 2 : 1)
    }
    if (this.priority >= 0) {
      flags |= PropertyFlag.priority
      props.view.setUint8(props.at++, this.priority)
    }
    return flags
  }

  private writeExpiration(): number {
    if (this.ttlAt < 0) return 0
    writeText(this.props, String(this.ttl))
    return PropertyFlag.expiration
  }

  private writeTimestamp(view: DataView, at: number): boolean {
    if (at < 0 || view.getUint8(at) !== Code.timestamp) return false
    const seconds = view.getBigInt64(at + 1) / 1000n
    if (seconds < 0n) return false
    const { props } = this
    props.reserve(8)
    props.view.setBigInt64(props.at, seconds)
    props.at += 8
    return true
  }

  private readProperties(bytes: Uint8Array): void {
    const { cursor, scan, fields } = this
    cursor.enterSection(bytes, scan.propertiesAt, scan.propertiesEnd, Code.list8)
    const { view } = cursor
    for (let i = 0; cursor.left > 0; i++) {
      const at = cursor.at
      cursor.next()
      if (i < propertyCount && view.getUint8(at) !== Code.null) fields[i] = at
    }
    this.toAt = textAt(view, fields[Property.to] as number)
    this.toSize = textSize(view, fields[Property.to] as number)
    this.subjectAt = textAt(view, fields[Property.subject] as number)
    this.subjectSize = textSize(view, fields[Property.subject] as number)
    this.userIdAt = textAt(view, fields[Property.userId] as number)
    this.userIdSize = textSize(view, fields[Property.userId] as number)
  }

  // `/queues/q` is what 0-9-1 calls `q`.
  private writeReplyTo(bytes: Uint8Array, view: DataView, at: number): boolean {
    const from = textAt(view, at)
    const size = textSize(view, at)
    if (from < 0) return false
    const { props } = this
    if (size >= queues.length && asciiOf(view, from, queues.length) === queues) {
      const buffer = Buffer.from(bytes.buffer, bytes.byteOffset + from, size)
      const queue = unquote(buffer.toString('utf8', queues.length))
      const encoded = queue === undefined ? undefined : Buffer.from(queue)
      if (encoded === undefined || encoded.length > 255) return false
      props.u8(encoded.length)
      props.copy(encoded, 0, encoded.length)
      return true
    }
    if (size > 255) return false
    props.u8(size)
    props.copy(bytes, from, size)
    return true
  }

  private writeFurtherKeys(bytes: Uint8Array): void {
    const { cursor, extra } = this
    const view = viewOf(bytes)
    const { ccAt } = this.table
    cursor.enter(view, ccAt, skipValue(view, ccAt, bytes.length), Code.list8)
    let count = 0
    while (cursor.left > 0) {
      if (writeKey(extra, bytes, view, cursor.at)) count++
      cursor.next()
    }
    extra.view.setUint8(0, count)
  }
}

const noBytes = new Uint8Array(0)

function isUint(code: number): boolean {
  return code === Code.uint || code === Code.smallUint || code === Code.uint0
}

function readUint(view: DataView, at: number): number {
  const code = view.getUint8(at)
  if (code === Code.uint) return view.getUint32(at + 1)
  if (code === Code.smallUint) return view.getUint8(at + 1)
  if (code === Code.uint0) return 0
  throw new DecodeError(FaultCode.invalidField, 'header.ttl is no uint')
}
