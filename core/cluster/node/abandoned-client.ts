// Finds the HTTP clients that have given up while they waited to be forwarded. A node that forwarded them all the
// same would fall further behind with each retry, and would serve nobody in time.

import type { Socket } from 'node:net'
import { setImmediate as nextRound } from 'node:timers/promises'

/** The end of a connection shows only behind its request. A client that has sent more counts as waiting. */
const requestBytesMax = 256 * 1024
/** Rounds of the event loop: the current one, two for a request that fills the system's buffer, and one for the end. */
const roundsMax = 4

/** Whether the client of a paused socket has closed it. If not, all that it has sent can still be read. */
export async function hasGivenUp(socket: Socket): Promise<boolean> {
  const chunks: Buffer[] = []
  const keep = (chunk: Buffer): void => {
    chunks.push(chunk)
    if (socket.bytesRead > requestBytesMax) socket.pause()
  }
  socket.on('data', keep).resume()
  for (let round = 0; round < roundsMax && socket.readable; round++) await nextRound()
  socket.pause().off('data', keep)
  if (!socket.readable) return true
  socket.unshift(Buffer.concat(chunks))
  return false
}
