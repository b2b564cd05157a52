// The broker for tests runs its shard and its gateways on the thread of the test. This is what its two
// halves, core/embedded/ and gateways/embedded/, know of each other.

import type { Config } from '../config/schema.ts'
import type { ListeningAddress } from '../listening-address.ts'
import type { Log } from '../log.ts'
import type { LogFiles } from '../stream/log-cursor.ts'
import type { GatewayStart } from './mail.ts'

/** What the module of the gateways exports. Core loads it by its URL. */
export interface EmbeddedGatewayModule {
  listen(config: Config, log: Log): Promise<EmbeddedListeners>
}

/** The listening sockets. They outlive a reset, so that the URLs stay the same. */
export interface EmbeddedListeners {
  readonly addresses: readonly ListeningAddress[]
  /** Starts the gateways of a node, which get all clients from now on. */
  serve(host: EmbeddedHost): EmbeddedGateways
  close(): void
}

/** The times of a node, in milliseconds. */
export interface EmbeddedClock {
  /** The monotonic time of the shard, which may stand still. */
  now(): number
  /** The same moment since 1970. */
  wall(): number
  /** A monotonic time that jumps with `now`, but never stands still. */
  running(): number
}

/** What a node gives its gateways. */
export interface EmbeddedHost {
  readonly clock: EmbeddedClock
  readonly files: LogFiles
  /** Links a new gateway to the shard. */
  link(name: string): GatewayStart
}

/** A place between two frames at which a connection is to be cut. */
export interface CutPoint {
  readonly edge: 'before' | 'after'
  readonly frame: string
  /** Who sends the frame; undefined: either side. */
  readonly from: 'client' | 'broker' | undefined
  /** Called whenever a connection comes to the place. It is cut if this returns true. */
  reached(): boolean
}

export interface EmbeddedGateways {
  /** Goes up whenever a client's socket opens, closes, or carries bytes. */
  readonly traffic: number
  /** Whether it is certain that no bytes are on their way from or to any client. */
  isDrained(): boolean
  /** Handles what the shard has sent, and the timers that are due. True if the shard got new records. */
  turn(): boolean
  /** Milliseconds until the next timer that the test's clock moves, such as the delay of an MQTT will. */
  dueInMs(): number
  /** Throws a RangeError if no protocol has such a frame. Returns a function that removes the point. */
  addCutPoint(point: CutPoint): () => void
  /** Closes the sockets of all clients at once. */
  cutAll(): void
  /** Keeps one confirm from a client of AMQP 0-9-1. */
  dropConfirm(connection: string, channel: number, tag: number): void
  /** Starts the gateway for shovels and federation, unless it runs. */
  startLinks(): void
  /** Stops the links, and tells all clients that the broker stops. */
  shutdown(): Promise<void>
}
