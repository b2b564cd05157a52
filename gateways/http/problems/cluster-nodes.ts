// A node of the cluster is down, could not take over, or has other settings.

import { differingSettings } from '../../../shared/cluster.ts'
import { memberNamed } from '../cluster.ts'
import { nodeName } from '../node-name.ts'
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
    // The reason may name files.
    withoutDetails: { text: `Node ${name} could not take over.` },
  }))
}

export function findDifferingNodes({ api, now }: Watch): Problem[] {
  const own = memberNamed(api.host, nodeName)?.process?.settings
  return api.host.members.flatMap(({ name, process }) => {
    const keys = differingSettings(own, process?.settings)
    if (keys.length === 0) return []
    return {
      code: 'cluster_settings_differ',
      severity: 'warning',
      text: `Node ${name} differs from the leader ${nodeName} in ${keys.join(', ')}. So clients may be treated differently there, or after a takeover.`,
      object: { type: 'node', name },
      since: now,
      remedy: {
        text: 'Compare `warren config show` on both, and restart the node that is wrong with the right settings.',
      },
    }
  })
}
