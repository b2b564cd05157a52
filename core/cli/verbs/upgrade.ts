// The verbs with which scripts for RabbitMQ restart one node after the other. They are about the node that is asked.

import { CliError, exitCodes, usageError } from '../errors.ts'
import { pause } from '../pause.ts'
import type { Call, Verb } from '../verb.ts'
import { drain, revive } from './cluster.ts'
import { askedNode } from './overview.ts'

const lookMs = 250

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
      waitWhile(call, async () => {
        const { length } = (await call.api.list('/nodes')).filter(({ running }) => running)
        return length < Number(count) ? `only ${length} of ${count} nodes are running` : undefined
      }),
  },
  {
    name: 'await_online_quorum_plus_one',
    about: 'wait until the cluster would keep its majority without this node',
    timeoutSeconds: 120,
    banner: () => 'Waiting until the cluster would keep its majority without this node ...',
    run: (call) =>
      waitWhile(call, async () => {
        const node = await askedNode(call)
        const { status } = await call.api.send('GET', '/health/checks/node-is-quorum-critical')
        return status === 200 ? undefined : `the majority still depends on node ${node}`
      }),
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
]

/** Waits until `findObstacle` finds none. A node that starts, or has no leader, is an obstacle too. */
async function waitWhile(
  { timeoutMs }: Call,
  findObstacle: () => Promise<string | undefined>,
): Promise<undefined> {
  const deadline = performance.now() + timeoutMs
  for (; ; await pause(lookMs)) {
    const obstacle = await findObstacle().catch((error) => {
      if (error instanceof CliError && error.exitCode === exitCodes.unavailable)
        return error.message
      throw error
    })
    if (obstacle === undefined) return undefined
    if (performance.now() >= deadline)
      throw new CliError(
        `the wait has ended after ${timeoutMs / 1000} s: ${obstacle}`,
        exitCodes.tryLater,
      )
  }
}
