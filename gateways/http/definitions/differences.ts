// What two definitions of the same thing differ in. Of each kind: what makes two of them the same thing,
// and what a definitions file says about it.

import type { DefinitionKind, DefinitionOf } from '../../../shared/definitions/definitions.ts'
import type { JsonObject } from '../../../shared/message/json-table.ts'
import { isJsonObject, tableToJson } from '../../../shared/message/json-table.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { mapKey } from '../../../shared/text-map.ts'

export interface Difference {
  readonly field: string
  /** Undefined: there is none. */
  readonly now: unknown
  readonly wanted: unknown
}

/** A name that no other thing of that kind has. */
export function identityOf<K extends DefinitionKind>(kind: K, record: DefinitionOf<K>): string {
  return mapKey(JSON.stringify(kinds[kind].identity(record)))
}

/**
 * What `wanted` says and `now` does not. What `wanted` leaves open is no difference, except in a parameter, which is
 * replaced as a whole.
 */
export function differencesOf<K extends DefinitionKind>(
  kind: K,
  now: DefinitionOf<K>,
  wanted: DefinitionOf<K>,
): Difference[] {
  const { said } = kinds[kind]
  const before = said(now)
  const after = said(wanted)
  const isReplaced = kind === 'parameters'
  return Object.keys(isReplaced ? { ...after, ...before } : after).flatMap((field) => {
    const value = after[field]
    const asksNothing = value === undefined || (before[field] === undefined && isEmpty(value))
    if ((asksNothing && !isReplaced) || isSame(value, before[field])) return []
    return [{ field, now: before[field], wanted: value }]
  })
}

interface Kind<T> {
  readonly identity: (record: T) => readonly unknown[]
  readonly said: (record: T) => JsonObject
}

const kinds: { readonly [K in DefinitionKind]: Kind<DefinitionOf<K>> } = {
  users: {
    identity: ({ name }) => [name],
    said: ({ password, passwordHash, hashingAlgorithm, tags, limits, ...user }) => ({
      password,
      ...(password === undefined
        ? { password_hash: passwordHash, hashing_algorithm: hashingAlgorithm }
        : {}),
      password_expires_at: user.expiresAt,
      passwords: user.additionalPasswords,
      tags: [...tags].sort(),
      limits,
    }),
  },
  vhosts: {
    identity: ({ name }) => [name],
    said: ({ description, tags, defaultQueueType, isProtected, limits }) => ({
      description,
      tags,
      default_queue_type: defaultQueueType,
      protected_from_deletion: isProtected,
      limits,
    }),
  },
  permissions: {
    identity: ({ user, vhost }) => [user, vhost],
    said: ({ configure, write, read }) => ({ configure, write, read }),
  },
  topicPermissions: {
    identity: ({ user, vhost, exchange }) => [user, vhost, exchange],
    said: ({ write, read }) => ({ write, read }),
  },
  globalParameters: { identity: ({ name }) => [name], said: ({ value }) => ({ value }) },
  parameters: {
    identity: ({ vhost, component, name }) => [vhost, component, name],
    said: ({ value }) => (isJsonObject(value) ? value : { value }),
  },
  policies: {
    identity: ({ vhost, operator, name }) => [vhost, operator, name],
    said: ({ pattern, applyTo, priority, definition }) => ({
      pattern,
      'apply-to': applyTo,
      priority,
      definition,
    }),
  },
  exchanges: {
    identity: ({ vhost, name }) => [vhost, name],
    said: ({ type, durable, autoDelete, internal, arguments: table }) => ({
      type,
      durable,
      auto_delete: autoDelete,
      internal,
      arguments: tableToJson(table),
    }),
  },
  queues: {
    identity: ({ vhost, name }) => [vhost, name],
    said: ({ durable, autoDelete, arguments: table }) => {
      const { 'x-queue-type': type, ...others } = tableToJson(table)
      return { type, durable, auto_delete: autoDelete, arguments: others }
    },
  },
  bindings: {
    identity: ({ vhost, source, destinationKind, destination, routingKey, arguments: table }) => [
      ...[vhost, source, destinationKind, destination, routingKey],
      tableKey(table),
    ],
    said: () => ({}),
  },
}

function isEmpty(value: unknown): boolean {
  return isSame(value, []) || isSame(value, {})
}

function isSame(one: unknown, other: unknown): boolean {
  if (one === other) return true
  if (typeof one !== 'object' || typeof other !== 'object') return false
  // Most differ in nothing, not even in the order of their fields.
  return JSON.stringify(one) === JSON.stringify(other) || sortedJson(one) === sortedJson(other)
}

function tableKey(table: FieldTable): string {
  return table.length === 0 ? '' : sortedJson(tableToJson(table))
}

/** The same text for objects that differ only in the order of their fields. */
function sortedJson(value: unknown): string {
  return JSON.stringify(value, (_, part: unknown) =>
    isJsonObject(part)
      ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1)))
      : part,
  )
}
