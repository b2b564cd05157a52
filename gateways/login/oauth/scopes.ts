// Reads tags and permissions from the claims of a token, by the rules of RabbitMQ's plugin:
//
//   PREFIX tag:TAG      PREFIX (configure | write | read):VHOST/NAME[/ROUTING_KEY]

import { unescape as percentDecode } from 'node:querystring'
import type { Config } from '../../../shared/config/schema.ts'
import { compilePattern, quotePattern } from '../../../shared/topology/name-matcher.ts'
import type { Access, Scope, ScopePattern, Wildcard } from '../../../shared/topology/rights.ts'
import { hasTopicWildcard } from '../../../shared/topology/rights.ts'
import { scopesOfDetails } from './authorization-details.ts'
import type { JsonObject } from './provider.ts'

/** Beside `scope`, this is where Keycloak's authorization services put scopes. */
const standardClaims = ['scope', 'authorization.permissions.scopes']
/** Such claims would widen a scope, so they count as missing. */
const isEmpty = (claim: string): boolean => claim === ''
const widensKey = (claim: string): boolean => isEmpty(claim) || hasTopicWildcard(claim)

const variable = /\{([^{}.]+)\}/g
/** RabbitMQ refuses flags, comments and verbs. A quantifier at the beginning would apply to the anchor. */
const refusedInRegex = /^[*+?]|\(\?[-#CJUimnsxIMSX]|\(\*/
const regexBytesMax = 2048
const scopesMax = 2048

/** Gives the value of a claim, or undefined if it may not be put in. */
type Claims = (name: string) => string | undefined
/** Reads one part of a scope. Undefined: the scope grants nothing. */
type Syntax = (pattern: string, claims: Claims) => ScopePattern | undefined

export class ScopeReader {
  private readonly syntax: Syntax
  private readonly serverId: string
  private readonly serverType: string
  private readonly prefix: string
  private readonly claimPaths: readonly string[]
  private readonly aliases: Map<string, readonly string[]> = new Map()

  constructor(config: Config) {
    this.serverId = config['auth_oauth2.resource_server_id']
    this.syntax = config['auth_oauth2.scope_pattern_syntax'] === 'regex' ? regexOf : wildcardOf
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
    if (own.length > scopesMax) throw new Error(`it has more than ${scopesMax} scopes`)
    return {
      tags: own.flatMap((scope) => /^tag:(.+)$/.exec(scope)?.[1] ?? []),
      permissions: own.flatMap((scope) => parseScope(scope, claims, this.syntax) ?? []),
    }
  }
}

function parseScope(text: string, claims: JsonObject, syntax: Syntax): Scope | undefined {
  const parts = /^(configure|write|read):([^/]*)\/([^/]*)(?:\/([^/]*))?$/.exec(text)
  if (parts === null) return undefined
  const read = (pattern: string | undefined, widens = isEmpty): ScopePattern | undefined =>
    pattern === undefined
      ? []
      : syntax(pattern, (claim) => {
          const value = claims[claim]
          return claim !== 'vhost' && typeof value === 'string' && !widens(value)
            ? value
            : undefined
        })
  const [vhost, name, key = []] = [read(parts[2]), read(parts[3]), read(parts[4], widensKey)]
  if (vhost === undefined || name === undefined) return undefined
  return { access: parts[1] as Access, vhost, name, key }
}

/** Claims are put in last, so that a `*` in one of them is no wildcard. */
function wildcardOf(pattern: string, claims: Claims): Wildcard {
  return pattern
    .split('*')
    .map((part) =>
      percentDecode(part).replaceAll(variable, (written, name: string) => claims(name) ?? written),
    )
}

/** As in RabbitMQ, braces are always a variable, and never a number of repetitions. */
function regexOf(pattern: string, claims: Claims): string | undefined {
  const isKnown = (name: string): boolean => name === 'vhost' || claims(name) !== undefined
  if (pattern.replaceAll(variable, (all, name) => (isKnown(name) ? '' : all)).includes('{'))
    return undefined
  const filled = pattern.replace(/^\^/, '').replaceAll(variable, (written, name: string) => {
    const value = claims(name)
    return value === undefined ? written : quotePattern(value)
  })
  if (refusedInRegex.test(filled) || Buffer.byteLength(filled) > regexBytesMax) return undefined
  // If it were not whole by itself, as `a)|(b`, it could get rid of its anchors.
  if ('problem' in compilePattern(`^${filled}`)) return undefined
  // A look-ahead works only at the very beginning, and so not in a group.
  const anchored = /\||\\Q/.test(filled) ? `^(?:${filled})$` : `^${filled}$`
  return 'problem' in compilePattern(anchored) ? undefined : anchored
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
