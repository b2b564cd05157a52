// How a list is filtered and sorted. It is in the address, and the broker does it.

import { choose, route } from '../app/router.ts'
import type { Column } from './columns.ts'

export interface ListQuery {
  readonly filter: string
  readonly isRegex: boolean
  readonly sort: string
  readonly isReversed: boolean
}

/** Rows that are asked for at once. */
export const pageSize = 100

export function listQuery(): ListQuery {
  const { query } = route.value
  return {
    filter: query.get('filter') ?? '',
    isRegex: query.has('regex'),
    sort: query.get('sort') ?? '',
    isReversed: query.has('reversed'),
  }
}

/** Numbers begin with the largest, texts with the first. A second time turns the order round. */
export function sortBy<T>({ field, isNumber = false }: Column<T>): void {
  const { isReversed, sort } = listQuery()
  const isNext = sort === field ? !isReversed : isNumber
  choose({ sort: field, reversed: isNext ? 'yes' : '' })
}

/** The path of one page of a list; the first one is 1. */
export function pagePath<T>(
  path: string,
  columns: readonly Column<T>[],
  page: number,
  filterName: 'name' | 'search',
): string {
  const { filter, isRegex, isReversed, sort } = listQuery()
  const fields = new Set(columns.flatMap(({ field, needs = [] }) => [field, ...needs]))
  const query = new URLSearchParams({
    page: String(page),
    page_size: String(pageSize),
    columns: [...fields].join(','),
    ...(filter === '' ? {} : { [filterName]: filter, use_regex: String(isRegex) }),
    ...(sort === '' ? {} : { sort }),
    ...(isReversed ? { sort_reverse: 'true' } : {}),
  })
  return `${path}?${query}`
}
