// Limits how many TLS handshakes advance in one round of the event loop.
//
// OpenSSL works on whatever a socket has received, before any of our code hears of it. So a stranger could
// take thousands of handshakes to their last step, and then stop the thread for seconds by finishing all of
// them at once. But each costly step shows afterwards, as a new secret or an error. After a few in one round,
// the other handshakes are no longer read, and go on when the thread has time for them.
//
// This uses `readStop` and `readStart` of a socket's handle and `_parent` of a TLS socket. They are not
// documented, but the same in Node.js 20 to 26.

import type { Socket } from 'node:net'
import type { Server, TLSSocket } from 'node:tls'
import type { Pace } from './admission.ts'

export const handshakesPerRound = 8

interface Internals {
  readonly _handle?: { readStart(): void; readStop(): void } | null
  readonly _parent?: Socket
}

export function limitHandshakes(server: Server, pace: Pace): void {
  // These have the TCP sockets whose handshake is not finished.
  const reading = new Set<Socket>()
  const held = new Set<Socket>()
  const advanced = new Set<TLSSocket>()

  const release = (socket: Socket): boolean => {
    if (!held.delete(socket) || socket.destroyed) return false
    handleOf(socket)?.readStart()
    return true
  }
  const hold = (socket: Socket): void => {
    reading.delete(socket)
    held.add(socket)
    handleOf(socket)?.readStop()
    pace('handshake', () => {
      if (release(socket)) reading.add(socket)
    })
  }
  const onStep = (secure: TLSSocket): void => {
    if (advanced.size === 0) setImmediate(() => advanced.clear())
    if (advanced.add(secure).size < handshakesPerRound) return
    for (const socket of [...reading]) hold(socket)
  }

  server.on('connection', (socket: Socket) => {
    reading.add(socket.once('close', () => reading.delete(socket)))
  })
  server.on('keylog', (_secret, secure) => onStep(secure))
  server.on('tlsClientError', (_error, secure) => onStep(secure))
  server.on('secureConnection', (secure) => {
    // From now on, its protocol decides when the socket is read.
    const { _parent: socket } = secure as Internals
    if (socket !== undefined && !reading.delete(socket)) release(socket)
    onStep(secure)
  })
}

function handleOf(socket: Socket): Internals['_handle'] {
  return (socket as Internals)._handle
}
