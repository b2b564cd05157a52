// Scans a table of the key-value store by prefix and topic filter, one part at a time.

import type { OpOf } from '../../../shared/bus/control.ts'
import { behind, keyBytesMax, tableKey } from './key-value-key.ts'
import { PathFilter } from './path-filter.ts'

/** Rows in the order of their keys. */
export interface SortedRows {
  getRange(range: { start: Buffer; end: Buffer }): Iterable<{ key: Buffer; value: Buffer }>
}

/** A part of a scan. `next` is the key behind which the next part begins; null if there is none. */
export interface KeyValueRows {
  readonly rows: (readonly [key: Buffer, value: Buffer])[]
  readonly next: Buffer | null
  readonly isTooLarge?: true
}

/**
 * Number of keys that one part of a scan reads. It takes a few milliseconds, in which nothing else
 * is written.
 */
const stepsMax = 5000
/** A seek takes about as long as reading this many keys in order. */
const stepsPerSeek = 6

export function scanRows(
  db: SortedRows,
  {
    table,
    prefix,
    filter,
    after,
    bytesMax,
    valueBytesMax = Number.POSITIVE_INFINITY,
  }: OpOf<'keyValueScan'>,
): KeyValueRows {
  const from = tableKey(table, prefix)
  const path = filter === null ? undefined : new PathFilter(from, filter)
  const first = path?.start().subarray(0, keyBytesMax) ?? from
  const start = after === null ? first : Buffer.from(after)
  const part = new Scan(db, from, path, start, after !== null, bytesMax).run()
  const isTooLarge = part.rows.some(([, value]) => value.length > valueBytesMax)
  return isTooLarge ? { rows: [], next: null, isTooLarge } : part
}

/** One part of a scan. */
class Scan {
  private readonly db: SortedRows
  private readonly prefix: Buffer
  private readonly path: PathFilter | undefined
  private readonly end: Buffer
  private readonly bytesMax: number
  private readonly rows: (readonly [Buffer, Buffer])[]
  private from: Buffer
  /** The row at `from` itself has been read. */
  private seen: boolean
  private steps: number
  private bytes: number

  constructor(
    db: SortedRows,
    prefix: Buffer,
    path: PathFilter | undefined,
    start: Buffer,
    seen: boolean,
    bytesMax: number,
  ) {
    this.db = db
    this.prefix = prefix
    this.path = path
    this.end = behind(prefix)
    this.bytesMax = bytesMax
    this.rows = []
    this.from = start
    this.seen = seen
    this.steps = 0
    this.bytes = 0
  }

  run(): KeyValueRows {
    for (;;) {
      const skipTo = this.walk()
      if (skipTo === 'end') return { rows: this.rows, next: null }
      if (skipTo === 'enough') return { rows: this.rows, next: this.from }
      this.from = skipTo
      this.seen = false
    }
  }

  /**
   * Reads rows from `from` on, until the filter says that a seek gets to the next match faster.
   * Returns the key to seek.
   */
  private walk(): Buffer | 'end' | 'enough' {
    let skipTo: Buffer | undefined
    let passed = 0
    for (const { key, value } of this.db.getRange({ start: this.from, end: this.end })) {
      if (this.seen && key.equals(this.from)) continue
      if (++this.steps > stepsMax) return 'enough'
      this.from = key
      this.seen = true
      if (skipTo !== undefined && key.compare(skipTo) < 0) {
        if (++passed > stepsPerSeek) return skipTo
        continue
      }
      skipTo = undefined
      passed = 0
      const verdict = this.path?.judge(key)
      if (verdict?.matches === false) {
        skipTo = verdict.skipTo
        if (skipTo === undefined) return 'end'
        // LMDB has no keys of this length and can't seek one, so read on in order.
        if (skipTo.length > keyBytesMax) skipTo = undefined
        continue
      }
      this.rows.push([key.subarray(this.prefix.length), value])
      this.bytes += key.length + value.length
      if (this.bytes >= this.bytesMax) return 'enough'
    }
    return 'end'
  }
}
