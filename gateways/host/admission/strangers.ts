// Limits what strangers, the clients that have not logged in, can cost together. Each of them is limited by its
// protocol. But thousands of sockets that send or close at one moment would all be read in one round of the event
// loop, which takes seconds, and all that they have sent would be in memory at once.

import { Socket } from 'node:net'
import { remoteAddressOf } from '../../../shared/addresses.ts'
import type { Log } from '../../../shared/log.ts'
import { socketBelow } from '../../../shared/system/node-internals.ts'
import { threadShare } from '../thread-share.ts'
import { countIfScarce, scarceStrangers } from './scarce-descriptors.ts'
import type { SocketHolds } from './socket-holds.ts'

/** After so many reads in one round, the strangers of a listener wait until the thread has time for them. */
export const readsPerRound = 64
/** To hold so many sockets and let them go on costs about as much as a read, so they allow one more. */
export const socketsPerRead = 16
/** A read counts once more for so many bytes, since they may be dozens of HTTP headers. */
const bytesPerRead = 256
/** No handshake and login need more bytes than this, unless they have long certificates or tokens. */
export const lightBytes: number = 16 * 1024
/** Of the strangers that have sent more, a thread keeps so many. The one that did so first is closed. */
export const heavyStrangersMax = 256

const watchers = new WeakMap<Socket, Strangers>()
const heavy = new Set<Socket>()

/** The strangers of one listener, by their TCP sockets. */
export class Strangers {
  private readonly holds: SocketHolds
  private readonly log: Log
  /** In this round. */
  private reads = 0
  private bytes = 0

  constructor(holds: SocketHolds, log: Log) {
    this.holds = holds
    this.log = log
  }

  /** The socket is a stranger's until it closes, or until `onLoggedIn` is called for it. */
  watch(socket: Socket): void {
    watchers.set(socket, this)
    this.holds.addStranger(socket)
    // A paused socket emits nothing, but is read until its buffer is full. Its end is pushed too.
    socket.push = countPush
    socket.on('error', countError).on('close', forgetClosed)
    countIfScarce(socket, this.log)
  }

  /** Stops watching the socket, and lets it be read. */
  release(socket: Socket): void {
    forget(socket)
    this.holds.remove(socket)
  }

  onLoggedIn(socket: Socket, user: string, isTls: boolean): void {
    if (!isTls) return this.release(socket)
    forget(socket)
    this.holds.onLoggedIn(socket, user)
  }

  onRead(socket: Socket, bytes: number): void {
    const { strangers } = this.holds
    if (this.reads++ === 0) setImmediate(this.endRound)
    this.bytes += bytes
    const readsMax = readsPerRound + strangers.reading.size / socketsPerRead
    if (this.reads + this.bytes / bytesPerRead > readsMax) {
      strangers.releases = this.reads
      this.holds.holdAll(strangers)
    }
    this.weigh(socket)
  }

  /** If the socket were held and let go on, its end would be read again. */
  onEnd(socket: Socket): void {
    this.holds.remove(socket)
    this.onRead(socket, 0)
  }

  private weigh(socket: Socket): void {
    if (socket.destroyed || socket.bytesRead <= lightBytes) return
    const [oldest] = heavy.add(socket)
    if (heavy.size <= threadShare(heavyStrangersMax) || oldest === undefined) return
    heavy.delete(oldest)
    this.log.warn('closing connection', {
      peer: remoteAddressOf(oldest),
      reason: `more than ${threadShare(heavyStrangersMax)} clients have sent over ${lightBytes / 1024} KiB without logging in`,
    })
    oldest.destroy()
  }

  private readonly endRound = (): void => {
    this.reads = 0
    this.bytes = 0
  }
}

/** Undefined if the socket is not a stranger's, or not one of TCP. */
export function strangersOf(socket: Socket): Strangers | undefined {
  return watchers.get(socket)
}

/** Ends the limits for strangers on a socket of TCP or TLS. */
export function onLoggedIn(socket: Socket, user: string): void {
  const below = socketBelow(socket)
  strangersOf(below ?? socket)?.onLoggedIn(below ?? socket, user, below !== undefined)
}

function forget(socket: Socket): void {
  watchers.delete(socket)
  heavy.delete(socket)
  scarceStrangers.remove(socket)
  socket.push = Socket.prototype.push
  socket.off('error', countError).off('close', forgetClosed)
}

function forgetClosed(this: Socket): void {
  forget(this)
}

function countError(this: Socket): void {
  strangersOf(this)?.onRead(this, 0)
}

function countPush(this: Socket, chunk: Buffer | null): boolean {
  if (chunk === null) strangersOf(this)?.onEnd(this)
  else strangersOf(this)?.onRead(this, chunk.length)
  return Socket.prototype.push.call(this, chunk)
}
