// Each stream has files of its own, so a commit to many streams needs as many syncs. A disk does several of them in
// about the time of one. Node.js can do so in its thread pool, but reports the results to an event loop, which a log
// thread does not run. So a further thread starts those syncs, and the log thread waits for it.

import { Worker } from 'node:worker_threads'
import type { Disk } from './disk.ts'
import type { SyncThreadStart } from './shared-syncs.ts'
import { SharedSyncs, sharedSyncsMax } from './shared-syncs.ts'

/** The thread takes 10 MB, and about so long to start. It is started when it could have saved as much time. */
const threadStartMs = 50
/** Waking it and the pool takes about so long, which is more than two syncs on a fast disk can gain. */
const wakeUpMs = 0.25

/**
 * How many threads of the pool the syncs of one shard may take. A quarter stays free, so that names are still looked
 * up and HTTP is answered while the disk stalls.
 */
export function syncConcurrency(shards: number, poolSize: string | undefined): number {
  const threads = Number.parseInt(poolSize ?? '4', 10) || 1
  return Math.max(0, Math.floor((0.75 * threads) / shards))
}

/** The descriptors of `disk` have to be those of the system. `workerUrl` is that of sync-worker.ts. */
export function withConcurrentSyncs(disk: Disk, workerUrl: URL, concurrency: number): Disk {
  if (concurrency === 0) return disk
  const syncs = new SharedSyncs()
  let msUntilThread = threadStartMs
  let averageSyncMs = 0

  const syncHere = (fd: number): void => {
    const since = performance.now()
    disk.sync(fd)
    averageSyncMs += (performance.now() - since - averageSyncMs) / 8
  }

  const syncTogether = (fds: readonly number[]): void => {
    syncs.offer(fds)
    for (let fd = syncs.claim(); fd >= 0; fd = syncs.claim()) {
      try {
        syncHere(fd)
        syncs.finish(null)
      } catch (error) {
        syncs.finish(error as Error)
      }
    }
    syncs.awaitFinished()
  }

  const syncAll = (fds: readonly number[]): void => {
    const gainMs = (fds.length - 1) * averageSyncMs
    if (gainMs < wakeUpMs) {
      for (const fd of fds) syncHere(fd)
      return
    }
    if (msUntilThread > 0) {
      msUntilThread -= gainMs
      if (msUntilThread <= 0) startThread(workerUrl, { memory: syncs.memory, concurrency })
    }
    for (let at = 0; at < fds.length; at += sharedSyncsMax)
      syncTogether(fds.slice(at, at + sharedSyncsMax))
  }

  return { ...disk, syncAll }
}

function startThread(url: URL, workerData: SyncThreadStart): void {
  const resourceLimits = { maxYoungGenerationSizeMb: 2 }
  try {
    new Worker(url, { name: 'syncs', workerData, resourceLimits }).on('error', () => {}).unref()
  } catch {
    // The system has refused another thread, so the log thread goes on syncing all files by itself.
  }
}
