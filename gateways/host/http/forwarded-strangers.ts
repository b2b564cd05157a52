// Limits the forwarded HTTP connections on which nobody has logged in. Each takes three file descriptors of the leader,
// and most take a TLS connection between two nodes, so a crowd would cost several times as much as on a single node.

import { readFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import { remoteAddressOf } from '../../../shared/addresses.ts'
import { Crowd } from '../../../shared/crowd.ts'
import type { Log } from '../../../shared/log.ts'
import { descriptorBudget } from '../../../shared/system/descriptor-budget.ts'
import { socketBelow } from '../../../shared/system/node-internals.ts'
import { scarceStrangers } from '../admission/scarce-descriptors.ts'

/** Those of all listeners. */
const strangers = new Crowd<Socket>()

/** If there are too many now, this closes the oldest of the address with the most. */
export function addForwardedStranger(socket: Socket, log: Log): void {
  if (socket.destroyed) return
  const { forwardedStrangersMax } = descriptorBudget(readFileSync)
  const oldest = strangers.add(socket, remoteAddressOf(socket), forwardedStrangersMax)
  if (oldest === undefined) return
  log.warn('closing connection', {
    peer: remoteAddressOf(oldest),
    reason: `the cluster has more than ${forwardedStrangersMax} HTTP connections without a login`,
  })
  oldest.destroy()
}

/** See HttpHost. */
export function onRequestAuthenticated(socket: Socket): void {
  for (const crowd of [strangers, scarceStrangers]) crowd.remove(socketBelow(socket) ?? socket)
}
