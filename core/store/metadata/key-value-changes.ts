// The rows that a change of the key-value store writes. In a cluster, these include its receipt
// (core/cluster/failover/receipts.ts).

import { hash } from 'node:crypto'
import type { OpOf, Receipt } from '../../../shared/bus/control.ts'
import { tableKey } from './key-value-key.ts'
import type { RowBatch } from './row-batch.ts'

export const receiptTable = 'receipts'

/** The receipt keeps `answer`. */
export function collectWrite(
  { table, rows, receipt }: OpOf<'keyValueWrite'>,
  batch: RowBatch,
  answer: Uint8Array = new Uint8Array(0),
): void {
  for (const [key, value] of rows) {
    if (value === null) batch.remove(tableKey(table, key))
    else batch.put(tableKey(table, key), value)
  }
  collectReceipt(receipt, answer, batch)
}

/** Leaves out the rows that `ifHeads` or `ifDigests` protects. `find` reads a row of the op's table. */
export function withoutChangedRows(
  op: OpOf<'keyValueWrite'>,
  find: (key: Uint8Array) => Buffer | null,
): OpOf<'keyValueWrite'> {
  const rows = op.rows.filter(([key], index) => {
    const digest = op.ifDigests?.[index]
    if (digest !== undefined) return hash('sha256', find(key) ?? '', 'buffer').equals(digest)
    const head = op.ifHeads?.[index]
    return head === undefined || find(key)?.subarray(0, head.length).equals(head)
  })
  return { ...op, rows }
}

/** The receipt keeps the value that was taken. */
export function collectTake(op: OpOf<'keyValueTake'>, value: Uint8Array, batch: RowBatch): void {
  batch.remove(tableKey(op.table, op.key))
  collectReceipt(op.receipt, value, batch)
}

function collectReceipt(receipt: Receipt | undefined, value: Uint8Array, batch: RowBatch): void {
  if (receipt === undefined) return
  batch.put(tableKey(receiptTable, Buffer.from(receipt.key)), value)
  for (const key of receipt.spent) batch.remove(tableKey(receiptTable, Buffer.from(key)))
}
