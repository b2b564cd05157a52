// Reads fields of JSON bodies as RabbitMQ does: scripts send numbers and truth values as text, too.

import type { Query } from './api.ts'
import { badRequest, wrongField } from './api-error.ts'

/** Those fields of a body. Throws a 400 that names all that are missing. */
export function requireFields<K extends string>(
  body: Query,
  names: readonly K[],
): Readonly<Record<K, unknown>> {
  const missing = names.filter((name) => body[name] === undefined)
  if (missing.length === 0) return body as Readonly<Record<K, unknown>>
  const listed = missing.join(', ')
  throw badRequest(
    missing.length === 1 ? `the field ${listed} is missing` : `the fields ${listed} are missing`,
  )
}

/** As `requireFields`, of fields that have to be texts. */
export function requireTexts<K extends string>(
  body: Query,
  names: readonly K[],
): Readonly<Record<K, string>> {
  const fields = requireFields(body, names)
  for (const name of names) {
    if (typeof fields[name] !== 'string') throw wrongField(name, 'a text', fields[name])
  }
  return fields as Readonly<Record<K, string>>
}

export function booleanOf(value: unknown, preset: boolean, field: string): boolean {
  if (value === undefined) return preset
  if (value === true || value === 'true') return true
  if (value === false || value === 'false') return false
  throw wrongField(field, 'true or false', value)
}

export function integerOf(value: unknown, field: string): number {
  if (typeof value === 'number') return Math.trunc(value)
  if (typeof value === 'string' && /^[+-]?\d+$/.test(value)) return Number(value)
  throw wrongField(field, 'a whole number', value)
}

/** A text of at most 255 bytes, as AMQP 0-9-1 has for names and routing keys. `field` names it in errors. */
export function shortTextOf(value: unknown, field: string): string {
  if (value === undefined || value === null) return ''
  if (typeof value !== 'string') throw wrongField(field, 'a text', value)
  if (Buffer.byteLength(value) > 255) throw badRequest(`${field} is longer than 255 bytes`)
  return value
}

/** A text of any length; undefined where there is none. `field` names it in errors. */
export function textOf(value: unknown, field: string): string | undefined {
  if (value === undefined || value === null) return undefined
  if (typeof value !== 'string') throw wrongField(field, 'a text', value)
  return value
}
