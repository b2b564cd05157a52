// The store of a leader waits for a majority with each round trip, so their number must not grow with the streams.

import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import type { StreamLog } from '../../../core/log/stream-log.ts'
import type { FileOp } from '../../../core/replica/file-op.ts'
import { FileOpKind } from '../../../core/replica/file-op.ts'
import { FileTree } from '../../../core/replica/file-tree.ts'
import { replicatedDisk } from '../../../core/replica/replicated-disk.ts'
import { shardFolder, streamFolder, streamMarksFolder } from '../../../core/store/files/layout.ts'
import { newFolder, removeFolders, StoreBench } from '../store/store-bench.ts'
import { fastDisk } from './support.ts'

afterAll(removeFolders)

/** Its ops reach `folder` only when they are committed. */
function leaderOf(folder: string) {
  const tree = new FileTree(fastDisk, folder)
  onTestFinished(() => tree.close())
  const ops: Required<FileOp>[] = []
  let roundTrips = 0
  const disk = replicatedDisk(folder, {
    add: (op) => void ops.push({ position: 0, ...op, data: Buffer.from(op.data ?? []) }),
    commit: () => {
      if (ops.length > 0) roundTrips++
      for (const op of ops.splice(0)) tree.apply(op)
    },
  })
  return { disk, ops, roundTrips: () => roundTrips }
}

const settings = { bytesMax: undefined, ageMaxMs: undefined, segmentBytesMax: 1e6, filterBytes: 16 }

/** Counts them for a leader that writes to new streams, and for the one that takes over and writes too. */
function roundTripsWith(streams: number): number[] {
  const folder = newFolder()
  const shard = shardFolder(folder, 0)
  return [false, true].map((takesOver) => {
    const { disk, ops, roundTrips } = leaderOf(folder)
    const owner = { restored: vi.fn(), advanced: () => {} }
    const logs: StreamLog[] = []
    const declare = ({ log }: StoreBench['state']): void => {
      for (let id = 1; id <= streams; id++) logs.push(log.openStream(id, `${id}`, settings, owner))
    }
    const store = new StoreBench(shard, [], takesOver ? { disk, prepare: declare } : { disk })
    if (takesOver) expect(owner.restored.mock.lastCall).toContainEqual(new Map([['reader', 7]]))
    else declare(store.state)
    for (const log of logs) log.storeOffset('reader', 7)
    expect(store.commit()).toBe('idle')
    expect(ops.filter(({ path }) => path.includes('streams'))).toEqual([])
    expect(readdirSync(streamMarksFolder(shard))).toHaveLength(streams)
    return roundTrips()
  })
}

test('twenty streams need no more round trips than one', () => {
  expect(roundTripsWith(20)).toEqual(roundTripsWith(1))
})

test('a thread sees its own changes of a stream before it has synced them', () => {
  const folder = newFolder()
  const { disk } = leaderOf(folder)
  const stream = streamFolder(shardFolder(folder, 0), 1)
  disk.makeFolder(stream)
  const file = disk.open(join(stream, 'kept'), true)
  expect(disk.list(stream)).toEqual(['kept'])
  disk.write(file, Buffer.from('abc'), 3, 0)
  expect(disk.size(file)).toBe(3)
  disk.close(file)
  disk.close(disk.open(join(stream, 'removed'), true))
  disk.remove(join(stream, 'removed'))
  expect(disk.list(stream)).toEqual(['kept'])
  expect(() => disk.open(join(stream, 'removed'))).toThrow('ENOENT')
})

test('a replica syncs a new folder with its next checkpoint, also if it was made before a crash', () => {
  const folder = newFolder()
  for (let starts = 0; starts < 2; starts++) {
    const [syncFolder, makeFolder] = [vi.fn(), vi.fn()]
    const tree = new FileTree({ ...fastDisk, syncFolder, makeFolder }, folder)
    tree.apply({ kind: FileOpKind.makeFolder, path: 'new', position: 0, data: Buffer.alloc(0) })
    expect(existsSync(join(folder, 'new'))).toBe(true)
    expect(syncFolder).not.toHaveBeenCalled()
    tree.sync()
    expect(syncFolder.mock.calls).toEqual([[folder]])
  }
})
