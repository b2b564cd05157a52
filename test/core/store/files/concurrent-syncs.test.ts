// The syncs of many files at the same time. test/crash/many-streams.test.ts has them in a real broker.

import { closeSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { afterEach, expect, onTestFinished, test } from 'vitest'
import {
  syncConcurrency,
  withConcurrentSyncs,
} from '../../../../core/store/files/concurrent-syncs.ts'
import type { Disk } from '../../../../core/store/files/disk.ts'
import { nodeDisk, syncAll } from '../../../../core/store/files/disk.ts'
import type { SyncThreadStart } from '../../../../core/store/files/shared-syncs.ts'
import { SharedSyncs, sharedSyncsMax } from '../../../../core/store/files/shared-syncs.ts'
import { root } from '../../../support/source-tree.ts'
import { newFolder, removeFolders } from '../store-bench.ts'

afterEach(removeFolders)

const unopened = 1_000_000

/** Its first syncs have been so slow that it offers all later ones to a thread, which cannot start. */
function withoutThread(sync: Disk['sync']): Disk {
  const pause = new Int32Array(new SharedArrayBuffer(4))
  const slow = unopened + 1
  const disk = withConcurrentSyncs(
    { ...nodeDisk, sync: (fd) => (fd === slow ? Atomics.wait(pause, 0, 0, 20) : sync(fd)) },
    new URL('no-such-file.js', import.meta.url),
    3,
  )
  syncAll(disk, [slow, slow])
  return disk
}

test('the thread reports a failed sync among many good ones, and goes on afterwards', () => {
  const syncs = new SharedSyncs()
  const workerData: SyncThreadStart = { memory: syncs.memory, concurrency: 3 }
  const worker = new Worker(`${root}dist/core/store/files/sync-worker.cjs`, { workerData })
  const fd = openSync(join(newFolder(), 'file'), 'w')
  onTestFinished(() => worker.terminate().then(() => closeSync(fd)))
  const sync = (fds: number[]): void => {
    syncs.offer(fds)
    syncs.awaitFinished()
  }
  for (let count = 1; count <= 12; count++) {
    const good = Array.from({ length: count }, () => fd)
    for (let at = 0; at < count; at++) {
      expect(() => sync(good.with(at, unopened))).toThrow(
        expect.objectContaining({ code: 'EBADF' }),
      )
      sync(good)
    }
  }
})

test('a log thread whose sync thread cannot start syncs each file once by itself', () => {
  const synced: number[] = []
  const disk = withoutThread((fd) => synced.push(fd))
  const fds = Array.from({ length: 2 * sharedSyncsMax + 1 }, (_, i) => i)
  syncAll(disk, fds)
  expect(synced.sort((a, b) => a - b)).toEqual(fds)
})

test('a sync that fails in the log thread is reported with its code', () => {
  const disk = withoutThread((fd) => fd === unopened && nodeDisk.sync(fd))
  expect(() => syncAll(disk, [1, unopened, 2])).toThrow(/^EBADF/)
  syncAll(disk, [1, 2])
})

test.each([
  [1, undefined, 3],
  [1, '16', 12],
  [5, '16', 2],
  [4, undefined, 0],
  [1, '1', 0],
  [1, 'many', 0],
])('%i shards with a pool of %s threads each take %i', (shards, size, taken) => {
  expect(syncConcurrency(shards, size)).toBe(taken)
})
