// The requests that the registry decides. They come from clients (with the same fields as in
// shared/bus/control.ts), from the node itself, and from operators (shared/bus/commands.ts).

import type { Done } from '../../../shared/bus/answered.ts'
import type { CommandName, CommandOf, CommandReplies } from '../../../shared/bus/commands.ts'
import type { Verdict } from '../../../shared/bus/control.ts'
import type { MarkCondition } from '../../../shared/bus/mark-condition.ts'
import type { QueueAlter } from '../../../shared/bus/queue-alter.ts'
import type { Replies } from '../../../shared/bus/replies.ts'
import type { Limit } from '../../../shared/limit-names.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import type { Principal } from '../../../shared/topology/permissions.ts'
import type { Grant } from '../../../shared/topology/rights.ts'
import type { SameIds } from '../../../shared/topology/same-ids.ts'

/** The connection that makes a request. `owner` is the id by which it owns exclusive queues. */
export interface Actor extends Principal {
  readonly vhost: string
  /** A connection's request must not reach a later vhost of the same name. */
  readonly vhostId?: number
  readonly owner: string
  /** The client id of MQTT; undefined for other protocols. */
  readonly clientId?: string | undefined
  /** Called before the answer if the request changes anything. */
  readonly onChange?: () => void
}

export interface ExchangeDeclare {
  readonly op: 'exchangeDeclare'
  readonly exchange: string
  readonly type: string
  readonly passive: boolean
  readonly durable: boolean
  readonly autoDelete: boolean
  readonly internal: boolean
  readonly arguments: FieldTable
}

export interface ExchangeDelete extends SameIds {
  readonly op: 'exchangeDelete'
  readonly exchange: string
  readonly ifUnused: boolean
}

export interface ExchangeBinding extends SameIds {
  readonly op: 'exchangeBind' | 'exchangeUnbind'
  readonly destination: string
  readonly source: string
  readonly routingKey: string
  readonly arguments: FieldTable
}

export interface QueueDeclare {
  readonly op: 'queueDeclare'
  readonly queue: string
  /** A gateway has generated the name, so it can begin with `amq.`, which is reserved otherwise. */
  readonly generated?: boolean
  /** The name for a queue without one, if it was chosen before: to ask a backend about it, or for its shard. */
  readonly serverName?: string
  /** In a cluster with several leaders: the shards that the node of the client leads. */
  readonly localShards?: readonly number[]
  readonly passive: boolean
  readonly durable: boolean
  readonly exclusive: boolean
  readonly autoDelete: boolean
  readonly arguments: FieldTable
}

export interface QueueBinding extends SameIds {
  readonly op: 'queueBind' | 'queueUnbind'
  readonly queue: string
  readonly exchange: string
  readonly routingKey: string
  readonly arguments: FieldTable
}

export interface QueueDelete {
  readonly op: 'queueDelete'
  readonly queue: string
  readonly ifUnused: boolean
  readonly ifEmpty: boolean
  readonly ifStream?: boolean
  readonly ifMarked?: MarkCondition | undefined
}

export interface Authenticate {
  readonly op: 'authenticate'
  readonly mechanism: string
  readonly user: string
  /** Undefined for EXTERNAL, where a TLS certificate proves who the user is. */
  readonly password: string | undefined
  /** Whether the client runs on this machine. */
  readonly loopback: boolean
  readonly verdict?: Verdict
  /** Milliseconds since 1970, by which passwords expire. */
  readonly wall?: number
}

/** A limit of the client's node, and how many count for it already. */
export interface UnderLimit {
  readonly limit?: Limit | undefined
  readonly openUnderLimit?: number
}

export interface OpenConnection extends UnderLimit {
  readonly op: 'openConnection'
  readonly user: string
  readonly incarnation?: string | undefined
  readonly vhost: string
  readonly grant?: Grant | undefined
  /** How many connections are open already: on the node, in the vhost, and of the user. */
  readonly open?: number
  readonly openInVhost?: number
  readonly openOfUser?: number
  readonly ignoresLimits?: boolean
}

/** What clients declare. To decide it, the registry needs to know the connection (Actor). */
export type DeclareOp =
  | ExchangeDeclare
  | ExchangeDelete
  | ExchangeBinding
  | QueueDeclare
  | QueueAlter
  | QueueBinding
  | QueueDelete

/** Requests of the node itself, which need no permission. */
export type NodeOp =
  /** A connection was closed, so its exclusive queues have to be deleted. */
  | { readonly op: 'ownerGone'; readonly owner: string }
  /** A queue has expired, or its last consumer has left (auto-delete), so it has to be deleted. */
  | {
      readonly op: 'queueGone'
      readonly queueId: number
      readonly ifUnused?: boolean
      readonly ifEmpty?: boolean
    }
  /** The messages of an altered queue are in the levels of their priorities, also on disk. */
  | { readonly op: 'queueSorted'; readonly queueId: number; readonly revision: number }

/** Commands that are carried out by the shard that owns the queue. */
export type QueueCommandName =
  | 'queueStatus'
  | 'peekQueue'
  | 'tailQueue'
  | 'peekStream'
  | 'streamOffsets'
  | 'resetOffset'
  | 'replayStream'
  | 'listRetries'
  | 'redriveQueue'
  | 'moveMessages'
  | 'deleteMessages'
  | 'purgeMarked'
  | 'redriveStatus'
  | 'cancelRedrive'
  | 'queueConsumers'

/** Commands on delayed messages. Every shard carries them out for the messages that it has. */
export type DelayCommandName = 'listDelayed' | 'cancelDelayed' | 'deliverDelayed'

/** Commands on what clients have open. */
export type ClientCommandName =
  | 'closeConnections'
  | 'listConsumers'
  | 'openCounts'
  | 'refusingLimits'
  | 'loginAttempts'
  | 'forgetLoginAttempts'
  | 'throttledLogins'
  | 'clearThrottledLogins'

/** Commands on the traces of messages, of which every shard has a part. */
export type TraceCommandName = 'startTrace' | 'listTraces' | 'readTrace' | 'deleteTrace'

/** Questions about where messages would go. */
export type RouteCommandName = 'tryRoute' | 'tryDeadLetters' | 'findFullQueues' | 'listDependants'

/** Commands of many declarations, of which the registry decides each. */
export type DeclarationCommandName = 'declareMissing' | 'alterDeclared' | 'deleteDeclared'

/** Commands that the registry decides. */
export type RegistryCommandName = Exclude<
  CommandName,
  | QueueCommandName
  | DelayCommandName
  | ClientCommandName
  | DeclarationCommandName
  | 'tryCommands'
  | 'countUncopied'
  | 'logProgress'
  | RouteCommandName
  | TraceCommandName
>

/** A command of an operator. It came by no channel, so the scope of a refusal means nothing. */
export type RegistryCommand = CommandOf<RegistryCommandName>

/** A user who has `open` channels wants to open one more. */
export interface OpenChannel extends UnderLimit {
  readonly op: 'openUserChannel'
  readonly user: string
  readonly open: number
}

export type RegistryOp =
  DeclareOp | Authenticate | OpenConnection | OpenChannel | NodeOp | RegistryCommand

export type RegistryOpName = RegistryOp['op']

export type RegistryOpOf<K extends RegistryOpName> = RegistryOp & { readonly op: K }

/** The answer to each request that is not refused. */
export interface RegistryReplies
  extends Pick<Replies, DeclareOp['op'] | 'authenticate' | 'openConnection'>,
    Pick<CommandReplies, RegistryCommandName> {
  readonly openUserChannel: Done
  readonly ownerGone: Done
  readonly queueGone: Done
  readonly queueSorted: Done
}
