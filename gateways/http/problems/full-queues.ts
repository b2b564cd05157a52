// Queues are full, and so refuse new messages or drop old ones.

import type { QueueSettings } from '../../../shared/queue-settings.ts'
import type { Problem } from './problem.ts'
import type { Watch } from './watch.ts'
import { count, lately, subject } from './words.ts'
import { worst } from './worst.ts'

export function findFullQueues(watch: Watch): Problem[] {
  const { api, now } = watch
  const fullest = worst(
    watch.overflowing(),
    ({ amount }) => amount,
    ({ id }) => api.topology.queuesById.get(id)?.vhost.name,
  )
  return fullest.flatMap(({ amount, id, since }) => {
    const queue = api.topology.queuesById.get(id)
    if (queue === undefined || isMeantSo(queue.settings)) return []
    const drops = queue.settings.overflow === 'drop-head'
    const messages = count(amount, drops ? 'old message' : 'new message')
    const time = lately(now - since)
    return {
      code: drops ? 'queue_dropping' : 'queue_refusing',
      severity: 'warning',
      text: `${subject(queue)} is full, and has ${drops ? 'dropped' : 'refused'} ${messages} ${time}.`,
      object: { type: 'queue', vhost: queue.vhost.name, name: queue.name },
      since,
      remedy: {
        text: 'Consume faster, or raise the limit (max-length, max-length-bytes) by a policy or an argument.',
      },
    }
  })
}

function isMeantSo({ deadLetterExchange, lengthMax, overflow }: QueueSettings): boolean {
  // What is dropped is not lost, or the queue just keeps the latest value.
  return overflow === 'drop-head' && (deadLetterExchange !== undefined || lengthMax === 1)
}
