// How much memory the reads of backlogs may take.

import { afterEach, expect, test } from 'vitest'
import { spareSlabs } from '../../../shared/bus/arena.ts'
import { newFolder, removeFolders, StoreBench } from './store-bench.ts'

afterEach(removeFolders)

const mebibyte = 2 ** 20

/** Each of the queues has the same message on disk only. */
function fanOut(count: number, bytes: number) {
  const ids = Array.from({ length: count }, (_, i) => i + 1)
  const store = new StoreBench(newFolder(), [...ids, count + 1], {
    memoryBudget: 0,
    generationBytes: 65_536,
  })
  store.publish(ids, Buffer.alloc(bytes, 'x'))
  for (let i = 0; i < 6; i++) {
    store.commit()
    store.publish(count + 1, Buffer.alloc(mebibyte))
  }
  store.commit()
  const loaded = () => ids.filter((id) => store.queue(id).messages.ready.first() >= 0)
  const fetchAll = () => {
    for (const id of ids) store.queue(id).messages.fetch()
  }
  expect(loaded()).toEqual([])
  return { store, arena: store.state.arena, loaded, fetchAll }
}

test.each([
  [1000, 100_000],
  [40, 3 * mebibyte],
])('%i queues with %i bytes leave room for a publish, and go on later', (count, bytes) => {
  const { store, arena, loaded, fetchAll } = fanOut(count, bytes)
  const others = Array.from({ length: arena.slabCount / 2 - 4 }, () => arena.acquire(1, 0))
  const read = (): void => {
    for (let i = 0; i < 30; i++) {
      fetchAll()
      store.commit()
    }
  }
  read()
  expect(loaded().length).toBeLessThan(count)
  expect(arena.slabCount - arena.used()).toBeGreaterThan(spareSlabs)
  for (const slab of others) arena.free(slab)
  read()
  expect(loaded()).toHaveLength(count)
})

test('a backlog is read although publishers have taken all memory that they may', () => {
  const { store, arena } = fanOut(2, 3 * mebibyte)
  while (arena.acquire(1, spareSlabs) >= 0);
  expect(store.get(1)?.length).toBe(3 * mebibyte)
})

test.each([
  [1, [0, 4, 8, 12, 16, 20]],
  [8, [0, 1, 2, 3]],
])('messages of %i MiB are read a few at a time', (size, steps) => {
  const { store, loaded, fetchAll } = fanOut(Math.max(...steps), size * mebibyte)
  const counts = new Set<number>()
  for (let turn = 0; turn < 200; turn++) {
    fetchAll()
    store.thread.turn()
    store.log.poll()
    store.state.reclaimer.sweep()
    counts.add(loaded().length)
  }
  expect([...counts]).toEqual(steps)
})
