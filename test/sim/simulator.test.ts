// Some seeds of each simulation; `npm run sim -- --seeds 100000` runs more, SIM_SEED=n one again.

import { describe, expect, test } from 'vitest'
import { runSeed } from './simulation.ts'
import { runScenario } from './topologies/run.ts'
import { randomScenario } from './topologies/scenario.ts'

const only = process.env['SIM_SEED']

/** Runs `count` seeds, some in each test; each must have had something to do. */
function runSeeds(count: number, run: (seed: number) => number): void {
  const first = only === undefined ? 1 : Number(only)
  const perTest = 10
  for (let from = first; from < first + (only === undefined ? count : 1); from += perTest) {
    const to = only === undefined ? from + perTest : from + 1
    test(`seeds ${from} to ${to - 1}`, () => {
      let done = 0
      for (let seed = from; seed < to; seed++) done += run(seed)
      expect(done).toBeGreaterThan(0)
    })
  }
}

describe('shards and gateways do what their rings promise, in any order', () => {
  runSeeds(60, (seed) => runSeed(seed).deliveries)
})

describe('messages find their way through any topology', () => {
  runSeeds(50, (seed) => runScenario(randomScenario(seed)).length)
})
