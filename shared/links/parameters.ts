// The runtime parameters that define links.

import { isJsonObject } from '../message/json-table.ts'
import { hidden } from '../redaction.ts'
import { readHttpSource } from './http-source.ts'
import { DefinitionError } from './keys.ts'
import type { LinkLogin } from './logins.ts'
import { amqpLogins, mqttLogins } from './logins.ts'
import { readBridge } from './mqtt-bridge.ts'
import type { ShovelDestination, ShovelSource } from './shovel.ts'
import { readShovel, shovelDefaultVhost } from './shovel.ts'
import { checkShovelSafety } from './shovel-safety.ts'
import type { Upstreams } from './upstream.ts'
import { checkUpstreamSet, readUpstream } from './upstream.ts'
import { denyLoopbackKey, isLocalUri, maskedUri, withoutPasswords } from './uri.ts'

/** Throws DefinitionError for a wrong value. Gives the logins of its link. */
type Check = (value: unknown, vhost: string, upstreams?: Upstreams) => LinkLogin[]

const checks: Readonly<Record<string, Check>> = {
  shovel: (value) => {
    const shovel = readShovel(value)
    const { destination, source } = shovel
    checkShovelSafety(shovel)
    return [...loginsOfEnd('src-uri', source), ...loginsOfEnd('dest-uri', destination)]
  },
  'federation-upstream': (value, vhost) =>
    amqpLogins('uri', readUpstream(value).uris, 'amqp091', vhost),
  'federation-upstream-set': (value, vhost, upstreams) =>
    amqpLogins('uri', checkUpstreamSet(value, upstreams), 'amqp091', vhost),
  'mqtt-bridge': (value, localVhost) => [
    { localVhost },
    ...mqttLogins('uri', readBridge(value).uris),
  ],
  'http-source': (value, localVhost) => {
    readHttpSource(value)
    return [{ localVhost }]
  },
}

export interface CheckedParameter {
  /** Why the parameter cannot be set. */
  readonly problem?: string
  readonly logins: readonly LinkLogin[]
}

export function checkLinkParameter(
  component: string,
  value: unknown,
  vhost: string,
  upstreams?: Upstreams,
): CheckedParameter {
  try {
    if (!Object.hasOwn(checks, component))
      throw new DefinitionError(`component ${component} not found`)
    return { logins: (checks[component] as Check)(value, vhost, upstreams) }
  } catch (error) {
    if (error instanceof DefinitionError) return { problem: error.message, logins: [] }
    throw error
  }
}

/**
 * The value of a parameter, or each member of a set, with `deny-loopback` if it names a host. The key is stored with
 * the definition, so it holds after restarts, on every node, and in exports.
 */
export function withLoopbackDenied(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withLoopbackDenied)
  if (!isJsonObject(value)) return value
  const uris = ['uri', 'src-uri', 'dest-uri'].flatMap((key) => value[key] ?? [])
  // A member of a set could otherwise turn off the key of its upstream.
  const isMarked = denyLoopbackKey in value || !uris.every((uri) => isLocalUri(String(uri)))
  return isMarked ? { ...value, [denyLoopbackKey]: true } : value
}

/** The value of a parameter without the passwords in its URIs, keys that end in `secret`, and a webhook's headers. */
export function withoutSecrets(value: unknown, key = ''): unknown {
  if (typeof value === 'string') return key.endsWith('uri') ? withoutPasswords(value) : value
  if (Array.isArray(value)) return value.map((each) => withoutSecrets(each, key))
  if (!isJsonObject(value)) return value
  return Object.fromEntries(
    Object.entries(value)
      .filter(([name]) => !isSecretKey(name))
      .map(([name, each]) => [name, withoutSecrets(each, name)]),
  )
}

/** The same for people to read: a mask stands where each secret was. */
export function maskSecrets(
  value: unknown,
  key = '',
  isSecret: boolean = isSecretKey(key),
): unknown {
  if (Array.isArray(value)) return value.map((each) => maskSecrets(each, key, isSecret))
  if (isJsonObject(value)) {
    return Object.fromEntries(
      Object.entries(value).map(([name, each]) => [
        name,
        maskSecrets(each, name, isSecret || isSecretKey(name)),
      ]),
    )
  }
  if (isSecret) return hidden
  return typeof value === 'string' && key.endsWith('uri') ? maskedUri(value) : value
}

function isSecretKey(key: string): boolean {
  return key.endsWith('secret') || key === 'dest-headers'
}

function loginsOfEnd(key: string, end: ShovelSource | ShovelDestination): LinkLogin[] {
  if (end.protocol === 'http') return []
  return amqpLogins(
    key,
    end.uris,
    end.protocol === 'amqp10' ? 'amqp10' : 'amqp091',
    shovelDefaultVhost,
  )
}
