// A node of the cluster is down, or could not take over.

import type { Problem } from './problem.ts'
import type { Watch } from './watch.ts'

export function findUnfitNodes({ api, now }: Watch): Problem[] {
  const unfit = api.host.members.filter(({ problem }) => problem !== undefined)
  return unfit.map(({ name, role, problem }) => ({
    code: 'cluster_node_unavailable',
    severity: role === 'down' ? 'critical' : 'warning',
    text: `Node ${name} could not take over, because ${problem}.`,
    object: { type: 'node', name },
    since: now,
    remedy: { text: 'Read the log of that node, and stop no other node until it is back.' },
  }))
}
