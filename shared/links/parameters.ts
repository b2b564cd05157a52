// The runtime parameters that define links.

import { isJsonObject } from '../message/json-table.ts'
import { hidden } from '../redaction.ts'
import { readHttpSource } from './http-source.ts'
import { DefinitionError } from './keys.ts'
import { readBridge } from './mqtt-bridge.ts'
import { readShovel } from './shovel.ts'
import type { Upstreams } from './upstream.ts'
import { checkUpstreamSet, readUpstream } from './upstream.ts'
import type { LinkUri } from './uri.ts'
import { maskedUri, withoutPasswords } from './uri.ts'

/** Throws DefinitionError for a wrong value. Gives the vhosts of this node that its link enters. */
type Check = (value: unknown, vhost: string, upstreams?: Upstreams) => string[]

/** The vhost of a shovel's URI that names none, as in RabbitMQ. */
export const shovelDefaultVhost = '/'

const checks: Readonly<Record<string, Check>> = {
  shovel: (value) => {
    const { destination, source } = readShovel(value)
    return localVhosts([...source.uris, ...destination.uris], shovelDefaultVhost)
  },
  'federation-upstream': (value, vhost) => localVhosts(readUpstream(value).uris, vhost),
  'federation-upstream-set': (value, vhost, upstreams) =>
    localVhosts(checkUpstreamSet(value, upstreams), vhost),
  'mqtt-bridge': inOwnVhost(readBridge),
  'http-source': inOwnVhost(readHttpSource),
}

export interface CheckedParameter {
  /** Why the parameter cannot be set. */
  readonly problem?: string
  /** Whoever sets it needs access to these, since the link enters them without a login. */
  readonly localVhosts: readonly string[]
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
    return { localVhosts: (checks[component] as Check)(value, vhost, upstreams) }
  } catch (error) {
    if (error instanceof DefinitionError) return { problem: error.message, localVhosts: [] }
    throw error
  }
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

function localVhosts(uris: readonly LinkUri[], defaultVhost: string): string[] {
  return uris.filter(({ host }) => host === '').map(({ vhost }) => vhost ?? defaultVhost)
}

function inOwnVhost(read: (value: unknown) => unknown): Check {
  return (value, vhost) => {
    read(value)
    return [vhost]
  }
}
