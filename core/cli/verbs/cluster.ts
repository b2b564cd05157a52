// The verbs for the nodes of a cluster. `cluster try` needs the code of the broker (node-commands.ts).

import type { Item } from '../client/api.ts'
import { path } from '../client/api.ts'
import { CliError, exitCodes } from '../errors.ts'
import type { Argument, Call, Verb } from '../verb.ts'
import { waitWhile } from '../wait.ts'
import { groupsIn, statusOf } from './cluster-status.ts'
import { followMoves } from './move-progress.ts'

export const nodeArgument: Argument = {
  name: 'node',
  about: 'its name, as `cluster status` shows it',
}

export const memberVerbs: readonly Verb[] = [
  {
    name: 'cluster status',
    about: 'show which shard groups each node leads and holds, and how the nodes are',
    run: async ({ api }) => statusOf(await api.list('/nodes')),
  },
  {
    name: 'cluster join',
    about: 'add a node that was started and waits to join, and wait until it has its replicas',
    arguments: [nodeArgument],
    run: async (call, node = '') => {
      await call.api.put(path`/nodes/${node}/membership`)
      await followMoves(call, node, 'joins')
      return `Node ${node} has joined the cluster`
    },
  },
  {
    name: 'cluster leave',
    about:
      'move the replicas of a node to the others, and remove it for good; it stops if it is running',
    arguments: [nodeArgument],
    run: leave,
  },
  {
    name: 'forget_cluster_node',
    about: 'do `cluster leave` for a node that is down',
    arguments: [nodeArgument],
    run: async (call, node = '') => {
      if ((await memberNamed(call, node))['running'] !== true) return leave(call, node)
      throw new CliError(
        `node ${node} is running: stop it first, or use \`warren cluster leave\``,
        exitCodes.unavailable,
      )
    },
  },
  {
    name: 'cluster rebalance',
    about: 'spread the leaders over the nodes, or let one node lead all shard groups that it holds',
    arguments: [{ ...nodeArgument, optional: true }],
    run: (call, node) => (node === undefined ? spreadLeaders(call) : favour(call, node)),
  },
  {
    name: 'cluster drain',
    about: 'close the clients of a node and move the lead away from it, before maintenance',
    arguments: [nodeArgument],
    run: drain,
  },
  {
    name: 'cluster revive',
    about: 'let a drained node take clients again',
    arguments: [nodeArgument],
    run: revive,
  },
]

export async function memberNamed({ api }: Call, node: string): Promise<Item> {
  const member = (await api.list('/nodes')).find(({ name }) => name === node)
  if (member !== undefined) return member
  throw new CliError(`the cluster has no node ${node}`, exitCodes.unavailable)
}

async function leave(call: Call, node = ''): Promise<string> {
  const { node: asked } = await call.api.item('/overview?columns=node')
  await call.api.delete(path`/nodes/${node}/membership`)
  await followMoves(call, node, asked === node ? 'leaves and answers' : 'leaves')
  return `Node ${node} has left the cluster`
}

async function favour(call: Call, node: string): Promise<string> {
  await call.api.put(path`/nodes/${node}/leadership`)
  await awaitNode(
    call,
    node,
    (found) =>
      found['cluster_favoured'] === true &&
      !found['cluster_problem'] &&
      groupsIn(found, 'cluster_groups').length === groupsIn(found, 'cluster_replicas').length,
  )
  return `Node ${node} is the leader of all that it holds, until its restart or \`warren cluster rebalance\``
}

export async function spreadLeaders(call: Call): Promise<string> {
  const nodes = await call.api.list('/nodes')
  await call.api.post('/rebalance/queues')
  if (nodes.length === 1) return 'A single node leads all queues'
  // RabbitMQ does not tell when it is done.
  if (!nodes.some((node) => 'cluster_role' in node)) return 'The leaders are being spread'
  // A hand-over puts the holders out of sync for a moment, and only those in sync count for even leaders.
  const unfit = nodes.filter((node) => node['cluster_problem']).map(({ name }) => name)
  const isSettled = (node: Item): boolean =>
    !node['cluster_favoured'] &&
    node['cluster_leaders_even'] !== false &&
    (!node['cluster_problem'] || node['running'] === false || unfit.includes(node['name']))
  await awaitNodes(call, 'the leaders are not spread', (now) => now.every(isSettled))
  return nodes.some((node) => groupsIn(node, 'cluster_replicas').some((group) => group > 0))
    ? 'The leaders are spread over the nodes that are in sync'
    : 'One node leads all queues, since cluster.leaders is 1'
}

export async function drain(call: Call, node = ''): Promise<string> {
  await call.api.put(path`/nodes/${node}/drain`)
  await awaitNode(
    call,
    node,
    (found) =>
      found['being_drained'] === true &&
      found['cluster_role'] !== 'leader' &&
      groupsIn(found, 'cluster_groups').length === 0,
  )
  return `Node ${node} is drained`
}

export async function revive(call: Call, node = ''): Promise<string> {
  await call.api.delete(path`/nodes/${node}/drain`)
  await awaitNode(
    call,
    node,
    (found) => found['being_drained'] === false && found['cluster_in_service'] !== false,
  )
  return `Node ${node} takes clients again`
}

function awaitNode(call: Call, name: string, isDone: (node: Item) => boolean): Promise<void> {
  return awaitNodes(call, `node ${name} is not done`, (nodes) =>
    nodes.some((each) => each['name'] === name && isDone(each)),
  )
}

function awaitNodes(
  call: Call,
  failure: string,
  isDone: (nodes: readonly Item[]) => boolean,
): Promise<void> {
  return waitWhile(call, exitCodes.failed, async () => {
    // A request may fail in any way while the lead moves.
    const nodes = await call.api.list('/nodes').catch(() => [])
    if (nodes.some((each) => each['cluster_role'] === 'leader') && isDone(nodes)) return undefined
    return `${failure}, but the work goes on (see \`warren cluster status\`)`
  })
}
