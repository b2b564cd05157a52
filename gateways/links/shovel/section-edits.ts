// What a shovel adds to the messages for a destination of AMQP 1.0.

import { toAmqp10 } from '../../../shared/amqp10/fields.ts'
import { writeSection } from '../../../shared/amqp10/properties-to-sections.ts'
import { Section, SectionScan } from '../../../shared/amqp10/sections.ts'
import type { AmqpMap, AmqpValue } from '../../../shared/amqp10/value.ts'
import { binary, list, map, NULL, symbol, uint, utf8 } from '../../../shared/amqp10/value.ts'
import { VALUES_MAX, ValueReader } from '../../../shared/amqp10/value-reader.ts'
import { Writer } from '../../../shared/bytes/writer.ts'
import type { AddressDestination, ShovelDefinition } from '../../../shared/links/shovel.ts'
import { amqp10PropertyNames } from '../../../shared/links/shovel.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { fieldOf, longField } from '../../../shared/message/value.ts'
import type { Clock } from '../../host/protocol.ts'
import type { SectionEdit } from '../ends/amqp10/destination.ts'

const scan = new SectionScan()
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
        const section = at < 0 ? NULL : new ValueReader(bytes, at, to, VALUES_MAX).read()
        writeSection(writer, code, merge(section.type === 'described' ? section.value : NULL))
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

/** Gets the value of a section, which is null if the message has none, and gives the new one. */
type Merge = (old: AmqpValue) => AmqpValue

function entriesOf(table: FieldTable, keyOf: (name: string) => AmqpValue): AmqpMap {
  return table.map(([name, field]) => [keyOf(name), toAmqp10(field)])
}

function mergeMap(added: AmqpMap): Merge | undefined {
  if (added.length === 0) return undefined
  return (old) => {
    const entries = old.type === 'map' ? old.value : []
    const kept = entries.filter(([key]) => added.every(([name]) => name.value !== key.value))
    return map([...kept, ...added])
  }
}

function mergeProperties(given: FieldTable): Merge | undefined {
  if (given.length === 0) return undefined
  return (old) => {
    const fields = old.type === 'list' ? old.value : []
    return list(amqp10PropertyNames.map((name, i) => propertyIn(given, name) ?? fields[i] ?? NULL))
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
