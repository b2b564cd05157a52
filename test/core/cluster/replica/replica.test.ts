// Random changes of files go to a plain folder and through a replica. Whatever happens to the replica on the way,
// both must end up the same.

import { existsSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test, vi } from 'vitest'
import { backupSource } from '../../../../core/cluster/node/backup.ts'
import type { FileOp } from '../../../../core/cluster/replica/file-op.ts'
import { dataBytesMax, FileOpKind, writeOps } from '../../../../core/cluster/replica/file-op.ts'
import { Replica } from '../../../../core/cluster/replica/replica.ts'
import { replaceFile, replicatedDisk } from '../../../../core/cluster/replica/replicated-disk.ts'
import { RowFile, recordsOf } from '../../../../core/cluster/replica/row-file.ts'
import type { SnapshotPart } from '../../../../core/cluster/replica/snapshot.ts'
import { receiveSnapshot, sendSnapshot } from '../../../../core/cluster/replica/snapshot.ts'
import { backUp } from '../../../../core/node/backup/backup.ts'
import type { Disk } from '../../../../core/store/files/disk.ts'
import { nodeDisk } from '../../../../core/store/files/disk.ts'
import { replicaFiles } from '../../../../core/store/files/layout.ts'
import type { FeedBlock } from '../../../../core/store/format/feed-record.ts'
import { KeyValueStore } from '../../../../core/store/metadata/key-value-store.ts'
import { applyBatches, RowBatch } from '../../../../core/store/metadata/row-batch.ts'
import { Random } from '../../../sim/random.ts'
import { PATIENCE_MS } from '../../../support/wait.ts'
import { commit } from '../../store/metadata/commit.ts'
import { newFolder, removeFolders } from '../../store/store-bench.ts'
import { blockOf, blocksOfThree, contentOf, events, fastDisk } from './support.ts'

afterAll(removeFolders)
const root = newFolder()

const seeds = [1, 2, 3, 4, 5, 6]

/** Sends a snapshot to a node that has no files to keep. */
function sendWhole(
  from: string,
  source: Replica,
  scratch: string,
  send: (part: SnapshotPart) => Promise<void>,
): Promise<unknown> {
  return sendSnapshot(from, source, scratch, send, async () => [])
}

function receive(
  parts: SnapshotPart[],
  folder: string,
  scratch = root,
  disk = fastDisk,
): Promise<unknown> {
  const source = { receive: async () => parts.shift() as SnapshotPart, answer: vi.fn() }
  return receiveSnapshot(disk, folder, scratch, source, { onBegin: vi.fn(), onBytes: vi.fn() })
}

function changeFiles(disk: Disk, folder: string, random: Random): void {
  const anyPath = (): string => join(folder, 'sub', String(random.between(1, 4)))
  for (let step = 0; step < 80; step++) {
    disk.makeFolder(join(folder, 'sub'))
    const path = anyPath()
    const what = random.weighted({
      write: 12,
      zeros: 4,
      truncate: 2,
      rename: 4,
      remove: 2,
      clear: 0.3,
    })
    if (what === 'clear') disk.removeFolder(join(folder, 'sub'))
    else if (what === 'remove') disk.remove(path)
    else if (what === 'rename' && existsSync(path)) disk.rename(path, anyPath())
    else {
      const fd = disk.open(path, true)
      const bytes = Buffer.alloc(
        random.chance(0.03) ? 300_000 : random.between(1, 99),
        what === 'zeros' ? 0 : step,
      )
      if (what === 'truncate') disk.truncate(fd, random.between(0, 200))
      else disk.write(fd, bytes, bytes.length, random.between(0, 300))
      disk.close(fd)
    }
  }
}

/** The blocks that a leader makes of the changes, three ops in each, and what a plain folder then holds. */
function history(seed: number): { blocks: FeedBlock[]; expected: string[] } {
  const [plain, folder] = [newFolder(), newFolder()]
  changeFiles(fastDisk, plain, new Random(seed))
  const leader = new Replica(fastDisk, folder, events)
  const ops: FileOp[] = []
  const add = (op: FileOp): void => leader.write(blockOf(ops.push(op), [op]))
  changeFiles(
    replicatedDisk(replicaFiles(folder), { add, commit: () => {} }),
    replicaFiles(folder),
    new Random(seed),
  )
  leader.close()
  return { blocks: blocksOfThree(ops), expected: contentOf(plain) }
}

test.each(seeds)('a replica is exact after crashes and refused writes (seed %i)', async (seed) => {
  const { blocks, expected } = history(seed)
  const [random, folder] = [new Random(seed), newFolder()]
  const write: Disk['write'] = (...given) => {
    if (random.chance(0.1)) throw new Error('no space left')
    nodeDisk.write(...given)
  }
  let replica: Replica | undefined
  while (replica?.id.number !== blocks.length) {
    try {
      replica ??= new Replica({ ...fastDisk, write }, folder, events)
      replica.write(blocks[replica.id.number] as FeedBlock)
      if (random.chance(0.1)) await replica.checkpointInBackground(async () => {})
    } catch (error) {
      expect(String(error)).toContain('no space left')
      if (random.chance(0.6)) replica = undefined
    }
  }
  expect(contentOf(replicaFiles(folder))).toEqual(expected)
})

test.each(seeds)(
  'a snapshot of changing files becomes exact by the feed (seed %i)',
  async (seed) => {
    const { blocks, expected } = history(seed)
    const [from, to] = [newFolder(), newFolder()]
    const source = new Replica(fastDisk, from, events)
    const goOn = (count: number): void => {
      for (const block of blocks.slice(source.id.number).slice(0, count)) source.write(block)
    }
    goOn(blocks.length - 6)
    const parts: SnapshotPart[] = []
    await sendWhole(from, source, root, async (part) => {
      parts.push(part)
      goOn(1)
    })
    await receive(parts, to)
    const copy = new Replica(fastDisk, to, events)
    expect(copy.id.number).toBe(blocks.length - 6)
    for (const block of blocks.slice(-6)) copy.write(block)
    expect(contentOf(replicaFiles(to))).toEqual(expected)
  },
)

test('a snapshot leaves to the feed what is appended to a file while it is sent', async () => {
  const [from, to] = [newFolder(), newFolder()]
  const source = new Replica(fastDisk, from, events)
  const size = 40 * dataBytesMax
  const write = (position: number) => writeOps('log', position, Buffer.from('x'))
  source.write(blockOf(1, write(size - 1)))
  const appended = blockOf(2, write(size))
  const parts: SnapshotPart[] = []
  await sendWhole(from, source, root, async (part) => {
    if (parts.push(part) === 2) source.write(appended)
  })
  await receive(parts, to)
  const copied = () =>
    readFileSync(join(replicaFiles(to), 'log'))
      .subarray(size - 1)
      .toString()
  expect(copied()).toBe('x')
  new Replica(fastDisk, to, events).write(appended)
  expect(copied()).toBe('xx')
})

test('a snapshot sends small files side by side, but not all at once', async () => {
  const [from, to] = [newFolder(), newFolder()]
  const source = new Replica(fastDisk, from, events)
  for (let i = 1; i <= 200; i++)
    source.write(blockOf(i, writeOps(`${i % 7}/${i}`, 0, Buffer.from(`${i}`))))
  const parts: SnapshotPart[] = []
  let [waiting, most] = [0, 0]
  await sendWhole(from, source, root, async (part) => {
    parts.push(part)
    most = Math.max(most, ++waiting)
    await new Promise(setImmediate)
    waiting--
  })
  expect(most).toBeGreaterThan(10)
  expect(most).toBeLessThan(100)
  await receive(parts, to)
  expect(contentOf(replicaFiles(to))).toEqual(contentOf(replicaFiles(from)))
})

test('while many files are linked for a snapshot, writes go on and renames wait', async () => {
  const [from, to] = [newFolder(), newFolder()]
  const source = new Replica(fastDisk, from, events)
  const files = Array.from({ length: 600 }, (_, i) => ({ kind: FileOpKind.create, path: `${i}` }))
  source.write(blockOf(1, files))
  const write = blockOf(2, writeOps('99', 0, Buffer.from('x')))
  const rename = blockOf(3, [{ kind: FileOpKind.rename, path: '99', data: Buffer.from('0') }])
  const parts: SnapshotPart[] = []
  const sent = sendWhole(from, source, root, async (part) => void parts.push(part))
  source.write(write)
  expect(() => source.write(rename)).toThrow('being linked')
  await sent
  source.write(rename)
  await receive(parts, to)
  const copy = new Replica(fastDisk, to, events)
  for (const block of [write, rename]) copy.write(block)
  expect(contentOf(replicaFiles(to))).toEqual(contentOf(replicaFiles(from)))
})

test('a snapshot whose connection breaks fails, and leaves no links', async () => {
  const [from, scratch] = [newFolder(), newFolder()]
  const source = new Replica(fastDisk, from, events)
  for (let i = 1; i <= 20; i++) source.write(blockOf(i, writeOps(`${i}`, 0, Buffer.from('x'))))
  let parts = 0
  const sent = sendWhole(from, source, scratch, async () => {
    if (++parts > 25) throw new Error('closed')
  })
  await expect(sent).rejects.toThrow('closed')
  expect(contentOf(scratch)).toEqual([])
})

test.each([1, 2])(
  'a snapshot costs no data if %i renames fail, and can be repeated',
  async (count) => {
    const [folder, scratch] = [newFolder(), newFolder()]
    const replica = new Replica(fastDisk, folder, events)
    replica.write(blockOf(1, [{ kind: FileOpKind.create, path: 'kept' }]))
    let failures = 0
    const rename: Disk['rename'] = (from, to) => {
      if (to === folder && failures++ < count) throw new Error('refused')
      nodeDisk.rename(from, to)
    }
    const copy = () => receive([replica.position], folder, scratch, { ...fastDisk, rename })
    await expect(copy()).rejects.toThrow('refused')
    expect(contentOf(count === 1 ? folder : scratch).join()).toContain('kept')
    await copy()
    expect(contentOf(replicaFiles(folder))).toEqual([])
  },
)

test('a snapshot is not backed up before the feed has made it exact', async () => {
  const [from, dataDir] = [newFolder(), newFolder()]
  const to = join(dataDir, 'replica')
  const write = (replica: Replica, number: number): void =>
    replica.write(
      blockOf(number, [
        { kind: FileOpKind.write, path: 'node.json', data: Buffer.from('{"shards":1}') },
      ]),
    )
  const source = new Replica(fastDisk, from, events)
  write(source, 1)
  const parts: SnapshotPart[] = []
  await sendWhole(from, source, root, async (part) => {
    if (parts.push(part) === 1) for (const number of [2, 3]) write(source, number)
  })
  await receive(parts, to)
  const options = { cluster: backupSource(dataDir), diskLimitBytes: 0, onSnapshot: () => {} }
  for (const number of [2, 3]) {
    await expect(backUp(dataDir, newFolder(), options)).rejects.toThrow(/had not caught up/)
    const copy = new Replica(fastDisk, to, events)
    write(copy, number)
    copy.close()
  }
  expect((await backUp(dataDir, newFolder(), options)).manifest.files).toHaveLength(1)
})

test('a checkpoint covers only what was synced before it, and never replaces a later one', async () => {
  const folder = newFolder()
  const replica = new Replica(fastDisk, folder, events)
  const write = { kind: FileOpKind.write, path: 'a/b', data: Buffer.from('x') }
  /** Returns what is synced, and the block in the checkpoint at that moment. */
  const checkpointDuring = async (op: FileOp): Promise<string[]> => {
    const synced: string[] = []
    await replica.checkpointInBackground(async (path) => {
      if (synced.length === 0) replica.write(blockOf(replica.id.number + 1, [op]))
      synced.push(`${path.slice(folder.length)} ${stored().id.number}`)
    })
    return synced
  }
  const stored = () => JSON.parse(readFileSync(join(folder, 'checkpoint'), 'utf8'))
  replica.write(blockOf(1, [write]))
  expect(await checkpointDuring(write)).toEqual(['/files/a 0', '/files/a/b 0', '/checkpoint 1'])
  expect(await checkpointDuring({ ...write, kind: FileOpKind.rename })).toEqual(['/files/a/b 2'])
  expect(stored()).toMatchObject({ id: { number: 2 }, ops: 1 })
})

test.each(['EMFILE', 'ENFILE', 'EIO'])(
  'a checkpoint is repeated only if it lacked a file descriptor (%s)',
  async (code) => {
    const [disk, onBroken] = [{ ...fastDisk }, vi.fn()]
    const replica = new Replica(disk, newFolder(), { ...events, onBroken })
    replica.write(blockOf(1, []))
    vi.spyOn(disk, 'open').mockImplementationOnce(() => {
      throw Object.assign(new Error(code), { code })
    })
    await vi.waitUntil(() => onBroken.mock.lastCall || replica.sync()[0] === 1, {
      interval: 5,
      timeout: PATIENCE_MS,
    })
    expect(onBroken).toHaveBeenCalledTimes(code === 'EIO' ? 1 : 0)
  },
)

test.each([1, 2])('a rename waits for its checkpoint %i if that lacks a file descriptor', (nth) => {
  const [disk, folder, onBroken] = [{ ...fastDisk }, newFolder(), vi.fn()]
  const replica = new Replica(disk, folder, { ...events, onBroken })
  let countdown = nth
  disk.open = (path, create) => {
    if (path.endsWith('checkpoint') && --countdown === 0)
      throw Object.assign(new Error('too many'), { code: 'EMFILE' })
    return nodeDisk.open(path, create)
  }
  const block = blockOf(1, [
    { kind: FileOpKind.write, path: 'a', data: Buffer.from('x') },
    { kind: FileOpKind.rename, path: 'a', data: Buffer.from('b') },
    { kind: FileOpKind.create, path: 'a' },
  ])
  expect(() => replica.write(block)).toThrow('too many')
  replica.write(block)
  expect(onBroken).not.toHaveBeenCalled()
  countdown = 1
  replica.close()
  new Replica(fastDisk, folder, events).write(block)
  expect(readFileSync(join(replicaFiles(folder), 'b'), 'utf8')).toBe('x')
})

test('an op outside of the replica is refused', () => {
  const replica = new Replica(fastDisk, newFolder(), events)
  expect(() => replica.write(blockOf(1, [{ kind: FileOpKind.create, path: '../x' }]))).toThrow(
    /outside/,
  )
})

test('a large file of rows is read in pieces, and is not compacted again after a start', () => {
  const [path, value] = [join(newFolder(), 'rows'), Buffer.alloc(1_000_000)]
  const [read, rename] = [vi.fn(nodeDisk.read), vi.fn()]
  const rows = Array.from({ length: 30 }, (_, key) => ({ key: Buffer.of(key), value }))
  replaceFile(fastDisk, path, recordsOf(rows))
  const file = new RowFile({ ...fastDisk, read, rename }, path)
  expect([...applyBatches([], file.read())].length).toBe(30)
  expect(Math.max(...read.mock.calls.map(([, , , size]) => size))).toBeLessThan(12_000_000)
  file.append([])
  expect(rename).not.toHaveBeenCalled()
})

test('a file of rows is compacted, drops a torn batch, and notices damage', () => {
  const path = join(newFolder(), 'rows')
  const put = (file: RowFile, key: string, fill: number): void => {
    const batch = new RowBatch()
    batch.put(Buffer.from(key), Buffer.alloc(100_000, fill))
    file.append([batch.take()])
  }
  const rows = () =>
    [...applyBatches([], new RowFile(fastDisk, path).read())].map(
      ({ key, value }) => `${key} ${value[0]}`,
    )
  const file = new RowFile(fastDisk, path)
  put(file, 'first', 1)
  for (let fill = 1; fill <= 30; fill++) put(file, 'often', fill)
  expect(statSync(path).size).toBeLessThan(1_500_000)
  const fd = nodeDisk.open(path, false)
  nodeDisk.truncate(fd, nodeDisk.size(fd) - 5)
  put(new RowFile(fastDisk, path), 'later', 2)
  expect(rows()).toEqual(['first 1', 'later 2', 'often 29'])
  nodeDisk.write(fd, Buffer.of(0x7f), 1, 3)
  expect(rows).toThrow(/damaged/)
})

test('the compaction of a file of rows waits until a file can be opened', () => {
  const [path, open] = [join(newFolder(), 'rows'), vi.fn(fastDisk.open)]
  const file = new RowFile({ ...fastDisk, open }, path)
  const put = (fill: number): unknown[] => {
    const batch = new RowBatch()
    batch.put(Buffer.from('key'), Buffer.alloc(1_000_000, fill))
    file.append([batch.take()])
    return new RowFile(fastDisk, path).read().map((rows) => rows.at(-1))
  }
  put(1)
  open.mockImplementationOnce(() => {
    throw Object.assign(new Error('too many'), { code: 'EMFILE' })
  })
  expect([put(2), put(3), put(4)]).toEqual([[1, 2], [3], [3, 4]])
})

test('a file of rows is compacted only if the disk has room for the rows that are left', () => {
  const path = join(newFolder(), 'rows')
  const rename = vi.fn(fastDisk.rename)
  const file = new RowFile({ ...fastDisk, rename, freeBytes: () => 2_000_000 }, path)
  const batch = new RowBatch()
  const put = (key: number): void => {
    batch.put(Buffer.of(key), Buffer.alloc(100_000))
    file.append([batch.take()])
  }
  for (let key = 0; key < 20; key++) put(key)
  expect(rename).not.toHaveBeenCalled()
  for (let key = 1; key < 20; key++) batch.remove(Buffer.of(key))
  for (let count = 0; count < 3; count++) put(0)
  expect(statSync(path).size).toBeLessThan(400_000)
})

test('the rows of the key-value store are compacted from its table, with the latest write', async () => {
  const path = join(newFolder(), 'rows')
  const store = new KeyValueStore(newFolder(), new RowFile(fastDisk, path))
  const expected = new Map<string, number>()
  for (let fill = 1; fill <= 30; fill++) {
    const [batch, key] = [new RowBatch(), fill === 1 ? 'first' : `key ${fill % 3}`]
    batch.put(Buffer.from(key), Buffer.alloc(100_000, fill))
    store.get({ op: 'keyValueGet', table: 't', keys: [Buffer.from(key)] })
    commit(store, () => store.write(batch.take()))
    const rows = [...applyBatches([], new RowFile(fastDisk, path).read())]
    expect(new Map(rows.map((row) => [`${row.key}`, row.value[0]]))).toEqual(
      expected.set(key, fill),
    )
  }
  expect(statSync(path).size).toBeLessThan(2_000_000)
  await store.close()
})
