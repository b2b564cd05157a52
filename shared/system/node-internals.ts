// All that Warren uses of Node.js beyond its documentation. Each part stands in for an option that Node.js lacks.
//
// Any release of Node.js may drop one. So no listener opens while `missingInternals` names one, `warren doctor` reports
// it, and test/shared/system/node-internals.test.ts fails if one works differently.

// biome-ignore-all lint/style/noRestrictedImports: core/ and gateways/ both have sockets.

import type { Buffer } from 'node:buffer'
import { Server as HttpServer } from 'node:http'
import type { BoundSocket, OnReadOpts, Server } from 'node:net'
import { Socket } from 'node:net'
import { createSecureContext, TLSSocket } from 'node:tls'

/** A connection that the system has accepted, and for which Node.js has made no socket yet. */
export interface Accepted {
  readonly fd: number
  close(): void
}

interface Handle {
  readonly fd: number
  readonly writeQueueSize: number
  /** Whether the socket wants to read. `readStart` and `readStop` do not change it. */
  readonly reading?: boolean
  readStart(): void
  readStop(): void
  useUserBuffer(buffer: Buffer): void
}

interface TlsHandle extends Handle {
  readonly _parent: Handle
  receive(bytes: Buffer): void
}

interface ListeningHandle extends Handle {
  onconnection(status: number, client?: Accepted): void
}

/** The handle is null once the socket is closed. */
type Inner<H = Handle> = {
  _handle: H | null
  _parent?: Socket | null
  _init(...parts: unknown[]): void
  parser?: { onIncoming(...request: unknown[]): number } | null
}

function inner<H = Handle>(socket: Socket | Server): Inner<H> {
  return socket as unknown as Inner<H>
}

/** The names of the parts that this Node.js lacks. `listening` is any TCP server that listens. */
export function missingInternals(listening: Server): string[] {
  // Without `ca`, Node.js would parse all public authorities.
  const secureContext = createSecureContext({ ca: [] })
  // Without a socket to wrap, it makes a TCP handle of its own, as for `connect`.
  const secure = new TLSSocket(undefined as never, { secureContext })
  const tls = inner<TlsHandle>(secure)._handle
  const tcp = tls?._parent
  const served = new Socket()
  new HttpServer().emit('connection', served)
  const parts = {
    'Server._handle.onconnection': inner<ListeningHandle>(listening)._handle?.onconnection,
    'Socket._handle.fd': tcp?.fd,
    'Socket._handle.readStart': tcp?.readStart,
    'Socket._handle.readStop': tcp?.readStop,
    'Socket._handle.useUserBuffer': tcp?.useUserBuffer,
    'Socket._handle.writeQueueSize': tcp?.writeQueueSize,
    'Socket.parser.onIncoming': inner(served).parser?.onIncoming,
    'TLSSocket._handle._parent': tcp,
    'TLSSocket._handle.reading': tls && Object.getOwnPropertyDescriptor(tls, 'reading'),
    'TLSSocket._handle.receive': tls?.receive,
    'TLSSocket._init': inner(secure)._init,
    'TLSSocket._parent': inner(secure)._parent,
    'TLSSocket._writev': secure._writev,
  }
  secure.destroy()
  served.destroy()
  return Object.entries(parts).flatMap(([name, part]) => (part === undefined ? [name] : []))
}

/**
 * Lets `onAccepted` decide whether and when each connection of a server that listens is set up, since Node.js cannot
 * stop accepting. Throws if this Node.js lacks any part of this file, so that no client meets the gap.
 */
export function interceptAccepts(
  server: Server,
  onAccepted: (client: Accepted, setUp: () => void) => void,
): void {
  const missing = missingInternals(server)
  if (missing.length > 0)
    throw new Error(`Node.js ${process.versions.node} lacks ${missing.join(', ')}`)
  const handle = inner(server)._handle as ListeningHandle
  const setUp = handle.onconnection.bind(handle)
  handle.onconnection = (status, client) =>
    client === undefined ? setUp(status) : onAccepted(client, () => setUp(status, client))
}

// HOT: once per write
/** The file descriptor of a socket. It is negative if the socket is closed, and on Windows. */
export function descriptorOf(socket: Socket): number {
  return (socket as unknown as Inner)._handle?.fd ?? -1
}

/** The bytes of the current write that the system has not taken yet. Undefined if the socket is closed. */
export function unsentBytesOf(socket: Socket): number | undefined {
  return inner(socket)._handle?.writeQueueSize
}

/** The TCP socket below one of TLS. */
export function socketBelow(socket: Socket): Socket | undefined {
  return inner(socket)._parent ?? undefined
}

/** Unlike `pause`, this stops at once, and also stops a TLS socket on top. */
export function stopReading(socket: Socket): void {
  inner(socket)._handle?.readStop()
}

/** Undoes `stopReading`, unless the socket has stopped by itself because it is paused or its buffer is full. */
export function resumeReading(socket: Socket): void {
  const handle = inner(socket)._handle
  if (!socket.destroyed && handle?.reading === true) handle.readStart()
}

/**
 * Moves the connection of an accepted socket to a new one with the option `onread`, which Node.js offers only for
 * sockets that connect. It must not have begun to read. Undefined if it is closed.
 */
export function reopenSocket(accepted: Socket, onread: OnReadOpts): Socket | undefined {
  const handle = inner<BoundSocket>(accepted)._handle
  if (handle === null) return undefined
  inner(accepted)._handle = null
  // `handle` is documented only for bound sockets, but Node.js passes accepted ones in this way too.
  const options = { handle, allowHalfOpen: true, onread }
  return new Socket(options)
}

/** What `onIncoming` returns for a request behind whose head the connection no longer speaks HTTP. */
const upgraded = 2

/** Makes the parser of HTTP skip the rest of a read when it has had the head of a request. */
export function stopAfterNextHead(socket: Socket): void {
  const { parser } = inner(socket)
  // A closed socket has given its parser back.
  if (!parser) return
  const { onIncoming } = parser
  parser.onIncoming = (...request) => {
    if (!socket.destroyed) onIncoming(...request)
    return upgraded
  }
}

/** Returns the socket that a TLS server makes during `handOver`. The server shows it only after the handshake. */
export function catchTlsSocket(handOver: () => void): TLSSocket | undefined {
  const prototype = inner(TLSSocket.prototype)
  const init = prototype._init
  let made: TLSSocket | undefined
  prototype._init = function (this: TLSSocket, ...parts) {
    made = this
    init.apply(this, parts)
  }
  try {
    handOver()
  } finally {
    prototype._init = init
  }
  return made
}

/** A TLS socket whose connection Node.js does not read. */
export interface TakenSocket {
  /** Of the connection. It is valid while the socket is open. */
  readonly descriptor: number
  /** Gives OpenSSL bytes as if it had read them. */
  feed(bytes: Buffer): void
  /** Node.js reads again, unless the socket has been stopped meanwhile. */
  giveBack(): void
}

export function takeOverReading(secure: TLSSocket): TakenSocket {
  const tls = inner(secure)._handle as TlsHandle
  const tcp = tls._parent
  let isWanted = tcp.reading === true
  const want = (value: boolean) => (): void => {
    isWanted = value
  }
  tcp.readStop()
  for (const handle of [tcp, tls])
    Object.assign(handle, { readStart: want(true), readStop: want(false) })
  const giveBack = (): void => {
    for (const handle of [tcp, tls]) {
      // To delete the properties would make V8 slower at all others of the handle.
      const { readStart, readStop } = Object.getPrototypeOf(handle) as Handle
      Object.assign(handle, { readStart, readStop })
    }
    if (isWanted) tls.readStart()
  }
  return { descriptor: tcp.fd, feed: (bytes) => tls.receive(bytes), giveBack }
}

export type Chunks = { chunk: Buffer | string; encoding: BufferEncoding }[]
export type OnWritten = (error?: Error | null) => void

/** Gives these functions what the stream of a socket writes, before it is encrypted. */
export function interceptWrites(
  secure: TLSSocket,
  one: (this: Socket, chunk: Buffer | string, encoding: BufferEncoding, done: OnWritten) => void,
  many: (this: Socket, chunks: Chunks, done: OnWritten) => void,
): void {
  secure._write = one
  secure._writev = many
}

/** Passes on a write that was intercepted. */
export function encryptOne(
  secure: Socket,
  chunk: Buffer | string,
  encoding: BufferEncoding,
  done: OnWritten,
): void {
  TLSSocket.prototype._write.call(secure, chunk, encoding, done)
}

export function encryptMany(secure: Socket, chunks: Chunks, done: OnWritten): void {
  ;(TLSSocket.prototype as Required<TLSSocket>)._writev.call(secure, chunks, done)
}
