// What a user may do whose permissions are not in the broker's own database, but in a token or with a
// directory or web service.

import { mapKey } from '../text-map.ts'
import { compilePattern, quotePattern } from './name-matcher.ts'

export type Access = 'configure' | 'write' | 'read'
export type ResourceKind = 'exchange' | 'queue'

/** One thing that a user may do or not, within a vhost. */
export interface Permission {
  readonly kind: ResourceKind | 'topic'
  /** For a topic, this is the name of its exchange. */
  readonly name: string
  readonly access: Access
  /** The routing key or binding key of a topic. */
  readonly key?: string
}

/** A pattern as the literal parts between its wildcards: `a*` is `['a', '']`. `[]` matches nothing. */
export type Wildcard = readonly string[]

/** A text is a regular expression with its anchors. One that cannot be compiled matches nothing. */
export type ScopePattern = Wildcard | string

/** A scope of a token, such as `read:vhost/name/key`. In name and key, and in any regular expression, `{vhost}` is a variable. */
export interface Scope {
  readonly access: Access
  readonly vhost: ScopePattern
  readonly name: ScopePattern
  readonly key: ScopePattern
}

/** Rights as plain data, in which form gateways send them to the shards. */
export type Grant = { readonly kind: 'scopes'; readonly scopes: readonly Scope[] } | BackendGrant

/** A backend has allowed these vhosts, and has to be asked about each permission. */
interface BackendGrant {
  readonly kind: 'backend'
  readonly vhosts: readonly string[]
  /** By its settings the backend allows every routing key, so it is not asked about topics. */
  readonly allowsEveryTopic?: boolean
}

export interface Rights {
  entersVhost(vhost: string): boolean
  allows(vhost: string, permission: Permission): boolean
  /** Whether it is certain that the access is allowed for all keys of a topic exchange. */
  allowsEveryTopic(vhost: string, exchange: string, access: Access): boolean
  /** Undefined if no backend has to be asked. */
  readonly answers?: BackendAnswers
}

export function rightsOf(grant: Grant): Rights {
  return grant.kind === 'scopes' ? rightsOfScopes(grant.scopes) : rightsOfBackend(grant)
}

/** A regular expression for the names that a grant may allow. A backend may allow any. */
export function namePatternOf(grant: Grant, vhost: string, access: Access): string {
  if (grant.kind === 'backend') return '.*'
  return grant.scopes
    .filter((scope) => scope.access === access && isFor(scope, vhost))
    .map(({ name }) => inVhost(name, vhost))
    .map((name) => (typeof name === 'string' ? name : `^${name.map(quotePattern).join('.*')}$`))
    .join('|')
}

/** Whether it is certain that a grant allows every access to every name and topic. A backend cannot be asked that. */
export function grantsEverything(grant: Grant, vhost: string): boolean {
  if (grant.kind === 'backend') return false
  const unlimited = grant.scopes.filter(
    (scope) =>
      isFor(scope, vhost) &&
      matchesAll(scope.name) &&
      (scope.access === 'configure' || matchesAll(scope.key)),
  )
  const accesses = new Set(unlimited.map(({ access }) => access))
  return accesses.has('configure') && accesses.has('write') && accesses.has('read')
}

/** What a backend has answered about one user in one vhost. What it was not asked is refused. */
export class BackendAnswers {
  readonly grant: BackendGrant
  private readonly allowed: Set<string> = new Set()
  private readonly refused: Set<string> = new Set()

  constructor(grant: BackendGrant) {
    this.grant = grant
  }

  get size(): number {
    return this.allowed.size + this.refused.size
  }

  allows(permission: Permission): boolean {
    if (permission.kind === 'topic' && this.grant.allowsEveryTopic === true) return true
    return this.allowed.has(keyOf(permission))
  }

  has(permission: Permission): boolean {
    return this.allows(permission) || this.refused.has(keyOf(permission))
  }

  add(permissions: readonly Permission[], allowed: readonly boolean[]): void {
    for (const [i, permission] of permissions.entries()) {
      const answers = allowed[i] === true ? this.allowed : this.refused
      answers.add(keyOf(permission))
    }
  }

  forgetRefusals(): void {
    this.refused.clear()
  }
}

function keyOf({ access, key = '', kind, name }: Permission): string {
  return mapKey(`${access} ${kind} ${name.length} ${name}${key}`)
}

function rightsOfBackend(grant: BackendGrant): Rights {
  const { allowsEveryTopic = false, vhosts } = grant
  const answers = new BackendAnswers(grant)
  return {
    answers,
    entersVhost: (vhost) => vhosts.includes(vhost),
    allows: (vhost, permission) => vhosts.includes(vhost) && answers.allows(permission),
    allowsEveryTopic: (vhost) => allowsEveryTopic && vhosts.includes(vhost),
  }
}

function rightsOfScopes(scopes: readonly Scope[]): Rights {
  const covering = (vhost: string, access: Access, name: string): Scope[] =>
    scopes.filter(
      (scope) => scope.access === access && isFor(scope, vhost) && matches(scope.name, vhost, name),
    )
  return {
    entersVhost: (vhost) => scopes.some((scope) => isFor(scope, vhost)),
    allows: (vhost, { access, key, name }) =>
      covering(vhost, access, name).some(
        (scope) => key === undefined || matches(scope.key, vhost, key),
      ),
    allowsEveryTopic: (vhost, exchange, access) =>
      covering(vhost, access, exchange).some(({ key }) => matchesAll(key)),
  }
}

export function matchesAll(pattern: ScopePattern): boolean {
  if (typeof pattern === 'string') return /^\^\.\*\$+$/.test(pattern)
  return pattern.length > 1 && pattern.join('') === ''
}

function isFor({ vhost: pattern }: Scope, vhost: string): boolean {
  return typeof pattern === 'string'
    ? matches(pattern, vhost, vhost)
    : matchesWildcard(pattern, vhost)
}

function matches(written: ScopePattern, vhost: string, text: string): boolean {
  const pattern = inVhost(written, vhost)
  if (typeof pattern !== 'string') return matchesWildcard(pattern, text)
  const matcher = compilePattern(pattern)
  return 'test' in matcher && matcher.test(text)
}

function inVhost(pattern: ScopePattern, vhost: string): ScopePattern {
  if (typeof pattern === 'string') return pattern.replaceAll('{vhost}', () => quotePattern(vhost))
  return pattern.map((part) => part.replaceAll('{vhost}', () => vhost))
}

/** Whether a name would stand for other names too if it were put into a binding key. */
export function hasTopicWildcard(name: string): boolean {
  return /(^|\.)[#*](\.|$)/.test(name)
}

// Each part is searched once, so no pattern can make this backtrack.
export function matchesWildcard([first, ...others]: Wildcard, text: string): boolean {
  if (first === undefined) return false
  const last = others.pop()
  if (last === undefined) return text === first
  let at = first.length
  for (const part of others) {
    const found = text.indexOf(part, at)
    if (found < 0) return false
    at = found + part.length
  }
  return at + last.length <= text.length && text.startsWith(first) && text.endsWith(last)
}
