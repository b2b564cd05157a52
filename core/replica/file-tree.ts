// Applies file ops to a folder. No op but `rename` depends on what the files contain, and a missing file or
// folder is created. So a run of ops without a rename can be applied again after a crash, with the same result.

import { existsSync } from 'node:fs'
import { dirname, join, sep } from 'node:path'
import type { Disk } from '../store/files/disk.ts'
import type { FileOp } from './file-op.ts'
import { FileOpKind } from './file-op.ts'

const openFilesMax = 256

export class FileTree {
  private readonly disk: Disk
  private readonly folder: string
  private readonly openFiles: Map<string, number> = new Map()
  private readonly unsyncedFiles: Set<string> = new Set()
  private readonly unsyncedFolders: Set<string> = new Set()

  constructor(disk: Disk, folder: string) {
    this.disk = disk
    this.folder = folder
    disk.makeFolder(folder)
  }

  /** Throws if the disk refuses. The op may then be applied again. */
  apply({ kind, path: relative, position, data }: Required<FileOp>): void {
    const { disk } = this
    const path = this.resolve(relative)
    if (kind === FileOpKind.write) disk.write(this.toChange(path), data, data.length, position)
    else if (kind === FileOpKind.zeros) this.writeZeros(this.toChange(path), position, data)
    else if (kind === FileOpKind.create) this.toChange(path)
    else if (kind === FileOpKind.truncate) disk.truncate(this.toChange(path), position)
    else if (kind === FileOpKind.makeFolder) disk.makeFolder(path)
    else if (kind === FileOpKind.remove) disk.remove(this.forget(path))
    else if (kind === FileOpKind.removeFolder) disk.removeFolder(this.forget(path))
    else if (kind === FileOpKind.rename) {
      const to = this.forget(this.resolve(Buffer.from(data).toString()))
      // If it is missing, it was renamed before a crash.
      if (existsSync(this.forget(path))) disk.rename(path, to)
    } else throw new Error(`the replication log has an op of the unknown kind ${kind}`)
  }

  /** Makes all that was applied durable. */
  sync(): void {
    for (const path of this.unsyncedFiles) this.disk.sync(this.descriptor(path))
    this.unsyncedFiles.clear()
    for (const path of this.unsyncedFolders) if (existsSync(path)) this.disk.syncFolder(path)
    this.unsyncedFolders.clear()
  }

  close(): void {
    for (const fd of this.openFiles.values()) this.disk.close(fd)
    this.openFiles.clear()
  }

  private resolve(relative: string): string {
    const path = join(this.folder, relative)
    if (isWithin(this.folder, path)) return path
    throw new Error(`the replication log names ${relative}, which is outside of the replica`)
  }

  /** Zeros behind the end of the file become a hole, which costs no writes. */
  private writeZeros(fd: number, position: number, zeros: Uint8Array): void {
    const within = Math.min(zeros.length, this.disk.size(fd) - position)
    if (within > 0) this.disk.write(fd, zeros, within, position)
    if (within < zeros.length) this.disk.truncate(fd, position + zeros.length)
  }

  private toChange(path: string): number {
    const fd = this.descriptor(path)
    this.unsyncedFiles.add(path)
    return fd
  }

  private descriptor(path: string): number {
    const known = this.openFiles.get(path)
    if (known !== undefined) return known
    if (this.openFiles.size >= openFilesMax) this.close()
    this.disk.makeFolder(dirname(path))
    const fd = this.disk.open(path, true)
    this.openFiles.set(path, fd)
    this.unsyncedFolders.add(dirname(path))
    return fd
  }

  /** To be called for a file or folder that is about to lose its name. Returns `path`. */
  private forget(path: string): string {
    for (const [file, fd] of this.openFiles) {
      if (!isWithin(path, file)) continue
      this.openFiles.delete(file)
      this.disk.close(fd)
    }
    for (const file of this.unsyncedFiles) if (isWithin(path, file)) this.unsyncedFiles.delete(file)
    this.unsyncedFolders.add(dirname(path))
    return path
  }
}

function isWithin(folder: string, path: string): boolean {
  return path === folder || path.startsWith(folder + sep)
}
