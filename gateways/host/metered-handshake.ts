// Gives OpenSSL the bytes of a handshake step by step, on listeners that ask for client certificates.
//
// OpenSSL reads a socket by itself, and a stranger could have it work for minutes on certificates that are made up
// (see chain-limits.ts). So Node.js does not read such a socket until its handshake is over. We do, and check what
// it has sent. Nothing tells us when more has arrived, so we look at growing intervals. A stream between the socket
// and TLS would not need that, but would be in the way of all messages for the life of the connection.
//
// This uses `_init` of TLSSocket, and `fd`, `receive`, `reading`, `readStart` and `readStop` of the handles. They
// are not documented, but the same in Node.js 20 to 26. On Windows a socket has no `fd`, and is not metered.

import { readSync } from 'node:fs'
import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import type { Pace } from './admission.ts'
import { HandshakeFilter } from './handshake-filter.ts'
import type { Handle } from './socket-holds.ts'
import { handleOf } from './socket-holds.ts'

const lookMsMax = 250
const readBuffer = Buffer.allocUnsafeSlow(16 * 1024)

export interface MeterParts {
  readonly bytesMax: number
  readonly pace: Pace
  /** Gives the socket to its TLS server. */
  readonly handOver: () => void
}

/** Begins the handshake of a paused socket that has its ClientHello in its buffer. */
export function meterHandshake(socket: Socket, parts: MeterParts): void {
  const secure = catchTlsSocket(parts.handOver)
  if (secure !== undefined && (handleOf(socket)?.fd ?? -1) >= 0)
    new MeteredHandshake(socket, secure, parts).step()
}

class MeteredHandshake {
  private readonly socket: Socket
  private readonly secure: TLSSocket
  private readonly parts: MeterParts
  private readonly tcp: Handle
  private readonly tls: Handle & { receive(bytes: Buffer): void }
  private readonly begunAt = performance.now()
  private readonly filter: HandshakeFilter
  private passedBytes = 0
  private isMetered = true

  constructor(socket: Socket, secure: TLSSocket, parts: MeterParts) {
    this.socket = socket
    this.secure = secure
    this.parts = parts
    this.filter = new HandshakeFilter(secure)
    this.tcp = handleOf(socket) as Handle
    this.tls = handleOf(secure) as typeof this.tls
    this.tcp.readStop()
    for (const handle of [this.tcp, this.tls]) handle.readStart = doNotRead
    secure.on('keylog', this.onSecret)
    secure.prependOnceListener('secure', () => this.release())
  }

  readonly step = (): void => {
    const { bytesMax, pace } = this.parts
    if (this.isOver()) return
    const bytes = this.read(bytesMax - this.passedBytes)
    if (bytes !== undefined) this.pass(bytes)
    if (this.isOver()) return
    if (this.passedBytes >= bytesMax)
      return this.fail(`it is longer than ssl_options.max_handshake_size (${bytesMax})`)
    const lookMs = Math.min(Math.ceil((performance.now() - this.begunAt) / 3), lookMsMax)
    setTimeout(pace, lookMs, 'handshake', this.step).unref()
  }

  private isOver(): boolean {
    return !this.isMetered || this.secure.destroyed || this.socket.destroyed
  }

  private read(bytesMax: number): Buffer | undefined {
    const { socket } = this
    // This is the hello. Node.js would give it to OpenSSL in the next tick, so the first step has to take it.
    if (socket.readableLength > 0) return socket.read(socket.readableLength).subarray(0, bytesMax)
    try {
      const size = readSync(this.tcp.fd, readBuffer.subarray(0, bytesMax))
      if (size > 0) return readBuffer.subarray(0, size)
      this.fail('ECONNRESET')
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      if (code !== 'EAGAIN') this.fail(String(code))
    }
    return undefined
  }

  private pass(bytes: Buffer): void {
    const { filter, secure, tls } = this
    this.passedBytes += bytes.length
    let checked: Buffer
    try {
      checked = filter.filter(bytes)
    } catch (error) {
      return this.fail((error as Error).message)
    }
    tls.receive(checked)
    if (!this.isMetered && !secure.destroyed) tls.receive(filter.held)
  }

  private readonly onSecret = (line: Buffer): void => {
    const [label, , digits = ''] = String(line).trimEnd().split(' ')
    if (label === 'CLIENT_HANDSHAKE_TRAFFIC_SECRET') this.filter.secret = Buffer.from(digits, 'hex')
  }

  private fail(reason: string): void {
    // The server reports this as it does any failed handshake, and closes the socket.
    this.secure.emit('error', new Error(reason))
  }

  private release(): void {
    this.isMetered = false
    this.secure.off('keylog', this.onSecret)
    for (const handle of [this.tcp, this.tls]) Reflect.deleteProperty(handle, 'readStart')
    if (this.tls.reading === true) this.tls.readStart()
  }
}

function doNotRead(): void {}

/** Returns the socket that a TLS server makes during `handOver`. The server shows it only after the handshake. */
function catchTlsSocket(handOver: () => void): TLSSocket | undefined {
  const prototype = TLSSocket.prototype as TLSSocket & { _init(...parts: unknown[]): void }
  const init = prototype._init
  let made: TLSSocket | undefined
  prototype._init = function (...parts) {
    made = this
    init.apply(this, parts)
  }
  try {
    handOver()
  } finally {
    prototype._init = init
  }
  return made
}
