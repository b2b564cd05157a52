// One item of a definitions file, read field by field. What is wrong is noted with the item and the field,
// and reading goes on with a preset, so that all faults of a file are found at once.

import { Buffer } from 'node:buffer'
import type { JsonObject } from '../message/json-table.ts'
import { isJsonObject, JsonTableError, tableFromJson } from '../message/json-table.ts'
import type { FieldTable } from '../message/value.ts'
import { nameBytesMax } from '../topology/name-lengths.ts'

export class JsonItem {
  /** How messages call it: `queues[3] 'orders'`. */
  readonly label: string
  /** False once a field has failed that no preset can stand in for. */
  isUsable = true
  private readonly fields: JsonObject
  private readonly faults: string[]
  private readonly outer: JsonItem | undefined

  constructor(label: string, fields: JsonObject, faults: string[], outer?: JsonItem) {
    this.label = label
    this.fields = fields
    this.faults = faults
    this.outer = outer
  }

  /** An object inside of this one. */
  inner(fields: JsonObject, label: string = this.label): JsonItem {
    return new JsonItem(label, fields, this.faults, this)
  }

  /** The value of a field as it is in the file; null counts as missing. */
  get(field: string): unknown {
    return Object.hasOwn(this.fields, field) ? (this.fields[field] ?? undefined) : undefined
  }

  text(field: string, preset?: string): string {
    const value = this.get(field) ?? preset
    if (typeof value === 'string') return value
    if (value === undefined) this.fault(`${field} is missing`)
    else this.wrong(field, 'a text', value)
    if (preset === undefined) this.giveUp()
    return preset ?? ''
  }

  /** A name or a routing key. */
  name(field: string, preset?: string, bytesMax: number = nameBytesMax): string {
    const text = this.text(field, preset)
    if (Buffer.byteLength(text) > bytesMax) this.fail(`${field} is longer than ${bytesMax} bytes`)
    return text
  }

  /** Arguments of a queue, exchange or binding. */
  table(field: string): FieldTable {
    try {
      return tableFromJson(this.get(field), field, 'void')
    } catch (error) {
      if (!(error instanceof JsonTableError)) throw error
      this.fault(error.message)
      return []
    }
  }

  flag(field: string, preset: boolean): boolean {
    const value = this.get(field) ?? preset
    if (typeof value === 'boolean') return value
    return this.wrong(field, 'true or false', value) ?? preset
  }

  number(field: string, preset: number): number {
    const value = this.get(field) ?? preset
    return Number.isFinite(value) ? Number(value) : (this.wrong(field, 'a number', value) ?? preset)
  }

  /** A JSON object. Erlang writes an empty one as `[]`, and so do old versions of RabbitMQ. */
  object(field: string): JsonObject {
    const value = this.get(field) ?? {}
    if (Array.isArray(value) && value.length === 0) return {}
    return isJsonObject(value) ? value : (this.wrong(field, 'an object', value) ?? {})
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
    const values = Object.entries(this.object(field)).filter(([name, value]) => {
      return typeof value === 'number' || this.wrong(`${field}.${name}`, 'a number', value)
    })
    return Object.fromEntries(values) as Record<string, number>
  }

  wrong(field: string, expected: string, value: unknown): undefined {
    // YAML reads a password of digits as a number.
    const found = /^password(_hash)?$/.test(field) ? 'not' : shortened(JSON.stringify(value))
    this.fault(`${field} should be ${expected}, but is ${found}`)
  }

  fault(problem: string): void {
    this.faults.push(`${this.label}: ${problem}`)
  }

  /** A fault after which the item cannot be checked any further. */
  fail(problem: string): void {
    this.fault(problem)
    this.giveUp()
  }

  private giveUp(): void {
    this.isUsable = false
    this.outer?.giveUp()
  }
}

function shortened(text: string): string {
  return text.length > 60 ? `${text.slice(0, 57)}...` : text
}
