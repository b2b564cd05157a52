// Removing a large stream takes seconds. A single node would confirm nothing meanwhile, and the nodes of a cluster would
// take each other for dead. So folders and large files are only moved aside, and removed in the background.

import { randomUUID } from 'node:crypto'
import { existsSync, lstatSync } from 'node:fs'
import { lstat, mkdir, readdir, rmdir, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { backoffMs } from '../../../shared/backoff.ts'
import type { Log } from '../../../shared/log.ts'
import type { Disk } from './disk.ts'

const smallFileBytes = 1024 * 1024
const firstRetryMs = 250
const longestRetryMs = 600_000
const movedName = /^removed-[\da-f-]{36}$/

/** `trash` is a folder on the same file system. `onMoved` has to pass each path in it on to `Trash.remove`. */
export function withTrash(disk: Disk, trash: string, onMoved: (path: string) => void): Disk {
  const discard = (path: string): boolean => {
    try {
      const stats = lstatSync(path)
      if (!stats.isDirectory() && stats.size <= smallFileBytes) return false
      const moved = join(trash, `removed-${randomUUID()}`)
      disk.rename(path, moved)
      onMoved(moved)
      return true
    } catch {
      // The path may be gone already, or a full disk may have no room for another name.
      return false
    }
  }
  return {
    ...disk,
    remove: (path) => void (discard(path) || disk.remove(path)),
    removeFolder: (path) => void (discard(path) || disk.removeFolder(path)),
  }
}

/** Frees the space of what is in the trash. It needs a thread whose event loop runs, which that of a log does not. */
export class Trash {
  readonly folder: string
  private readonly log: Pick<Log, 'warn'>
  private emptied = Promise.resolve()

  constructor(folder: string, log: Pick<Log, 'warn'>) {
    this.folder = folder
    this.log = log
  }

  /** Creates the folder, or removes what the last process has left in it. */
  async open(): Promise<void> {
    const { folder } = this
    // Without the folder, files are removed at once. So a full disk does not have to stop the start.
    await mkdir(folder, { mode: 0o700 }).catch(() => {})
    for (const name of await readdir(folder).catch(() => []))
      if (movedName.test(name)) this.remove(join(folder, name))
  }

  remove(path: string, failures = 0): void {
    this.emptied = this.emptied
      .then(async () => removeOneByOne(path, (await lstat(path)).isDirectory()))
      .catch((error: Error) => {
        if (!existsSync(path)) return
        const text =
          'deleted data still takes disk space, and this node will try again to remove it'
        this.log.warn(text, { reason: error.message })
        const retryMs = backoffMs(firstRetryMs, 2 * failures, longestRetryMs)
        setTimeout(() => this.remove(path, failures + 1), retryMs).unref()
      })
  }
}

/** A recursive `rm` would fill the thread pool, which the syncs of a replica need. */
async function removeOneByOne(path: string, isFolder: boolean): Promise<void> {
  if (!isFolder) return unlink(path)
  for (const entry of await readdir(path, { withFileTypes: true }))
    await removeOneByOne(join(path, entry.name), entry.isDirectory())
  await rmdir(path)
}
