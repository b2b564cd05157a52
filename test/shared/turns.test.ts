import { setImmediate as immediate } from 'node:timers/promises'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { sortGradually } from '../../shared/gradual.ts'
import { inTurns, nextTurn, RoundBudget } from '../../shared/turns.ts'

test('steps sort as toSorted does, and keep equal items in their order', async () => {
  const items = fc.array(fc.nat(50), { maxLength: 2000, size: 'max' })
  await fc.assert(
    fc.property(items, async (keys) => {
      const numbered = keys.map((key, at) => ({ key, at }))
      const byKey = (a: { key: number }, b: { key: number }): number => a.key - b.key
      expect(await inTurns(sortGradually(numbered, byKey))).toEqual(numbered.toSorted(byKey))
    }),
    { numRuns: 30 },
  )
})

test('others are served while long work is under way', async () => {
  let isDone = false
  function* work(): Generator<undefined, string> {
    for (let step = 0; step < 100; step++) {
      const end = performance.now() + 0.4
      while (performance.now() < end);
      yield
    }
    isDone = true
    return 'done'
  }
  const result = inTurns(work())
  let turns = 0
  while (!isDone) {
    await immediate()
    turns++
  }
  expect(await result).toBe('done')
  expect(turns).toBeGreaterThan(2)
})

test('of those who wait for a turn, one goes on in each round', async () => {
  const served: string[] = []
  for (const name of 'abc') void nextTurn().then(() => served.push(name))
  for (const name of 'abc') {
    await immediate()
    expect(served.splice(0)).toEqual([name])
  }
})

test('steps go on although those before them took none, as sockets that have closed', async () => {
  const budget = new RoundBudget(4)
  while (budget.take());
  for (let i = 0; i < 20; i++) budget.wait(() => {})
  await new Promise<void>((resolve) => budget.run(resolve))
})
