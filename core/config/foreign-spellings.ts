// Lines of RabbitMQ that mean a setting of Warren, but are written in another way.

import { settings } from '../../shared/config/schema.ts'
import { judgeForeignKey } from './foreign-keys.ts'
import { resolveKey } from './key.ts'
import type { Assignment } from './syntax.ts'

const listenerSwitch = /^((?:prometheus|web_mqtt|web_stomp)\.(?:tcp|ssl))\.listener$/
const furtherListener = /^(management|prometheus)\.listeners\.(tcp|ssl)\.(.+)$/
const versionList = /^(.+\.versions)\.\d+$/

/** The same assignments as Warren writes them. Adds a warning for each that is left out. */
export function respell(all: readonly Assignment[], warnings: string[]): Assignment[] {
  return all.flatMap((each) => {
    const { key, layer, origin, value } = each
    const beside = all.filter((other) => other.layer === layer)
    if (key === 'management.headers.frame_options') return { ...each, value: value.toUpperCase() }
    const [, switched] = listenerSwitch.exec(key) ?? []
    if (switched !== undefined && value === 'none') return { ...each, key: switched }
    if (furtherListener.test(key)) return withUsualListener(each, all)
    const reason = whyLeftOut(each, beside)
    if (reason === undefined) return each
    warnings.push(`${origin}: ${key} is ignored, since ${reason}`)
    return []
  })
}

function whyLeftOut({ key, value }: Assignment, beside: readonly Assignment[]): string | undefined {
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
    return resolveKey(key)?.key === plain && judgeForeignKey(other) === undefined
  }
  if (kind === 'ssl' || all.some(replacesUsual)) return [respelt]
  return [
    { layer: further.layer, origin: further.origin, key: `${plain}.port`, value: port },
    respelt,
  ]
}
