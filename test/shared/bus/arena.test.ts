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
