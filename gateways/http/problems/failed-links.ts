// Links to other brokers have failed, so their messages pile up at the source. Or they move messages that are
// dropped at the other end.

import type { LinkStatus } from '../../../shared/links/status.ts'
import { askLinks } from '../link-status.ts'
import type { Problem } from './problem.ts'
import type { Watch } from './watch.ts'
import { count, duration } from './words.ts'
import { worst } from './worst.ts'

/** What has not happened for so long has stopped. */
const pauseMs = 60_000

export async function findFailedLinks({ api, now }: Watch): Promise<Problem[]> {
  if (!api.topology.hadLinks && api.settings['shovel.static'].length === 0) return []
  const all = await askLinks(api.host, { links: 'all' })
  const links = all.filter(({ kind }) => kind !== 'migration')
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
  return oldest.map((status) => {
    const { kind, reason = '', since, title, vhost } = status
    const link = { type: 'link', kind, ...(vhost === undefined ? {} : { vhost }) } as const
    return {
      code: 'link_down',
      severity: 'warning',
      text: `The ${title} has failed, and moves no messages: ${reason.replace(/\.$/, '')}.`,
      object: { ...link, name: title },
      since,
      remedy: { text: nextStepOf(status) },
      // The reason names hosts and users.
      withoutDetails: {
        text: 'A shovel, federation link or MQTT bridge has failed, and moves no messages.',
        object: { ...link, name: '' },
        remedy: { text: 'Ask an administrator, who can see which one it is and why.' },
      },
    }
  })
}

function nextStepOf({ retryInMs, state }: LinkStatus): string {
  const mend = 'Remove the cause, or change its definition.'
  if (state !== 'failed' || retryInMs === 0) return `It is trying again. ${mend}`
  if (retryInMs !== undefined) return `It tries again in ${duration(retryInMs)}. ${mend}`
  return 'It does not try again by itself. Remove the cause and restart it, or change its definition.'
}
