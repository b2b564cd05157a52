// What a shard has to do when a change of the topology is applied: it makes, configures and ends queues.

import { connectionRefusal } from '../../../shared/errors.ts'
import { registryShard } from '../../../shared/placement.ts'
import { NodeColumn } from '../../../shared/statistics/columns.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { TopologyEffect } from '../../../shared/topology/topology.ts'
import { StreamQueue } from '../../model/stream/stream-queue.ts'
import type { ShardConnection } from '../state/connections.ts'
import type { ShardState } from '../state/shard-state.ts'
import { cancelConsumers } from './consumer-removal.ts'
import type { RequestParts } from './request-parts.ts'
import { revokeReading } from './revocation.ts'

export function applyEffect(parts: RequestParts, effect: TopologyEffect): void {
  const { state } = parts
  if (effect.effect === 'queueCreated') {
    const { queue } = effect
    state.counters.onNode(NodeColumn.queuesCreated)
    if (queue.shard !== state.shard) return
    parts.queues.declare(queue)
    parts.sorts.follow(queue)
  } else if (effect.effect === 'exchangeDeclared' || effect.effect === 'exchangeConfigured') {
    parts.delayed.configure(effect.exchange)
    parts.deduplicating.configure(effect.exchange)
    state.histories.declare(effect.exchange)
  } else if (effect.effect === 'exchangeDeleted') {
    parts.delayed.remove(effect.exchange)
    parts.deduplicating.remove(effect.exchange)
    state.histories.remove(effect.exchange)
    state.counters.closeExchange(effect.exchange.id)
  } else if (effect.effect === 'queueConfigured') {
    parts.queues.configure(effect.queue)
  } else if (effect.effect === 'queueAltered') {
    if (effect.queue.shard !== state.shard) return
    parts.queues.configure(effect.queue)
    parts.sorts.follow(effect.queue)
    parts.timeouts.watch(effect.queue.id, undefined)
  } else if (effect.effect === 'queueControlled') {
    const queue = state.queues.loaded.get(effect.queue.id)
    if (queue === undefined) return
    queue.consumers.paused = effect.queue.paused
    queue.consumers.tap = parts.taps.tapFor(effect.queue)
    state.wake(queue)
  } else if (effect.effect === 'queueDeleted') {
    state.counters.onNode(NodeColumn.queuesDeleted)
    tellOwner(state, effect.queue)
    destroyQueue(parts, effect.queue)
  } else if (effect.effect === 'vhostDeleted') {
    parts.subscriptions.dropVhost(effect.vhost)
    closeConnections(
      state,
      (c) => c.vhost === effect.vhost,
      `vhost '${effect.vhost.name}' is deleted`,
    )
  } else if (effect.effect === 'accessChanged') {
    revokeReading(parts, effect.before, effect.vhost)
  } else if (effect.effect === 'userDeleted') {
    closeConnections(state, (c) => c.user === effect.user, `user '${effect.user}' is deleted`)
  }
}

/** Otherwise the next leader of a cluster would miss an exclusive queue, and close its connection. */
function tellOwner(state: ShardState, { owner, name }: QueueRecord): void {
  const connection = owner === undefined ? undefined : state.resumableConnections.get(owner)
  if (connection === undefined) return
  const { end, id } = connection
  state.event(end, { event: 'exclusiveQueueDeleted', connection: id, queue: name })
}

function destroyQueue(parts: RequestParts, record: QueueRecord): void {
  const { state } = parts
  const queue = parts.queues.remove(record.id)
  if (queue === undefined) return
  queue.destroy()
  state.counters.close(queue)
  state.latencies.close(record.id)
  if (queue instanceof StreamQueue) parts.streamClients.dropStream(queue)
  parts.jobs.forget(record)
  cancelConsumers(state, queue.consumers.all)
  const getter = state.getters.get(queue)
  if (getter === undefined) return
  getter.ended = true
  if (getter.unacked === 0) state.holders.remove(getter.slot)
  state.getters.delete(queue)
}

/**
 * Tells gateways to close connections. Only the registry's shard does this, so that each gateway
 * is told once.
 */
function closeConnections(
  state: ShardState,
  which: (connection: ShardConnection) => boolean,
  reason: string,
): void {
  if (state.shard !== registryShard) return
  const error = connectionRefusal('ended', 'CONNECTION_FORCED', reason)
  for (const end of state.ends) {
    for (const connection of end.connections) {
      if (connection === undefined || !which(connection)) continue
      state.event(end, { event: 'connectionClosed', connection: connection.id, error })
    }
  }
}
