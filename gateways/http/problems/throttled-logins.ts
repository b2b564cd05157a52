// Somebody has sent so many wrong passwords that logins are refused.

import { NodeColumn } from '../../../shared/statistics/columns.ts'
import { nodeName } from '../node-name.ts'
import type { Problem } from './problem.ts'
import type { Watch } from './watch.ts'

export async function findThrottledLogins({ api, now }: Watch): Promise<Problem[]> {
  if (api.statistics.node.value(NodeColumn.loginsThrottled) === 0) return []
  const { items } = await api.command({ op: 'throttledLogins' })
  if (items.length === 0) return []
  // Every user sees the problems of the node, so this one names no users and no addresses.
  return [
    {
      code: 'logins_throttled',
      severity: 'warning',
      text: 'Logins are throttled after too many wrong passwords. Somebody may be guessing them.',
      object: { type: 'node', name: nodeName },
      since: now,
      remedy: { text: 'Run "warren list_throttled_logins" to see the addresses and users.' },
    },
  ]
}
