// TLS clients that stop in the middle of their handshake or hold back their records, as an attacker's would.

import { createCipheriv } from 'node:crypto'
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { setImmediate as nextRound } from 'node:timers/promises'
import type { ConnectionOptions, SecureVersion } from 'node:tls'
import { connect } from 'node:tls'
import { expandLabel } from '../../gateways/host/tls/tls-records.ts'

/** A stream for a TLS client that reads from `socket`, and leaves to `write` what becomes of its own bytes. */
export function tapped(
  socket: Socket,
  write: (chunk: Buffer, done: (error?: Error | null) => void) => void,
): Duplex {
  const wire = new Duplex({ read: () => {}, write: (chunk, _encoding, done) => write(chunk, done) })
  socket.on('data', (chunk) => wire.push(chunk))
  return wire
}

/** The bytes with which a TLS client begins. */
export function clientHello(options: ConnectionOptions = {}): Promise<Buffer> {
  return new Promise(
    (write) => void connect({ ...options, socket: new Duplex({ read: () => {}, write }) }),
  )
}

/** Sends a ClientHello over `socket`, and returns the client's reply to the server's answer instead of sending it. */
export function lastFlight(
  socket: Socket,
  maxVersion: SecureVersion,
  options: ConnectionOptions = {},
): Promise<Buffer> {
  return new Promise((resolve) => {
    const held: Buffer[] = []
    const wire = tapped(socket, (chunk, done) => {
      if (socket.bytesRead === 0) return void socket.write(chunk, done)
      // A long reply is written in several pieces, one right after the other.
      if (held.push(chunk) === 1) setImmediate(() => resolve(Buffer.concat(held)))
      done()
    })
    connect({ ...options, socket: wire, maxVersion, rejectUnauthorized: false })
  })
}

/**
 * Completes a handshake over `socket` and sends `first`. Returns `bytes` in a record each instead of sending them.
 */
export async function tinyRecords(socket: Socket, bytes: Buffer, first?: Buffer): Promise<Buffer> {
  let held: Buffer[] | undefined
  const wire = tapped(socket, (chunk, done) => {
    if (held === undefined) socket.write(chunk)
    else held.push(chunk)
    done()
  })
  const secure = connect({ socket: wire, maxVersion: 'TLSv1.2', rejectUnauthorized: false })
  await once(secure, 'secureConnect')
  if (first !== undefined) await new Promise((done) => secure.write(first, done))
  held = []
  secure.on('error', () => {})
  for (const byte of bytes) await new Promise((done) => secure.write(Buffer.of(byte), done))
  return Buffer.concat(held)
}

/** Completes a handshake over `socket`, and returns so many KeyUpdate messages. Node.js cannot send any. */
export async function keyUpdates(socket: Socket, count: number): Promise<Buffer> {
  let secret: Buffer = Buffer.of()
  const wire = tapped(socket, (chunk, done) => void socket.write(chunk, done))
  const ciphers = 'TLS_AES_128_GCM_SHA256'
  const secure = connect({ socket: wire, ciphers, rejectUnauthorized: false })
  secure.on('error', () => {}).resume()
  secure.on('keylog', (line) => {
    const [label, , digits = ''] = String(line).trim().split(' ')
    if (label === 'CLIENT_TRAFFIC_SECRET_0') secret = Buffer.from(digits, 'hex')
  })
  await once(secure, 'session')
  // These are the head of a record, and a KeyUpdate with its inner type (RFC 8446, 4.6.3 and 5.2).
  const [head, message] = [Buffer.of(23, 3, 3, 0, 22), Buffer.of(24, 0, 0, 1, 0, 22)]
  const parts: Buffer[] = []
  for (let i = 0; i < count; i++) {
    // The handshakes of other sockets have to go on meanwhile, or the broker ends them at its timeout.
    if (i % 20 === 0) await nextRound()
    const cipher = createCipheriv(
      'aes-128-gcm',
      expandLabel(secret, 'key', 16),
      expandLabel(secret, 'iv', 12),
    )
    parts.push(head, cipher.setAAD(head).update(message), cipher.final(), cipher.getAuthTag())
    secret = expandLabel(secret, 'traffic upd', 32)
  }
  return Buffer.concat(parts)
}
