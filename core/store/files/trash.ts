// All nodes apply a removal at the same time, on their main threads. For a large stream that takes seconds, in which
// they would take each other for dead. So folders and large files are only moved aside, and removed in the background.

import { randomUUID } from 'node:crypto'
import { existsSync, lstatSync } from 'node:fs'
import { readdir, rmdir, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import type { Log } from '../../../shared/log.ts'
import type { Disk } from './disk.ts'

const smallFileBytes = 1024 * 1024
const firstRetryMs = 250
const longestRetryMs = 600_000

/** `trash` is a folder on the same file system, which the next start empties. */
export function withTrash(disk: Disk, trash: string, log: Pick<Log, 'warn'>): Disk {
  let emptied = Promise.resolve()
  const removeLater = (path: string, isFolder: boolean, retryMs: number): void => {
    emptied = emptied
      .then(() => removeOneByOne(path, isFolder))
      .catch((error: Error) => {
        if (!existsSync(path)) return
        log.warn('deleted data still takes disk space, and this node will try again to remove it', {
          reason: error.message,
        })
        setTimeout(
          removeLater,
          retryMs,
          path,
          isFolder,
          Math.min(4 * retryMs, longestRetryMs),
        ).unref()
      })
  }
  const discard = (path: string): boolean => {
    try {
      const stats = lstatSync(path)
      if (!stats.isDirectory() && stats.size <= smallFileBytes) return false
      const moved = join(trash, `removed-${randomUUID()}`)
      disk.rename(path, moved)
      removeLater(moved, stats.isDirectory(), firstRetryMs)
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

/** A recursive `rm` would fill the thread pool, which the syncs of the replica need. */
async function removeOneByOne(path: string, isFolder: boolean): Promise<void> {
  if (!isFolder) return unlink(path)
  for (const entry of await readdir(path, { withFileTypes: true }))
    await removeOneByOne(join(path, entry.name), entry.isDirectory())
  await rmdir(path)
}
