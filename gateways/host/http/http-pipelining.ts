// A client may send HTTP requests without waiting for their answers. Node.js would start them all at once,
// and go on reading, so a stranger could fill the memory through a single connection.

import type { RequestListener } from 'node:http'
import type { Socket } from 'node:net'

/** A connection is closed when more of its requests than this wait behind an unanswered one. */
export const pipelinedRequestsMax = 100
/** The same for all connections of a listener together. A request takes about 4 KB, and 256 clients may have 16 each. */
export const allRequestsMax = 4000
/** Requests whose connection has closed count for so long, or else a flood could fill the heap with their garbage. */
const droppedMs = 1000

/** Gives `listener` the requests of each connection one after the other. */
export function oneByOne(listener: RequestListener): RequestListener {
  const bySocket = new WeakMap<Socket, number>()
  let all = 0
  const count = (socket: Socket, change: number): void => {
    bySocket.set(socket, (bySocket.get(socket) ?? 0) + change)
    all += change
  }
  let dropped = 0
  const onDropped = (): void => {
    if (dropped++ === 0) setTimeout(forgetDropped, droppedMs).unref()
  }
  const forgetDropped = (): void => {
    all -= dropped
    dropped = 0
  }
  return (request, response) => {
    // A response gets the socket when those before it are finished.
    if (response.socket !== null) return listener(request, response)
    const { socket } = request
    if (bySocket.get(socket) === pipelinedRequestsMax || all === allRequestsMax)
      return cutOff(socket)
    count(socket, 1)
    request.once('close', onDropped)
    response.once('socket', () => {
      if (request.destroyed) return
      request.off('close', onDropped)
      count(socket, -1)
      // Node.js flushes the response right after this event, and would finish an ended one twice.
      queueMicrotask(() => listener(request, response))
    })
  }
}

/** Node.js would parse all that the socket has read, and keep a thousand requests of it until the round ends. */
function cutOff(socket: Socket): void {
  stopAfterNextHead(socket)
  socket.destroy()
}

/** What `onIncoming` returns for a request behind whose head the connection no longer speaks HTTP. */
const upgraded = 2

/**
 * Makes the parser of HTTP skip the rest of a read when it has had the head of a request. `parser.onIncoming`
 * is not documented, but the same in Node.js 20 to 26.
 */
export function stopAfterNextHead(socket: Socket): void {
  const { parser } = socket as { parser?: { onIncoming(...request: unknown[]): number } | null }
  if (!parser) return
  const { onIncoming } = parser
  parser.onIncoming = (...request) => {
    if (!socket.destroyed) onIncoming(...request)
    return upgraded
  }
}
