// The store of a leader waits for a majority with each round trip, so their number must not grow with the streams.

import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import type { FileOp } from '../../../../core/cluster/replica/file-op.ts'
import { FileOpKind } from '../../../../core/cluster/replica/file-op.ts'
import { FileTree } from '../../../../core/cluster/replica/file-tree.ts'
import { replicatedDisk } from '../../../../core/cluster/replica/replicated-disk.ts'
import type { StreamLog } from '../../../../core/model/log/stream-log.ts'
import { batchRemovals } from '../../../../core/store/files/disk.ts'
import {
  shardFolder,
  streamFolder,
  streamMarksFolder,
} from '../../../../core/store/files/layout.ts'
import { scanStream } from '../../../../core/store/streams/stream-scan.ts'
import { StreamWriter } from '../../../../core/store/streams/stream-writer.ts'
import { chunkHeaderBytes } from '../../../../shared/stream/chunk.ts'
import { newFolder, removeFolders, StoreBench } from '../../store/store-bench.ts'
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

/** Counts them for a leader that writes to new streams, for the next that writes too, and for one that finds them deleted. */
function roundTripsWith(streams: number): number[] {
  const folder = newFolder()
  const shard = shardFolder(folder, 0)
  const counts = [false, true].map((takesOver) => {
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
    // A mark that is behind does no harm, so the numbers in it may wait for the next commit.
    expect(ops.filter(({ path }) => path.includes('/streams/'))).toEqual([])
    expect(readdirSync(streamMarksFolder(shard))).toHaveLength(streams)
    return roundTrips()
  })
  const { disk, roundTrips } = leaderOf(folder)
  new StoreBench(shard, [], { disk }).commit()
  expect(readdirSync(streamMarksFolder(shard))).toEqual([])
  return [...counts, roundTrips()]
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

test('new segments share a round trip, and a leader may die after any of their ops', () => {
  const [folder, copy] = [newFolder(), newFolder()]
  const streamIn = (files: string): string => streamFolder(shardFolder(files, 0), 1)
  const { disk, ops, roundTrips } = leaderOf(folder)
  const writer = new StreamWriter(disk, streamIn(folder), { ...settings, segmentBytesMax: 2500 })
  const before = roundTrips()
  for (let i = 0; i < 6; i++)
    writer.append(Buffer.alloc(chunkHeaderBytes + 1000, 1), chunkHeaderBytes, 1000, 1, 1, 0, 0, 1)
  const all = [...ops]
  writer.sync()
  expect([writer.segments.length, roundTrips() - before, ops]).toEqual([3, 1, []])
  const ends = all.map((_, last) => {
    const tree = new FileTree(fastDisk, `${copy}/${last}`)
    for (const op of all.slice(0, last + 1)) tree.apply(op)
    tree.close()
    return scanStream(fastDisk, streamIn(`${copy}/${last}`), true).end.next
  })
  expect([...new Set(ends)]).toEqual([0, 1, 2, 3, 4, 5, 6])
  expect(ends).toEqual(ends.toSorted())
})

test.each(['remove', 'removeFolder'] as const)('a file is new after a batched %s', (method) => {
  const folder = newFolder()
  const { disk } = leaderOf(folder)
  const stream = streamFolder(shardFolder(folder, 0), 1)
  const path = join(stream, 'a')
  const old = disk.open(path, true)
  disk.write(old, Buffer.from('abc'), 3, 0)
  disk.sync(old)
  batchRemovals(disk, () => {
    disk[method](method === 'remove' ? path : stream)
    expect(disk.size(disk.open(path, true))).toBe(0)
    disk.remove(path)
  })
  expect(existsSync(path)).toBe(false)
})
