// Reads the socket below a WebSocket in small steps until its client has logged in.
//
// `ws` parses whatever a socket gives it, and one read can hold ten thousand empty frames. So a stranger who
// sent those over many sockets at once would stop the thread for seconds. A session also sees a message only
// when it is whole, so its own limits would come too late.

import type { Socket } from 'node:net'
import type { Pace } from './admission.ts'

/** These are 170 frames at most. */
export const strangerStepBytes = 1024
/** A client that has sent this much is not read any further until it has logged in, or its time is over. */
const bytesBeforeLogin = 128 * 1024

export class StrangerReads {
  private readonly socket: Socket
  private readonly pace: Pace
  private readonly isPaused: () => boolean
  private bytesLeft = bytesBeforeLogin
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
    this.hasStep = true
    this.pace('read', this.step)
  }

  /** The client has logged in. In the next tick the socket flows by itself, even if it was paused. */
  end(): void {
    this.bytesLeft = 0
    this.socket.off('readable', this.proceed).off('close', this.discard)
  }

  private readonly step = (): void => {
    const { socket } = this
    this.hasStep = false
    if (this.bytesLeft <= 0 || this.isPaused()) return
    const isLast = socket.readableLength <= strangerStepBytes
    this.bytesLeft -= Math.min(socket.readableLength, strangerStepBytes)
    socket.read(isLast ? undefined : strangerStepBytes)
    if (!isLast) this.proceed()
  }

  /** `ws` would parse all that is left in a closed socket. */
  private readonly discard = (): void => {
    this.socket.removeAllListeners('data').read()
  }
}
