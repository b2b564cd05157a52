// The verbs for the nodes of a cluster. `cluster try` needs the code of the broker (node-commands.ts).

import { setTimeout as delay } from 'node:timers/promises'
import { path } from '../client/api.ts'
import { CliError, exitCodes } from '../errors.ts'
import type { Call, Verb } from '../verb.ts'

const nodeArgument = { name: 'node', about: 'its name, as `cluster status` shows it' }

export const memberVerbs: readonly Verb[] = [
  {
    name: 'cluster status',
    about: 'show which node leads, and how the others are',
    run: async ({ api }) => ({
      columns: ['name', 'role', 'drained', 'lag', 'pid', 'problem'],
      rows: (await api.list('/nodes')).map((node) => ({
        name: node['name'],
        role: node['cluster_role'] ?? 'single node',
        drained: node['being_drained'],
        lag: node['replication_lag'],
        pid: node['os_pid'],
        problem: node['cluster_problem'],
      })),
    }),
  },
  {
    name: 'cluster drain',
    about: 'close the clients of a node and move the lead away from it, before maintenance',
    arguments: [nodeArgument],
    run: async (call, node = '') => {
      await call.api.put(path`/nodes/${node}/drain`)
      await awaitDrained(call, node, true)
      return `Node ${node} is drained`
    },
  },
  {
    name: 'cluster revive',
    about: 'let a drained node take clients again',
    arguments: [nodeArgument],
    run: async (call, node = '') => {
      await call.api.delete(path`/nodes/${node}/drain`)
      await awaitDrained(call, node, false)
      return `Node ${node} takes clients again`
    },
  },
]

async function awaitDrained(
  { api, timeoutMs }: Call,
  name: string,
  drained: boolean,
): Promise<void> {
  const deadline = performance.now() + timeoutMs
  while (performance.now() < deadline) {
    // A request may fail while the lead moves.
    const node = await api.item(path`/nodes/${name}`).catch(() => undefined)
    if (node?.['being_drained'] === drained && !(drained && node['cluster_role'] === 'leader'))
      return
    await delay(100)
  }
  throw new CliError(
    `node ${name} has not got there in time: see \`warren cluster status\``,
    exitCodes.failed,
  )
}
