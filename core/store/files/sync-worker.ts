// The thread that syncs files for a log thread, several at a time (see concurrent-syncs.ts).

import { fdatasync } from 'node:fs'
import { workerData } from 'node:worker_threads'
import type { SyncThreadStart } from './shared-syncs.ts'
import { SharedSyncs } from './shared-syncs.ts'

const { memory, concurrency } = workerData as SyncThreadStart
const syncs = new SharedSyncs(memory)
let underWay = 0

function startSyncs(): void {
  while (underWay < concurrency) {
    if (underWay === 0) syncs.awaitOffer()
    const fd = syncs.claim()
    if (fd >= 0) {
      underWay++
      fdatasync(fd, onSynced)
    } else if (underWay > 0) return
  }
}

function onSynced(error: NodeJS.ErrnoException | null): void {
  underWay--
  syncs.finish(error)
  startSyncs()
}

startSyncs()
