// A listener for HTTP on the leader of a cluster. Clients connect to any node, which forwards them to this one on
// loopback. Each socket is given the addresses of its client, so that rules such as `loopback_users` hold.

import { timingSafeEqual } from 'node:crypto'
import type { Server, Socket } from 'node:net'
import { createServer } from 'node:net'
import type { ClientOrigin } from '../../../shared/cluster.ts'
import { loopbackKeyMs, originBytes, originReceipt } from '../../../shared/cluster.ts'
import { socketBelow } from '../../../shared/system/node-internals.ts'

/**
 * `onSocket` gets each connection paused, with the bytes of the client still to be read. A connection has to
 * begin with `key`, or else any program on this machine could claim any address.
 */
export function forwardingServer(key: string, onSocket: (socket: Socket) => void): Server {
  return createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
    const drop = (): void => void socket.destroy()
    const timer = setTimeout(drop, loopbackKeyMs)
    socket.once('close', () => clearTimeout(timer))
    const onReadable = (): void => {
      const bytes: Buffer | null = socket.read(key.length + originBytes)
      if (bytes === null) return
      clearTimeout(timer)
      socket.off('readable', onReadable).off('end', drop)
      try {
        if (!timingSafeEqual(bytes.subarray(0, key.length), Buffer.from(key))) return drop()
        setOrigin(socket, JSON.parse(bytes.toString('utf8', key.length)))
      } catch {
        return drop()
      }
      socket.write(originReceipt)
      // The socket leaves the mode in which it is read by `read` only in the next tick.
      process.nextTick(() => onSocket(socket.pause()))
    }
    socket.on('readable', onReadable).on('end', drop).on('error', drop)
  })
}

/** A TLS socket takes its addresses from the system, so it has to be told those of the socket that it wraps. */
export function inheritOrigin(socket: Socket): void {
  const wrapped = socketBelow(socket) as Partial<ClientOrigin> | undefined
  if (wrapped?.clusterNode === undefined) socket.destroy()
  else setOrigin(socket, wrapped)
}

export function setOrigin(
  socket: Socket,
  origin: Partial<Record<keyof ClientOrigin, unknown>>,
): void {
  for (const field of fields) Object.defineProperty(socket, field, { value: origin[field] })
}

const fields = ['remoteAddress', 'remotePort', 'localAddress', 'localPort', 'clusterNode'] as const
