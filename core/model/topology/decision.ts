// The decisions of the registry, and what it needs to make them.

import type { Done } from '../../../shared/bus/answered.ts'
import type { MarkCondition } from '../../../shared/bus/mark-condition.ts'
import type { Refusal } from '../../../shared/errors.ts'
import type { QueueTypeName } from '../../../shared/queue-settings.ts'
import type { PasswordRules } from '../../../shared/topology/passwords.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { SystemExchange } from '../../../shared/topology/system-exchanges.ts'
import type { Topology } from '../../../shared/topology/topology.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'
import type { VhostDefaults } from './vhost-defaults.ts'

/** A decision on one request. `Reply` is the answer if the request is not refused. */
export type Decision<Reply = Done> =
  | { readonly kind: 'refused'; readonly error: Refusal }
  /** The caller has to ask the shard of `queue` for its counts, and then ask for the decision again. */
  | {
      readonly kind: 'needsQueueStats'
      readonly queue: QueueRecord
      /** What has to stay true until the changes are applied. */
      readonly conditions?: DeleteConditions
    }
  /** The caller has to apply the changes on all shards, in this order, before it replies. */
  | {
      readonly kind: 'decided'
      readonly changes: readonly TopologyChange[]
      readonly reply: Reply
    }

/** How many messages and consumers a queue has now. */
export interface QueueStats {
  readonly messages: number
  /** So many of them are delayed, and not ready. */
  readonly delayed?: number
  readonly consumers: number
  /** Why the queue is no longer as the mark of a deletion says. */
  readonly change?: Refusal | undefined
  /** Its shard is absent from the cluster, so the counts are not known. */
  readonly isDown?: boolean
}

export interface DeleteConditions {
  readonly ifEmpty: boolean
  readonly ifUnused: boolean
  readonly ifMarked?: MarkCondition | undefined
}

/** Keeps the conditions of one deletion true (see core/shard/state/queue-seals.ts). */
export interface QueueSeal extends DeleteConditions {
  readonly id: number
  readonly queue: number
}

export interface RegistrySettings {
  readonly shards: number
  /** Random bytes for generated names and for salts. They must be unpredictable, except in tests. */
  readonly randomBytes: (size: number) => Uint8Array
  /** The setting `deprecated_features.permit.transient_nonexcl_queues`. */
  readonly permitTransientNonexclusiveQueues: boolean
  /** In a cluster, queues and exchanges are stored even if they are not durable. */
  readonly isClustered?: boolean
  /** Whether a shard is in a group that has had no leader for long. */
  readonly isAbsent?: (shard: number) => boolean
  /** Users who can log in only from this machine. */
  readonly loopbackUsers: ReadonlySet<string>
  /** Whether `default_pass` is set to another password than `guest`. */
  readonly hasOwnDefaultPass?: boolean
  /** Whether a direct reply-to queue, `amq.rabbitmq.reply-to.<suffix>`, has a consumer. */
  readonly replyQueueExists: (name: string) => boolean
  /** The algorithm for passwords and hashes that name none. It is one of RabbitMQ's. */
  readonly hashingAlgorithm: string
  readonly passwordRules?: PasswordRules
  /** The setting `default_queue_type`, for vhosts without a default of their own. */
  readonly defaultQueueType?: QueueTypeName | undefined
  /** Whether a quorum queue may be declared again as a classic one. */
  readonly relaxesQuorumChecks?: boolean
  /** The types of queues and exchanges that are turned off, each with the setting that does so. */
  readonly disabledTypes?: ReadonlyMap<string, string>
  /** The setting `queue_leader_locator`. */
  readonly queueLeaderLocator?: 'auto' | 'client-local' | 'balanced' | 'min-masters' | 'random'
  /** The setting `max_connections`; undefined: there is no limit. */
  readonly connectionCountMax?: number | undefined
  /** The setting `cluster_queue_limit`; undefined: there is no limit. */
  readonly queueCountMax: number | undefined
  /** The setting `cluster_exchange_limit`; undefined: there is no limit. */
  readonly exchangeCountMax: number | undefined
  /** The setting `vhost_max`; undefined: there is no limit. */
  readonly vhostCountMax?: number | undefined
  /** The setting `policy_steps_per_name`; undefined: there is no limit. */
  readonly policyStepsPerName?: number | undefined
  /** The setting `links.max_per_vhost`; undefined: there is no limit. */
  readonly parameterCountMax?: number | undefined
  readonly systemExchanges?: readonly SystemExchange[]
  readonly vhostDefaults?: VhostDefaults
}

/** What each decision is made from. */
export interface RegistryContext {
  readonly topology: Topology
  readonly settings: RegistrySettings
  /** Returns a new id for a vhost, exchange or queue. */
  readonly nextId: () => number
}

/** The field `declarer` for the declaration of a queue or an exchange (see QueueRecord). */
export function declarerFor(
  { settings }: RegistryContext,
  durable: boolean,
  connection: string,
): { readonly declarer?: string } {
  return settings.isClustered === true && !durable ? { declarer: connection } : {}
}

export function refused(error: Refusal): Decision<never> {
  return { kind: 'refused', error }
}

/** A decision whose answer says only that the request was carried out. */
export function decided(changes: readonly TopologyChange[]): Decision {
  return { kind: 'decided', changes, reply: {} }
}

/** A decision whose answer has fields. */
export function decidedWith<Reply>(
  changes: readonly TopologyChange[],
  reply: Reply,
): Decision<Reply> {
  return { kind: 'decided', changes, reply }
}

/** A decision that the request needs no changes, for example since a binding exists already. */
export function unchanged(): Decision {
  return decided([])
}

/** A decision that changes nothing and only gives an answer. */
export function answered<Reply>(reply: Reply): Decision<Reply> {
  return decidedWith([], reply)
}
