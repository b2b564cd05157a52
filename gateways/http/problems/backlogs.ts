// Remembers for each queue since when messages wait in it and nobody has taken any.

import { QueueColumn } from '../../../shared/statistics/columns.ts'
import type { CounterMemory } from '../../../shared/statistics/counter-table.ts'
import { CounterReader } from '../../../shared/statistics/counter-table.ts'
import { widened } from './growing-counters.ts'

/** Messages that wait in a queue. */
export interface Backlog {
  /** The id of the queue. */
  readonly id: number
  readonly consumers: number
  readonly ready: number
  readonly unacknowledged: number
  /** Since when nobody has taken any, and how many waited then. */
  readonly since: number
  readonly readyThen: number
  /** The longest time that somebody has needed for taking the next one. */
  readonly longestMs: number
}

const {
  consumers,
  delivered,
  deliveredNoAck,
  got,
  gotNoAck,
  oldestArrival,
  ready,
  unacknowledged,
} = QueueColumn

export class Backlogs extends CounterReader {
  // By row. `since` is 0 while no messages wait.
  private owners: Float64Array = new Float64Array(0)
  private taken: Float64Array = new Float64Array(0)
  private since: Float64Array = new Float64Array(0)
  private readyThen: Float64Array = new Float64Array(0)
  private longest: Float64Array = new Float64Array(0)
  private hadConsumers: Uint8Array = new Uint8Array(0)

  /**
   * `now`: milliseconds since 1970, as for the other methods. `monotonicNow`: the same moment on the clock that
   * the counters have.
   */
  constructor(memory: CounterMemory, now: number, monotonicNow: number) {
    super(memory)
    this.look(now)
    const { since, values, width } = this
    for (let index = 2; index < since.length; index++) {
      const arrival = values[index * width + oldestArrival] ?? 0
      if (since[index] === 0 || arrival === 0 || this.takenFrom(index * width) > 0) continue
      // Nobody has ever taken any, so the oldest message has waited all the time.
      since[index] = now - Math.max(0, monotonicNow - arrival)
    }
  }

  look(now: number): void {
    const { values, width } = this
    const end = this.end()
    this.reserve(end / width)
    const { hadConsumers, longest, owners, readyThen, since, taken } = this
    for (let row = 2 * width, index = 2; row < end; row += width, index++) {
      const id = values[row] as number
      const waiting = values[row + ready] as number
      if (owners[index] !== id) {
        owners[index] = id
        since[index] = 0
        longest[index] = 0
      }
      if (waiting === 0) {
        since[index] = 0
        continue
      }
      const takenNow = this.takenFrom(row)
      const hasConsumers = (values[row + consumers] as number) > 0 ? 1 : 0
      const began = since[index] as number
      const isSame = taken[index] === takenNow && hadConsumers[index] === hasConsumers
      if (began !== 0 && isSame) continue
      if (began !== 0 && taken[index] !== takenNow) {
        longest[index] = Math.max(longest[index] as number, now - began)
      }
      taken[index] = takenNow
      hadConsumers[index] = hasConsumers
      since[index] = now
      readyThen[index] = waiting
    }
  }

  /**
   * Calls `tell` for those from which nobody has taken anything for `ms`. `isWanted` is asked first, as the
   * rest takes longer.
   */
  waitingFor(
    ms: number,
    now: number,
    isWanted: (id: number, consumers: number, ready: number) => boolean,
    tell: (backlog: Backlog) => void,
  ): void {
    const { owners, since, values, width } = this
    for (let index = 2; index < since.length; index++) {
      const began = since[index] as number
      if (began === 0 || now - began < ms) continue
      const row = index * width
      if (
        isWanted(
          owners[index] as number,
          values[row + consumers] as number,
          values[row + ready] as number,
        )
      ) {
        tell(this.backlogAt(index))
      }
    }
  }

  /** Undefined if no messages wait in that queue. */
  of(id: number): Backlog | undefined {
    const row = this.rowOf(id)
    const index = (row ?? 0) / this.width
    return (this.since[index] ?? 0) === 0 ? undefined : this.backlogAt(index)
  }

  private backlogAt(index: number): Backlog {
    const { longest, owners, readyThen, since, values, width } = this
    const row = index * width
    return {
      id: owners[index] as number,
      consumers: values[row + consumers] as number,
      ready: values[row + ready] as number,
      unacknowledged: values[row + unacknowledged] as number,
      since: since[index] as number,
      readyThen: readyThen[index] as number,
      longestMs: longest[index] as number,
    }
  }

  private takenFrom(row: number): number {
    const { values } = this
    return (
      (values[row + delivered] as number) +
      (values[row + deliveredNoAck] as number) +
      (values[row + got] as number) +
      (values[row + gotNoAck] as number)
    )
  }

  private reserve(rows: number): void {
    if (rows <= this.owners.length) return
    this.owners = widened(this.owners, rows)
    this.taken = widened(this.taken, rows)
    this.since = widened(this.since, rows)
    this.readyThen = widened(this.readyThen, rows)
    this.longest = widened(this.longest, rows)
    const had = new Uint8Array(this.owners.length)
    had.set(this.hadConsumers)
    this.hadConsumers = had
  }
}
