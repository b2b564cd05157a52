// Applies file ops to a folder. No op but `rename` depends on what the files contain, and a missing file or
// folder is created. So a run of ops without a rename can be applied again after a crash, with the same result.

import { close, closeSync, fsync, linkSync, mkdirSync, openSync, readFileSync } from 'node:fs'
import { dirname, join, sep } from 'node:path'
import { promisify } from 'node:util'
import { descriptorBudget } from '../../../shared/system/descriptor-budget.ts'
import type { Disk } from '../../store/files/disk.ts'
import { exists, isOutOfDescriptors } from '../../store/files/disk.ts'
import type { FileOp } from './file-op.ts'
import { FileOpKind } from './file-op.ts'

export class FileTree {
  private readonly disk: Disk
  private readonly folder: string
  private readonly openFiles: Map<string, number> = new Map()
  /** By folder, the files that were closed only for `openFilesMax`. Opening one again does not change its folder. */
  private readonly evicted: Map<string, Set<string>> = new Map()
  /** The files and folders that are not synced, each with the number of the op that changed it last. */
  private readonly unsynced: Map<string, number> = new Map()
  /**
   * The paths that are being synced in the background, by a descriptor that was opened before. The system reports a
   * lost write to each descriptor that was open at the time, but not to one that `sync` would open afterwards.
   */
  private readonly syncing: Map<number, string> = new Map()
  /** All later syncs fail with it. */
  private closeError: unknown
  private applied = 0

  constructor(disk: Disk, folder: string) {
    this.disk = disk
    this.folder = folder
    disk.makeFolder(folder)
  }

  /** Throws if the disk refuses. The op may then be applied again. */
  apply({ kind, path: relative, position, data }: Required<FileOp>): void {
    const { disk } = this
    this.applied++
    const path = this.resolve(relative)
    if (kind === FileOpKind.write) disk.write(this.toChange(path), data, data.length, position)
    else if (kind === FileOpKind.zeros) this.writeZeros(this.toChange(path), position, data)
    else if (kind === FileOpKind.create) this.toChange(path)
    else if (kind === FileOpKind.truncate) disk.truncate(this.toChange(path), position)
    else if (kind === FileOpKind.makeFolder) this.makeFolder(path)
    else if (kind === FileOpKind.remove) disk.remove(this.forgetFile(path))
    else if (kind === FileOpKind.removeFolder) disk.removeFolder(this.forget(path))
    else if (kind === FileOpKind.rename) {
      const to = this.forget(this.resolve(Buffer.from(data).toString()))
      // If it is missing, it was renamed before a crash.
      if (exists(this.forget(path))) disk.rename(path, to)
    } else throw new Error(`the replication log has an op of the unknown kind ${kind}`)
  }

  /** Replaces a file by a hard link to the one with the same name in another folder, which may not be synced yet. */
  linkFrom(folder: string, relative: string): void {
    this.applied++
    const path = this.resolve(relative)
    this.disk.remove(this.forgetFile(path))
    linkSync(join(folder, relative), path)
    this.unsynced.set(path, this.applied)
  }

  /** Makes all that was applied durable, except in the files for which `mayWait` holds. Returns whether that was all. */
  sync(mayWait?: (relative: string) => boolean): boolean {
    if (this.closeError !== undefined) throw this.closeError
    const waits = (path: string) => mayWait?.(path.slice(this.folder.length + sep.length))
    for (const [fd, path] of this.syncing) if (!waits(path)) this.disk.sync(fd)
    for (const path of this.unsynced.keys()) {
      if (waits(path)) continue
      // `syncFolder` syncs whatever is at a path.
      if (exists(path)) this.disk.syncFolder(path)
      this.unsynced.delete(path)
    }
    return this.unsynced.size === 0
  }

  /** Makes all that was applied durable, while further ops are applied. */
  async syncInBackground(syncPath: SyncPath = syncIfThere, atOnce = 1): Promise<void> {
    const left = [...this.unsynced].values()
    const syncRest = async (): Promise<void> => {
      for (const [path, changed] of left) {
        if (this.unsynced.has(path) && exists(path)) await this.syncOne(path, syncPath)
        if (this.unsynced.get(path) === changed) this.unsynced.delete(path)
      }
    }
    const ends = await Promise.allSettled(Array.from({ length: atOnce }, syncRest))
    if (this.closeError !== undefined) throw this.closeError
    const errors = ends.flatMap((end) => (end.status === 'rejected' ? [end.reason] : []))
    // The system reports a failed sync only once, so a harmless error must not hide it.
    if (errors.length > 0) throw errors.find((error) => !isOutOfDescriptors(error)) ?? errors[0]
  }

  close(): void {
    for (const [path, fd] of this.openFiles) this.closeFile(path, fd)
  }

  private async syncOne(path: string, syncPath: SyncPath): Promise<void> {
    const fd = openSync(path, 'r')
    this.syncing.set(fd, path)
    try {
      await syncPath(path)
    } finally {
      this.syncing.delete(fd)
      // If the file was removed meanwhile, this frees its space, which the main thread must not wait for.
      close(fd, () => {})
    }
  }

  /** A close that fails has freed the descriptor all the same, and may stand for a lost write. */
  private closeFile(path: string, fd: number): void {
    this.openFiles.delete(path)
    try {
      this.disk.close(fd)
    } catch (error) {
      this.closeError ??= error
    }
  }

  private resolve(relative: string): string {
    const path = join(this.folder, relative)
    if (isWithin(this.folder, path)) return path
    throw new Error(`the replication log names ${relative}, which is outside of the replica`)
  }

  /** `Disk.makeFolder` would sync at once, and one block may make thousands of folders. */
  private makeFolder(path: string): void {
    this.disk.makeFolder(dirname(path))
    if (!exists(path)) mkdirSync(path, 0o700)
    this.unsynced.set(dirname(path), this.applied)
  }

  /** Zeros behind the end of the file become a hole, which costs no writes. */
  private writeZeros(fd: number, position: number, zeros: Uint8Array): void {
    const within = Math.min(zeros.length, this.disk.size(fd) - position)
    if (within > 0) this.disk.write(fd, zeros, within, position)
    if (within < zeros.length) this.disk.truncate(fd, position + zeros.length)
  }

  private toChange(path: string): number {
    const fd = this.descriptor(path)
    this.unsynced.set(path, this.applied)
    return fd
  }

  private descriptor(path: string): number {
    const known = this.openFiles.get(path)
    if (known !== undefined) return known
    if (this.openFiles.size >= descriptorBudget(readFileSync).replicaFilesMax) {
      for (const file of this.openFiles.keys()) {
        const folder = dirname(file)
        this.evicted.set(folder, (this.evicted.get(folder) ?? new Set<string>()).add(file))
      }
      this.close()
    }
    if (!this.evicted.get(dirname(path))?.delete(path)) {
      this.disk.makeFolder(dirname(path))
      this.unsynced.set(dirname(path), this.applied)
    }
    const fd = this.disk.open(path, true)
    this.openFiles.set(path, fd)
    return fd
  }

  /** To be called for a file or folder that is about to lose its name. Returns `path`. */
  private forget(path: string): string {
    for (const folder of this.evicted.keys())
      if (isWithin(path, folder)) this.evicted.delete(folder)
    for (const [file, fd] of this.openFiles) if (isWithin(path, file)) this.closeFile(file, fd)
    return this.forgetFile(path)
  }

  /** The same without a search, since retention may remove thousands of files. */
  private forgetFile(path: string): string {
    this.evicted.get(dirname(path))?.delete(path)
    const fd = this.openFiles.get(path)
    if (fd !== undefined) this.closeFile(path, fd)
    this.unsynced.set(dirname(path), this.applied)
    return path
  }
}

export type SyncPath = (path: string) => Promise<void>

const syncFile = promisify(fsync)

/** Only the sync itself is asynchronous, since each turn of the event loop is long on a busy node. */
export async function syncIfThere(path: string): Promise<void> {
  try {
    const fd = openSync(path, 'r')
    await syncFile(fd).finally(() => closeSync(fd))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
  }
}

function isWithin(folder: string, path: string): boolean {
  return path === folder || (path[folder.length] === sep && path.startsWith(folder))
}
