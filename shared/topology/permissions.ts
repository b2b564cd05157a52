// Checks the permissions of users. Each user has patterns for names in each vhost. A check returns an error,
// or undefined if the user has the permission.

import type { Refusal } from '../errors.ts'
import { channelRefusal, connectionRefusal, resourceText } from '../errors.ts'
import { outboxName } from '../links/migration.ts'
import { compileAccessPattern, noName, quotePattern } from './name-matcher.ts'
import type {
  PermissionPatterns,
  PermissionRecord,
  TopicPermissionRecord,
  UserRecord,
} from './records.ts'
import type { NameTest } from './remembering-matcher.ts'
import { RememberingMatcher } from './remembering-matcher.ts'
import type { Access, Permission, ResourceKind, Rights } from './rights.ts'
import { hasTopicWildcard } from './rights.ts'

/** Whose permissions are checked. Without `rights`, they are in the broker's own database. */
export interface Principal {
  readonly user: string
  readonly rights?: Rights | undefined
  /** The client id of MQTT, which topic permissions can refer to. */
  readonly clientId?: string | undefined
}

type TopicAccess = 'write' | 'read'

export type UserDirectory = ReadonlyMap<string, UserRecord>

// The default exchange has no name. Permissions and error texts call it so.
const DEFAULT_EXCHANGE_ALIAS = 'amq.default'

export const ACCESSES: readonly Access[] = ['configure', 'write', 'read']

/**
 * The node itself, when it does what an operator asks for: it may do everything. No user can have this name,
 * so nobody can log in with it.
 */
export const nodeUser = ''

/** Checks whether a user may configure, write to or read from a queue or exchange. The error is a 403. */
export function checkAccess(
  users: UserDirectory,
  { rights, user }: Principal,
  vhost: string,
  kind: ResourceKind,
  name: string,
  access: Access,
): Refusal | undefined {
  if (user === nodeUser) return undefined
  const checked = permissionName(kind, name)
  const permission = users.get(user)?.permissions.get(vhost)
  const isAllowed =
    rights?.allows(vhost, permissionFor(kind, name, access)) ??
    (permission !== undefined && matcherOf(permission, access).test(checked))
  // The outbox has what all users have published, whatever they may read.
  if (isAllowed && !(kind === 'queue' && name === outboxName)) return undefined
  const resource = resourceText(kind, checked, vhost)
  return channelRefusal(
    'access',
    'ACCESS_REFUSED',
    `${access} access to ${resource} refused for user '${user}'`,
  )
}

/** Checks whether a user has any permission for a queue or exchange. A passive declaration needs that. */
export function checkAnyAccess(
  users: UserDirectory,
  who: Principal,
  vhost: string,
  kind: ResourceKind,
  name: string,
): Refusal | undefined {
  let refusal: Refusal | undefined
  for (const access of ACCESSES) {
    const refused = checkAccess(users, who, vhost, kind, name, access)
    if (refused === undefined) return undefined
    refusal ??= refused
  }
  return refusal
}

/**
 * Checks whether a user may publish with a routing key to a topic exchange (`write`), or bind to it with a
 * binding key (`read`). Every key is allowed if the user has no topic permissions for the exchange.
 */
export function checkTopicAccess(
  users: UserDirectory,
  who: Principal,
  vhost: string,
  exchange: string,
  key: string,
  access: TopicAccess,
): Refusal | undefined {
  const { rights, user } = who
  const permission = users.get(user)?.topicPermissions.get(vhost)?.get(exchange)
  const isAllowed =
    rights?.allows(vhost, { kind: 'topic', name: exchange, access, key }) ??
    (permission === undefined || topicMatcherOf(permission, access, who, vhost).test(key))
  if (isAllowed) return undefined
  return channelRefusal(
    'access',
    'ACCESS_REFUSED',
    `${access} access to topic '${key}' in exchange '${exchange}' in vhost '${vhost}' ` +
      `refused for user '${user}'`,
  )
}

// Patterns are compiled when they are first needed, since a broker may have a user for each of its devices.
function matcherOf(permission: PermissionRecord, access: Access): NameTest {
  permission.matchers[access] ??= compileStored(permission[access])
  return permission.matchers[access]
}

function topicMatcherOf(
  permission: TopicPermissionRecord,
  access: TopicAccess,
  who: Principal,
  vhost: string,
): NameTest {
  let { matchers } = permission
  if (who.clientId !== undefined && permission[access].includes(clientVariable)) {
    permission.ofClients ??= new WeakMap()
    matchers = permission.ofClients.get(who) ?? {}
    permission.ofClients.set(who, matchers)
  }
  matchers[access] ??=
    access === 'read' && widensBinding(permission.read, who, vhost)
      ? noName
      : compileStored(expandPattern(permission[access], who, vhost))
  return matchers[access]
}

/** A pattern that was valid when it was set can become too long by a client id. It then grants nothing. */
function compileStored(pattern: string): NameTest {
  const matcher = compileAccessPattern(pattern)
  if ('problem' in matcher) return noName
  const isAlwaysFast = matcher.stepsUpTo === undefined
  return isAlwaysFast ? matcher : new RememberingMatcher(matcher)
}

/** By `dev\.{client_id}`, a client that calls itself `#` would get the messages of all devices. */
function widensBinding(pattern: string, who: Principal, vhost: string): boolean {
  const used = pattern.match(topicVariable) ?? []
  return used.some((variable) => hasTopicWildcard(variableValue(variable, who, vhost)))
}

function expandPattern(pattern: string, who: Principal, vhost: string): string {
  return pattern.replaceAll(topicVariable, (variable) =>
    quotePattern(variableValue(variable, who, vhost)),
  )
}

/** Clients of other protocols than MQTT have no client id. For them, the text `{client_id}` matches itself. */
function variableValue(variable: string, { user, clientId }: Principal, vhost: string): string {
  if (variable === clientVariable) return clientId ?? variable
  return variable === '{vhost}' ? vhost : user
}

const topicVariable = /\{(?:username|vhost|client_id)\}/g
const clientVariable = '{client_id}'

/** Whether a user has topic permissions for an exchange. Without any, `checkTopicAccess` allows every key. */
export function hasTopicPermissions(
  users: UserDirectory,
  { rights, user }: Principal,
  vhost: string,
  exchange: string,
  access: Access,
): boolean {
  if (rights !== undefined) return !rights.allowsEveryTopic(vhost, exchange, access)
  return users.get(user)?.topicPermissions.get(vhost)?.has(exchange) === true
}

/** Whether the topics that a client may publish to can differ from those of another client of the same internal user. */
export function topicsDependOnClient(
  users: UserDirectory,
  { clientId, rights, user }: Principal,
  vhost: string,
  exchange: string,
): boolean {
  if (clientId === undefined || rights !== undefined) return false
  const permission = users.get(user)?.topicPermissions.get(vhost)?.get(exchange)
  return permission?.write.includes(clientVariable) === true
}

/** Checks whether a user may connect to a vhost. The error is a 530. */
export function checkVhostAccess(
  users: UserDirectory,
  { rights, user }: Principal,
  vhost: string,
): Refusal | undefined {
  const enters = rights?.entersVhost(vhost) ?? users.get(user)?.permissions.has(vhost)
  return user === nodeUser || enters === true ? undefined : vhostAccessRefused(vhost, user)
}

export function vhostAccessRefused(vhost: string, user: string): Refusal {
  const explanation = `access to vhost '${vhost}' refused for user '${user}'`
  return connectionRefusal('vhostAccess', 'NOT_ALLOWED', explanation)
}

/** If a pattern of a permission is invalid, returns a text that says why. */
export function checkPermissionPatterns(patterns: PermissionPatterns): string | undefined {
  for (const access of ACCESSES) {
    const problem = checkPattern(access, patterns[access], patterns[access])
    if (problem !== undefined) return problem
  }
  return undefined
}

/**
 * The same for a topic permission. `{username}` and `{vhost}` stand for the names of user and vhost, and `{client_id}`
 * for the id of the MQTT client that asks.
 */
export function checkTopicPatterns(
  user: string,
  vhost: string,
  patterns: Readonly<Record<TopicAccess, string>>,
): string | undefined {
  for (const access of ['write', 'read'] as const) {
    for (const clientId of ['client', undefined]) {
      const pattern = patterns[access]
      const problem = checkPattern(
        access,
        pattern,
        expandPattern(pattern, { user, clientId }, vhost),
      )
      if (problem !== undefined) return problem
    }
  }
  return undefined
}

function checkPattern(access: Access, pattern: string, expanded: string): string | undefined {
  const matcher = compileAccessPattern(expanded)
  return 'problem' in matcher
    ? `invalid ${access} pattern '${pattern}': ${matcher.problem}`
    : undefined
}

/** The permission that `checkAccess` looks for. */
export function permissionFor(kind: ResourceKind, name: string, access: Access): Permission {
  return { kind, name: permissionName(kind, name), access }
}

function permissionName(kind: ResourceKind, name: string): string {
  return kind === 'exchange' && name === '' ? DEFAULT_EXCHANGE_ALIAS : name
}
