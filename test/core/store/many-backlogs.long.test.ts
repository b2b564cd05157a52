// Many queues have a backlog in the same segments. Each must find its messages without reading those of all others.

import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { AliveSet } from '../../../core/model/log/alive-set.ts'
import type { QueueLog } from '../../../core/model/log/log.ts'
import type { Disk } from '../../../core/store/files/disk.ts'
import { segmentFolder } from '../../../core/store/files/layout.ts'
import { Random } from '../../sim/random.ts'
import { fastDisk } from '../cluster/replica/support.ts'
import { newFolder, removeFolders, StoreBench, storeSeeds } from './store-bench.ts'

afterEach(removeFolders)

const ids = Array.from({ length: 200 }, (_, i) => i + 1)

class Backlogs {
  readonly folder = newFolder()
  readBytes = 0
  freeBytes = 1e10
  store: StoreBench
  private readonly expected = new Map(ids.map((id) => [id, [] as string[]]))
  private readonly generationBytes: number
  private count = 0

  constructor(generationBytes: number) {
    this.generationBytes = generationBytes
    this.store = this.restart()
  }

  restart(): StoreBench {
    const read: Disk['read'] = (...args) => {
      const got = fastDisk.read(...args)
      this.readBytes += got
      return got
    }
    const { generationBytes } = this
    this.store = new StoreBench(this.folder, ids, {
      disk: { ...fastDisk, read, freeBytes: () => this.freeBytes },
      generationBytes,
      queueMemoryBudget: 0,
    })
    return this.store
  }

  publish(queues: readonly number[], size: number): void {
    const body = ''.padEnd(size, `${this.count++} `)
    this.store.publish([...new Set(queues)], body)
    for (const id of new Set(queues)) this.expected.get(id)?.push(body)
    if (this.count % 100 === 0) this.store.commit()
  }

  storedBytes(): number {
    const folder = segmentFolder(this.folder)
    return readdirSync(folder).reduce((sum, name) => sum + statSync(join(folder, name)).size, 0)
  }

  /** Takes this share of the messages of a queue, and checks them. */
  take(id: number, share = 1): void {
    const bodies = this.expected.get(id) ?? []
    expect(this.store.queue(id).readyCount()).toBe(bodies.length)
    const taken = bodies.splice(0, bodies.length * share)
    expect(taken.findIndex((body) => this.store.get(id, true) !== body)).toBe(-1)
  }
}

test.each<[string, number, (i: number) => number[]]>([
  ['to one queue each', 1, (i) => [1 + (i % 200)]],
  ['to groups of four queues', 1, (i) => [1, 51, 101, 151].map((first) => first + (i % 50))],
  ['to one queue each, and all to another', 2, (i) => [1 + (i % 199), 200]],
  ['to one queue each, and some to all', 2, (i) => (i % 50 === 7 ? ids : [1 + (i % 200)])],
  ['to one queue each, and one to all', 1, (i) => (i === 7 ? ids : [1 + (i % 200)])],
])('messages %s are stored %i times, and read back cheaply', (_, copies, queuesOf) => {
  const backlogs = new Backlogs(1e9)
  for (let i = 0; i < 4000; i++) backlogs.publish(queuesOf(i), 2000)
  backlogs.restart()
  backlogs.restart()
  expect(Math.round(backlogs.storedBytes() / 8e6)).toBe(copies)
  backlogs.readBytes = 0
  for (const id of ids) backlogs.take(id)
  expect(backlogs.readBytes / ids.length).toBeLessThan(1_500_000)
})

test('no copies are made on a disk that is nearly full', () => {
  const backlogs = new Backlogs(1e9)
  backlogs.freeBytes = 50e6
  for (let i = 0; i < 1000; i++) backlogs.publish([1 + (i % 199), 200], 2000)
  backlogs.restart()
  expect(Math.round(backlogs.storedBytes() / 2e6)).toBe(1)
})

test('a message that is large, but a small part of its segment, is read back whole', () => {
  const backlogs = new Backlogs(1e9)
  for (let i = 0; i < 100; i++) backlogs.publish(i % 50 === 7 ? [3, 4] : [1, 2], 550_000)
  backlogs.restart()
  backlogs.restart()
  backlogs.take(3)
})

test.each(storeSeeds(2))(
  'random routes keep their order over rewritings and crashes (seed %i)',
  (seed) => {
    const [random, backlogs] = [new Random(seed), new Backlogs(2_000_000)]
    const any = (): number => random.between(1, ids.length)
    for (let round = 0; round < 5; round++) {
      const [further, audited] = [random.pick([0, 0.01, 0.5]) ?? 0, random.pick([0, 0.9]) ?? 0]
      for (let i = 0; i < 4000; i++) {
        const queues = random.chance(audited) ? [any(), 1] : [any()]
        while (random.chance(further)) queues.push(any())
        if (random.chance(0.005)) backlogs.publish(ids.slice(any() - 1), random.between(8, 2000))
        backlogs.publish(queues, random.between(8, random.chance(0.001) ? 700_000 : 2000))
      }
      for (const id of ids) if (random.chance(0.8)) backlogs.take(id, 0.95)
      backlogs.store.commit()
      if (random.chance(0.5)) backlogs.restart()
    }
    for (const id of ids) backlogs.take(id)
  },
)

test.each(storeSeeds(1))(
  'single messages are found without reading all before them (seed %i)',
  (seed) => {
    const [random, backlogs] = [new Random(seed), new Backlogs(1e9)]
    const sizeAt = (position: number): number => (position % 50 === 7 ? 300_000 : 2000 + position)
    for (let position = 0; position < 2000; position++) backlogs.publish([1], sizeAt(position))
    backlogs.restart()
    const store = backlogs.restart()
    backlogs.readBytes = 0
    for (let search = 0; search < 100; search++) {
      const wanted = new AliveSet()
      for (const position of [random.below(2000), 7 + 50 * random.below(40)]) wanted.add(position)
      const readOn = store.log.readSome(store.log.queues.get(1) as QueueLog, wanted, {
        loadSome: (row, position) => {
          expect(store.state.messages.bodySize[row]).toBe(sizeAt(position))
          store.state.messages.release(row)
          wanted.remove(position)
        },
        someEnd: (exhausted) => exhausted || readOn(),
      })
      readOn()
      store.commit()
      expect(wanted.count).toBe(0)
    }
    expect(backlogs.readBytes / 100).toBeLessThan(3_000_000)
  },
)
