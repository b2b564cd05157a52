// Control ops: rare, msgpack, request and reply. Ops marked [registry] go to shard 0, [owner] to the
// shard of the queue, [all] to every shard, [ingress] to the shard that a channel publishes through.
// What each is answered stands in replies.ts.

import type { Refusal } from '../errors.ts'
import type { Limit } from '../limit-names.ts'
import type { Arrival } from '../links/migration.ts'
import type { FieldTable } from '../message/value.ts'
import type { ClientProtocol } from '../statistics/client-protocols.ts'
import type { Grant, Permission } from '../topology/rights.ts'
import type { TopologyChange } from '../topology/topology-change.ts'
import type { ClientChange } from './client-change.ts'
import type { OperatorCommand } from './commands.ts'
import type { MarkCondition } from './mark-condition.ts'
import { packr } from './packr.ts'
import type { QueueAlter } from './queue-alter.ts'
import type { Replies, RequestName } from './replies.ts'
import type { StreamCopyOp, StreamOp, StreamReadOp } from './stream-op.ts'

/** Arguments travel as field tables, with their wire types. */
export type WireArguments = FieldTable

/** What the backends of a gateway say to a login: `accepted`, or the reason to refuse it. `slowHash`: they were not asked yet. */
export type Verdict = 'accepted' | 'login' | 'unavailable' | 'slowHash'

/** What shards have to know of a user who comes from a directory, a web service or a token. */
export interface ExternalAccess {
  /** Undefined: the permissions are in the broker's own database. */
  readonly grant?: Grant | undefined
  /** When the connection is closed because its token expires, in milliseconds since 1970. */
  readonly expiresAt?: number | undefined
}

export interface BlockedLogins {
  readonly count: number
  readonly haveSameUser: boolean
}

export interface ConnectedClient {
  readonly vhostId: number
  readonly clientId: string
  /** What the `owner` of its connection begins with. */
  readonly connectionName: string
}

/** Gateway -> shard. `connection` and `channel` are the gateway's slot numbers. */
export type ControlOp =
  | {
      /** [registry] */
      readonly op: 'authenticate'
      readonly mechanism: string
      readonly user: string
      /** Undefined when the transport proved the identity (EXTERNAL). */
      readonly password: string | undefined
      readonly loopback: boolean
      /** Set if a browser on this machine connects for a page from elsewhere. Such a login is never exempt. */
      readonly foreignOrigin?: string | undefined
      /** These two tell operators who has tried. RabbitMQ's name, such as `amqp091`. */
      readonly protocol: string
      readonly address: string
      /** These two are known if the protocol names them with the password, as MQTT does. */
      readonly vhost?: string | undefined
      readonly clientId?: string | undefined
      /** Guesses are counted under this instead of the address, and it is never exempt. */
      readonly source?: string
      /** Milliseconds since 1970, by which passwords expire. */
      readonly wall: number
      /** Set if the gateway has checked the password itself. */
      readonly verdict?: Verdict
      /** The name that the client gave, if `user` is the one that a backend has found. */
      readonly claimedUser?: string
      /** How many further logins of this address and protocol the gateway has refused by itself (see LoginBlock). */
      readonly blocked?: BlockedLogins
    }
  /** [registry] For a gateway that checks the password itself. */
  | { readonly op: 'findUser'; readonly user: string }
  /** Answers the event `permissionsAsked`, to the shard that has sent it. A notice. */
  | {
      readonly op: 'permissionsAnswered'
      readonly connection: number
      readonly allowed: readonly boolean[]
    }
  | (ExternalAccess & {
      /** [registry] first, with checks; then as a notice to the other shards. `owner` is unique in the node's life. */
      readonly op: 'openConnection'
      readonly connection: number
      readonly owner: string
      readonly user: string
      /** Set if the login was that of an internal user, see `UserRecord`. */
      readonly incarnation?: string | undefined
      readonly vhost: string
      /** What the client calls the connection, for operators. */
      readonly givenName?: string | undefined
      /** The MQTT client id: what `{client_id}` in topic permissions stands for. */
      readonly clientId?: string
      /** Undefined: AMQP 0-9-1, or something that counts as such. */
      readonly protocol?: ClientProtocol | undefined
      /** Bytes that may be on their way to this connection's socket, per shard. */
      readonly window: number
      /** In a cluster: queues that the connection has declared under an earlier leader, and must still have. */
      readonly exclusiveQueues?: readonly string[]
      /** In a cluster: a journal follows the connection, and wants the event `exclusiveQueueDeleted`. */
      readonly resumable?: boolean
      /** It is no new client: it was open under the last leader, or the broker briefly acts for a client that is gone. */
      readonly ignoresLimits?: boolean
      /** Only for the connections of a migration. */
      readonly arrival?: Arrival | undefined
      /** The limit that its node has for its protocol. */
      readonly limit?: Limit | undefined
    })
  /**
   * [all] In a cluster: the gateway has opened again what it had under the last leader, which is nothing if it
   * `isNew`. Reply when the other gateways have done so too.
   */
  | { readonly op: 'restored'; readonly isNew: boolean }
  /**
   * [owner] In a cluster, before `restored`: the consumers of a channel still have these deliveries of the last
   * leader, each with its id and the position of its message. New deliveries get ids above `lastId`.
   */
  | {
      readonly op: 'keepDeliveries'
      readonly channel: number
      readonly lastId: number
      readonly claims: readonly {
        readonly consumer: number
        readonly queue: number
        readonly ids: readonly number[]
        readonly positions: readonly number[]
      }[]
    }
  /** [all] Reply when its unacknowledged messages are back, its consumers gone and (registry) its exclusive queues deleted. */
  | { readonly op: 'closeConnection'; readonly connection: number }
  /**
   * [all] The user's secret was renewed: consumers that may no longer read are cancelled; the
   * registry's shard refuses a user who may no longer use the vhost.
   */
  | (ExternalAccess & { readonly op: 'recheckAccess'; readonly connection: number })
  /** [all] A notice; as a request, [registry] refuses it where the user or the node has too many channels. */
  | {
      readonly op: 'openChannel'
      readonly connection: number
      readonly channel: number
      /** What the client calls it; undefined in protocols that number no channels. */
      readonly number?: number
      readonly limit?: Limit
    }
  /** [all] Reply when unacknowledged messages are back in their queues. */
  | { readonly op: 'closeChannel'; readonly channel: number }
  /** [all], notice. `limit` 0 ends token mode. */
  | { readonly op: 'globalPrefetch'; readonly channel: number; readonly limit: number }
  /**
   * [queue] Settles a delivery as the record `settle` does; a queue that keeps what consumers say of its
   * messages puts `headers` into this one. Notice.
   */
  | {
      readonly op: 'modify'
      readonly channel: number
      readonly delivery: number
      readonly outcome: number
      readonly headers: WireArguments
    }
  /** [ingress] Reply when everything the channel published before is where it was routed. */
  | { readonly op: 'fence'; readonly channel: number }
  /** [ingress] Reply when all publishes of the transaction are as durable as promised. */
  | { readonly op: 'txCommit'; readonly channel: number }
  | { readonly op: 'txRollback'; readonly channel: number }
  /** [registry] */
  | {
      readonly op: 'exchangeDeclare'
      readonly connection: number
      readonly exchange: string
      readonly type: string
      readonly passive: boolean
      readonly durable: boolean
      readonly autoDelete: boolean
      readonly internal: boolean
      readonly arguments: WireArguments
    }
  | {
      readonly op: 'exchangeDelete'
      readonly connection: number
      readonly exchange: string
      readonly ifUnused: boolean
      /** See shared/topology/same-ids.ts. */
      readonly ifIds?: readonly number[]
    }
  | {
      readonly op: 'exchangeBind' | 'exchangeUnbind'
      readonly connection: number
      readonly destination: string
      readonly source: string
      readonly routingKey: string
      readonly arguments: WireArguments
      /** See shared/topology/same-ids.ts. */
      readonly ifIds?: readonly number[]
    }
  /** [registry] */
  | {
      readonly op: 'queueDeclare'
      readonly connection: number
      readonly queue: string
      /** The gateway has made the name: it may begin with `amq.`. */
      readonly generated?: boolean
      /** Set by the shard or the journal of a cluster: see QueueDeclare in core/model/topology/registry-op.ts. */
      readonly serverName?: string
      readonly localShards?: readonly number[]
      readonly passive: boolean
      readonly durable: boolean
      readonly exclusive: boolean
      readonly autoDelete: boolean
      readonly arguments: WireArguments
    }
  | {
      readonly op: 'queueBind' | 'queueUnbind'
      readonly connection: number
      readonly queue: string
      readonly exchange: string
      readonly routingKey: string
      readonly arguments: WireArguments
      /** See shared/topology/same-ids.ts. */
      readonly ifIds?: readonly number[]
    }
  /** [registry] */
  | {
      readonly op: 'queueDelete'
      readonly connection: number
      readonly queue: string
      readonly ifUnused: boolean
      readonly ifEmpty: boolean
      /** A queue of another type than `stream` stays, and is reported as not found. */
      readonly ifStream?: boolean
      readonly ifMarked?: MarkCondition | undefined
    }
  /** [registry] */
  | (QueueAlter & { readonly connection: number })
  /** [owner] */
  | { readonly op: 'queuePurge'; readonly connection: number; readonly queue: string }
  /** [owner]; any shard where the queue is `amq.rabbitmq.reply-to`. */
  | {
      readonly op: 'consume'
      readonly channel: number
      readonly consumer: number
      readonly queue: string
      readonly tag: string
      readonly noAck: boolean
      readonly exclusive: boolean
      /** Unacknowledged deliveries allowed; 0: any number. */
      readonly prefetch: number
      /**
       * Nothing is delivered beyond what linkCredit records grant, the first of which may follow at
       * once; the delivery-count begins at 0. For any `noAck`.
       */
      readonly credited?: boolean
      /** Deliveries say where in the queue their message is: the same place as long as it is there. */
      readonly positions?: boolean
      /** What a quorum queue does if it takes back overdue deliveries. Without it, the channel is closed instead. */
      readonly onTimeout?: TimeoutResponse | undefined
      /** In a cluster: the reply is to say how the consumer can go on under the next leader. */
      readonly resumable?: boolean
      /** In a cluster: the consumer has begun under an earlier leader, and goes on with this. */
      readonly resumed?: Replies['consume']
      readonly arguments: WireArguments
    }
  /** [owner] Reply after the last delivery. */
  | { readonly op: 'cancel'; readonly channel: number; readonly consumer: number }
  /** [owner] Answered by a `got` record, or by an error reply. */
  | {
      readonly op: 'get'
      readonly channel: number
      readonly queue: string
      readonly noAck: boolean
    }
  /**
   * [registry] Reply once the connection is the only one of its vhost that goes by `name`. Who did
   * before hears `clientIdWanted` and gives it up by closing. `ifFree`: reply at once, and nobody has to
   * give anything up. `ifSameUser`: the same if another user has it.
   */
  | {
      readonly op: 'takeClientId'
      readonly connection: number
      readonly name: string
      readonly ifFree?: boolean
      readonly ifSameUser?: boolean
      /** In a cluster: the connection had the name under the last leader. */
      readonly resumed?: boolean
    }
  /** [registry] Whether these connections are still open, and have these client ids. */
  | { readonly op: 'findClients'; readonly clients: readonly ConnectedClient[] }
  /** [any shard] */
  | {
      readonly op: 'checkAccess'
      readonly connection: number
      readonly questions: readonly AccessQuestion[]
    }
  /** [owner] Changes the prefetch of a consumer that has one. No reply. */
  | { readonly op: 'setPrefetch'; readonly consumer: number; readonly prefetch: number }
  /** [owner] The consumer wants the scheduled messages with these deferral tokens now. No reply. */
  | { readonly op: 'claimDeferred'; readonly consumer: number; readonly tokens: readonly string[] }
  /**
   * [owner] Reply when what the channel has settled there is as durable as its messages were. With `atOnce`, the
   * reply only shows that the shard has read so far. `leaving` are deliveries that a commit will settle for good. Their
   * queues forget their ids for deduplication now, and the reply waits until that is durable.
   */
  | {
      readonly op: 'sync'
      readonly channel: number
      readonly atOnce?: boolean
      readonly leaving?: readonly number[]
    }
  /** [owner] Moves an unsettled delivery to a queue of the same shard, in one commit. May be repeated. */
  | {
      readonly op: 'transfer'
      readonly channel: number
      readonly deliveryId: number
      readonly queue: string
    }
  /** [all] `sink` is a consumer slot: see core/shard/dispatch/gateway-subscriptions.ts. */
  | { readonly op: 'openSubscription'; readonly subscription: number; readonly vhost: string }
  /** [all] Reply when it holds. `filter`: MQTT topic filter. */
  | {
      readonly op: 'bindSubscription' | 'unbindSubscription'
      readonly subscription: number
      readonly exchange: string
      readonly filter: string
      /** About how many clients have the filter, if they are many. It is bound again when that changes. */
      readonly subscribers?: number | undefined
    }
  /** [the shard that asked] The answer to the event `awaitsWrites`. */
  | { readonly op: 'subscriptionWritten'; readonly subscription: number }
  /** [any shard] The topic filters of all subscriptions to the exchange with this id. */
  | { readonly op: 'subscriptionFilters'; readonly exchange: number; readonly version: number }
  | KeyValueOp
  | StreamOp
  | StreamCopyOp
  /** [any shard] Whether the connection may publish to `exchange`, and `queue`, if given, is there. */
  | {
      readonly op: 'checkTarget'
      readonly connection: number
      readonly exchange: string
      readonly queue: string | undefined
    }
  /** [owner] */
  | { readonly op: 'describeQueue'; readonly connection: number; readonly queue: string }
  /** [owner] Whether federated queues, given by their ids, need messages from their upstreams. */
  | { readonly op: 'queueDemand'; readonly queues: readonly number[] }
  /** [every shard] Those of its queues in a vhost that have messages or clients. */
  | { readonly op: 'queueUses'; readonly vhost: number }
  /** [any shard] Whether the old broker of a migration routes for the vhost. */
  | { readonly op: 'isMigrating'; readonly vhost: string }
  /** [any shard] `routingKey` undefined: any. */
  | {
      readonly op: 'listBindings'
      readonly connection: number
      readonly source: string
      readonly destination: string
      readonly destinationKind: 'queue' | 'exchange'
      readonly routingKey: string | undefined
    }
  /** [registry] `user` has asked for it, and is named in events. */
  | { readonly op: 'admin'; readonly command: OperatorCommand; readonly user?: string | undefined }
  /** [registry] A notice with an event for `amq.rabbitmq.event`. */
  | {
      readonly op: 'publishEvent'
      readonly key: string
      readonly facts: Readonly<Record<string, unknown>>
    }
  /**
   * [registry] The next part of all that is declared. From the first request on, `topologyChanged` tells
   * the gateway of every change.
   */
  | { readonly op: 'readTopology' }
  /**
   * [registry] Asks all gateways about their clients, or only the one with the number or name `gateway`.
   * Questions and answers are the gateways' own: shards pass them on unread.
   */
  | {
      readonly op: 'askGateways'
      readonly gateway?: number | string
      readonly question: Uint8Array
    }
  /**
   * [all] From now on the event `clientsChanged` tells the gateway what clients of others open and close, or
   * no longer. A notice.
   */
  | { readonly op: 'watchClients'; readonly isWatching: boolean }
  /** [registry] Answers the event `question`. A notice. */
  | { readonly op: 'answerQuestion'; readonly question: number; readonly answer: Uint8Array }

/** In a cluster, it is stored with a change, so that a repetition has no effect (core/cluster/failover/receipts.ts). */
export interface Receipt {
  readonly key: string
  /** The keys of earlier ones, which are removed since their answers have arrived. */
  readonly spent: readonly string[]
}

/** A row is left out unless its publish is permitted. The answer is the same. */
export type WrittenRow = readonly [
  key: Uint8Array,
  value: Uint8Array | null,
  ifPermitted?: TopicPublish | undefined,
]

/** What the rows of each vhost may add up to, in one of the `vhostTables`. */
export interface RowQuota {
  readonly rowsMax: number
  /** Only the values count. */
  readonly bytesMax: number
}

/** The keyed store: what gateways keep, in tables of rows ordered by the bytes of their keys. [registry] */
export type KeyValueOp =
  /** Written as a whole or not at all. A value of null takes the row away. */
  | {
      readonly op: 'keyValueWrite'
      readonly table: string
      readonly rows: readonly WrittenRow[]
      /** For each row, the connection for which it is written, or 0 (core/cluster/failover/row-authors.ts). */
      readonly authors?: readonly number[]
      readonly receipt?: Receipt
      /** An earlier leader may have stored the receipt. */
      readonly isRepeated?: boolean
      /** A row stays unless its value begins with these bytes, given for each row. */
      readonly ifHeads?: readonly Uint8Array[]
      /** The same by the SHA-256 of the whole value. */
      readonly ifDigests?: readonly Uint8Array[]
      /** A row that would exceed it is left out. All writes to such a table have to name it. */
      readonly quota?: RowQuota
    }
  /** Takes a row away: of many who try, one gets what it was. */
  | {
      readonly op: 'keyValueTake'
      readonly table: string
      readonly key: Uint8Array
      readonly receipt?: Receipt
    }
  | {
      readonly op: 'keyValueGet'
      readonly table: string
      readonly keys: readonly Uint8Array[]
      /** The store may answer 'tooLarge' in place of a larger value. This limit may not be below `largeValueBytes`. */
      readonly valueBytesMax?: number
    }
  /**
   * Some of the rows whose keys begin with `prefix`, in their order. What is behind the prefix is a
   * path, levels parted by a zero byte; `filter` says which are wanted, as an MQTT topic filter does
   * (null: all).
   */
  | {
      readonly op: 'keyValueScan'
      readonly table: string
      readonly prefix: Uint8Array
      readonly filter: string | null
      readonly after: Uint8Array | null
      /** Bytes of rows after which an answer ends. */
      readonly bytesMax: number
      /** An answer ends before a larger value, or has only its `largeKey` if that comes first. The same minimum holds as above. */
      readonly valueBytesMax?: number
      /** Only so many bytes of each value are wanted. The answer has their whole sizes. */
      readonly headBytes?: number
    }

/**
 * Something that a connection's user may do or not. `topic`: write or read a key of a topic exchange;
 * `every topic`: no topic permissions stand in the way of any key; `binding`: bind a queue, which need not exist.
 */
export type AccessQuestion =
  | {
      readonly kind: 'queue' | 'exchange'
      readonly name: string
      readonly access: 'configure' | 'write' | 'read'
    }
  | {
      readonly kind: 'topic'
      readonly exchange: string
      readonly key: string
      readonly access: 'write' | 'read'
    }
  | { readonly kind: 'every topic'; readonly exchange: string }
  | {
      readonly kind: 'binding'
      readonly exchange: string
      readonly queue: string
      readonly key: string
    }

/** The ops of that name. */
export type OpOf<K extends (ControlOp | StreamReadOp)['op']> = (ControlOp | StreamReadOp) & {
  readonly op: K
}

/** The number of a request. Its type names the op, so that only the answer to that op can be given. */
export type RequestId<K extends RequestName> = number & { readonly asks?: K }

/** Shard -> gateway, unasked (a `control` record with request 0). */
export type ShardEvent =
  /** A publish failed; the shard ignores the channel until it is closed. class and method of basic.publish. */
  | { readonly event: 'channelError'; readonly channel: number; readonly error: Refusal }
  /**
   * A publish with EntryFlag.lenient was refused, and that one alone. `sequence` as in the record
   * `returned`, but unsigned; -1: it is not to be confirmed. A confirm follows where it is.
   */
  | {
      readonly event: 'publishRefused'
      readonly channel: number
      readonly sequence: number
      readonly exchange: string
      readonly error: Refusal
    }
  /** For AMQP 1.0: comes before the nack of the publish with this `sequence`, and says which queue has refused it. */
  | {
      readonly event: 'queueRefused'
      readonly channel: number
      readonly sequence: number
      readonly queue: string
      /** False: it is being deleted. */
      readonly isFull: boolean
    }
  /** Comes before the answer to a request that names a queue which is not where the gateway expects it. */
  | {
      readonly event: 'queuePlaced'
      readonly vhost: string
      readonly queue: string
      readonly shard: number
    }
  /** The queue is gone (or may no longer be read). */
  | { readonly event: 'consumerCancelled'; readonly consumer: number }
  /** The shard waits until the deliveries so far are written to sockets: see core/shard/dispatch/broadcasts.ts. */
  | { readonly event: 'awaitsWrites'; readonly subscription: number; readonly shard: number }
  /** A stream subscription's turn has come, or goes (see StreamOp). */
  | { readonly event: 'consumerActive'; readonly consumer: number; readonly active: boolean }
  /** In a cluster: from now on, the streams of the shard are read by `streamRead`, or from this node's files again. */
  | { readonly event: 'streamsMoved'; readonly shard: number; readonly isRemote: boolean }
  /** The stream that the channel publishes to is gone. */
  | { readonly event: 'publisherEnded'; readonly channel: number }
  /** The connection waits until its backend has decided on these: see `permissionsAnswered`. */
  | {
      readonly event: 'permissionsAsked'
      readonly connection: number
      readonly shard: number
      readonly permissions: readonly Permission[]
    }
  /** For the journal of a `resumable` connection, which does not pass it on. */
  | { readonly event: 'exclusiveQueueDeleted'; readonly connection: number; readonly queue: string }
  /** Another gateway may have gone without ending the sessions of its clients. */
  | { readonly event: 'gatewayLost' }
  /** For connections with a client id: their user may now be allowed to read or write less. */
  | { readonly event: 'accessChanged'; readonly connection: number }
  /** Another connection wants the client id that this one has. */
  | { readonly event: 'clientIdWanted'; readonly connection: number }
  /**
   * In a cluster, for connections with a client id: what they have not settled on these shards will be delivered again.
   * With `isSeamless`, nothing will: the last leader has stored all that it was told, and the deliveries are kept.
   */
  | {
      readonly event: 'leaderChanged'
      readonly connections: readonly number[]
      readonly shards: readonly number[]
      readonly isSeamless: boolean
    }
  /** A delivery of the channel was not settled in time: the channel is to be closed. */
  | { readonly event: 'deliveryTimeout'; readonly channel: number; readonly timeoutMs: number }
  /** These deliveries were not settled in time, and are back in their queue: see TimeoutResponse. */
  | {
      readonly event: 'deliveriesReleased'
      readonly channel: number
      readonly consumer: number
      readonly deliveries: readonly number[]
    }
  /** The connection publishes faster than it may: nothing of it is to be read for so long. */
  | { readonly event: 'connectionHeld'; readonly connection: number; readonly ms: number }
  /** The shard is far behind the connection, so that nothing of it is to be read; or no longer. */
  | { readonly event: 'connectionPaused'; readonly connection: number; readonly isPaused: boolean }
  /** Another gateway asks: see `askGateways`. Every gateway answers with `answerQuestion`. */
  | { readonly event: 'question'; readonly id: number; readonly question: Uint8Array }
  /** What is declared has changed: see `readTopology`. */
  | { readonly event: 'topologyChanged'; readonly changes: readonly TopologyChange[] }
  /** What clients have opened and closed: see `watchClients`. So many changes more are left out. */
  | {
      readonly event: 'clientsChanged'
      readonly changes: readonly ClientChange[]
      readonly omitted: number
    }
  /** An operator closes the connection, or its vhost went. */
  | { readonly event: 'connectionClosed'; readonly connection: number; readonly error: Refusal }

/** `cancel` ends the consumer. With `pause`, it gets no more until it has settled the deliveries that were taken back. */
export type TimeoutResponse = 'cancel' | 'pause'

/** A value in the key-value store counts as large if it has more bytes than this. */
export const largeValueBytes: number = 16 * 1024

/** Stands for the subscription in `awaitsWrites` if the shard asks about all deliveries. No slot has this number. */
export const wholeGateway = 0

/** msgpack of a control payload. */
export function pack(value: unknown): Uint8Array {
  return packr.pack(value)
}

/** The reverse of `pack`. The peer is a thread of ours: its shape is trusted. */
export function unpack<T>(bytes: Uint8Array): T {
  return packr.unpack(bytes) as T
}

/** A publish to a topic exchange by one of the broker's own users, whose connection may be gone. */
export interface TopicPublish {
  readonly user: string
  readonly vhost: string
  readonly clientId: string | undefined
  readonly exchange: string
  readonly key: string
}
