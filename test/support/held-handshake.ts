// TLS clients that stop in the middle of their handshake, as an attacker's would.

import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import type { SecureVersion } from 'node:tls'
import { connect } from 'node:tls'

/** The bytes with which a TLS client begins. */
export function clientHello(): Promise<Buffer> {
  return new Promise((write) => void connect({ socket: new Duplex({ read: () => {}, write }) }))
}

/** Sends a ClientHello over `socket`, and returns the client's reply to the server's answer instead of sending it. */
export function lastFlight(socket: Socket, maxVersion: SecureVersion): Promise<Buffer> {
  return new Promise((resolve) => {
    const wire = new Duplex({
      read: () => {},
      write: (chunk: Buffer, _encoding, done) => {
        if (socket.bytesRead === 0) socket.write(chunk, done)
        else resolve(chunk)
      },
    })
    socket.on('data', (chunk) => wire.push(chunk))
    connect({ socket: wire, maxVersion, rejectUnauthorized: false })
  })
}
