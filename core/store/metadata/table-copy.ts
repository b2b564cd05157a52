// The file of an LMDB table never shrinks. So the rows of a table that is mostly empty are copied to a new file, which
// then replaces it. That is done in steps, and the table is used meanwhile: its writes go to the copy too.

import { join } from 'node:path'
import { nodeDisk } from '../files/disk.ts'
import type { LmdbTable } from './lmdb-table.ts'
import { closeTable, openTable, writeTable } from './lmdb-table.ts'
import { RowBatch } from './row-batch.ts'

/** Requests wait for one step, which ends at this many bytes or rows. */
const stepBytes = 4 * 1024 * 1024
const stepRows = 5000
const wastedBytesMin = 16 * 1024 * 1024
/** The copy can have emptier pages than the table, and has to leave room for what else is written meanwhile. */
const spaceFactor = 3

interface TableStats {
  readonly pageSize: number
  readonly treeBranchPageCount: number
  readonly treeLeafPageCount: number
  readonly overflowPages: number
}

/** The size of the pages that have rows. */
export function usedBytesOf(table: LmdbTable): number {
  const stats = table.getStats() as TableStats
  return (
    (stats.treeBranchPageCount + stats.treeLeafPageCount + stats.overflowPages) * stats.pageSize
  )
}

/** Whether so much of a file is unused that a new one is worth the work. */
export function isSparse(fileBytes: number, usedBytes: number): boolean {
  return fileBytes > 2 * usedBytes + wastedBytesMin
}

export function hasRoomForCopy(folder: string, usedBytes: number): boolean {
  return nodeDisk.freeBytes(folder) > spaceFactor * usedBytes + stepBytes
}

/** Backups leave out names that begin with `spare-`. */
const copyFolder = (folder: string): string => join(folder, 'spare-table')

/** Removes the copy that a crash has left. */
export function removeTableCopy(folder: string): void {
  nodeDisk.removeFolder(copyFolder(folder))
}

export class TableCopy {
  private readonly folder: string
  private readonly original: LmdbTable
  private readonly copy: LmdbTable
  /** The key of the first row that is not copied yet. */
  private next: Buffer | undefined

  constructor(folder: string, original: LmdbTable, isScratch: boolean) {
    this.folder = folder
    this.original = original
    removeTableCopy(folder)
    this.copy = openTable(copyFolder(folder), isScratch)
  }

  /** Copies the next rows. Returns whether that was all. */
  step(): boolean {
    const batch = new RowBatch()
    const range = this.original.getRange(this.next === undefined ? {} : { start: this.next })
    let rows = 0
    this.next = undefined
    for (const { key, value } of range) {
      if (batch.size >= stepBytes || ++rows > stepRows) {
        this.next = Buffer.from(key)
        break
      }
      batch.put(key, value)
    }
    this.write([batch.take()])
    return this.next === undefined
  }

  write(batches: readonly Uint8Array[]): void {
    writeTable(this.copy, batches)
  }

  /** Closes both tables, and gives the copy the name of the original. `openTable` makes that durable. */
  replaceOriginal(): void {
    closeTable(this.original)
    closeTable(this.copy)
    nodeDisk.rename(join(copyFolder(this.folder), 'data.mdb'), join(this.folder, 'data.mdb'))
  }

  /** Removes what is left of the copy. */
  remove(): void {
    closeTable(this.copy)
    removeTableCopy(this.folder)
  }
}
