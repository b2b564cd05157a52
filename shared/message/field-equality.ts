// Compares field values. Headers exchanges match by this, and it decides whether two declarations or two
// bindings have the same arguments.

import { Buffer } from 'node:buffer'
import type { FieldTable, FieldValue } from './value.ts'
import { integerOf } from './value.ts'

/** Whether two values are equal. Integers of different widths can be, but values of different kinds can't. */
export function sameFieldValue(a: FieldValue, b: FieldValue): boolean {
  switch (a.type) {
    case 't':
      return b.type === 't' && a.value === b.value
    case 'b':
    case 'B':
    case 's':
    case 'u':
    case 'I':
    case 'i':
    case 'l':
    case 'T':
      return sameInteger(a.value, integerValue(b))
    case 'f':
    case 'd':
      return (b.type === 'f' || b.type === 'd') && a.value === b.value
    case 'D':
      return (
        b.type === 'D' && a.value.scale === b.value.scale && a.value.unscaled === b.value.unscaled
      )
    case 'S':
    case 'x':
      return (b.type === 'S' || b.type === 'x') && sameText(a.value, b.value)
    case 'A':
      return b.type === 'A' && sameArray(a.value, b.value)
    case 'F':
      return b.type === 'F' && comparableTable(a.value) === comparableTable(b.value)
    case 'V':
      return b.type === 'V'
  }
}

/** A text that is the same for two tables if, and only if, they have the same fields in any order. */
export function canonicalTable(table: FieldTable): string {
  if (table.length === 0) return ''
  const fields: string[] = []
  for (const [key, value] of table) fields.push(`${JSON.stringify(key)}:${canonicalValue(value)}`)
  return `{${fields.sort().join()}}`
}

/** One large header may be compared with thousands of bindings. */
const comparedTables = new WeakMap<FieldTable, string>()

function comparableTable(table: FieldTable): string {
  const text = comparedTables.get(table) ?? canonicalTable(table)
  comparedTables.set(table, text)
  return text
}

function integerValue(field: FieldValue): number | bigint | undefined {
  return field.type === 'T' ? field.value : integerOf(field)
}

function sameInteger(a: number | bigint, b: number | bigint | undefined): boolean {
  if (b === undefined) return false
  // Integers beyond 2^53 are bigints. Smaller ones can become bigints on their way between threads.
  return typeof a === typeof b ? a === b : BigInt(a) === BigInt(b)
}

function sameText(a: string | Uint8Array, b: string | Uint8Array): boolean {
  if (typeof a === 'string' && typeof b === 'string') return a === b
  // The work depends on the shorter one: a unit of a string is at most three bytes.
  if (a.length > 3 * b.length || b.length > 3 * a.length) return false
  return Buffer.from(a).equals(Buffer.from(b))
}

function sameArray(a: readonly FieldValue[], b: readonly FieldValue[]): boolean {
  if (a.length !== b.length) return false
  for (let i = 0; i < a.length; i++) {
    if (!sameFieldValue(a[i] as FieldValue, b[i] as FieldValue)) return false
  }
  return true
}

function canonicalValue(field: FieldValue): string {
  switch (field.type) {
    case 'A':
      return `A[${field.value.map(canonicalValue).join()}]`
    case 'F':
      return `F${canonicalTable(field.value)}`
    case 'S':
    case 'x':
      return `${field.type}${Buffer.from(field.value).toString('hex')}`
    case 'D':
      return `D${field.value.unscaled}e-${field.value.scale}`
    default:
      return `${field.type}${String(field.value)}`
  }
}
