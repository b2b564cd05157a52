// Makes the OpenAPI document: the endpoints are those that the server has, described by the chapters.

import type { Access } from '../access.ts'
import { access } from './chapters/access.ts'
import { clients } from './chapters/clients.ts'
import { delays } from './chapters/delays.ts'
import { exchanges } from './chapters/exchanges.ts'
import { links } from './chapters/links.ts'
import { migration } from './chapters/migration.ts'
import { mqtt } from './chapters/mqtt.ts'
import { health, node, session } from './chapters/node.ts'
import { queues } from './chapters/queues.ts'
import { routing } from './chapters/routing.ts'
import { settings } from './chapters/settings.ts'
import { streams } from './chapters/streams.ts'
import { tracing } from './chapters/tracing.ts'
import type { Chapter, Operation, SharedParameter } from './operation.ts'
import type { Route } from './routes.ts'
import type { Schema } from './schema.ts'
import { fields, flag, integer, text } from './schema.ts'

export const chapters: readonly Chapter[] = [
  queues,
  streams,
  exchanges,
  routing,
  delays,
  links,
  migration,
  tracing,
  clients,
  mqtt,
  settings,
  access,
  node,
  health,
  session,
]

export interface Parameter {
  readonly name: string
  readonly in: 'path' | 'query'
  readonly required?: boolean
  readonly description?: string
  readonly schema: Schema
}

interface Content {
  readonly description?: string
  readonly content?: Readonly<Record<string, { readonly schema: Schema }>>
}

export interface DocumentOperation {
  readonly operationId: string
  readonly summary: string
  readonly description?: string
  readonly tags: readonly string[]
  readonly security: readonly Schema[]
  readonly parameters: readonly Parameter[]
  readonly requestBody?: Content & { readonly required: boolean }
  readonly responses: Readonly<Record<string, Content>>
}

export interface OpenApiDocument {
  readonly openapi: string
  readonly info: Schema
  readonly servers: readonly Schema[]
  readonly tags: readonly { readonly name: string; readonly description: string }[]
  /** By path and method. */
  readonly paths: Readonly<Record<string, Readonly<Record<string, DocumentOperation>>>>
  readonly components: Schema
}

/** `prefix` is what comes before `/api` in all paths. */
export function openApiDocument(
  routes: readonly Route[],
  version: string,
  prefix: string,
): OpenApiDocument {
  const paths: Record<string, Record<string, DocumentOperation>> = {}
  for (const route of routes) {
    const path = documentPath(route.path)
    const operations = paths[path] ?? {}
    paths[path] = operations
    operations[route.method.toLowerCase()] = describe(route, path)
  }
  return {
    openapi: '3.1.0',
    info: {
      title: 'Warren HTTP API',
      version,
      description: 'Operates the broker. Paths and fields are those of RabbitMQ 4.',
      license: { name: 'Apache-2.0', identifier: 'Apache-2.0' },
    },
    servers: [{ url: `${prefix}/api` }],
    tags: chapters.map(({ about, name }) => ({ name, description: about })),
    paths,
    components: {
      securitySchemes: {
        password: { type: 'http', scheme: 'basic' },
        token: { type: 'http', scheme: 'bearer', description: 'as `POST /login` gives it' },
      },
      schemas: Object.assign({ Error: error }, ...chapters.map(({ schemas }) => schemas)),
    },
  }
}

const error = fields({
  error: { ...text, description: 'a word for programs' },
  reason: { ...text, description: 'what was wrong, for people' },
})

const tagsNeeded: Readonly<Record<Access, string>> = {
  management: 'any tag that allows to log in here: `management` or a higher one',
  policymaker: 'the tag `policymaker` or `administrator`',
  monitoring: 'the tag `monitoring` or `administrator`',
  administrator: 'the tag `administrator`',
}

function describe({ access: tag, method, path }: Route, shown: string): DocumentOperation {
  const key = `${method} ${path.replace(/^\/api\/?/, '/')}`
  const chapter = chapters.find(({ operations }) => Object.hasOwn(operations, key))
  // Who adds an endpoint and forgets its description is told by a test.
  const operation: Operation = chapter?.operations[key] ?? { summary: '', answers: {} }
  const { body, bodyType = 'application/json', rights, summary } = operation
  const needs = [tag === undefined ? [] : tagsNeeded[tag], rights ?? []].flat()
  const needed = needs.length === 0 ? '' : `Needs ${needs.join(', and ')}.`
  const description = [operation.description ?? [], needed].flat().join('\n\n').trim()
  return {
    operationId: idOf(method, shown),
    summary,
    ...(description === '' ? {} : { description }),
    tags: chapter === undefined ? [] : [chapter.name],
    security: tag === undefined ? [] : [{ password: [] }, { token: [] }],
    parameters: [...pathParameters(shown), ...queryParameters(operation)],
    ...(body === undefined
      ? {}
      : { requestBody: { required: true, content: { [bodyType]: { schema: body } } } }),
    responses: answersOf(operation, tag !== undefined),
  }
}

/** `/api/queues/:vhost` is `/queues/{vhost}` below the address of the server. */
function documentPath(path: string): string {
  const below = path.replace(/^\/api/, '').replaceAll(/:(\w+)/g, '{$1}')
  return below === '' ? '/' : below
}

/** `GET /queues/{vhost}/{queue}` is `getQueuesVhostQueue`. */
function idOf(method: string, path: string): string {
  const words = path.split(/\W+|_/).filter((word) => word !== '')
  return method.toLowerCase() + words.map((word) => word[0]?.toUpperCase() + word.slice(1)).join('')
}

const partsOfPaths: Readonly<Record<string, string>> = {
  vhost: 'name of a virtual host; `/` is written `%2F`',
  exchange: 'name of an exchange; `amq.default` is the default exchange',
  connection: 'name of a connection, as in the list of connections',
  channel: 'name of a channel, as in the list of channels',
  client: 'an MQTT client id',
  topic: 'an MQTT topic; `/` is written `%2F`',
  key: 'the `properties_key` of a binding',
  unit: '`days`, `weeks`, `months` or `years`',
  protocols: 'names with commas between them',
}

function pathParameters(path: string): Parameter[] {
  return [...path.matchAll(/\{(\w+)\}/g)].map(([, name = '']) => {
    const description = partsOfPaths[name]
    const told = description === undefined ? {} : { description }
    return { name, in: 'path', required: true, ...told, schema: text }
  })
}

const sharedParameters: Readonly<Record<SharedParameter, Readonly<Record<string, Schema>>>> = {
  columns: {
    columns: { ...text, description: 'only these fields, as `name,message_stats.publish`' },
  },
  order: {
    sort: { ...text, description: 'the field by which the list is sorted' },
    sort_reverse: { ...flag, description: 'whether the order is turned round' },
  },
  page: {
    page: { ...integer, minimum: 1, description: 'one page, and not the whole list' },
    page_size: { ...integer, minimum: 1, maximum: 500, description: '100 by default' },
    name: { ...text, description: 'with `page`: only names that contain this' },
    search: { ...text, description: 'as `name`, also without `page`; an exact match comes first' },
    use_regex: { ...flag, description: 'whether `name` or `search` is a regular expression (RE2)' },
  },
  history: {
    lengths_age: { ...integer, description: 'adds what the lengths were in so many seconds' },
    lengths_incr: { ...integer, description: 'seconds from one sample to the next' },
    msg_rates_age: { ...integer, description: 'the same for the rates of messages' },
    msg_rates_incr: { ...integer, description: 'seconds from one sample to the next' },
  },
}

function queryParameters({ query = {}, shared = [] }: Operation): Parameter[] {
  const all = [query, ...shared.map((name) => sharedParameters[name])]
  return all.flatMap(Object.entries<Schema>).map(([name, { description, ...schema }]) => ({
    name,
    in: 'query',
    ...(description === undefined ? {} : { description: String(description) }),
    schema,
  }))
}

const meanings: Readonly<Record<string, string>> = {
  200: 'Success',
  201: 'It is new',
  204: 'Done',
  301: 'The page is where the header `location` says',
  303: 'Done; the form has named the next page',
  304: 'Nothing has changed since the version that the request names',
  400: 'The request makes no sense; the reason says why',
  401: 'The login is wrong, or the user may not do this',
  404: 'What the path names, or the header `x-vhost`, is not there',
  503: 'Not all is well',
}

function answersOf(
  { answers, answerType = 'application/json', refusals = {} }: Operation,
  needsLogin: boolean,
): Record<string, Content> {
  const found: Record<string, Content> = {}
  const refuse = (status: string | number, description: string): void => {
    const schema = { $ref: '#/components/schemas/Error' }
    found[status] = { description, content: { 'application/json': { schema } } }
  }
  for (const status of needsLogin ? [400, 401, 404] : [400, 401]) {
    refuse(status, meanings[status] ?? '')
  }
  for (const [status, description] of Object.entries(refusals)) refuse(status, description)
  for (const [status, schema] of Object.entries(answers)) {
    const content = schema === undefined ? {} : { content: { [answerType]: { schema } } }
    found[status] = { description: meanings[status] ?? '', ...content }
  }
  return found
}
