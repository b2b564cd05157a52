// Opens and writes a table of LMDB, for the metadata and for the key-value store.

import { closeSync, openSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { RootDatabase } from 'lmdb'
import { open } from 'lmdb'
import { isOutOfDescriptors, nodeDisk } from '../files/disk.ts'
import { eachRow } from './row-batch.ts'
import { TransactionGate } from './transaction-gate.ts'

export type LmdbTable = RootDatabase<Buffer, Buffer>

/** Each of a table's two files has at least this size. */
const firstPagesBytes = 8192
const newTableBytes = 64 * 1024
/** A table needs four, and other threads may accept connections meanwhile. */
const spareDescriptors = 16

/** Throws unless a file in `folder` can grow so. It writes one, since the free space says nothing about quotas. */
export function requireRoom(folder: string, position: number, bytes: number): void {
  const path = join(folder, 'room')
  const fd = nodeDisk.open(path, true)
  try {
    nodeDisk.write(fd, Buffer.alloc(bytes), bytes, position)
    nodeDisk.sync(fd)
  } finally {
    nodeDisk.close(fd)
    nodeDisk.remove(path)
  }
}

export function fileBytesOf(folder: string): number {
  return statSync(join(folder, 'data.mdb')).size
}

function requireFileDescriptors(): void {
  const opened: number[] = []
  try {
    while (opened.length < spareDescriptors) opened.push(openSync('/', 'r'))
  } catch (error) {
    // A sandbox may forbid reading the root folder, which says nothing about descriptors.
    if (isOutOfDescriptors(error)) throw error
  } finally {
    for (const fd of opened) closeSync(fd)
  }
}

/** Opens the table in `folder`, or creates it. One that is scratch is thrown away after a crash, so it is not synced. */
export function openTable(folder: string, isScratch = false): LmdbTable {
  // The package lmdb (3.5.9) ends the process with SIGBUS if it cannot write the first pages of its files. Version 3.5.6
  // also crashed if it could not open them.
  requireFileDescriptors()
  nodeDisk.makeFolder(folder)
  const isNew = (name: string): boolean =>
    (statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0) < firstPagesBytes
  if (isNew('data.mdb') || isNew('lock.mdb')) requireRoom(folder, 0, newTableBytes)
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

/** The package returns a promise, but has closed the files by then, since all our transactions are synchronous. */
export function closeTable(table: LmdbTable): void {
  TransactionGate.current().run(() => void table.close())
}

/** Writes batches (see RowBatch) in one transaction, and returns when it is on disk. */
export function writeTable(table: LmdbTable, batches: Iterable<Uint8Array>): void {
  inTransaction(table, () => putRows(table, batches))
}

/** Returns when the changes of `work` are on disk. If it throws, none of them is stored. */
export function inTransaction<T>(table: LmdbTable, work: () => T): T {
  return TransactionGate.current().run(() => table.transactionSync(work))
}

/** This may be called only within `inTransaction`. */
export function putRows(table: LmdbTable, batches: Iterable<Uint8Array>): void {
  for (const batch of batches) {
    eachRow(batch, (key, value) => {
      if (value === undefined) table.removeSync(Buffer.from(key))
      else table.putSync(Buffer.from(key), Buffer.from(value))
    })
  }
}
