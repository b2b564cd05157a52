// The changes of one thread that may not be in the local files yet (see replicated-disk.ts). Files and folders are
// named by their paths from the replicated folder on.

import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { isStreamPath } from '../../store/files/layout.ts'
import type { FileOp } from './file-op.ts'
import type { WriteBuffer } from './write-buffer.ts'

/** The main thread of each node applies the removals of a commit in one turn. */
const removalsPerCommit = 64

export class PendingOps {
  private readonly folder: string
  private readonly buffer: Pick<WriteBuffer, 'add' | 'commit'>
  private readonly changed: Set<string> = new Set()
  private readonly removed: Set<string> = new Set()
  private isBatching = false

  constructor(folder: string, buffer: Pick<WriteBuffer, 'add' | 'commit'>) {
    this.folder = folder
    this.buffer = buffer
  }

  has(name: string): boolean {
    return this.changed.has(name)
  }

  add(op: FileOp): void {
    this.buffer.add(op)
    this.changed.add(op.path)
  }

  create(kind: number, name: string): void {
    if (!this.has(name)) this.add({ kind, path: name })
    this.changed.add(dirname(name))
    if (!isStreamPath(dirname(name))) this.commit()
  }

  remove(kind: number, name: string): void {
    if (!this.has(name) && !existsSync(join(this.folder, name))) return
    this.add({ kind, path: name })
    this.changed.add(dirname(name))
    this.removed.add(name)
    if (!this.isBatching || this.removed.size >= removalsPerCommit) this.commit()
  }

  batchRemovals<T>(work: () => T): T {
    this.isBatching = true
    try {
      return work()
    } finally {
      this.isBatching = false
      if (this.removed.size > 0) this.commit()
    }
  }

  commit(): void {
    this.buffer.commit()
    this.changed.clear()
    this.removed.clear()
  }

  commitFor(name: string): void {
    if (this.has(name) || !isStreamPath(name)) this.commit()
  }

  /** Afterwards `name` is not among the local files if it was removed, alone or with a folder. */
  commitRemovalOf(name: string): void {
    for (let at = name; this.removed.size > 0 && at !== '.'; at = dirname(at))
      if (this.removed.has(at)) this.commit()
  }
}
