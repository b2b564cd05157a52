// What the clients of AMQP 0-9-1 and 1.0 have in common: a socket with a handshake timeout, heartbeats, and
// back-pressure in both directions.

import type { LinkTlsGroup } from '../../../shared/config/link-settings.ts'
import type { LinkUri } from '../../../shared/links/uri.ts'
import { copyOut } from '../../bus/message-output.ts'
import { Heartbeat } from '../../host/heartbeat.ts'
import type { Outbox, Session, SessionHost } from '../../host/protocol.ts'
import type { Attempt } from '../runtime/attempt.ts'
import { messageOf } from '../runtime/attempt.ts'
import { connectTimeoutMs, dial, explainSocketError } from './dial.ts'

export interface ClientProtocol {
  /** For error messages. */
  readonly name: string
  /** What may help if the other side closes the connection during the handshake. */
  readonly handshakeHint?: string | undefined
  readonly heartbeatFrame: Uint8Array
  /** Reads all of the chunk. If it throws, the link fails. */
  onBytes(chunk: Buffer): void
}

/** So much is written before the socket has to take it. */
const unflushedBytesMax = 1024 * 1024

/** In seconds; 0 for none. The default is that of RabbitMQ's links. */
export function heartbeatOf({ query }: LinkUri): number {
  return Number(query.get('heartbeat') ?? 10)
}

export async function openSocket<P extends ClientProtocol>(
  attempt: Attempt,
  uri: LinkUri,
  createProtocol: (socket: ClientSocket) => P,
  tlsGroup?: LinkTlsGroup,
): Promise<P> {
  const socket = await dial(attempt, uri, tlsGroup)
  return new Promise((resolve) => {
    attempt.host.adopt(socket, (host) => {
      const session = new ClientSocket(attempt, uri, host, createProtocol)
      resolve(session.protocol as P)
      return session
    })
  })
}

export class ClientSocket implements Session {
  readonly attempt: Attempt
  readonly uri: LinkUri
  readonly out: Outbox
  readonly protocol: ClientProtocol
  /** Resolves when the connection cannot be used any more. */
  readonly ended: Promise<void>
  blocked = false
  /** Hears that `hasRoom` is true again. */
  onRoom: (() => void) | undefined
  private readonly host: SessionHost
  private readonly heartbeat: Heartbeat
  private handshakeUntil: number
  private unflushedBytes = 0
  private onEnded: (() => void) | undefined

  constructor(
    attempt: Attempt,
    uri: LinkUri,
    host: SessionHost,
    createProtocol: (socket: ClientSocket) => ClientProtocol,
  ) {
    this.attempt = attempt
    this.uri = uri
    this.host = host
    this.out = host.out
    this.heartbeat = new Heartbeat(host)
    this.handshakeUntil = host.now() + connectTimeoutMs(uri)
    this.ended = new Promise((resolve) => {
      this.onEnded = resolve
    })
    this.protocol = createProtocol(this)
  }

  /** The handshake is over. The times are those of `Heartbeat.start`. */
  onOpen(promisedMs: number, expectedMs: number): void {
    this.handshakeUntil = Number.POSITIVE_INFINITY
    this.heartbeat.start(promisedMs, expectedMs)
  }

  write(bytes: Uint8Array): void {
    copyOut(this.out, bytes, 0, bytes.length)
    this.wrote(bytes.length)
    this.attempt.host.flushSoon()
  }

  // HOT: once per message
  /** To be called after writing into `out`. */
  wrote(size: number): void {
    this.unflushedBytes += size
    this.out.touch()
  }

  hasRoom(): boolean {
    return this.unflushedBytes < unflushedBytesMax
  }

  setPaused(isPaused: boolean): void {
    this.blocked = isPaused
    if (!isPaused) this.host.wakeAt(0)
  }

  /** Makes the link fail. The connection can still be closed in order. */
  fail(reason: string): void {
    this.attempt.fail(`${this.uri.shown}: ${reason}`)
  }

  /** Closes the socket behind what was written. The link fails if there is a reason. */
  end(reason?: string): void {
    if (this.onEnded === undefined) return
    this.onEnded()
    this.onEnded = undefined
    this.host.end()
    if (reason !== undefined) this.fail(reason)
  }

  onBytes(chunk: Buffer): void {
    try {
      this.protocol.onBytes(chunk)
    } catch (error) {
      this.end(`its answer is not valid ${this.protocol.name}: ${messageOf(error)}`)
    }
  }

  keep(): void {
    // Each chunk is read to its end.
  }

  resume(): void {
    // Only `setPaused` ends a pause.
  }

  onFlushed(): void {
    const wasFull = !this.hasRoom()
    this.unflushedBytes = 0
    if (wasFull) this.onRoom?.()
  }

  deadline(): number {
    return Math.min(this.handshakeUntil, this.heartbeat.deadline())
  }

  onDeadline(now: number): void {
    if (now >= this.handshakeUntil) {
      this.end(`no ${this.protocol.name} handshake within ${connectTimeoutMs(this.uri)} ms`)
    } else if (this.heartbeat.isClientGone(now, this.blocked)) {
      this.end('missed heartbeats, so the network or the other broker is down')
    } else if (this.heartbeat.isDue(now)) this.write(this.protocol.heartbeatFrame)
  }

  onShutdown(): void {
    this.host.destroy()
  }

  onClosed(error: Error | undefined): void {
    const reason = error === undefined ? 'the connection was closed' : explainSocketError(error)
    const isOpen = this.handshakeUntil === Number.POSITIVE_INFINITY
    const { handshakeHint: hint, name } = this.protocol
    this.end(
      isOpen ? reason : `the ${name} handshake has failed: ${reason}${hint ? `; ${hint}` : ''}`,
    )
  }
}
