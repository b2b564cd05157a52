// Some seeds of the simulator of placement; `npm run sim -- --only placement --seeds 10000` runs more.

import { expect, test } from 'vitest'
import { runPlacement } from './placement-run.ts'

test('no group has two leaders or loses its copies, and all end on three nodes, whatever fails', async () => {
  const first = Number(process.env['SIM_SEED'] ?? 1)
  const count = process.env['SIM_SEED'] === undefined ? 20 : 1
  let allMoves = 0
  for (let seed = first; seed < first + count; seed++) {
    const { moves, violations } = await runPlacement(seed)
    expect(violations, `seed ${seed}`).toEqual([])
    allMoves += moves
  }
  expect(allMoves).toBeGreaterThanOrEqual(count - 1)
})
