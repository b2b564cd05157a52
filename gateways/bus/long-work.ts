// Divides what one request can cost into steps, between which the thread serves its other clients.

import { assert } from '../../shared/assert.ts'
import type { BusConnection } from './bus-connection.ts'

/** As `Gradual`, but a step may give a promise that the next one has to wait for. */
export type Work<T> = Generator<Promise<void> | undefined, T>

/**
 * Does the first step at once, so that short work is not delayed. Nothing is read from the client until the last one is
 * done. If the connection is closed before that, the work is ended by `return`.
 */
export function workInSteps<T>(
  bus: BusConnection,
  work: Work<T>,
  done?: (result: T) => void,
): void {
  const step = (): void => {
    const next = work.next()
    if (next.done === true) done?.(next.value)
    else if (next.value === undefined) afterOthers(bus, step, end)
    else {
      bus.beginWait()
      void next.value.then(() => {
        if (bus.closed) return end()
        afterOthers(bus, step, end)
        bus.endWait()
      })
    }
  }
  const end = (): void => void work.return(undefined as T)
  step()
}

/** Calls `step` when the thread has time for it, and reads nothing from the client until then. */
export function afterOthers(bus: BusConnection, step: () => void, onClosed?: () => void): void {
  const { host } = bus
  assert(host.deferReplay !== undefined, 'only the requests of clients are done in steps')
  const proceed = bus.awaiting(step)
  host.deferReplay(() => {
    if (bus.closed) return onClosed?.()
    proceed()
    // No record from the bus tells the host to read on.
    if (bus.waits === 0) host.wakeAt(host.now())
  })
}
