// Adds message annotations to a message of AMQP 1.0. Everything else keeps its bytes.

import { Writer, writeU32 } from '../bytes/writer.ts'
import { Code } from './constructors.ts'
import { ElementCursor, Section } from './sections.ts'
import { isText } from './texts.ts'
import type { AmqpValue } from './value.ts'
import { symbol } from './value.ts'
import { writeValue } from './value-writer.ts'

export interface AddedAnnotation {
  readonly name: string
  readonly value: AmqpValue
  /** False: if the message has an annotation of this name, that one stays. */
  readonly overwrites: boolean
}

const cursor = new ElementCursor()

/**
 * Returns a copy of `bytes`, which has its message annotations from `at` to `end`. If these are the same, it has none,
 * and they belong there. Throws DecodeError if they are malformed.
 */
export function withAnnotations(
  bytes: Uint8Array,
  at: number,
  end: number,
  added: readonly AddedAnnotation[],
): Uint8Array {
  const writer = new Writer(bytes.length + 256)
  writer.range(bytes, 0, at)
  writer.u32((Code.smallUlong << 16) | (Section.messageAnnotations << 8) | Code.map32)
  const sizeAt = writer.reserve(8)
  let missing = added
  let count = 0
  if (end > at) cursor.enterSection(bytes, at, end, Code.map8)
  while (end > at && cursor.left >= 2) {
    const from = cursor.at
    cursor.next()
    cursor.next()
    const same = added.find(({ name }) => isText(cursor.view, from, name))
    if (same?.overwrites === true) continue
    if (same !== undefined) missing = missing.filter((each) => each !== same)
    writer.range(bytes, from, cursor.at)
    count++
  }
  for (const { name, value } of missing) {
    writeValue(writer, symbol(name))
    writeValue(writer, value)
  }
  writeU32(writer.bytes, sizeAt, writer.at - sizeAt - 4)
  writeU32(writer.bytes, sizeAt + 4, 2 * (count + missing.length))
  writer.range(bytes, end, bytes.length)
  return writer.bytes.subarray(0, writer.at)
}
