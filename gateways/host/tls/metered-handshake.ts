// Gives OpenSSL the bytes of a handshake step by step, if the peer may send certificates or a second hello.
//
// OpenSSL reads a socket by itself, and a stranger could have it work for minutes on certificates that are made up
// (see chain-limits.ts). So Node.js does not read such a socket until its handshake is over. We do, and check what
// it has sent. Nothing tells us when more has arrived, so we look at growing intervals. A stream between the socket
// and TLS would not need that, but would be in the way of all messages for the life of the connection.
//
// What Node.js lacks is a limit on the bytes of a handshake, and a way to see or limit the peer's certificates before
// OpenSSL checks them (OpenSSL has SSL_CTX_set_max_cert_list, SSL_CTX_set_verify_depth and
// SSL_CTX_set_cert_verify_callback). Once it offers those, this file, handshake-filter.ts and tls-records.ts can go.
//
// On Windows a socket has no file descriptor, and is not metered.

import { readSync } from 'node:fs'
import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import type { TakenSocket } from '../../../shared/system/node-internals.ts'
import {
  catchTlsSocket,
  descriptorOf,
  takeOverReading,
} from '../../../shared/system/node-internals.ts'
import type { Pace } from '../admission/admission.ts'
import type { TlsPlan } from '../listener-plan.ts'
import { HandshakeFilter } from './handshake-filter.ts'

/** A server may have a thousand names, and may list all public authorities when it asks for a certificate. */
const serverBytesMax = 64 * 1024
const lookMsMax = 250
const readBuffer = Buffer.allocUnsafeSlow(16 * 1024)

interface MeterParts {
  readonly peer: 'CLIENT' | 'SERVER'
  readonly hasCertificates: boolean
  readonly bytesMax: number
  /** The reason for which a longer handshake fails. */
  readonly tooLong: string
  readonly pace: Pace
  readonly onFailure: (error: Error) => void
}

/**
 * Begins the handshake of a paused socket that has its ClientHello in its buffer. `handOver` gives it to its server.
 * Returns the socket that the server has made of it.
 */
export function meterClient(
  socket: Socket,
  { handshakeBytesMax: bytesMax, verifyPeer }: TlsPlan,
  pace: Pace,
  handOver: () => void,
): TLSSocket | undefined {
  const secure = catchTlsSocket(handOver)
  if (secure === undefined) return undefined
  meter(socket, secure, {
    peer: 'CLIENT',
    hasCertificates: verifyPeer,
    bytesMax,
    tooLong: `it is longer than ssl_options.max_handshake_size (${bytesMax})`,
    pace,
    // The server reports this as it does any failed handshake, and closes the socket.
    onFailure: (error) => secure.emit('error', error),
  })
  return secure
}

/** Takes a socket that `connect` has just returned. `socket` is the one that it was told to upgrade, if any. */
export function meterServer(secure: TLSSocket, pace: Pace, socket: Socket = secure): TLSSocket {
  const begin = (): void =>
    meter(socket, secure, {
      peer: 'SERVER',
      hasCertificates: true,
      bytesMax: serverBytesMax,
      tooLong: `its TLS handshake is longer than ${serverBytesMax} bytes`,
      pace,
      onFailure: (error) => secure.destroy(error),
    })
  // Node.js makes new handles for each address that it tries.
  if (secure.connecting) secure.once('connect', begin)
  else begin()
  return secure
}

function meter(socket: Socket, secure: TLSSocket, parts: MeterParts): void {
  if (descriptorOf(socket) >= 0) new MeteredHandshake(socket, secure, parts).begin()
}

class MeteredHandshake {
  private readonly socket: Socket
  private readonly secure: TLSSocket
  private readonly parts: MeterParts
  private readonly taken: TakenSocket
  private readonly begunAt = performance.now()
  private readonly filter: HandshakeFilter
  private passedBytes = 0
  private isMetered = true

  constructor(socket: Socket, secure: TLSSocket, parts: MeterParts) {
    this.socket = socket
    this.secure = secure
    this.parts = parts
    this.filter = new HandshakeFilter(secure)
    this.taken = takeOverReading(secure)
    secure.on('keylog', this.onSecret).prependListener('secure', this.release)
  }

  begin(): void {
    // Node.js would give what is in the buffer to OpenSSL in the next tick.
    if (this.socket.readableLength > 0) this.advance()
    // A hello is answered only at the end of this round of the event loop.
    setImmediate(() => {
      if (this.isOver()) return
      if (this.parts.hasCertificates || this.awaitsSecondHello()) return this.planStep()
      this.release()
    })
  }

  /** OpenSSL would take 128 KiB for it, which cost 0.2 s in records of one byte. */
  private awaitsSecondHello(): boolean {
    return this.secure.getProtocol() === 'TLSv1.3' && this.filter.secret === undefined
  }

  private readonly step = (): void => {
    if (!this.isOver()) this.advance()
    if (!this.isOver()) this.planStep()
  }

  private advance(): void {
    const { bytesMax, onFailure, tooLong } = this.parts
    const bytes = this.read(bytesMax - this.passedBytes)
    if (bytes !== undefined) this.pass(bytes)
    if (!this.isOver() && this.passedBytes >= bytesMax) onFailure(new Error(tooLong))
  }

  private planStep(): void {
    const lookMs = Math.min(Math.ceil((performance.now() - this.begunAt) / 3), lookMsMax)
    // The timer keeps the thread alive, as the socket would if it were read.
    setTimeout(this.parts.pace, lookMs, 'handshake', this.step)
  }

  private isOver(): boolean {
    return !this.isMetered || this.secure.destroyed || this.socket.destroyed
  }

  private read(bytesMax: number): Buffer | undefined {
    const { socket } = this
    if (socket.readableLength > 0) return socket.read(socket.readableLength).subarray(0, bytesMax)
    try {
      const size = readSync(this.taken.descriptor, readBuffer.subarray(0, bytesMax))
      if (size > 0) return readBuffer.subarray(0, size)
      this.parts.onFailure(
        Object.assign(new Error('the connection was closed during the TLS handshake'), {
          code: 'ECONNRESET',
        }),
      )
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      if (code !== 'EAGAIN') this.parts.onFailure(error as Error)
    }
    return undefined
  }

  private pass(bytes: Buffer): void {
    const { filter, secure, taken } = this
    this.passedBytes += bytes.length
    // The filter would drop the records for which OpenSSL refuses a replay, and the socket would stay open.
    if (!this.parts.hasCertificates) return taken.feed(bytes)
    for (let checked = this.check(bytes); checked?.length; checked = this.check())
      taken.feed(checked)
    if (!this.isMetered && !secure.destroyed) taken.feed(filter.held)
  }

  private check(bytes?: Buffer): Buffer | undefined {
    try {
      return this.isOver() ? undefined : this.filter.filter(bytes)
    } catch (error) {
      this.parts.onFailure(error as Error)
      return undefined
    }
  }

  private readonly onSecret = (line: Buffer): void => {
    const [label, , digits = ''] = String(line).trimEnd().split(' ')
    if (label === `${this.parts.peer}_HANDSHAKE_TRAFFIC_SECRET`)
      this.filter.secret = Buffer.from(digits, 'hex')
  }

  private readonly release = (): void => {
    this.isMetered = false
    this.secure.off('keylog', this.onSecret).off('secure', this.release)
    this.taken.giveBack()
  }
}
