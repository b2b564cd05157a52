// What happens to a new socket before TLS, HTTP or a protocol gets it.

import type { Server } from 'node:net'
import type { StepKind } from './slice-scheduler.ts'

/** Runs a step of a new connection now, or when the thread has time for it (see SliceScheduler). */
export type Pace = (kind: StepKind, step: () => void) => void

export const atOnce: Pace = (_kind, step) => step()

interface ListeningHandle {
  onconnection?: (status: number, client?: { close(): void }) => void
}

/** Connections that wait are under no timeout and no limit per address yet, so their number is bounded. */
const waitingAcceptsMax = 8192

/**
 * Lets `pace` decide when a server that listens sets up each connection. Node.js cannot stop accepting,
 * so this wraps the callback of the server's handle. That is not documented, but the same in Node.js 20
 * to 26. If it is missing, connections are set up as they come.
 */
export function paceAccepts(server: Server, pace: Pace): void {
  const handle = (server as { _handle?: ListeningHandle | null })._handle
  const setUp = handle?.onconnection?.bind(handle)
  if (!handle || setUp === undefined) return
  let waiting = 0
  handle.onconnection = (status, client) => {
    if (client === undefined || waiting === waitingAcceptsMax) return setUp(status, client)
    waiting++
    pace('accept', () => {
      waiting--
      if (server.listening) setUp(status, client)
      else client.close()
    })
  }
}
