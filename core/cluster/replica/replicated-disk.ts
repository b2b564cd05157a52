// The disk of a thread on the leader. It changes no file itself: changes go through the feed, and come back
// when a majority of the nodes has them. A sync waits for that. So does a read, which then uses the local files.
//
// One commit may open thousands of streams, and cannot afford a round trip for each. So their files and folders
// are created with the next sync, and reading or syncing one waits only if that very one has changes.

import { existsSync, openSync } from 'node:fs'
import { join, relative, sep } from 'node:path'
import { assert } from '../../../shared/assert.ts'
import type { Disk } from '../../store/files/disk.ts'
import { nodeDisk } from '../../store/files/disk.ts'
import { isStreamPath } from '../../store/files/layout.ts'
import { FileOpKind, writeOps } from './file-op.ts'
import { PendingOps } from './pending-ops.ts'
import type { WriteBuffer } from './write-buffer.ts'

interface OpenFile {
  /** The path from the replicated folder on. */
  name: string
  /** A new file of a stream has none until it is read. */
  fd: number | undefined
}

export function replicatedDisk(folder: string, buffer: Pick<WriteBuffer, 'add' | 'commit'>): Disk {
  const files = new Map<number, OpenFile>()
  let lastHandle = 0
  const pending = new PendingOps(folder, buffer)
  const prefix = join(folder, sep)
  // `relative` takes longer than opening the file.
  const nameOf = (path: string): string =>
    path.startsWith(prefix) ? path.slice(prefix.length) : relative(folder, path)
  const fileOf = (handle: number): OpenFile => {
    const file = files.get(handle)
    assert(file !== undefined, 'a file that is used is open')
    return file
  }
  const toRead = (handle: number): number => {
    const file = fileOf(handle)
    pending.commitFor(file.name)
    file.fd ??= openSync(join(folder, file.name), 'r')
    return file.fd
  }
  return {
    open: (path, mayCreate) => {
      const name = nameOf(path)
      pending.commitRemovalOf(name)
      if (mayCreate && !existsSync(path)) pending.create(FileOpKind.create, name)
      const isNew = pending.has(name) && isStreamPath(name) && !existsSync(path)
      files.set(++lastHandle, { name, fd: isNew ? undefined : openSync(path, 'r') })
      return lastHandle
    },
    close: (handle) => {
      const { name, fd } = fileOf(handle)
      if (!isStreamPath(name)) pending.commit()
      files.delete(handle)
      if (fd !== undefined) nodeDisk.close(fd)
    },
    write: (handle, bytes, size, position) => {
      for (const op of writeOps(fileOf(handle).name, position, bytes.subarray(0, size)))
        pending.add(op)
    },
    truncate: (handle, position) =>
      pending.add({ kind: FileOpKind.truncate, path: fileOf(handle).name, position }),
    sync: (handle) => pending.commitFor(fileOf(handle).name),
    syncFolder: (path) => pending.commitFor(nameOf(path)),
    rename: (from, to) => {
      const [old, renamed] = [nameOf(from), nameOf(to)]
      pending.add({ kind: FileOpKind.rename, path: old, data: Buffer.from(renamed) })
      pending.commit()
      for (const file of files.values()) if (file.name === old) file.name = renamed
    },
    remove: (path) => pending.remove(FileOpKind.remove, nameOf(path)),
    removeFolder: (path) => pending.remove(FileOpKind.removeFolder, nameOf(path)),
    makeFolder: (path) => {
      pending.commitRemovalOf(nameOf(path))
      if (!existsSync(path)) pending.create(FileOpKind.makeFolder, nameOf(path))
    },
    size: (handle) => nodeDisk.size(toRead(handle)),
    read: (handle, ...range) => nodeDisk.read(toRead(handle), ...range),
    list: (path) => {
      if (pending.has(nameOf(path))) pending.commit()
      return nodeDisk.list(path)
    },
    freeBytes: nodeDisk.freeBytes,
    keepsOrder: true,
    batchRemovals: (work) => pending.batchRemovals(work),
  }
}

/** Writes a file that appears whole or not at all. */
export function replaceFile(
  disk: Disk,
  path: string,
  content: Uint8Array | Iterable<Uint8Array>,
): void {
  disk.close(replaceAndOpen(disk, path, content instanceof Uint8Array ? [content] : content))
}

/** As `replaceFile`, but leaves the new file open. If no descriptor is left for that, the old file is unchanged. */
export function replaceAndOpen(disk: Disk, path: string, content: Iterable<Uint8Array>): number {
  const fd = disk.open(`${path}.new`, true)
  disk.truncate(fd, 0)
  let at = 0
  for (const piece of content) {
    disk.write(fd, piece, piece.length, at)
    at += piece.length
  }
  disk.sync(fd)
  disk.rename(`${path}.new`, path)
  return fd
}
