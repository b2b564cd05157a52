import { expect, test } from 'vitest'
import { Arena, createArena } from '../../../shared/bus/arena.ts'

test('the highest slab in use is found behind slabs that are free again', () => {
  const arena = new Arena(createArena(8 * 4096, 4096))
  expect(arena.slabsUpToHighestUsed()).toBe(0)
  for (let i = 0; i < 5; i++) arena.acquire(1, 0)
  for (const slab of [0, 2, 3]) arena.free(slab)
  expect(arena.slabsUpToHighestUsed()).toBe(5)
  arena.free(4)
  expect(arena.slabsUpToHighestUsed()).toBe(2)
})
