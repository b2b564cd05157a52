// The header table that a message of AMQP 1.0 has in 0-9-1: annotations that begin with x- first, then
// ids that no property can hold, then the application properties.

import { DecodeError } from '../bytes/decode-error.ts'
import type { Scratch } from '../bytes/scratch.ts'
import { viewOf } from '../bytes/view.ts'
import { Writer } from '../bytes/writer.ts'
import { FieldTag, writeValue } from '../message/field-table.ts'
import { deliveryTimeHeader } from '../message/properties.ts'
import { receivedTimeAnnotation, receivedTimeHeader } from '../message/time-stamps.ts'
import { Code } from './constructors.ts'
import { fromAmqp10Deaths } from './deaths.ts'
import { FaultCode } from './fault.ts'
import { checkHeadSize, writeField, writeKey } from './field-writer.ts'
import type { SectionScan } from './sections.ts'
import { ElementCursor } from './sections.ts'
import { offsetName } from './stored-annotations.ts'
import { asciiOf, idFits, isText, textAt, textSize, writeText } from './texts.ts'
import { ValueReader } from './value-reader.ts'

const smallTableBytes = 16 * 1024
/** Outside of arrays, no value grows by more: a ulong of 0 has one byte, and nine in a table. */
const growthMax = 9

/** Writes one table after another; the fields are of the last. */
export class HeaderTable {
  /** Where the value of the annotation x-basic-type is, the type of 0-9-1; -1: it is not there. */
  typeAt: number
  /** The same of x-cc, the further routing keys. */
  ccAt: number
  /** Where the offset belongs in the table of a message from a stream: eight bytes. */
  offsetAt: number
  hasDeliveryTime: boolean = false
  /** An annotation has become that header, so an application property of its name is left out. */
  private hasReceivedTime = false
  private out: Scratch
  private readonly cursor: ElementCursor

  constructor(out: Scratch) {
    this.typeAt = -1
    this.ccAt = -1
    this.offsetAt = -1
    this.out = out
    this.cursor = new ElementCursor()
  }

  // HOT: once per publish with properties
  /**
   * Appends the table of the message that `scan` has scanned in `bytes`; false when it is empty, and then
   * nothing is appended. `messageIdAt`, `correlationIdAt`: where these values are, -1 for none.
   * `isStored`: the message is from a stream.
   */
  write(
    bytes: Uint8Array,
    scan: SectionScan,
    messageIdAt: number,
    correlationIdAt: number,
    isStored: boolean,
  ): boolean {
    const { out, cursor } = this
    const view = viewOf(bytes)
    const begin = out.at
    this.typeAt = -1
    this.ccAt = -1
    this.hasDeliveryTime = false
    this.hasReceivedTime = false
    out.reserve(64)
    out.at += 4
    if (isStored) this.writeOffset()
    if (scan.annotationsAt >= 0) {
      cursor.enterSection(bytes, scan.annotationsAt, scan.annotationsEnd, Code.map8)
      while (cursor.left >= 2) {
        const keyAt = cursor.at
        cursor.next()
        const valueAt = cursor.at
        cursor.next()
        this.writeAnnotation(bytes, view, keyAt, valueAt, isStored)
      }
    }
    this.writeLongId(bytes, view, messageIdAt, 'x-message-id')
    this.writeLongId(bytes, view, correlationIdAt, 'x-correlation-id')
    if (scan.applicationAt >= 0) {
      cursor.enterSection(bytes, scan.applicationAt, scan.applicationEnd, Code.map8)
      while (cursor.left >= 2) {
        const keyAt = cursor.at
        cursor.next()
        const valueAt = cursor.at
        cursor.next()
        if (this.hasReceivedTime && isText(view, keyAt, receivedTimeHeader)) continue
        this.writeEntry(bytes, view, keyAt, valueAt)
      }
    }
    const size = out.at - begin - 4
    if (size > smallTableBytes) checkGrowth(size, scan)
    if (size === 0) out.at = begin
    else out.view.setUint32(begin, size)
    return size > 0
  }

  private writeOffset(): void {
    const { out } = this
    writeText(out, offsetName)
    out.view.setUint8(out.at, FieldTag.int64)
    this.offsetAt = out.at + 1
    out.at += 9
  }

  private writeEntry(bytes: Uint8Array, view: DataView, keyAt: number, valueAt: number): void {
    const { out } = this
    const begin = out.at
    if (!writeKey(out, bytes, view, keyAt)) return
    if (!writeField(out, bytes, view, valueAt)) out.at = begin
  }

  private writeAnnotation(
    bytes: Uint8Array,
    view: DataView,
    keyAt: number,
    valueAt: number,
    isStored: boolean,
  ): void {
    const { out } = this
    const nameAt = textAt(view, keyAt)
    const size = textSize(view, keyAt)
    // Keys are symbols; ulong keys are reserved, and mean nothing here.
    if (nameAt < 0 || size < 2 || size > 255 || view.getUint16(nameAt) !== 0x782d) return
    const name = asciiOf(view, nameAt, size)
    const isTimestamp = view.getUint8(valueAt) === Code.timestamp
    if (name === 'x-cc') {
      if (!isStored) checkFurtherKeys(view, valueAt)
      this.ccAt = valueAt
      const begin = out.at
      writeText(out, 'CC')
      if (!writeField(out, bytes, view, valueAt)) out.at = begin
    } else if (name === 'x-basic-type') this.typeAt = valueAt
    else if (name === 'x-opt-deaths') this.writeDeaths(bytes, valueAt)
    else if (name === receivedTimeAnnotation) {
      this.hasReceivedTime = isTimestamp
      if (isTimestamp) this.writeMilliseconds(receivedTimeHeader, view, valueAt)
    } else if (name === deliveryTimeHeader && !isStored) {
      this.hasDeliveryTime = true
      if (isTimestamp) this.writeMilliseconds(name, view, valueAt)
      else this.writeEntry(bytes, view, keyAt, valueAt)
    } else if (!isInternal(name) && !(isStored && name === offsetName)) {
      this.writeEntry(bytes, view, keyAt, valueAt)
    }
  }

  /** Writes a timestamp as a long, since those of 0-9-1 have whole seconds. */
  private writeMilliseconds(name: string, view: DataView, at: number): void {
    const { out } = this
    writeText(out, name)
    out.reserve(9)
    out.view.setUint8(out.at, FieldTag.int64)
    out.view.setBigInt64(out.at + 1, view.getBigInt64(at + 1))
    out.at += 9
  }

  private writeDeaths(bytes: Uint8Array, at: number): void {
    const deaths = fromAmqp10Deaths(new ValueReader(bytes, at, this.cursor.at).read())
    if (deaths === undefined) return
    const writer = new Writer(256)
    writeValue(writer, deaths)
    writeText(this.out, 'x-death')
    this.out.copy(writer.bytes, 0, writer.at)
    checkHeadSize(this.out)
  }

  // An id that is binary, or text that no shortstr holds, goes into a header.
  private writeLongId(bytes: Uint8Array, view: DataView, at: number, header: string): void {
    if (at < 0 || idFits(view, at)) return
    const { out } = this
    const code = view.getUint8(at)
    writeText(out, header)
    const from = out.at
    writeField(out, bytes, view, at)
    // RabbitMQ's type for binary ids; elsewhere binary becomes text.
    if (code === Code.binary8 || code === Code.binary32) out.view.setUint8(from, FieldTag.bytes)
  }
}

/** An array of a few bytes can have a thousand elements, so a message of 1 KB could become one of 1 MB. */
function checkGrowth(tableBytes: number, scan: SectionScan): void {
  const sizeOf = (at: number, end: number): number => (at < 0 ? 0 : end - at)
  const given =
    sizeOf(scan.annotationsAt, scan.annotationsEnd) +
    sizeOf(scan.propertiesAt, scan.propertiesEnd) +
    sizeOf(scan.applicationAt, scan.applicationEnd)
  if (tableBytes > smallTableBytes + growthMax * given)
    throw new DecodeError(FaultCode.invalidField, 'the properties of the message are too large')
}

/** Annotations that brokers make: they are not to come back as a client's own headers. */
function isInternal(name: string): boolean {
  return (
    name.startsWith('x-basic-') ||
    name === 'x-routing-key' ||
    name === 'x-exchange' ||
    name === 'x-death'
  )
}

function checkFurtherKeys(view: DataView, at: number): void {
  const code = view.getUint8(at)
  const isList = code === Code.list8 || code === Code.list32 || code === Code.list0
  const cursor = new ElementCursor()
  if (isList) cursor.enter(view, at, view.byteLength, Code.list8)
  let good = isList && cursor.left < 256
  while (good && cursor.left > 0) {
    const keyAt = cursor.at
    cursor.next()
    good = textAt(view, keyAt) >= 0 && textSize(view, keyAt) < 256
  }
  if (!good) {
    throw new DecodeError(FaultCode.invalidField, "message annotation 'x-cc' is no list of strings")
  }
}
