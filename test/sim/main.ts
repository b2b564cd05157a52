import { parseArgs } from 'node:util'
import { answerHelp } from '../../bench/runner/help.ts'
import { Member } from '../../core/cluster/rules/member.ts'
import type { FailoverPlan } from './failover/failover-run.ts'
import { faultsPerRun, runFailover, workloadNames } from './failover/failover-run.ts'
import { runFeed } from './feed/feed-run.ts'
import { runPlacement } from './placement/placement-run.ts'
import { runSeed } from './simulation.ts'
import { runScenario } from './topologies/run.ts'
import { randomScenario } from './topologies/scenario.ts'
import { explain } from './topologies/shrink.ts'

const simulators = ['rings', 'topologies', 'feed', 'placement', 'failover']

answerHelp(`Runs the simulators with many seeds, and ends at the first one that fails. SIM_SEED=n runs one seed.

  npm run sim -- [--seeds 1000] [--first 1] [--only ${simulators.join('|')}]
                 [--leaders 1|3] [--workload ${workloadNames.join('|')}]

The last two are for failovers. Without them, the seed chooses.`)

function fail(text: string): never {
  console.error(text)
  process.exit(1)
}

const asked = process.env['SIM_SEED']
const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    leaders: { type: 'string' },
    workload: { type: 'string' },
    first: { type: 'string', default: asked ?? '1' },
    seeds: { type: 'string', default: asked === undefined ? '1000' : '1' },
  },
})
const { only } = values
const [first, seeds] = [Number(values.first), Number(values.seeds)]
// A run that checks nothing would end with "all hold".
if (only !== undefined && !simulators.includes(only))
  fail(`--only takes one of ${simulators.join(', ')}`)
if (!Number.isInteger(first) || !Number.isInteger(seeds) || seeds < 1)
  fail('--first takes a whole number, and --seeds one of at least 1')
const workload = workloadNames.find((name) => name === values.workload)
if (workload !== values.workload) fail(`--workload takes one of ${workloadNames.join(', ')}`)
if (![undefined, '1', '3'].includes(values.leaders)) fail('--leaders takes 1 or 3')
const wanted: Partial<FailoverPlan> = {
  ...(workload && { workload }),
  ...(values.leaders && { leaders: Number(values.leaders) }),
}
const started = performance.now()
let deliveries = 0
let actions = 0
let confirms = 0
let moves = 0
let faults = 0

for (let seed = first; seed < first + seeds; seed++) {
  if (only === undefined || only === 'feed') {
    const { confirms: safe, violations } = await runFeed(seed, { Member })
    if (violations.length > 0) fail(`seed ${seed}: ${violations[0]}`)
    confirms += safe
  }
  if (only === undefined || only === 'placement') {
    const run = await runPlacement(seed)
    if (run.violations.length > 0) fail(`seed ${seed}: ${run.violations[0]}`)
    moves += run.moves
  }
  if (only === undefined || only === 'failover') {
    const { plan, violation, trace } = await runFailover(seed, wanted)
    if (asked !== undefined)
      await new Promise((resolve) => process.stdout.write(`${trace.join('\n')}\n`, resolve))
    if (violation !== undefined) fail(`seed ${seed}, ${JSON.stringify(plan)}: ${violation}`)
    faults += faultsPerRun
  }
  if (only === undefined || only === 'rings') {
    try {
      deliveries += runSeed(seed).deliveries
    } catch (error) {
      fail(error instanceof Error ? error.message : String(error))
    }
  }
  if (only === undefined || only === 'topologies') {
    const scenario = randomScenario(seed)
    try {
      actions += runScenario(scenario).length
    } catch {
      fail(`seed ${seed}: ${explain(scenario)}`)
    }
  }
  if ((seed - first) % 1000 === 999) console.log(`${seed - first + 1} seeds`)
}
const seconds = ((performance.now() - started) / 1000).toFixed(1)
console.log(
  `${seeds} seeds, ${deliveries} deliveries, ${actions} actions, ${confirms} confirms, ${moves} moves, ${faults} faults in ${seconds} s: all hold`,
)
