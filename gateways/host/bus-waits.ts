// Lets code that has no socket wait for the bus: for room in a ring, for memory, or for the end of an alarm.

import type { TurnLoop } from './turn-loop.ts'

/** How often what waits for the shards is tried again even if nothing has come from them. */
const retryMs = 500

export class BusWaits {
  private readonly loop: TurnLoop
  private waiting = 0
  private timer: NodeJS.Timeout | undefined

  constructor(loop: TurnLoop) {
    this.loop = loop
  }

  /**
   * Calls `proceed` whenever something has come from the shards, and about twice a second, until it
   * returns false.
   */
  whenMoved(proceed: () => boolean): void {
    const { loop } = this
    this.waiting++
    this.timer ??= setInterval(() => loop.retryWaiting(), retryMs)
    loop.wait({
      flush: () => undefined,
      postpone: () => false,
      onOthersServed: () => undefined,
      proceed: () => {
        if (proceed()) return true
        this.waiting--
        if (this.waiting === 0) this.stopTimer()
        return false
      },
    })
  }

  stopTimer(): void {
    clearInterval(this.timer)
    this.timer = undefined
  }
}
