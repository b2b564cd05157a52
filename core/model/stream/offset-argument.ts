// The argument x-stream-offset: where in a stream a consumer begins to read.

import type { FieldTable, FieldValue } from '../../../shared/message/value.ts'
import { fieldOf, integerOf } from '../../../shared/message/value.ts'
import { intervalMs } from '../../../shared/stream/interval.ts'
import type { OffsetSpec } from '../../../shared/stream/log-cursor.ts'

/**
 * Reads the argument: `first`, `last`, `next` (the default), an interval before now (`5m`), a
 * timestamp, or an offset. A negative offset is a number of messages before the end. `now` is in
 * milliseconds since 1970. Returns a string, the reason, if the argument is not valid.
 */
export function offsetSpecOf(args: FieldTable, now: number): OffsetSpec | string {
  const field = fieldOf(args, 'x-stream-offset')
  if (field === undefined) return { kind: 'next' }
  const integer = integerOf(field)
  if (integer !== undefined) {
    const value = Number(integer)
    return value < 0 ? { kind: 'fromEnd', value: -value } : { kind: 'offset', value }
  }
  if (field.type === 'T') return { kind: 'timestamp', value: Number(field.value) * 1000 }
  if (field.type !== 'S') return `{invalid_offset_arg,${field.type}}`
  return offsetSpecOfText(field, now)
}

function offsetSpecOfText(field: FieldValue, now: number): OffsetSpec | string {
  const text = String(field.value)
  if (text === 'first' || text === 'last' || text === 'next') return { kind: text }
  const ms = intervalMs(text)
  return ms === undefined ? 'invalid_max_age' : { kind: 'timestamp', value: now - ms }
}
