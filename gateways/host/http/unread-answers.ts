// An HTTP answer that its client does not read would stay in memory for ever.

import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { socketBelow, unsentBytesOf } from '../../../shared/system/node-internals.ts'

/** Closes the socket if nothing of the answer is taken for `ms`. An answer that is not ready may take any time. */
export function closeIfUnread(socket: Socket, response: ServerResponse, ms: number): void {
  let unsent: number | undefined
  response.setTimeout(ms, () => {
    if (socket.writableLength === 0) return
    // Node.js sees how a large write advances only without TLS.
    const below = socketBelow(socket)
    const before = unsent
    unsent = below && unsentBytesOf(below)
    if (unsent === before) socket.destroy()
    else socket.setTimeout(ms)
  })
}
