// Works through the filters of a client one after the other, although some steps wait for the shards.

import type { Client } from './client.ts'

/** A batch is about a millisecond of work for the gateway and the shards. */
export const filtersPerBatch = 32

type Step<T> = (item: T, next: () => void) => void

/** Begins each step when the one before has called `next`. If that happens at once, the stack does not grow. */
export function inSequence<T>(items: readonly T[], step: Step<T>, done: () => void): void {
  let begun = 0
  let ended = 0
  let isLooping = false
  const loop = (): void => {
    isLooping = true
    while (ended === begun && begun < items.length) step(items[begun++] as T, next)
    isLooping = false
    if (ended === items.length) done()
  }
  const next = (): void => {
    ended++
    if (!isLooping) loop()
  }
  loop()
}

/** Like `inSequence`, for batches of items. Other clients of the thread are served between two batches. */
export function inBatches<T>(
  { bus, host }: Client,
  items: readonly T[],
  step: Step<readonly T[]>,
  done: () => void,
): void {
  const starts: number[] = []
  for (let at = 0; at < items.length; at += filtersPerBatch) starts.push(at)
  const begin = (at: number, next: () => void): void => {
    const run = (): void => step(items.slice(at, at + filtersPerBatch), next)
    if (at === 0) return run()
    bus.port.afterWrites(() => {
      // If the last batch ends the client's wait, no record from the bus tells the host to read on.
      if (at === starts.at(-1) && !bus.closed) host.wakeAt(host.now())
      bus.guard(run)
    })
  }
  inSequence(starts, begin, done)
}
