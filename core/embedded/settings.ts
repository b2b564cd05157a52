// The configuration of a broker for tests, and the URLs that follow from it. Neither the environment nor a
// configuration file has a say, so a test behaves the same on every machine.

import { tmpdir } from 'node:os'
import { loadsDefinitions } from '../../shared/config/definitions-settings.ts'
import type { Config } from '../../shared/config/schema.ts'
import type { ListenerKey } from '../../shared/config/services.ts'
import { serviceListeners } from '../../shared/config/services.ts'
import type { ListeningAddress } from '../../shared/listening-address.ts'
import { formatHost } from '../../shared/listening-address.ts'
import { loadConfig } from '../node/config/load.ts'
import { ConfigError } from '../node/config/resolution.ts'
import type { BrokerOptions, BrokerUrls } from './api.ts'

/** The settings that say where to listen without TLS, and that `settings` does not touch. */
function unsetListeners(settings: object): ListenerKey[] {
  const given = Object.keys(settings)
  return Object.values(serviceListeners)
    .flat()
    .filter(({ key, tls }) => !tls && !given.some((name) => name.startsWith(key)))
    .map(({ key }) => key)
}

/** Settings that put those listeners on their usual ports, in place of free ones. */
export function usualListeners(settings: object): Record<string, string> {
  const { config } = loadConfig({ env: {}, set: [] })
  return Object.fromEntries(
    unsetListeners(settings).map((key) => [
      `${key}.local`,
      `127.0.0.1:${config[key][0]?.port ?? 0}`,
    ]),
  )
}

export function configOf({ settings = {} }: BrokerOptions): Config {
  const set = [
    ...unsetListeners(settings).map((key) => `${key}.local=127.0.0.1:0`),
    // An advance by a day would publish the `$SYS` topics thousands of times.
    'mqtt.sys_interval=0',
    'stream.advertised_host=127.0.0.1',
    ...Object.entries(settings).map(([key, value]) => `${key}=${value}`),
    'shards=1',
    'gateways.amqp.workers=1',
    // Clients run on the same thread, and the clock may stand still.
    'gateways.busy_poll_us=0',
  ]
  try {
    // Nothing is written to the data directory. The HTTP API only shows how much room it has.
    const { config } = loadConfig({ env: {}, set, dataDir: tmpdir() })
    if (loadsDefinitions(config))
      throw new RangeError('a broker for tests takes its definitions from the option `definitions`')
    return config
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    throw new RangeError(error.message.replaceAll('--set ', 'setting '))
  }
}

export function urlsOf(config: Config, addresses: readonly ListeningAddress[]): BrokerUrls {
  const login = `${encodeURIComponent(config.default_user)}:${encodeURIComponent(config.default_pass)}@`
  const vhost = config.default_vhost === '/' ? '' : `/${encodeURIComponent(config.default_vhost)}`
  const url = (protocol: string, start: string, path = ''): string => {
    const found = addresses.find((each) => each.protocol === protocol)
    return found === undefined ? '' : `${start}${hostOf(found.address)}:${found.port}${path}`
  }
  return {
    amqp: url('amqp', `amqp://${login}`, vhost),
    mqtt: url('mqtt', `mqtt://${login}`),
    stomp: url('stomp', `stomp://${login}`),
    stream: url('stream', `rabbitmq-stream://${login}`, vhost),
    webMqtt: url('http/web-mqtt', 'ws://', config['web_mqtt.ws_path']),
    webStomp: url('http/web-stomp', 'ws://', config['web_stomp.ws_path']),
    http: url('http', 'http://'),
    prometheus: url('http/prometheus', 'http://', '/metrics'),
    amqps: url('amqp/ssl', `amqps://${login}`, vhost),
  }
}

function hostOf(address: string): string {
  if (address === '::' || address === '0.0.0.0') return '127.0.0.1'
  return formatHost(address)
}
