// What happens to a new socket before TLS, HTTP or a protocol gets it.

import type { Server, Socket } from 'node:net'
import { sourceOf } from '../../shared/addresses.ts'

/** Calls `setUp` for a new connection, now or later. */
export type PaceAccept = (setUp: () => void) => void

interface ListeningHandle {
  onconnection?: (status: number, client?: { close(): void }) => void
}

/** Connections that wait are under no timeout and no limit per address yet, so their number is bounded. */
const waitingAcceptsMax = 8192

/**
 * Lets `pace` decide when a server that listens sets up each connection. Node.js cannot stop accepting,
 * so this wraps the callback of the server's handle. That is not documented, but the same in Node.js 20
 * to 26. If it is missing, connections are set up as they come.
 */
export function paceAccepts(server: Server, pace: PaceAccept): void {
  const handle = (server as { _handle?: ListeningHandle | null })._handle
  const setUp = handle?.onconnection?.bind(handle)
  if (!handle || setUp === undefined) return
  let waiting = 0
  handle.onconnection = (status, client) => {
    if (client === undefined || waiting === waitingAcceptsMax) return setUp(status, client)
    waiting++
    pace(() => {
      waiting--
      if (server.listening) setUp(status, client)
      else client.close()
    })
  }
}

/** Counts the open sockets of each address on one listener. */
export class AddressLimit {
  private readonly socketsMax: number
  private readonly open = new Map<string, number>()

  constructor(socketsMax: number) {
    this.socketsMax = socketsMax
  }

  /** Counts the socket until it closes. False if its address has too many. */
  admit(socket: Socket, address: string): boolean {
    const source = sourceOf(address)
    if ((this.open.get(source) ?? 0) >= this.socketsMax) return false
    this.add(source, 1)
    socket.once('close', () => this.add(source, -1))
    return true
  }

  private add(source: string, change: number): void {
    const count = (this.open.get(source) ?? 0) + change
    if (count === 0) this.open.delete(source)
    else this.open.set(source, count)
  }
}

/** The type of the record with which TLS begins. No protocol of ours begins with this byte. */
const handshakeRecord = 0x16

/**
 * Tells by the first byte of a paused socket whether its client speaks TLS. That byte is still to be
 * read afterwards. A socket that stays silent for `timeoutMs` is destroyed.
 */
export function detectTls(socket: Socket, timeoutMs: number, done: (isTls: boolean) => void): void {
  const timer = setTimeout(() => socket.destroy(), timeoutMs).unref()
  socket.once('data', (chunk: Buffer) => {
    clearTimeout(timer)
    socket.pause().unshift(chunk)
    done(chunk[0] === handshakeRecord)
  })
  socket.resume()
}
