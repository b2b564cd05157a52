// An HTTP answer that its client does not read would stay in memory for ever.

import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { socketBelow } from './strangers.ts'

/** Closes the socket if nothing of the answer is taken for `ms`. An answer that is not ready may take any time. */
export function closeIfUnread(socket: Socket, response: ServerResponse, ms: number): void {
  let unsent: number | undefined
  response.setTimeout(ms, () => {
    if (socket.writableLength === 0) return
    // Node.js sees how a large write advances only without TLS. The field that it uses for that is not documented.
    const below = socketBelow(socket) as { _handle?: { writeQueueSize?: number } } | undefined
    const before = unsent
    unsent = below?._handle?.writeQueueSize
    if (unsent === before) socket.destroy()
    else socket.setTimeout(ms)
  })
}
