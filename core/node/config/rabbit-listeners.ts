// Opens no more than RabbitMQ would with the same variables and plugins. Warren's own variables and `--set` mean
// nothing to RabbitMQ, so what they ask for is always opened.

import type { Config } from '../../../shared/config/schema.ts'
import { settingTable } from '../../../shared/config/schema.ts'
import { formatHost } from '../../../shared/listening-address.ts'
import { resolveKey } from './key.ts'
import type { PluginList } from './plugins.ts'
import { portPlugins } from './plugins.ts'
import type { RabbitSetup } from './rabbit-setup.ts'
import type { EffectiveLine } from './resolution.ts'
import type { Assignment } from './syntax.ts'
import { verdictOn } from './verdict.ts'

/** Returns the assignments with those that follow from the setup, and without those that it overrules. */
export function withRabbitListeners(
  given: readonly Assignment[],
  setup: RabbitSetup,
  warnings: string[],
): Assignment[] {
  const { plugins } = setup
  const all = [...amqpListener(given, setup, warnings), ...given]
  const closed = unusedDefaults(all, plugins, warnings)
  return plugins === undefined
    ? [...onNodeAddress([...given, ...closed], setup), ...closed, ...all]
    : forPlugins([...closed, ...all], plugins, warnings)
}

/** RabbitMQ opens few ports by itself, so a file may use one that is a default here. That default gives way. */
function unusedDefaults(
  all: readonly Assignment[],
  plugins: PluginList | undefined,
  warnings: string[],
): Assignment[] {
  const listeners = all.filter(
    (each) => resolveKey(each.key)?.setting.type === 'listeners' && verdictOn(each) === undefined,
  )
  return [...portPlugins].flatMap(([plugin, prefix]): Assignment[] => {
    const key = `${prefix}.tcp`
    const setting = settingTable[key]
    if (setting?.type !== 'listeners' || assignmentsOf(listeners, key).length > 0) return []
    const port = String(setting.default[0]?.port)
    const taker = listeners.find(({ value }) => value.split(':').at(-1) === port)
    if (taker === undefined || plugins?.names.has(plugin) === false) return []
    warnings.push(`${taker.origin}: ${key} is not served, since ${taker.key} has its port ${port}`)
    return [{ key, value: 'none', layer: 'file', origin: taker.origin }]
  })
}

/** A file that tunes the metrics was probably written for a scraper on another machine. */
export function findMetricsWarnings(config: Config, lines: readonly EffectiveLine[]): string[] {
  const set = lines.filter(
    ({ key, origin }) => key.startsWith('prometheus.') && origin !== 'default',
  )
  const [first] = set
  const isDecided = set.some(({ key }) => /^prometheus\.(tcp|ssl)\b/.test(key))
  if (first === undefined || isDecided || config['prometheus.authentication.enabled']) return []
  return [
    `${first.origin}: the metrics are served to this machine only. For others, add: prometheus.tcp.port = 15692`,
  ]
}

/** RabbitMQ takes its two variables for the default of `listeners.tcp`. */
function amqpListener(
  given: readonly Assignment[],
  setup: RabbitSetup,
  warnings: string[],
): Assignment[] {
  const { env, originOf } = setup
  const names = ['RABBITMQ_NODE_IP_ADDRESS', 'RABBITMQ_NODE_PORT'].filter((name) => env[name])
  if (names.length === 0) return []
  const [winner] = assignmentsOf(given, 'listeners.tcp')
  if (winner !== undefined) {
    for (const name of names)
      warnings.push(
        `${originOf(name)} has no effect on AMQP, since ${winner.origin} sets listeners.tcp`,
      )
    return []
  }
  const value = addressOf(nodeHost(setup), env['RABBITMQ_NODE_PORT'] || '5672')
  return [
    {
      key: 'listeners.tcp.default',
      value,
      layer: 'file',
      origin: names.map(originOf).join(' and '),
    },
  ]
}

/** Without plugins, RabbitMQ serves no other address. So the ports that nobody has asked for stay on it too. */
function onNodeAddress(given: readonly Assignment[], setup: RabbitSetup): Assignment[] {
  const host = nodeHost(setup)
  if (host === '') return []
  const origin = setup.originOf('RABBITMQ_NODE_IP_ADDRESS')
  return [...portPlugins.values()].flatMap((prefix) => {
    const key = `${prefix}.tcp`
    const setting = settingTable[key]
    const isDecided = [
      key,
      `${key}.ip`,
      ...(prefix === 'management' ? ['management.ssl'] : []),
    ].some((each) => assignmentsOf(given, each).length > 0)
    if (setting?.type !== 'listeners' || prefix === 'prometheus' || isDecided) return []
    const needsLocal =
      prefix === 'management' && !/^(127\.0\.0\.1|::1?|0\.0\.0\.0|localhost)$/.test(host)
    return setting.default.flatMap(({ name, port }): Assignment[] => {
      const on = (member: string, address: string): Assignment => ({
        key: `${key}.${member}`,
        value: addressOf(address, port),
        layer: 'file',
        origin,
      })
      return needsLocal ? [on('local', '127.0.0.1'), on(name, host)] : [on(name, host)]
    })
  })
}

function forPlugins(
  given: readonly Assignment[],
  { names, origin }: PluginList,
  warnings: string[],
): Assignment[] {
  const implied = (key: string, value: string): Assignment => ({
    key,
    value,
    layer: 'file',
    origin,
  })
  let all = [...given]
  for (const [plugin, prefix] of portPlugins) {
    const asked = ['tcp', 'ssl'].flatMap((kind) => assignmentsOf(all, `${prefix}.${kind}`))
    if (names.has(plugin)) {
      if (prefix === 'prometheus' && asked.length === 0)
        all.push(implied('prometheus.tcp.port', '15692'))
      continue
    }
    const overruled = asked.filter(({ layer, value }) => layer === 'file' && value !== 'none')
    const effect = prefix === 'management' ? 'opens no port to other machines' : 'is ignored'
    for (const each of overruled)
      warnings.push(`${each.origin}: ${each.key} ${effect}: add ${plugin} to ${origin}`)
    all = all.filter((each) => !overruled.includes(each))
    if (prefix !== 'management') all.unshift(implied(`${prefix}.tcp`, 'none'))
    else if (assignmentsOf(all, 'management.tcp').length === 0) {
      // The command line and the health check of the container need the HTTP API.
      const port = assignmentsOf(overruled, 'management.tcp')[0]?.value.split(':').at(-1) ?? 15672
      const ip = assignmentsOf(all, 'management.tcp.ip').find(({ layer }) => layer !== 'file')
      all.push(implied('management.tcp.port', addressOf(ip === undefined ? '127.0.0.1' : '', port)))
    }
  }
  return all
}

function assignmentsOf(all: readonly Assignment[], setting: string): Assignment[] {
  return all.filter(
    (each) => resolveKey(each.key)?.key === setting && verdictOn(each) === undefined,
  )
}

/** Empty for all interfaces. */
function nodeHost({ env }: RabbitSetup): string {
  return (env['RABBITMQ_NODE_IP_ADDRESS'] ?? '').replace(/^auto$/, '').replace(/^\[(.*)\]$/, '$1')
}

function addressOf(host: string, port: string | number): string {
  return host === '' ? String(port) : `${formatHost(host)}:${port}`
}
