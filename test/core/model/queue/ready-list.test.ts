// The ready list against a sorted array: order of positions, whatever comes back when.

import * as fc from 'fast-check'
import { expect, test, vi } from 'vitest'
import { browse, takeOut } from '../../../../core/model/queue/browse.ts'
import { PositionHeap } from '../../../../core/model/queue/position-heap.ts'
import { ReadyList } from '../../../../core/model/queue/ready-list.ts'

interface Place {
  readonly row: number
  readonly position: number
}

/** Takes the first message; undefined when there is none. */
function take(list: ReadyList): (Place & { readonly returned: boolean }) | undefined {
  if (!list.take()) return undefined
  return { row: list.takenRow, position: list.takenPosition, returned: list.takenReturned }
}

test('messages leave in the order they came, over growth and over the end of the ring', () => {
  const list = new ReadyList()
  let pushed = 0
  let taken = 0
  for (const [fresh, gone] of [
    [10, 7],
    [13, 2],
    [3, 17],
    [200, 150],
    [1, 51],
  ] as const) {
    for (let i = 0; i < fresh; i++, pushed++) expect(list.push(1000 + pushed)).toBe(pushed)
    for (let i = 0; i < gone; i++, taken++) {
      expect(list.first()).toBe(1000 + taken)
      expect(take(list)).toEqual({ row: 1000 + taken, position: taken, returned: false })
    }
    expect(list.size()).toBe(pushed - taken)
  }
  expect(take(list)).toBeUndefined()
  expect(list.first()).toBe(-1)
})

test('a message that passes by takes up a position', () => {
  const list = new ReadyList()
  expect([list.pass(), list.pass(), list.push(7), list.push(8)]).toEqual([0, 1, 2, 3])
  take(list)
  take(list)
  expect(list.pass()).toBe(4)
  list.giveBack(5, 0)
  expect(take(list)).toEqual({ row: 5, position: 0, returned: true })
})

test('returned messages come first, by position and not by the order of their return', () => {
  const list = new ReadyList()
  for (let i = 0; i < 40; i++) list.push(i)
  for (let i = 0; i < 30; i++) list.take()
  for (let i = 0; i < 30; i++) list.giveBack((i * 7) % 30, (i * 7) % 30)
  const order = Array.from({ length: 40 }, () => take(list))
  expect(order.map((each) => each?.position)).toEqual(Array.from({ length: 40 }, (_, i) => i))
  expect(order.map((each) => each?.row)).toEqual(Array.from({ length: 40 }, (_, i) => i))
  expect(order.map((each) => each?.returned)).toEqual(Array.from({ length: 40 }, (_, i) => i < 30))
})

test('positions beyond 2^32 are kept apart', () => {
  const list = new ReadyList()
  const far = 2 ** 32
  for (const position of [far + 1, 1, far, 0]) list.giveBack(position % 10, position)
  const order = Array.from({ length: 4 }, () => take(list)?.position)
  expect(order).toEqual([0, 1, far, far + 1])
})

test('the list does what a sorted array does', async () => {
  const command = fc.oneof(
    { weight: 4, arbitrary: fc.constant('push' as const) },
    { weight: 4, arbitrary: fc.constant('take' as const) },
    { weight: 2, arbitrary: fc.record({ remove: fc.nat() }) },
    { weight: 3, arbitrary: fc.nat() },
  )
  await fc.assert(
    fc.property(fc.array(command, { maxLength: 400, size: 'max' }), (commands) => {
      const list = new ReadyList()
      const waiting: Place[] = []
      const out: Place[] = []
      let next = 0
      for (const command of commands) {
        if (command === 'push') {
          const position = waiting.length === 0 && next % 3 === 0 ? list.pass() : list.push(next)
          expect(position).toBe(next)
          if (list.size() > waiting.length) waiting.push({ row: next, position })
          else out.push({ row: next, position })
          next++
        } else if (command === 'take') {
          const first = waiting.shift()
          expect(list.first()).toBe(first?.row ?? -1)
          const got = take(list)
          expect(got?.position).toBe(first?.position)
          expect(got?.row).toBe(first?.row)
          if (first !== undefined) out.push(first)
        } else if (typeof command === 'object') {
          const at = command.remove % (list.returnedCount() + 1)
          const found = waiting[at]
          if (found === undefined) continue
          expect(browse(list, found.position, 3)).toEqual(waiting.slice(at, at + 3))
          expect(takeOut(list, found.position)).toBe(found.row)
          expect(takeOut(list, found.position)).toBeLessThan(0)
          out.push(...waiting.splice(at, 1))
        } else if (out.length > 0) {
          const [back] = out.splice(command % out.length, 1) as [Place]
          list.giveBack(back.row, back.position)
          waiting.push(back)
          waiting.sort((a, b) => a.position - b.position)
        }
        expect(list.size()).toBe(waiting.length)
      }
    }),
  )
})

test('returned messages are found and taken out without a pass over all for each', () => {
  const count = 500
  const list = new ReadyList(count)
  for (let i = count - 1; i >= 0; i--) list.giveBack(i, i)
  const pushes = vi.spyOn(PositionHeap.prototype, 'push')
  let steps = 0
  for (let i = 0; i < count; i++) {
    list.each(i, 1, () => steps++)
    expect(takeOut(list, i)).toBe(i)
    // Every other move fails.
    if (i % 2 === 0) list.giveBack(i, i)
  }
  steps += pushes.mock.calls.length
  pushes.mockRestore()
  expect(steps).toBe(count)
  expect(list.size()).toBe(count / 2)
})

test('a long list frees its ring when it gets empty, and goes on with the next position', () => {
  const list = new ReadyList()
  for (let row = 0; row < 10_001; row++) list.push(row)
  while (list.take());
  expect([list.takenRow, list['ring'].length]).toEqual([10_000, 0])
  list.push(7)
  expect([list.take(), list.takenRow, list.takenPosition]).toEqual([true, 7, 10_001])
})

test('skipped positions leave the order as it is, and do not grow the ring without end', () => {
  const list = new ReadyList()
  const pushed: Place[] = []
  for (const [row, skips] of [3, 100_000, 2, 0].entries()) {
    pushed.push({ row, position: list.push(row) })
    for (let i = 0; i < skips; i++) list.skip()
  }
  expect(pushed.map(({ position }) => position)).toEqual([0, 4, 100_005, 100_008])
  expect(list['ring'].length).toBeLessThanOrEqual(8192)
  expect(list.size()).toBe(4)
  for (const place of pushed) expect(take(list)).toEqual({ ...place, returned: false })
  expect(take(list)).toBeUndefined()
})
