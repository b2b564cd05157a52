// The verbs about replicas and their leaders. A queue has the replicas of its shard group.

import { path } from '../client/api.ts'
import { CliError, exitCodes } from '../errors.ts'
import type { Call, Verb } from '../verb.ts'
import { memberNamed, nodeArgument, spreadLeaders } from './cluster.ts'
import { groupsIn } from './cluster-status.ts'
import { check } from './health.ts'
import { askedNode } from './overview.ts'
import { queueArgument, queueOf } from './queues.ts'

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
    name: 'stream_status',
    about: 'show where the copies of a stream are',
    arguments: [queueArgument],
    banner: ({ node }, queue) => `Status of stream ${queue} on node ${node} ...`,
    run: async (call, queue = '') => {
      const {
        type,
        leader,
        members = [],
        online = members,
      } = await queueOf(call, queue, exitCodes.data)
      if (type !== 'stream') throw failure(`queue '${queue}' is no stream`)
      const rows = (members as string[]).map((node) => ({
        role: node === leader ? 'writer' : (online as string[]).includes(node) ? 'replica' : 'down',
        node,
      }))
      return { columns: ['role', 'node'], rows }
    },
  },
  {
    name: 'grow',
    about: 'fail unless a node holds all shard groups already, and is in sync',
    arguments: [nodeArgument, { name: 'strategy', choices: ['all', 'even'] }],
    options: {
      ...Object.fromEntries(
        patterns.map((name) => [name, { value: 'pattern', about: '', ignored: true }]),
      ),
      'errors-only': { about: '', ignored: true },
    },
    // The value is the list of the queues that have got a new replica.
    run: async (call, node = '', strategy) => {
      await requireWarren(call)
      await call.api.post(path`/queues/quorum/replicas/on/${node}/grow`, { strategy })
      return { text: `No queue needs a new replica on node ${node}`, value: [] }
    },
  },
  ...['add_member', 'add_replica'].map(
    (name): Verb => ({
      name,
      about: 'fail unless a node holds the shard group of a queue already, and is in sync',
      arguments: [queueArgument, nodeArgument],
      run: async (call, queue = '', node = '') => {
        await queueOf(call, queue, exitCodes.data)
        await requireWarren(call)
        await call.api.post(path`/queues/quorum/${call.vhost}/${queue}/replicas/add`, { node })
        return `Node ${node} has a replica of queue ${queue} already`
      },
    }),
  ),
  {
    name: 'check_if_new_quorum_queue_replicas_have_finished_initial_sync',
    about: 'fail if this node is not in sync',
    run: checkSync,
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

/** RabbitMQ would carry out these requests, without the options that were given. */
async function requireWarren({ api }: Call): Promise<void> {
  const { product_name: product } = await api.item('/overview')
  if (product !== 'Warren') throw failure(`for the replicas of ${product}, use its own tools`)
}

async function checkSync(call: Call): Promise<string> {
  const node = await askedNode(call)
  await requireWarren(call)
  const member = await memberNamed(call, node)
  const inSync = groupsIn(member, 'cluster_replicas_in_sync')
  const late = groupsIn(member, 'cluster_replicas').find((group) => !inSync.includes(group))
  const problem =
    member['cluster_problem'] ?? (late !== undefined && `it is getting shard group ${late}`)
  if (problem) throw failure(`node ${node} is not in sync: ${problem}`)
  return `All replicas on node ${node} are in sync`
}

function failure(text: string): CliError {
  return new CliError(text, exitCodes.unavailable)
}
