// Delayed messages that an operator wants delivered before their time, until it is known what has become of them.

import type { EarlyResult } from '../../../shared/bus/delay-commands.ts'

/** Gets undefined if the message was cancelled or lost first. */
export type EarlyListener = (result: EarlyResult | undefined) => void

export class EarlyReleases {
  private readonly byPosition: Map<number, { due: number; listeners: EarlyListener[] }> = new Map()

  /** `due` is the time that the message had. If it is asked for twice, the first one counts. */
  add(position: number, due: number, listener: EarlyListener): void {
    this.byPosition.getOrInsert(position, { due, listeners: [] }).listeners.push(listener)
  }

  /** The time that the message had; undefined if nobody has asked for it. */
  dueOf(position: number): number | undefined {
    return this.byPosition.get(position)?.due
  }

  end(position: number, result?: EarlyResult): void {
    const found = this.byPosition.get(position)
    this.byPosition.delete(position)
    for (const listener of found?.listeners ?? []) listener(result)
  }

  endAll(): void {
    for (const position of this.byPosition.keys()) this.end(position)
  }
}
