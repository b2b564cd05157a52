// Answers with a list of which only the names are at hand. The rest is read for the items that are shown.

import { Readable } from 'node:stream'
import type { Json, ListSource } from '../lists/list.ts'
import { pageOf, pick } from '../lists/list.ts'
import type { ListQuery } from '../lists/list-query.ts'

export interface DetailedList<T> extends Omit<ListSource<T>, 'render'> {
  /** Leaves out those that are gone. */
  read(items: readonly T[]): Promise<readonly Json[]>
}

const itemsPerRead = 500

export async function answerDetailed<T>(list: DetailedList<T>, query: ListQuery): Promise<unknown> {
  const read = async (items: readonly T[]): Promise<Json[]> =>
    (await list.read(items)).map((json) => pick(json, query.columns))
  const page = await pageOf(list, query, query.page ?? { number: 1, size: list.items.length + 1 })
  if (query.page === undefined) return Readable.from(textOf(page.items, read), { highWaterMark: 1 })
  const items = await read(page.items)
  return { ...page, item_count: items.length, items }
}

async function* textOf<T>(
  all: readonly T[],
  read: (items: readonly T[]) => Promise<Json[]>,
): AsyncGenerator<string> {
  let separator = '['
  for (let from = 0; from < all.length; from += itemsPerRead) {
    const items = await read(all.slice(from, from + itemsPerRead))
    if (items.length === 0) continue
    yield separator + JSON.stringify(items).slice(1, -1)
    separator = ','
  }
  yield separator === '[' ? '[]' : ']'
}
