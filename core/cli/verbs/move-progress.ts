// Follows the moves of replicas after a join or a leave until they are done, and prints how they go on.

import type { Item } from '../client/api.ts'
import { RefusedError } from '../client/api.ts'
import { CliError, exitCodes } from '../errors.ts'
import { pause } from '../pause.ts'
import type { Call } from '../verb.ts'
import { groupsIn, moveAmong } from './cluster-status.ts'

/** A node that leaves stops, so if it is the one that answers, it cannot tell that it is gone. */
type Change = 'joins' | 'leaves' | 'leaves and answers'

const lookMs = 100
/** A move has many short steps, so what it waits for is printed at most so often. */
const repeatMs = 10_000

/** Moves may take hours. So without `--timeout`, only the time without an answer is limited. */
export async function followMoves(call: Call, name: string, change: Change): Promise<void> {
  let since = performance.now()
  const print = progressPrinter(call)
  let isEmpty = false
  let unanswered = 0
  for (; ; await pause(lookMs)) {
    let state: string | undefined
    try {
      const nodes = await call.api.list('/nodes')
      const node = nodes.find((each) => each['name'] === name)
      state = stateOf(nodes, node, change)
      if (state === undefined) return
      isEmpty = groupsIn(node ?? {}, 'cluster_replicas').length === 0
      unanswered = 0
      print(state, moveAmong(nodes))
      if (!call.has('timeout')) {
        since = performance.now()
        continue
      }
    } catch (error) {
      // A request may fail in any way while the lead moves.
      if (!(error instanceof CliError)) throw error
      unanswered = error instanceof RefusedError ? 0 : unanswered + 1
      // One request may also be cut off by a change of the leader.
      if (change === 'leaves and answers' && isEmpty && unanswered > 1) return
      state = error.message
    }
    if (performance.now() - since >= call.timeoutMs) {
      throw new CliError(
        `the wait has ended after ${call.timeoutMs / 1000} s, but the work goes on (see \`warren cluster status\` on a node that stays): ${state}`,
        exitCodes.failed,
      )
    }
  }
}

/** It writes to stderr, so that a result in JSON stays alone. */
function progressPrinter({ quiet }: Call): (state: string, move: Item | undefined) => void {
  let last = { state: '', key: '', at: performance.now() }
  return (state, move) => {
    const key =
      move?.['group'] === undefined ? last.key : [move['group'], move['from'], move['to']].join()
    const isDue = state !== last.state && performance.now() - last.at >= repeatMs
    if (quiet || (key === last.key && !isDue)) return
    process.stderr.write(`${state}\n`)
    last = { state, key, at: performance.now() }
  }
}

/** Undefined if all is done. */
function stateOf(
  nodes: readonly Item[],
  node: Item | undefined,
  change: Change,
): string | undefined {
  const move = moveAmong(nodes)
  if (move !== undefined) return String(move['text'])
  if (!nodes.some((each) => each['cluster_role'] === 'leader')) return 'the lead moves'
  if (change !== 'joins') return node && `${node['name']} is still a member`
  if (node === undefined) return 'the node is no member'
  return node['cluster_problem'] ? `${node['name']}: ${node['cluster_problem']}` : undefined
}
