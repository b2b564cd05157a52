// Field tables as JSON and back: arguments of queues, exchanges and bindings, and headers of messages. JSON
// values get the types that RabbitMQ gives them: whole numbers are 64-bit, all others doubles.

import { Buffer, isUtf8 } from 'node:buffer'
import { longToJson } from '../exact-json.ts'
import { FIELD_DEPTH_MAX } from './field-table.ts'
import type { FieldEntry, FieldTable, FieldValue } from './value.ts'

export type JsonObject = Readonly<Record<string, unknown>>

/** RabbitMQ refuses null. But an export has it for the void values of clients, so an import has to take it. */
export type Nulls = 'refused' | 'void'

/** JSON for which there is no field table. The message says why. */
export class JsonTableError extends Error {
  override readonly name = 'JsonTableError'
}

export function isJsonObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** What JSON has no type for becomes a number or a text. */
export function tableToJson(table: FieldTable): Record<string, unknown> {
  return entriesToJson(table, Number)
}

/** As `tableToJson`, but whole numbers keep all their digits. The result is good only for `JSON.stringify`. */
export function headersToJson(table: FieldTable): Record<string, unknown> {
  return entriesToJson(table, longToJson)
}

type LongToJson = (value: bigint) => unknown

function entriesToJson(table: FieldTable, ofLong: LongToJson): Record<string, unknown> {
  return Object.fromEntries(table.map(([key, value]) => [key, fieldToJson(value, ofLong)]))
}

/**
 * The table that a JSON object stands for; `what` names it in errors, `depth` is how deep it lies. Throws
 * JsonTableError.
 */
export function tableFromJson(
  json: unknown,
  what: string,
  nulls: Nulls = 'refused',
  depth = 0,
): FieldTable {
  if (json === undefined || json === null) return []
  // Some clients send an empty list where they mean an empty object.
  if (Array.isArray(json) && json.length === 0) return []
  if (!isJsonObject(json)) throw new JsonTableError(`${what} must be an object`)
  return Object.entries(json).map(([key, value]): FieldEntry => {
    if (Buffer.byteLength(key) > 255) {
      throw new JsonTableError(`a name in ${what} is longer than 255 bytes`)
    }
    return [key, fieldFromJson(value, nulls, depth + 1)]
  })
}

function fieldFromNumber(value: number): FieldValue {
  if (Number.isSafeInteger(value)) return { type: 'l', value }
  if (!Number.isInteger(value) || Math.abs(value) > 2 ** 63) return { type: 'd', value }
  // Applications write 2^63 - 1 for "no limit", which JavaScript reads as 2^63.
  return { type: 'l', value: value === 2 ** 63 ? 2n ** 63n - 1n : BigInt(value) }
}

function fieldFromJson(value: unknown, nulls: Nulls, depth: number): FieldValue {
  if (typeof value === 'string') return { type: 'S', value }
  if (typeof value === 'boolean') return { type: 't', value }
  if (typeof value === 'number') return fieldFromNumber(value)
  if (typeof value === 'bigint')
    return BigInt.asIntN(64, value) === value
      ? { type: 'l', value }
      : fieldFromNumber(Number(value))
  if (value === null || value === undefined) {
    if (nulls === 'refused')
      throw new JsonTableError('no argument or header may be null: leave it out')
    return { type: 'V', value: null }
  }
  if (depth >= FIELD_DEPTH_MAX) {
    throw new JsonTableError(`values are nested deeper than ${FIELD_DEPTH_MAX} levels`)
  }
  if (Array.isArray(value)) {
    return { type: 'A', value: value.map((each) => fieldFromJson(each, nulls, depth + 1)) }
  }
  return { type: 'F', value: tableFromJson(value, 'a nested table', nulls, depth) }
}

function fieldToJson(field: FieldValue, ofLong: LongToJson): unknown {
  switch (field.type) {
    case 'A':
      return field.value.map((each) => fieldToJson(each, ofLong))
    case 'F':
      return entriesToJson(field.value, ofLong)
    case 'D':
      return field.value.unscaled / 10 ** field.value.scale
    case 'S':
    case 'x':
      return typeof field.value === 'string' ? field.value : bytesToJson(field.value)
    case 'f':
    case 'd':
      // JSON would have null for these, which stands for void.
      return Number.isFinite(field.value) ? field.value : String(field.value)
    case 'V':
      return null
    default:
      return typeof field.value === 'bigint' ? ofLong(field.value) : field.value
  }
}

function bytesToJson(value: Uint8Array): string {
  // Bytes that have come through another thread may be text whose type is `binary`.
  const bytes = Buffer.from(value)
  return isUtf8(bytes)
    ? bytes.toString('utf8')
    : `Not UTF-8, base64 is: ${bytes.toString('base64')}`
}
