// The records of what is declared: vhosts, exchanges, queues, bindings and users. Every thread has its own.
// Only Topology makes and changes them, except for `routeMark`, which the router uses.

import type { Limits } from '../bus/commands.ts'
import type { ByteMap } from '../bytes/byte-map.ts'
import type { FieldTable } from '../message/value.ts'
import type { DeduplicationSettings, QueueSettings, QueueTypeName } from '../queue-settings.ts'
import type { UserPasswords } from './passwords.ts'
import type { Policy, PolicySet } from './policies.ts'
import type { NameTest } from './remembering-matcher.ts'

/** A virtual host, with everything that is declared in it. */
export interface VhostRecord {
  /** Ids are never used again. */
  readonly id: number
  readonly name: string
  description: string
  tags: readonly string[]
  defaultQueueType: QueueTypeName | undefined
  /** Nobody can delete it now. */
  isProtected: boolean
  /** Its messages are copied to `amq.rabbitmq.trace`. A restart ends that, as in RabbitMQ. */
  traced: boolean
  /** Limits by their names, such as `max-queues`. A negative value means that there is no limit. */
  limits: Limits
  readonly policies: PolicySet
  readonly operatorPolicies: PolicySet
  /** Runtime parameters by component, then by name. Values are JSON. */
  readonly parameters: Map<string, Map<string, unknown>>
  readonly exchanges: Map<string, ExchangeRecord>
  readonly queues: Map<string, QueueRecord>
  /** The same as `exchanges` and `queues`, for look-ups by the bytes of a name. */
  readonly exchangesByBytes: ByteMap<ExchangeRecord>
  readonly queuesByBytes: ByteMap<QueueRecord>
}

export interface QueueRecord {
  readonly kind: 'queue'
  /** Ids only go up, and are never used again. */
  readonly id: number
  readonly vhost: VhostRecord
  readonly name: string
  type: QueueTypeName
  /** False for every exclusive queue. */
  readonly durable: boolean
  readonly autoDelete: boolean
  /** The connection that owns an exclusive queue; undefined: the queue is not exclusive. */
  readonly owner: string | undefined
  /**
   * Only in a cluster, for a queue that is not durable: the connection that has declared it. Such a queue is
   * stored like a durable one, so that it outlives the leader.
   */
  readonly declarer: string | undefined
  /** The user who has declared it first; undefined for a queue of definitions, or one stored by 0.1.0. */
  readonly creator: string | undefined
  arguments: FieldTable
  policy: Policy | undefined
  operatorPolicy: Policy | undefined
  /** The settings that follow from arguments and policies. */
  settings: QueueSettings
  /** The shard that has the messages of the queue. */
  readonly shard: number
  /** The bindings that lead to this queue. */
  readonly inbound: Set<BindingRecord>
  /** A paused queue accepts messages and delivers none. */
  paused: boolean
  /** True when the queue was deleted. Some parts of the shard may still have the record then. */
  deleted: boolean
  routeMark: number
}

export interface ExchangeRecord {
  readonly kind: 'exchange'
  /** Ids only go up, and are never used again. */
  readonly id: number
  readonly vhost: VhostRecord
  readonly name: string
  readonly type: string
  readonly durable: boolean
  readonly autoDelete: boolean
  readonly internal: boolean
  readonly arguments: FieldTable
  /** See QueueRecord. */
  readonly declarer: string | undefined
  policy: Policy | undefined
  operatorPolicy: Policy | undefined
  /** The exchange delays messages that have a positive header x-delay. */
  delayed: boolean
  /** How the exchange finds duplicates; undefined: it does not. */
  deduplication: DeduplicationSettings | undefined
  /** The alternate exchange, by name. It gets the messages that match no binding of this one. */
  alternate: string | undefined
  /** The bindings from this exchange, by `bindingIdentity`. */
  readonly outbound: Map<string, BindingRecord>
  /** The bindings that lead to this exchange. */
  readonly inbound: Set<BindingRecord>
  /** The bindings from this exchange again, in the form by which its type finds the ones that match. */
  readonly table: BindingTable
  /** The bindings of MQTT's queues for packet ids are here instead, so that no routing key matches them. */
  packetIdTable: BindingTable | undefined
  deleted: boolean
  routeMark: number
}

/** Whether a queue or an exchange is on disk, with the persistent messages that it keeps. */
export function isStored(
  declared: { readonly durable: boolean; readonly declarer?: string | undefined } | undefined,
): boolean {
  return declared !== undefined && (declared.durable || declared.declarer !== undefined)
}

/** The destination of a binding. */
export type RouteTarget = QueueRecord | ExchangeRecord

/** A binding. Two bindings are the same if all four fields are. The order of arguments does not matter. */
export interface BindingRecord {
  readonly source: ExchangeRecord
  readonly destination: RouteTarget
  readonly routingKey: string
  readonly arguments: FieldTable
  /** Its key in `source.outbound`, which is costly to compute for large arguments. Empty if it is not listed there. */
  readonly identity: string
}

/** What some exchange types need to know of a message. Reading it takes time, so the others don't. */
export interface MessageFacts {
  /** What it costs to read all its properties once (see RouteInput). Undefined counts as nothing. */
  readonly stepsPerRead?: number
  /** The headers of the message; undefined: it has none. */
  headers(): FieldTable | undefined
  /** The header x-delay, in milliseconds. 0: there is none; negative: the message was delayed already. */
  delay(): number
  /** A property as text; undefined: the message does not have it. */
  property(name: 'message_id' | 'correlation_id' | 'timestamp'): string | undefined
}

/** What a binding table gets to know of a message. The same object is used for the next message. */
export interface RouteInput {
  /** The routing key is `bytes[keyStart, keyEnd)`. */
  readonly bytes: Uint8Array
  readonly keyStart: number
  readonly keyEnd: number
  /** The MQTT topic is `bytes[topicStart, topicEnd)`. If the end is 0, the message has only a routing key. */
  readonly topicStart: number
  readonly topicEnd: number
  readonly facts: MessageFacts
  /** Returns the next random number, from 0 to 2^32 - 1. */
  readonly random: () => number
  /** Tables add what their search has cost, unless that is constant. A step is about one look-up in a map. */
  steps: number
}

/** Takes the targets that a binding table finds. */
export interface TargetSink<T = RouteTarget> {
  push(target: T): void
}

/** The bindings of one exchange, in the form by which its type finds the ones that match a message. */
export interface BindingTable {
  /** Whether all messages with the same routing key match the same bindings, so that routes can be cached. */
  readonly cacheable: boolean
  /** Whether the further routing keys of a message, from the headers CC and BCC, are matched too. */
  readonly matchesEveryKey: boolean
  /** How many of its last messages the exchange keeps for later bindings; undefined: none. */
  readonly historyLength?: number
  add(binding: BindingRecord): void
  remove(binding: BindingRecord): void
  /** Appends the targets of a message to `out`. The same target can be appended more than once. */
  match(input: RouteInput, out: TargetSink): void
}

/** Makes the binding tables of exchanges. A topology that routes no messages uses `noBindingTables`. */
export interface BindingTables {
  /** Whether messages are routed. Only then are queues looked up by the bytes of their names. */
  readonly routes: boolean
  forDefaultExchange(queues: ByteMap<QueueRecord>): BindingTable
  forExchange(type: string, args: FieldTable): BindingTable
}

export interface UserRecord extends UserPasswords {
  readonly name: string
  /**
   * A random text that tells the user from earlier ones of the same name. It is empty if the user was stored by
   * release 7094209.
   */
  readonly incarnation: string
  readonly tags: readonly string[]
  /** Limits by their names, such as `max-channels`. A negative value means that there is no limit. */
  limits: Limits
  /** Permissions by the name of the vhost. */
  readonly permissions: Map<string, PermissionRecord>
  /** Topic permissions by the name of the vhost, then by that of the exchange. */
  readonly topicPermissions: Map<string, Map<string, TopicPermissionRecord>>
}

/** The permissions of a user in a vhost, as regular expressions for names. */
export interface PermissionPatterns {
  readonly configure: string
  readonly write: string
  readonly read: string
}

/** The patterns of a permission that have been needed so far, compiled. */
type Matchers = Partial<Record<keyof PermissionPatterns, NameTest>>

export interface PermissionRecord extends PermissionPatterns {
  readonly matchers: Matchers
}

export interface TopicPermissionRecord {
  readonly write: string
  readonly read: string
  readonly matchers: Matchers
  /** Patterns with `{client_id}` are compiled for each connection, and are kept as long as that is. */
  ofClients: WeakMap<object, Matchers> | undefined
}

/** False if the user that has logged in with `incarnation` was deleted since, even if another one has its name now. */
export function isSameUser(user: UserRecord | undefined, incarnation: string | undefined): boolean {
  return incarnation === undefined || incarnation === user?.incarnation
}
