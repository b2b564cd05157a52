import { expect, test } from 'vitest'
import { AliveSet } from '../../../../core/model/log/alive-set.ts'

test('ranges that are taken out, in whatever order, leave exactly the rest', () => {
  const set = new AliveSet()
  const model = new Set<number>()
  for (let position = 0; position < 6000; position++) {
    set.add(position)
    model.add(position)
  }
  let seed = 7
  for (let step = 0; step < 400; step++) {
    seed = (seed * 1103515245 + 12345) & 0x7fffffff
    const from = seed % 6100
    const to = from + ((seed >> 8) % 40)
    set.removeRange(from, to)
    for (let position = from; position < to; position++) model.delete(position)
  }
  const left: number[] = []
  for (let p = set.firstAlive(0); p < Number.POSITIVE_INFINITY; p = set.firstAlive(p + 1))
    left.push(p)
  expect(left).toEqual([...model])
  expect(set.count).toBe(model.size)
})

test('a backlog settled from its end costs no look at what is settled already', () => {
  const set = new AliveSet()
  const count = 400_000
  for (let position = 0; position < count; position++) set.add(position)
  const { user } = process.cpuUsage()
  for (let position = count - 1; position > 0; position--) set.removeRange(position, position + 1)
  // Some 40 ms; a look at all of it each time takes over a second.
  expect(process.cpuUsage().user - user).toBeLessThan(700_000)
  expect(set.count).toBe(1)
})

test('a range over whole pages leaves its neighbours, and no bits in pages that are used again', () => {
  const set = new AliveSet()
  for (let position = 0; position < 6000; position++) set.add(position)
  set.removeRange(1, 5999)
  expect([set.count, set.firstAlive(0), set.firstAlive(1)]).toEqual([2, 0, 5999])
  set.add(9000)
  expect(set.firstAlive(6000)).toBe(9000)
  set.removeRange(0, Number.POSITIVE_INFINITY)
  set.add(9001)
  expect([set.count, set.firstAlive(0)]).toEqual([1, 9001])
})

test.each([0, 1])(
  'positions come and go cheaply far below the highest, with %i left there',
  (left) => {
    const set = new AliveSet()
    const tail = 10_000_000
    set.add(tail)
    if (left === 0) set.remove(tail)
    const { user } = process.cpuUsage()
    for (let position = 0; position < 20_000; position++) {
      set.add(position)
      set.remove(position)
      if (position % 100 === 99) expect(process.cpuUsage().user - user).toBeLessThan(300_000)
    }
    expect(set.firstAlive(0)).toBe(left === 0 ? Number.POSITIVE_INFINITY : tail)
    set.add(5)
    expect([set.count, set.firstAlive(0), set.has(tail)]).toEqual([left + 1, 5, left === 1])
  },
)
