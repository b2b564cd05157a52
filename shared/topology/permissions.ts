// Checks the permissions of users. Each user has patterns for names in each vhost. A check returns an error,
// or undefined if the user has the permission.

import type { Refusal } from '../errors.ts'
import { channelRefusal, connectionRefusal, resourceText } from '../errors.ts'
import { compileAccessPattern, quotePattern } from './name-matcher.ts'
import type {
  PermissionPatterns,
  PermissionRecord,
  TopicPermissionRecord,
  UserRecord,
} from './records.ts'
import type { NameMatcher } from './regex-matcher.ts'
import type { Access, Permission, ResourceKind, Rights } from './rights.ts'

/** Whose permissions are checked. Without `rights`, they are in the broker's own database. */
export interface Principal {
  readonly user: string
  readonly rights?: Rights | undefined
}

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
    permission?.matchers[access].test(checked)
  if (isAllowed === true) return undefined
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
  { rights, user }: Principal,
  vhost: string,
  exchange: string,
  key: string,
  access: 'write' | 'read',
  clientId?: string,
): Refusal | undefined {
  const permission = users.get(user)?.topicPermissions.get(vhost)?.get(exchange)
  const isAllowed =
    rights?.allows(vhost, { kind: 'topic', name: exchange, access, key }) ??
    (permission === undefined || matcherFor(permission, access, clientId).test(key))
  if (isAllowed) return undefined
  return channelRefusal(
    'access',
    'ACCESS_REFUSED',
    `${access} access to topic '${key}' in exchange '${exchange}' in vhost '${vhost}' ` +
      `refused for user '${user}'`,
  )
}

// In patterns, `{client_id}` means the id of the MQTT client that asks. So they are compiled for each client.
function matcherFor(
  permission: TopicPermissionRecord,
  access: 'write' | 'read',
  clientId: string | undefined,
): NameMatcher {
  const { clients, matchers } = permission
  if (clients === undefined || clientId === undefined) return matchers[access]
  const known = clients.known.get(clientId)
  if (known !== undefined) return known[access]
  const write = compileAccessPattern(withClient(clients.write, clientId))
  const read = compileAccessPattern(withClient(clients.read, clientId))
  // This can't happen: the patterns were valid with another client id, and ids are escaped.
  if ('problem' in write || 'problem' in read) return matchers[access]
  if (clients.known.size >= clientsKnownMax) clients.known.clear()
  clients.known.set(clientId, { write, read })
  return access === 'write' ? write : read
}

function withClient(pattern: string, clientId: string): string {
  return pattern.replaceAll(clientVariable, () => quotePattern(clientId))
}

/** For how many clients each permission keeps the compiled patterns. One takes a few hundred bytes. */
const clientsKnownMax = 10_000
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

/** Compiles the patterns of a permission. If one is invalid, returns a text that says why. */
export function compilePermissions(patterns: PermissionPatterns): PermissionRecord | string {
  const configure = compileAccessPattern(patterns.configure)
  if ('problem' in configure) return badPattern('configure', patterns.configure, configure.problem)
  const write = compileAccessPattern(patterns.write)
  if ('problem' in write) return badPattern('write', patterns.write, write.problem)
  const read = compileAccessPattern(patterns.read)
  if ('problem' in read) return badPattern('read', patterns.read, read.problem)
  return {
    configure: patterns.configure,
    write: patterns.write,
    read: patterns.read,
    matchers: { configure, write, read },
  }
}

/**
 * Compiles the patterns of a topic permission. `{username}` and `{vhost}` are replaced by the names of user
 * and vhost, and `{client_id}` later by the id of the MQTT client that asks.
 */
export function compileTopicPermissions(
  user: string,
  vhost: string,
  patterns: { readonly write: string; readonly read: string },
): TopicPermissionRecord | string {
  const write = topicMatcher(patterns.write, user, vhost)
  if ('problem' in write) return badPattern('write', patterns.write, write.problem)
  const read = topicMatcher(patterns.read, user, vhost)
  if ('problem' in read) return badPattern('read', patterns.read, read.problem)
  const byClient = patterns.write.includes(clientVariable) || patterns.read.includes(clientVariable)
  const clients = byClient
    ? {
        write: expandPattern(patterns.write, user, vhost),
        read: expandPattern(patterns.read, user, vhost),
        known: new Map<string, { readonly write: NameMatcher; readonly read: NameMatcher }>(),
      }
    : undefined
  return { write: patterns.write, read: patterns.read, matchers: { write, read }, clients }
}

function topicMatcher(
  pattern: string,
  user: string,
  vhost: string,
): NameMatcher | { readonly problem: string } {
  const expanded = expandPattern(pattern, user, vhost)
  const sample = compileAccessPattern(withClient(expanded, 'client'))
  // Clients of other protocols have no client id. For them, the text `{client_id}` matches itself.
  return 'problem' in sample ? sample : compileAccessPattern(withClient(expanded, clientVariable))
}

function expandPattern(pattern: string, user: string, vhost: string): string {
  return pattern
    .replaceAll('{username}', () => quotePattern(user))
    .replaceAll('{vhost}', () => quotePattern(vhost))
}

function badPattern(access: Access, pattern: string, problem: string): string {
  return `invalid ${access} pattern '${pattern}': ${problem}`
}

/** The permission that `checkAccess` looks for. */
export function permissionFor(kind: ResourceKind, name: string, access: Access): Permission {
  return { kind, name: permissionName(kind, name), access }
}

function permissionName(kind: ResourceKind, name: string): string {
  return kind === 'exchange' && name === '' ? DEFAULT_EXCHANGE_ALIAS : name
}
