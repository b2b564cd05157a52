// A rename does not wait for the files of streams. The replica must still be exact after any crash.

import {
  existsSync,
  fstatSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join, relative } from 'node:path'
import { afterAll, expect, test, vi } from 'vitest'
import { readCheckpoint } from '../../../../core/cluster/replica/checkpoint.ts'
import type { FileOp } from '../../../../core/cluster/replica/file-op.ts'
import { FileOpKind } from '../../../../core/cluster/replica/file-op.ts'
import { FileTree } from '../../../../core/cluster/replica/file-tree.ts'
import { Replica } from '../../../../core/cluster/replica/replica.ts'
import type { Disk } from '../../../../core/store/files/disk.ts'
import { nodeDisk } from '../../../../core/store/files/disk.ts'
import { replicaFiles } from '../../../../core/store/files/layout.ts'
import type { FeedBlock } from '../../../../core/store/format/feed-record.ts'
import { Random } from '../../../sim/random.ts'
import { firstSeed, isNightly } from '../../../support/nightly.ts'
import { newFolder, removeFolders } from '../../store/store-bench.ts'
import { blockOf, blocksOfThree, contentOf, events, fastDisk } from './support.ts'

afterAll(removeFolders)

const [stream, log, spare] = ['shard-0/streams/1/a', 'shard-0/wal/a', 'shard-0/wal/b']
const opOf = (kind: number, path: string, data = '', position = 0): Required<FileOp> => ({
  kind,
  path,
  position,
  data: Buffer.from(data),
})
const rotation = [
  opOf(FileOpKind.write, stream, 'x'),
  opOf(FileOpKind.write, log, 'x'),
  opOf(FileOpKind.rename, log, spare),
]

function failWithEio(): void {
  throw new Error('EIO')
}

test('a rename syncs no stream, and keeps the feed that the streams need', () => {
  const [folder, syncFolder] = [newFolder(), vi.fn()]
  const replica = new Replica({ ...fastDisk, syncFolder }, folder, events)
  replica.write(blockOf(1, rotation))
  replica.write(blockOf(2, rotation))
  expect(syncFolder.mock.calls.join()).toContain(log)
  expect(syncFolder.mock.calls.join()).not.toContain('streams')
  expect(replica.sync()).toEqual([0, 0])
  const readAsOlderBuild = () => JSON.parse(readFileSync(join(folder, 'checkpoint'), 'utf8'))
  expect(readAsOlderBuild).toThrow(SyntaxError)
  replica.close()
  expect(readAsOlderBuild()).toEqual(replica.position)
})

test.each([stream, 'checkpoint'])(
  'a rename during the sync of %s keeps both positions',
  async (name) => {
    const folder = newFolder()
    const replica = new Replica(fastDisk, folder, events)
    replica.write(blockOf(1, rotation))
    await replica.checkpointInBackground(async (path) => {
      if (path.endsWith(name)) replica.write(blockOf(2, rotation))
    })
    expect(readCheckpoint(folder)).toMatchObject({
      all: { id: { number: 1 }, ops: 0 },
      exceptStreams: { id: { number: 1 }, ops: 3 },
    })
  },
)

test('a rename does not count while its second checkpoint cannot be synced', () => {
  const [disk, folder] = [{ ...fastDisk }, newFolder()]
  const replica = new Replica(disk, folder, events)
  disk.syncFolder = (path) => {
    if (path.endsWith('checkpoint') && existsSync(join(replicaFiles(folder), spare)))
      throw Object.assign(new Error('too many'), { code: 'EMFILE' })
  }
  for (let tries = 0; tries < 2; tries++)
    expect(() => replica.write(blockOf(1, rotation))).toThrow('too many')
})

test.each([
  [[], 1],
  [['EMFILE'], 1],
  [['EMFILE', 'EIO'], 0],
])('a close whose syncs fail with %j leaves the checkpoint at block %i', async (codes, number) => {
  const [folder, onBroken] = [newFolder(), vi.fn()]
  const replica = new Replica(fastDisk, folder, { ...events, onBroken })
  replica.write(blockOf(1, rotation))
  let calls = 0
  const closed = replica.closeInBackground(async () => {
    const code = codes[calls++]
    if (code !== undefined) throw Object.assign(new Error(code), { code })
  })
  expect(calls).toBeGreaterThan(1)
  await closed.catch(() => replica.close())
  expect(readCheckpoint(folder).all.id.number).toBe(number)
  expect(onBroken).toHaveBeenCalledTimes(1 - number)
})

test('a checkpoint that is under way does not cover a file whose sync has failed in a close', async () => {
  const folder = newFolder()
  const replica = new Replica(fastDisk, folder, events)
  replica.write(blockOf(1, rotation))
  const underWay = replica.checkpointInBackground(async () => {})
  const closed = replica.closeInBackground((path) =>
    path.endsWith('a') ? Promise.reject(new Error('EIO')) : underWay,
  )
  await expect(closed).rejects.toThrow('EIO')
  expect(readCheckpoint(folder).all.id.number).toBe(0)
})

test('a rename learns of a lost write that a sync in the background has not reported yet', async () => {
  const [folder, onBroken] = [newFolder(), vi.fn()]
  // Only a descriptor from before the failure gets the error. `syncFolder` opens a new one.
  const replica = new Replica({ ...fastDisk, sync: failWithEio }, folder, { ...events, onBroken })
  replica.write(blockOf(1, [opOf(FileOpKind.write, log, 'x')]))
  const underWay = replica.checkpointInBackground(() => Promise.reject(new Error('EIO')))
  expect(() => replica.write(blockOf(2, rotation.slice(2)))).toThrow('EIO')
  await expect(underWay).rejects.toThrow('EIO')
  expect(readCheckpoint(folder).all.id.number).toBe(0)
  expect(onBroken).toHaveBeenCalled()
})

test('a close that fails is not repeated, and no later sync succeeds', async () => {
  const close = vi.fn(failWithEio)
  const tree = new FileTree({ ...fastDisk, close }, newFolder())
  tree.apply(opOf(FileOpKind.write, log, 'x'))
  for (let tries = 0; tries < 2; tries++) tree.close()
  expect(close).toHaveBeenCalledOnce()
  expect(() => tree.sync()).toThrow('EIO')
  await expect(tree.syncInBackground()).rejects.toThrow('EIO')
})

test('a checkpoint that cannot be looked up is not taken for that of a new replica', () => {
  const folder = newFolder()
  symlinkSync('checkpoint', join(folder, 'checkpoint'))
  expect(() => new Replica(fastDisk, folder, events)).toThrow('ELOOP')
})

test('the folder of a file that was closed to make room is synced only if the file is made anew', () => {
  const [folder, syncFolder] = [newFolder(), vi.fn()]
  const tree = new FileTree({ ...fastDisk, syncFolder }, folder)
  const syncsAfter = (kind: number, path: string): string[] => {
    tree.sync()
    syncFolder.mockClear()
    tree.apply(opOf(kind, path, 'x'))
    tree.sync()
    return syncFolder.mock.calls.map(([synced]) => relative(folder, synced)).sort()
  }
  for (let i = 0; i < 300; i++) tree.apply(opOf(FileOpKind.create, `sub/${i}`))
  expect(syncsAfter(FileOpKind.write, 'sub/0')).toEqual([join('sub', '0')])
  tree.apply(opOf(FileOpKind.removeFolder, 'sub'))
  expect(syncsAfter(FileOpKind.write, 'sub/1')).toEqual(['sub', join('sub', '1')])
  tree.close()
})

/** Returns random blocks, and what a folder holds after them. */
function history(random: Random): { blocks: FeedBlock[]; expected: string[] } {
  const folder = newFolder()
  const tree = new FileTree(fastDisk, folder)
  const streams = [stream, 'shard-0/streams/2/a', 'shard-0/streams-begun/1']
  const others = [log, spare, 'keyed.rows']
  const any = (paths: string[]): string => random.pick(paths) as string
  const ops: FileOp[] = []
  while (ops.length < 36) {
    const kind = random.weighted({ write: 12, rename: 6, truncate: 1, remove: 1, removeFolder: 1 })
    let path = any([...streams, ...others])
    if (kind === 'removeFolder') path = any(['shard-0', 'shard-0/streams/1', 'shard-0/wal'])
    else if (kind === 'rename' && random.chance(0.8)) path = any(others)
    const data = kind === 'rename' ? any(random.chance(0.9) ? others : streams) : `${ops.length}`
    if (
      kind === 'rename' &&
      ![path, join(data, '..')].every((each) => existsSync(join(folder, each)))
    )
      continue
    const op = opOf(FileOpKind[kind], path, data, random.between(0, 40))
    tree.apply(op)
    ops.push(op)
  }
  tree.close()
  return { blocks: blocksOfThree(ops), expected: contentOf(folder) }
}

/** A disk on which the process may die at any sync. Files can lose their unsynced content, but not their names. */
function crashingDisk(folder: string, random: Random): Disk & { crash(): void } {
  const durable = new Map<number, Buffer>()
  const opened = new Set<number>()
  return {
    ...fastDisk,
    open: (path, create) => {
      const isNew = !existsSync(path)
      const fd = nodeDisk.open(path, create)
      if (isNew) durable.delete(fstatSync(fd).ino)
      opened.add(fd)
      return fd
    },
    close: (fd) => {
      opened.delete(fd)
      nodeDisk.close(fd)
    },
    syncFolder: (path) => {
      if (random.chance(0.04)) throw new Error('crashed')
      const stats = statSync(path, { throwIfNoEntry: false })
      if (stats?.isFile()) durable.set(stats.ino, readFileSync(path))
    },
    crash() {
      for (const fd of opened) this.close(fd)
      for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
        const stats = statSync(join(folder, name))
        if (stats.isFile() && random.chance(0.6))
          writeFileSync(join(folder, name), durable.get(stats.ino) ?? '')
      }
    },
  }
}

const seeds = isNightly ? 1000 : 60

test('a replica is exact after power losses', { timeout: seeds * 2000 }, async () => {
  for (let seed = firstSeed; seed < firstSeed + seeds; seed++) {
    const [random, folder] = [new Random(seed), newFolder()]
    const { blocks, expected } = history(random)
    const disk = crashingDisk(folder, random)
    const runToEnd = async (): Promise<void> => {
      const replica = new Replica(disk, folder, events)
      const writeNext = (): void => {
        const block = blocks[replica.id.number]
        if (block !== undefined) replica.write(block)
      }
      while (replica.id.number < blocks.length) {
        writeNext()
        if (random.chance(0.1)) throw new Error('crashed')
        if (random.chance(0.8)) continue
        await replica.checkpointInBackground(async (path) => {
          if (random.chance(0.15)) writeNext()
          disk.syncFolder(path)
        })
      }
      expect(contentOf(replicaFiles(folder)), `seed ${seed}`).toEqual(expected)
    }
    // The second run shows that what the first has left on the disk is enough.
    for (let complete = 0; complete < 2; disk.crash()) {
      try {
        await runToEnd()
        complete++
      } catch (error) {
        if ((error as Error).message !== 'crashed') throw error
      }
    }
  }
})
