// Links to other brokers have failed, so their messages pile up at the source.

import { askLinks } from '../link-status.ts'
import type { Problem } from './problem.ts'
import type { Watch } from './watch.ts'
import { worst } from './worst.ts'

export async function findFailedLinks({ api }: Watch): Promise<Problem[]> {
  if (!api.topology.hadLinks && api.settings['shovel.static'].length === 0) return []
  const failed = (await askLinks(api.host, { links: 'all' })).filter(
    ({ state }) => state === 'failed',
  )
  // The reason is left out, since it names hosts and users, and problems are shown to everybody.
  return worst(failed, ({ since }) => -since).map(({ since, title, vhost }) => ({
    code: 'link_down',
    severity: 'warning',
    text: `The ${title} has failed, and moves no messages.`,
    object: { type: 'link', name: title, ...(vhost === undefined ? {} : { vhost }) },
    since,
    remedy: { text: 'Its status says why: see warren shovel_status or warren federation_status.' },
  }))
}
