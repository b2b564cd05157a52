// Messages go round between queues as dead letters, and never come to an end.

import type { DeathCircle } from '../../../shared/bus/queue-trouble.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { Problem } from './problem.ts'
import type { Watch } from './watch.ts'
import { retryMs } from './watch.ts'
import { count, duration, subject } from './words.ts'
import { worst } from './worst.ts'

/** The queues on the way that are named. */
const namesMax = 5

export async function findDeadLetterCircles(watch: Watch): Promise<Problem[]> {
  const { queuesById } = watch.api.topology
  const busiest = worst(
    watch.deadLettering(),
    ({ amount }) => amount,
    ({ id }) => queuesById.get(id)?.vhost.name,
  )
  const found = busiest.map(async ({ id, since }) => {
    const queue = queuesById.get(id)
    if (queue === undefined) return []
    const { circle } = await watch.troubleOf(queue)
    if (circle === undefined || watch.now - circle.at > retryMs) return []
    return [problemOf(queue, circle, since, watch.now)]
  })
  return (await Promise.all(found)).flat()
}

function problemOf(
  queue: QueueRecord,
  { at, rejections, way }: DeathCircle,
  since: number,
  now: number,
): Problem {
  const names = way.slice(0, namesMax).map((name) => `'${name}'`)
  const by = way.length === 0 ? '' : ` by way of ${names.join(', ')}`
  return {
    code: 'dead_letter_circle',
    severity: 'warning',
    text: `${subject(queue)} gets its own dead letters back${by}: consumers have rejected one of them ${count(rejections, 'time')}, last ${duration(now - at)} ago.`,
    object: { type: 'queue', vhost: queue.vhost.name, name: queue.name },
    since: Math.min(since, at),
    remedy: {
      text: 'See why consumers reject the messages. Let them give up after some attempts: the header x-death counts them.',
    },
  }
}
