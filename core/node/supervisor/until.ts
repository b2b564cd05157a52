// Waits for other threads, whose state can only be looked at.

import { setTimeout as delay } from 'node:timers/promises'

/** Waits until `isDone` returns true, but not longer than `limitMs`. */
export async function until(isDone: () => boolean, limitMs: number): Promise<void> {
  const deadline = performance.now() + limitMs
  while (!isDone() && performance.now() < deadline) await delay(1)
}
