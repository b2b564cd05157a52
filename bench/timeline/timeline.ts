/** What all kinds of timelines have in common. */

import type { LoadOptions } from '../load/options.ts'
import type { Broker } from '../peers/broker.ts'

/** Runs a load once against a broker, and returns a figure for each row of the timeline. */
export type Timeline = (broker: Broker, options: LoadOptions) => Promise<Figures>

export type Figures = Map<string, number>

export function add(figures: Figures, row: string, amount: number): void {
  figures.set(row, (figures.get(row) ?? 0) + amount)
}
