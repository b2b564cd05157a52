// Tells gateways where a queue is, if its name does not (see shared/bus/queue-places.ts).

import type { Refusal } from '../../../shared/errors.ts'
import { placeQueue } from '../../../shared/placement.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import { noQueue } from '../../model/topology/refusals.ts'
import type { GatewayEnd } from '../state/connections.ts'
import type { ShardState } from '../state/shard-state.ts'

/** The refusal for a queue that is declared, but that this shard does not have. */
export function notOnThisShard(state: ShardState, end: GatewayEnd, queue: QueueRecord): Refusal {
  const refusal = noQueue(queue.name, queue.vhost.name)
  if (queue.shard === state.shard) return refusal
  tellPlace(state, end, queue)
  return { ...refusal, isElsewhere: true }
}

/** Spares the detour to a client that is about to use the queue. */
export function tellUnusualPlace(state: ShardState, end: GatewayEnd, queue: QueueRecord): void {
  if (queue.shard !== placeQueue(queue.vhost.name, queue.name, state.shards))
    tellPlace(state, end, queue)
}

function tellPlace(state: ShardState, end: GatewayEnd, { vhost, name, shard }: QueueRecord): void {
  state.event(end, { event: 'queuePlaced', vhost: vhost.name, queue: name, shard })
}
