// RabbitMQ's list of enabled plugins. Their features are built in, so it only decides which ports are opened, and
// whether there is an event exchange.

import type { RabbitFile } from './rabbit-files.ts'

export interface PluginList {
  /** With the plugins that those depend on. */
  readonly names: ReadonlySet<string>
  /** The file or variable, in words for the user. */
  readonly origin: string
}

/** The plugins that open ports, each with the prefix of its listeners' settings. */
export const portPlugins: ReadonlyMap<string, string> = new Map([
  ['rabbitmq_management', 'management'],
  ['rabbitmq_prometheus', 'prometheus'],
  ['rabbitmq_mqtt', 'mqtt.listeners'],
  ['rabbitmq_web_mqtt', 'web_mqtt'],
  ['rabbitmq_stomp', 'stomp.listeners'],
  ['rabbitmq_web_stomp', 'web_stomp'],
  ['rabbitmq_stream', 'stream.listeners'],
])

/** It shows all vhosts to whoever may read its exchange, so it is off unless it is asked for. */
export const eventPlugin = 'rabbitmq_event_exchange'

/** A plugin whose name matches needs the one beside it. */
const dependencies = [
  [/^rabbitmq_(\w+_management|management_(?!agent)\w+|top|tracing)$/, 'rabbitmq_management'],
  [/^rabbitmq_\w+_prometheus$/, 'rabbitmq_prometheus'],
  [/^rabbitmq_stream_management$/, 'rabbitmq_stream'],
  [/^rabbitmq_web_mqtt_examples$/, 'rabbitmq_web_mqtt'],
  [/^rabbitmq_web_mqtt(_examples)?$/, 'rabbitmq_mqtt'],
  [/^rabbitmq_web_stomp_examples$/, 'rabbitmq_web_stomp'],
  [/^rabbitmq_web_stomp(_examples)?$/, 'rabbitmq_stomp'],
] as const

/** Reads the value of RABBITMQ_ENABLED_PLUGINS. */
export function pluginsInVariable(value: string, origin: string): PluginList {
  return listOf(
    value === 'ALL' ? [...portPlugins.keys(), eventPlugin] : value.split(/[\s,]+/),
    origin,
  )
}

/** Reads an Erlang list of atoms, such as `[rabbitmq_management].` */
export function pluginsInFile({ path, text }: RabbitFile, problems: string[]): PluginList {
  const names: string[] = []
  let expected = '['
  let line = 1
  for (const [token] of text.matchAll(/%.*|'\w+'|\w+|\n|\S/g)) {
    if (token === '\n') line++
    if (/^[%\n]/.test(token)) continue
    const kind = /^'?[a-z]\w*'?$/.test(token) ? 'name' : token
    if (!expected.split(' ').includes(kind)) {
      problems.push(
        `${path}:${line}: unexpected '${token}': expected one list, such as [rabbitmq_management,rabbitmq_mqtt].`,
      )
      return listOf([], path)
    }
    if (kind === 'name') names.push(token.replaceAll("'", ''))
    expected = { '[': 'name ]', name: ', ]', ',': 'name', ']': '.' }[kind] ?? ''
  }
  if (/name|]/.test(expected)) problems.push(`${path}:${line}: the list is not closed by ].`)
  return listOf(names, path)
}

function listOf(names: readonly string[], origin: string): PluginList {
  const needed = dependencies.filter(([of]) => names.some((name) => of.test(name)))
  return { names: new Set([...names, ...needed.map(([, name]) => name)].filter(Boolean)), origin }
}
