// What the node can do, in the terms that tools for RabbitMQ look for: plugins, applications, login
// mechanisms, types of exchanges, and where its pages are.

import type { Config } from '../../shared/config/schema.ts'
import type { ListeningAddress } from '../../shared/listening-address.ts'
import { exchangeTypeNames } from '../../shared/topology/exchange-type-names.ts'
import { warrenVersion } from '../../shared/version.ts'
import type { Json } from './lists/list.ts'

/** RabbitMQ's plugins for protocols. Each counts as enabled while the node listens for its protocol. */
const protocolPlugins: Readonly<Record<string, string>> = {
  http: 'rabbitmq_management',
  'http/prometheus': 'rabbitmq_prometheus',
  'http/web-mqtt': 'rabbitmq_web_mqtt',
  'http/web-stomp': 'rabbitmq_web_stomp',
  mqtt: 'rabbitmq_mqtt',
  stomp: 'rabbitmq_stomp',
  stream: 'rabbitmq_stream',
}

/** The plugins that RabbitMQ needs for what every node has here. */
const builtInPlugins: readonly string[] = [
  'rabbitmq_consistent_hash_exchange',
  'rabbitmq_delayed_message_exchange',
  'rabbitmq_federation',
  'rabbitmq_federation_management',
  'rabbitmq_jms_topic_exchange',
  'rabbitmq_message_deduplication',
  'rabbitmq_random_exchange',
  'rabbitmq_recent_history_exchange',
  'rabbitmq_shovel',
  'rabbitmq_shovel_management',
]

export function enabledPlugins(
  listening: readonly ListeningAddress[],
  config: Config,
): readonly string[] {
  const served = listening.flatMap(({ protocol }) => {
    const plugin = protocolPlugins[protocol.replace(/^https/, 'http').replace(/\/ssl$/, '')]
    return plugin === undefined ? [] : [plugin]
  })
  if (config['event_exchange.enabled']) served.push('rabbitmq_event_exchange')
  return [...new Set([...served, ...builtInPlugins])].sort()
}

export const applications: readonly Json[] = [
  { name: 'node', description: 'Node.js', version: process.versions.node },
  { name: 'warren', description: 'Message broker', version: warrenVersion },
]

export const exchangeTypes: readonly Json[] = exchangeTypeNames.map((name) => ({
  name,
  enabled: true,
}))

const mechanisms: Readonly<Record<Config['auth_mechanisms'][number], string>> = {
  PLAIN: 'User and password as text',
  AMQPLAIN: 'User and password in a table of AMQP',
  ANONYMOUS: 'No password: the user is that of the configuration',
  EXTERNAL: 'The user is that of the TLS certificate',
}

export function authMechanisms({ auth_mechanisms: enabled }: Config): readonly Json[] {
  return Object.entries(mechanisms).map(([name, description]) => ({
    name,
    description,
    enabled: enabled.some((each) => each === name),
  }))
}

const pages: Readonly<Record<string, string>> = {
  http: 'HTTP API',
  https: 'HTTP API',
  'http/prometheus': 'Metrics for Prometheus',
  'https/prometheus': 'Metrics for Prometheus',
}

/** Where the node answers HTTP requests. */
export function httpContexts(listening: readonly ListeningAddress[]): readonly Json[] {
  return listening.flatMap(({ address, port, protocol }) => {
    const description = pages[protocol]
    if (description === undefined) return []
    return [{ description, path: '/', ip: address, port: String(port), protocol }]
  })
}
