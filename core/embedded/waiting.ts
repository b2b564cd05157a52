// Waits for clients, and moves the clock in step with them.

import { monotonicNow } from '../../shared/clock.ts'
import type { EmbeddedNode } from './node.ts'

/** Client libraries buffer their writes for a few rounds of the event loop. */
const quietRounds = 8
/**
 * A client whose socket the broker cannot see is done when it was silent for so long. Linux may hold a small
 * write back for 40 ms.
 */
const quietMs = 50
/**
 * Clients that never fall silent are waited for until both of these have passed. Time alone would also pass at
 * a breakpoint or on a stalled machine.
 */
const idleMsMax = 2000
const idleRoundsMax = 1000

/** Waits until neither the node nor its clients have anything more to say. */
export async function idle(node: EmbeddedNode): Promise<void> {
  const { gateways } = node
  let { traffic } = gateways
  let quietSince = monotonicNow()
  const giveUpAt = quietSince + idleMsMax
  for (let rounds = 0, total = 0; !node.isStopped; rounds++, total++) {
    if (total > idleRoundsMax && monotonicNow() > giveUpAt) return
    await (rounds > quietRounds ? pause() : nextRound())
    if (node.run() || gateways.traffic !== traffic) {
      traffic = gateways.traffic
      quietSince = monotonicNow()
      rounds = 0
    } else if (
      rounds >= quietRounds &&
      (gateways.isDrained() || monotonicNow() - quietSince > quietMs)
    )
      return
  }
}

/** Moves the clock from timer to timer, and lets clients react to what each one causes. */
export async function advance(node: EmbeddedNode, ms: number): Promise<void> {
  const { clock, gateways } = node
  await idle(node)
  for (let left = ms; left > 0 && !node.isStopped;) {
    const step = Math.min(left, node.dueInMs())
    const { traffic } = gateways
    left -= step
    clock.skip(step)
    if (node.run() || gateways.traffic !== traffic) await idle(node)
  }
  node.wake()
}

export function nextRound(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve))
}

/** Waits a millisecond, and then until the sockets were read. */
export function pause(): Promise<void> {
  return new Promise((resolve) => setTimeout(() => setImmediate(resolve), 1))
}
