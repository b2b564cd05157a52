// The files of a standby. They go from one state that can be promoted to the next in a *step*: a spool of blocks, and
// the new copies that these make exact. A step counts once its spool is synced and has the name `changes`. After a
// crash, a step that counts is carried out again, and all else is thrown away. So no primary is needed for that.

import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { nodeDisk } from '../../../store/files/disk.ts'
import {
  replicaFiles,
  replicaFolder,
  rowsFile,
  standbyFolder,
} from '../../../store/files/layout.ts'
import type { BlockId } from '../../../store/format/feed-record.ts'
import { isBefore } from '../../../store/format/feed-record.ts'
import { decodeOp, splitOps } from '../../replica/file-op.ts'
import { syncIfThere } from '../../replica/file-tree.ts'
import { Replica } from '../../replica/replica.ts'
import { RowFile } from '../../replica/row-file.ts'
import type { SnapshotSource, SnapshotWatcher } from '../../replica/snapshot.ts'
import { receiveSnapshot } from '../../replica/snapshot.ts'
import { rowsOpKind } from '../../replica/tap.ts'
import { readSpool, Spool } from './spool.ts'
import { emptyScratch } from './standby-folder.ts'

/** So many bytes of rows share one record and one sync. */
const rowBytesPerAppend: number = 8 * 1024 * 1024
/** Polls go on while a long step is carried out, or the primary would forget what they have to fetch. */
const turnMs = 10

export class StandbyStore {
  private readonly dataDir: string
  private readonly folder: string
  private readonly groups: readonly number[]
  private readonly onBroken: (error: unknown) => void
  private readonly replicas: Map<number, Replica> = new Map()
  private readonly tables: Map<string, RowFile> = new Map()
  private scratch = ''
  private spools = 0

  /** After `onBroken`, the process has to end. */
  constructor(dataDir: string, groups: number, onBroken: (error: unknown) => void) {
    this.dataDir = dataDir
    this.folder = standbyFolder(dataDir)
    this.groups = Array.from({ length: groups }, (_, group) => group)
    this.onBroken = onBroken
  }

  /** Finishes the step that counts, if there is one, and forgets any other. It has to come first, and after any error. */
  async recover(): Promise<void> {
    this.scratch = emptyScratch(this.dataDir)
    if (existsSync(this.changes)) await this.carryOut()
    for (const group of this.groups) await rm(this.copyOf(group), { recursive: true, force: true })
  }

  /** The last block in the files of each group; undefined before its first copy. */
  positions(): (BlockId | undefined)[] {
    return this.groups
      .map((group) => this.replica(group).id)
      .map((id) => (id.epoch ? id : undefined))
  }

  newSpool(): Spool {
    return new Spool(join(this.scratch, `changes-${++this.spools}`))
  }

  /** Receives a copy for the next step, and returns the block at which it is exact. No step may be under way. */
  async receiveCopy(
    group: number,
    source: SnapshotSource,
    watcher: SnapshotWatcher,
  ): Promise<BlockId> {
    const [copy, known] = [this.copyOf(group), replicaFolder(this.folder, group)]
    const position = await receiveSnapshot(nodeDisk, copy, this.scratch, source, watcher, known)
    return position.exactAt ?? position.id
  }

  async step(spool: Spool): Promise<void> {
    spool.close()
    await this.sync(spool.path)
    nodeDisk.rename(spool.path, this.changes)
    await this.carryOut()
  }

  close(): void {
    for (const group of this.groups) this.closeGroup(group)
  }

  private get changes(): string {
    return join(this.folder, 'changes')
  }

  private copyOf(group: number): string {
    return join(this.folder, `copy-${group}`)
  }

  private replica(group: number): Replica {
    const events = { onApplied: () => {}, onBroken: this.onBroken }
    return this.replicas.getOrInsertComputed(
      group,
      () => new Replica(nodeDisk, replicaFolder(this.folder, group), events),
    )
  }

  private closeGroup(group: number): void {
    this.replicas.get(group)?.close()
    this.replicas.delete(group)
    for (const table of this.tables.values()) table.close()
    this.tables.clear()
  }

  /** The system reports a lost write only once, so a second attempt would prove nothing. */
  private readonly sync = (path: string): Promise<void> =>
    syncIfThere(path).catch((error) => {
      if ((error as NodeJS.ErrnoException).syscall === 'fsync') this.onBroken(error)
      throw error
    })

  private async carryOut(): Promise<void> {
    await this.sync(this.folder)
    for (const group of this.groups) if (existsSync(this.copyOf(group))) await this.adoptCopy(group)
    const changed = await this.applyChanges()
    for (const replica of changed) await replica.checkpointInBackground(this.sync)
    await rm(this.changes)
  }

  private async adoptCopy(group: number): Promise<void> {
    const [replica, old] = [replicaFolder(this.folder, group), join(this.scratch, 'old')]
    this.closeGroup(group)
    if (existsSync(replica)) nodeDisk.rename(replica, old)
    nodeDisk.rename(this.copyOf(group), replica)
    await this.sync(this.folder)
    await rm(old, { recursive: true, force: true })
  }

  /** Rows are appended again if the step is repeated, which leaves the same latest values. */
  private async applyChanges(): Promise<Set<Replica>> {
    const changed = new Set<Replica>()
    const rows = new Map<string, { readonly pieces: Uint8Array[]; bytes: number }>()
    let turnAt = performance.now() + turnMs
    for (const { group, id, ops: words } of readSpool(this.changes)) {
      const { rowOps = [], fileOps = [] } = Object.groupBy(splitOps(words), ([first = 0]) =>
        (first & 255) === rowsOpKind ? 'rowOps' : 'fileOps',
      )
      const replica = this.replica(group)
      if (isBefore(replica.id, id)) replica.writeOps(id, [], fileOps)
      changed.add(replica)
      for (const { path: table, position: bytesToCome, data } of rowOps.map(decodeOp)) {
        const gathered = rows.getOrInsert(table, { pieces: [], bytes: 0 })
        // A view would keep the whole block in memory.
        gathered.pieces.push(new Uint8Array(data))
        gathered.bytes += data.length
        if (bytesToCome > 0 || gathered.bytes < rowBytesPerAppend) continue
        this.table(table).append(gathered.pieces)
        rows.delete(table)
      }
      if (performance.now() < turnAt) continue
      await nextTurn()
      turnAt = performance.now() + turnMs
    }
    for (const [table, { pieces }] of rows) this.table(table).append(pieces)
    // A file of rows may have been replaced by a smaller one.
    if (this.tables.size > 0) await this.sync(this.registryFiles)
    return changed
  }

  private get registryFiles(): string {
    return replicaFiles(replicaFolder(this.folder))
  }

  private table(name: string): RowFile {
    return this.tables.getOrInsertComputed(
      name,
      () => new RowFile(nodeDisk, rowsFile(this.registryFiles, name)),
    )
  }
}
