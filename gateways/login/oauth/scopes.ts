// Reads tags and permissions from the claims of a token, by the rules of RabbitMQ's plugin:
//
//   PREFIX tag:TAG      PREFIX (configure | write | read):VHOST/NAME[/ROUTING_KEY]

import { unescape as percentDecode } from 'node:querystring'
import type { Config } from '../../../shared/config/schema.ts'
import type { Access, Scope, Wildcard } from '../../../shared/topology/rights.ts'
import { hasTopicWildcard } from '../../../shared/topology/rights.ts'
import { scopesOfDetails } from './authorization-details.ts'
import type { JsonObject } from './provider.ts'

/** Beside `scope`, this is where Keycloak's authorization services put scopes. */
const standardClaims = ['scope', 'authorization.permissions.scopes']
/** Such claims would widen a scope, so they count as missing. */
const isEmpty = (claim: string): boolean => claim === ''
const widensKey = (claim: string): boolean => isEmpty(claim) || hasTopicWildcard(claim)

export class ScopeReader {
  private readonly serverId: string
  private readonly serverType: string
  private readonly prefix: string
  private readonly claimPaths: readonly string[]
  private readonly aliases: Map<string, readonly string[]> = new Map()

  constructor(config: Config) {
    this.serverId = config['auth_oauth2.resource_server_id']
    this.serverType = config['auth_oauth2.resource_server_type']
    this.prefix = config['auth_oauth2.scope_prefix'].replace(
      '{resource_server_id}',
      () => this.serverId,
    )
    this.claimPaths = [...standardClaims, ...wordsIn(config['auth_oauth2.additional_scopes_key'])]
    const written = new Map(config['auth_oauth2.scope_aliases'])
    for (const [member, value] of written) {
      const [, index, field] = /^([^.]+)\.(alias|scope)$/.exec(member) ?? []
      // Without its other half, `api.scope` is the name of a scope or role.
      const isPair =
        field !== undefined && written.has(`${index}.alias`) && written.has(`${index}.scope`)
      if (!isPair) this.aliases.set(member, wordsIn(value))
      else if (field === 'alias') this.aliases.set(value, wordsIn(written.get(`${index}.scope`)))
    }
  }

  read(claims: JsonObject): { readonly tags: string[]; readonly permissions: Scope[] } {
    const { aliases, prefix, serverId } = this
    const all = this.claimPaths
      .flatMap((path) => valuesAt(claims, path))
      // A claim can be a map from resource servers to their scopes, which then lack the server's id.
      .flatMap((value) => [
        ...wordsIn(value),
        ...valuesAt(value, serverId)
          .flatMap(wordsIn)
          .map((scope) => `${serverId}.${scope}`),
      ])
      .flatMap((scope) => [scope, ...(aliases.get(scope) ?? [])])
    const own = [...new Set(all)]
      .filter((scope) => scope.startsWith(prefix))
      .map((scope) => scope.slice(prefix.length))
      .concat(scopesOfDetails(claims['authorization_details'], this.serverType, serverId))
    return {
      tags: own.flatMap((scope) => /^tag:(.+)$/.exec(scope)?.[1] ?? []),
      permissions: own.flatMap((scope) => parseScope(scope, claims) ?? []),
    }
  }
}

function parseScope(text: string, claims: JsonObject): Scope | undefined {
  const parts = /^(configure|write|read):([^/]*)\/([^/]*)(?:\/([^/]*))?$/.exec(text)
  if (parts === null) return undefined
  const [, access, vhost = '', name = '', key] = parts
  // Claims are put in last, so that a `*` in one of them is no wildcard.
  const wildcardOf = (pattern: string, widens = isEmpty): Wildcard =>
    pattern.split('*').map((part) =>
      percentDecode(part).replaceAll(/\{([^{}.]+)\}/g, (written, claim: string) => {
        const value = claims[claim]
        return claim !== 'vhost' && typeof value === 'string' && !widens(value) ? value : written
      }),
    )
  return {
    access: access as Access,
    vhost: wildcardOf(vhost),
    name: wildcardOf(name),
    key: key === undefined ? [] : wildcardOf(key, widensKey),
  }
}

/** What a path with dots leads to, also through lists. Names of claims can have dots themselves. */
function valuesAt(value: unknown, path: string): unknown[] {
  if (Array.isArray(value)) return value.flatMap((item) => valuesAt(item, path))
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([name, inner]) => {
    if (name === path) return [inner]
    return path.startsWith(`${name}.`) ? valuesAt(inner, path.slice(name.length + 1)) : []
  })
}

/** Items of a list are not split: a group whose name has a space is not two scopes. */
function wordsIn(value: unknown): string[] {
  if (Array.isArray(value)) return value.filter((item) => typeof item === 'string')
  return typeof value === 'string' ? value.split(/\s+/).filter(Boolean) : []
}
