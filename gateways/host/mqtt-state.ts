// The contract by which the HTTP API and a migration see and change what MQTT has stored, without knowing its rows.
// Nobody looks at permissions here.

import type { Refusal } from '../../shared/errors.ts'
import type { BasicProperties } from '../../shared/message/properties.ts'
import type { BusWaits } from './bus-waits.ts'
import type { MqttSubscriptionFacts, SubscriptionPart } from './client-facts.ts'
import type { GatewayHost } from './protocol.ts'

export type MqttStateHost = GatewayHost & { readonly whenMoved: BusWaits['whenMoved'] }

export interface MqttState {
  readonly sessions: MqttSessions
  readonly retained: RetainedMessages
  readonly notes: SessionNotes
}

export interface VhostName {
  readonly id: number
  readonly name: string
}

export interface MqttSessions {
  /** The name of a client's session. It differs from the client id only if that is too long, or has line breaks. */
  nameOf(clientId: string): string
  /** The queue for QoS 1 and 2, and the name for which permissions are checked at QoS 0. */
  queueNames(session: string): readonly [stored: string, direct: string]
  /** All queues in which messages can wait for this client alone. */
  ownQueues(vhost: VhostName, session: string): readonly string[]
  /** Those that outlive their connections, in the order of their names. */
  list(vhost: VhostName): AsyncIterable<readonly SessionSummary[]>
  read(vhost: VhostName, session: string, subscriptionBytesMax: number): Promise<SessionContent>
  /** Ends a session as its expiry would. 'changed': it is not as `expected`, and stays. */
  end(
    vhost: VhostName,
    session: string,
    expected: SessionPresence,
  ): Promise<'ended' | 'changed' | Refusal>
  /** Undefined if there is none that outlives a connection. */
  stateOf(vhost: VhostName, session: string): Promise<SessionState | undefined>
  /** Makes a session, or replaces its subscriptions and times. 'connected': it stays as it is. */
  put(
    vhost: VhostName,
    session: string,
    state: SessionState,
    claim: SessionClaim,
  ): Promise<'stored' | 'connected' | Refusal>
}

/**
 * How a change gets the client id. `takeOver`: as a connection of the client would, which also cancels its will.
 * `held`: the client has it, and waits for the change.
 */
export type SessionClaim = 'ifFree' | 'takeOver' | 'held'

export type MqttSubscription = Omit<MqttSubscriptionFacts, 'filter' | 'queue'>

/** What another broker needs of a session, beside its messages. */
export interface SessionState extends Pick<SessionSummary, 'expirySeconds' | 'leftAt'> {
  /** Messages may wait for it, even if it has no subscription that needs a queue. */
  readonly hasQueue: boolean
  readonly subscriptions: readonly MqttSubscription[]
}

/** What a connection tells a migration. `ends`: it has a clean start, or ends a session that was to last. */
export type SessionEvent =
  | { readonly kind: 'arrives' | 'leaves' | 'ends' }
  | {
      readonly kind: 'changes'
      readonly added: readonly MqttSubscription[]
      readonly removed: readonly string[]
      /** Whether the session is stored. */
      readonly lasts: boolean
    }

/** The client waits for `arrives` and `changes`, at most `until`. Times are milliseconds since 1970. */
export type SessionNote = SessionEvent & {
  readonly session: string
  readonly at: number
  readonly until: number
}

export interface SessionNotes {
  /** Lets `act` see the oldest notes, and removes them when it has succeeded. Resolves to their number. */
  take(vhost: VhostName, act: (notes: readonly SessionNote[]) => Promise<void>): Promise<number>
}

/** A session's connection, which is closed with `reason`; or when the last one has ended. */
export type SessionPresence =
  { readonly connection: string; readonly reason: string } | { readonly leftAt: number }

/** Times are milliseconds since 1970. */
export interface SessionSummary {
  readonly name: string
  /** Undefined if the user's permissions come from another backend than the broker's own. */
  readonly user: string | undefined
  /** How long it outlives a connection; infinite if it never expires. */
  readonly expirySeconds: number
  /** 0 while it has a connection, and if nobody has seen that end. */
  readonly leftAt: number
}

export interface SessionContent {
  /** Undefined if the session ends with its connection, or there is none. */
  readonly stored: SessionSummary | undefined
  readonly subscriptions: SubscriptionPart<MqttSubscriptionFacts>
  readonly will: WillFacts | undefined
}

export interface WillFacts {
  readonly topic: string
  readonly payload: Uint8Array
  readonly qos: number
  readonly retain: boolean
  readonly delaySeconds: number
  /** Milliseconds since 1970; 0 as long as the delay has not begun. */
  readonly dueAt: number
}

export interface RetainedMessages {
  /** In the order of a tree: each topic is followed by those below it. */
  list(vhost: VhostName): AsyncIterable<readonly RetainedSummary[]>
  /** With at least so many bytes of its payload, unless it has kilobytes of properties. */
  preview(vhost: VhostName, topic: string, payloadBytes: number): Promise<RetainedFacts | undefined>
  read(vhost: VhostName, topic: string): Promise<WholeRetained | undefined>
  /** Deletes the message of a topic, unless a version is given and it has another by now. */
  remove(vhost: VhostName, topic: string, version: string | undefined): Promise<void>
  /** As MQTT has it. */
  packetOf(vhost: VhostName, topic: string): Promise<RetainedPacket | undefined>
  /**
   * Stores a message, or deletes one, if the topic still has that of this version; undefined stands for none. Resolves
   * to the version of `message`.
   */
  replace(
    vhost: VhostName,
    topic: string,
    version: string | undefined,
    message: RetainedPacket | undefined,
  ): Promise<string | undefined>
  /** The routing keys that a publisher to the topic has to be allowed. */
  keysToWrite(topic: string): readonly string[]
}

export interface RetainedSummary {
  readonly topic: string
  /** What it counts towards the limit of its vhost. */
  readonly storedBytes: number
}

export interface RetainedFacts {
  readonly qos: number
  /** Milliseconds since 1970; 0: never. */
  readonly expiresAt: number
  readonly payload: Uint8Array
  readonly payloadBytes: number
}

export interface RetainedPacket extends Omit<RetainedFacts, 'payloadBytes'> {
  /** As in a packet of MQTT 5, without those that concern only one connection. */
  readonly properties: Uint8Array
}

export interface WholeRetained extends RetainedFacts {
  /** As a client of AMQP would get them. */
  readonly properties: BasicProperties
  /** A digest of all of it. */
  readonly version: string
}
