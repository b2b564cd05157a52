// Listeners, alarms, sizes and times, as several verbs print them.

import { formatHost } from '../../../shared/listening-address.ts'
import type { Api, Item } from '../client/api.ts'
import { isItem } from '../client/api.ts'
import { CliError, exitCodes, usageError } from '../errors.ts'
import type { Call } from '../verb.ts'
import { fieldOf } from './listing.ts'

export interface Listener {
  readonly node: string
  readonly interface: string
  readonly port: number
  readonly protocol: string
  readonly purpose: string
}

const purposes: Readonly<Record<string, string>> = {
  amqp: 'AMQP 0-9-1 and AMQP 1.0',
  'amqp/ssl': 'AMQP 0-9-1 and AMQP 1.0 over TLS',
  clustering: 'inter-node and CLI tool communication',
  http: 'HTTP API',
  https: 'HTTP API over TLS (HTTPS)',
  'http/prometheus': 'Prometheus exporter API over HTTP',
  'http/web-mqtt': 'MQTT over WebSockets',
  'http/web-stomp': 'STOMP over WebSockets',
  mqtt: 'MQTT',
  'mqtt/ssl': 'MQTT over TLS',
  stomp: 'STOMP',
  'stomp/ssl': 'STOMP over TLS',
  stream: 'stream',
  'stream/ssl': 'stream over TLS',
}

export function listenersOf(overview: Item): Listener[] {
  if (overview['listeners'] === undefined) {
    throw new CliError(
      'listeners are shown only to users with the tag monitoring',
      exitCodes.refused,
    )
  }
  return itemsOf(overview['listeners'])
    .map(({ node, ip_address: address, port, protocol }) => {
      const host = String(address)
      return {
        node: String(node),
        interface: formatHost(host),
        port: Number(port),
        protocol: String(protocol),
        purpose: purposes[String(protocol)] ?? String(protocol),
      }
    })
    .sort((one, other) => one.port - other.port)
}

/** Only those of the node that was asked. */
export function ownListeners(overview: Item): Listener[] {
  return listenersOf(overview).filter(({ node }) => node === overview['node'])
}

export function listenerLine({ interface: host, port, protocol, purpose }: Listener): string {
  return `Interface: ${host}, port: ${port}, protocol: ${protocol}, purpose: ${purpose}`
}

export interface Alarm {
  readonly node: string
  readonly resource: 'memory' | 'disk'
}

export function alarmsOf(nodes: readonly Item[]): Alarm[] {
  return nodes.flatMap(({ name, mem_alarm: memory, disk_free_alarm: disk }) => [
    ...(memory === true ? [{ node: String(name), resource: 'memory' as const }] : []),
    ...(disk === true ? [{ node: String(name), resource: 'disk' as const }] : []),
  ])
}

export function alarmLine({ node, resource }: Alarm): string {
  const what = resource === 'memory' ? 'Memory' : 'Free disk space'
  return `${what} alarm on node ${node}`
}

export function itemsOf(value: unknown): Item[] {
  return Array.isArray(value) ? value.filter(isItem) : []
}

/** Asks for the overview and all nodes. `node` is the one that was asked. */
export async function ownNode(api: Api): Promise<{ overview: Item; node: Item; nodes: Item[] }> {
  const [overview, nodes] = await Promise.all([api.item('/overview'), api.list('/nodes')])
  const node = nodes.find(({ name }) => name === overview['node']) ?? nodes[0] ?? {}
  return { overview, node, nodes: [...nodes] }
}

/** The name of the node that a verb acts on. `--node` chooses only a host, where another node may have the port. */
export async function askedNode(call: Call): Promise<string> {
  const { overview, nodes } = await ownNode(call.api)
  const [asked, named] = [String(overview['node']), call.option('node')]
  if (named !== asked && nodes.some(({ name }) => name === named))
    throw usageError(
      `node ${asked} answers on this port, so give the HTTP port of ${named} with --port`,
    )
  return asked
}

export function numberAt(item: Item, field: string): number {
  const value = fieldOf(item, field)
  return typeof value === 'number' ? value : 0
}

const units = ['bytes', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB']

/** Formats a size: 1536 becomes `1.5 KiB`. */
export function sizeText(bytes: number): string {
  let [size, unit] = [bytes, 0]
  for (; size >= 1024 && unit < units.length - 1; unit++) size /= 1024
  return `${unit === 0 || size >= 100 ? Math.round(size) : size.toFixed(1)} ${units[unit]}`
}

/** Formats a time with its two largest units, such as `3 days 4 h`. */
export function timeText(ms: number): string {
  const seconds = Math.floor(ms / 1000)
  const parts = [
    [Math.floor(seconds / 86400), 'days'],
    [Math.floor(seconds / 3600) % 24, 'h'],
    [Math.floor(seconds / 60) % 60, 'min'],
    [seconds % 60, 's'],
  ] as const
  const first = parts.findIndex(([count]) => count > 0)
  const told = first < 0 ? parts.slice(3) : parts.slice(first, first + 2)
  return told
    .map(([count, unit]) => `${count} ${count === 1 && unit === 'days' ? 'day' : unit}`)
    .join(' ')
}

/** Joins sections of text in the layout of RabbitMQ's tools. */
export function sections(
  parts: readonly (readonly [title: string, lines: readonly string[]])[],
): string {
  return parts
    .map(([title, lines]) => `${title}\n\n${lines.length === 0 ? '(none)' : lines.join('\n')}`)
    .join('\n\n')
}
