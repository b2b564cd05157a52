// Links to other brokers have failed, so their messages pile up at the source.

import { askLinks } from '../link-status.ts'
import type { Problem } from './problem.ts'
import type { Watch } from './watch.ts'
import { worst } from './worst.ts'

export async function findFailedLinks({ api }: Watch): Promise<Problem[]> {
  if (!api.topology.hadLinks && api.settings['shovel.static'].length === 0) return []
  const failed = (await askLinks(api.host, { links: 'all' })).filter(
    // A webhook goes on running while it retries.
    ({ flow, reason, state }) => state === 'failed' || (flow === 'blocked' && reason !== undefined),
  )
  // The reason is left out, since it names hosts and users, and problems are shown to everybody.
  return worst(failed, ({ since }) => -since).map(({ kind, since, title, vhost }) => ({
    code: 'link_down',
    severity: 'warning',
    text: `The ${title} has failed, and moves no messages.`,
    object: { type: 'link', kind, name: title, ...(vhost === undefined ? {} : { vhost }) },
    since,
    remedy: {
      text: `Its status says why: see ${kind === 'mqtt-bridge' ? '/api/mqtt-bridges' : `warren ${kind}_status`}.`,
    },
  }))
}
