// What a request says about the list that it wants: order, columns, and one page of it.

import { wrongValue } from '../../../shared/message/wrong-value.ts'
import { compileSearchPattern } from '../../../shared/topology/name-matcher.ts'
import type { NameMatcher } from '../../../shared/topology/regex-matcher.ts'
import { ApiError, badRequest, wrongField } from '../api-error.ts'

export interface ListQuery {
  /** The path of a field, as `message_stats.publish`; undefined: the list's own order. */
  readonly sort: readonly string[] | undefined
  readonly isReversed: boolean
  /** Paths of the fields that are wanted; undefined: all. */
  readonly columns: readonly (readonly string[])[] | undefined
  /** Undefined: the whole list. */
  readonly page: Page | undefined
  /** Which names a page is made of; undefined: all. */
  readonly name: Pick<NameMatcher, 'test'> | undefined
  /** As `name`, but also for whole lists and for the other texts of an item; undefined: all. */
  readonly search: (Pick<NameMatcher, 'test'> & { readonly text: string }) | undefined
}

export interface Page {
  readonly number: number
  readonly size: number
}

const pageSizeDefault = 100
const pageSizeMax = 500
/** More than any object has. Each is looked for in every item of a list. */
const columnsMax = 200

/** Reads the parameters of a URL. Throws an ApiError for those that make no sense. */
export function readListQuery(query: Readonly<Record<string, unknown>>): ListQuery {
  const { columns, name, search, sort } = query
  const page = readPage(query)
  return {
    sort: isText(sort) ? sort.split('.') : undefined,
    isReversed: query['sort_reverse'] === 'true',
    columns: isText(columns) ? readColumns(columns) : undefined,
    page,
    search: isText(search) ? searchFor(search, query['use_regex'] === 'true') : undefined,
    // As RabbitMQ does, whole lists are not searched.
    name:
      isText(name) && page !== undefined
        ? matcherOf(name, query['use_regex'] === 'true')
        : undefined,
  }
}

function readColumns(text: string): readonly (readonly string[])[] {
  const columns = [...new Set(text.split(','))]
  if (columns.length > columnsMax) throw badRequest(`columns has more than ${columnsMax} names`)
  return columns.map((column) => column.split('.'))
}

function readPage(query: Readonly<Record<string, unknown>>): Page | undefined {
  if (query['page'] === undefined) return undefined
  const number = Number(query['page'])
  const size = Number(query['page_size'] ?? pageSizeDefault)
  if (!Number.isInteger(number)) throw wrongField('page', 'a whole number', query['page'])
  if (!Number.isInteger(size)) throw wrongField('page_size', 'a whole number', query['page_size'])
  if (number < 1 || size < 1 || size > pageSizeMax) {
    const reason =
      number < 1
        ? wrongValue('the field page', '1 or more', number)
        : wrongValue('the field page_size', `from 1 to ${pageSizeMax}`, size)
    throw new ApiError(400, 'invalid_pagination_parameters', reason)
  }
  return { number, size }
}

function searchFor(text: string, isRegex: boolean): ListQuery['search'] {
  const matcher = matcherOf(text, isRegex)
  return { text, test: (each) => matcher.test(each) }
}

function matcherOf(name: string, isRegex: boolean): Pick<NameMatcher, 'test'> {
  if (!isRegex) {
    const part = name.toLowerCase()
    return { test: (text) => text.toLowerCase().includes(part) }
  }
  const compiled = compileSearchPattern(`(?i)${name}`)
  if (!('problem' in compiled)) return compiled
  const problem = compiled.problem.replace('(?i)', '')
  throw badRequest(`the filter is no valid regular expression: ${problem}`)
}

function isText(value: unknown): value is string {
  return typeof value === 'string' && value !== ''
}
