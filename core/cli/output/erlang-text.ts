// Formats the values in tables as RabbitMQ's tools do, because scripts parse them. Lists look like `[a, b]`,
// arguments like `[{"x-max-length",10}]`.

import { isItem } from '../client/api.ts'

/** Columns with AMQP tables, in which keys and texts are quoted. */
export const amqpTables: ReadonlySet<string> = new Set(['arguments', 'client_properties'])

export function cellText(value: unknown, column: string): string {
  if (value === undefined || value === null) return ''
  if (amqpTables.has(column)) return term(Array.isArray(value) && value.length === 0 ? {} : value)
  if (Array.isArray(value)) return `[${value.map((each) => cellText(each, '')).join(', ')}]`
  if (!isItem(value)) return scalarText(value)
  const pairs = Object.entries(value).map(([key, each]) => `${key} => ${cellText(each, '')}`)
  return `#{${pairs.join(', ')}}`
}

function term(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value)
  if (Array.isArray(value)) return `[${value.map(term).join(',')}]`
  if (!isItem(value)) return scalarText(value)
  const pairs = Object.entries(value).map(([key, each]) => `{${JSON.stringify(key)},${term(each)}}`)
  return `[${pairs.join(',')}]`
}

function scalarText(value: unknown): string {
  return JSON.isRawJSON(value) ? value.rawJSON : String(value)
}
