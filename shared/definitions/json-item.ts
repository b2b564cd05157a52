// One item of a definitions file, read field by field. What is wrong is thrown as a DefinitionsError
// that names the item and the field.

import { Buffer } from 'node:buffer'
import type { JsonObject } from '../message/json-table.ts'
import { isJsonObject, JsonTableError, tableFromJson } from '../message/json-table.ts'
import type { FieldTable } from '../message/value.ts'
import { nameBytesMax } from '../topology/name-lengths.ts'

/** A definitions file cannot be used. The message says what is wrong, and where. */
export class DefinitionsError extends Error {
  override readonly name = 'DefinitionsError'
}

export class JsonItem {
  /** How messages call it: `queues[3] 'orders'`. */
  readonly label: string
  private readonly fields: JsonObject

  constructor(label: string, fields: JsonObject) {
    this.label = label
    this.fields = fields
  }

  /** The value of a field as it is in the file; null counts as missing. */
  get(field: string): unknown {
    return Object.hasOwn(this.fields, field) ? (this.fields[field] ?? undefined) : undefined
  }

  text(field: string, preset?: string): string {
    const value = this.get(field) ?? preset
    if (value === undefined) return this.fail(`${field} is missing`)
    return typeof value === 'string' ? value : this.wrong(field, 'a text', value)
  }

  /** A name or a routing key. */
  name(field: string, preset?: string, bytesMax: number = nameBytesMax): string {
    const text = this.text(field, preset)
    return Buffer.byteLength(text) > bytesMax
      ? this.fail(`${field} is longer than ${bytesMax} bytes`)
      : text
  }

  /** Arguments of a queue, exchange or binding. */
  table(field: string): FieldTable {
    try {
      return tableFromJson(this.get(field), field, 'void')
    } catch (error) {
      if (error instanceof JsonTableError) return this.fail(error.message)
      throw error
    }
  }

  flag(field: string, preset: boolean): boolean {
    const value = this.get(field) ?? preset
    return typeof value === 'boolean' ? value : this.wrong(field, 'true or false', value)
  }

  number(field: string, preset: number): number {
    const value = this.get(field) ?? preset
    return Number.isFinite(value) ? Number(value) : this.wrong(field, 'a number', value)
  }

  /** A JSON object. Erlang writes an empty one as `[]`, and so do old versions of RabbitMQ. */
  object(field: string): JsonObject {
    const value = this.get(field) ?? {}
    if (Array.isArray(value) && value.length === 0) return {}
    return isJsonObject(value) ? value : this.wrong(field, 'an object', value)
  }

  /** Words in a list, or in one text where commas part them. */
  words(field: string): readonly string[] | undefined {
    const value = this.get(field)
    if (value === undefined) return undefined
    if (typeof value === 'string') return value.split(/[, ]+/).filter((word) => word !== '')
    const isList = Array.isArray(value) && value.every((word) => typeof word === 'string')
    return isList ? value : this.wrong(field, 'a list of texts', value)
  }

  /** Whole numbers by name, also negative ones. */
  numbers(field: string): Readonly<Record<string, number>> {
    const values = Object.entries(this.object(field)).map(([name, value]) => {
      const isNumber = typeof value === 'number'
      return [name, isNumber ? value : this.wrong(`${field}.${name}`, 'a number', value)]
    })
    return Object.fromEntries(values)
  }

  wrong(field: string, expected: string, value: unknown): never {
    return this.fail(`${field} should be ${expected}, but is ${shortened(JSON.stringify(value))}`)
  }

  fail(problem: string): never {
    throw new DefinitionsError(`${this.label}: ${problem}`)
  }
}

function shortened(text: string): string {
  return text.length > 60 ? `${text.slice(0, 57)}...` : text
}
