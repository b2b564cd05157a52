// What shards answer to control ops: the fields of every reply, by the name of its op.

import type { Refusal } from '../errors.ts'
import type { QueueUse } from '../links/migration.ts'
import type { FieldTable } from '../message/value.ts'
import type { BatchAnswer } from '../stream/chunk-batch.ts'
import type { Held } from '../stream/copy.ts'
import type { OffsetSpec } from '../stream/log-cursor.ts'
import type { StoredPassword } from '../topology/passwords.ts'
import type { TopologyChange } from '../topology/topology-change.ts'
import type { Answered, Done } from './answered.ts'
import type { CommandName, CommandReplies } from './commands.ts'
import type { WireStreamEnd } from './stream-op.ts'

interface LargeVersion {
  /** While the key-value store answers with the same number, no large value has been written. */
  readonly largeVersion?: number
}

/**
 * The answer to each op that has one, when it is not refused. Ops that are missing here are notices:
 * they can be sent, but nobody answers them.
 */
export interface Replies {
  readonly authenticate: {
    readonly user: string
    readonly incarnation?: string | undefined
    readonly tags: readonly string[]
  }
  readonly findUser: {
    readonly incarnation?: string | undefined
    readonly tags: readonly string[]
    readonly passwords: readonly StoredPassword[]
  }
  readonly openConnection: { readonly vhostId: number }
  readonly closeConnection: Done
  readonly restored: Done
  /** The ids of those whose messages are gone, or with another consumer. */
  readonly keepDeliveries: { readonly lost: readonly number[] }
  readonly recheckAccess: Done
  readonly openChannel: Done
  readonly closeChannel: Done
  readonly fence: Done
  readonly txCommit: Done
  readonly txRollback: Done
  readonly exchangeDeclare: Done
  readonly exchangeDelete: Done
  readonly exchangeBind: Done
  readonly exchangeUnbind: Done
  /** Of a queue that was there already: its messages that are ready, and its consumers. */
  readonly queueDeclare: {
    readonly queue: string
    readonly messages: number
    readonly consumers: number
  }
  readonly queueBind: Done
  readonly queueUnbind: Done
  /** How many messages were deleted with the queue; 0 where there was none. */
  readonly queueDelete: { readonly messages: number }
  /** The arguments that the queue has afterwards. */
  readonly queueAlter: { readonly arguments: FieldTable }
  readonly queuePurge: { readonly messages: number }
  /**
   * Comes before the first delivery. `replyTo`: of a consumer of `amq.rabbitmq.reply-to` alone, the
   * full name that requests carry in place of that one. `streamFrom`: of a `resumable` consumer of a stream, where
   * it begins. With `hasOffsets`, each delivery ends with its offset, as with `positions`. `queueId`: of a
   * `resumable` consumer that can keep its deliveries (see `keepDeliveries`), which then end with their positions.
   */
  readonly consume: {
    readonly replyTo?: string
    readonly streamFrom?: OffsetSpec
    readonly hasOffsets?: boolean
    readonly queueId?: number
  }
  readonly cancel: Done
  /** Only refusals come as a reply. A message, or that there is none, comes as a `got` record. */
  readonly get: never
  /** False: `ifFree` or `ifSameUser` was asked for, and another connection has the name. */
  readonly takeClientId: { readonly taken: boolean }
  readonly findClients: { readonly isOpen: readonly boolean[] }
  /** For each question why the user may not, or null where the user may. */
  readonly checkAccess: { readonly refused: readonly (Refusal | null)[] }
  readonly sync: Done
  /** `moved` is false if the log has no room now. `ready` messages wait in the target queue. */
  readonly transfer: { readonly moved: boolean; readonly ready: number }
  readonly bindSubscription: Done
  readonly unbindSubscription: Done
  /** The filters are left out if the version is that of the request. Version 0 has none. */
  readonly subscriptionFilters: { readonly version: number; readonly filters: readonly string[] }
  /** Comes when the rows are on disk. */
  readonly keyValueWrite: {
    /** The rows that the quota has left out, each with the size of its value. */
    readonly refused?: readonly (readonly [key: Uint8Array, bytes: number])[]
    /** The ids of the vhosts in this write that have used most of their quota. */
    readonly nearlyFull?: readonly number[]
  }
  /** Comes when it is on disk that the row is gone. Null: there was none, or somebody else has got it. */
  readonly keyValueTake: { readonly value: Uint8Array | null }
  /** For each key its value, or null. */
  readonly keyValueGet: LargeVersion & {
    readonly values: readonly (Uint8Array | null | 'tooLarge')[]
  }
  /** `next`: what to give as `after` to go on; null when that was all. */
  readonly keyValueScan: LargeVersion & {
    readonly rows: readonly (readonly [key: Uint8Array, value: Uint8Array])[]
    readonly next: Uint8Array | null
    /** For `headBytes`. */
    readonly sizes?: readonly number[]
    /** The key of the row that is too large, without the prefix. */
    readonly largeKey?: Uint8Array
  }
  readonly checkTarget: Done
  readonly describeQueue: {
    readonly name: string
    readonly durable: boolean
    readonly autoDelete: boolean
    readonly exclusive: boolean
    readonly type: 'classic' | 'quorum' | 'stream'
    readonly arguments: FieldTable
    readonly messages: number
    readonly consumers: number
  }
  /**
   * For each queue 1 if it is empty and has an idle consumer whose priority is not negative. Otherwise the
   * number of messages that wait in it, negated.
   */
  readonly queueDemand: { readonly demands: readonly number[] }
  readonly queueUses: { readonly uses: readonly QueueUse[]; readonly delayedByExchanges: number }
  readonly isMigrating: { readonly isMigrating: boolean }
  readonly listBindings: {
    readonly bindings: readonly { readonly routingKey: string; readonly arguments: FieldTable }[]
  }
  /** That of the command: see GatewayPort.command. */
  readonly admin: CommandReplies[CommandName]
  /** Empty: that was all. */
  readonly readTopology: { readonly changes: readonly TopologyChange[] }
  /** A gateway that has ended meanwhile is missing. */
  readonly askGateways: {
    readonly answers: readonly { readonly gateway: number; readonly answer: Uint8Array }[]
  }
  readonly declarePublisher: Done
  /** The last publishing id; 0 if the publisher has published nothing. */
  readonly publisherSequence: { readonly sequence: number | bigint }
  /** From then on, streamAdvanced records with that id say how far the stream is committed. */
  readonly streamSubscribe: {
    readonly id: number
    readonly folder: string
    readonly end: WireStreamEnd
  }
  readonly streamUnsubscribe: Done
  /** Undefined if none is stored. */
  readonly streamQueryOffset: { readonly offset: number | undefined }
  /** By the names of consumers and publishers. */
  readonly streamTracking: {
    readonly offsets: readonly (readonly [name: string, offset: number])[]
    readonly sequences: readonly (readonly [reference: string, sequence: number])[]
  }
  readonly streamTakeHeld: { readonly held: readonly Held[] }
  readonly streamStoreTracking: Done
  readonly streamRead: BatchAnswer
  readonly streamStats: {
    readonly id: number
    readonly first: number
    readonly end: WireStreamEnd
    readonly folder: string
  }
  /** For each stream why it cannot be used, or null where it can. */
  readonly describeStreams: { readonly refused: readonly (Pick<Refusal, 'reason'> | null)[] }
  /** Names of partitions; all of them come in their order. */
  readonly superStream: { readonly streams: readonly string[] }
}

/** The ops that are answered. */
export type RequestName = keyof Replies

/** What comes back for an op: why it was refused, or its reply. Look at `error` first. */
export type Answer<K extends RequestName> = Answered<Replies[K]>
