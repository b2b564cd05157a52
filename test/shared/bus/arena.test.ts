import { expect, test } from 'vitest'
import { Arena, createArena } from '../../../shared/bus/arena.ts'

test('nobody takes a slab while its pages are given back, and one in use keeps them', () => {
  const arena = new Arena(createArena(8 * 4096, 4096))
  let taken = -1
  expect(arena.whileFree(0, () => (taken = arena.acquire(1, 0)))).toBe(true)
  expect(taken).toBe(1)
  expect(arena.whileFree(1, () => expect.unreachable())).toBe(false)
  expect(arena.acquire(1, 0)).toBe(0)
})

test('only so many slabs are taken as are allowed, and that only grows', () => {
  const arena = new Arena(createArena(32 * 4096, 4096))
  const take = (): number => arena.acquire(1, 0)
  arena.allow(2 * 4096)
  expect([take(), take(), take()]).toEqual([0, 1, -1])
  arena.allow(3 * 4096)
  arena.allow(4096)
  expect([take(), take()]).toEqual([2, -1])
  arena.allow(Number.POSITIVE_INFINITY)
  expect(arena.left()).toBe(29)
})
