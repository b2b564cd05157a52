// What a node serves, and which settings say where it listens. Core decides by this
// table which gateway threads to start, and gateways decide which listeners to open.

import type { Config } from './schema.ts'
import type { ListenerAddress } from './setting.ts'
import type { TlsGroup } from './tls-settings.ts'
import { webTlsGroups } from './tls-settings.ts'

/** A setting that says where to listen. */
export type ListenerKey =
  | 'listeners.tcp'
  | 'listeners.ssl'
  | 'mqtt.listeners.tcp'
  | 'mqtt.listeners.ssl'
  | 'web_mqtt.tcp'
  | 'web_mqtt.ssl'
  | 'stomp.listeners.tcp'
  | 'stomp.listeners.ssl'
  | 'web_stomp.tcp'
  | 'web_stomp.ssl'
  | 'stream.listeners.tcp'
  | 'stream.listeners.ssl'
  | 'management.tcp'
  | 'management.ssl'
  | 'prometheus.tcp'
  | 'prometheus.ssl'

/** The listeners of one setting. */
export interface ListenerRow {
  readonly key: ListenerKey
  /** The name that RabbitMQ's lists of listeners have for it. */
  readonly protocol: string
  readonly tls: boolean
  /** For a listener of WebSockets, what the names of its other settings begin with. */
  readonly web: 'web_mqtt' | 'web_stomp' | undefined
  /** The setting that says whether connections begin with a PROXY header; undefined: they do not. */
  readonly proxy:
    | undefined
    | 'proxy_protocol'
    | 'mqtt.proxy_protocol'
    | 'web_mqtt.proxy_protocol'
    | 'stomp.proxy_protocol'
    | 'web_stomp.proxy_protocol'
    | 'stream.proxy_protocol'
}

/** The protocols of messages. Each has listeners of its own. */
export const protocolNames = ['amqp', 'mqtt', 'stomp', 'stream'] as const
export type ProtocolName = (typeof protocolNames)[number]

/** What a node serves. `http` is the HTTP API, and the metrics for Prometheus. */
export type ServiceName = ProtocolName | 'http'

/** The listeners of each service, in the order in which they are opened. */
export const serviceListeners: Readonly<Record<ServiceName, readonly ListenerRow[]>> = {
  amqp: socketRows('amqp', 'listeners.tcp', 'listeners.ssl', 'proxy_protocol'),
  mqtt: [
    ...socketRows('mqtt', 'mqtt.listeners.tcp', 'mqtt.listeners.ssl', 'mqtt.proxy_protocol'),
    ...webRows('web-mqtt', 'web_mqtt', 'web_mqtt.proxy_protocol'),
  ],
  stomp: [
    ...socketRows('stomp', 'stomp.listeners.tcp', 'stomp.listeners.ssl', 'stomp.proxy_protocol'),
    ...webRows('web-stomp', 'web_stomp', 'web_stomp.proxy_protocol'),
  ],
  stream: socketRows(
    'stream',
    'stream.listeners.tcp',
    'stream.listeners.ssl',
    'stream.proxy_protocol',
  ),
  http: [
    { key: 'management.tcp', protocol: 'http', tls: false, web: undefined, proxy: undefined },
    { key: 'management.ssl', protocol: 'https', tls: true, web: undefined, proxy: undefined },
    {
      key: 'prometheus.tcp',
      protocol: 'http/prometheus',
      tls: false,
      web: undefined,
      proxy: undefined,
    },
    {
      key: 'prometheus.ssl',
      protocol: 'https/prometheus',
      tls: true,
      web: undefined,
      proxy: undefined,
    },
  ],
}

/** All settings that say where to listen with TLS. */
export const tlsListenerKeys: readonly ListenerKey[] = Object.values(serviceListeners)
  .flat()
  .filter(({ tls }) => tls)
  .map(({ key }) => key)

/** The address that a listener is bound to. Empty for all interfaces. */
export function listenerHost(config: Config, key: ListenerKey, { host }: ListenerAddress): string {
  switch (key) {
    case 'web_stomp.tcp':
    case 'web_mqtt.tcp':
    case 'management.tcp':
    case 'prometheus.tcp':
    case 'web_stomp.ssl':
    case 'web_mqtt.ssl':
    case 'management.ssl':
    case 'prometheus.ssl':
      return host || config[`${key}.ip`]
    default:
      return host
  }
}

/** How many sockets each listener of a setting may have. */
export function listenerSocketsMax(config: Config, { key, web }: ListenerRow): number {
  switch (key) {
    case 'management.tcp':
    case 'management.ssl':
    case 'prometheus.tcp':
    case 'prometheus.ssl':
      return config[`${key}.max_connections`]
    default:
      return web === undefined ? Number.POSITIVE_INFINITY : config[`${web}.max_connections`]
  }
}

/** Whether only this machine can reach a listener. */
export function isLocalListener(
  config: Config,
  key: ListenerKey,
  address: ListenerAddress,
): boolean {
  return /^(127\.[\d.]+|::1|localhost|unix:.+)$/.test(listenerHost(config, key, address))
}

/** The settings that a TLS listener goes by: its own if it has a certificate, else `ssl_options`. */
export function tlsGroupOf(config: Config, key: ListenerKey): TlsGroup {
  return (
    webTlsGroups.find((group) => group === key && config[`${group}.certfile`] !== '') ??
    'ssl_options'
  )
}

export function usedTlsGroups(config: Config): TlsGroup[] {
  const used = tlsListenerKeys.filter((key) => config[key].length > 0)
  return [...new Set(used.map((key) => tlsGroupOf(config, key)))]
}

export function usesTls(config: Config): boolean {
  return tlsListenerKeys.some((key) => config[key].length > 0)
}

/** On how many addresses a protocol is served. */
export function countListeners(config: Config, service: ServiceName): number {
  let count = 0
  for (const { key } of serviceListeners[service]) count += config[key].length
  return count
}

function socketRows(
  protocol: string,
  tcp: ListenerKey,
  ssl: ListenerKey,
  proxy: ListenerRow['proxy'],
): readonly ListenerRow[] {
  return [
    { key: tcp, protocol, tls: false, web: undefined, proxy },
    { key: ssl, protocol: `${protocol}/ssl`, tls: true, web: undefined, proxy },
  ]
}

function webRows(
  protocol: string,
  web: 'web_mqtt' | 'web_stomp',
  proxy: ListenerRow['proxy'],
): readonly ListenerRow[] {
  return [
    { key: `${web}.tcp`, protocol: `http/${protocol}`, tls: false, web, proxy },
    { key: `${web}.ssl`, protocol: `https/${protocol}`, tls: true, web, proxy },
  ]
}
