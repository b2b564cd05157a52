// An entry (shared/bus/wire.ts) as a message of AMQP 1.0: what clients of 1.0 are sent, and what streams
// keep. Header and annotations are made anew each time; a 1.0 publisher's other sections stay as they were.

import type { Arena } from '../bus/arena.ts'
import { acquiredShift, deliveredCountMax, EntryFlag, EntryForm, failedShift } from '../bus/wire.ts'
import { DecodeError } from '../bytes/decode-error.ts'
import { Scratch } from '../bytes/scratch.ts'
import { isUtf8 } from '../bytes/utf8.ts'
import { viewOf } from '../bytes/view.ts'
import { Writer } from '../bytes/writer.ts'
import { writeValue } from '../message/field-table.ts'
import { NativePart } from '../message/native-part.ts'
import { decodeHeaders, PropertyFlag, PropertyScan } from '../message/properties.ts'
import { sentTimeName } from '../message/time-stamps.ts'
import type { FieldValue } from '../message/value.ts'
import { withAnnotations } from './added-annotations.ts'
import { Code } from './constructors.ts'
import { writeField } from './field-writer.ts'
import { headerValueOf } from './fields.ts'
import { Amqp10Form, BodyLayout } from './native-form.ts'
import type { ConvertedProperties, Origin } from './properties-to-sections.ts'
import {
  annotationsOf,
  encodeEntries,
  propertiesToSections,
  ttlOf,
} from './properties-to-sections.ts'
import { ElementCursor, Section, SectionScan } from './sections.ts'
import { offsetName } from './stored-annotations.ts'
import type { AmqpMap, AmqpValue } from './value.ts'
import { VALUES_MAX, ValueReader } from './value-reader.ts'
import { encodeValue } from './value-writer.ts'

/**
 * Converts one entry after another. After `convert`: the message is `head`, then the entry's body
 * region, then `tailSize` bytes of `tail` at `tailAt`. Everything is reused.
 */
export class EntryToSections {
  readonly head: Scratch
  tail: Uint8Array
  tailAt: number
  tailSize: number
  /** How the body region lies in the message: BodyLayout. */
  layout: number
  /** A client of 0-9-1 says that the body is sections: `checkBody` finds out. */
  isClaimed: boolean
  /** The publisher's own sections, where it was one of AMQP 1.0. */
  readonly form: Amqp10Form
  private readonly native: NativePart
  private readonly scan: PropertyScan
  private readonly cursor: ElementCursor
  private durable: boolean
  private priority: number
  private ttl: number
  /** Where the offset of a message from a stream is, eight bytes; -1 for others. */
  private offsetAt: number
  // The last properties that were converted.
  private lastProps: Uint8Array
  private lastOrigin: Origin
  private last: ConvertedProperties | undefined

  constructor() {
    this.head = new Scratch(1024)
    this.tail = noBytes
    this.tailAt = 0
    this.tailSize = 0
    this.layout = BodyLayout.data
    this.isClaimed = false
    this.form = new Amqp10Form()
    this.native = new NativePart()
    this.scan = new PropertyScan()
    this.cursor = new ElementCursor()
    this.durable = false
    this.priority = -1
    this.ttl = -1
    this.offsetAt = -1
    this.lastProps = noBytes
    this.lastOrigin = { isMqtt: false, died: false }
    this.last = undefined
  }

  // HOT: once per delivery
  /**
   * Converts the entry whose words are at `words[at..]`; `flags` are those of its deliver record. `sentAt` becomes an
   * annotation.
   */
  convert(arena: Arena, words: Int32Array, at: number, flags: number, sentAt?: number): void {
    const bytes = arena.slab(words[at] as number)
    const exchangeAndKeySize = words[at + 2] as number
    const extraSize = words[at + 3] as number
    const propsSize = words[at + 4] as number
    const entryAt = words[at + 1] as number
    const bodySize = words[at + 5] as number
    this.convertHead(bytes, entryAt, exchangeAndKeySize, extraSize, propsSize, flags)
    if (sentAt !== undefined) this.addSentTime(sentAt)
    if (this.isClaimed) {
      const bodyAt = entryAt + exchangeAndKeySize + extraSize + propsSize
      this.checkBody(bytes, bodyAt, words[at + 6] === 0 ? bodySize : -1)
    }
    if (this.layout !== BodyLayout.data) return
    const { head } = this
    head.reserve(8)
    head.at = writeDataHead(head.view, head.at, bodySize)
  }

  // HOT: once per delivery
  /** All that comes before the body's sections, of the entry whose first bytes are at `entryAt`. */
  convertHead(
    bytes: Uint8Array,
    entryAt: number,
    exchangeAndKeySize: number,
    extraSize: number,
    propsSize: number,
    flags: number,
  ): void {
    const extraAt = entryAt + exchangeAndKeySize
    const propsAt = extraAt + extraSize
    this.head.at = 0
    this.tailSize = 0
    this.isClaimed = false
    this.offsetAt = -1
    const { native } = this
    native.look(bytes, extraAt, extraSize)
    if (native.form === EntryForm.amqp10) {
      this.form.read(bytes, native.at, native.end)
      this.fromOwnSections(bytes, entryAt, propsAt, propsSize, flags)
    } else {
      const isMqtt = native.form === EntryForm.mqtt
      this.fromProperties(bytes, entryAt, propsAt, propsSize, flags, isMqtt)
    }
  }

  /** `head` begins with what `writeHeader` and `writeAnnotations` have written. */
  private addSentTime(sentAt: number): void {
    const { head } = this
    const at = 5 + head.view.getUint8(4)
    const end = at + 8 + head.view.getUint32(at + 4)
    const added = {
      name: sentTimeName,
      value: { type: 'long', value: sentAt },
      overwrites: true,
    } as const
    const bytes = withAnnotations(head.bytes.subarray(0, head.at), at, end, [added])
    head.at = 0
    head.copy(bytes, 0, bytes.length)
  }

  private fromOwnSections(
    bytes: Uint8Array,
    entryAt: number,
    propsAt: number,
    propsSize: number,
    flags: number,
  ): void {
    const { form, head } = this
    this.readProps(bytes, propsAt, propsSize)
    if (form.isStored) this.offsetAt = this.scan.headersAt + offsetValueAt
    this.writeHeader(flags)
    // Deaths, and what consumers have said of the message (modified) when they gave it back.
    const mayHaveMore = (flags & (EntryFlag.died | EntryFlag.redelivered)) !== 0
    if (mayHaveMore && this.scan.headersAt >= 0) {
      this.mergeAnnotations(bytes, entryAt, propsAt, propsSize, flags)
    } else this.copyAnnotations(bytes, entryAt, flags)
    head.copy(bytes, form.bareAt, form.bareSize)
    this.layout = form.layout
    this.tail = bytes
    this.tailAt = form.footerAt
    this.tailSize = form.footerSize
  }

  private fromProperties(
    bytes: Uint8Array,
    entryAt: number,
    propsAt: number,
    propsSize: number,
    flags: number,
    isMqtt: boolean,
  ): void {
    const view = viewOf(bytes)
    this.layout = BodyLayout.data
    if ((view.getUint16(propsAt) & ~plainProperties) === 0) {
      this.readProps(bytes, propsAt, propsSize)
      this.writeHeader(flags)
      this.writeAnnotations(noBytes, 0, 0, 0, bytes, entryAt, flags)
      return
    }
    const died = (flags & EntryFlag.died) !== 0
    const sections = this.converted(bytes, propsAt, propsSize, isMqtt, died)
    this.durable = sections.durable
    this.priority = sections.priority
    this.ttl = sections.ttl
    this.writeHeader(flags)
    const { annotations, annotationValues, bare } = sections
    const size = annotations.length
    this.writeAnnotations(annotations, 0, size, annotationValues, bytes, entryAt, flags)
    this.head.copy(bare, 0, bare.length)
    this.isClaimed = sections.encoded
  }

  /**
   * Takes a body that should be sections, and is none, for data: clients of 1.0 could not read it. `size`:
   * -1 for one that does not lie in one piece, and is believed.
   */
  checkBody(bytes: Uint8Array, at: number, size: number): void {
    const isSections = size < 0 || isBody(bytes, at, at + size)
    this.layout = isSections ? BodyLayout.encoded : BodyLayout.data
  }

  // One message in many is like the one before, but for its body.
  private converted(
    bytes: Uint8Array,
    at: number,
    size: number,
    isMqtt: boolean,
    died: boolean,
  ): ConvertedProperties {
    const { last, lastProps, lastOrigin } = this
    let same = lastProps.length === size && lastOrigin.isMqtt === isMqtt && lastOrigin.died === died
    for (let i = 0; same && i < size; i++) same = lastProps[i] === bytes[at + i]
    if (same && last !== undefined) return last
    const props = Uint8Array.prototype.slice.call(bytes, at, at + size)
    const origin = { isMqtt, died }
    // The conversion comes first, so that nothing is remembered if it throws.
    this.last = propertiesToSections(props, 0, size, origin)
    this.lastOrigin = origin
    this.lastProps = props
    return this.last
  }

  private readProps(bytes: Uint8Array, at: number, size: number): void {
    const { scan } = this
    scan.scan(bytes, at, size)
    this.durable = scan.persistent
    this.priority = scan.priority
    this.ttl = scan.expirationAt < 0 ? -1 : ttlOf(bytes, at)
  }

  // HOT: once per delivery
  private writeHeader(flags: number): void {
    const { head } = this
    head.reserve(32)
    const { view } = head
    const from = head.at
    const count = (flags >>> failedShift) & deliveredCountMax
    view.setUint32(from, (Code.smallUlong << 16) | (Section.header << 8) | Code.list8)
    view.setUint8(from + 5, 5)
    view.setUint8(from + 6, this.durable ? Code.true : Code.false)
    let to = from + 7
    if (this.priority < 0) view.setUint8(to++, Code.null)
    else {
      view.setUint16(to, (Code.ubyte << 8) | this.priority)
      to += 2
    }
    to = encodeUint(view, to, this.ttl)
    const first = (flags & (EntryFlag.redelivered | EntryFlag.died)) === 0 && count === 0
    view.setUint8(to++, first ? Code.true : Code.false)
    to = encodeUint(view, to, count)
    view.setUint8(from + 4, to - from - 5)
    head.at = to
  }

  // The publisher's own annotations, but for those that are made anew.
  private copyAnnotations(bytes: Uint8Array, entryAt: number, flags: number): void {
    const { form, cursor } = this
    if (form.annotationsSize === 0) {
      this.writeAnnotations(noBytes, 0, 0, 0, bytes, entryAt, flags)
      return
    }
    const end = form.annotationsAt + form.annotationsSize
    cursor.enterSection(bytes, form.annotationsAt, end, Code.map8)
    const from = cursor.at
    const values = cursor.left
    while (cursor.left >= 2) {
      if (isMadeAnew(cursor.view, cursor.at, flags)) {
        const own = this.ownAnnotations(bytes, flags)
        const { annotations, annotationValues } = encodeEntries(own)
        const size = annotations.length
        this.writeAnnotations(annotations, 0, size, annotationValues, bytes, entryAt, flags)
        return
      }
      cursor.next()
      cursor.next()
    }
    this.writeAnnotations(bytes, from, cursor.at - from, values, bytes, entryAt, flags)
  }

  // What has come into the headers since it was published goes with the publisher's own annotations.
  private mergeAnnotations(
    bytes: Uint8Array,
    entryAt: number,
    propsAt: number,
    propsSize: number,
    flags: number,
  ): void {
    const headers = decodeHeaders(bytes, propsAt, propsSize)
    // Of equal keys the first counts, and is compared only once.
    const fields = new Map(headers.toReversed())
    const own = this.ownAnnotations(bytes, flags).filter(([key, value]) => {
      const field = fields.get(String(key.value))
      fields.delete(String(key.value))
      return isUnchanged(headerValueOf(key, value), field)
    })
    const known = new Set([...own.map(([key]) => key.value), ...idHeaders])
    for (const [key] of readLastMap(bytes, this.form.bareAt, this.form.bareSize))
      known.add(key.value)
    const made = annotationsOf(headers, (flags & EntryFlag.died) !== 0)
    const all = [...own, ...made.filter(([key]) => !known.has(key.value))]
    const { annotations, annotationValues } = encodeEntries(all)
    const size = annotations.length
    this.writeAnnotations(annotations, 0, size, annotationValues, bytes, entryAt, flags)
  }

  private ownAnnotations(bytes: Uint8Array, flags: number): AmqpMap {
    const { annotationsAt, annotationsSize } = this.form
    if (annotationsSize === 0) return []
    const names = [...madeAnew(flags), ...((flags & EntryFlag.died) === 0 ? [] : ['x-opt-deaths'])]
    const entries = readLastMap(bytes, annotationsAt, annotationsSize)
    return entries.filter(([key]) => !names.includes(String(key.value)))
  }

  // HOT: once per delivery
  /** Writes message-annotations: `values` values in `from[at..at + size)`, then exchange and routing key. */
  private writeAnnotations(
    from: Uint8Array,
    at: number,
    size: number,
    values: number,
    entry: Uint8Array,
    entryAt: number,
    flags: number,
  ): void {
    const { head } = this
    const acquired = flags >>> acquiredShift
    const count = (flags >>> failedShift) & deliveredCountMax
    head.reserve(size + 700)
    const { view, bytes } = head
    const begin = head.at
    view.setUint32(begin, (Code.smallUlong << 16) | (Section.messageAnnotations << 8) | Code.map32)
    head.at = begin + 12
    if (size > 0) head.copy(from, at, size)
    bytes.set(exchangeKey, head.at)
    head.at += exchangeKey.length
    // A shortstr is a str8-utf8 but for the format code, which ends the key's bytes.
    const exchangeSize = 1 + (entry[entryAt] as number)
    head.copy(entry, entryAt, exchangeSize)
    bytes.set(routingKeyKey, head.at)
    head.at += routingKeyKey.length
    const keyAt = entryAt + exchangeSize
    const keySize = 1 + (entry[keyAt] as number)
    // Strict clients would fail at a string that is not UTF-8, each time that they get the message.
    if (!isUtf8(entry, keyAt + 1, keyAt + keySize)) bytes[head.at - 1] = Code.binary8
    head.copy(entry, keyAt, keySize)
    let total = values + 4
    if (acquired > 0) {
      total += 4
      this.writeCount('x-delivery-count', count)
      this.writeCount('x-acquired-count', acquired)
    }
    if (this.offsetAt >= 0) {
      total += 2
      bytes.set(offsetKey, head.at)
      head.at += offsetKey.length
      head.copy(entry, this.offsetAt, 8)
    }
    view.setUint32(begin + 4, head.at - begin - 8)
    view.setUint32(begin + 8, total)
  }

  private writeCount(name: string, count: number): void {
    const { head } = this
    head.u8(Code.symbol8)
    head.u8(name.length)
    for (let i = 0; i < name.length; i++) head.u8(name.charCodeAt(i))
    head.reserve(9)
    head.view.setUint8(head.at, 0x81)
    head.view.setInt32(head.at + 1, 0)
    head.view.setInt32(head.at + 5, count)
    head.at += 9
  }
}

// HOT: once per message
/** Writes what stands in front of a body that is one data section; returns the position behind. */
export function writeDataHead(view: DataView, at: number, bodySize: number): number {
  view.setUint16(at, Code.smallUlong)
  view.setUint8(at + 2, Section.data)
  if (bodySize < 256) {
    view.setUint16(at + 3, (Code.binary8 << 8) | bodySize)
    return at + 5
  }
  view.setUint8(at + 3, Code.binary32)
  view.setUint32(at + 4, bodySize)
  return at + 8
}

function isBody(bytes: Uint8Array, at: number, end: number): boolean {
  const scan = new SectionScan()
  try {
    scan.scan(bytes, at, end)
  } catch (error) {
    if (error instanceof DecodeError) return false
    throw error
  }
  return scan.bodyAt === at
}

/**
 * The entries of the last section in `bytes[at, at + size)`; none where it is no map. Values are not checked when
 * a message is published, and a malformed one must not close the connection of each consumer that gets it.
 */
function readLastMap(bytes: Uint8Array, at: number, size: number): AmqpMap {
  const sections = new ValueReader(bytes, at, at + size, VALUES_MAX)
  let section: AmqpValue | undefined
  try {
    while (!sections.done()) section = sections.read()
  } catch (error) {
    if (error instanceof DecodeError) return []
    throw error
  }
  return section?.type === 'described' && section.value.type === 'map' ? section.value.value : []
}

/** Whether the header that a publisher's annotation was made into is still what it was, or not there. */
function isUnchanged(value: AmqpValue, field: FieldValue | undefined): boolean {
  if (field === undefined) return true
  const encoded = encodeValue(value)
  ownField.at = 0
  try {
    if (!writeField(ownField, encoded, viewOf(encoded), 0)) return true
  } catch (error) {
    if (error instanceof DecodeError) return true
    throw error
  }
  const writer = new Writer(64)
  writeValue(writer, field)
  return Buffer.compare(writer.finish(), ownField.bytes.subarray(0, ownField.at)) === 0
}

const ownField = new Scratch(256)

/** Properties that are told by the header section alone. */
const plainProperties: number =
  PropertyFlag.deliveryMode | PropertyFlag.priority | PropertyFlag.expiration

/** Headers that stand for ids which no property of 0-9-1 can hold: they are no annotations. */
const idHeaders: readonly string[] = ['x-message-id', 'x-correlation-id']

/** Annotations that the broker writes itself. */
const placeNames: readonly string[] = ['x-exchange', 'x-routing-key']
const countedNames: readonly string[] = [...placeNames, 'x-delivery-count', 'x-acquired-count']

function madeAnew(flags: number): readonly string[] {
  return flags >>> acquiredShift > 0 ? countedNames : placeNames
}

// HOT: once per annotation and delivery
function isMadeAnew(view: DataView, at: number, flags: number): boolean {
  if (view.getUint8(at) !== Code.symbol8) return false
  const size = view.getUint8(at + 1)
  for (const name of madeAnew(flags)) {
    if (name.length !== size) continue
    let same = true
    for (let i = 0; same && i < size; i++) same = view.getUint8(at + 2 + i) === name.charCodeAt(i)
    if (same) return true
  }
  return false
}

function encodeUint(view: DataView, at: number, value: number): number {
  if (value < 0) view.setUint8(at, Code.null)
  else if (value === 0) view.setUint8(at, Code.uint0)
  else if (value < 256) {
    view.setUint16(at, (Code.smallUint << 8) | value)
    return at + 2
  } else {
    view.setUint8(at, Code.uint)
    view.setUint32(at + 1, value)
    return at + 5
  }
  return at + 1
}

/** A symbol, and the format code of the value behind it. */
function keyBytes(name: string, code: number): Uint8Array {
  return Uint8Array.from([Code.symbol8, name.length, ...Buffer.from(name, 'latin1'), code])
}

const exchangeKey = keyBytes('x-exchange', Code.utf8)
const routingKeyKey = keyBytes('x-routing-key', Code.utf8)
const offsetKey = keyBytes(offsetName, Code.long)
/** In a header table that begins with the offset: behind size, name and type letter. */
const offsetValueAt: number = 4 + 1 + offsetName.length + 1
const noBytes = new Uint8Array(0)

/**
 * The whole message that `out` has converted, for bodies whose sections do not lie in one piece. `entry`:
 * the bytes that the entry began in; `body`: its body region.
 */
export function joinDataSections(
  out: EntryToSections,
  entry: Uint8Array,
  body: Uint8Array,
): Uint8Array {
  const parts: Uint8Array[] = [out.head.bytes.slice(0, out.head.at)]
  let from = 0
  out.form.forEachHead(entry, (at, headSize, dataSize) => {
    parts.push(entry.slice(at, at + headSize), body.subarray(from, from + dataSize))
    from += dataSize
  })
  parts.push(entry.slice(out.tailAt, out.tailAt + out.tailSize))
  return Buffer.concat(parts)
}
