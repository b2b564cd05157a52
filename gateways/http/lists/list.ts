// Answers a request for a list: filters, sorts, cuts out the page, and leaves out what is not wanted.

import { Readable } from 'node:stream'
import type { Gradual } from '../../../shared/gradual.ts'
import { filterGradually, finish, mapGradually, sortGradually } from '../../../shared/gradual.ts'
import { inTurns, textInTurns } from '../../../shared/turns.ts'
import { ApiError } from '../api-error.ts'
import type { ListQuery, Page } from './list-query.ts'

export type Json = Readonly<Record<string, unknown>>

/** A list as an endpoint has it. Items are made into JSON only if they are shown, or sorted by. */
export interface ListSource<T> {
  /** In the order that the list has if nobody asks for another. */
  readonly items: readonly T[]
  nameOf(item: T): string
  /** What `search` looks at, if that is more than the name. The first is what people call the item. */
  textsOf?(item: T): readonly string[]
  render(item: T): Json
  /** Reads one field without rendering the item; undefined: there is no short way to it. */
  keyOf?(field: string): ((item: T) => unknown) | undefined
}

/** One list of several. `flat` would take ten times as long. */
export function joinLists<T>(lists: readonly (readonly T[])[]): readonly T[] {
  const [first = [], ...others] = lists
  return others.length === 0 ? first : first.concat(...others)
}

/** Lists with more items are filtered, sorted and rendered while others are served, too. */
const shortList = 1000
/** Rendering so many items takes about a millisecond. */
const itemsPerPiece = 50

/**
 * The answer, or a stream with its text if making it takes long. Throws a 400 for a page that is not there;
 * a stream fails with it.
 */
export function answerList<T>(source: ListSource<T>, query: ListQuery): unknown {
  const { name, page, search, sort } = query
  const isLong = source.items.length > shortList
  if (isLong && (page === undefined || (name ?? search ?? sort) !== undefined)) {
    return Readable.from(textOf(source, query), { highWaterMark: 1 })
  }
  return wrap(source, query, finish(select(source, query)))
}

async function* textOf<T>(source: ListSource<T>, query: ListQuery): AsyncGenerator<string> {
  const wanted = await inTurns(select(source, query))
  if (query.page !== undefined) {
    yield JSON.stringify(wrap(source, query, wanted))
    return
  }
  yield* textInTurns(piecesOf(wanted, rendererOf(source, query.columns)))
}

function* piecesOf<T>(items: readonly T[], toJson: (item: T) => Json): Generator<string> {
  for (let from = 0; from < items.length; from += itemsPerPiece) {
    const text = JSON.stringify(items.slice(from, from + itemsPerPiece).map(toJson))
    yield (from === 0 ? '[' : ',') + text.slice(1, -1)
  }
  yield items.length === 0 ? '[]' : ']'
}

/** Items are not rendered as a whole if there is a short way to each of the columns. */
function rendererOf<T>(source: ListSource<T>, columns: ListQuery['columns']): (item: T) => Json {
  const keys = columns?.map((path) => source.keyOf?.(path.join('.'))) ?? []
  if (columns === undefined || keys.includes(undefined)) {
    return (item) => pick(source.render(item), columns)
  }
  return (item) => objectOf(columns, (_, index) => keys[index]?.(item))
}

/** The items whose names are wanted, in the order that is wanted. */
function* select<T>(
  source: ListSource<T>,
  { isReversed, name, search, sort }: ListQuery,
): Gradual<readonly T[]> {
  const named =
    name === undefined
      ? source.items
      : yield* filterGradually(source.items, (item) => name.test(source.nameOf(item)))
  const matching = search === undefined ? named : yield* find(source, named, search)
  const sorted = sort === undefined ? matching : yield* sortBy(source, matching, sort)
  return isReversed ? sorted.toReversed() : sorted
}

/** An item with the very name comes first, or it could be on any page among those that only contain it. */
function* find<T>(
  source: ListSource<T>,
  items: readonly T[],
  search: NonNullable<ListQuery['search']>,
): Gradual<readonly T[]> {
  const wanted = search.text.toLowerCase()
  const exact: T[] = []
  const others: T[] = []
  for (const item of items) {
    const texts = source.textsOf?.(item) ?? [source.nameOf(item)]
    if (texts.some(search.test)) (texts[0]?.toLowerCase() === wanted ? exact : others).push(item)
    yield
  }
  return exact.concat(others)
}

/** The whole list, or the page of it that is wanted. */
function wrap<T>(
  { items, render }: ListSource<T>,
  { columns, page }: ListQuery,
  wanted: readonly T[],
): unknown {
  const toJson = (item: T): Json => pick(render(item), columns)
  if (page === undefined) return wanted.map(toJson)
  const cut = cutPage(items.length, page, wanted)
  return { ...cut, items: cut.items.map(toJson) }
}

/** A page of a list, with the fields that tell where in the list it is. */
export interface ListPage<T> {
  readonly total_count: number
  readonly item_count: number
  readonly filtered_count: number
  readonly page: number
  readonly page_size: number
  readonly page_count: number
  readonly items: readonly T[]
}

/** A page of items that have not been rendered. They can be sorted by name, and by what `keyOf` reads. */
export async function pageOf<T>(
  source: Omit<ListSource<T>, 'render'>,
  query: ListQuery,
  page: Page,
): Promise<ListPage<T>> {
  const wanted = await inTurns(select({ ...source, render: () => ({}) }, query))
  return cutPage(source.items.length, page, wanted)
}

function cutPage<T>(total: number, { number, size }: Page, wanted: readonly T[]): ListPage<T> {
  const pageCount = Math.ceil(wanted.length / size)
  if (number > Math.max(1, pageCount)) {
    const reason = `there is no page ${number}: with ${size} items on each, the last is ${Math.max(1, pageCount)}`
    throw new ApiError(400, 'page_out_of_range', reason)
  }
  const items = wanted.slice((number - 1) * size, number * size)
  return {
    total_count: total,
    item_count: items.length,
    filtered_count: wanted.length,
    page: number,
    page_size: size,
    page_count: pageCount,
    items,
  }
}

/** The fields of an object that `columns` name; all of them where it is undefined. */
export function pick(json: Json, columns: ListQuery['columns']): Json {
  return columns === undefined ? json : objectOf(columns, (path) => valueAt(json, path))
}

function objectOf(
  columns: NonNullable<ListQuery['columns']>,
  read: (path: readonly string[], index: number) => unknown,
): Json {
  const picked = emptyObject()
  for (const [index, path] of columns.entries()) {
    const value = read(path, index)
    if (value === undefined) continue
    let parent = picked
    for (const key of path.slice(0, -1)) {
      const next = (parent[key] ?? emptyObject()) as Record<string, unknown>
      parent[key] = next
      parent = next
    }
    parent[path.at(-1) as string] = value
  }
  return picked
}

/** An object that inherits nothing, so that a field named `__proto__` is one like any other. */
function emptyObject(): Record<string, unknown> {
  return Object.create(null) as Record<string, unknown>
}

function* sortBy<T>(
  source: ListSource<T>,
  items: readonly T[],
  path: readonly string[],
): Gradual<readonly T[]> {
  const field = path.join('.')
  // Making JSON of everything takes long, and most lists are sorted by name.
  const keyOf =
    field === 'name'
      ? (item: T) => source.nameOf(item)
      : (source.keyOf?.(field) ?? ((item: T) => valueAt(source.render(item), path)))
  const keyed = yield* mapGradually(items, (item) => ({ item, key: keyOf(item) }))
  const sorted = yield* sortGradually(keyed, (a, b) => compare(a.key, b.key))
  return sorted.map(({ item }) => item)
}

function valueAt(json: Json, path: readonly string[]): unknown {
  let value: unknown = json
  for (const key of path) {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, key)) return undefined
    value = (value as Json)[key]
  }
  return value
}

/** Numbers come before texts, and what has no such field before both. */
function compare(a: unknown, b: unknown): number {
  if (typeof a === 'number' && typeof b === 'number') return a - b
  if (typeof a === 'string' && typeof b === 'string') return a < b ? -1 : a > b ? 1 : 0
  return rankOf(a) - rankOf(b)
}

function rankOf(value: unknown): number {
  const ranks = ['undefined', 'boolean', 'number', 'string']
  return ranks.indexOf(typeof value) + (value === true ? 0.5 : 0)
}
