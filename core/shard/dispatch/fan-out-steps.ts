// Divides the queues of one message into steps, between which other clients are served. A message to 10,000
// consumers is 50 ms of work for the shard and the gateway together.

import { EntryFlag } from '../../../shared/bus/wire.ts'
import type { Destinations } from '../state/destinations.ts'
import { isLogged, withLocal } from './destinations.ts'

export const queuesPerStep = 512
/** A message to fewer queues is dispatched at once. */
export const steppedRouteMin: number = 4 * queuesPerStep
/** The log gets the body once for each step, so it must not outweigh the entries of the step's queues. */
export const steppedBodyMax: number = 8 * 1024

const known = new WeakMap<Destinations, readonly Destinations[]>()

/**
 * A divided message holds up its connection until other shards and exchanges have answered, so those must
 * not be among its targets. A transaction has a budget of its own. A message of QoS 2 has to be in one
 * record of the log with its packet id.
 */
export function allowsSteps(to: Destinations, bodySize: number, flags: number): boolean {
  if (
    to.remote.length > 0 ||
    to.isOpen ||
    (flags & (EntryFlag.transactional | EntryFlag.once)) !== 0
  )
    return false
  return bodySize <= steppedBodyMax || !isLogged(to, flags)
}

export function stepsOf(to: Destinations): readonly Destinations[] {
  const steps =
    known.get(to) ??
    Array.from({ length: Math.ceil(to.local.length / queuesPerStep) }, (_, step) =>
      withLocal(to, to.local.slice(step * queuesPerStep, (step + 1) * queuesPerStep)),
    )
  known.set(to, steps)
  return steps
}
