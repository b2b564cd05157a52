// Ends consumers, for their clients or against them.

import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { Consumer } from '../../model/queue/consumer.ts'
import type { Queue } from '../../model/queue/queue.ts'
import type { GatewayEnd, ShardChannel } from '../state/connections.ts'
import type { ShardState } from '../state/shard-state.ts'

/**
 * Removes a consumer. Its unsettled deliveries stay with the channel. Returns the queue if it has
 * to be deleted now (`auto-delete`).
 */
export function removeConsumer(
  state: ShardState,
  end: GatewayEnd,
  consumer: Consumer,
): QueueRecord | undefined {
  const queue = consumer.queue as Queue
  end.consumers[consumer.id] = undefined
  end.channels[consumer.channel.id]?.consumers.delete(consumer)
  queue.removeConsumer(consumer)
  if (consumer.unacked === 0) state.holders.remove(consumer.slot)
  const record = state.topology.queuesById.get(queue.id)
  if (record !== undefined) state.clients.onConsumer('consumerRemoved', consumer, record.name)
  if (queue.deleted || queue.consumers.all.size > 0) return undefined
  return record?.autoDelete === true ? record : undefined
}

/** Removes consumers that cannot go on, and tells their clients. */
export function cancelConsumers(state: ShardState, consumers: Iterable<Consumer>): void {
  for (const consumer of [...consumers]) {
    const end = (consumer.channel as ShardChannel).outlet
    removeConsumer(state, end, consumer)
    state.event(end, { event: 'consumerCancelled', consumer: consumer.id })
  }
}
