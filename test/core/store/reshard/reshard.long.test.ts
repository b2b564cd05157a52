import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import type { Disk } from '../../../../core/store/files/disk.ts'
import { nodeDisk } from '../../../../core/store/files/disk.ts'
import { segmentFolder, shardFolder } from '../../../../core/store/files/layout.ts'
import { openDataDirectory, readFacts } from '../../../../core/store/files/node-directory.ts'
import { checksum } from '../../../../core/store/format/checksum.ts'
import {
  BlockWord,
  blockHeaderBytes,
  crcFrom,
  Op,
} from '../../../../core/store/format/wal-format.ts'
import { reshard } from '../../../../core/store/reshard/reshard.ts'
import { listSegments } from '../../../../core/store/segments/segment-reader.ts'
import { damage, removeFolders, salt } from '../store-bench.ts'
import { copyOfDir, digestsIn, newDataDir, openNode, queueIds } from './stopped-node.ts'

afterEach(removeFolders)

const bodies = Array.from({ length: 20 }, (_, i) => `${i}`.padEnd(500, '.'))
const dataFiles = /^(shard-|metadata|node\.json)/

/** Each shard has messages in segments and in its log. */
async function filledDir(shards: number): Promise<string> {
  const dataDir = await newDataDir(shards)
  const node = await openNode(dataDir, { generationBytes: 15_000 })
  for (const body of bodies) {
    for (const id of queueIds) node.storeOf(id).publish(id, body)
    for (const store of node.stores) store.commit()
  }
  return dataDir
}

async function expectMessages(dataDir: string): Promise<void> {
  const node = await openNode(dataDir)
  for (const id of queueIds) expect(node.storeOf(id).drain(id)).toEqual(bodies)
  for (const { reports } of node.stores)
    expect(reports.filter(({ level }) => level !== 'info')).toEqual([])
}

/** Nothing is changed any more after so many changes, as after a kill. */
function diskKilledAfter(steps: number): Disk {
  let left = steps
  const counted =
    <A extends unknown[]>(call: (...args: A) => void) =>
    (...args: A): void => {
      if (left-- <= 0) throw new Error('killed')
      call(...args)
    }
  const { rename, removeFolder } = nodeDisk
  const skipped = (): void => {}
  const syncs = { sync: skipped, syncFolder: skipped }
  return { ...nodeDisk, ...syncs, rename: counted(rename), removeFolder: counted(removeFolder) }
}

test.each([
  [2, 3],
  [2, 1],
])('a kill on the way from %i to %i shards leaves the old or the new', async (from, to) => {
  const original = await filledDir(from)
  const [complete, old] = [copyOfDir(original), digestsIn(original, dataFiles)]
  await reshard(complete, to)
  const shardFiles = digestsIn(complete, /^shard-/)
  const outcomes = new Set<string>()
  for (let steps = 0; !outcomes.has('done'); steps++) {
    const dataDir = copyOfDir(original)
    const attempt = reshard(dataDir, to, { disk: diskKilledAfter(steps) })
    await attempt.then(
      () => outcomes.add('done'),
      (error) => expect(error.message).toBe('killed'),
    )
    const start = await openDataDirectory(dataDir, 1, false).catch((error: Error) => error)
    if (start instanceof Error) {
      expect(start.message).toContain(`run \`warren reshard ${to}\` again`)
      outcomes.add('unfinished')
    } else {
      start.release()
      outcomes.add(`${start.facts.shards}`)
      expect(existsSync(join(dataDir, 'reshard'))).toBe(false)
      if (start.facts.shards === from) expect(digestsIn(dataDir, dataFiles)).toEqual(old)
    }
    await reshard(dataDir, to)
    expect(digestsIn(dataDir, /^shard-/)).toEqual(shardFiles)
    if (start instanceof Error) await expectMessages(dataDir)
    rmSync(dataDir, { recursive: true })
  }
  expect([...outcomes]).toEqual([`${from}`, 'unfinished', `${to}`, 'done'])
})

test('all that is new is synced before anything old is touched, and before the end', async () => {
  const dataDir = await filledDir(2)
  const [paths, unsynced] = [new Map<number, string>(), new Set<string>()]
  const atFacts: string[][] = []
  const disk: Disk = {
    ...nodeDisk,
    open: (path, create) => {
      if (create && !existsSync(path)) unsynced.add(dirname(path))
      const fd = nodeDisk.open(path, create)
      paths.set(fd, path)
      return fd
    },
    write: (fd, ...rest) => {
      unsynced.add(paths.get(fd) as string)
      nodeDisk.write(fd, ...rest)
    },
    sync: (fd) => unsynced.delete(paths.get(fd) as string),
    syncFolder: (path) => unsynced.delete(path),
    rename: (from, to) => {
      if (to.endsWith('node.json')) atFacts.push([...unsynced].filter(existsSync))
      expect(unsynced).not.toContain(from)
      nodeDisk.rename(from, to)
      unsynced.add(dirname(to))
    },
  }
  await reshard(dataDir, 3, { disk })
  expect([...atFacts, [...unsynced].filter(existsSync)]).toEqual([[], [], []])
})

test('a message that is stuck does not make a start go through all positions behind it', async () => {
  const dataDir = await newDataDir(1)
  const store = (await openNode(dataDir)).storeOf(2)
  store.publish(2, 'stuck')
  store.log.putRecord([Op.settle, 2, 1, 0, 2 ** 30, 0])
  store.commit()
  const later = (await openNode(dataDir)).storeOf(2)
  later.publish(2, 'new')
  later.commit()
  await reshard(dataDir, 2)
  const runs = [0, 1]
    .flatMap(
      (shard) => listSegments(nodeDisk, segmentFolder(shardFolder(dataDir, shard)), salt).segments,
    )
    .flatMap(({ runs }) => runs)
  expect(runs.map(({ from, to }) => to - from)).toEqual([1, 1])
  expect((await openNode(dataDir)).storeOf(2).drain(2)).toEqual(['stuck', 'new'])
})

function firstSegment(dataDir: string): string {
  const folder = segmentFolder(shardFolder(dataDir, 0))
  return join(folder, readdirSync(folder)[0] as string)
}

const faults: Record<string, readonly [(dataDir: string) => unknown, string]> = {
  'a damaged segment': [
    (dataDir) => damage(firstSegment(dataDir), (bytes) => bytes.fill(7, 100, 110)),
    'bytes are damaged',
  ],
  'a missing segment': [(dataDir) => rmSync(firstSegment(dataDir)), 'is missing'],
  'a missing shard': [
    (dataDir) => rmSync(shardFolder(dataDir, 1), { recursive: true }),
    'its log is gone',
  ],
  'an unknown file': [
    (dataDir) => writeFileSync(join(shardFolder(dataDir, 1), 'news'), ''),
    'news, which this version of Warren does not know',
  ],
  'an unknown record': [
    (dataDir) => {
      const folder = join(shardFolder(dataDir, 0), 'wal')
      const name = readdirSync(folder).findLast((each) => /^\d/.test(each)) as string
      damage(join(folder, name), (bytes) => {
        // The first op of the file's first block gets another type, and the block a checksum to match.
        bytes[blockHeaderBytes] = 99
        const checked = bytes.subarray(crcFrom, bytes.readUInt32LE(BlockWord.size * 4))
        bytes.writeUInt32LE(checksum(checked, salt) >>> 0, BlockWord.crc * 4)
        return bytes
      })
    },
    'a record of type 99',
  ],
  "a cluster's node": [
    (dataDir) => writeFileSync(join(dataDir, 'cluster.json'), '{}'),
    'make a backup, and start a new cluster from it with `warren restore --shards 3`',
  ],
}

test.each(Object.entries(faults))('refuses %s, and changes nothing', async (_, [harm, text]) => {
  const dataDir = await filledDir(2)
  harm(dataDir)
  const before = digestsIn(dataDir, dataFiles)
  await expect(reshard(dataDir, 3)).rejects.toThrow(text)
  expect(digestsIn(dataDir, dataFiles)).toEqual(before)
  expect(existsSync(join(dataDir, 'reshard'))).toBe(false)
})

test('a disk that is too full, from the beginning or later, leaves the old shards', async () => {
  const dataDir = await filledDir(2)
  const small = { ...nodeDisk, freeBytes: () => 2e6 }
  await expect(reshard(dataDir, 3, { disk: small })).rejects.toThrow('has 2 MB free, but at least')
  const write = (): never => {
    throw new Error('no space left')
  }
  await expect(reshard(dataDir, 3, { disk: { ...nodeDisk, write } })).rejects.toThrow('no space')
  expect(existsSync(join(dataDir, 'reshard'))).toBe(false)
  expect(readFacts(dataDir)?.shards).toBe(2)
  await expectMessages(dataDir)
})
