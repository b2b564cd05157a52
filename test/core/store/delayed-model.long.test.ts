// Delayed messages that leave memory and are read back in passes, while an operator cancels some and the
// broker restarts. Each has to come once, and not before its time.

import { afterEach, expect, test } from 'vitest'
import { Random } from '../../sim/random.ts'
import { DelayedBench } from './delayed-bench.ts'
import { newFolder, removeFolders, StoreBench, storeSeeds } from './store-bench.ts'

afterEach(removeFolders)

test.each(storeSeeds(2))('each delayed message comes once: seed %i', (seed) => {
  const random = new Random(seed)
  const folder = newFolder()
  const options = {
    generationBytes: random.between(100_000, 2_000_000),
    queueMemoryBudget: random.pick([0, 300_000]) as number,
    memoryBudget: random.pick([0, 1 << 30]) as number,
    wall: 1_700_000_000_000,
  }
  let bench = new DelayedBench(folder, options)
  /** When each message is due. Its name is its position. */
  const waiting = new Map<number, number>()
  let count = 0
  const arrive = (names: readonly string[]): void => {
    for (const name of names) {
      expect(waiting.get(Number(name)), `message ${name}`).toBeLessThanOrEqual(options.wall)
      waiting.delete(Number(name))
    }
  }
  const pass = (ms: number): void => {
    options.wall += ms
    bench.store.pass(ms)
  }
  const actions = {
    hold: () => {
      const delayMs = random.between(1, 60) * 1000
      waiting.set(count, options.wall + delayMs)
      bench.hold(delayMs, `${count++}`, random.chance(0.2) ? random.between(100_000, 400_000) : 0)
    },
    cancel: () => {
      const position = random.pick([...waiting.keys()]) ?? -1
      if (bench.delayed.cancel(position)) waiting.delete(position)
    },
    pass: () => pass(1000),
    take: () => arrive(bench.takeDue()),
    refuse: () => bench.refuseDue(false),
    commit: () => bench.store.commit(),
    flush: () => bench.store.log.flush(),
    turn: () => bench.store.thread.turn(),
    poll: () => bench.store.log.poll(),
    restart: () => {
      bench.store.commit()
      bench = new DelayedBench(folder, options)
    },
  }
  const weights = {
    hold: 60,
    cancel: 10,
    pass: 20,
    take: 20,
    refuse: 20,
    commit: 5,
    flush: 20,
    turn: 20,
    poll: 20,
    restart: 1,
  }
  for (let step = 0; step < 1500; step++) actions[random.weighted(weights)]()
  pass(60_000)
  arrive(bench.drainDue())
  expect([...waiting.keys()]).toEqual([])
  expect(bench.delayed.count()).toBe(0)
})

test('overdue messages come back from disk in order, and no more at once than the budget holds', () => {
  const folder = newFolder()
  const options = { generationBytes: 500_000, queueMemoryBudget: 1_000_000 }
  const bench = new DelayedBench(folder, options)
  const names = Array.from({ length: 200 }, (_, i) => `${i}`)
  for (const name of names) {
    bench.hold(60_000 - Number(name), name, 100_000)
    bench.store.commit()
  }
  bench.store.pass(60_000)
  const found: string[] = []
  for (let turn = 0; turn < 1000 && bench.delayed.count() > 0; turn++) {
    found.push(...bench.takeDue())
    bench.store.commit()
    expect(bench.store.state.messages.count).toBeLessThan(40)
  }
  expect(found).toEqual(names.reverse())
})

test.each([false, true])(
  'refused messages leave memory, and none is lost (copied: %s)',
  (isCopied) => {
    const folder = newFolder()
    const options = { generationBytes: 2_000_000, queueMemoryBudget: 1_000_000 }
    const bench = new DelayedBench(folder, options)
    const names = Array.from({ length: 400 }, (_, i) => `${i}`)
    for (const name of names) {
      bench.hold(1000, name, 100_000)
      bench.store.commit()
    }
    for (let turn = 0; turn < 100; turn++) {
      bench.store.pass(100)
      bench.refuseDue(isCopied)
      bench.store.commit()
    }
    expect(bench.store.state.messages.count).toBeLessThan(250)
    const after = new DelayedBench(folder, options)
    after.store.pass(60_000)
    expect(after.drainDue().sort()).toEqual(names.sort())
  },
)

test('recovery tells messages that wait from those whose owner a start has left out', () => {
  const folder = newFolder()
  const store = new StoreBench(folder, [1, 2], { generationBytes: 1000 })
  store.publish([1, 2], 'x'.repeat(2000))
  for (let i = 0; i < 3; i++) store.commit()
  const forgotten: boolean[] = []
  const load = (id: number, isForgotten: boolean): unknown =>
    id === 2 && forgotten.push(isForgotten)
  for (let start = 0; start < 2; start++)
    new StoreBench(folder, [1], { unloaded: { durableIds: () => [2], load } }).commit()
  expect(forgotten).toEqual([false, true])
})
