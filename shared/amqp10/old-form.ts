// Streams that were written by release 7094209. It made annotations of all headers that
// begin with x-, also of those that stand for something else:
//
//   x-death                          is x-opt-deaths now
//   x-message-id, x-correlation-id   are ids that a property of 1.0 can hold
//
// They are told by their header section, a list with 32-bit sizes: since then it has 8-bit ones.

import { Buffer } from 'node:buffer'
import { viewOf } from '../bytes/view.ts'
import { Writer } from '../bytes/writer.ts'
import { Code } from './constructors.ts'
import { toAmqp10Deaths } from './deaths.ts'
import { fromAmqp10 } from './fields.ts'
import { writeSection } from './properties-to-sections.ts'
import type { SectionScan } from './sections.ts'
import { Section } from './sections.ts'
import type { AmqpMap } from './value.ts'
import { entryOf, list, map, NULL, symbol } from './value.ts'
import { VALUES_MAX, ValueReader } from './value-reader.ts'

/** The message in `bytes[at..end)`, which `scan` has scanned, as it is written now; undefined: it is. */
export function renewOldForm(
  bytes: Buffer,
  at: number,
  end: number,
  scan: SectionScan,
): Buffer | undefined {
  const { headerAt, headerEnd, annotationsAt, annotationsEnd, bodyAt } = scan
  const isOld = headerAt === at && viewOf(bytes).getUint32(at) === oldHeader && annotationsAt >= 0
  if (!isOld || !movedNames.some((name) => bytes.subarray(at, bodyAt).includes(name))) {
    return undefined
  }
  const section = new ValueReader(bytes, annotationsAt, annotationsEnd, VALUES_MAX).read()
  if (section.type !== 'described' || section.value.type !== 'map') return undefined
  const annotations = section.value.value
  const writer = new Writer(end - at + 256)
  writer.raw(bytes.subarray(headerAt, headerEnd))
  writeSection(writer, Section.messageAnnotations, map(annotations.flatMap(renewed)))
  if (scan.propertiesAt < 0) {
    const ids = [messageId, correlationId].map((name) => entryOf(annotations, name) ?? NULL)
    const [message = NULL, correlation = NULL] = ids
    const properties = list([message, NULL, NULL, NULL, NULL, correlation])
    writeSection(writer, Section.properties, properties)
  }
  writer.raw(bytes.subarray(annotationsEnd, end))
  return Buffer.from(writer.finish())
}

function renewed([key, value]: AmqpMap[number]): AmqpMap {
  if (key.value === messageId || key.value === correlationId) return []
  if (key.value !== 'x-death') return [[key, value]]
  const deaths = fromAmqp10(value)
  return deaths === undefined ? [] : [[symbol('x-opt-deaths'), toAmqp10Deaths(deaths)]]
}

/** `00 53 70`, and the format code of a list with 32-bit sizes. */
const oldHeader: number = 0x00537000 | Code.list32
const messageId = 'x-message-id'
const correlationId = 'x-correlation-id'
const movedNames: readonly string[] = ['x-death', messageId, correlationId]
