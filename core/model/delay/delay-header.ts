// The header `x-delay`: for how many milliseconds an exchange delays a message. Every type of value
// is understood that the delayed-message plugin of RabbitMQ takes.

import type { Writer } from '../../../shared/bytes/writer.ts'
import { decodeHeader, PropertyScan, writeWithHeaders } from '../../../shared/message/properties.ts'
import type { FieldValue } from '../../../shared/message/value.ts'
import { integerOf } from '../../../shared/message/value.ts'

const headerName = 'x-delay'
const headerKey = new TextEncoder().encode(headerName)
/** Nearly 9000 years: the time when it is due still has to be a valid date. */
export const delayMsMax: number = 2 ** 48
const scan = new PropertyScan()

/**
 * Reads the delay from the (well-formed) properties at `bytes[at, at + size)`, in whole
 * milliseconds. 0: there is none, or it is not a number. Negative: the message has been delayed
 * already.
 */
export function delayOf(bytes: Uint8Array, at: number, size: number): number {
  scan.scan(bytes, at, size)
  const field = decodeHeader(scan, bytes, headerKey)
  return field === undefined ? 0 : Math.min(numberIn(field), delayMsMax)
}

/**
 * Appends the properties and marks the message as delayed already: like the plugin, by a negative
 * `x-delay`.
 */
export function writeWithServedDelay(
  writer: Writer,
  bytes: Uint8Array,
  at: number,
  size: number,
  delayMs: number,
): void {
  const type = delayMs > 0x7fff_ffff ? 'l' : 'I'
  writeWithHeaders(writer, bytes, at, size, [[headerName, { type, value: -delayMs }]])
}

function numberIn(field: FieldValue): number {
  const integer = integerOf(field)
  if (integer !== undefined) return Number(integer)
  if (field.type === 'f' || field.type === 'd') return whole(field.value)
  if (field.type === 'D') return whole(field.value.unscaled / 10 ** field.value.scale)
  if (field.type !== 'S' || typeof field.value !== 'string') return 0
  return /^[+-]?\d+(\.\d+)?$/.test(field.value) ? whole(Number(field.value)) : 0
}

function whole(value: number): number {
  return Number.isFinite(value) ? Math.trunc(value) : 0
}
