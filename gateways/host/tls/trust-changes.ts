// HTTP connections are not among those that an operator can close, and a busy one lasts for ever. So they have to
// show their certificates again when the authorities or revocation lists change.

import type { Server } from 'node:http'
import type { Socket } from 'node:net'
import type { ListenerTls } from './tls-server.ts'

/** Requests under way have so long to end. One of them may have asked for the reload. */
const graceMs = 5000

export function closeOnTrustChange(server: Server, tls: ListenerTls): void {
  const open = new Set<Socket>()
  let closingUntil = 0
  server.on('connection', (socket: Socket) => {
    open.add(socket.once('close', () => open.delete(socket)))
  })
  server.prependListener('request', (_, response) => {
    if (performance.now() < closingUntil) response.shouldKeepAlive = false
  })
  tls.onTrustChange = () => {
    const earlier = [...open]
    closingUntil = performance.now() + graceMs
    setTimeout(() => {
      for (const socket of earlier) socket.destroy()
    }, graceMs).unref()
  }
}
