// The changes that the registry decides on. Every shard applies the same ones in the same order. They are
// plain data, and are stored on disk; arguments keep their types of AMQP.

import type { Limits } from '../bus/commands.ts'
import type { FieldTable } from '../message/value.ts'
import type { Alteration, QueueTypeName } from '../queue-settings.ts'
import type { NamedPassword } from './passwords.ts'
import type { Policy } from './policies.ts'

/** `vhost` is the id of the vhost, but its name in changes of permissions. */
export type TopologyChange =
  | {
      readonly change: 'vhostAdded'
      readonly id: number
      readonly name: string
      readonly description: string
      readonly tags: readonly string[]
      readonly defaultQueueType: QueueTypeName | undefined
      /** Release 7094209 has stored none, which means false. */
      readonly isProtected?: boolean
    }
  | {
      readonly change: 'vhostChanged'
      readonly id: number
      readonly description: string
      readonly tags: readonly string[]
      readonly defaultQueueType: QueueTypeName | undefined
      /** Release 7094209 has stored none, which means false. */
      readonly isProtected?: boolean
    }
  /** Begins or ends that messages of the vhost are copied to `amq.rabbitmq.trace`. */
  | { readonly change: 'vhostTraced'; readonly id: number; readonly traced: boolean }
  /** Deletes everything that is declared in the vhost, and all permissions for it, too. */
  | { readonly change: 'vhostDeleted'; readonly id: number }
  | {
      readonly change: 'exchangeDeclared'
      readonly vhost: number
      readonly id: number
      readonly name: string
      readonly type: string
      readonly durable: boolean
      readonly autoDelete: boolean
      readonly internal: boolean
      readonly arguments: FieldTable
      /** See QueueRecord. */
      readonly declarer?: string | undefined
    }
  /** Deletes the bindings from the exchange and to it, too. */
  | { readonly change: 'exchangeDeleted'; readonly vhost: number; readonly name: string }
  | {
      readonly change: 'queueDeclared'
      readonly vhost: number
      readonly id: number
      readonly name: string
      readonly type: QueueTypeName
      readonly durable: boolean
      readonly autoDelete: boolean
      readonly owner: string | undefined
      readonly declarer?: string | undefined
      readonly creator?: string | undefined
      readonly arguments: FieldTable
      readonly shard: number
      readonly alteration?: Alteration
    }
  | QueueAltered
  | {
      readonly change: 'queuePaused'
      readonly vhost: number
      readonly name: string
      readonly paused: boolean
    }
  /** Deletes the bindings to the queue, too. */
  | { readonly change: 'queueDeleted'; readonly vhost: number; readonly name: string }
  | BindingChange
  | {
      readonly change: 'userSet'
      readonly name: string
      readonly incarnation?: string | undefined
      readonly passwordHash: string
      readonly hashingAlgorithm: string
      readonly expiresAt?: number | undefined
      readonly additionalPasswords?: readonly NamedPassword[] | undefined
      readonly tags: readonly string[]
    }
  | { readonly change: 'userDeleted'; readonly name: string }
  | {
      readonly change: 'permissionsSet'
      readonly user: string
      readonly vhost: string
      readonly configure: string
      readonly write: string
      readonly read: string
    }
  | { readonly change: 'permissionsCleared'; readonly user: string; readonly vhost: string }
  | {
      readonly change: 'topicPermissionsSet'
      readonly user: string
      readonly vhost: string
      readonly exchange: string
      readonly write: string
      readonly read: string
    }
  /** If `exchange` is undefined, this clears the topic permissions for all exchanges of the vhost. */
  | {
      readonly change: 'topicPermissionsCleared'
      readonly user: string
      readonly vhost: string
      readonly exchange: string | undefined
    }
  | PolicyChange
  | ParameterChange
  | LimitsChange

/** The queue keeps its id, its messages, its bindings and its consumers. */
export interface QueueAltered {
  readonly change: 'queueAltered'
  readonly vhost: number
  readonly name: string
  readonly type: QueueTypeName
  readonly arguments: FieldTable
  readonly alteration: Alteration
}

/** Changes a policy of a vhost, or an operator policy if `operator` is true. It applies at once. */
export type PolicyChange =
  | {
      readonly change: 'policySet'
      readonly vhost: number
      readonly operator: boolean
      readonly policy: Policy
    }
  | {
      readonly change: 'policyCleared'
      readonly vhost: number
      readonly operator: boolean
      readonly name: string
    }

/** Changes a runtime parameter. If `vhost` is undefined, it is a global one, and has no component. */
export type ParameterChange =
  | {
      readonly change: 'parameterSet'
      readonly vhost: number | undefined
      readonly component: string
      readonly name: string
      readonly value: unknown
    }
  | {
      readonly change: 'parameterCleared'
      readonly vhost: number | undefined
      readonly component: string
      readonly name: string
    }

/** Replaces all limits of a vhost or user. */
export type LimitsChange =
  | { readonly change: 'vhostLimitsSet'; readonly vhost: number; readonly limits: Limits }
  | { readonly change: 'userLimitsSet'; readonly user: string; readonly limits: Limits }

export interface BindingChange {
  readonly change: 'bound' | 'unbound'
  readonly vhost: number
  readonly source: string
  readonly destinationKind: 'queue' | 'exchange'
  readonly destination: string
  readonly routingKey: string
  readonly arguments: FieldTable
}
