// The metadata (all that is declared) in LMDB, with a journal for the newest rows. It is read as a whole at
// a start. Only one thread may use it.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { nodeDisk } from '../files/disk.ts'
import { journalFile, metadataFolder } from '../files/layout.ts'
import type { RowLog } from '../files/thread-storage.ts'
import { findDamagedPages } from './lmdb-pages.ts'
import type { LmdbTable } from './lmdb-table.ts'
import { fileBytesOf, openTable, requireRoom, writeTable } from './lmdb-table.ts'
import { MetadataJournal } from './metadata-journal.ts'
import type { ChangeSink, Restoration } from './restoration.ts'
import { restore } from './restoration.ts'
import type { Row } from './row-batch.ts'
import { applyBatches } from './row-batch.ts'

/** The metadata can't be used. The text says which file is wrong and why. */
export class MetadataError extends Error {
  override readonly name = 'MetadataError'
}

export class Metadata {
  private readonly db: LmdbTable
  private readonly journal: MetadataJournal
  /** Rows that are in the journal, but not in LMDB. */
  private recent: Uint8Array[]

  /** Opens the metadata of a data directory, or creates it. Throws MetadataError. */
  constructor(dataDir: string) {
    const folder = metadataFolder(dataDir)
    const file = join(folder, 'data.mdb')
    const damage = existsSync(file) ? damageOf(file) : undefined
    if (damage !== undefined) throw new MetadataError(`${file} is damaged: ${damage}`)
    try {
      this.db = openTable(folder)
    } catch (error) {
      throw new MetadataError(`${file} cannot be opened: ${textOf(error)}`)
    }
    const journal = journalFile(dataDir)
    try {
      this.journal = new MetadataJournal(nodeDisk, journal)
    } catch (error) {
      throw new MetadataError(`${journal} cannot be used: ${textOf(error)}`)
    }
    this.recent = [...this.journal.found]
  }

  /** Everything that is stored. Changes are handed to `sink`, if there is one. */
  load(sink?: ChangeSink): Restoration {
    return restore(applyBatches(this.db.getRange(), this.recent), sink)
  }

  /** In the order of their keys. */
  *rowsFrom(start: Buffer | undefined): Generator<Row> {
    for (const row of applyBatches(this.db.getRange(start && { start }), this.recent))
      if (start === undefined || start.compare(row.key) <= 0) yield row
  }

  /** Writes batches (see RowBatch). All of them are on disk when it returns, or none after an error. */
  write(batches: readonly Uint8Array[]): void {
    const rows = Buffer.concat(batches)
    // Without the copy, a few bytes would keep a whole block of Node's buffer pool in memory.
    if (this.journal.append(rows)) this.recent.push(new Uint8Array(rows))
    else {
      // The journal has to be empty first, or its older rows would replace some of these after a crash.
      this.moveToTables()
      writeTable(this.db, [rows])
    }
  }

  /** Moves the rows of the journal to LMDB. If the disk refuses, the journal keeps them. */
  moveToTables(): void {
    if (this.recent.length === 0) return
    writeTable(this.db, this.recent)
    this.journal.clear()
    this.recent = []
  }

  async close(): Promise<void> {
    try {
      this.moveToTables()
    } catch {
      // The disk refuses. The journal keeps the rows until it does not.
    }
    this.journal.close()
    await this.db.close()
  }
}

export type KeptMetadata = Pick<Metadata, 'load' | 'write' | 'moveToTables' | 'close'>

/**
 * The leader of a cluster keeps the rows in a replicated file, and needs neither LMDB nor the journal. If the shards
 * have preloaded what was `found` in it, `load` has no changes for them.
 */
export function replicatedMetadata(rows: RowLog, found: Restoration | undefined): KeptMetadata {
  return {
    load: (sink) => found ?? restore(applyBatches([], rows.read()), sink),
    write: (batches) => rows.append(batches),
    moveToTables: () => {},
    close: async () => {},
  }
}

/** More than a transaction of ordinary declarations adds to the file. */
const roomBytes: number = 1024 * 1024

/** Whether LMDB's file in `folder` could grow. */
export function hasRoom(folder: string): boolean {
  try {
    requireRoom(folder, fileBytesOf(folder), roomBytes)
    return true
  } catch {
    return false
  }
}

function damageOf(file: string): string | undefined {
  try {
    return findDamagedPages(file)[0]
  } catch (error) {
    return textOf(error)
  }
}

function textOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
