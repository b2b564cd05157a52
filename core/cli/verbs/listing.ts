// Makes verbs that print lists. Each column shows a field of the HTTP API.

import type { Item } from '../client/api.ts'
import { isItem } from '../client/api.ts'
import { usageError } from '../errors.ts'
import type { Listing } from '../output/result.ts'
import type { Argument, Call, Options, Verb } from '../verb.ts'

/** The path of a field, such as `queue.name`, and optionally how its value is shown. */
export type Column =
  string | { readonly reads: string; readonly shown: (value: unknown) => unknown }

export interface ListVerb {
  readonly name: string
  readonly about: string
  readonly banner: (call: Call, ...given: string[]) => string
  readonly path: (call: Call, ...given: string[]) => string
  readonly columns: Readonly<Record<string, Column>>
  /** The default columns. If undefined, all columns are shown and the user cannot choose. */
  readonly usual?: readonly string[]
  readonly arguments?: readonly Argument[]
  /** An option `local` keeps only the items of the node that is asked. One named `search` goes to the API. */
  readonly options?: Options
  readonly examples?: readonly string[]
  /** Decides whether an item is shown. The fields that it needs are in `keepReads`. */
  readonly keep?: (item: Item, call: Call) => boolean
  readonly keepReads?: readonly string[]
}

export function listVerb(list: ListVerb): Verb {
  const names = Object.keys(list.columns)
  const before = list.arguments ?? []
  const column: Argument = {
    name: 'column',
    about: `one of ${names.join(', ')}`,
    optional: true,
    many: true,
    choices: names,
  }
  const namedColumns = (given: readonly string[]): string[] =>
    given.slice(before.length).flatMap((each) => each.split(/[\s,]+/))
  return {
    name: list.name,
    about: list.about,
    arguments: list.usual === undefined ? before : [...before, column],
    ...(list.options === undefined ? {} : { options: list.options }),
    ...(list.examples === undefined ? {} : { examples: list.examples }),
    check: (...given) => {
      const unknown = namedColumns(given).filter((each) => !names.includes(each))
      if (unknown.length === 0) return
      const known = `the columns are ${names.join(', ')}`
      throw usageError(`there is no column ${unknown.join(', ')}: ${known}`)
    },
    banner: list.banner,
    run: async (call, ...given) => {
      const named = namedColumns(given)
      const columns = named.length > 0 ? named : (list.usual ?? names)
      const at = list.path(call, ...given)
      const isLocal = call.has('local')
      const node = isLocal ? (await call.api.item('/overview'))['node'] : undefined
      const items = await call.api.list(
        at + query(list, call, isLocal ? [...columns, 'node'] : columns),
      )
      const kept = items.filter(
        (item) => (!isLocal || item['node'] === node) && (list.keep?.(item, call) ?? true),
      )
      return listing(kept, columns, list.columns)
    },
  }
}

/** Asks only for the fields that are needed, which makes long lists much faster. */
function query(list: ListVerb, call: Call, columns: readonly string[]): string {
  if (list.usual === undefined) return ''
  const fields = columns.map((name) => readBy(list.columns[name] ?? name))
  const search = call.option('search')
  const searched = search === undefined ? '' : `&search=${encodeURIComponent(search)}`
  return `?columns=${[...new Set([...fields, ...(list.keepReads ?? [])])].join(',')}${searched}`
}

function readBy(column: Column): string {
  return typeof column === 'string' ? column : column.reads
}

function listing(
  items: readonly Item[],
  names: readonly string[],
  columns: Readonly<Record<string, Column>>,
): Listing {
  const rows = items.map((item) =>
    Object.fromEntries(
      names.map((name) => {
        const column = columns[name] ?? name
        const value = fieldOf(item, readBy(column))
        return [name, typeof column === 'string' ? value : column.shown(value)]
      }),
    ),
  )
  return { columns: names, rows }
}

/** Returns the value at a path such as `connection_details.name`. */
export function fieldOf(item: Item, field: string): unknown {
  let value: unknown = item
  for (const part of field.split('.')) value = isItem(value) ? value[part] : undefined
  return value
}

/** Makes columns that have the names of their fields. */
export function sameNames(...names: readonly string[]): Record<string, Column> {
  return Object.fromEntries(names.map((name) => [name, name]))
}
