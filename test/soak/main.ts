// `npm run soak`: looks for memory leaks (see README.md).

import { mkdirSync } from 'node:fs'
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { amqp10 } from './amqp10.ts'
import { amqp091 } from './amqp091.ts'
import { bursts } from './bursts.ts'
import { management } from './management.ts'
import { mqtt } from './mqtt.ts'
import type { SoakOptions, SoakResult } from './soak.ts'
import { soak, soakBurst } from './soak.ts'
import { stomp } from './stomp.ts'
import { stream } from './stream.ts'

const progressEveryMs = 30_000

const cyclic = { ...amqp091, ...amqp10, ...mqtt, ...stomp, ...stream, ...management }
const scenarios: Record<string, (options: SoakOptions) => Promise<SoakResult>> = {}
for (const [name, each] of Object.entries(cyclic))
  scenarios[name] = (options) => soak(each, options)
for (const [name, each] of Object.entries(bursts))
  scenarios[name] = (options) => soakBurst(each, options)

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: {
    help: { type: 'boolean' },
    cycles: { type: 'string', default: '1000' },
    rounds: { type: 'string', default: '200' },
    snapshots: { type: 'string' },
    set: { type: 'string', multiple: true, default: [] },
  },
})
if (values.help || positionals.some((name) => !(name in scenarios))) {
  console.log(`Usage: npm run soak -- [SCENARIO...] [--cycles N] [--rounds N] [--snapshots FOLDER] [--set KEY=VALUE]
The scenarios are: ${Object.keys(scenarios).join(', ')}`)
  process.exit(values.help ? 0 : 2)
}
if (values.snapshots !== undefined) mkdirSync(values.snapshots, { recursive: true })

for (const [name, run] of Object.entries(scenarios)) {
  if (positionals.length > 0 && !positionals.includes(name)) continue
  const since = performance.now()
  const describe = (verdict: string, { cycles, growing }: SoakResult): string =>
    [
      `${name}: ${verdict} after ${cycles} cycles in ${Math.round((performance.now() - since) / 1000)} s`,
      ...[...growing].map(([thread, bytes]) => `  ${thread}: ${bytes} bytes for each cycle`),
    ].join('\n')
  let progressAt = since
  try {
    const result = await run({
      cyclesPerRound: Number(values.cycles),
      roundsMax: Number(values.rounds),
      settings: values.set,
      snapshots: values.snapshots && resolve(values.snapshots, name),
      onRound: (soFar) => {
        if (soFar.growing.size === 0 || performance.now() < progressAt + progressEveryMs) return
        progressAt = performance.now()
        console.error(describe('not steady yet', soFar))
      },
    })
    console.log(describe(result.growing.size > 0 ? 'GROWS' : 'steady', result))
    if (result.growing.size > 0) process.exitCode = 1
  } catch (error) {
    console.log(`${name}: FAILED: ${(error as Error).message}`)
    process.exitCode = 1
  }
}
