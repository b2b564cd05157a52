// What a definitions file says: everything that can be declared on a node, as plain records. Files of
// RabbitMQ are read into these (reader.ts) and written from them (writer.ts).

import type { ApplyTo, Limits } from '../bus/commands.ts'
import type { QueueTypeName } from '../queue-settings.ts'
import type { UserPasswords } from '../topology/passwords.ts'
import type { DeclaredBinding, DeclaredExchange, DeclaredQueue } from './declared-topology.ts'

export interface Definitions {
  readonly users: readonly DeclaredUser[]
  readonly vhosts: readonly DeclaredVhost[]
  readonly permissions: readonly DeclaredPermission[]
  readonly topicPermissions: readonly DeclaredTopicPermission[]
  readonly globalParameters: readonly DeclaredGlobalParameter[]
  readonly parameters: readonly DeclaredParameter[]
  readonly policies: readonly DeclaredPolicy[]
  readonly exchanges: readonly DeclaredExchange[]
  readonly queues: readonly DeclaredQueue[]
  readonly bindings: readonly DeclaredBinding[]
}

/** A list of a definitions file. */
export type DefinitionKind = keyof Definitions

/** One record of that list. */
export type DefinitionOf<K extends DefinitionKind> = Definitions[K][number]

export const noDefinitions: Definitions = {
  users: [],
  vhosts: [],
  permissions: [],
  topicPermissions: [],
  globalParameters: [],
  parameters: [],
  policies: [],
  exchanges: [],
  queues: [],
  bindings: [],
}

/** In the order in which they are imported, but for policies and parameters. */
export const definitionKinds: readonly DefinitionKind[] = Object.keys(
  noDefinitions,
) as DefinitionKind[]

export interface DeclaredUser extends Omit<UserPasswords, 'hashingAlgorithm'> {
  /** Undefined: that of `password_hashing_module`. */
  readonly hashingAlgorithm: string | undefined
  /** Only of one that exists: its incarnation. */
  readonly id?: string
  readonly name: string
  /** Only in files that people write: exported ones have `passwordHash`. */
  readonly password?: string | undefined
  readonly tags: readonly string[]
  /** Undefined: not said, so they stay as they are. */
  readonly limits: Limits | undefined
}

/** What is undefined is not said, and stays as it is where the vhost exists. */
export interface DeclaredVhost {
  /** Only of one that exists. */
  readonly id?: number
  readonly name: string
  /** The file only gives limits to it, so it has to exist. */
  readonly isOnlyNamed?: true
  readonly description: string | undefined
  readonly tags: readonly string[] | undefined
  readonly defaultQueueType: QueueTypeName | undefined
  /** Whether it is protected from deletion. */
  readonly isProtected?: boolean | undefined
  readonly limits: Limits | undefined
}

/** Patterns are regular expressions for names. */
export interface DeclaredPermission {
  readonly user: string
  readonly vhost: string
  readonly configure: string
  readonly write: string
  readonly read: string
}

/** Patterns are regular expressions for routing keys. */
export interface DeclaredTopicPermission {
  readonly user: string
  readonly vhost: string
  readonly exchange: string
  readonly write: string
  readonly read: string
}

/** `value` is JSON. */
export interface DeclaredGlobalParameter {
  readonly name: string
  readonly value: unknown
}

/** A shovel, an upstream of a federation, or the like; `value` is JSON. */
export interface DeclaredParameter {
  readonly vhost: string
  readonly component: string
  readonly name: string
  readonly value: unknown
}

export interface DeclaredPolicy {
  readonly vhost: string
  readonly name: string
  /** It is an operator policy. */
  readonly operator: boolean
  readonly pattern: string
  readonly applyTo: ApplyTo
  readonly priority: number
  readonly definition: Readonly<Record<string, unknown>>
}
