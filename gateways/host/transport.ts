// The transport of a connection: a TCP or TLS socket, or a WebSocket (websocket.ts).

import { writeSync } from 'node:fs'
import type { Socket } from 'node:net'
import { descriptorOf } from '../../shared/system/node-internals.ts'
import type { Strangers } from './admission/strangers.ts'
import { onLoggedIn, strangersOf } from './admission/strangers.ts'
import type { SocketFacts } from './client-facts.ts'
import type { AcceptedSocket } from './read-buffer.ts'
import { adoptSocket } from './read-buffer.ts'
import { sendTcpAck } from './scheduling/tcp-acks.ts'
import { tlsFactsOf } from './tls/tls-facts.ts'
import { encryptInParts } from './tls/tls-writes.ts'

/** The events of a transport. */
export interface TransportEvents {
  /** Bytes were read. One read may give several chunks. */
  onData(chunk: Buffer): void
  /** How many bytes the next read should bring at most, if the transport can choose. */
  nextReadSize(): number
  /** The read is over, so the answers to its chunks can be sent. */
  onDataEnd(): void
  /** The peer sends nothing more. */
  onEnd(): void
  onError(error: Error): void
  /** The connection is closed. This is called once, at the very end. */
  onClose(): void
}

/** An open connection to one peer. It reads nothing before `start`. */
export interface Transport {
  /**
   * Whether the next read overwrites the memory of a chunk as soon as `onData` has returned. Known
   * after `start`.
   */
  readonly reusesBuffer: boolean
  start(events: TransportEvents): void
  /** Sends pieces in order. `onWritten` is called when the kernel has taken them. */
  write(pieces: readonly Uint8Array[], onWritten: () => void): void
  /**
   * Sends as much of `bytes` as the kernel takes right now, without a callback, and returns how much that
   * was. The rest has to be given to `write`.
   */
  writeAtOnce?(bytes: Uint8Array): number
  /** Makes TCP acknowledge now what was read. */
  sendTcpAck?(): void
  /** How many bytes the kernel has not taken yet. */
  queued(): number
  /** Whether nothing more can be sent. `write` must not be called then, since its callback could overtake earlier ones. */
  destroyed(): boolean
  pause(): void
  resume(): void
  /** Closes our side of the connection, after everything written is sent. */
  end(): void
  destroy(): void
  /** Called about twice a second while the connection is open. */
  onTick(now: number): void
  /** The client has logged in, so the limits for strangers no longer hold. */
  onLoggedIn?(user: string): void
  describe(): TransportFacts
}

export type TransportFacts = Pick<SocketFacts, 'bytesReceived' | 'bytesSent' | 'tls'>

export function transportFactsOf(socket: Socket): TransportFacts {
  return {
    bytesReceived: socket.bytesRead,
    bytesSent: socket.bytesWritten,
    tls: tlsFactsOf(socket),
  }
}

/** A TCP or TLS socket. Nothing reads from it before `start`. */
export class SocketTransport implements Transport {
  reusesBuffer: boolean
  private socket: Socket
  private readonly plain: boolean
  /** The socket does not count what `writeAtOnce` has sent. */
  private uncountedBytes = 0
  /** Until the login, these are told of the reads into the shared buffer, which they cannot see. */
  private strangers: Strangers | undefined

  /** `plain` says that the socket is new and paused, so that its way of reading can be chosen. */
  constructor(socket: Socket, plain: boolean) {
    this.socket = socket
    this.plain = plain
    encryptInParts(socket)
    this.reusesBuffer = false
  }

  start(events: TransportEvents): void {
    const take = (chunk: Buffer): void => {
      this.strangers?.onRead(this.socket, chunk.length)
      events.onData(chunk)
      events.onDataEnd()
    }
    this.strangers = this.plain ? strangersOf(this.socket) : undefined
    this.strangers?.release(this.socket)
    const { socket, onRead }: AcceptedSocket = this.plain
      ? adoptSocket(this.socket)
      : { socket: this.socket, onRead: undefined }
    this.socket = socket
    this.strangers?.watch(socket)
    this.reusesBuffer = onRead !== undefined
    if (onRead === undefined) socket.on('data', take)
    else onRead(take, () => events.nextReadSize())
    socket.on('end', () => events.onEnd())
    socket.on('error', (error) => events.onError(error))
    socket.on('close', () => events.onClose())
    // A socket that had a PROXY header is still paused.
    if (onRead === undefined) socket.resume()
  }

  write(pieces: readonly Uint8Array[], onWritten: () => void): void {
    const { socket } = this
    const last = pieces.length - 1
    if (last > 0) {
      socket.cork()
      for (let i = 0; i < last; i++) socket.write(pieces[i] as Uint8Array)
    }
    socket.write(pieces[last] as Uint8Array, onWritten)
    if (last > 0) socket.uncork()
  }

  // HOT: once per write
  /** A write through the socket's stream takes several objects and a callback in the next tick. */
  writeAtOnce(bytes: Uint8Array): number {
    const { socket } = this
    const fd = this.plain ? descriptorOf(socket) : -1
    if (fd < 0 || socket.writableLength > 0) return 0
    try {
      const size = writeSync(fd, bytes)
      this.uncountedBytes += size
      return size
    } catch {
      // The socket is full or broken. `write` finds that too, and waits for it or reports it.
      return 0
    }
  }

  sendTcpAck(): void {
    sendTcpAck(descriptorOf(this.socket))
  }

  queued(): number {
    return this.socket.writableLength
  }

  destroyed(): boolean {
    return this.socket.destroyed
  }

  pause(): void {
    this.socket.pause()
  }

  resume(): void {
    this.socket.resume()
  }

  end(): void {
    this.socket.end()
  }

  destroy(): void {
    this.socket.destroy()
  }

  onTick(): void {
    // Sockets need no regular checks.
  }

  onLoggedIn(user: string): void {
    this.strangers = undefined
    onLoggedIn(this.socket, user)
  }

  describe(): TransportFacts {
    const facts = transportFactsOf(this.socket)
    return { ...facts, bytesSent: facts.bytesSent + this.uncountedBytes }
  }
}
