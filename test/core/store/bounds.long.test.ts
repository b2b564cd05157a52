// What is on disk of a message's time and priority: a queue that has left memory, or was recovered,
// behaves as one that was always there.

import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import * as fc from 'fast-check'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { dropsMax } from '../../../core/model/queue/bounds.ts'
import { pauseMs } from '../../../core/model/queue/expiry-index.ts'
import { Outcome } from '../../../shared/bus/wire.ts'
import { plainSettings } from '../../../shared/topology/effective-settings.ts'
import { BoundsModel } from '../../support/bounds-model.ts'
import { isNightly } from '../../support/nightly.ts'
import type { StoreOptions } from './store-bench.ts'
import { newFolder, removeFolders, StoreBench } from './store-bench.ts'

afterEach(removeFolders)

const wall = 1_700_000_000_000
/** Generations of some 300 messages, and nothing stays in memory that is on disk too. */
const small: StoreOptions = { generationBytes: 32_768, queueMemoryBudget: 0, wall }

/** Publishes a message for each time to live, `undefined` for none; bodies tell them apart. */
function publishAll(store: StoreBench, id: number, ttls: readonly (number | undefined)[]): void {
  for (const [i, messageTtlMs] of ttls.entries()) {
    store.queue(id).configure({ ...plainSettings, messageTtlMs })
    store.publish(id, `${i}`)
    if (i % 50 === 49) store.commit()
  }
  store.commit()
}

/** Times between 1 and 1000, and none for every eleventh. */
const ttls = Array.from({ length: 3000 }, (_, i) =>
  i % 11 === 3 ? undefined : 1 + ((i * 7) % 1000),
)

function leftAt(ms: number): string[] {
  return ttls.flatMap((ttl, i) => (ttl === undefined || ttl > ms ? [`${i}`] : []))
}

describe('messages with a time', () => {
  test('expire on time while they are on disk only, and are not read for it', () => {
    const store = new StoreBench(newFolder(), [1], small)
    publishAll(store, 1, ttls)
    expect(store.state.messages.count).toBeLessThan(1000)
    for (const ms of [100, 250, 251, 600]) {
      store.pass(ms - (store.state.clock.now - 1000))
      expect(store.queue(1).readyCount(), `after ${ms} ms`).toBe(leftAt(ms).length)
    }
    expect(store.drain(1)).toEqual(leftAt(600))
  })

  test.each([
    ['in the log', { wall }],
    ['in segments', small],
  ])('have it after a restart, when they are %s', (_where, options) => {
    const folder = newFolder()
    publishAll(new StoreBench(folder, [1], options), 1, ttls)
    // The node was away for 300 ms; nothing but the log says when messages expire.
    const after = new StoreBench(folder, [1], { ...options, wall: wall + 300 })
    after.pass(0)
    after.pass(1)
    expect(after.queue(1).readyCount()).toBe(leftAt(301).length)
    after.pass(400)
    expect(after.queue(1).readyCount()).toBe(leftAt(701).length)
    expect(after.drain(1)).toEqual(leftAt(701))
  })

  test('have it after one restart upon the other', () => {
    const folder = newFolder()
    publishAll(new StoreBench(folder, [1], small), 1, ttls)
    const again = new StoreBench(folder, [1], { ...small, wall: wall + 100 })
    again.commit()
    const third = new StoreBench(folder, [1], { ...small, wall: wall + 500 })
    third.pass(1)
    expect(third.drain(1)).toEqual(leftAt(501))
  })

  test('in several queues have the time of each, in whatever order they come', () => {
    for (const order of [
      [1, 2, 3],
      [3, 2, 1],
      [2, 1, 3],
    ]) {
      const folder = newFolder()
      const store = new StoreBench(folder, [1, 2, 3], { wall })
      store.queue(2).configure({ ...plainSettings, messageTtlMs: 500 })
      store.queue(3).configure({ ...plainSettings, messageTtlMs: 900 })
      for (let i = 0; i < 20; i++) store.publish(order, `${i}`)
      store.commit()
      const bodies = Array.from({ length: 20 }, (_, i) => `${i}`)
      const after = new StoreBench(folder, [1, 2, 3], { wall: wall + 600 })
      after.pass(1)
      expect([after.drain(2), after.queue(3).readyCount()]).toEqual([[], 20])
      after.pass(400)
      expect([after.drain(3), after.drain(1)]).toEqual([[], bodies])
    }
  })

  test('are read back to be dead-lettered, and nothing else with them', () => {
    const settings = { ...plainSettings, deadLetterExchange: 'dlx' }
    const store = new StoreBench(newFolder(), [1], { ...small, settings })
    const dead: number[] = []
    store.onDeath = (queue, row, position, reason) => {
      expect(reason).toBe('expired')
      dead.push(position)
      queue.completeMove(row, position)
    }
    for (const [i, messageTtlMs] of ttls.entries()) {
      store.queue(1).configure({ ...settings, messageTtlMs })
      store.publish(1, `${i}`)
      if (i % 50 === 49) store.commit()
    }
    store.commit()
    const kept = store.state.messages.count
    for (const ms of [300, 310, 900]) {
      store.pass(ms - (store.state.clock.now - 1000))
      expect(store.queue(1).readyCount()).toBe(leftAt(ms).length)
    }
    for (let i = 0; i < 40 && dead.length < ttls.length - leftAt(1000).length; i++) {
      store.commit()
      store.pass(5)
      expect(store.state.messages.count).toBeLessThan(kept + 10)
    }
    const left = new Set(leftAt(1000))
    expect(dead.sort((a, b) => a - b)).toEqual(
      ttls.flatMap((_, i) => (left.has(`${i}`) ? [] : [i])),
    )
    expect(store.drain(1)).toEqual([...left])
    store.commit()
    expect(store.state.timers.count).toBe(0)
  })

  test('that are settled are not remembered', () => {
    const folder = newFolder()
    const store = new StoreBench(folder, [1], small)
    publishAll(store, 1, ttls)
    for (let i = 0; i < 2000; i++) {
      store.get(1)
      store.settle()
    }
    store.commit()
    const after = new StoreBench(folder, [1], small)
    after.pass(2000)
    expect(after.queue(1).readyCount()).toBe(
      leftAt(1000).filter((body) => Number(body) >= 2000).length,
    )
    expect(after.state.timers.count).toBe(0)
  })
})

describe('priorities', () => {
  const settings = { ...plainSettings, priorityMax: 9 }
  const levels = Array.from({ length: 3000 }, (_, i) => (i * 7) % 12)
  const sorted = levels
    .map((level, i) => ({ level: Math.min(level, 9), i }))
    .sort((a, b) => b.level - a.level || a.i - b.i)
    .map(({ i }) => `${i}`)

  function publishLevels(store: StoreBench): void {
    for (const [i, level] of levels.entries()) {
      store.publish(1, `${i}`, true, level)
      if (i % 50 === 49) store.commit()
    }
    store.commit()
  }

  test.each([
    ['in memory', { settings }],
    ['on disk', { ...small, settings }],
  ])('keep their order %s', (_where, options) => {
    const store = new StoreBench(newFolder(), [1], options)
    publishLevels(store)
    expect(store.drain(1)).toEqual(sorted)
  })

  test.each([
    ['in the log', { settings }],
    ['in segments', { ...small, settings }],
  ])('keep their order over a restart %s', (_where, options) => {
    const folder = newFolder()
    const store = new StoreBench(folder, [1], options)
    publishLevels(store)
    for (let i = 0; i < 1000; i++) {
      assert.equal(store.get(1), sorted[i])
      store.settle()
    }
    // Taken and not settled: back in their places.
    for (let i = 0; i < 100; i++) store.get(1)
    store.commit()
    const after = new StoreBench(folder, [1], options)
    expect(after.queue(1).readyCount()).toBe(2000)
    after.publish(1, 'new', true, 9)
    expect(after.get(1)).toBe('new')
    expect(after.drain(1)).toEqual(sorted.slice(1000))
  })

  test('go with their queue', () => {
    const folder = newFolder()
    const store = new StoreBench(folder, [1], { ...small, settings })
    publishLevels(store)
    store.queue(1).destroy()
    store.commit()
    const after = new StoreBench(folder, [1], { ...small, settings })
    expect(after.queue(1).readyCount()).toBe(0)
  })
})

test('a limit of bytes knows what a restart finds on disk only', () => {
  const folder = newFolder()
  const store = new StoreBench(folder, [1], small)
  const body = 'x'.repeat(100)
  for (let i = 0; i < 3000; i++) {
    store.publish(1, body)
    if (i % 50 === 49) store.commit()
  }
  const settings = { ...plainSettings, bytesMax: 200_000 }
  const after = new StoreBench(folder, [1], { ...small, settings })
  after.queue(1).pump()
  for (let i = 0; i < 50; i++) {
    after.commit()
    after.queue(1).pump()
  }
  expect(after.queue(1).readyCount()).toBe(2000)
})

test.each(['before a restart', 'on disk'])(
  'a limit of bytes does not count large messages that have left %s',
  (when) => {
    const folder = newFolder()
    let store = new StoreBench(folder, [1], { ...small, generationBytes: 2_000_000 })
    const publish = (count: number): void => {
      for (let i = 0; i < count; i++) {
        store.publish(1, 'x'.repeat(1000))
        if (i % 50 === 49) store.commit()
      }
    }
    const countWithin = (bytesMax: number): number => {
      store.queue(1).configure({ ...plainSettings, bytesMax })
      for (let i = 0; i < 50; i++) {
        store.commit()
        store.queue(1).pump()
      }
      return store.queue(1).readyCount()
    }
    store.queue(1).configure({ ...plainSettings, messageTtlMs: 10 })
    for (let i = 0; i < 10; i++) store.publish(1, 'x'.repeat(50_000))
    store.queue(1).configure(plainSettings)
    publish(7000)
    store.pass(100)
    store.commit()
    if (when === 'before a restart') store = new StoreBench(folder, [1], small)
    expect(countWithin(7_000_000)).toBe(7000)
    expect(countWithin(4_000_000)).toBe(4000)
  },
)

test.each([
  { restarts: false, priority: 0 },
  { restarts: true, priority: 0 },
  { restarts: false, priority: 1 },
])(
  'a limit of bytes holds while messages expire all over the disk: %o',
  ({ restarts, priority }) => {
    const folder = newFolder()
    const settings = { ...plainSettings, priorityMax: priority }
    let store = new StoreBench(folder, [1], { ...small, settings })
    const countWithin = (bytesMax: number, rounds = 100): number => {
      store.queue(1).configure({ ...settings, bytesMax })
      for (let i = 0; i < rounds; i++) {
        store.commit()
        store.queue(1).pump()
      }
      return store.queue(1).readyCount()
    }
    // Of every four messages, a large one stays and three small ones expire one after the other.
    for (let i = 0; i < 800; i++) {
      store.queue(1).configure({ ...settings, messageTtlMs: [undefined, 50, 150, 250][i % 4] })
      store.publish(1, 'x'.repeat(i % 4 === 0 ? 2000 : 10), true, priority)
      if (i % 40 === 39) store.commit()
    }
    store.pass(100)
    store.commit()
    if (restarts) store = new StoreBench(folder, [1], { ...small, settings, wall: wall + 100 })
    const reads = vi.spyOn(store.log, 'readSome')
    expect(countWithin(500_000)).toBe(600)
    expect(reads).not.toHaveBeenCalled()
    expect(countWithin(200 * 2020, 0)).toBe(600)
    // These expire while a read is under way.
    store.pass(100)
    expect(countWithin(200 * 2010)).toBe(400)
    expect(countWithin(150 * 2010)).toBe(300)
    reads.mockClear()
    store.pass(100)
    expect(countWithin(100 * 2000)).toBe(100)
    expect(reads).not.toHaveBeenCalled()
  },
)

test('a limit of messages drops what is on disk only, at once and unread', () => {
  const folder = newFolder()
  const store = new StoreBench(folder, [1], small)
  for (let i = 0; i < 3000; i++) {
    store.publish(1, `${i}`)
    if (i % 50 === 49) store.commit()
  }
  store.commit()
  const kept = store.state.messages.count
  expect(kept).toBeLessThan(1000)
  const settings = { ...plainSettings, lengthMax: 2500 }
  store.queue(1).configure(settings)
  expect(store.queue(1).readyCount()).toBe(2500)
  store.publish(1, '3000')
  expect(store.queue(1).readyCount()).toBe(2500)
  store.commit()
  const after = new StoreBench(folder, [1], { ...small, settings })
  expect(after.drain(1)).toEqual(Array.from({ length: 2500 }, (_, i) => `${i + 501}`))
})

test.each([
  ['in memory', { wall }],
  ['on disk', small],
])('a lower limit drops a long backlog %s in steps, beside its clients', (_where, options) => {
  const store = new StoreBench(newFolder(), [1], options)
  const count = 3 * dropsMax
  publishAll(store, 1, new Array(count).fill(undefined))
  const queue = store.queue(1)
  queue.configure({ ...plainSettings, lengthMax: 3 })
  const afterOneStep = queue.readyCount()
  expect(afterOneStep).toBeGreaterThan(dropsMax)
  expect(afterOneStep).toBeLessThanOrEqual(count - dropsMax)
  store.publish(1, 'new')
  expect(afterOneStep - queue.readyCount()).toBeOneOf([0, 1])
  expect(Number(store.get(1, true))).toBeGreaterThanOrEqual(dropsMax)
  store.pass(1)
  store.pass(1)
  expect(queue.readyCount()).toBe(3)
  expect(store.drain(1)).toEqual([`${count - 2}`, `${count - 1}`, 'new'])
})

test('a limit of messages dead-letters what is on disk only, each once, and never lets in more', () => {
  const folder = newFolder()
  const limited = { ...plainSettings, lengthMax: 2500, deadLetterExchange: 'dlx' }
  const options = { ...small, settings: limited }
  const dead: number[] = []
  const open = (): StoreBench => {
    const store = new StoreBench(folder, [1], options)
    store.onDeath = (queue, row, position, reason) => {
      expect(reason).toBe('maxlen')
      dead.push(position)
      queue.completeMove(row, position)
    }
    return store
  }
  const settle = (store: StoreBench, count: number): void => {
    for (let i = 0; i < 60 && dead.length < count; i++) {
      store.commit()
      store.pass(5)
    }
    expect(dead.splice(0)).toEqual(Array.from({ length: count }, (_, i) => i))
  }
  const store = open()
  store.queue(1).configure({ ...plainSettings, deadLetterExchange: 'dlx' })
  for (let i = 0; i < 3000; i++) {
    store.publish(1, `${i}`)
    if (i % 50 === 49) store.commit()
  }
  store.commit()
  store.queue(1).configure(limited)
  for (let i = 3000; i < 3200; i++) {
    expect(store.queue(1).readyCount()).toBe(2500)
    store.publish(1, `${i}`)
  }
  // Nothing was read yet: after a crash now, the same ones die.
  expect(dead).toEqual([])
  store.commit()
  settle(store, 700)
  expect(store.queue(1).readyCount()).toBe(2500)
  const after = open()
  expect(after.drain(1)).toEqual(Array.from({ length: 2500 }, (_, i) => `${i + 700}`))
  expect(dead).toEqual([])
  expect(after.state.timers.count).toBe(0)
})

describe('random programs', () => {
  const step = fc.oneof(
    {
      weight: 10,
      arbitrary: fc.record({
        op: fc.constant('publish' as const),
        ttl: fc.option(fc.integer({ min: 1, max: 2000 }), { nil: undefined, freq: 3 }),
        spread: fc.integer({ min: 1, max: 400 }),
        priority: fc.integer({ min: 0, max: 4 }),
        size: fc.integer({ min: 1, max: 200 }),
        count: fc.integer({ min: 1, max: 120 }),
      }),
    },
    {
      weight: 4,
      arbitrary: fc.record({
        op: fc.constant('pass' as const),
        ms: fc.integer({ min: 0, max: 900 }),
      }),
    },
    {
      weight: 5,
      arbitrary: fc.record({
        op: fc.constant('get' as const),
        count: fc.integer({ min: 1, max: 60 }),
      }),
    },
    {
      weight: 3,
      arbitrary: fc.record({
        op: fc.constant('settle' as const),
        outcome: fc.constantFrom('complete' as const, 'requeue' as const),
        count: fc.integer({ min: 1, max: 60 }),
      }),
    },
    { weight: 2, arbitrary: fc.record({ op: fc.constant('restart' as const), ms: fc.nat(500) }) },
  )
  type Step = typeof step extends fc.Arbitrary<infer T> ? T : never

  /**
   * Returns how much time has passed. That is more than `ms` if expired messages have to wait until earlier dead
   * letters are read from disk, which the model knows nothing of.
   */
  function passInBoth(store: StoreBench, model: BoundsModel, ms: number): number {
    let passed = 0
    for (let end = ms, next = ms; ; next = 5) {
      store.pass(next)
      model.pass(next)
      passed += next
      if (store.queue(1).messages.bounds?.isFrontLate) end = passed + pauseMs
      if (passed >= end) return passed
      assert.ok(
        passed < ms + 10_000,
        'Expired messages go on waiting although the disk has answered.',
      )
      store.commit()
    }
  }

  /** What the model and the store do alike: paging out and restarts change nothing. */
  function run(
    priorityMax: number | undefined,
    lengthMax: number | undefined,
    deadLetterExchange: string | undefined,
    program: readonly Step[],
  ): void {
    const folder = newFolder()
    const settings = { ...plainSettings, priorityMax, lengthMax, deadLetterExchange }
    const options = { generationBytes: 16_384, queueMemoryBudget: 4096, settings }
    const model = new BoundsModel(1000, settings)
    let clock = wall
    let store = new StoreBench(folder, [1], { ...options, wall: clock })
    let last = 0
    const pass = (ms: number): void => {
      clock += passInBoth(store, model, ms)
    }
    for (const step of program) {
      if (step.op === 'publish') {
        for (let i = 0; i < step.count; i++) {
          const messageTtlMs = step.ttl === undefined ? undefined : step.ttl + (i % step.spread)
          const changed = { ...settings, messageTtlMs }
          store.queue(1).configure(changed)
          model.configure(changed)
          const body = String(++last).padEnd(step.size)
          store.publish(1, body, true, step.priority)
          model.publish(last, body.length, step.priority, undefined)
        }
        store.commit()
      } else if (step.op === 'pass') {
        pass(step.ms)
        let before: number
        do {
          before = model.deaths.length
          pass(10)
        } while (model.deaths.length > before)
      } else if (step.op === 'get') {
        for (let i = 0; i < step.count; i++) {
          assert.equal(store.get(1)?.trimEnd(), model.get()?.toString())
        }
      } else if (step.op === 'settle') {
        for (let i = 0; i < step.count && model.unacked.length > 0; i++) {
          store.settle(Outcome[step.outcome])
          model.settle(0, step.outcome, false)
        }
        store.queue(1).pump()
        model.pump()
      } else {
        store.commit()
        clock += step.ms
        store = new StoreBench(folder, [1], { ...options, wall: clock })
        store.pass(0)
        store.pass(1)
        clock += 1
        model.restart(step.ms + 1)
        store.queue(1).pump()
      }
      // What is to be dropped may have to be read first.
      for (let i = 0; i < 4; i++) {
        store.commit()
        store.queue(1).pump()
      }
      expect(store.queue(1).readyCount(), step.op).toBe(model.ready.length)
    }
    expect(store.drain(1).map(Number)).toEqual(model.ready.map(({ number }) => number))
    rmSync(folder, { recursive: true })
  }

  test('end the same when an expired message waits for earlier dead letters on disk', () => {
    const publish = { op: 'publish', ttl: 1, spread: 1, priority: 0 } as const
    run(undefined, undefined, 'dlx', [
      { ...publish, size: 176, count: 73 },
      { ...publish, size: 1, count: 1 },
      { op: 'pass', ms: 0 },
    ])
  })

  test('end the same in memory, on disk and over restarts', async () => {
    await fc.assert(
      fc.property(
        fc.option(fc.integer({ min: 1, max: 4 }), { nil: undefined, freq: 2 }),
        fc.option(fc.integer({ min: 50, max: 500 }), { nil: undefined, freq: 2 }),
        fc.constantFrom(undefined, 'dlx'),
        fc.array(step, { maxLength: 30 }),
        run,
      ),
      { numRuns: isNightly ? 100 : 15 },
    )
  })
})

test('queues measure their messages on disk in turns, also if one is deleted meanwhile', () => {
  const ids = [1, 2, 3]
  const store = new StoreBench(newFolder(), ids, small)
  for (let i = 0; i < 200; i++) {
    for (const id of ids) {
      store.queue(id).configure({ ...plainSettings, messageTtlMs: [undefined, 50][i % 2] })
      store.publish(id, 'x'.repeat(i % 2 === 0 ? 2000 : 10))
    }
    if (i % 20 === 19) store.commit()
  }
  store.pass(100)
  store.commit()
  const reads = vi.spyOn(store.log, 'readSome')
  for (const id of ids) {
    store.queue(id).configure({ ...plainSettings, bytesMax: 90 * 2000 })
    store.queue(id).pump()
  }
  expect(reads).toHaveBeenCalledOnce()
  store.queue(1).destroy()
  for (let i = 0; i < 200; i++) {
    store.commit()
    for (const id of [2, 3]) store.queue(id).pump()
  }
  expect([2, 3].map((id) => store.queue(id).readyCount())).toEqual([90, 90])
})
