// Lines of RabbitMQ that mean a setting of Warren, but are written in another way.

import { settings } from '../../../shared/config/schema.ts'
import { resolveKey } from './key.ts'
import { respellValue } from './rabbit-values.ts'
import type { Assignment } from './syntax.ts'
import type { PassedOver } from './verdict.ts'
import { verdictOn } from './verdict.ts'

const listenerSwitch = /^((?:prometheus|web_mqtt|web_stomp)\.(?:tcp|ssl))\.listener$/
const furtherListener = /^(management|prometheus)\.listeners\.(tcp|ssl)\.(.+)$/
const olderListener = /^management\.listener\.(port|ip|ssl|ssl_opts(\..+)?)$/
const clientCheck = /^(ssl_options|\w+\.ssl)\.(depth|crl_check|crl_sources\..+)$/
const versionList = /^(.+\.versions)\.[^.]+$/

/** The same assignments as Warren writes them. Those that are left out are added to `passedOver`. */
export function respell(given: readonly Assignment[], passedOver: PassedOver[]): Assignment[] {
  const all = withOlderListener(given, passedOver)
  return all.flatMap((each) => {
    const { key, origin, value } = each
    if (key === 'web_stomp.port') return { ...each, key: 'web_stomp.tcp.port' }
    if (asksForFiveReplicas(each, all)) return { ...each, key: 'cluster.replicas', value: '5' }
    if (/^web_\w+\.allow_origins$/.test(key) && value === 'same_origin')
      return { ...each, key: `${key}.${value}` }
    const [, switched] = listenerSwitch.exec(key) ?? []
    if (switched !== undefined && value === 'none') return { ...each, key: switched }
    if (furtherListener.test(key)) return withUsualListener(each, all)
    const reason = whyLeftOut(each, all)
    if (reason === undefined) return { ...each, value: respellValue(key, value) }
    passedOver.push({ key, origin, reason })
    return []
  })
}

/** Who has asked RabbitMQ to bear the loss of two nodes must not get less unnoticed. A smaller size takes no replica away. */
function asksForFiveReplicas({ key, value }: Assignment, all: readonly Assignment[]): boolean {
  if (key !== 'quorum_queue.initial_cluster_size') return false
  return Number(value) > 3 && !all.some((other) => other.key === 'cluster.replicas')
}

function whyLeftOut(
  { file, key, layer, value }: Assignment,
  all: readonly Assignment[],
): string | undefined {
  if (clientCheck.test(key) && !all.some((other) => other.value === 'verify_peer'))
    return 'no client is asked for a certificate'
  const beside = all.filter((other) => other.layer === layer)
  // RabbitMQ goes by `none` wherever it stands. Another file can still override it, as it can any line.
  const target = resolveKey(key)
  const whole = beside.findLast((other) => other.key === target?.key && other.file === file)
  if (file !== undefined && target?.member && whole?.value === 'none') return `${whole.key} is none`
  const switchKey = key.replace(/\.port$/, '.listener')
  if (listenerSwitch.test(switchKey)) {
    const isOff = beside.findLast((other) => other.key === switchKey)?.value === 'none'
    return isOff ? `${switchKey} is none` : undefined
  }
  const [, list] = versionList.exec(key) ?? []
  if (list === undefined || !/^(sslv3|tlsv1(\.1)?)$/.test(value)) return undefined
  // An empty list would fall back to the default, which nobody has asked for.
  const hasNewer = beside.some(
    (other) => other.key.startsWith(`${list}.`) && /^tlsv1\.[23]$/.test(other.value),
  )
  return hasNewer ? 'TLS versions before 1.2 are never offered' : undefined
}

/**
 * `management.listener.*` describes one listener, with or without TLS. It takes the place of the default one,
 * and is served beside `management.tcp` or `management.ssl`, but not beside both.
 */
function withOlderListener(all: readonly Assignment[], passedOver: PassedOver[]): Assignment[] {
  const lines = all.filter(({ key }) => olderListener.test(key))
  const others = all.filter((each) => !lines.includes(each))
  const last = (name: string): Assignment | undefined =>
    lines.findLast(({ key }) => key === `management.listener.${name}`)
  const portOf = (kind: string): string | undefined =>
    others.findLast(({ key }) => key === `management.${kind}.port`)?.value
  const leaveOut = (left: readonly Assignment[], reason: string): void => {
    passedOver.push(...left.map(({ key, origin }) => ({ key, origin, reason })))
  }
  const anchor = last('port') ?? lines[0]
  if (anchor === undefined) return others
  if (portOf('tcp') !== undefined && portOf('ssl') !== undefined) {
    leaveOut(lines, 'management.tcp and management.ssl take its place, as in RabbitMQ')
    return others
  }
  // Anything but a clear no asks for TLS, so that a misspelt yes opens no plain port.
  const kind = /^(false|off)$/.test(last('ssl')?.value ?? 'false') ? 'tcp' : 'ssl'
  const options = lines.filter(({ key }) => key.includes('.ssl_opts'))
  if (kind === 'tcp') leaveOut(options, 'management.listener.ssl is not true')
  const [ip, port] = [last('ip')?.value, last('port')?.value ?? '15672']
  const name = [undefined, port].includes(portOf(kind)) ? 'port' : 'listener'
  return [
    { ...anchor, key: `management.${kind}.${name}`, value: ip ? `${ip}:${port}` : port },
    ...(kind === 'ssl' ? options : [])
      .filter(({ key }) => !key.endsWith('.ssl_opts'))
      .map((each) => ({ ...each, key: each.key.replace('listener.ssl_opts', 'ssl') })),
    // Of two lines for the same port, the one with an address counts.
    ...others.filter(
      ({ key, value }) => key !== `management.${kind}.port` || !ip || value !== port,
    ),
  ]
}

/**
 * In RabbitMQ, `management.listeners.tcp.NAME` adds to the default listener, and does not replace it. But any
 * line of `management.ssl` turns the default listener off.
 */
function withUsualListener(further: Assignment, all: readonly Assignment[]): Assignment[] {
  const [, service, kind, name] = furtherListener.exec(further.key) ?? []
  const respelt = { ...further, key: `${service}.${kind}.listeners.${name}` }
  const plain = `${service as 'management' | 'prometheus'}.tcp` as const
  const port = String(settings[plain].default[0].port)
  const replacesUsual = (other: Assignment): boolean => {
    const { key, value } = other
    if (key.startsWith(`${service}.listeners.`)) return value.split(':').at(-1) === port
    if (`${key}.`.startsWith(`${service}.ssl.`)) return true
    return resolveKey(key)?.key === plain && verdictOn(other) === undefined
  }
  if (kind === 'ssl' || all.some(replacesUsual)) return [respelt]
  return [
    { layer: further.layer, origin: further.origin, key: `${plain}.port`, value: port },
    respelt,
  ]
}
