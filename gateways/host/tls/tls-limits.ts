// Limits how much work OpenSSL does for the clients of a listener in one round of the event loop.
//
// OpenSSL works on whatever a socket has received, before any of our code hears of it. So a stranger could
// prepare thousands of sockets, and then stop the thread for seconds by sending the last step of a handshake,
// or a thousand tiny records, over all of them at once. But that work shows afterwards, as a new secret, an
// error or a decrypted record. After some of it in one round, the sockets of all clients that have not logged
// in are no longer read, and go on when the thread has time for them. A client that has logged in is held
// for its own records, and for very many of other clients of the same user. One of HTTPS logs in with each
// request, so its socket stays that of a stranger.

import type { Socket } from 'node:net'
import type { Server, TLSSocket } from 'node:tls'
import { socketBelow } from '../../../shared/system/node-internals.ts'
import { TokenBucket } from '../../../shared/token-bucket.ts'
import type { SocketHolds } from '../admission/socket-holds.ts'
import { strangersOf } from '../admission/strangers.ts'

export const handshakesPerRound = 4
/** Each takes about 5 microseconds, however small it is. */
export const recordsPerRound = 128
/**
 * All sockets of a user are held when they have had so many records beyond `recordsPerRound` each, and so many
 * more for each socket. To hold one costs as much as two records, which must not be most of a busy user's round.
 */
const excessRecordsPerUser = 2048
const excessRecordsPerSocket = 8
/** A client of TLS 1.3 may change its key, and usually does so after gigabytes. */
export const keyUpdatesMax = 16
const keyUpdateMs = 1000

/** `onAbuse` is told of a socket that is about to be closed. */
export function limitTls(
  server: Server,
  holds: SocketHolds,
  onAbuse: (socket: Socket) => void,
): void {
  const round = new Round()
  const keyUpdates = new WeakMap<TLSSocket, TokenBucket>()

  const onHandshakeStep = (secure: TLSSocket): void => {
    if (round.countHandshake(secure) >= handshakesPerRound) holds.holdAll(holds.strangers)
  }
  const onKeyUpdate = (secure: TLSSocket): void => {
    const bucket = keyUpdates.get(secure) ?? new TokenBucket(keyUpdatesMax, keyUpdateMs)
    keyUpdates.set(secure, bucket)
    if (secure.destroyed || bucket.take(performance.now())) return
    holds.holdAll(holds.strangers)
    onAbuse(secure)
    secure.destroy()
  }
  const onRecord = (socket: Socket): void => {
    const group = holds.groupOf(socket)
    if (group === undefined) return
    const areStrangers = group === holds.strangers
    if (round.countRecord(areStrangers ? group : socket) < recordsPerRound) return
    holds.hold(socket, group)
    const excessMax = excessRecordsPerUser + excessRecordsPerSocket * group.size
    if (areStrangers || round.countRecord(group) >= excessMax) holds.holdAll(group)
  }
  const watchRecords = (secure: TLSSocket, socket: Socket): void => {
    // A paused socket emits nothing, but its records are decrypted until its buffer is full.
    const push = secure.push.bind(secure)
    secure.push = (chunk) => {
      strangersOf(socket)?.onRead(socket, chunk?.length ?? 0)
      onRecord(socket)
      return push(chunk)
    }
    // Without a listener, the parser of HTTP would get the records directly.
    secure.prependListener('data', () => {})
  }

  server.on('connection', (socket: Socket) => holds.addStranger(socket))
  server.on('keylog', (line, secure) => {
    onHandshakeStep(secure)
    if (line.includes('CLIENT_TRAFFIC_SECRET_N')) onKeyUpdate(secure)
  })
  server.on('tlsClientError', (_error, secure) => onHandshakeStep(secure))
  server.on('secureConnection', (secure) => {
    const socket = socketBelow(secure)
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
