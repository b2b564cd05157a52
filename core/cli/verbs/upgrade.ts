// The verbs with which scripts for RabbitMQ restart one node after the other. They are about the node that is asked.

import { exitCodes, usageError } from '../errors.ts'
import type { Verb } from '../verb.ts'
import { waitWhile } from '../wait.ts'
import { drain, revive, spreadLeaders } from './cluster.ts'
import { askedNode } from './overview.ts'

export const upgradeVerbs: readonly Verb[] = [
  {
    name: 'await_online_nodes',
    about: 'wait until at least so many nodes are running',
    arguments: [{ name: 'count' }],
    timeoutSeconds: 300,
    check: (count = '') => {
      if (!/^\d+$/.test(count)) throw usageError(`the count is a number, not '${count}'`)
    },
    banner: (_, count) => `Waiting until ${count} nodes are running ...`,
    run: (call, count) =>
      waitWhile(call, exitCodes.software, async () => {
        const { length } = (await call.api.list('/nodes')).filter(({ running }) => running)
        return length < Number(count) ? `only ${length} of ${count} nodes are running` : undefined
      }),
  },
  {
    name: 'await_online_quorum_plus_one',
    about:
      'wait until the cluster and its shard groups would keep their majorities without this node',
    timeoutSeconds: 120,
    banner: () => 'Waiting until all queues would keep their majority without this node ...',
    run: (call) => {
      let isRightNode = false
      return waitWhile(call, exitCodes.unavailable, async () => {
        // This refuses a `--node` that is not the one that answers.
        if (!isRightNode) await askedNode(call)
        isRightNode = true
        await call.api.get('/health/checks/node-is-quorum-critical')
        return undefined
      })
    },
  },
  {
    name: 'drain',
    about: 'do `cluster drain` for this node',
    run: async (call) => drain(call, await askedNode(call)),
  },
  {
    name: 'revive',
    about: 'do `cluster revive` for this node',
    run: async (call) => revive(call, await askedNode(call)),
  },
  { name: 'post_upgrade', about: 'do `cluster rebalance`', run: spreadLeaders },
]
