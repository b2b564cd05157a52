// Finds the rows of a table of counters in which some columns go up again and again.

import type { CounterMemory } from '../../../shared/statistics/counter-table.ts'
import { CounterReader } from '../../../shared/statistics/counter-table.ts'

/** A row whose counters go up. */
export interface Growth {
  readonly id: number
  readonly since: number
  /** By how much they have gone up since then. */
  readonly amount: number
}

interface Streak extends Growth {
  readonly seenAt: number
}

export class GrowingCounters extends CounterReader {
  private readonly columns: readonly number[]
  private readonly pauseMs: number
  /** By row: whose it was, and what the columns added up to. */
  private owners: Float64Array
  private sums: Float64Array
  private readonly streaks: Map<number, Streak>

  /**
   * After `pauseMs` without growth, a row has stopped. Times are milliseconds of any clock. What was counted before
   * now is no growth, unless `isFromZero`: messages can be lost during the start, before anybody watches.
   */
  constructor(
    memory: CounterMemory,
    columns: readonly number[],
    pauseMs: number,
    isFromZero = false,
  ) {
    super(memory)
    this.columns = columns
    this.pauseMs = pauseMs
    this.owners = new Float64Array(0)
    this.sums = new Float64Array(0)
    this.streaks = new Map()
    if (isFromZero) return
    this.look(0)
    this.streaks.clear()
  }

  look(now: number): void {
    const { columns, streaks, values, width } = this
    const end = this.end()
    this.reserve(end / width)
    const { owners, sums } = this
    for (let row = 2 * width, index = 2; row < end; row += width, index++) {
      const id = values[row] as number
      let sum = 0
      for (let i = 0; i < columns.length; i++) sum += values[row + (columns[i] as number)] as number
      const isSame = owners[index] === id
      const before = isSame ? (sums[index] as number) : 0
      if (!isSame) {
        owners[index] = id
        streaks.delete(index)
      }
      sums[index] = sum
      // A sum only falls when the row is closed while it is being read.
      if (sum <= before) continue
      const { amount, since } = streaks.get(index) ?? { amount: 0, since: now }
      streaks.set(index, { id, since, amount: amount + sum - before, seenAt: now })
    }
    for (const [index, { seenAt }] of streaks) {
      if (now - seenAt > this.pauseMs) streaks.delete(index)
    }
  }

  growing(): Iterable<Growth> {
    return this.streaks.values()
  }

  private reserve(rows: number): void {
    if (rows <= this.owners.length) return
    this.owners = widened(this.owners, rows)
    this.sums = widened(this.sums, rows)
  }
}

/** A copy with room for at least so many, and for some more to come. */
export function widened(array: Float64Array, length: number): Float64Array {
  const wider = new Float64Array(Math.max(length, 2 * array.length))
  wider.set(array)
  return wider
}
