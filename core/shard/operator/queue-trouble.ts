// What may be wrong with a queue, as far as only its shard knows.

import type { FullConsumer, QueueTrouble } from '../../../shared/bus/queue-trouble.ts'
import { Block } from '../../model/queue/consumer.ts'
import type { Queue } from '../../model/queue/queue.ts'
import type { ShardChannel } from '../state/connections.ts'

/** The reasons to wait that only the client can end. */
const byClient = Block.prefetch | Block.token | Block.credit | Block.memory | Block.window

export function troubleOf(queue: Queue, now: number): QueueTrouble {
  return { fullConsumer: longestFull(queue, now), circle: queue.counts.circle }
}

function longestFull(queue: Queue, now: number): FullConsumer | undefined {
  const full = [...queue.consumers.all].filter(
    ({ blocked, unacked }) => unacked > 0 && (blocked & byClient) !== 0,
  )
  let longest: FullConsumer | undefined
  for (const [channel, consumers] of Map.groupBy(full, ({ channel }) => channel as ShardChannel)) {
    const times = channel.unacked.newestTimes(new Set(consumers.map(({ slot }) => slot)))
    const { name: connection, user } = channel.connection
    for (const { slot, unacked } of consumers) {
      const idleMs = now - (times.get(slot) ?? now)
      if (idleMs > (longest?.idleMs ?? -1)) longest = { user, connection, unacked, idleMs }
    }
  }
  return longest
}
