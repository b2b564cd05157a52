// Tells the registry the counts of a queue, and seals it for a deletion that depends on them.

import { waitingCount } from '../../model/queue/queue.ts'
import { StreamQueue } from '../../model/stream/stream-queue.ts'
import type { QueueSeal, QueueStats } from '../../model/topology/decision.ts'
import { deletionRefusal } from '../state/queue-marks.ts'
import { isGranted } from '../state/queue-seals.ts'
import type { ShardState } from '../state/shard-state.ts'
import type { Takeover } from './takeover.ts'

export function tellStats(
  state: ShardState,
  takeover: Takeover,
  queue: number,
  seal: QueueSeal | undefined,
  answer: (stats: QueueStats) => void,
): void {
  if (seal === undefined)
    return takeover.whenDecided(queue, () => answer(statsOf(state, takeover, queue)))
  const { seals } = state.queues
  const { generation } = seals
  // During a takeover, a queue whose consumers are not back yet looks unused.
  takeover.whenRestored(() => {
    const change = seal.ifMarked && deletionRefusal(state.queues.loaded.get(queue), seal.ifMarked)
    const stats = { ...statsOf(state, takeover, queue), ...(change && { change }) }
    // The answer for an earlier link reaches nobody, so nobody would lift its seal.
    if (seals.generation === generation && isGranted(seal, stats)) seals.set(seal)
    answer(stats)
  })
}

function statsOf({ queues }: ShardState, { movedConsumers }: Takeover, id: number): QueueStats {
  const queue = queues.loaded.get(id)
  if (queue === undefined) return { messages: 0, consumers: 0 }
  queue.used()
  // A stream counts only what is committed, but its first messages may be on their way to the disk.
  const messages =
    waitingCount(queue) || (queue instanceof StreamQueue ? queue.counts.published : 0)
  const consumers = queue.consumers.all.size + (movedConsumers.get(id) ?? 0)
  return { messages, delayed: queue.delayedCount(), consumers }
}
