// The values that filters compare: simple values from messages and from filter expressions.

import type { AmqpValue } from '../amqp10/value.ts'

/**
 * Integers are bigint, floating-point numbers are number. Text and bytes are strings with one
 * character for each byte (text is UTF-8), so they are compared byte by byte. Undefined stands for
 * an unknown value: there is none, or it is null.
 */
export type FilterValue = bigint | number | boolean | string | undefined

/** Converts a value. Decimals and values that are not simple become unknown. */
export function toFilterValue(value: AmqpValue): FilterValue {
  switch (value.type) {
    case 'boolean':
    case 'float':
    case 'double':
      return value.value
    case 'ubyte':
    case 'ushort':
    case 'uint':
    case 'ulong':
    case 'byte':
    case 'short':
    case 'int':
    case 'long':
    case 'char':
    case 'timestamp':
      return BigInt(value.value)
    case 'utf8':
    case 'symbol':
      return textBytes(value.value)
    case 'binary':
    case 'uuid':
      return Buffer.from(value.value).toString('latin1')
    default:
      return undefined
  }
}

/** Converts a text. */
export function textBytes(text: string): string {
  return ASCII.test(text) ? text : Buffer.from(text).toString('latin1')
}

/**
 * Whether two known values are equal. Numbers of different types are equal if they have the same
 * value.
 */
export function equal(a: FilterValue, b: FilterValue): boolean {
  if (typeof a === 'bigint' && typeof b === 'number') return a === exactInteger(b)
  if (typeof a === 'number' && typeof b === 'bigint') return exactInteger(a) === b
  return a === b
}

function exactInteger(value: number): bigint | undefined {
  return Number.isInteger(value) ? BigInt(value) : undefined
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: all of ASCII is meant
const ASCII = /^[\x00-\x7f]*$/
