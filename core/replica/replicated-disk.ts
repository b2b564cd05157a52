// The disk of a thread on the leader. It changes no file itself: changes go through the feed, and come back
// when a majority of the nodes has them. A sync waits for that. So does a read, which then uses the local files.
//
// One commit may open thousands of streams, and cannot afford a round trip for each. So their files and folders
// are created with the next sync, and reading or syncing one waits only if that very one has changes.

import { existsSync, openSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { assert } from '../../shared/assert.ts'
import type { Disk } from '../store/files/disk.ts'
import { nodeDisk } from '../store/files/disk.ts'
import { isStreamPath } from '../store/files/layout.ts'
import type { FileOp } from './file-op.ts'
import { FileOpKind, writeOps } from './file-op.ts'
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
  /** The files and folders whose changes may not be in the local files yet. */
  const changed = new Set<string>()
  const nameOf = (path: string): string => relative(folder, path)
  const fileOf = (handle: number): OpenFile => {
    const file = files.get(handle)
    assert(file !== undefined, 'a file that is used is open')
    return file
  }
  const add = (op: FileOp): void => {
    buffer.add(op)
    changed.add(op.path)
  }
  const commit = (): void => {
    buffer.commit()
    changed.clear()
  }
  const commitFor = (name: string): void => {
    if (changed.has(name) || !isStreamPath(name)) commit()
  }
  const change = (kind: number, name: string, data = ''): void => {
    add({ kind, path: name, data: Buffer.from(data) })
    commit()
  }
  const create = (kind: number, name: string): void => {
    if (!changed.has(name)) add({ kind, path: name })
    changed.add(dirname(name))
    if (!isStreamPath(dirname(name))) commit()
  }
  const remove = (kind: number, path: string): void => {
    const name = nameOf(path)
    if (changed.has(name) || existsSync(path)) change(kind, name)
  }
  const toRead = (handle: number): number => {
    const file = fileOf(handle)
    commitFor(file.name)
    file.fd ??= openSync(join(folder, file.name), 'r')
    return file.fd
  }
  return {
    open: (path, mayCreate) => {
      const name = nameOf(path)
      if (mayCreate && !existsSync(path)) create(FileOpKind.create, name)
      const isNew = changed.has(name) && isStreamPath(name) && !existsSync(path)
      files.set(++lastHandle, { name, fd: isNew ? undefined : openSync(path, 'r') })
      return lastHandle
    },
    close: (handle) => {
      const { name, fd } = fileOf(handle)
      if (!isStreamPath(name)) commit()
      files.delete(handle)
      if (fd !== undefined) nodeDisk.close(fd)
    },
    write: (handle, bytes, size, position) => {
      for (const op of writeOps(fileOf(handle).name, position, bytes.subarray(0, size))) add(op)
    },
    truncate: (handle, position) =>
      add({ kind: FileOpKind.truncate, path: fileOf(handle).name, position }),
    sync: (handle) => commitFor(fileOf(handle).name),
    syncFolder: (path) => commitFor(nameOf(path)),
    rename: (from, to) => {
      const [old, renamed] = [nameOf(from), nameOf(to)]
      change(FileOpKind.rename, old, renamed)
      for (const file of files.values()) if (file.name === old) file.name = renamed
    },
    remove: (path) => remove(FileOpKind.remove, path),
    removeFolder: (path) => remove(FileOpKind.removeFolder, path),
    makeFolder: (path) => {
      if (!existsSync(path)) create(FileOpKind.makeFolder, nameOf(path))
    },
    size: (handle) => nodeDisk.size(toRead(handle)),
    read: (handle, ...range) => nodeDisk.read(toRead(handle), ...range),
    list: (path) => {
      if (changed.has(nameOf(path))) commit()
      return nodeDisk.list(path)
    },
    freeBytes: nodeDisk.freeBytes,
  }
}

/** Writes a file that appears whole or not at all. */
export function replaceFile(
  disk: Disk,
  path: string,
  content: Uint8Array | Iterable<Uint8Array>,
): void {
  const fd = disk.open(`${path}.new`, true)
  disk.truncate(fd, 0)
  let at = 0
  for (const piece of content instanceof Uint8Array ? [content] : content) {
    disk.write(fd, piece, piece.length, at)
    at += piece.length
  }
  disk.sync(fd)
  disk.close(fd)
  disk.rename(`${path}.new`, path)
}
