// `ws` keeps a buffer for each fragment and read of an unfinished message, but limits only their payload.

import type { Socket } from 'node:net'
import type { WebSocket } from 'ws'

const strangerPartsMax = 1024
/** So many bytes of frame headers, pings and pongs may come between two messages. */
const overheadBytesMax = 8 * 1024 * 1024

/** `ws` has these as options, but cannot change them at the login. websocket-limits.test.ts fails if they move. */
interface PartLimits {
  _maxFragments: number
  _maxBufferedChunks: number
}

/** Allows a message only few parts, until the returned function is called. */
export function limitPartsUntilLogin(web: WebSocket): () => void {
  const limits = (web as unknown as { _receiver: PartLimits })._receiver
  const { _maxFragments, _maxBufferedChunks } = limits
  limits._maxFragments = strangerPartsMax
  limits._maxBufferedChunks = strangerPartsMax
  return () => Object.assign(limits, { _maxFragments, _maxBufferedChunks })
}

/**
 * A fragment of one byte keeps its whole read in memory, which a client can fill with pongs. Returns a function to
 * call for each complete message.
 */
export function limitBytesPerMessage(
  web: WebSocket,
  socket: Socket,
  payloadBytesMax: number,
): () => void {
  let bytes = 0
  socket.on('data', ({ length }) => {
    bytes += length
    if (bytes <= payloadBytesMax + overheadBytesMax || socket.destroyed) return
    web.emit('error', new Error(`${bytes} bytes have come without a complete WebSocket message`))
    web.terminate()
  })
  return () => {
    bytes = 0
  }
}
