// Opens and writes a table of LMDB, for the metadata and for the key-value store.

import type { RootDatabase } from 'lmdb'
import { open } from 'lmdb'
import { nodeDisk } from '../files/disk.ts'
import { eachRow } from './row-batch.ts'
import { TransactionGate } from './transaction-gate.ts'

export type LmdbTable = RootDatabase<Buffer, Buffer>

/** Opens the table in `folder`, or creates it. One that is scratch is thrown away after a crash, so it is not synced. */
export function openTable(folder: string, isScratch = false): LmdbTable {
  nodeDisk.makeFolder(folder)
  const table = TransactionGate.current().run(() =>
    open<Buffer, Buffer>({
      path: folder,
      noSubdir: false,
      encoding: 'binary',
      keyEncoding: 'binary',
      cache: false,
      // Without it, a transaction is on disk when it returns.
      overlappingSync: false,
      noSync: isScratch,
    }),
  )
  // LMDB syncs its file, but not the entry in the folder.
  if (!isScratch) nodeDisk.syncFolder(folder)
  return table
}

/** Writes batches (see RowBatch) in one transaction, and returns when it is on disk. */
export function writeTable(
  table: LmdbTable,
  batches: Iterable<Uint8Array>,
  replacesAll = false,
): void {
  const write = (): void => {
    if (replacesAll) table.clearSync()
    for (const batch of batches) {
      eachRow(batch, (key, value) => {
        if (value === undefined) table.removeSync(Buffer.from(key))
        else table.putSync(Buffer.from(key), Buffer.from(value))
      })
    }
  }
  TransactionGate.current().run(() => table.transactionSync(write))
}
