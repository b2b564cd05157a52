/** What an operator does with 1000 queues: import them, and list them by the HTTP API and the command line. */

import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { ask } from '../load/http-api.ts'
import type { Command } from '../peers/broker.ts'
import type { Scenario } from './scenario.ts'
import { cost } from './scenario.ts'

const queues = 1000
const vhost = 'operating'

export const operatingScenario: Scenario = {
  name: 'operating',
  metrics: [
    { ...cost('import', 'import of 1000 queues', 'us'), load: 0 },
    { ...cost('list', 'GET /api/queues with these', 'us'), load: 1 },
    cost('command', '`list_queues` with these, by its own command line', 'us'),
  ],
  run: async ({ control, load, target }) => {
    await ask(target, 'PUT', `vhosts/${vhost}`)
    try {
      const imported = await load({ mode: 'http-import', vhost, queues })
      const listed = await load({ mode: 'http', path: `/api/queues/${vhost}`, concurrency: 1 })
      return {
        import: imported.seconds * 1e6,
        list: 1e6 / listed.roundsPerS,
        command: control === undefined ? Number.NaN : await timeListing(control),
      }
    } finally {
      await ask(target, 'DELETE', `vhosts/${vhost}`)
    }
  },
}

async function timeListing({ command, args, env }: Command): Promise<number> {
  const since = performance.now()
  const { stdout } = await promisify(execFile)(command, [...args, 'list_queues', '-p', vhost], {
    env,
    timeout: 30_000,
  })
  if (stdout.split('\n').length < queues) throw new Error(`list_queues has printed ${stdout}`)
  return (performance.now() - since) * 1000
}
