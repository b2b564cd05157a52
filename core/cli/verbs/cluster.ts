// The verbs for the nodes of a cluster. `cluster try` needs the code of the broker (node-commands.ts).

import type { Item } from '../client/api.ts'
import { path } from '../client/api.ts'
import { CliError, exitCodes } from '../errors.ts'
import type { Argument, Call, Verb } from '../verb.ts'
import { waitWhile } from '../wait.ts'

export const nodeArgument: Argument = {
  name: 'node',
  about: 'its name, as `cluster status` shows it',
}

export const memberVerbs: readonly Verb[] = [
  {
    name: 'cluster status',
    about: 'show which nodes lead, and how the others are',
    run: async ({ api }) => {
      const nodes = await api.list('/nodes')
      const waiting = nodes.flatMap((node) => node['cluster_waiting_nodes'] ?? [])
      const members = nodes.map((node) => ({
        name: node['name'],
        role: node['cluster_role'] ?? 'single node',
        groups: groupsOf(node).join(','),
        drained: node['being_drained'],
        lag: node['replication_lag'],
        pid: node['os_pid'],
        problem: node['cluster_problem'],
      }))
      return {
        columns: [
          'name',
          'role',
          ...(hasGroups(nodes) ? ['groups'] : []),
          'drained',
          'lag',
          'pid',
          'problem',
        ],
        rows: [...members, ...waiting.map((name) => ({ name, role: 'waits to join' }))],
      }
    },
  },
  {
    name: 'cluster join',
    about: 'add a node that was started and waits to join, and wait until it has all data',
    arguments: [nodeArgument],
    run: async (call, node = '') => {
      await call.api.put(path`/nodes/${node}/membership`)
      await awaitNode(
        call,
        node,
        (found, isResizing) => found !== undefined && !found['cluster_problem'] && !isResizing,
      )
      return `Node ${node} has joined the cluster`
    },
  },
  {
    name: 'cluster leave',
    about: 'remove a node from the cluster for good; it stops if it is running',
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
    about:
      'spread the leaders over the nodes, or move all to one; queues that move lose what is not durable',
    arguments: [{ ...nodeArgument, optional: true }],
    run: async (call, node) => {
      if (node === undefined) return spreadLeaders(call)
      await call.api.put(path`/nodes/${node}/leadership`)
      await awaitNodes(call, `node ${node} is not done`, (nodes) =>
        nodes.every((each) =>
          each['name'] === node ? !each['cluster_problem'] : groupsOf(each).length === 0,
        ),
      )
      return `Node ${node} is the leader`
    },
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
  await call.api.delete(path`/nodes/${node}/membership`)
  await awaitNode(call, node, (found, isResizing) => found === undefined && !isResizing)
  return `Node ${node} has left the cluster`
}

export async function spreadLeaders(call: Call): Promise<string> {
  const nodes = await call.api.list('/nodes')
  await call.api.post('/rebalance/queues')
  if (nodes.length === 1) return 'A single node leads all queues'
  // RabbitMQ does not tell when it is done.
  if (!nodes.some((node) => 'cluster_role' in node)) return 'The leaders are being spread'
  let isDivided = false
  await awaitNodes(call, 'the leaders are not spread', (now) => {
    isDivided = hasGroups(now)
    return isSpread(now)
  })
  return isDivided
    ? 'The leaders are spread over the nodes that are in sync'
    : 'One node leads all queues, since cluster.leaders is 1'
}

export async function drain(call: Call, node = ''): Promise<string> {
  await call.api.put(path`/nodes/${node}/drain`)
  await awaitNode(
    call,
    node,
    (found) =>
      found?.['being_drained'] === true &&
      found['cluster_role'] !== 'leader' &&
      groupsOf(found).length === 0,
  )
  return `Node ${node} is drained`
}

export async function revive(call: Call, node = ''): Promise<string> {
  await call.api.delete(path`/nodes/${node}/drain`)
  await awaitNode(
    call,
    node,
    (found) => found?.['being_drained'] === false && found['cluster_in_service'] !== false,
  )
  return `Node ${node} takes clients again`
}

function groupsOf(node: Item): readonly number[] {
  return (node['cluster_groups'] as readonly number[] | undefined) ?? []
}

function hasGroups(nodes: readonly Item[]): boolean {
  return nodes.some((node) => groupsOf(node).some((group) => group > 0))
}

/** No node is in sync while a group is between two leaders. */
function isSpread(nodes: readonly Item[]): boolean {
  const fit = nodes.filter((node) => !node['cluster_problem'] && !node['being_drained'])
  const counts = fit.map((node) => groupsOf(node).length)
  return fit.length > 0 && Math.max(...counts) - Math.min(...counts) < 2
}

function awaitNode(
  call: Call,
  name: string,
  isDone: (node: Item | undefined, isResizing: boolean) => boolean,
): Promise<void> {
  return awaitNodes(call, `node ${name} is not done`, (nodes) =>
    isDone(
      nodes.find((each) => each['name'] === name),
      nodes.some((each) => each['cluster_resizing'] === true),
    ),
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
