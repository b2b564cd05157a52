// Turns a rich authorization request (RFC 9396) into scopes, by the rules of RabbitMQ's plugin:
//
//   { "type": TYPE, "actions": ["read"], "locations": ["cluster:ID/vhost:V/queue:Q/routing-key:K"] }

import { unescape as percentDecode } from 'node:querystring'
import { matchesWildcard } from '../../../shared/topology/rights.ts'
import type { JsonObject } from './provider.ts'

const tags = ['administrator', 'monitoring', 'policymaker', 'management']
const attributes = ['cluster', 'vhost', 'queue', 'exchange', 'routing-key']

/**
 * The scopes, without a prefix, that the claim `authorization_details` gives on this resource server.
 * Throws an error for a location of this server that cannot be read.
 */
export function scopesOfDetails(details: unknown, serverType: string, serverId: string): string[] {
  if (serverType === '' || !Array.isArray(details)) return []
  return details.flatMap((detail: JsonObject | null) => {
    if (detail?.['type'] !== serverType) return []
    const actions = textsIn(detail['actions'])
    return textsIn(detail['locations'])
      .flatMap((location) => pathOf(location, serverId) ?? [])
      .flatMap((path) => actions.flatMap((action) => scopeOf(action, path) ?? []))
  })
}

function scopeOf(action: string, path: string): string | undefined {
  if (tags.includes(action)) return `tag:${action}`
  return ['configure', 'write', 'read'].includes(action) ? `${action}:${path}` : undefined
}

/** `VHOST/NAME/KEY`; undefined if the location is of another server, or has both a queue and an exchange. */
function pathOf(location: string, serverId: string): string | undefined {
  const patterns = new Map<string, string>()
  let unclear: string | undefined
  // A location may begin with a word that names its scheme, such as `vrn`.
  for (const part of location
    .replace(/^\w+\//, '')
    .split('/')
    .filter(Boolean)) {
    const [, written = '', pattern = ''] = /^([^:]*):(.*)$/s.exec(part) ?? []
    const attribute = written.replace('routing_key', 'routing-key')
    if (attributes.includes(attribute) && !patterns.has(attribute)) patterns.set(attribute, pattern)
    else unclear ??= part
  }
  const cluster =
    patterns
      .get('cluster')
      ?.split('*')
      .map((part) => percentDecode(part)) ?? []
  if (!matchesWildcard(cluster, serverId)) return undefined
  // What is left out stands for everything, so passing over a misspelt part would widen the location.
  if (unclear !== undefined)
    throw new Error(
      `a location has '${unclear}', but may have only ${attributes.join(', ')}, each once`,
    )
  if (patterns.has('queue') && patterns.has('exchange')) return undefined
  const name = patterns.get('queue') ?? patterns.get('exchange')
  return [patterns.get('vhost'), name, patterns.get('routing-key')]
    .map((pattern) => pattern ?? '*')
    .join('/')
}

function textsIn(value: unknown): string[] {
  return [value].flat().filter((item) => typeof item === 'string')
}
