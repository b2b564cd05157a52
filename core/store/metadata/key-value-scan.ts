// Scans a table of the key-value store by prefix and topic filter, one part at a time.

import { assert } from '../../../shared/assert.ts'
import type { OpOf } from '../../../shared/bus/control.ts'
import { behind, keyBytesMax, tableKey } from './key-value-key.ts'
import { PathFilter } from './path-filter.ts'

/** Rows in the order of their keys. The names are those of the package lmdb. */
export interface SortedRows {
  getKeys(range: { start: Buffer; end: Buffer }): Iterable<Buffer>
  /** Gives a view that the next read may overwrite, and whose `length` alone tells its size. */
  getBinaryFast(key: Buffer): Uint8Array | undefined
}

/** A part of a scan. `next` is the key behind which the next part begins; null if there is none. */
export interface KeyValueRows {
  readonly rows: (readonly [key: Buffer, value: Buffer])[]
  readonly next: Buffer | null
  readonly sizes?: readonly number[]
  readonly largeKey?: Buffer
}

/**
 * Number of keys that one part of a scan reads. It takes a few milliseconds, in which nothing else
 * is written.
 */
const stepsMax = 5000
/** A seek takes about as long as reading this many keys in order. */
const stepsPerSeek = 6
/** To get at the head of a value, LMDB may copy all of it. So many bytes take as long as a key. */
const bytesPerStep = 4096

/** Copies a value only if it has at most `bytesMax` bytes, since thousands of clients may ask for one of megabytes. */
export function readValue(
  db: SortedRows,
  key: Buffer,
  bytesMax: number = Number.POSITIVE_INFINITY,
): Buffer | null | 'tooLarge' {
  const view = db.getBinaryFast(key)
  if (view === undefined) return null
  return view.length > bytesMax ? 'tooLarge' : Buffer.from(view.subarray(0, view.length))
}

export function scanRows(db: SortedRows, op: OpOf<'keyValueScan'>): KeyValueRows {
  const { after, filter, prefix, table } = op
  const from = tableKey(table, prefix)
  const path = filter === null ? undefined : new PathFilter(from, filter)
  const first = path?.start().subarray(0, keyBytesMax) ?? from
  const start = after === null ? first : Buffer.from(after)
  return new Scan(db, from, path, start, after !== null, op).run()
}

type Limits = Pick<OpOf<'keyValueScan'>, 'bytesMax' | 'valueBytesMax' | 'headBytes'>

/** One part of a scan. */
class Scan {
  private readonly db: SortedRows
  private readonly prefix: Buffer
  private readonly path: PathFilter | undefined
  private readonly end: Buffer
  private readonly limits: Limits
  private readonly rows: (readonly [Buffer, Buffer])[]
  private readonly sizes: number[] = []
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
    limits: Limits,
  ) {
    this.db = db
    this.prefix = prefix
    this.path = path
    this.end = behind(prefix)
    this.limits = limits
    this.rows = []
    this.from = start
    this.seen = seen
    this.steps = 0
    this.bytes = 0
  }

  run(): KeyValueRows {
    const part = this.readPart()
    return this.limits.headBytes === undefined ? part : { ...part, sizes: this.sizes }
  }

  private readPart(): KeyValueRows {
    for (;;) {
      const skipTo = this.walk()
      if (skipTo === 'end') return { rows: this.rows, next: null }
      if (skipTo === 'enough') return { rows: this.rows, next: this.from }
      if (skipTo === 'tooLarge') return this.endAtLargeRow()
      this.from = skipTo
      this.seen = false
    }
  }

  private read(key: Buffer): ReturnType<typeof readValue> {
    const { headBytes, valueBytesMax } = this.limits
    if (headBytes === undefined) return readValue(this.db, key, valueBytesMax)
    const view = this.db.getBinaryFast(key)
    if (view === undefined) return null
    this.sizes.push(view.length)
    this.steps += Math.floor(view.length / bytesPerStep)
    return Buffer.from(view.subarray(0, Math.min(view.length, headBytes)))
  }

  private endAtLargeRow(): KeyValueRows {
    const { from, prefix, rows } = this
    const last = rows.at(-1)
    if (last !== undefined) return { rows, next: Buffer.concat([prefix, last[0]]) }
    return { rows, next: from, largeKey: from.subarray(prefix.length) }
  }

  /**
   * Reads rows from `from` on, until the filter says that a seek gets to the next match faster.
   * Returns the key to seek.
   */
  private walk(): Buffer | 'end' | 'enough' | 'tooLarge' {
    let skipTo: Buffer | undefined
    let passed = 0
    for (const key of this.db.getKeys({ start: this.from, end: this.end })) {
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
      const value = this.read(key)
      assert(value !== null, 'nothing is written during a scan')
      if (value === 'tooLarge') return value
      this.rows.push([key.subarray(this.prefix.length), value])
      this.bytes += key.length + value.length
      if (this.bytes >= this.limits.bytesMax) return 'enough'
    }
    return 'end'
  }
}
