// Messages wait in paused queues. Somebody may have forgotten to resume them.

import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { Problem } from './problem.ts'
import type { Watch } from './watch.ts'
import { subject, waiting } from './words.ts'
import { worst } from './worst.ts'

export function findPausedQueues(watch: Watch): Problem[] {
  const backlogs = pausedQueues(watch).flatMap((queue) => {
    const backlog = watch.backlogOf(queue)
    return backlog === undefined ? [] : { queue, ...backlog }
  })
  const longest = worst(
    backlogs,
    ({ ready }) => ready,
    ({ queue }) => queue.vhost.name,
  )
  return longest.map(({ queue, ready, since }) => {
    const vhost = queue.vhost.name
    const path = [vhost, queue.name].map(encodeURIComponent).join('/')
    return {
      code: 'queue_paused',
      severity: 'warning',
      text: `${subject(queue)} is paused, and ${waiting(ready)} in it.`,
      object: { type: 'queue', vhost, name: queue.name },
      since,
      remedy: {
        text: 'Resume the queue.',
        request: { method: 'PUT', path: `/api/queues/${path}/resume`, label: 'Resume the queue' },
      },
    }
  })
}

function pausedQueues({ api }: Watch): readonly QueueRecord[] {
  return api.catalog.derive(findPausedQueues, () =>
    [...api.topology.queuesById.values()].filter(({ paused }) => paused),
  )
}
