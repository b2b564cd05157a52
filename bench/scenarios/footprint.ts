/** What a broker needs to start, and how much memory it holds before and after the other scenarios. */

import type { Scenario } from './scenario.ts'
import { cost } from './scenario.ts'

const typicalAtOnce = { mode: 'library-typical', size: 400, noDelay: true, warmup: 0 } as const

export const beforeLoads: readonly Scenario[] = [
  memory('memory-idle', 'idle after its start', 10),
  {
    name: 'start',
    metrics: [
      cost('ready', 'from a start to the first connection', 's'),
      { id: 'rate', title: 'typical, from then on', unit: 'msg/s', better: 'more', load: 0 },
    ],
    run: async ({ load, restart }) => ({
      ready: await restart(),
      rate: (await load(typicalAtOnce)).roundsPerS,
    }),
  },
  {
    name: 'start-later',
    once: true,
    metrics: [{ id: 'rate', title: 'typical, in the next 15 s', unit: 'msg/s', better: 'more' }],
    run: async ({ load, quick }) => ({
      rate: (await load({ ...typicalAtOnce, ...(quick ? {} : { seconds: 15 }) })).roundsPerS,
    }),
  },
]

export const afterApplications: Scenario = memory(
  'memory-busy',
  'just after the loads of libraries',
  0,
)

export const afterLoads: Scenario = memory('memory-rested', 'a minute after all loads', 60)

function memory(name: string, when: string, restSeconds: number): Scenario {
  return {
    name,
    once: true,
    metrics: [
      cost('anonymous', `anonymous memory, ${when}`, 'MB'),
      cost('resident', `resident memory, ${when}`, 'MB'),
    ],
    run: async ({ megabytes, quick, rest }) => {
      await rest(quick ? 0 : restSeconds)
      return { anonymous: megabytes('RssAnon'), resident: megabytes() }
    },
  }
}
