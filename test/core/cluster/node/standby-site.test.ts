// The changes of a primary on their way into the files of a standby.

import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { BlockHistory } from '../../../../core/cluster/node/standby/block-history.ts'
import type { Spool } from '../../../../core/cluster/node/standby/spool.ts'
import { StandbyStore } from '../../../../core/cluster/node/standby/standby-store.ts'
import { decodeOp, FileOpKind, splitOps } from '../../../../core/cluster/replica/file-op.ts'
import { OpRing } from '../../../../core/cluster/replica/op-ring.ts'
import { tappedDisk } from '../../../../core/cluster/replica/tap.ts'
import type { Disk } from '../../../../core/store/files/disk.ts'
import { Random } from '../../../sim/random.ts'

const root = mkdtempSync(join(tmpdir(), 'warren-standby-'))
afterAll(() => rmSync(root, { recursive: true }))
const seeds = [1, 2, 3]

test.each(seeds)('a ring gives its ops in order, or says that they are gone (seed %i)', (seed) => {
  const [random, ring] = [new Random(seed), OpRing.create(4096)]
  const outcomes = new Set<string>()
  for (let step = 0, at = 0; step < 500; step++) {
    const sent = Array.from({ length: random.between(1, 12) }, (_, index) => ({
      kind: FileOpKind.write,
      path: `${step}`,
      position: index,
      data: Buffer.alloc(random.between(1, 800), step),
    }))
    ring.append(sent)
    const isLost = (ring.head - at) * 4 > 4096 - 24
    const got = []
    for (
      let read = ring.read(at, ring.head);
      read && at < ring.head;
      read = ring.read(at, ring.head)
    ) {
      got.push(...splitOps(read.ops).map(decodeOp))
      at = read.end
    }
    expect(got).toEqual(isLost ? [] : sent)
    outcomes.add(isLost ? 'lost' : 'read')
    at = ring.head
  }
  expect(outcomes.size).toBe(2)
})

test('a history leads from one epoch into the next, and forgets the oldest blocks of any group', () => {
  const history = new BlockHistory(10_000)
  const ops = Int32Array.of(2 << 8, 0, ...new Int32Array(500).fill(7))
  const id = (epoch: number, number: number) => ({ epoch, number })
  for (let number = 1; number <= 50; number++) {
    history.add(number % 2, id(2, number - 1), { id: id(2, number), ops })
    expect(history.next(number % 2, id(2, number - 1))?.ops).toHaveLength(2000)
  }
  history.add(0, id(2, 50), { id: id(5, 1), ops })
  expect(history.next(0, id(2, 50))?.id).toEqual(id(5, 1))
  expect(history.next(1, id(2, 50))).toBeUndefined()
  expect(history.next(0, id(2, 47))?.id).toEqual(id(2, 48))
  expect(history.next(1, id(2, 46))).toBeUndefined()
})

function changeFiles(disk: Disk, folder: string, random: Random): void {
  const anyPath = (): string => join(folder, 'shard-0', String(random.between(1, 4)))
  disk.makeFolder(join(folder, 'shard-0'))
  for (let step = 0; step < 20; step++) {
    const [path, other, act] = [anyPath(), anyPath(), random.between(0, 9)]
    if (act === 0) disk.remove(path)
    else if (act === 1 && existsSync(path) && path !== other) disk.rename(path, other)
    else if (act === 2 && existsSync(path)) disk.rename(path, join(folder, 'trash'))
    else {
      const [fd, bytes] = [disk.open(path, true), Buffer.alloc(random.between(1, 3000), step)]
      if (act === 3) disk.truncate(fd, bytes.length)
      else disk.write(fd, bytes, bytes.length, random.between(0, 3000))
      disk.close(fd)
    }
  }
}

function filesIn(folder: string): Record<string, string> {
  const shard = join(folder, 'shard-0')
  const names = statSync(shard, { throwIfNoEntry: false }) ? readdirSync(shard) : []
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(shard, name), 'hex')]))
}

test.each(seeds)(
  'after a crash, a standby has a whole step or none of it (seed %i)',
  async (seed) => {
    const random = new Random(seed)
    const [primary, dataDir] = [mkdtempSync(join(root, 'p')), mkdtempSync(join(root, 's'))]
    const [folder, ring] = [join(dataDir, 'standby'), OpRing.create(2 ** 20)]
    const disk = tappedDisk(primary, ring)
    const open = async (): Promise<StandbyStore> => {
      const store = new StandbyStore(dataDir, 1, (error) => expect.unreachable(String(error)))
      await store.recover()
      return store
    }
    const receive = (store: StandbyStore): Spool => {
      const spool = store.newSpool()
      for (let at = store.positions()[0]?.number ?? 0; at < ring.head;) {
        const { ops, end } = ring.read(at, ring.head) as { ops: Int32Array; end: number }
        spool.add(0, { id: { epoch: 1, number: end }, ops: new Uint8Array(ops.buffer) })
        at = end
      }
      return spool
    }
    const files = (): Record<string, string> => filesIn(join(folder, 'replica', 'files'))
    let store = await open()
    changeFiles(disk, primary, random)
    await store.step(receive(store))
    for (let round = 0; round < 4; round++) {
      const before = filesIn(primary)
      changeFiles(disk, primary, random)
      receive(store).close()
      store.close()
      store = await open()
      expect(files()).toEqual(before)

      // The step counts, and the checkpoint is from before it. The files have all of it or nothing.
      const spool = receive(store)
      cpSync(spool.path, join(dataDir, 'changes'))
      cpSync(join(folder, 'replica', 'checkpoint'), join(dataDir, 'checkpoint'))
      if (round % 2 === 0) await store.step(spool)
      else spool.close()
      store.close()
      renameSync(join(dataDir, 'changes'), join(folder, 'changes'))
      renameSync(join(dataDir, 'checkpoint'), join(folder, 'replica', 'checkpoint'))
      store = await open()
      expect(files()).toEqual(filesIn(primary))
    }
    store.close()
  },
)
