// What a shovel adds to the messages for a destination of AMQP 1.0.

import { Code } from '../../../shared/amqp10/constructors.ts'
import { toAmqp10 } from '../../../shared/amqp10/fields.ts'
import { ElementCursor, Section, SectionScan } from '../../../shared/amqp10/sections.ts'
import { textAt } from '../../../shared/amqp10/texts.ts'
import type { AmqpMap, AmqpValue } from '../../../shared/amqp10/value.ts'
import { binary, NULL, symbol, uint, utf8 } from '../../../shared/amqp10/value.ts'
import { encodeValue } from '../../../shared/amqp10/value-writer.ts'
import { Writer, writeU32 } from '../../../shared/bytes/writer.ts'
import type { AddressDestination, ShovelDefinition } from '../../../shared/links/shovel.ts'
import { amqp10PropertyNames } from '../../../shared/links/shovel.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { fieldOf, longField } from '../../../shared/message/value.ts'
import type { Clock } from '../../host/protocol.ts'
import type { SectionEdit } from '../ends/amqp10/destination.ts'

const scan = new SectionScan()
const cursor = new ElementCursor()
/** Only a whole message can be scanned, so this empty data section stands in for the body. */
const emptyBody = Uint8Array.of(0, 0x53, Section.data, 0xa0, 0)

/** Undefined if the shovel adds nothing. `origin` describes the shovel. */
export function sectionEdits(
  { addsForwardHeaders, addsTimestamp }: ShovelDefinition,
  end: AddressDestination,
  origin: FieldTable,
  clock: Clock,
): SectionEdit | undefined {
  const forwarded = addsForwardHeaders ? origin.filter(([key]) => key.startsWith('shovel')) : []
  const annotations = entriesOf(end.messageAnnotations, symbol)
  const application = entriesOf([...end.applicationProperties, ...forwarded], utf8)
  if (annotations.length + application.length + end.properties.length === 0 && !addsTimestamp) {
    return undefined
  }
  return (sections) => {
    const properties: FieldTable = addsTimestamp
      ? [['creation_time', longField(clock.wall())], ...end.properties]
      : end.properties
    const bytes = Buffer.concat([sections, emptyBody])
    const writer = new Writer(bytes.length + 256)
    const rewrite = (code: number, at: number, to: number, merge: Merge | undefined): void => {
      if (merge === undefined) writer.raw(bytes.subarray(at, to))
      else {
        const isMap = code !== Section.properties
        if (at < 0) cursor.left = 0
        else cursor.enterSection(bytes, at, to, isMap ? Code.map8 : Code.list8)
        writer.raw(
          Uint8Array.of(Code.described, Code.smallUlong, code, isMap ? Code.map32 : Code.list32),
        )
        const sizeAt = writer.reserve(8)
        const count = merge(bytes, writer)
        writeU32(writer.bytes, sizeAt, writer.at - sizeAt - 4)
        writeU32(writer.bytes, sizeAt + 4, count)
      }
    }
    scan.scan(bytes, 0, bytes.length)
    rewrite(Section.header, scan.headerAt, scan.headerEnd, undefined)
    rewrite(
      Section.messageAnnotations,
      scan.annotationsAt,
      scan.annotationsEnd,
      mergeMap(annotations),
    )
    rewrite(Section.properties, scan.propertiesAt, scan.propertiesEnd, mergeProperties(properties))
    rewrite(
      Section.applicationProperties,
      scan.applicationAt,
      scan.applicationEnd,
      mergeMap(application),
    )
    return writer.finish()
  }
}

/**
 * Writes the new elements of a section, whose old ones are at `cursor`, and returns their number. It decodes none,
 * since not all that publishers send can be decoded.
 */
type Merge = (bytes: Buffer, writer: Writer) => number

function entriesOf(table: FieldTable, keyOf: (name: string) => AmqpValue): AmqpMap {
  return table.map(([name, field]) => [keyOf(name), toAmqp10(field)])
}

function mergeMap(added: AmqpMap): Merge | undefined {
  if (added.length === 0) return undefined
  const names = new Set(added.map(([name]) => name.value))
  const encoded = Buffer.concat(added.flat().map((value) => encodeValue(value)))
  return (bytes, writer) => {
    let pairs = added.length
    while (cursor.left >= 2) {
      const from = cursor.at
      cursor.next()
      const nameAt = textAt(cursor.view, from)
      const isReplaced = nameAt >= 0 && names.has(bytes.toString('utf8', nameAt, cursor.at))
      cursor.next()
      if (isReplaced) continue
      writer.raw(bytes.subarray(from, cursor.at))
      pairs++
    }
    writer.raw(encoded)
    return 2 * pairs
  }
}

function mergeProperties(given: FieldTable): Merge | undefined {
  if (given.length === 0) return undefined
  return (bytes, writer) => {
    for (const name of amqp10PropertyNames) {
      const { at, left } = cursor
      if (left > 0) cursor.next()
      const value = propertyIn(given, name)
      writer.raw(
        value === undefined && left > 0
          ? bytes.subarray(at, cursor.at)
          : encodeValue(value ?? NULL),
      )
    }
    return amqp10PropertyNames.length
  }
}

/** The property with the type that the standard gives it. */
function propertyIn(given: FieldTable, name: string): AmqpValue | undefined {
  const value = fieldOf(given, name)?.value
  if (typeof value === 'number') {
    return name === 'group_sequence' ? uint(value) : { type: 'timestamp', value }
  }
  if (typeof value !== 'string') return undefined
  if (name === 'user_id') return binary(Buffer.from(value))
  return name.startsWith('content_') ? symbol(value) : utf8(value)
}
