// Consumers work, but messages come faster than they finish them.

import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { Trend } from './length-trends.ts'
import type { Problem } from './problem.ts'
import type { Watch } from './watch.ts'
import { digits, duration, subject, waiting } from './words.ts'
import { Worst } from './worst.ts'

const patienceMs = 60_000

export function findGrowingQueues(watch: Watch): Problem[] {
  const worst = new Worst<Trend & { readonly queue: QueueRecord }>(
    ({ ready }) => ready,
    ({ queue }) => queue.vhost.name,
  )
  for (const [id, trend] of watch.lengths.flatMap(({ trends }) => [...trends])) {
    const queue = watch.api.topology.queuesById.get(id)
    // A stream is meant to grow.
    if (queue === undefined || queue.type === 'stream') continue
    if (trend.at - trend.since >= patienceMs && worst.wants(queue.vhost.name, trend.ready))
      worst.add({ ...trend, queue })
  }
  return worst.inOrder().map(({ at, queue, ready, readyThen, since }) => ({
    code: 'queue_growing',
    severity: 'warning',
    text: `${subject(queue)} gets messages faster than its consumers take them: ${waiting(ready)}, ${digits(ready - readyThen)} more than ${duration(at - since)} before.`,
    object: { type: 'queue', vhost: queue.vhost.name, name: queue.name },
    since,
    remedy: { text: 'Start more consumers, or raise their prefetch if they are idle.' },
  }))
}
