// The program can be started under the names of RabbitMQ's tools. It then accepts the options of that tool
// and prints what scripts expect.

import { basename } from 'node:path'
import type { SavedTarget } from './client/contexts.ts'
import { defined, hostOfNode, portOf } from './client/target.ts'
import type { Values } from './command-line.ts'
import type { Options, ToolName } from './verb.ts'

export interface Tool {
  readonly name: ToolName
  readonly about: string
  readonly options: Options
  /** The form of lists in a terminal, and in pipes and files. */
  readonly forms: readonly [terminal: string, elsewhere: string]
}

export function toolOf(program: string): Tool {
  const name = basename(program).replace(/\.(exe|cmd|js)$/, '')
  return tools.find((tool) => tool.name === name) ?? warren
}

const common: Options = {
  host: { value: 'host', about: 'host of the broker (localhost)' },
  port: { value: 'port', about: 'port of its HTTP API (15672, with TLS 15671)' },
  user: { value: 'name', about: 'who you are (not needed on the machine of the broker)' },
  password: { value: 'password', about: 'your password' },
  vhost: { value: 'name', short: 'p', about: 'virtual host (/)' },
  tls: { about: 'speak TLS' },
  ca: { value: 'file', about: "authorities that vouch for the broker's certificate" },
  insecure: { about: 'take any certificate' },
  'path-prefix': { value: 'path', about: "where the broker's setting management.path_prefix is" },
  context: { value: 'name', about: 'a stored context in place of the one in use' },
  timeout: { value: 'seconds', short: 't', about: 'how long to wait for an answer (60)' },
  json: { about: 'print JSON' },
  formatter: { value: 'form', about: 'table, pretty_table, csv or json' },
  'no-table-headers': { about: 'lists without their first line' },
  quiet: { short: 'q', about: 'print results only' },
  watch: { about: 'run it again and again, until Ctrl-C' },
  every: { value: 'seconds', about: 'how often, with --watch (2)' },
  help: { short: 'h', about: 'print help' },
}

/** The options of all of RabbitMQ's tools except rabbitmqadmin. */
const nodeTools: Options = {
  ...common,
  node: { value: 'name', short: 'n', about: 'node to speak to: its host is what follows the @' },
  silent: { short: 's', about: 'like --quiet, and lists without their first line' },
  longnames: { short: 'l', about: '', ignored: true },
  'erlang-cookie': { value: 'cookie', about: '', ignored: true },
  'script-name': { value: 'name', about: '', ignored: true },
  'rabbitmq-home': { value: 'path', about: '', ignored: true },
  'enabled-plugins-file': { value: 'path', about: '', ignored: true },
  'plugins-dir': { value: 'path', about: '', ignored: true },
  'data-dir': { value: 'path', about: '', ignored: true },
  'mnesia-dir': { value: 'path', about: '', ignored: true },
  printer: { value: 'name', about: '', ignored: true },
}

const admin: Options = {
  ...common,
  host: { value: 'host', short: 'H', about: 'host of the broker (localhost)' },
  port: { value: 'port', short: 'P', about: 'port of its HTTP API (15672, with TLS 15671)' },
  username: {
    value: 'name',
    short: 'u',
    about: 'who you are (not needed on the machine of the broker)',
  },
  password: { value: 'password', short: 'p', about: 'your password' },
  vhost: { value: 'name', short: 'V', about: 'virtual host (lists: all of them; else /)' },
  ssl: { short: 's', about: 'speak TLS' },
  'use-tls': { about: 'speak TLS' },
  'ssl-ca-cert-file': {
    value: 'file',
    about: "authorities that vouch for the broker's certificate",
  },
  'ssl-insecure': { short: 'k', about: 'take any certificate' },
  'base-uri': { value: 'uri', short: 'U', about: 'where the API is, as http://host:15672' },
  'request-timeout': { value: 'seconds', about: 'how long to wait for an answer (60)' },
  format: {
    value: 'form',
    short: 'f',
    about: 'table, tsv, long, kvp, bash, raw_json or pretty_json',
  },
  sort: { value: 'column', short: 'S', about: 'order of a list' },
  'sort-reverse': { short: 'R', about: 'turn the order round' },
  depth: { value: 'levels', short: 'd', about: '', ignored: true },
  'non-interactive': { about: '', ignored: true },
  'table-style': { value: 'style', about: '', ignored: true },
}

const forScripts = ['table', 'table'] as const

const warren: Tool = {
  name: 'warren',
  about: "a message broker that speaks RabbitMQ's protocols",
  options: nodeTools,
  forms: ['aligned', 'table'],
}

const tools: readonly Tool[] = [
  warren,
  {
    name: 'rabbitmqctl',
    about: 'operate a running broker',
    options: nodeTools,
    forms: forScripts,
  },
  {
    name: 'rabbitmq-diagnostics',
    about: 'look at a running broker, and check it',
    options: nodeTools,
    forms: forScripts,
  },
  {
    name: 'rabbitmq-queues',
    about: 'operate replicated queues',
    options: nodeTools,
    forms: forScripts,
  },
  {
    name: 'rabbitmq-streams',
    about: 'operate streams',
    options: nodeTools,
    forms: forScripts,
  },
  {
    name: 'rabbitmq-upgrade',
    about: 'prepare a node of a cluster for its restart',
    options: nodeTools,
    forms: forScripts,
  },
  {
    name: 'rabbitmq-plugins',
    about: 'say what is built in',
    options: nodeTools,
    forms: forScripts,
  },
  {
    name: 'rabbitmqadmin',
    about: 'operate a running broker',
    options: admin,
    forms: ['framed', 'framed'],
  },
]

export const toolNames: readonly ToolName[] = tools.map(({ name }) => name)

/** Reads from the options which broker to use. */
export function givenTarget(values: Values): SavedTarget {
  const text = (...names: readonly string[]): string | undefined =>
    names.map((name) => values[name]).find((value) => typeof value === 'string')
  const on = (...names: readonly string[]): true | undefined =>
    names.some((name) => values[name] === true) || undefined
  const node = text('node')
  const port = text('port')
  return {
    ...ofUri(text('base-uri')),
    ...defined({
      host: text('host') ?? (node?.includes('@') === true ? hostOfNode(node) : undefined),
      port: port === undefined ? undefined : portOf(port),
      user: text('user', 'username'),
      password: text('password'),
      vhost: text('vhost'),
      tls: on('tls', 'ssl', 'use-tls'),
      ca: text('ca', 'ssl-ca-cert-file'),
      insecure: on('insecure', 'ssl-insecure'),
      prefix: text('path-prefix'),
    }),
  }
}

function ofUri(uri: string | undefined): SavedTarget {
  if (uri === undefined) return {}
  const { hostname, port, protocol, pathname } = new URL(uri)
  return defined({
    host: hostname,
    port: port === '' ? undefined : Number(port),
    tls: protocol === 'https:' || undefined,
    prefix: pathname.replace(/\/(api)?\/?$/, ''),
  })
}
