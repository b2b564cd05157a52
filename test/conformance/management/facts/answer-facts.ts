// What an answer of an HTTP API tells its clients: its status, the headers that matter, and its
// body. Where two brokers can't have the same value, the body has a type in its place: `<number>`.

import { clusterId, comparedHeaders, hashOfArguments, measured } from './measured-values.ts'
import type { Answer, ApiRequest, Names } from './request.ts'

export interface Facts {
  readonly line: string
  readonly status: number
  /** Those that clients look at; JSON is not mentioned as the type of the content. */
  readonly headers: Readonly<Record<string, string>>
  readonly body: Json
}

export type Json =
  null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json }

/** Something that two answers to the same request have not in common. */
export interface Difference {
  readonly line: string
  /** `status`, `header location`, or the path of a field: `0.arguments.x-max-length`. */
  readonly where: string
  /** Undefined where the header or field is not there. */
  readonly expected: Json | undefined
  readonly actual: Json | undefined
}

export function factsOf(answer: Answer, request: ApiRequest, names: Names): Facts {
  const { line, typesOnly, statusOnly } = request
  const { status } = answer
  if (statusOnly)
    return { line, status, headers: {}, body: status < 400 ? '' : bodyOf(answer, names, false) }
  const headers: Record<string, string> = {}
  for (const name of comparedHeaders) {
    const value = answer.headers[name]
    if (value === undefined || value === 'application/json') continue
    // Methods may stand in any order.
    headers[name] = general(value.split(', ').sort().join(', '), names)
  }
  return { line, status, headers, body: bodyOf(answer, names, typesOnly) }
}

/** What the answers of `actual` have otherwise. */
export function differences(expected: Facts, actual: Facts): readonly Difference[] {
  const found: Difference[] = []
  const { line } = expected
  const compare = (where: string, one: Json | undefined, other: Json | undefined): void => {
    if (isObject(one) && isObject(other)) {
      for (const key of new Set([...Object.keys(one), ...Object.keys(other)]))
        compare(where === '' ? key : `${where}.${key}`, one[key], other[key])
    } else if (Array.isArray(one) && Array.isArray(other) && one.length === other.length) {
      one.forEach((each, index) => {
        compare(where === '' ? `${index}` : `${where}.${index}`, each, other[index])
      })
    } else if (JSON.stringify(one) !== JSON.stringify(other)) {
      found.push({ line, where: where === '' ? 'body' : where, expected: one, actual: other })
    }
  }
  if (expected.status !== actual.status) compare('status', expected.status, actual.status)
  for (const name of new Set([...Object.keys(expected.headers), ...Object.keys(actual.headers)]))
    compare(`header ${name}`, expected.headers[name], actual.headers[name])
  // Bodies of another status have nothing in common that is worth a line of its own.
  if (expected.status === actual.status) compare('', expected.body, actual.body)
  return found
}

function bodyOf({ text }: Answer, names: Names, typesOnly: boolean): Json {
  try {
    return generalized('', JSON.parse(text) as Json, names, typesOnly)
  } catch {
    return general(text, names)
  }
}

function generalized(path: string, value: Json, names: Names, typesOnly: boolean): Json {
  const inside = typesOnly || measured.test(path)
  const below = (key: string | number): string => (path === '' ? `${key}` : `${path}.${key}`)
  if (Array.isArray(value)) {
    const items = value.map((each, index) => generalized(below(index), each, names, inside))
    return inside ? ['...', ...distinct(items)] : items
  }
  if (isObject(value)) {
    const fields = Object.keys(value).map((key) => {
      const field = generalized(below(key), value[key] ?? null, names, inside)
      return [general(key, names), field] as const
    })
    return Object.fromEntries(fields.sort(([one], [other]) => (one < other ? -1 : 1)))
  }
  if (inside) return value === null ? null : `<${typeof value}>`
  if (typeof value === 'string') return general(value, names)
  return typeof value === 'number' && general(`${value}`, names) !== `${value}`
    ? general(`${value}`, names)
    : value
}

/** The items of a list, each once: other lists of the kind may be longer. */
function distinct(items: readonly Json[]): readonly Json[] {
  const texts = new Set(items.map((each) => JSON.stringify(each)))
  return [...texts].sort().map((text) => JSON.parse(text) as Json)
}

/** A text as another broker could have sent it: with names of the table in place of those of this run. */
function general(text: string, names: Names): string {
  let named = text
  for (const [name, value] of names) {
    const plain = decodeURIComponent(value)
    if (/^\d+$/.test(value)) named = named === value ? `{${name}}` : named
    else if (value !== '')
      named = named.replaceAll(value, `{${name}}`).replaceAll(plain, `{${name}}`)
  }
  return named.replace(hashOfArguments, '~<hash>').replace(clusterId, '<cluster id>')
}

function isObject(value: Json | undefined): value is { readonly [key: string]: Json } {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
