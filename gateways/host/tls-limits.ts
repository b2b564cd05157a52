// Limits how much work OpenSSL does for the clients of a listener in one round of the event loop.
//
// OpenSSL works on whatever a socket has received, before any of our code hears of it. So a stranger could
// prepare thousands of sockets, and then stop the thread for seconds by sending the last step of a handshake,
// or a thousand tiny records, over all of them at once. But that work shows afterwards, as a new secret, an
// error or a decrypted record. After some of it in one round, the sockets of all clients that have not logged
// in are no longer read, and go on when the thread has time for them. A client that has logged in is held
// for its own records, and for very many of other clients of the same user. One of HTTPS logs in with each
// request, so its socket stays that of a stranger.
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
/**
 * All sockets of a user are held when they have had so many records beyond `recordsPerRound` each, and so many
 * more for each socket. To hold one costs as much as two records, which must not be most of a busy user's round.
 */
const excessRecordsPerUser = 2048
const excessRecordsPerSocket = 8
/** At most so many sockets of a group go on in one round. */
const releasesMax = 64
/** A client of TLS 1.3 may change its key, and usually does so after gigabytes. */
export const keyUpdatesMax = 16
const keyUpdateMs = 1000

/** A transport emits this on its socket, with the name of the user. */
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
      onRecord(socket)
      return push(chunk)
    }
    // Without a listener, the parser of HTTP would get the records directly.
    secure.prependListener('data', () => {})
    secure.once(loggedInEvent, (user: string) => holds.onLoggedIn(socket, user))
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

/** The sockets of one user, or those of all strangers. */
class Group {
  readonly user: string | undefined
  readonly reading = new Set<Socket>()
  /** This includes the sockets that are held. */
  size = 0
  /** Those that were held in this round: for the records of others, and for their own. */
  readonly passedOver: Socket[] = []
  readonly served: Socket[] = []
  /** Those that were held in earlier rounds, in the order in which they go on. */
  readonly waiting: Socket[] = []
  /** So many go on in the next round. The cost of each shows only when it is read, so this grows slowly. */
  releases = releasesMax
  isReleasing = false

  constructor(user?: string) {
    this.user = user
  }
}

/** Stops reading the TCP sockets below TLS, and lets a few of each group go on in each round. */
class Holds {
  readonly strangers = new Group()
  private readonly pace: Pace
  private readonly users = new Map<string, Group>()
  private readonly groups = new WeakMap<Socket, Group>()
  private readonly held = new WeakSet<Socket>()

  constructor(pace: Pace) {
    this.pace = pace
  }

  /** Undefined if the socket is closed. */
  groupOf(socket: Socket): Group | undefined {
    return this.groups.get(socket)
  }

  addStranger(socket: Socket): void {
    this.join(socket, this.strangers)
    socket.once('close', () => this.leave(socket))
  }

  onLoggedIn(socket: Socket, user: string): void {
    if (this.groupOf(socket) === undefined) return
    this.leave(socket)
    const group = this.users.get(user) ?? new Group(user)
    this.users.set(user, group)
    this.join(socket, group)
  }

  /** Holds a socket for its own records. */
  hold(socket: Socket, group: Group): void {
    group.releases = 1
    this.stop(socket, group, group.served)
  }

  holdAll(group: Group): void {
    for (const socket of group.reading) this.stop(socket, group, group.passedOver)
  }

  private stop(socket: Socket, group: Group, list: Socket[]): void {
    handleOf(socket)?.readStop()
    if (this.held.has(socket)) return
    this.held.add(socket)
    group.reading.delete(socket)
    list.push(socket)
    if (!group.isReleasing) this.planReleases(group)
  }

  /** `pace` might run a step at once, and libuv would then go on reading in this round. */
  private planReleases(group: Group): void {
    group.isReleasing = true
    setImmediate(() => this.pace('read', () => this.releaseSome(group)))
  }

  /** Sockets are read in the order of their release, so the same ones must not be first again. */
  private releaseSome(group: Group): void {
    const { passedOver, served, waiting } = group
    for (const list of [passedOver, served])
      for (const socket of list.splice(0)) waiting.push(socket)
    for (const socket of waiting.splice(0, group.releases)) this.release(socket)
    group.releases = Math.min(2 * group.releases, releasesMax)
    group.isReleasing = false
    if (waiting.length > 0) this.planReleases(group)
  }

  private release(socket: Socket): void {
    this.held.delete(socket)
    if (socket.destroyed) return
    // The TLS socket may have stopped reading by itself, because its buffer is full.
    const handle = handleOf(socket)
    if (handle?.reading === true) handle.readStart()
    this.groupOf(socket)?.reading.add(socket)
  }

  private join(socket: Socket, group: Group): void {
    this.groups.set(socket, group)
    group.size++
    if (!this.held.has(socket)) group.reading.add(socket)
  }

  private leave(socket: Socket): void {
    const group = this.groupOf(socket)
    if (group === undefined) return
    this.groups.delete(socket)
    group.reading.delete(socket)
    if (--group.size === 0 && group.user !== undefined) this.users.delete(group.user)
  }
}

function handleOf(socket: Socket): Internals['_handle'] {
  return (socket as Internals)._handle
}
