import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { idMax, longestFreeRange } from '../../../shared/topology/id-range.ts'
import { noBindingTables } from '../../../shared/topology/no-binding-tables.ts'
import { Topology } from '../../../shared/topology/topology.ts'

const id = fc.integer({ min: 1, max: idMax })

test('the next range is long, and has neither a taken id nor a recent one', async () => {
  const isRight = (taken: number[], end: number): void => {
    const avoided = { after: Math.max(0, end - 2 ** 20), last: end, end }
    const range = longestFreeRange([...taken, ...taken], avoided)
    expect(taken.filter((each) => each > range.after && each <= range.end)).toEqual([])
    expect(range.end <= avoided.after || range.after >= avoided.end).toBe(true)
    expect(range.end).toBeLessThanOrEqual(idMax)
    expect(range.end - range.after).toBeGreaterThan(idMax / (taken.length + 3))
  }
  for (const [taken, end] of await fc.sample(fc.tuple(fc.array(id), id), { seed: 1, numRuns: 100 }))
    isRight(taken, end)
})

test('only the rest of the current range is still to come', () => {
  const topology = new Topology(noBindingTables)
  topology.noteIds(idMax)
  topology.noteIds(idMax, { after: 100, last: 110, end: 200 })
  // Queues of earlier ranges, and news that are late, move nothing.
  topology.noteIds(500)
  topology.noteIds(0, { after: 100, last: 105, end: 200 })
  const future = [50, 110, 111, 200, 201, idMax].filter((each) => topology.isFutureId(each))
  expect(future).toEqual([111, 200])
})
