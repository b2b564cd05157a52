// Copies a table of counters from a shard on another node to the node that serves HTTP. The copy only ever adds
// what the original has grown by, so its counters do not fall when that shard gets a new leader.

import type { CounterMemory } from './counter-table.ts'
import { CounterReader, CounterTable, firstRow } from './counter-table.ts'

export interface TableChanges {
  /** Whole rows, as 64-bit floats. */
  readonly rows: Uint8Array
  /** The ids whose rows are gone. Undefined in the first changes, which have all rows. */
  readonly closed: readonly number[] | undefined
}

/** What the leader of some shards tells. `now` is its monotonic clock, and `told` is repeated from the question. */
export interface CounterUpdate {
  readonly epoch: number
  readonly now: number
  readonly told: number
  readonly shards: readonly {
    readonly shard: number
    readonly tables: readonly TableChanges[]
  }[]
}

/** Finds the rows that have changed since it was last asked. */
export class CounterChanges extends CounterReader {
  private sent: Float64Array | undefined

  take(): TableChanges {
    const { values, width } = this
    const [isFirst, end] = [this.sent === undefined, this.end()]
    const sent = this.sentUpTo(end)
    const [changed, closed]: [number[], number[]] = [[], []]
    for (let row = firstRow * width; row < end; row += width) {
      let at = row
      while (at < row + width && values[at] === sent[at]) at++
      if (at === row + width) continue
      const id = sent[row] as number
      sent.set(values.subarray(row, row + width), row)
      if (id !== 0 && id !== sent[row]) closed.push(id)
      if (sent[row] !== 0) changed.push(row)
    }
    const rows = new Float64Array(changed.length * width)
    for (const [i, row] of changed.entries()) rows.set(sent.subarray(row, row + width), i * width)
    return { rows: new Uint8Array(rows.buffer), closed: isFirst ? undefined : closed }
  }

  private sentUpTo(end: number): Float64Array {
    const { sent = new Float64Array(0) } = this
    if (sent.length >= end) return sent
    this.sent = new Float64Array(2 * end)
    this.sent.set(sent)
    return this.sent
  }
}

export class CounterCopy {
  private readonly memory: CounterMemory
  private readonly table: CounterTable
  /** By id: its row here, and the original as it was last seen. */
  private readonly rows: Map<number, { readonly row: number; readonly last: Float64Array }> =
    new Map()

  constructor(memory: CounterMemory) {
    this.memory = memory
    this.table = new CounterTable(memory)
  }

  /** The original begins again at zero. */
  onRestart(): void {
    for (const { last } of this.rows.values()) last.fill(0)
  }

  /** `clockAheadMs`: how far the monotonic clock here is ahead of that beside the original. */
  apply({ rows: bytes, closed }: TableChanges, clockAheadMs: number): void {
    const { width, counters } = this.memory
    const all = new Float64Array(new Uint8Array(bytes).buffer)
    // A row without gauges may be missing just because nothing was counted in it since a restart.
    const gone = new Set(closed ?? (counters > 1 ? this.rows.keys() : []))
    if (closed === undefined)
      for (let at = 0; at < all.length; at += width) gone.delete(all[at] as number)
    for (const id of gone) this.close(id)
    for (let at = 0; at < all.length; at += width)
      this.update(all.subarray(at, at + width), clockAheadMs)
  }

  private close(id: number): void {
    const known = this.rows.get(id)
    if (known !== undefined) this.table.close(known.row)
    this.rows.delete(id)
  }

  private update(original: Float64Array, clockAheadMs: number): void {
    const { width, counters, maxima, times } = this.memory
    const { values } = this.table
    const id = original[0] as number
    const known = this.rows.get(id) ?? { row: this.table.open(id), last: new Float64Array(width) }
    this.rows.set(id, known)
    for (let column = 1; column < width; column++) {
      const [value, at] = [original[column] as number, known.row + column]
      if (times?.includes(column)) values[at] = value && value + clockAheadMs
      else if (column < counters) values[at] = value
      else if (maxima?.includes(column)) values[at] = Math.max(values[at] as number, value)
      else values[at] = (values[at] as number) + value - (known.last[column] as number)
    }
    known.last.set(original)
  }
}
