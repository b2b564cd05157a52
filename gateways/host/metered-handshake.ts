// Gives OpenSSL the bytes of a handshake step by step, on listeners that ask for client certificates.
//
// Node.js has OpenSSL check every signature in a client's chain, even if no trusted authority is at its end. A
// chain that is made up can take a second, and none of our code hears of it, so a stranger could stop the thread
// for minutes. So Node.js does not read such a socket until its handshake is over. We do, and limit the bytes and
// the time. Nothing tells us when more has arrived, so we look at growing intervals. A stream between the socket
// and TLS would not need that, but would be in the way of all messages for the life of the connection.
//
// This uses `_init` of TLSSocket, and `fd`, `receive`, `reading`, `readStart` and `readStop` of the handles. They
// are not documented, but the same in Node.js 20 to 26. On Windows a socket has no `fd`, and is not metered.

import { readSync } from 'node:fs'
import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import type { Pace } from './admission.ts'
import { HandshakeBudget } from './handshake-budget.ts'
import type { Handle } from './socket-holds.ts'
import { handleOf } from './socket-holds.ts'

const lookMsMax = 250
/** All listeners of the thread share these. */
const budget = new HandshakeBudget()
const readBuffer = Buffer.allocUnsafeSlow(16 * 1024)

export interface MeterParts {
  readonly address: string
  readonly bytesMax: number
  readonly pace: Pace
  /** Gives the socket to its TLS server. */
  readonly handOver: () => void
  /** The address has spent its time, so its handshakes have to wait. */
  readonly onThrottled: () => void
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
  /** What was read before the handshake began, and OpenSSL has not had yet. */
  private early: Buffer
  private passedBytes = 0
  private isMetered = true

  constructor(socket: Socket, secure: TLSSocket, parts: MeterParts) {
    this.socket = socket
    this.secure = secure
    this.parts = parts
    this.tcp = handleOf(socket) as Handle
    this.tls = handleOf(secure) as typeof this.tls
    this.tcp.readStop()
    for (const handle of [this.tcp, this.tls]) handle.readStart = doNotRead
    const chunks: Buffer[] = []
    while (socket.readableLength > 0) chunks.push(socket.read())
    this.early = Buffer.concat(chunks)
    secure.prependOnceListener('secure', () => this.release())
  }

  readonly step = (): void => {
    const { address, bytesMax, pace } = this.parts
    if (this.isOver()) return
    const allowed = Math.min(bytesMax, budget.bytesAllowed(address, performance.now()))
    const bytes = allowed > this.passedBytes ? this.read(allowed - this.passedBytes) : undefined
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
    const { early } = this
    if (early.length > 0) {
      this.early = early.subarray(bytesMax)
      return early.subarray(0, bytesMax)
    }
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
    const [start, usage] = [performance.now(), process.cpuUsage()]
    this.passedBytes += bytes.length
    this.tls.receive(bytes)
    if (this.secure.authorized) return
    // The clock also runs while the thread waits for a processor, and the usage includes that of other threads.
    const now = performance.now()
    const ms = Math.min(now - start, process.cpuUsage(usage).user / 1000)
    if (budget.charge(this.parts.address, ms, now)) this.parts.onThrottled()
  }

  private fail(reason: string): void {
    // The server reports this as it does any failed handshake, and closes the socket.
    this.secure.emit('error', new Error(reason))
  }

  private release(): void {
    this.isMetered = false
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
