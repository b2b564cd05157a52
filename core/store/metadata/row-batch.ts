// Changed rows on their way to the thread that writes them: one buffer, so that handing it over
// copies nothing.
//
//   key size (u32) | value size (u32; removed rows: 0xffffffff) | key | value     ... and the next

const headBytes = 8
const firstBytes = 1024
/** A larger buffer is not used again, or one huge transaction would take its memory for good. */
const keptBytesMax = 1024 * 1024
const removed = 0xffffffff

/** Gathers rows that are written in one transaction. */
export class RowBatch {
  size: number
  private bytes: Uint8Array<ArrayBuffer>

  constructor() {
    this.bytes = new Uint8Array(firstBytes)
    this.size = 0
  }

  isEmpty(): boolean {
    return this.size === 0
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.append(key, value)
  }

  remove(key: Uint8Array): void {
    this.append(key, undefined)
  }

  /** Returns the gathered rows in a buffer of their size, and empties the batch. */
  take(): Uint8Array<ArrayBuffer> {
    const taken = this.bytes.slice(0, this.size)
    this.size = 0
    if (this.bytes.length > keptBytesMax) this.bytes = new Uint8Array(firstBytes)
    return taken
  }

  private append(key: Uint8Array, value: Uint8Array | undefined): void {
    const end = this.size + headBytes + key.length + (value?.length ?? 0)
    if (end > this.bytes.length) {
      const larger = new Uint8Array(Math.max(end, this.bytes.length * 2))
      larger.set(this.bytes.subarray(0, this.size))
      this.bytes = larger
    }
    const view = new DataView(this.bytes.buffer)
    view.setUint32(this.size, key.length)
    view.setUint32(this.size + 4, value === undefined ? removed : value.length)
    this.bytes.set(key, this.size + headBytes)
    if (value !== undefined) this.bytes.set(value, end - value.length)
    this.size = end
  }
}

/**
 * Calls `onRow` for each row of a batch, in order. `value` is undefined if the row is to be
 * removed.
 */
export function eachRow(
  batch: Uint8Array,
  onRow: (key: Uint8Array, value: Uint8Array | undefined) => void,
): void {
  const view = new DataView(batch.buffer, batch.byteOffset, batch.byteLength)
  let at = 0
  while (at < batch.length) {
    const keyEnd = at + headBytes + view.getUint32(at)
    const size = view.getUint32(at + 4)
    const end = size === removed ? keyEnd : keyEnd + size
    const value = size === removed ? undefined : batch.subarray(keyEnd, end)
    onRow(batch.subarray(at + headBytes, keyEnd), value)
    at = end
  }
}

export interface Row {
  readonly key: Uint8Array
  readonly value: Uint8Array
}

/** What a series of batches has done to one row. */
export interface ChangedRow {
  readonly key: Uint8Array
  /** The key as Latin-1. Such texts have the order of the keys, and are compared much faster. */
  readonly text: string
  /** Undefined if the row is gone in the end. */
  readonly value: Uint8Array | undefined
  /** This is true also if the row was written again afterwards. */
  readonly wasRemoved: boolean
}

/** In the order of their keys. */
export function changedRows(batches: readonly Uint8Array[]): ChangedRow[] {
  const changed = new Map<string, ChangedRow>()
  for (const { buffer, byteOffset, length } of batches) {
    const bytes = Buffer.from(buffer, byteOffset, length)
    eachRow(bytes, (key, value) => {
      const text = (key as Buffer).toString('latin1')
      const wasRemoved = value === undefined || changed.get(text)?.wasRemoved === true
      changed.set(text, { key, text, value, wasRemoved })
    })
  }
  return [...changed.values()].sort((a, b) => (a.text < b.text ? -1 : 1))
}

/** The rows after `batches` were applied to them. Both are in the order of their keys. */
export function* applyBatches(rows: Iterable<Row>, batches: readonly Uint8Array[]): Generator<Row> {
  const sorted = changedRows(batches)
  let next = 0
  for (const row of rows) {
    let order = -1
    for (; next < sorted.length && order < 0; next++) {
      const { key, value } = sorted[next] as ChangedRow
      order = Buffer.compare(key, row.key)
      if (order > 0) break
      if (value !== undefined) yield { key, value }
    }
    if (order !== 0) yield row
  }
  for (const { key, value } of sorted.slice(next)) if (value !== undefined) yield { key, value }
}
