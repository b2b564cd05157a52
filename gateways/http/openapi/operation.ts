// How an endpoint is described. Its path, the parts of the path and the tag of users that it needs are taken
// from its route.

import type { Schema } from './schema.ts'
import { listOf, text, told } from './schema.ts'

export interface Operation {
  /** One line that begins with a verb, as "Deletes a queue". */
  readonly summary: string
  readonly description?: string
  /** Parameters after the `?`; names of `sharedParameters` stand for those. */
  readonly query?: Readonly<Record<string, Schema>>
  readonly shared?: readonly SharedParameter[]
  readonly body?: Schema
  /** The type of a body that is not JSON. */
  readonly bodyType?: string
  /** What a successful answer has in its body, by status; undefined: nothing. */
  readonly answers: Readonly<Record<number, Schema | undefined>>
  /** What it can refuse beside what every endpoint can, by status. */
  readonly refusals?: Readonly<Record<number, string>>
  /** The type of an answer that is not JSON. */
  readonly answerType?: string
  /** What else the user needs, beside the tag in the route. */
  readonly rights?: string
}

export interface Chapter {
  readonly name: string
  readonly about: string
  /** Objects that the API shows, by their names. */
  readonly schemas?: Readonly<Record<string, Schema>>
  /** By method and path below `/api`, as in the route: `GET /queues/:vhost`. */
  readonly operations: Readonly<Record<string, Operation>>
}

export type SharedParameter = 'columns' | 'order' | 'page' | 'history'

type Details = Omit<Operation, 'summary' | 'answers'>

/** For a PUT that takes the headers of ../conditions.ts. */
export const conditional: Details = {
  refusals: {
    412: 'With the header `If-None-Match: *`, it is there already; with `If-Match: *`, it is not',
  },
}

/** Describes an endpoint that gives one object. */
export function shows(summary: string, object: Schema, details: Details = {}): Operation {
  return { summary, shared: ['columns'], ...details, answers: { 200: object } }
}

/** Describes an endpoint that gives a list, of which one page can be asked for. */
export function lists(summary: string, item: Schema, details: Details = {}): Operation {
  const page = {
    type: 'object',
    required: ['items', 'page', 'page_count', 'total_count'],
    properties: {
      items: listOf(item),
      item_count: { type: 'integer' },
      filtered_count: { type: 'integer' },
      total_count: { type: 'integer' },
      page: { type: 'integer' },
      page_size: { type: 'integer' },
      page_count: { type: 'integer' },
    },
  }
  const answers = { 200: { anyOf: [listOf(item), page] } }
  return { summary, shared: ['page', 'order', 'columns'], ...details, answers }
}

/** For a list whose items have counters. */
export const withHistories: Details = { shared: ['page', 'order', 'columns', 'history'] }

/** Describes an endpoint that always gives the whole list. */
export function listsAll(summary: string, item: Schema, details: Details = {}): Operation {
  return { summary, shared: ['order', 'columns'], ...details, answers: { 200: listOf(item) } }
}

/** Describes a PUT that makes something, or changes what is there. */
export function sets(summary: string, body: Schema, details: Details = {}): Operation {
  return { summary, body, ...details, answers: { 201: undefined, 204: undefined } }
}

/** Describes an endpoint that does something and has nothing to tell. */
export function does(summary: string, details: Details = {}): Operation {
  return { summary, ...details, answers: { 204: undefined } }
}

/** For a deletion that can name the very thing that was shown. */
export const marked: Required<Pick<Operation, 'query' | 'refusals'>> = {
  query: { mark: told(text, 'as it was shown with it') },
  refusals: { 412: 'The mark is that of an earlier one of this name.' },
}
