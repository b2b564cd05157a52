import { expect, test } from 'vitest'
import { Arena, createArena } from '../../../shared/bus/arena.ts'
import { IdleSlabs } from '../../../shared/bus/idle-slabs.ts'
import { pageDiscarder } from '../../../shared/system/allocator.ts'

const slabSize = 256 * 1024

function filledArena(): Arena {
  const arena = new Arena(createArena(0, slabSize))
  for (let i = 0; i < 3; i++) arena.slab(arena.acquire(1, 0)).fill(7)
  return arena
}

test('a slab is given back once, when it has stayed free or memory is short', () => {
  const arena = filledArena()
  const given: number[] = []
  const idle = new IdleSlabs(arena, (bytes) => given.push(bytes.byteOffset / slabSize))
  arena.free(0)
  arena.free(2)
  expect(idle.look(0, false)).toBe(2)
  arena.free(arena.acquire(1, 0))
  expect([idle.look(6000, false), given]).toEqual([1, [2]])
  expect([idle.look(6001, true), given]).toEqual([0, [2, 0]])
  expect([idle.look(20_000, true), given]).toEqual([0, [2, 0]])
})

test('where pages cannot be given back, free slabs are counted', () => {
  const arena = filledArena()
  arena.free(1)
  expect(new IdleSlabs(arena, undefined).look(0, true)).toBe(1)
})

test.runIf(process.platform === 'linux')(
  'the system takes the pages of a free slab, and no byte of its neighbours',
  () => {
    const arena = filledArena()
    arena.free(1)
    new IdleSlabs(arena, pageDiscarder()).look(0, true)
    expect(arena.slab(1)[slabSize / 2]).toBe(0)
    for (const slab of [0, 2]) expect(arena.slab(slab).every((byte) => byte === 7)).toBe(true)
  },
)
