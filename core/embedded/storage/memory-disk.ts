// Files in memory, so that the code that writes and reads streams runs unchanged in a broker for tests.

import { basename, dirname, normalize, sep } from 'node:path'
import { assert } from '../../../shared/assert.ts'
import type { LogFiles } from '../../../shared/stream/log-cursor.ts'
import type { Disk } from '../../store/files/disk.ts'

interface MemoryFile {
  /** Zeros from `size` on. */
  bytes: Buffer
  size: number
}

/** Folders are not kept: every one exists, and has the files whose paths begin with it. */
export class MemoryDisk implements Disk, LogFiles {
  private readonly byPath = new Map<string, MemoryFile>()
  private readonly byDescriptor = new Map<number, MemoryFile>()
  private lastDescriptor = 0

  open(path: string, create = false): number {
    if (create && !this.byPath.has(normalize(path))) {
      this.byPath.set(normalize(path), { bytes: Buffer.alloc(0), size: 0 })
    }
    this.byDescriptor.set(++this.lastDescriptor, this.find(path))
    return this.lastDescriptor
  }

  close(fd: number): void {
    this.byDescriptor.delete(fd)
  }

  size(fd: number): number {
    return this.opened(fd).size
  }

  write(fd: number, bytes: Uint8Array, size: number, position: number): void {
    const file = this.opened(fd)
    if (position + size > file.size) this.truncate(fd, position + size)
    file.bytes.set(bytes.subarray(0, size), position)
  }

  read(fd: number, bytes: Uint8Array, at: number, size: number, position: number): number {
    const file = this.opened(fd)
    return file.bytes.subarray(position, Math.min(position + size, file.size)).copy(bytes, at)
  }

  truncate(fd: number, size: number): void {
    const file = this.opened(fd)
    if (size > file.bytes.length) {
      const larger = Buffer.alloc(size * 2)
      file.bytes.copy(larger)
      file.bytes = larger
    } else if (size < file.size) file.bytes.fill(0, size, file.size)
    file.size = size
  }

  rename(from: string, to: string): void {
    const file = this.find(from)
    this.remove(from)
    this.byPath.set(normalize(to), file)
  }

  remove(path: string): void {
    this.byPath.delete(normalize(path))
  }

  removeFolder(folder: string): void {
    for (const path of this.byPath.keys())
      if (path.startsWith(normalize(folder) + sep)) this.remove(path)
  }

  list(folder: string): string[] {
    return [...this.byPath.keys()]
      .filter((path) => dirname(path) === normalize(folder))
      .map((path) => basename(path))
  }

  freeBytes(): number {
    return Number.MAX_SAFE_INTEGER
  }

  makeFolder(): void {}

  sync(): void {}

  syncFolder(): void {}

  private find(path: string): MemoryFile {
    const file = this.byPath.get(normalize(path))
    if (file === undefined)
      throw Object.assign(new Error(`no such file: ${path}`), { code: 'ENOENT', syscall: 'open' })
    return file
  }

  private opened(fd: number): MemoryFile {
    const file = this.byDescriptor.get(fd)
    assert(file !== undefined, 'a file is open while it is used')
    return file
  }
}
