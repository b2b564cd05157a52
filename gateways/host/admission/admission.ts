// What happens to a new socket before TLS, HTTP or a protocol gets it.

import { readFileSync } from 'node:fs'
import type { Server } from 'node:net'
import type { Log } from '../../../shared/log.ts'
import { descriptorBudget, refusesClient } from '../../../shared/system/descriptor-budget.ts'
import { interceptAccepts } from '../../../shared/system/node-internals.ts'
import type { StepKind } from '../scheduling/slice-scheduler.ts'

/** Runs a step of a new connection now, or when the thread has time for it (see SliceScheduler). */
export type Pace = (kind: StepKind, step: () => void) => void

export const atOnce: Pace = (_kind, step) => step()

/** Connections that wait are under no timeout and no limit per address yet, so their number is bounded. */
const waitingAcceptsMax = 8192

/**
 * Lets `pace` decide when a server that listens sets up each connection.
 * A connection does not wait with a scarce file descriptor, and is refused if it has got a reserved one.
 */
export function guardAccepts(server: Server, pace: Pace, log: Log, isHttp = false): void {
  let waiting = 0
  interceptAccepts(server, (client, setUp) => {
    const budget = descriptorBudget(readFileSync)
    if (refusesClient(budget, client.fd, isHttp, log)) return client.close()
    if (waiting === waitingAcceptsMax || client.fd >= budget.scarceFrom) return setUp()
    waiting++
    pace('accept', () => {
      waiting--
      if (server.listening) setUp()
      else client.close()
    })
  })
}
