// The verbs for the nodes of a cluster. `cluster try` needs the code of the broker (node-commands.ts).

import { setTimeout as delay } from 'node:timers/promises'
import type { Item } from '../client/api.ts'
import { path } from '../client/api.ts'
import { CliError, exitCodes } from '../errors.ts'
import type { Call, Verb } from '../verb.ts'

const nodeArgument = { name: 'node', about: 'its name, as `cluster status` shows it' }

export const memberVerbs: readonly Verb[] = [
  {
    name: 'cluster status',
    about: 'show which node leads, and how the others are',
    run: async ({ api }) => {
      const nodes = await api.list('/nodes')
      const waiting = nodes.flatMap((node) => node['cluster_waiting_nodes'] ?? [])
      const members = nodes.map((node) => ({
        name: node['name'],
        role: node['cluster_role'] ?? 'single node',
        drained: node['being_drained'],
        lag: node['replication_lag'],
        pid: node['os_pid'],
        problem: node['cluster_problem'],
      }))
      return {
        columns: ['name', 'role', 'drained', 'lag', 'pid', 'problem'],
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
  ...['cluster leave', 'forget_cluster_node'].map(
    (name): Verb => ({
      name,
      about: 'remove a node from the cluster for good; it stops if it is running',
      arguments: [nodeArgument],
      run: async (call, node = '') => {
        await call.api.delete(path`/nodes/${node}/membership`)
        await awaitNode(call, node, (found, isResizing) => found === undefined && !isResizing)
        return `Node ${node} has left the cluster`
      },
    }),
  ),
  {
    name: 'cluster rebalance',
    about: 'move the lead of all queues to a node, which loses what is not durable',
    arguments: [nodeArgument],
    run: async (call, node = '') => {
      await call.api.put(path`/nodes/${node}/leadership`)
      await awaitNode(call, node, (found) => found?.['cluster_role'] === 'leader')
      return `Node ${node} is the leader`
    },
  },
  {
    name: 'cluster drain',
    about: 'close the clients of a node and move the lead away from it, before maintenance',
    arguments: [nodeArgument],
    run: async (call, node = '') => {
      await call.api.put(path`/nodes/${node}/drain`)
      await awaitNode(
        call,
        node,
        (found) => found?.['being_drained'] === true && found['cluster_role'] !== 'leader',
      )
      return `Node ${node} is drained`
    },
  },
  {
    name: 'cluster revive',
    about: 'let a drained node take clients again',
    arguments: [nodeArgument],
    run: async (call, node = '') => {
      await call.api.delete(path`/nodes/${node}/drain`)
      await awaitNode(call, node, (found) => found?.['being_drained'] === false)
      return `Node ${node} takes clients again`
    },
  },
]

async function awaitNode(
  { api, timeoutMs }: Call,
  name: string,
  isDone: (node: Item | undefined, isResizing: boolean) => boolean,
): Promise<void> {
  const deadline = performance.now() + timeoutMs
  while (performance.now() < deadline) {
    // A request may fail while the lead moves.
    const nodes = await api.list('/nodes').catch(() => [])
    const node = nodes.find((each) => each['name'] === name)
    const leader = nodes.find((each) => each['cluster_role'] === 'leader')
    if (leader !== undefined && isDone(node, leader['cluster_resizing'] === true)) return
    await delay(100)
  }
  throw new CliError(
    `node ${name} is not done within the timeout, but goes on: see \`warren cluster status\``,
    exitCodes.failed,
  )
}
