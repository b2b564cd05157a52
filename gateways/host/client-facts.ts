// What gateways tell operators about their clients. It is put together when somebody asks, so it costs
// clients nothing. Endpoints of the HTTP API give it RabbitMQ's names.

import type { FieldTable } from '../../shared/message/value.ts'

/** Whose facts are wanted; an undefined field stands for any. */
export interface ClientFilter {
  readonly vhost?: string | undefined
  readonly user?: string | undefined
  /** The name of a connection. */
  readonly connection?: string | undefined
  /** Only connections that publish too fast, and are not read at the moment. */
  readonly isHeld?: true
  /** Only the connections that have these sessions of MQTT. */
  readonly mqttSessions?: readonly string[]
  /** Connections of MQTT and STOMP also tell their subscriptions: this part of them. */
  readonly subscriptions?: SubscriptionRange
}

export interface SubscriptionRange {
  /** How many are left out at the beginning. */
  readonly from: number
  /** The part ends with the subscription that exceeds this. */
  readonly bytesMax: number
}

/** Something that clients have open, and that operators can look at. */
export interface Describable {
  /** Undefined if it is not one that `filter` asks for, or is not open yet. */
  describe(filter: ClientFilter): ClientFacts | undefined
}

export type ClientFacts = NodeFacts &
  (ConnectionFacts | ChannelFacts | SessionFacts | PublisherFacts | SubscriptionFacts)

/** What one gateway asks another: a page of a list. */
export interface ClientQuestion {
  readonly list: 'connections' | 'channels' | 'consumers'
  readonly filter: ClientFilter
  /** The place to begin at: 0, or `next` of the answer before. */
  readonly from: number
  /** Only the names of this kind are wanted. */
  readonly namesOf?: ClientFacts['kind']
  /** Only what is at these places is wanted. */
  readonly places?: readonly number[]
}

/** Enough to find a place in an ordered list, in a tenth of the time that all facts take. */
export interface ClientName {
  /** Where the gateway has it. */
  readonly place: number
  readonly vhost: string
  /** The name of the connection. */
  readonly connection: string
  /** Its number within the connection; 0 for a connection. */
  readonly number: number
  readonly givenName?: string | undefined
  readonly user?: string
  /** These are told of connections only. */
  readonly protocol?: string
  readonly containerId?: string | undefined
  readonly mqttSession?: string | undefined
}

export interface ClientAnswer {
  readonly items: readonly ClientFacts[]
  readonly names: readonly ClientName[]
  /** Undefined: that was all. */
  readonly next: number | undefined
}

interface NodeFacts {
  /** In a cluster, the node that the client has connected to. */
  readonly node?: string | undefined
}

/** What the socket of a connection tells. */
export interface SocketFacts extends NodeFacts {
  /** `host:port -> host:port`, as in RabbitMQ's logs. */
  readonly name: string
  readonly address: string
  readonly port: number
  readonly localAddress: string
  readonly localPort: number
  readonly tls: TlsFacts | undefined
  /** Milliseconds since 1970. */
  readonly connectedAt: number
  readonly bytesReceived: number
  readonly bytesSent: number
  /** How often something was read from the socket, and written to it. */
  readonly reads: number
  readonly writes: number
  /** Bytes that the kernel has not taken yet. */
  readonly bytesQueued: number
}

export interface TlsFacts {
  /** Such as `TLSv1.3`. */
  readonly version: string
  /** The standard name of the cipher suite, such as `TLS_AES_256_GCM_SHA384`. */
  readonly cipher: string
  /** Undefined if the client has shown no certificate. */
  readonly certificate: CertificateFacts | undefined
}

export interface CertificateFacts {
  readonly subject: string
  readonly issuer: string
  /** In hexadecimal digits, without zeros in front. */
  readonly serialNumber: string
  readonly validFrom: string
  readonly validTo: string
}

/** What a protocol knows of a connection. Numbers are 0 where it has no such limit. */
export interface ProtocolFacts {
  /** As RabbitMQ says it, such as `AMQP 0-9-1`. */
  readonly protocol: string
  /** The SASL mechanism; undefined in protocols without SASL. */
  readonly mechanism: string | undefined
  /** What the client has said about itself. */
  readonly properties: FieldTable
  readonly channels: number
  readonly channelMax: number
  readonly frameMax: number
  /** Seconds of silence after which a side sends something. */
  readonly heartbeatSeconds: number
  /** Only clients of AMQP 1.0 have one. */
  readonly containerId?: string
  /** What STOMP's CONNECTED has as `session`. */
  readonly sessionId?: string
  readonly mqttSession?: { readonly name: string; readonly expirySeconds: number }
  /** The protocol cannot tell the client why its connection is closed. */
  readonly hearsNoReason?: boolean
  /** Only if the filter asks for them. */
  readonly subscriptions?:
    | SubscriptionPart<MqttSubscriptionFacts | StompSubscriptionFacts>
    | undefined
}

export interface SubscriptionPart<T> {
  readonly items: readonly T[]
  readonly hasMore: boolean
}

export interface MqttSubscriptionFacts {
  /** As the client gave it, with `$share/` and the group. */
  readonly name: string
  /** What is compared with topics. */
  readonly filter: string
  readonly qos: number
  readonly noLocal: boolean
  readonly retainAsPublished: boolean
  /** The subscription identifier, 0 if there is none. */
  readonly id: number
  /** Undefined if messages go straight to the client. */
  readonly queue: string | undefined
}

export interface StompSubscriptionFacts {
  readonly id: string | undefined
  readonly destination: string
  readonly ackMode: string
  readonly queue: string
}

export type ConnectionState = 'running' | 'blocking' | 'blocked' | 'flow'

export interface ConnectionFacts extends SocketFacts, ProtocolFacts {
  readonly kind: 'connection'
  /** What the client calls it: its `connection_name`, or the client id of MQTT. */
  readonly givenName?: string | undefined
  readonly user: string
  readonly vhost: string
  readonly state: ConnectionState
  /** Why it is not read at the moment: a rate is limited, or the shards can take no more. */
  readonly heldBy?: 'rate' | 'shards'
}

/** Whose a channel is, or what else a client has opened within its connection. */
export interface OwnerFacts {
  /** Set in a cluster. */
  readonly node?: string | undefined
  readonly user: string
  readonly vhost: string
  readonly connection: string
  /** What the client calls the connection. */
  readonly givenName?: string | undefined
}

/** A channel of AMQP 0-9-1. */
export interface ChannelFacts extends NodeFacts, OwnerFacts {
  readonly kind: 'channel'
  readonly number: number
  readonly state: 'running' | 'flow'
  readonly prefetch: number
  readonly globalPrefetch: number
  readonly consumers: number
  readonly confirms: boolean
  readonly transactional: boolean
  readonly unacknowledged: number
  readonly unconfirmed: number
  /** Messages and acknowledgements of the open transaction. */
  readonly uncommitted: number
  readonly uncommittedAcks: number
  readonly counts: ChannelCounts
}

/** What has happened on a channel since it was opened. */
export interface ChannelCounts {
  readonly published: number
  readonly confirmed: number
  readonly returned: number
  readonly delivered: number
  /** Deliveries that nobody acknowledges. */
  readonly deliveredNoAck: number
  readonly redelivered: number
  readonly got: number
  readonly gotNoAck: number
  /** Requests for a message that found none. */
  readonly gotNothing: number
  readonly acknowledged: number
}

/** A session of AMQP 1.0. */
export interface SessionFacts extends OwnerFacts {
  readonly kind: 'session'
  readonly number: number
  readonly handleMax: number
  readonly nextIncomingId: number
  readonly incomingWindow: number
  readonly nextOutgoingId: number
  readonly remoteIncomingWindow: number
  /** Deliveries that the client has not settled. */
  readonly unsettled: number
  readonly links: readonly LinkFacts[]
}

export interface LinkFacts {
  readonly handle: number
  readonly name: string
  /** Whether the client sends on it. */
  readonly isIncoming: boolean
  /** Undefined if each message names its own. */
  readonly address: string | undefined
  /** The queue that the client receives from. */
  readonly queue: string | undefined
  readonly settled: 'settled' | 'unsettled' | 'mixed'
  /** In bytes; 0 for any. */
  readonly messageSizeMax: number
  readonly deliveryCount: number
  readonly credit: number
  /** Messages of the client that have no outcome yet. */
  readonly unconfirmed: number
}

/** A publisher of the stream protocol. */
export interface PublisherFacts extends OwnerFacts {
  readonly kind: 'publisher'
  readonly id: number
  readonly stream: string
  readonly reference: string
  readonly published: number
  readonly confirmed: number
  readonly refused: number
}

/** A subscription of the stream protocol. */
export interface SubscriptionFacts extends OwnerFacts {
  readonly kind: 'subscription'
  readonly id: number
  readonly stream: string
  readonly credit: number
  /** Messages that it was sent. */
  readonly consumed: number
  /** Where its last chunk began, or where it will begin. */
  readonly offset: number
  /** The offset of the next message that it may be sent; undefined while it is not active. */
  readonly next?: number | undefined
  /** Messages that it has still to be sent. */
  readonly lag: number
  readonly active: boolean
  /** Only one subscription of its name is active. */
  readonly singleActive: boolean
  readonly properties: Readonly<Record<string, string>>
}
