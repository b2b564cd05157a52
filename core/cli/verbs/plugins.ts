// The verbs of rabbitmq-plugins. Warren has no plugins, but much of what they add to RabbitMQ is built in.
// Scripts that enable such a plugin succeed, unless a list of plugins keeps its ports closed. No broker has to run.

import { eventPlugin, portPlugins } from '../../node/config/plugins.ts'
import { readRabbitSetup } from '../../node/config/rabbit-setup.ts'
import { CliError, exitCodes } from '../errors.ts'
import type { Options, Verb } from '../verb.ts'

/** Plugins, of RabbitMQ and of others, whose features Warren has. */
const builtIn = [
  'rabbitmq_amqp1_0',
  'rabbitmq_consistent_hash_exchange',
  'rabbitmq_delayed_message_exchange',
  eventPlugin,
  'rabbitmq_federation',
  'rabbitmq_federation_management',
  'rabbitmq_federation_prometheus',
  'rabbitmq_jms_topic_exchange',
  'rabbitmq_management',
  'rabbitmq_management_agent',
  'rabbitmq_message_deduplication',
  'rabbitmq_mqtt',
  'rabbitmq_prometheus',
  'rabbitmq_random_exchange',
  'rabbitmq_recent_history_exchange',
  'rabbitmq_shovel',
  'rabbitmq_shovel_management',
  'rabbitmq_shovel_prometheus',
  'rabbitmq_stomp',
  'rabbitmq_stream',
  'rabbitmq_stream_management',
  'rabbitmq_web_dispatch',
  'rabbitmq_web_mqtt',
  'rabbitmq_web_stomp',
]

const where: Options = {
  offline: { about: '', ignored: true },
  online: { about: '', ignored: true },
  all: { about: '', ignored: true },
}

const plugins = { name: 'plugin', many: true, choices: builtIn } as const

export const pluginVerbs: readonly Verb[] = [
  {
    name: 'list',
    about: 'list what is built in and enabled',
    arguments: [{ name: 'pattern', optional: true }],
    options: {
      minimal: { short: 'm', about: 'names only' },
      enabled: { short: 'e', about: 'those that are enabled' },
      'implicitly-enabled': { short: 'E', about: 'the same' },
      verbose: { short: 'v', about: '', ignored: true },
    },
    run: (call, pattern = '') => {
      const { closed } = readPluginList()
      const names = builtIn.filter((name) => name.includes(pattern) && !closed.includes(name))
      const lines = call.has('minimal') ? names : names.map((name) => `[E*] ${name}`)
      return {
        text: lines.join('\n'),
        value: { plugins: names.map((name) => ({ name, enabled: 'enabled', running: true })) },
      }
    },
  },
  ...['enable', 'set'].map(
    (name): Verb => ({
      name,
      about: 'succeed if all of them are built in',
      arguments: [{ ...plugins, optional: true }],
      options: where,
      run: (_, ...wanted) => {
        requireEnabled(wanted)
        return wanted.map(describeEnabled).join('\n')
      },
    }),
  ),
  {
    name: 'is_enabled',
    about: 'succeed if all of them are built in',
    arguments: [plugins],
    options: where,
    run: (_, ...wanted) => {
      requireEnabled(wanted)
      return wanted.map((plugin) => `Plugin ${plugin} is enabled`).join('\n')
    },
  },
  {
    name: 'disable',
    about: 'fail, and say what to do instead',
    arguments: [{ ...plugins, optional: true }],
    options: where,
    run: () => {
      throw new CliError(
        'what is built in cannot be disabled; a protocol stops when enabled_plugins lacks it, or its listener is set to none, as in mqtt.listeners.tcp = none',
        exitCodes.unavailable,
      )
    },
  },
]

/** The plugins that are off unless a list has them, and where that list is. */
function readPluginList(): { readonly closed: readonly string[]; readonly origin?: string } {
  const problems: string[] = []
  const list = readRabbitSetup({ env: process.env, readsSystemFolder: true }, problems, []).plugins
  if (problems.length > 0) throw new CliError(problems.join('\n'), exitCodes.data)
  if (list === undefined) return { closed: [eventPlugin] }
  return {
    closed: [...portPlugins.keys(), eventPlugin].filter((name) => !list.names.has(name)),
    origin: list.origin,
  }
}

function describeEnabled(plugin: string): string {
  return plugin === 'rabbitmq_prometheus' && readPluginList().origin === undefined
    ? `${plugin} is built in; other machines need the setting prometheus.tcp.port = 15692`
    : `${plugin} is built in, and enabled`
}

function requireEnabled(wanted: readonly string[]): void {
  const names = wanted.flatMap((name) => name.split(/[\s,]+/))
  const missing = names.filter((name) => name !== '' && !builtIn.includes(name))
  if (missing.length > 0) {
    const text = `The following plugins were not found: ${missing.join(', ')} (Warren has no such thing)`
    throw new CliError(text, exitCodes.data)
  }
  const { closed, origin } = readPluginList()
  const absent = names.filter((name) => closed.includes(name))
  if (absent.length > 0)
    throw new CliError(
      origin === undefined
        ? 'set event_exchange.enabled = true, unless that is done, and restart the broker'
        : `add ${absent.join(', ')} to ${origin}, and restart the broker`,
      exitCodes.unavailable,
    )
}
