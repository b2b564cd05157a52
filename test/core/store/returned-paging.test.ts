// Messages that consumers have given back leave memory again.

import { afterEach, expect, test } from 'vitest'
import { Outcome } from '../../../shared/bus/wire.ts'
import type { StoreOptions } from './store-bench.ts'
import { newFolder, removeFolders, StoreBench } from './store-bench.ts'

afterEach(removeFolders)

const bodies = Array.from({ length: 400 }, (_, i) => `${i}`.padEnd(1000))

/** Queue 1 has all bodies in segments, and `count` of them are delivered. */
function deliver(count: number, options: StoreOptions = {}) {
  const all = { memoryBudget: 0, generationBytes: 65_536, ...options }
  const store = new StoreBench(newFolder(), [1, 2], all)
  for (const id of [1, 2]) {
    for (const body of bodies) {
      store.publish(id, body)
      store.commit()
    }
  }
  store.queue(2).purge()
  const tags = bodies.slice(0, count).map((body) => {
    expect(store.get(1)).toBe(body)
    return store.lastTag()
  })
  const giveBack = (some: readonly number[]): void => {
    for (const tag of some) store.settleTag(tag, Outcome.requeue)
    store.commit()
    store.pass(1100)
  }
  return { store, tags, giveBack, queue: store.queue(1) }
}

test.each([100, 400])('%i of 400 leave memory, and come again in order as redelivered', (count) => {
  const { store, tags, giveBack, queue } = deliver(count)
  giveBack(tags)
  expect(store.state.messages.count).toBe(0)
  expect(queue.readyBytes()).toBe(400_000)
  for (const [i, body] of bodies.entries())
    expect([store.get(1), store.redelivered]).toEqual([body, i < count])
  expect(store.get(1)).toBeUndefined()
})

test('they stay in memory while there is enough', () => {
  const { tags, giveBack, queue } = deliver(400, { memoryBudget: 1 << 30 })
  giveBack(tags)
  expect(queue.messages.onDiskCount()).toBe(0)
})

test.each([49, 399])(
  'those before message %i, which another consumer has, leave when it is settled',
  (index) => {
    const { store, tags, giveBack, queue } = deliver(400)
    const [kept] = tags.splice(index, 1) as [number]
    giveBack(tags)
    expect(queue.messages.onDiskCount()).toBe(399 - index)
    store.settleTag(kept, Outcome.complete)
    store.pass(1100)
    expect(queue.messages.onDiskCount()).toBe(399)
    expect(store.drain(1)).toEqual(bodies.toSpliced(index, 1))
  },
)

test('they leave although the next read waits for memory', () => {
  const { store, tags, giveBack, queue } = deliver(100)
  store.commit()
  const { arena } = store.state
  const slabs: number[] = []
  for (let slab = arena.acquire(1, 0); slab >= 0; slab = arena.acquire(1, 0)) slabs.push(slab)
  for (const log of store.log.queues.values()) store.log.fetch(log)
  giveBack(tags)
  expect(queue.messages.onDiskCount()).toBe(400)
  for (const slab of slabs) arena.free(slab)
  expect(store.drain(1)).toEqual(bodies)
})

test.each([
  ['messages', { lengthMax: 100 }, { lengthMax: 102 }],
  ['bytes', { bytesMax: 100_000 }, { bytesMax: 102_000 }],
])('a limit of %s drops them first, though it has dropped later ones', (_, first, second) => {
  const { store, tags, giveBack, queue } = deliver(5)
  const { settings } = queue
  const limit = (to: object): void => {
    queue.configure({ ...settings, ...to })
    for (let i = 0; i < 20; i++) {
      store.commit()
      queue.pump()
    }
  }
  limit(first)
  limit({})
  giveBack(tags)
  expect(queue.messages.onDiskCount()).toBe(105)
  limit(second)
  expect(store.drain(1)).toEqual([...bodies.slice(3, 5), ...bodies.slice(300)])
})
