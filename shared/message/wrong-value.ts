// Tells people what is wrong with a value that they have given.

import { tableToJson } from './json-table.ts'
import type { FieldValue } from './value.ts'

const quotedLengthMax = 100

/** `the field durable has to be true or false, but is the text "yes"`. The value is one of JSON. */
export function wrongValue(subject: string, wanted: string, value: unknown): string {
  return `${subject} has to be ${wanted}, but is ${described(value)}`
}

/** The same for an argument of a queue, an exchange or a binding. */
export function wrongArgument(name: string, wanted: string, field: FieldValue): string {
  return wrongValue(`the argument ${name}`, wanted, tableToJson([['value', field]])['value'])
}

/** `a, b or c` */
export function anyOf(words: readonly string[]): string {
  return words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} or ${words.at(-1)}`
}

function described(value: unknown): string {
  if (value === undefined) return 'missing'
  if (Array.isArray(value)) return 'a list'
  if (typeof value === 'object' && value !== null) return 'an object'
  if (typeof value !== 'string') return String(value)
  const isLong = value.length > quotedLengthMax
  return `the text "${isLong ? `${value.slice(0, quotedLengthMax).toWellFormed()}...` : value}"`
}
