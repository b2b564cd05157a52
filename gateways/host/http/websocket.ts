// A WebSocket as a transport. The session reads and writes the same bytes as over TCP. Where
// incoming messages end does not matter, and everything that is sent at the end of a turn is one
// message.

import type { Socket } from 'node:net'
import type { WebSocket } from 'ws'
import type { Pace } from '../admission/admission.ts'
import { onLoggedIn } from '../admission/strangers.ts'
import { encryptInParts } from '../tls/tls-writes.ts'
import type { Transport, TransportEvents, TransportFacts } from '../transport.ts'
import { transportFactsOf } from '../transport.ts'
import { StepwiseReads } from './stepwise-reads.ts'
import { limitBytesPerMessage, limitPartsUntilLogin } from './websocket-limits.ts'

/** The kind of messages that we send. 'as received' is the kind of the first one that comes. */
export type MessageKind = 'text' | 'binary' | 'as received'

/** What a WebSocket transport needs of its listener. */
export interface WebSocketOptions {
  readonly kind: MessageKind
  /**
   * A peer that has sent nothing for half of this time gets a ping. After all of it the peer is cut
   * off. 0 for never.
   */
  readonly idleMs: number
  readonly payloadBytesMax: number
  readonly pace: Pace
}

// Small messages of one read are joined, since one chunk with many frames costs a session far less
// than many chunks with one frame each. The buffer is used up within one read, so one for each
// thread is enough.
const smallMessages = Buffer.allocUnsafeSlow(256 * 1024)
const smallMessageBytes = 4096

/** Pings of a client that does not read its pongs are not answered beyond this. */
const unsentPongsMax = 16

/** An open WebSocket. `socket` is the TCP or TLS socket below it. */
export class WebSocketTransport implements Transport {
  readonly reusesBuffer: boolean
  private readonly web: WebSocket
  private readonly socket: Socket
  private readonly options: WebSocketOptions
  private readonly liftPartLimits: () => void
  private kind: MessageKind
  private heard: boolean
  private quietSince: number
  private wasPinged: boolean
  /** The peer has closed the WebSocket, and the connection may still have something to do. */
  private closing: boolean
  private ended: boolean
  /**
   * Whether a read is being divided into messages, and how many bytes of small messages it has so
   * far.
   */
  private reading: boolean
  private smallMessagesSize: number
  /** The peer has broken the protocol and was told so. It gets a moment to read that. */
  private broken: boolean
  private reads: StepwiseReads | undefined
  /** Whether the connection wants no input at the moment. */
  private isPaused = false
  private unsentPongs = 0
  private events: TransportEvents | undefined

  constructor(web: WebSocket, socket: Socket, options: WebSocketOptions) {
    this.web = web
    this.socket = socket
    encryptInParts(socket)
    this.options = options
    this.liftPartLimits = limitPartsUntilLogin(web)
    this.reusesBuffer = true
    this.kind = options.kind
    this.heard = true
    this.quietSince = 0
    this.wasPinged = false
    this.closing = false
    this.ended = false
    this.reading = false
    this.smallMessagesSize = 0
    this.broken = false
    this.events = undefined
    web.binaryType = 'nodebuffer'
    // There may be an error before a connection listens for it.
    web.on('error', () => {})
    web.pause()
  }

  start(events: TransportEvents): void {
    const { web, socket } = this
    this.events = events
    web.on('message', (message, binary) => {
      resetByteCount()
      if (this.kind === 'as received') this.kind = binary ? 'binary' : 'text'
      // With this `binaryType`, a message is always one Buffer.
      this.onMessage(message as Buffer, events)
    })
    // These two listeners run before and after the one of `ws`, which divides the read into
    // messages.
    socket.prependListener('data', () => {
      this.reading = true
    })
    socket.on('data', () => {
      this.heard = true
      this.reading = false
      this.passSmallMessages(events)
      events.onDataEnd()
      // After a Close frame, `ws` would wait for 30 s for a peer that keeps its socket open.
      if (this.destroyed() && !this.broken) events.onEnd()
    })
    const resetByteCount = limitBytesPerMessage(web, socket, this.options.payloadBytesMax)
    web.on('ping', (payload) => {
      if (this.unsentPongs === unsentPongsMax) return
      this.unsentPongs++
      web.pong(payload, false, () => this.unsentPongs--)
    })
    web.on('error', (error) => {
      this.broken = true
      events.onError(error)
    })
    web.on('close', (code) => this.onClosed(code))
    this.reads = new StepwiseReads(socket, this.options.pace, () => this.isPaused)
    if (web.readyState === web.CLOSED) this.onClosed(abnormalClosure)
    else web.resume()
  }

  write(pieces: readonly Uint8Array[], onWritten: () => void): void {
    const { socket, web } = this
    const binary = this.kind === 'binary'
    const last = pieces.length - 1
    socket.cork()
    for (let i = 0; i <= last; i++) {
      const fin = i === last
      const options = { binary, compress: false, fin }
      web.send(pieces[i] as Uint8Array, options, fin ? onWritten : undefined)
    }
    socket.uncork()
  }

  queued(): number {
    return this.web.bufferedAmount
  }

  destroyed(): boolean {
    return this.web.readyState !== this.web.OPEN
  }

  pause(): void {
    this.isPaused = true
    this.web.pause()
  }

  resume(): void {
    this.isPaused = false
    this.web.resume()
    // A session must not get bytes while it calls the transport.
    if (this.reads !== undefined) process.nextTick(this.reads.proceed)
  }

  onLoggedIn(user: string): void {
    onLoggedIn(this.socket, user)
    this.liftPartLimits()
    this.reads?.onLoggedIn()
  }

  end(): void {
    this.ended = true
    if (this.closing) this.finish()
    else this.web.close(normalClosure)
  }

  destroy(): void {
    this.ended = true
    if (this.closing) this.finish()
    else this.web.terminate()
  }

  onTick(now: number): void {
    const { idleMs } = this.options
    if (this.broken) this.web.terminate()
    else if (this.heard) {
      this.heard = false
      this.wasPinged = false
      this.quietSince = now
    } else if (idleMs > 0 && now - this.quietSince >= idleMs) {
      this.web.terminate()
    } else if (idleMs > 0 && !this.wasPinged && now - this.quietSince >= idleMs / 2) {
      this.wasPinged = true
      if (this.web.readyState === this.web.OPEN) this.web.ping()
    }
  }

  describe(): TransportFacts {
    return transportFactsOf(this.socket)
  }

  // HOT: once per message
  private onMessage(message: Buffer, events: TransportEvents): void {
    const { length } = message
    if (this.reading && length <= smallMessageBytes) {
      if (this.smallMessagesSize + length > smallMessages.length) this.passSmallMessages(events)
      message.copy(smallMessages, this.smallMessagesSize)
      this.smallMessagesSize += length
      return
    }
    this.passSmallMessages(events)
    events.onData(message)
    if (!this.reading) events.onDataEnd()
  }

  private passSmallMessages(events: TransportEvents): void {
    const { smallMessagesSize } = this
    if (smallMessagesSize === 0) return
    this.smallMessagesSize = 0
    events.onData(smallMessages.subarray(0, smallMessagesSize))
  }

  // If the close was orderly, what the peer has sent before is still handled, as with TCP.
  private onClosed(code: number): void {
    if (this.ended || code === abnormalClosure) {
      this.finish()
      return
    }
    this.closing = true
    this.events?.onEnd()
  }

  private finish(): void {
    this.closing = false
    const { events } = this
    this.events = undefined
    // The connection must not get this event while it calls the transport.
    if (events !== undefined) setImmediate(() => events.onClose())
  }
}

/**
 * Codes of RFC 6455, 7.4.1. The second is never sent: it says that the socket has ended without a
 * close.
 */
const normalClosure = 1000
const abnormalClosure = 1006
