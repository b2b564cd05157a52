// Reads the socket below a WebSocket in steps, which wait until the thread has time for them.
//
// `ws` parses whatever a socket gives it, and one read can hold ten thousand empty frames. So a client that
// sent those over many sockets at once would stop the thread for seconds. A session also sees a message only
// when it is whole, so its own limits would come too late.

import type { Socket } from 'node:net'
import type { Pace } from '../admission/admission.ts'

/** Until the login, a step has so many bytes. These are 170 frames at most. */
export const strangerStepBytes = 1024
/** Afterwards, steps grow up to this size while they take less than so many milliseconds, and else shrink. */
const stepBytesMax = 64 * 1024
const stepMs = 0.5
/** After the login, no more than this is read without a step, since its client may wait for an answer. */
export const immediateBytesMax = 2048
/** A client that has sent this much is not read any further until it has logged in, or its time is over. */
const bytesBeforeLogin = 128 * 1024

export class StepwiseReads {
  private readonly socket: Socket
  private readonly pace: Pace
  private readonly isPaused: () => boolean
  private bytesLeft = bytesBeforeLogin
  private stepBytes = strangerStepBytes
  private isLoggedIn = false
  private hasStep = false

  /** A socket with a listener for `readable` emits `data` only for what `read` takes from it. */
  constructor(socket: Socket, pace: Pace, isPaused: () => boolean) {
    this.socket = socket
    this.pace = pace
    this.isPaused = isPaused
    socket.on('readable', this.proceed).prependListener('close', this.discard)
  }

  /** Has to be called when a pause ends. */
  readonly proceed = (): void => {
    if (this.hasStep) return
    if (this.isLoggedIn && this.socket.readableLength <= immediateBytesMax) {
      if (!this.isPaused()) readAll(this.socket)
      return
    }
    this.hasStep = true
    this.pace('read', this.step)
  }

  onLoggedIn(): void {
    this.isLoggedIn = true
    this.bytesLeft = Number.POSITIVE_INFINITY
    this.socket.off('close', this.discard)
    // A session must not get bytes while it calls the transport.
    process.nextTick(this.proceed)
  }

  private readonly step = (): void => {
    const { socket, stepBytes } = this
    this.hasStep = false
    if (this.bytesLeft <= 0 || this.isPaused()) return
    const start = performance.now()
    const isLast = socket.readableLength <= stepBytes
    this.bytesLeft -= Math.min(socket.readableLength, stepBytes)
    if (isLast) readAll(socket)
    else socket.read(stepBytes)
    if (this.isLoggedIn) this.resize(performance.now() - start, isLast)
    if (!isLast) this.proceed()
  }

  private resize(tookMs: number, wasShort: boolean): void {
    if (tookMs > 2 * stepMs) this.stepBytes = Math.max(this.stepBytes / 2, strangerStepBytes)
    else if (tookMs < stepMs && !wasShort)
      this.stepBytes = Math.min(this.stepBytes * 2, stepBytesMax)
  }

  /** `ws` would parse all that is left in a closed socket. */
  private readonly discard = (): void => {
    readAll(this.socket.removeAllListeners('data'))
  }
}

/** Takes all that waits in the socket now. One call of `read` takes only the first chunk. */
function readAll(socket: Socket): void {
  let left = socket.readableLength
  do left -= (socket.read() as Buffer | null)?.length ?? left
  while (left > 0)
}
