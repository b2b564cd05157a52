// The contract between a protocol and the host of its connections.

import type { GatewayPort } from '../../shared/bus/gateway-port.ts'
import type { ByteView } from '../../shared/bytes/view.ts'
import type { Log } from '../../shared/log.ts'
import type { LogFiles } from '../../shared/stream/log-cursor.ts'
import type { SocketFacts } from './client-facts.ts'

/** What is known about the client's end of a connection, for logins and logs. */
export interface Peer {
  /** `host:port -> host:port`, as in RabbitMQ's logs. */
  readonly name: string
  readonly address: string
  readonly port: number
  readonly localAddress: string
  readonly localPort: number
  readonly loopback: boolean
  /** Set if a browser on this machine connects for a page from elsewhere, which does not count as `loopback`. */
  readonly foreignOrigin?: string | undefined
  readonly tls: boolean
  /** The user name that a verified client certificate proves (ssl_cert_login_from), if any. */
  readonly certificateUser: string | undefined
  /** Other names in that certificate. */
  readonly certificateNames?: CertificateNames
  /** The request that opened the WebSocket. Undefined for TCP and TLS. */
  readonly web?: WebFacts
  /** Whether a link of this node has opened the connection. */
  readonly isLink?: boolean
  /** Only for an MQTT bridge of this node: the vhost that it enters without a login. */
  readonly bridgeVhost?: string
}

export interface CertificateNames {
  readonly distinguishedName: string | undefined
  readonly alternativeName: string | undefined
}

/** What the HTTP request that opened a WebSocket has said. */
export interface WebFacts {
  /** The sub-protocol that was agreed upon, empty if there is none. */
  readonly subprotocol: string
  /** User and password of HTTP Basic authentication, if the listener accepts that. */
  readonly login: { readonly user: string; readonly password: string } | undefined
}

/** Where a session writes what is to be sent, in order. */
export interface Outbox {
  /** The current block. To write, call `reserve`, write at `at`, and move `at` forward. */
  bytes: Buffer
  /** A view of `bytes`, for writing numbers. */
  dataView: ByteView
  at: number
  /**
   * Makes sure that `size` bytes (at most `blockBytes`) are free at `at`. May change `bytes` and
   * `at`.
   */
  reserve(size: number): void
  /**
   * Appends bytes without copying them, such as a large body in a slab. `onSent` is called once,
   * when the socket has taken them or was closed.
   */
  view(bytes: Uint8Array, onSent: () => void): void
  /**
   * Asks the host to send the outbox at the end of the turn. It costs little to call this again.
   */
  touch(): void
}

/** The two clocks, in milliseconds. */
export interface Clock {
  /** Monotonic, as of this turn. */
  now(): number
  /** Since 1970, for times that outlive the process, such as an expiry. */
  wall(): number
}

/** The gateway thread, for work that its connections share. */
export interface GatewayHost extends Clock {
  readonly port: GatewayPort
  readonly log: Log
  readonly settings: Readonly<Record<string, unknown>>
  /** Aborted when the gateway has stopped. */
  readonly stopped: AbortSignal
  /** Sends what was written to the shards outside of a turn, together with what others write. */
  flushSoon(): void
  /** Runs a step of a login in a turn of its own, paced so that thousands hold up no messages. */
  paceLogin(step: () => void): void
}

/** What a session can ask of its host. No method here calls the session before it returns. */
export interface SessionHost extends Clock {
  readonly port: GatewayPort
  readonly gateway: GatewayHost
  readonly peer: Peer
  readonly out: Outbox
  readonly log: Log
  /** Reads files of streams. Hosts in tests may have none. */
  readonly files?: LogFiles
  /** When bytes were last sent, and when some last came, on the clock of `now`. */
  readonly sentAt: number
  readonly receivedAt: number
  /** What operators are told of the socket. Hosts in tests may tell nothing. */
  describe?(): SocketFacts
  /** Lifts the limits for clients that have not logged in. `BusConnection.open` calls it. */
  onLoggedIn?(user: string): void
  /**
   * Calls `resume` at that time (on the clock of `now`) if the session is `blocked`, even if
   * nothing has come from the bus.
   */
  wakeAt(at: number): void
  /** Runs a step of sending stored messages when the thread has time for it. It has to be short beside an interactive client. */
  deferReplay(step: (isShort: boolean) => void): void
  /** Whether long work has to be divided into steps now, for the sake of other clients. Hosts in tests may not tell. */
  isSlicing?(): boolean
  /**
   * The session waits for its login, which can take seconds, so `resume` is not called in each turn.
   * It has to end this while it is still `blocked`. Hosts in tests may not offer it.
   */
  setSuspended?(isSuspended: boolean): void
  /** The session has begun to wait for the bus, perhaps not during a read, after which the host looks by itself. */
  onBlocked?(): void
  /** The session has thrown an unexpected exception, which costs its connection (see ../README.md). */
  onFault?(error: unknown): void
  /** Closes the socket once the outbox is sent. Input is ignored from now on. */
  end(): void
  /** Closes the socket at once. */
  destroy(): void
}

/**
 * The protocol's side of one connection. The host calls `onBytes`, `resume`, `onFlushed`,
 * `onDeadline` and `onShutdown` in any order, and `onClosed` once at the end. After each call it
 * checks `blocked` and sends the outbox.
 */
export interface Session {
  /**
   * Takes a chunk of bytes. The session may use its memory until it has read all of it, or `keep`
   * is called. Not called while `blocked`.
   */
  onBytes(chunk: Buffer): void
  /**
   * The memory of the last chunk is about to be used again. The session copies what it still needs.
   */
  keep(): void
  /**
   * True while the session cannot take more bytes, since it waits for room on the bus, for a reply,
   * or for the end of an alarm. The host then stops reading from the socket.
   */
  readonly blocked: boolean
  /**
   * Called while `blocked`, whenever records from the bus were handled. The session reads on if it
   * can.
   */
  resume(): void
  /**
   * The kernel has taken what was written so far, except for a short queue. It is time to give
   * window back to the shards.
   */
  onFlushed(): void
  /** A large outbox waits until other sockets are served, which does not mean that the peer is slow. */
  onPostponed?(): void
  /** Whether messages wait in the session until the peer's flow control lets them pass. */
  holdsDeliveries?(): boolean
  /**
   * When `onDeadline` is to be called, on the clock of `now`, or Infinity for never. The host asks
   * about twice a second. A deadline that is known half a second before is met within a few
   * milliseconds.
   */
  deadline(): number
  onDeadline(now: number): void
  /** The broker stops. The session tells its client. */
  onShutdown(reason: string): void
  /**
   * The socket is closed. The session frees everything. `error` is undefined if the end was
   * orderly.
   */
  onClosed(error: Error | undefined): void
}

/** Work that a protocol does on its thread, even without connections. */
export interface BackgroundWork {
  /** When `onDeadline` is to be called, as for a session. */
  deadline(): number
  onDeadline(now: number): void
  /** The gateway stops, and its connections are gone. It waits a few seconds for `done`. */
  finish(done: () => void): void
}

/** A protocol that gateways can serve. `settings` is the whole configuration. */
export interface Protocol {
  readonly name: string
  createSession(host: SessionHost, settings: Readonly<Record<string, unknown>>): Session
  /** Called once, after the gateway has begun to serve. */
  startBackground?(
    port: GatewayPort,
    log: Log,
    settings: Readonly<Record<string, unknown>>,
    clock: Clock,
  ): BackgroundWork
}

/** The size of an outbox block, and so the most that `Outbox.reserve` can give. */
export const blockBytes: number = 128 * 1024 + 1024
