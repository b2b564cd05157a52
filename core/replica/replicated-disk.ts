// The disk of a thread on the leader. It changes no file itself: changes go through the feed, and come back
// when a majority of the nodes has them. A sync waits for that. So does a read, which then uses the local files.

import { existsSync, openSync } from 'node:fs'
import { relative } from 'node:path'
import { assert } from '../../shared/assert.ts'
import type { Disk } from '../store/files/disk.ts'
import { nodeDisk } from '../store/files/disk.ts'
import { FileOpKind, writeOps } from './file-op.ts'
import type { WriteBuffer } from './write-buffer.ts'

export function replicatedDisk(folder: string, buffer: Pick<WriteBuffer, 'add' | 'commit'>): Disk {
  const paths = new Map<number, string>()
  const pathOf = (fd: number): string => {
    const path = paths.get(fd)
    assert(path !== undefined, 'a file that is written is open')
    return path
  }
  const change = (kind: number, path: string, data = ''): void => {
    buffer.add({ kind, path: relative(folder, path), data: Buffer.from(data) })
    buffer.commit()
  }
  const local = (): Disk => {
    buffer.commit()
    return nodeDisk
  }
  return {
    open: (path, create) => {
      if (create && !existsSync(path)) change(FileOpKind.create, path)
      const fd = openSync(path, 'r')
      paths.set(fd, relative(folder, path))
      return fd
    },
    close: (fd) => {
      local().close(fd)
      paths.delete(fd)
    },
    write: (fd, bytes, size, position) => {
      for (const op of writeOps(pathOf(fd), position, bytes.subarray(0, size))) buffer.add(op)
    },
    truncate: (fd, position) =>
      buffer.add({ kind: FileOpKind.truncate, path: pathOf(fd), position }),
    sync: () => buffer.commit(),
    syncFolder: () => buffer.commit(),
    rename: (from, to) => {
      const [old, renamed] = [relative(folder, from), relative(folder, to)]
      change(FileOpKind.rename, from, renamed)
      for (const [fd, path] of paths) if (path === old) paths.set(fd, renamed)
    },
    remove: (path) => change(FileOpKind.remove, path),
    removeFolder: (path) => change(FileOpKind.removeFolder, path),
    makeFolder: (path) => {
      if (!existsSync(path)) change(FileOpKind.makeFolder, path)
    },
    size: (fd) => local().size(fd),
    read: (fd, bytes, at, size, position) => local().read(fd, bytes, at, size, position),
    list: nodeDisk.list,
    freeBytes: nodeDisk.freeBytes,
  }
}

/** Writes a file that appears whole or not at all. */
export function replaceFile(disk: Disk, path: string, bytes: Uint8Array): void {
  const fd = disk.open(`${path}.new`, true)
  disk.truncate(fd, 0)
  disk.write(fd, bytes, bytes.length, 0)
  disk.sync(fd)
  disk.close(fd)
  disk.rename(`${path}.new`, path)
}
