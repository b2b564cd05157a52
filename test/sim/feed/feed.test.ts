// Some seeds of the simulator of feeds; `npm run sim -- --only feed --seeds 10000` runs more.

import { describe, expect, test } from 'vitest'
import { Member } from '../../../core/cluster/rules/member.ts'
import { mistakes, withBroken } from './broken-rules.ts'
import { runFeed } from './feed-run.ts'

test('no member loses or doubles what was confirmed, whatever fails', async () => {
  const first = Number(process.env['SIM_SEED'] ?? 1)
  const count = process.env['SIM_SEED'] === undefined ? 30 : 1
  for (let seed = first; seed < first + count; seed++) {
    const { blocks, violations } = await runFeed(seed, { Member })
    expect(violations, `seed ${seed}`).toEqual([])
    expect(blocks).toBeGreaterThan(0)
  }
})

describe('it is found out if', () => {
  test.each(Object.entries(mistakes))('%s', async (_, edits) => {
    const found = await withBroken(edits, async (rules) => {
      for (let seed = 1; seed <= 1000; seed++) {
        if ((await runFeed(seed, rules)).violations.length > 0) return true
      }
      return false
    })
    expect(found).toBe(true)
  })
})
