// The key-value store on disk, in which gateways keep rows, such as retained messages of MQTT. It
// has an LMDB environment of its own that is opened with the first request, so that even a million
// rows don't delay the start of a node.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { assert } from '../../../shared/assert.ts'
import type { KeyValueOp, Receipt } from '../../../shared/bus/control.ts'
import { largeValueBytes, pack, unpack } from '../../../shared/bus/control.ts'
import type { Answer, Replies } from '../../../shared/bus/replies.ts'
import { nodeDisk } from '../files/disk.ts'
import { keyValueFolder } from '../files/layout.ts'
import type { RowLog, RowNews } from '../files/thread-storage.ts'
import { collectTake, collectWrite, receiptTable, withoutChangedRows } from './key-value-changes.ts'
import { tableKey } from './key-value-key.ts'
import type { KeyValueRows } from './key-value-scan.ts'
import { readValue, scanRows } from './key-value-scan.ts'
import type { LmdbTable } from './lmdb-table.ts'
import {
  closeTable,
  fileBytesOf,
  inTransaction,
  openTable,
  putRows,
  writeTable,
} from './lmdb-table.ts'
import type { Row } from './row-batch.ts'
import { eachRow, RowBatch } from './row-batch.ts'
import { hasRoomForCopy, isSparse, removeTableCopy, TableCopy, usedBytesOf } from './table-copy.ts'
import { VhostUsage } from './vhost-usage.ts'

type Op<K extends KeyValueOp['op']> = Extract<KeyValueOp, { readonly op: K }>

export class KeyValueStore {
  /** The table has all rows. */
  private isComplete = false
  /** Gets the batches of each transaction that is stored. */
  onCommit: ((batches: readonly Uint8Array[]) => void) | undefined
  private readonly folder: string
  private db: LmdbTable | undefined
  /** In a cluster, the rows are kept here, and the table is completed from them when it is first used. */
  private readonly replicated: RowLog | undefined
  /** The changes of the transaction that is open, if there is one. */
  private uncommitted: Uint8Array[] | undefined
  private unreplicated: Uint8Array[] = []
  private hasPreloadFailed = false
  private readonly usage: VhostUsage = new VhostUsage()
  /** It is random, so that it differs from that of an earlier leader of a cluster. */
  private largeVersion = Math.random()
  private copy: TableCopy | undefined
  /** Why the last copy was given up, until `shrink` has reported that. */
  private copyError: unknown

  constructor(dataDir: string, replicated?: RowLog) {
    this.replicated = replicated
    this.folder = keyValueFolder(dataDir)
    this.db = undefined
  }

  /** While this is false, a request has to open the table before it changes anything. */
  get isOpen(): boolean {
    return this.isComplete && this.db !== undefined
  }

  /** A standby adds the next replicated rows to the table. Returns whether more are waiting. */
  preload(onFailure?: (error: unknown) => void): boolean {
    const news = this.hasPreloadFailed ? undefined : this.replicated?.peek()
    if (news === undefined) return false
    try {
      this.takeIn(news)
    } catch (error) {
      // The disk may be full. The first use begins again, and reports the error if it is still there.
      this.hasPreloadFailed = true
      onFailure?.(error)
    }
    return news.hasMore
  }

  /** Writes a batch (see RowBatch) as part of `transact`. */
  write(batch: Uint8Array): void {
    assert(this.uncommitted !== undefined, 'rows are written in a transaction')
    if (hasLargeValue(batch)) this.largeVersion = Math.random()
    putRows(this.opened(), [batch])
    this.uncommitted.push(batch)
  }

  /**
   * Gives the changes of `work` one commit, and its reads see them. If this throws, none of them is stored. In a
   * cluster they are safe only after `replicate`.
   */
  transact<T>(work: () => T): T {
    const batches: Uint8Array[] = []
    this.uncommitted = batches
    try {
      const result = inTransaction(this.opened(), work)
      this.withCopy(() => this.copy?.write(batches))
      this.onCommit?.(batches)
      if (this.replicated !== undefined) this.unreplicated = this.unreplicated.concat(batches)
      return result
    } catch (error) {
      this.usage.forget()
      throw error
    } finally {
      this.uncommitted = undefined
    }
  }

  /** Returns when a majority of the nodes has all changes. If this throws, the next call tries the same ones again. */
  replicate(): void {
    if (this.unreplicated.length === 0) return
    this.replicated?.append(this.unreplicated, this.allRows)
    this.unreplicated = []
  }

  /**
   * Gives the space of deleted rows back to the file system, a step at a time. Returns whether further steps have to
   * follow. If one fails, the table stays as it is.
   */
  shrink(onFailure: (error: unknown) => void): boolean {
    if (this.copy === undefined && this.copyError === undefined) this.beginCopy()
    this.withCopy(() => {
      if (!this.copy?.step()) return
      this.db = undefined
      this.copy.replaceOriginal()
      this.endCopy()
    })
    if (this.copyError !== undefined) onFailure(this.copyError)
    this.copyError = undefined
    return this.copy !== undefined
  }

  /** A request that changes rows has to be part of `transact`. */
  run(op: KeyValueOp): Answer<KeyValueOp['op']> {
    const { largeVersion } = this
    if (op.op === 'keyValueGet') return { values: this.get(op), largeVersion }
    if (op.op === 'keyValueScan') return { ...this.scan(op), largeVersion }
    if (op.op === 'keyValueTake') return { value: this.take(op) }
    return this.writeOnce(op)
  }

  get({ table, keys, valueBytesMax }: Op<'keyValueGet'>): (Buffer | null | 'tooLarge')[] {
    if (this.isBlank()) return keys.map(() => null)
    return keys.map((key) => readValue(this.opened(), tableKey(table, key), valueBytesMax))
  }

  /** Returns a row and removes it. */
  take(op: Op<'keyValueTake'>): Buffer | null {
    const { table, key, receipt } = op
    const taken = this.findReceipt(receipt)
    if (taken !== null) return taken
    const value = this.find(table, key)
    if (value === null) return null
    const removal = new RowBatch()
    collectTake(op, value, removal)
    this.write(removal.take())
    return value
  }

  scan(op: Op<'keyValueScan'>): KeyValueRows {
    return this.isBlank() ? { rows: [], next: null } : scanRows(this.opened(), op)
  }

  /** In the order of their keys. */
  rowsFrom(start: Buffer | undefined): Iterable<Row> {
    return this.isBlank() ? [] : this.opened().getRange(start && { start })
  }

  async close(): Promise<void> {
    this.withCopy(() => this.endCopy())
    await this.db?.close()
  }

  private readonly allRows = (): Iterable<Row> => this.opened().getRange()

  private beginCopy(): void {
    if (!this.isComplete) return
    const { folder, replicated } = this
    const db = this.table()
    const usedBytes = usedBytesOf(db)
    if (!hasRoomForCopy(folder, usedBytes)) return
    if (replicated !== undefined && isSparse(replicated.size(), usedBytes))
      replicated.compact(this.allRows)
    if (!isSparse(fileBytesOf(folder), usedBytes)) return
    this.withCopy(() => {
      this.copy = new TableCopy(folder, db, replicated !== undefined)
    })
  }

  /** An error of the copy ends only the copy. */
  private withCopy(work: () => void): void {
    try {
      work()
    } catch (error) {
      this.copyError ??= error
      if (this.copy !== undefined) this.withCopy(() => this.endCopy())
    }
  }

  private endCopy(): void {
    const { copy } = this
    this.copy = undefined
    copy?.remove()
  }

  /** If earlier rows count no longer, the table gets a new file, since the old one would keep its size. */
  private takeIn({ batches, isFromStart }: Pick<RowNews, 'batches' | 'isFromStart'>): void {
    if (isFromStart) {
      if (this.db !== undefined) closeTable(this.db)
      this.db = undefined
      nodeDisk.removeFolder(this.folder)
    }
    writeTable(this.table(), batches)
  }

  private writeOnce(op: Op<'keyValueWrite'>): Replies['keyValueWrite'] {
    const answered = this.findReceipt(op.receipt)
    if (answered !== null) return answered.length === 0 ? {} : unpack(answered)
    const wanted = withoutChangedRows(op, (key) => this.find(op.table, key))
    const { admitted, reply } = this.usage.admit(this.opened(), wanted)
    const batch = new RowBatch()
    collectWrite(admitted, batch, reply.refused && pack(reply))
    if (!batch.isEmpty()) this.write(batch.take())
    return reply
  }

  private findReceipt(receipt: Receipt | undefined): Buffer | null {
    return receipt === undefined ? null : this.find(receiptTable, Buffer.from(receipt.key))
  }

  private find(table: string, key: Uint8Array): Buffer | null {
    return this.isBlank() ? null : (this.opened().getBinary(tableKey(table, key)) ?? null)
  }

  /** Whether nothing was ever written. Then a read need not create the file. */
  private isBlank(): boolean {
    if (this.db !== undefined) return false
    if (this.replicated !== undefined) return this.replicated.size() === 0
    return !existsSync(join(this.folder, 'data.mdb'))
  }

  private opened(): LmdbTable {
    const { replicated } = this
    if (!this.isComplete) {
      if (replicated === undefined) removeTableCopy(this.folder)
      else if (this.hasPreloadFailed) this.takeIn({ batches: replicated.read(), isFromStart: true })
      else this.takeIn(replicated.readRest())
    }
    const table = this.table()
    this.isComplete = true
    return table
  }

  private table(): LmdbTable {
    this.db ??= openTable(this.folder, this.replicated !== undefined)
    return this.db
  }
}

function hasLargeValue(batch: Uint8Array): boolean {
  let found = false
  if (batch.length > largeValueBytes) {
    eachRow(batch, (_key, value) => {
      found ||= (value?.length ?? 0) > largeValueBytes
    })
  }
  return found
}
