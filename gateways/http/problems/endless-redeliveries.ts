// Consumers hand the same message back again and again, and nothing ends that.

import { endlessRounds } from '../../../shared/statistics/columns.ts'
import type { Problem } from './problem.ts'
import type { Watch } from './watch.ts'
import { subject } from './words.ts'
import { worst } from './worst.ts'

export function findEndlessRedeliveries(watch: Watch): Problem[] {
  const { queuesById } = watch.api.topology
  return worst(
    watch.redeliveringEndlessly(),
    ({ amount }) => amount,
    ({ id }) => queuesById.get(id)?.vhost.name,
  ).flatMap(({ id, since }) => {
    const queue = queuesById.get(id)
    if (queue === undefined) return []
    const limit =
      queue.type === 'quorum'
        ? 'Or give the queue a delivery-limit and a dead-letter exchange that leads to a queue with room.'
        : 'Only quorum queues have a delivery limit, which ends this by itself.'
    return {
      code: 'message_redelivered_endlessly',
      severity: 'warning',
      text: `${subject(queue)} has a message that consumers have handed back more than ${endlessRounds} times. It may hold up those behind it.`,
      object: { type: 'queue', vhost: queue.vhost.name, name: queue.name },
      since,
      remedy: { text: `See why consumers fail, and let them reject it without requeue. ${limit}` },
    }
  })
}
