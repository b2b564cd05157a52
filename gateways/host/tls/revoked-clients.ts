// Finds the open connections whose certificates a new revocation list names. OpenSSL checks only in the handshake.

import type { TLSSocket } from 'node:tls'
import { revokedBy } from '../../../shared/revocation-lists.ts'

export class RevokedClients {
  /** Each socket, with whether its handshake is done. */
  private readonly open = new Map<TLSSocket, boolean>()
  private readonly onRevoked: (socket: TLSSocket) => void

  constructor(onRevoked: (socket: TLSSocket) => void) {
    this.onRevoked = onRevoked
  }

  /** Takes a socket whose handshake has begun. */
  watch(socket: TLSSocket): void {
    this.open.set(socket, false)
    socket.once('close', () => this.open.delete(socket))
    socket.prependOnceListener('secure', () => this.open.set(socket, true))
  }

  /** `lists` are in PEM format. */
  check(lists: readonly string[]): void {
    if (this.open.size === 0) return
    const isRevoked = revokedBy(lists)
    for (const [socket, isSecure] of this.open) {
      const check = (): void => {
        if (chainOf(socket).some(isRevoked)) this.onRevoked(socket)
      }
      // A handshake that is under way goes by the old lists.
      if (isSecure) check()
      else socket.once('secure', check)
    }
  }
}

/** The client's certificate and its authorities, if they were accepted. */
function chainOf(socket: TLSSocket): Buffer[] {
  if (socket.destroyed || !socket.authorized) return []
  const chain = new Set<Buffer>()
  // A root is its own issuer.
  for (
    let each = socket.getPeerCertificate(true);
    each?.raw !== undefined && !chain.has(each.raw);
    each = each.issuerCertificate
  )
    chain.add(each.raw)
  return [...chain]
}
