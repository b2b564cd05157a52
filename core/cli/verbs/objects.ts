// The verbs of rabbitmqadmin, such as `declare queue name=orders`. Its newer versions use options instead,
// as in `declare queue --name orders` or `queues declare --name orders`. All three forms work.

import type { Item } from '../client/api.ts'
import { isItem, path } from '../client/api.ts'
import { usageError } from '../errors.ts'
import type { Listing } from '../output/result.ts'
import type { Call, Option, Verb } from '../verb.ts'
import { parseJson } from './json-argument.ts'
import { fieldOf } from './listing.ts'
import { deleteAndWarn } from './routing.ts'

interface Field {
  readonly about?: string
  /** The default. A field without a default is required unless `optional` is set. */
  readonly initial?: unknown
  readonly optional?: boolean
  readonly json?: boolean
}

type Fields = Readonly<Record<string, Field>>
type Given = Readonly<Record<string, unknown>>

interface DeclaredObject {
  readonly name: string
  readonly fields: Fields
  readonly path: (given: Given, vhost: string) => string
  /** The fields that `delete` needs, if `name` is not enough. */
  readonly keys?: Fields
  /** The path for `delete`, if it is not `path`. */
  readonly deletePath?: (given: Given, vhost: string) => string
}

const name: Fields = { name: {} }
const json: Field = { json: true, initial: {}, about: 'as JSON' }
const durable: Field = { initial: true, about: 'whether it is there after a restart (true)' }
const autoDelete: Field = { initial: false, about: 'whether it goes with its last user (false)' }
const policy: Fields = {
  name: {},
  pattern: { about: 'names of queues or exchanges, as an expression' },
  definition: { json: true, about: 'what holds for them, as JSON' },
  priority: { json: true, initial: 0 },
  'apply-to': { optional: true },
}
const ends: Fields = {
  source: {},
  destination: {},
  destination_type: { initial: 'queue', about: 'queue or exchange (queue)' },
}

function text(given: Given, field: string): string {
  return String(given[field] ?? '')
}

function bindingPath(given: Given, vhost: string): string {
  const kind = text(given, 'destination_type').startsWith('e') ? 'e' : 'q'
  return path`/bindings/${vhost}/e/${text(given, 'source')}/${kind}/${text(given, 'destination')}`
}

const objects: readonly DeclaredObject[] = [
  {
    name: 'exchange',
    fields: {
      name: {},
      type: { about: 'direct, fanout, topic, headers and so on' },
      durable,
      auto_delete: autoDelete,
      internal: { initial: false },
      arguments: json,
    },
    path: (given, vhost) => path`/exchanges/${vhost}/${text(given, 'name')}`,
  },
  {
    name: 'queue',
    fields: {
      name: {},
      queue_type: { optional: true, about: 'classic, quorum or stream' },
      type: { optional: true, about: 'the same' },
      durable,
      auto_delete: autoDelete,
      arguments: json,
      node: { optional: true },
    },
    path: (given, vhost) => path`/queues/${vhost}/${text(given, 'name')}`,
  },
  {
    name: 'binding',
    fields: { ...ends, routing_key: { initial: '' }, arguments: json },
    path: bindingPath,
    keys: { ...ends, properties_key: { initial: '~', about: 'as `list bindings` shows it (~)' } },
    deletePath: (given, vhost) =>
      bindingPath(given, vhost) + path`/${text(given, 'properties_key')}`,
  },
  {
    name: 'vhost',
    fields: {
      name: {},
      description: { optional: true },
      default_queue_type: { optional: true },
      tracing: { optional: true },
    },
    path: (given) => path`/vhosts/${text(given, 'name')}`,
  },
  {
    name: 'user',
    fields: {
      name: {},
      password: { optional: true },
      password_hash: { optional: true },
      hashing_algorithm: { optional: true },
      tags: { initial: '' },
    },
    path: (given) => path`/users/${text(given, 'name')}`,
  },
  {
    name: 'permission',
    fields: { vhost: {}, user: {}, configure: {}, write: {}, read: {} },
    keys: { vhost: {}, user: {} },
    path: (given) => path`/permissions/${text(given, 'vhost')}/${text(given, 'user')}`,
  },
  {
    name: 'parameter',
    fields: { component: {}, name: {}, value: { json: true, about: 'as JSON' } },
    keys: { component: {}, name: {} },
    path: (given, vhost) =>
      path`/parameters/${text(given, 'component')}/${vhost}/${text(given, 'name')}`,
  },
  {
    name: 'policy',
    fields: policy,
    path: (given, vhost) => path`/policies/${vhost}/${text(given, 'name')}`,
  },
  {
    name: 'operator_policy',
    fields: policy,
    path: (given, vhost) => path`/operator-policies/${vhost}/${text(given, 'name')}`,
  },
  {
    name: 'vhost_limit',
    fields: { vhost: {}, name: {}, value: { json: true } },
    keys: { vhost: {}, name: {} },
    path: (given) => path`/vhost-limits/${text(given, 'vhost')}/${text(given, 'name')}`,
  },
]

/** The kinds of objects that can be listed, with their default columns. */
const lists: Readonly<Record<string, readonly string[]>> = {
  connections: ['name', 'user', 'channels'],
  channels: ['name', 'user'],
  consumers: [],
  exchanges: ['name', 'type'],
  queues: ['name', 'messages'],
  bindings: ['source', 'destination', 'routing_key'],
  users: [],
  vhosts: ['name', 'messages'],
  permissions: [],
  nodes: ['name', 'type', 'mem_used'],
  parameters: [],
  policies: [],
  operator_policies: [],
  vhost_limits: [],
}

/** Kinds that the API can also list for a single virtual host. */
const byVhost = ['consumers', 'exchanges', 'queues', 'bindings']

export const objectVerbs: readonly Verb[] = [
  ...Object.entries(lists).map(([kind, usual]) => listObjects(kind, usual)),
  {
    name: 'show overview',
    about: 'show the broker in one line',
    arguments: [{ name: 'column', optional: true, many: true }],
    run: async ({ api }, ...columns) => {
      const usual = [
        'rabbitmq_version',
        'cluster_name',
        'queue_totals.messages',
        'object_totals.queues',
      ]
      return flatListing([await api.item('/overview')], columns.length > 0 ? columns : usual)
    },
  },
  ...objects.map(({ name: kind, fields, path: at }) =>
    fieldVerb(
      `declare ${kind}`,
      `declare a ${kind.replace('_', ' ')}`,
      fields,
      async (call, given) => {
        const { queue_type: queueType, type, ...body } = given
        const chosen = kind === 'queue' ? (queueType ?? type) : undefined
        const args = isItem(body['arguments']) ? body['arguments'] : {}
        const whole = {
          ...body,
          ...(kind === 'exchange' ? { type } : {}),
          ...(chosen === undefined ? {} : { arguments: { ...args, 'x-queue-type': chosen } }),
        }
        const where = at(given, call.vhost)
        await (kind === 'binding' ? call.api.post(where, whole) : call.api.put(where, whole))
        return `${kind} declared`
      },
    ),
  ),
  ...objects.map((each) =>
    fieldVerb(
      `delete ${each.name}`,
      `delete a ${each.name.replace('_', ' ')}`,
      each.keys ?? name,
      async (call, given) => {
        const at = (each.deletePath ?? each.path)(given, call.vhost)
        const remove = (): Promise<unknown> => call.api.delete(at)
        if (each.name !== 'queue' && each.name !== 'exchange') await remove()
        else await deleteAndWarn(call, each.name, text(given, 'name'), remove)
        return `${each.name} deleted`
      },
    ),
  ),
  fieldVerb('close connection', 'close a connection', name, async (call, given) => {
    await call.api.delete(path`/connections/${text(given, 'name')}`)
    return 'connection closed'
  }),
  fieldVerb('purge queue', 'throw away the messages that wait', name, async (call, given) => {
    await call.api.delete(path`/queues/${call.vhost}/${text(given, 'name')}/contents`)
    return 'queue purged'
  }),
]

/** Makes a verb that accepts `field=value` as well as `--field value`. */
export function fieldVerb(
  verb: string,
  about: string,
  fields: Fields,
  run: (call: Call, given: Given) => Promise<string | Listing>,
  examples?: readonly string[],
): Verb {
  const options = Object.entries(fields).map(
    ([field, { about: its, ...rest }]): [string, Option] => {
      const needed = rest.initial === undefined && rest.optional !== true
      const told = its ?? field.replaceAll('_', ' ')
      return [
        field.replaceAll('_', '-'),
        { value: rest.json === true ? 'json' : 'value', about: needed ? `${told} (needed)` : told },
      ]
    },
  )
  return {
    name: verb,
    about,
    arguments: [
      { name: 'field=value', optional: true, many: true, about: 'the options, in short' },
    ],
    options: Object.fromEntries(options),
    ...(examples === undefined ? {} : { examples }),
    run: async (call, ...words) => {
      const said = await run(call, readFields(fields, call, words))
      return typeof said === 'string' && call.quiet ? undefined : said
    },
  }
}

function readFields(fields: Fields, call: Call, words: readonly string[]): Given {
  const given: Record<string, unknown> = {}
  for (const [field, { initial }] of Object.entries(fields)) {
    const value = call.option(field.replaceAll('_', '-')) ?? initial
    if (value !== undefined) given[field] = value
  }
  for (const word of words) {
    const at = word.indexOf('=')
    const field = word.slice(0, at)
    if (at < 0) throw usageError(`'${word}' is not of the form field=value`)
    if (!(field in fields))
      throw usageError(`there is no field '${field}': there are ${Object.keys(fields).join(', ')}`)
    given[field] = word.slice(at + 1)
  }
  for (const [field, { json: isJson, initial, optional }] of Object.entries(fields)) {
    const value = given[field]
    if (value === undefined && initial === undefined && optional !== true)
      throw usageError(`${field}=... is missing`)
    if (isJson === true && typeof value === 'string') given[field] = parseJson(value, field)
    if (value === 'true' || value === 'false') given[field] = value === 'true'
  }
  return given
}

function listObjects(kind: string, usual: readonly string[]): Verb {
  return {
    name: `list ${kind}`,
    about: `list ${kind.replace('_', ' ')}, with any field of the HTTP API as a column`,
    arguments: [{ name: 'column', optional: true, many: true }],
    run: async (call, ...named) => {
      const { vhost } = call.target
      const one = vhost !== undefined && byVhost.includes(kind)
      const columns = named.length > 0 ? named : usual
      const sort = call.option('sort')
      const query = [
        ...(columns.length === 0 ? [] : [`columns=${columns.join(',')}`]),
        ...(sort === undefined ? [] : [`sort=${encodeURIComponent(sort)}`]),
        ...(call.has('sort-reverse') ? ['sort_reverse=true'] : []),
      ].join('&')
      const at = `/${kind.replaceAll('_', '-')}${one ? path`/${vhost}` : ''}`
      return flatListing(await call.api.list(at + (query && `?${query}`)), columns)
    },
  }
}

const first = ['vhost', 'name', 'type', 'source', 'destination', 'destination_type', 'routing_key']
const asJson = ['value', 'definition']

/** Without `columns`, all fields are shown except nested objects. */
export function flatListing(items: readonly Item[], columns: readonly string[]): Listing {
  const all = new Set(
    items.flatMap((item) =>
      Object.keys(item).filter((field) => !isItem(item[field]) || asJson.includes(field)),
    ),
  )
  const order = (field: string): number => (first.includes(field) ? first.indexOf(field) : 99)
  const shown =
    columns.length > 0
      ? columns
      : [...all].sort((one, other) => order(one) - order(other) || (one < other ? -1 : 1))
  const rows = items.map((item) =>
    Object.fromEntries(shown.map((column) => [column, cellOf(fieldOf(item, column))])),
  )
  return { columns: shown, rows }
}

function cellOf(value: unknown): unknown {
  if (Array.isArray(value) && value.every((each) => typeof each === 'string'))
    return value.join(' ')
  return typeof value === 'object' && value !== null ? JSON.stringify(value) : value
}
