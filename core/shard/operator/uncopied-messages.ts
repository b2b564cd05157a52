// Tells which messages of this shard a standby that takes over cannot have.

import type { CommandAnswer, CommandOf } from '../../../shared/bus/commands.ts'
import type { QueueCount, QueueSpan } from '../../../shared/standby.ts'
import { MessageQueue } from '../../model/queue/message-queue.ts'
import type { Queue } from '../../model/queue/queue.ts'
import { waitingCount } from '../../model/queue/queue.ts'
import { StreamQueue } from '../../model/stream/stream-queue.ts'
import type { ShardState } from '../state/shard-state.ts'

/** Another shard answers a message only when it has stored it. */
export function logProgress({ log, peers, shards }: ShardState): CommandAnswer<'logProgress'> {
  const barrier = peers.some((peer) => peer?.awaitsAnswers) ? -1 : log.barrier()
  return { shards, barrier, committed: log.committedUpTo }
}

export function countUncopied(
  state: ShardState,
  { copied }: CommandOf<'countUncopied'>,
): CommandAnswer<'countUncopied'> {
  const spans = Map.groupBy(copied, ([id]) => id)
  const items: QueueCount[] = []
  for (const [id, queue] of state.queues.loaded) {
    const record = state.topology.queuesById.get(id)
    const messages = uncopiedIn(state, queue, spans.get(id) ?? [])
    if (record !== undefined && messages > 0)
      items.push({ vhost: record.vhost.name, name: record.name, messages })
  }
  return { items }
}

/** A queue that was empty can give its positions out again after a restart. So those before a span count too. */
function uncopiedIn({ log }: ShardState, queue: Queue, spans: readonly QueueSpan[]): number {
  if (queue instanceof StreamQueue)
    return queue.end.next - Math.max(queue.first, spans[0]?.[2] ?? 0)
  if (!(queue instanceof MessageQueue)) return 0
  let messages = waitingCount(queue) + queue.unackedCount
  for (const [, from, to] of spans) {
    const level = queue.messages.levels.logOf(from)
    if (level !== undefined) messages -= log.countAlive(level, from, to)
  }
  return messages
}
