// What happens to a new socket before TLS, HTTP or a protocol gets it.

import { readFileSync } from 'node:fs'
import type { Server } from 'node:net'
import { descriptorBudget, refusesClient } from '../../shared/descriptor-budget.ts'
import type { Log } from '../../shared/log.ts'
import type { StepKind } from './slice-scheduler.ts'

/** Runs a step of a new connection now, or when the thread has time for it (see SliceScheduler). */
export type Pace = (kind: StepKind, step: () => void) => void

export const atOnce: Pace = (_kind, step) => step()

interface ListeningHandle {
  onconnection?: (status: number, client?: { readonly fd: number; close(): void }) => void
}

/** Connections that wait are under no timeout and no limit per address yet, so their number is bounded. */
const waitingAcceptsMax = 8192

/**
 * Lets `pace` decide when a server that listens sets up each connection. Node.js cannot stop accepting,
 * so this wraps the callback of the server's handle. That is not documented, but the same in Node.js 20
 * to 26. If it is missing, connections are set up as they come.
 *
 * A connection does not wait with a scarce file descriptor, and is refused if it has got a reserved one.
 */
export function guardAccepts(server: Server, pace: Pace, log: Log, isHttp = false): void {
  const handle = (server as { _handle?: ListeningHandle | null })._handle
  const setUp = handle?.onconnection?.bind(handle)
  if (!handle || setUp === undefined) return
  let waiting = 0
  handle.onconnection = (status, client) => {
    if (client === undefined) return setUp(status, client)
    const budget = descriptorBudget(readFileSync)
    if (refusesClient(budget, client.fd, isHttp, log)) return client.close()
    if (waiting === waitingAcceptsMax || client.fd >= budget.scarceFrom)
      return setUp(status, client)
    waiting++
    pace('accept', () => {
      waiting--
      if (server.listening) setUp(status, client)
      else client.close()
    })
  }
}
