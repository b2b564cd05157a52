// What a channel remembers of deliveries that were not settled in time (delivery-timeouts.ts finds them).

import type { Consumer } from '../../model/queue/consumer.ts'
import { Block } from '../../model/queue/consumer.ts'
import type { Queue } from '../../model/queue/queue.ts'
import type { ShardChannel } from '../state/connections.ts'
import type { ShardState } from '../state/shard-state.ts'

/** Tells the gateway to close the channel, unless it has been told already. */
export function timeOut(state: ShardState, channel: ShardChannel, timeoutMs: number): void {
  if (channel.timedOut) return
  channel.timedOut = true
  state.event(channel.outlet, { event: 'deliveryTimeout', channel: channel.id, timeoutMs })
}

/** These deliveries were taken back. The consumer stays blocked until it shows that it is alive, by settling them. */
export function awaitSettlement(channel: ShardChannel, consumer: Consumer, ids: number[]): void {
  channel.released ??= new Map()
  const awaited = channel.released.getOrInsert(consumer, new Set())
  for (const id of ids) awaited.add(id)
}

/** The client has settled the delivery `id`, or all up to it. Their outcome does not matter any more. */
export function settleReleased(channel: ShardChannel, id: number, isUpTo: boolean): void {
  for (const [consumer, awaited] of channel.released ?? []) {
    awaited.delete(id)
    // They are in the order of their ids.
    for (const each of isUpTo ? awaited : []) {
      if (((id - each) | 0) < 0) break
      awaited.delete(each)
    }
    if (awaited.size > 0) continue
    channel.released?.delete(consumer)
    if (consumer.ended) continue
    const queue = consumer.queue as Queue
    queue.unblock(consumer, Block.timeout)
    queue.afterSettle(consumer)
  }
}
