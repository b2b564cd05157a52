// TLS clients that stop in the middle of their handshake, as an attacker's would.

import { once } from 'node:events'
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

/** Completes a handshake over `socket`, and returns `bytes` in a record each instead of sending them. */
export async function tinyRecords(socket: Socket, bytes: Buffer): Promise<Buffer> {
  let held: Buffer[] | undefined
  const wire = new Duplex({
    read: () => {},
    write: (chunk: Buffer, _encoding, done) => {
      if (held === undefined) socket.write(chunk)
      else held.push(chunk)
      done()
    },
  })
  socket.on('data', (chunk) => wire.push(chunk))
  const secure = connect({ socket: wire, maxVersion: 'TLSv1.2', rejectUnauthorized: false })
  await once(secure, 'secureConnect')
  held = []
  secure.on('error', () => {})
  for (const byte of bytes) await new Promise((done) => secure.write(Buffer.of(byte), done))
  return Buffer.concat(held)
}
