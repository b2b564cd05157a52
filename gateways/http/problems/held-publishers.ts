// Clients publish faster than the node lets them, so they are held back.

import type { ConnectionFacts } from '../../host/client-facts.ts'
import type { Problem } from './problem.ts'
import type { Watch } from './watch.ts'
import { duration } from './words.ts'
import { worst } from './worst.ts'

type Reason = NonNullable<ConnectionFacts['heldBy']>

export async function findHeldPublishers(watch: Watch): Promise<Problem[]> {
  const { held, now } = watch
  const longest = worst(
    await held.look(now),
    ({ since }) => -since,
    ({ connection }) => connection.user,
  )
  return longest.flatMap(({ connection, since }) => {
    const { givenName, heldBy, name, user, vhost } = connection
    if (heldBy === undefined) return []
    const { code, reason, remedy } = holders[heldBy]
    const called = givenName === undefined ? name : `'${givenName}'`
    return {
      code,
      severity: 'info',
      text: `Connection ${called} of user '${user}' publishes faster than ${reason}, and has been held back for ${duration(now - since)}.`,
      object: { type: 'connection', user, vhost, name },
      since,
      remedy: { text: remedy },
    }
  })
}

const holders: Readonly<Record<Reason, { code: string; reason: string; remedy: string }>> = {
  rate: {
    code: 'publisher_limited',
    reason: 'a limit allows',
    remedy: 'Publish less, or raise max-publish-rate of the queue, the user or the vhost.',
  },
  shards: {
    code: 'publisher_in_flow',
    reason: 'the node can take it',
    remedy: 'Publish less, or give the node more processors or a faster disk.',
  },
}
