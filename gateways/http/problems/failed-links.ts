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
  const oldest = worst(
    failed,
    ({ since }) => -since,
    ({ vhost }) => vhost,
  )
  return oldest.map(({ kind, since, title, vhost }) => {
    const link = { type: 'link', kind, ...(vhost === undefined ? {} : { vhost }) } as const
    return {
      code: 'link_down',
      severity: 'warning',
      // The reason is left out, since it names hosts and users.
      text: `The ${title} has failed, and moves no messages.`,
      object: { ...link, name: title },
      since,
      remedy: {
        text: `Its status says why: see ${kind === 'mqtt-bridge' ? '/api/mqtt-bridges' : `warren ${kind}_status`}.`,
      },
      withoutDetails: {
        text: 'A shovel, federation link or MQTT bridge has failed, and moves no messages.',
        object: { ...link, name: '' },
        remedy: { text: 'Ask an administrator, who can see which one it is and why.' },
      },
    }
  })
}
