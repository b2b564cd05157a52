// A client may send HTTP requests without waiting for their answers. Node.js would start them all at once,
// and go on reading, so a stranger could fill the memory through a single connection.

import type { RequestListener } from 'node:http'
import type { Socket } from 'node:net'
import { stopAfterNextHead } from '../../../shared/system/node-internals.ts'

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
