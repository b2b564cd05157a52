// Limits the forwarded HTTP connections on which nobody has logged in. Each takes three file descriptors of the leader,
// and most take a TLS connection between two nodes, so a crowd would cost several times as much as on a single node.

import type { Socket } from 'node:net'
import { ofBusiestAddresses, remoteAddressOf, sourceOf } from '../../shared/addresses.ts'
import type { Log } from '../../shared/log.ts'
import { socketBelow } from './strangers.ts'

export const forwardedStrangersMax = 2048

/** Those of all listeners with their addresses, the oldest first. */
const strangers = new Map<Socket, string>()

/** If there are too many now, this closes the oldest of the address with the most. */
export function addForwardedStranger(socket: Socket, log: Log): void {
  if (socket.destroyed) return
  strangers.set(socket, sourceOf(remoteAddressOf(socket)))
  socket.once('close', () => strangers.delete(socket))
  if (strangers.size <= forwardedStrangersMax) return
  const oldest = ofBusiestAddresses(strangers)[0] as Socket
  strangers.delete(oldest)
  log.warn('closing connection', {
    peer: remoteAddressOf(oldest),
    reason: `the cluster has more than ${forwardedStrangersMax} HTTP connections without a login`,
  })
  oldest.destroy()
}

/** See HttpHost. */
export function onRequestAuthenticated(socket: Socket): void {
  strangers.delete(socketBelow(socket) ?? socket)
}
