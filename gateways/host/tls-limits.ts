// Limits how much work OpenSSL does for the clients of a listener in one round of the event loop.
//
// OpenSSL works on whatever a socket has received, before any of our code hears of it. So a stranger could
// prepare thousands of sockets, and then stop the thread for seconds by sending the last step of a handshake,
// or a thousand tiny records, over all of them at once. But that work shows afterwards, as a new secret, an
// error or a decrypted record. After some of it in one round, the sockets of all clients that have not logged
// in are no longer read, and go on when the thread has time for them. A client that has logged in is held
// only for its own records. One of HTTPS logs in with each request, so its socket stays that of a stranger.
//
// This uses `reading`, `readStop` and `readStart` of a socket's handle and `_parent` of a TLS socket. They are
// not documented, but the same in Node.js 20 to 26.

import type { Socket } from 'node:net'
import type { Server, TLSSocket } from 'node:tls'
import { TokenBucket } from '../../shared/token-bucket.ts'
import type { Pace } from './admission.ts'

export const handshakesPerRound = 4
/** Each takes about 5 microseconds, however small it is. */
export const recordsPerRound = 128
/** A client of TLS 1.3 may change its key, and usually does so after gigabytes. */
export const keyUpdatesMax = 16
const keyUpdateMs = 1000

/** A transport emits this on its socket. */
export const loggedInEvent = 'warren:loggedIn'

interface Internals {
  readonly _handle?: { readonly reading?: boolean; readStart(): void; readStop(): void } | null
  readonly _parent?: Socket
}

/** `onAbuse` is told of a socket that is about to be closed. */
export function limitTls(server: Server, pace: Pace, onAbuse: (socket: Socket) => void): void {
  const round = new Round()
  const holds = new Holds(pace)
  const keyUpdates = new WeakMap<TLSSocket, TokenBucket>()

  const onHandshakeStep = (secure: TLSSocket): void => {
    if (round.countHandshake(secure) >= handshakesPerRound) holds.holdStrangers()
  }
  const onKeyUpdate = (secure: TLSSocket): void => {
    const bucket = keyUpdates.get(secure) ?? new TokenBucket(keyUpdatesMax, keyUpdateMs)
    keyUpdates.set(secure, bucket)
    if (secure.destroyed || bucket.take(performance.now())) return
    holds.holdStrangers()
    onAbuse(secure)
    secure.destroy()
  }
  const watchRecords = (secure: TLSSocket, socket: Socket): void => {
    // A paused socket emits nothing, but its records are decrypted until its buffer is full.
    const push = secure.push.bind(secure)
    secure.push = (chunk) => {
      const isStranger = holds.isStranger(socket)
      if (round.countRecord(isStranger ? server : socket) >= recordsPerRound) {
        holds.hold(socket)
        if (isStranger) holds.holdStrangers()
      }
      return push(chunk)
    }
    // Without a listener, the parser of HTTP would get the records directly.
    secure.prependListener('data', () => {})
    secure.once(loggedInEvent, () => holds.removeStranger(socket))
  }

  server.on('connection', (socket: Socket) => holds.addStranger(socket))
  server.on('keylog', (line, secure) => {
    onHandshakeStep(secure)
    if (line.includes('CLIENT_TRAFFIC_SECRET_N')) onKeyUpdate(secure)
  })
  server.on('tlsClientError', (_error, secure) => onHandshakeStep(secure))
  server.on('secureConnection', (secure) => {
    const { _parent: socket } = secure as Internals
    if (socket !== undefined) watchRecords(secure, socket)
    onHandshakeStep(secure)
  })
}

/** Counts what has happened in this round of the event loop. */
class Round {
  private readonly handshakes = new Set<TLSSocket>()
  private readonly records = new Map<object, number>()

  countHandshake(secure: TLSSocket): number {
    this.begin()
    return this.handshakes.add(secure).size
  }

  countRecord(account: object): number {
    this.begin()
    const count = (this.records.get(account) ?? 0) + 1
    this.records.set(account, count)
    return count
  }

  private begin(): void {
    if (this.handshakes.size + this.records.size > 0) return
    setImmediate(() => {
      this.handshakes.clear()
      this.records.clear()
    })
  }
}

/** Stops reading the TCP sockets below TLS, and goes on with each in a step of its own. */
class Holds {
  private readonly pace: Pace
  private readonly strangers = new WeakSet<Socket>()
  private readonly strangersReading = new Set<Socket>()
  private readonly held = new WeakSet<Socket>()

  constructor(pace: Pace) {
    this.pace = pace
  }

  addStranger(socket: Socket): void {
    this.strangers.add(socket)
    this.strangersReading.add(socket.once('close', () => this.removeStranger(socket)))
  }

  isStranger(socket: Socket): boolean {
    return this.strangers.has(socket)
  }

  removeStranger(socket: Socket): void {
    this.strangers.delete(socket)
    this.strangersReading.delete(socket)
  }

  holdStrangers(): void {
    for (const socket of this.strangersReading) this.hold(socket)
  }

  hold(socket: Socket): void {
    handleOf(socket)?.readStop()
    if (this.held.has(socket)) return
    this.held.add(socket)
    this.strangersReading.delete(socket)
    // `pace` might run the step at once, and libuv would then go on reading in this round.
    setImmediate(this.pace, 'read', () => this.release(socket))
  }

  private release(socket: Socket): void {
    this.held.delete(socket)
    if (socket.destroyed) return
    // The TLS socket may have stopped reading by itself, because its buffer is full.
    const handle = handleOf(socket)
    if (handle?.reading === true) handle.readStart()
    if (this.isStranger(socket)) this.strangersReading.add(socket)
  }
}

function handleOf(socket: Socket): Internals['_handle'] {
  return (socket as Internals)._handle
}
