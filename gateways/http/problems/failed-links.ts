// Links to other brokers have failed, so their messages pile up at the source. Or they move messages that are
// dropped at the other end.

import type { LinkStatus } from '../../../shared/links/status.ts'
import { askLinks } from '../link-status.ts'
import type { Problem } from './problem.ts'
import type { Watch } from './watch.ts'
import { count } from './words.ts'
import { worst } from './worst.ts'

/** What has not happened for so long has stopped. */
const pauseMs = 60_000

export async function findFailedLinks({ api, now }: Watch): Promise<Problem[]> {
  if (!api.topology.hadLinks && api.settings['shovel.static'].length === 0) return []
  const links = await askLinks(api.host, { links: 'all' })
  const dropping = links.filter(({ fields }) => now - Number(fields['unroutable_at']) < pauseMs)
  const most = worst(
    dropping,
    ({ fields }) => Number(fields['unroutable']),
    ({ vhost }) => vhost,
  )
  return [...downProblems(links), ...most.map(dropProblem)]
}

function dropProblem({ fields, kind, since, title, vhost }: LinkStatus): Problem {
  const link = { type: 'link', kind, ...(vhost === undefined ? {} : { vhost }) } as const
  return {
    code: 'link_unroutable',
    severity: 'warning',
    text: `The ${title} has moved ${count(Number(fields['unroutable']), 'message')} to an exchange that had no queue for them, and dropped them.`,
    object: { ...link, name: title },
    since,
    remedy: {
      text: 'Bind a queue at the destination, or give the exchange an alternate exchange.',
    },
    withoutDetails: {
      text: 'A shovel moves messages to an exchange that has no queue for them, and drops them.',
      object: { ...link, name: '' },
    },
  }
}

function downProblems(links: readonly LinkStatus[]): Problem[] {
  const failed = links.filter(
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
