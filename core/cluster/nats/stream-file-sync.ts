// Syncs the files in which the nats-server of this node keeps its streams, before old records may be removed.
//
// From version 2.15 on, nats-server syncs only its Raft log with each append, and a stream's own files with each
// snapshot. A purge can then remove all files that were synced. If all machines lose power at that moment, each
// server finds the stream empty, and waits for ever for a leader from which to catch up.

import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { isOutOfDescriptors } from '../../store/files/disk.ts'
import type { SyncPath } from '../replica/file-tree.ts'
import { syncIfThere } from '../replica/file-tree.ts'

export class StreamFileSync {
  /** For each folder, the number of the newest file at the last sync. Earlier files no longer grow. */
  private readonly newest: Map<string, number>
  private readonly syncPath: SyncPath
  private readonly onBroken: (error: unknown) => void
  private synced: readonly number[] = []
  private isSyncing = false

  /** `onBroken` is called if a sync fails. The system reports that only once, so no later sync counts. */
  constructor(
    folders: readonly string[],
    onBroken: (error: unknown) => void,
    syncPath: SyncPath = syncIfThere,
  ) {
    this.newest = new Map(folders.map((folder) => [folder, 0]))
    this.onBroken = onBroken
    this.syncPath = syncPath
  }

  /** Begins a sync for the sequence numbers `seen`, and returns those of the last sync that has ended. */
  sync(seen: readonly number[]): readonly number[] {
    if (!this.isSyncing && seen !== this.synced) void this.syncInBackground(seen)
    return this.synced
  }

  private async syncInBackground(seen: readonly number[]): Promise<void> {
    this.isSyncing = true
    try {
      for (const [folder, from] of this.newest) {
        const numbers = (await blockNumbers(folder)).filter((number) => number >= from)
        for (const number of numbers) await this.syncPath(join(folder, `${number}.blk`))
        // A stream that was made anew begins with the first number again.
        this.newest.set(folder, Math.max(0, ...numbers))
      }
      this.synced = seen
    } catch (error) {
      // A file that was not opened has lost nothing, and is synced the next time.
      if (!isOutOfDescriptors(error)) return this.onBroken(error)
    }
    this.isSyncing = false
  }
}

/** Where the nats-server that was given `folder` keeps the records of a stream. */
export function streamFolder(folder: string, stream: string): string {
  return join(folder, 'jetstream', 'jetstream', '$G', 'streams', stream, 'msgs')
}

async function blockNumbers(folder: string): Promise<number[]> {
  const names = await readdir(folder).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return []
    throw error
  })
  return names.filter((name) => /^\d+\.blk$/.test(name)).map((name) => Number.parseInt(name, 10))
}
