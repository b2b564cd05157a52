// Works through the filters of a client one after the other, although some steps wait for the shards.

import type { GatewayPort } from '../../../shared/bus/gateway-port.ts'
import type { Client } from './client.ts'

/** A batch is about a millisecond of work for the gateway and the shards. */
export const filtersPerBatch = 32
/** Each level of a filter is work too, so a batch also ends when its filters have so many characters. */
const charactersPerBatch = 1024

type Step<T> = (item: T, next: () => void) => void

/** Begins each step when the one before has called `next`. If that happens at once, the stack does not grow. */
function repeat(hasMore: (index: number) => boolean, step: Step<number>, done: () => void): void {
  let begun = 0
  let ended = 0
  let isLooping = false
  const loop = (): void => {
    isLooping = true
    while (ended === begun && hasMore(begun)) step(begun++, next)
    isLooping = false
    if (ended === begun) done()
  }
  const next = (): void => {
    ended++
    if (!isLooping) loop()
  }
  loop()
}

/** Takes a step for each item, one after the other. */
export function inSequence<T>(items: readonly T[], step: Step<T>, done: () => void): void {
  repeat(
    (index) => index < items.length,
    (index, next) => step(items[index] as T, next),
    done,
  )
}

/** Like `inSequence`, for batches of filters. Other clients of the thread are served between two batches. */
export function inBatches<T extends { readonly name: string }>(
  { bus, host }: Client,
  filters: Iterable<T>,
  step: Step<readonly T[]>,
  done: () => void = () => undefined,
): void {
  const iterator = filters[Symbol.iterator]()
  let ahead = iterator.next()
  const takeBatch = (): T[] => {
    const batch: T[] = []
    let characters = 0
    while (!ahead.done && batch.length < filtersPerBatch && characters < charactersPerBatch) {
      batch.push(ahead.value)
      characters += ahead.value.name.length
      ahead = iterator.next()
    }
    return batch
  }
  const begin = (index: number, next: () => void): void => {
    const batch = takeBatch()
    const run = (): void => step(batch, next)
    if (index === 0) return run()
    afterOtherWork(bus.port, () => {
      // If the last batch ends the client's wait, no record from the bus tells the host to read on.
      if (ahead.done && !bus.closed) host.wakeAt(host.now())
      bus.guard(run)
    })
  }
  repeat(() => !ahead.done, begin, done)
}

/** Nobody waits for the answer when a filter is removed, so batches could pile up on their way to the shards. */
function afterOtherWork(port: GatewayPort, step: () => void): void {
  inSequence(
    port.requestWindows,
    (window, next) => window.whenRoom(next),
    () => port.afterWrites(step),
  )
}
