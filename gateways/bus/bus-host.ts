// The side of a BusConnection that faces its gateway.

import type { GatewayPort } from '../../shared/bus/gateway-port.ts'
import type { Refusal } from '../../shared/errors.ts'
import type { Limit } from '../../shared/limit-names.ts'
import type { Arrival } from '../../shared/links/migration.ts'
import type { ClientProtocol } from '../../shared/statistics/client-protocols.ts'
import type { ClientFilter, ProtocolFacts, SocketFacts } from '../host/client-facts.ts'
import type { GatewayHost, Peer } from '../host/protocol.ts'

/** What a connection needs from its surroundings. The host of every session provides it. */
export interface BusHost {
  readonly port: GatewayPort
  /** Undefined if the connection does not log in, but is given its user. */
  readonly gateway?: GatewayHost
  /** The monotonic clock, in milliseconds. */
  now(): number
  /** Calls `BusConnection.resume` at that time, even if nothing comes from the bus. */
  wakeAt(at: number): void
  /** See `SessionHost`. */
  deferReplay?(step: () => void): void
  /** See `SessionHost`. */
  setSuspended?(isSuspended: boolean): void
  /** See `SessionHost`. Without it, requests that find a ring full do not stop the connection. */
  onBlocked?(): void
  /** Undefined if there is no socket, and so nothing for operators to see. */
  readonly peer?: Pick<Peer, 'name'>
  describe?(): SocketFacts
  /** Lifts the limits that the host has for strangers. */
  onLoggedIn?(user: string): void
  /** See `SessionHost`. Without it, the exception ends the thread. */
  onFault?(error: unknown): void
}

export interface OpenOptions {
  readonly vhost: string
  /** The name of the connection, such as `127.0.0.1:50000 -> 127.0.0.1:5672`. */
  readonly name: string
  /** What the client calls the connection. Without it, that is the client id. */
  readonly givenName?: string | undefined
  /** The value of `{client_id}` in topic permissions. */
  readonly clientId?: string
  /** For the counters; undefined: it counts as AMQP 0-9-1. */
  readonly protocol?: ClientProtocol
  /** See the request `openConnection`. */
  readonly ignoresLimits?: boolean
  readonly limit?: Limit | undefined
  readonly arrival?: Arrival | undefined
}

/** Events that a connection has not asked for. */
export interface ConnectionEvents {
  /**
   * An operator ends the connection, or its vhost or user was deleted. The client has to be told.
   */
  onForced(error: Refusal): void
  /**
   * Another connection wants to use this one's client id. It gets the id when this connection is
   * closed.
   */
  onClientIdWanted?(): void
  /** The user may have lost a permission to read. Only told with a client id. */
  onAccessChanged?(): void
  /** A cluster has a new leader, see the event `leaderChanged`. Only told with a client id. */
  onLeaderChanged?(shards: readonly number[], isSeamless: boolean): void
  /** What operators are told of the connection. Undefined as long as it is not open. */
  describe?(filter: ClientFilter): ProtocolFacts | undefined
}
