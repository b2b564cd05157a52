// The verbs about replicas and their leaders. Every node has a replica of every queue.

import { path } from '../client/api.ts'
import { CliError, exitCodes } from '../errors.ts'
import type { Verb } from '../verb.ts'
import { spreadLeaders } from './cluster.ts'
import { check } from './health.ts'
import { askedNode } from './overview.ts'
import { queueArgument } from './queues.ts'

const queueTypes = ['all', 'quorum', 'stream']
const patterns = ['vhost-pattern', 'queue-pattern']

export const replicaVerbs: readonly Verb[] = [
  {
    name: 'quorum_status',
    about: 'show where the copies of a quorum queue are',
    arguments: [queueArgument],
    banner: ({ node }, queue) => `Status of queue ${queue} on node ${node} ...`,
    run: async ({ api, vhost }, queue = '') => {
      const rows = await api.list(path`/queues/quorum/${vhost}/${queue}/status`)
      return { columns: [...new Set(rows.flatMap((row) => Object.keys(row)))], rows }
    },
  },
  {
    name: 'check_if_node_is_quorum_critical',
    about: 'fail if a queue would lose its majority were this node to stop',
    banner: ({ node }) =>
      `Checking if node ${node} is critical for quorum of any quorum queues ...`,
    run: async (call) => {
      const node = call.has('node') ? await askedNode(call) : call.node
      return check(
        call,
        'node-is-quorum-critical',
        `Node ${node} reported no queues with minimum quorum`,
      )
    },
  },
  {
    name: 'rebalance',
    about: 'do `cluster rebalance`, which moves queues of all types together',
    arguments: [{ name: 'type', optional: true, choices: queueTypes }],
    options: Object.fromEntries(
      patterns.map((name) => [name, { value: 'pattern', about: 'only .* is possible' }]),
    ),
    check: (type = 'all') => {
      if (!queueTypes.includes(type))
        throw failure(`the type is one of ${queueTypes.join(', ')}, not '${type}'`)
    },
    banner: () => 'Re-balancing leaders of all replicated queues...',
    run: (call) => {
      if (patterns.some((name) => (call.option(name) ?? '.*') !== '.*'))
        throw failure('queues are led in groups, so a pattern cannot choose which of them move')
      return spreadLeaders(call)
    },
  },
]

function failure(text: string): CliError {
  return new CliError(text, exitCodes.unavailable)
}
