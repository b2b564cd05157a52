/** The broker for tests, which runs in the process of its user. */

import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import type { Scenario } from './scenario.ts'
import { cost } from './scenario.ts'

export const embeddedScenario: Scenario = {
  name: 'embedded',
  once: true,
  metrics: [
    cost('first', 'loading the package and the first `createBroker`', 'us'),
    cost('further', 'a further `createBroker` with its `close`', 'us'),
    cost('reset', '`reset` with 10 queues and 100 messages', 'us'),
    cost('advance', '`clock.advance` by a day, in which these expire', 'us'),
  ],
  run: async ({ first }) => {
    if (!first) return {}
    const main = fileURLToPath(new URL('../load/embedded.js', import.meta.url))
    const { stdout } = await promisify(execFile)(process.execPath, [main], { timeout: 60_000 })
    return JSON.parse(stdout)
  },
}
