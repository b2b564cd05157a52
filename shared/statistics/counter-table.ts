// Counters in shared memory: a row of 64-bit floats for each queue, exchange or the like. One thread owns
// the table and writes; the others read at any time and ask nobody. Only address space is reserved; the
// operating system gives memory when a row is first written to.
//
//   row 0    [rows that were ever open]
//   row 1    [how often a row was opened, as a 32-bit integer], sums of the counters of rows that are closed
//   others   [id, gauge, ..., counter, ...]; id 0: free

import { createMappedMemory } from '../bytes/mapped-memory.ts'

/** What the columns of a table are: first the id, then gauges, then from `counters` on what only goes up. */
export interface CounterLayout {
  readonly width: number
  readonly counters: number
  /** The counters that are the largest of some values, and the gauges that are times of the monotonic clock. */
  readonly maxima?: readonly number[]
  readonly times?: readonly number[]
}

/** Where a table keeps its rows. */
export interface CounterMemory extends CounterLayout {
  readonly data: SharedArrayBuffer
}

export function createCounters(layout: CounterLayout, rows: number): CounterMemory {
  return { ...layout, data: createMappedMemory((rows + firstRow) * layout.width * 8) }
}

export const firstRow = 2

/** The owner's side. */
export class CounterTable {
  /** Count by `values[row + column]++`. */
  readonly values: Float64Array
  private readonly width: number
  private readonly counters: number
  private readonly free: number[]
  private readonly openings: Int32Array

  constructor({ counters, data, width }: CounterMemory) {
    this.openings = new Int32Array(data, width * 8, 1)
    this.values = new Float64Array(data, 0, data.byteLength / 8)
    this.width = width
    this.counters = counters
    this.free = []
  }

  /** Gives a row to `id`. When all are taken, it is one that nobody reads, and many may share it. */
  open(id: number): number {
    const { values, width } = this
    let row = this.free.pop()
    if (row === undefined) {
      const used = values[0] as number
      row = (firstRow + used) * width
      if (row + width > values.length) return unreadRow
      values[0] = used + 1
    }
    values[row] = id
    Atomics.add(this.openings, 0, 1)
    return row
  }

  /** The row with the sums of closed rows. It takes what is counted for one of them later. */
  get closedRow(): number {
    return this.width
  }

  close(row: number): void {
    if (row === unreadRow) return
    const { values, width } = this
    for (let column = this.counters; column < width; column++) {
      values[width + column] = (values[width + column] as number) + (values[row + column] as number)
    }
    values.fill(0, row, row + width)
    this.free.push(row)
  }
}

/** Its first column is the number of rows; nobody reads the others. */
const unreadRow = 0

/** A reader's side. */
export class CounterReader {
  readonly values: Float64Array
  readonly width: number
  /** What `rows` was made from: the id of each row when it was looked at last. */
  private readonly ids: number[]
  private readonly rows: Map<number, number>
  private readonly openings: Int32Array
  private openingsSeen = 0

  constructor({ data, width }: CounterMemory) {
    this.openings = new Int32Array(data, width * 8, 1)
    this.values = new Float64Array(data, 0, data.byteLength / 8)
    this.width = width
    this.ids = []
    this.rows = new Map()
  }

  /** The row of `id`; undefined if there is none. */
  rowOf(id: number): number | undefined {
    const known = this.rows.get(id)
    if (known !== undefined && this.values[known] === id) return known
    // A list may ask for thousands of ids that have no row, such as those of exchanges that were never used.
    if (Atomics.load(this.openings, 0) === this.openingsSeen) return undefined
    this.lookAgain()
    return this.rows.get(id)
  }

  /** All rows by their ids. */
  allRows(): ReadonlyMap<number, number> {
    this.lookAgain()
    return this.rows
  }

  /** Where the rows end that are, or were, in use. */
  end(): number {
    return (firstRow + (this.values[0] as number)) * this.width
  }

  /** What each column adds up to, closed rows included. The first one means nothing. */
  columnSums(): number[] {
    const { values, width } = this
    const end = this.end()
    const sums = new Array<number>(width).fill(0)
    for (let row = width; row < end; row += width) {
      for (let column = 1; column < width; column++) {
        sums[column] = (sums[column] as number) + (values[row + column] as number)
      }
    }
    return sums
  }

  private lookAgain(): void {
    const { ids, rows, values, width } = this
    this.openingsSeen = Atomics.load(this.openings, 0)
    const end = this.end()
    for (let row = firstRow * width, i = 0; row < end; row += width, i++) {
      const id = values[row] as number
      const before = ids[i]
      if (id === before) continue
      if (before !== undefined && rows.get(before) === row) rows.delete(before)
      if (id !== 0) rows.set(id, row)
      ids[i] = id
    }
  }
}
