// Operators' commands on what clients have open: connections to close, consumers to list.

import type {
  CommandAnswer,
  CommandOf,
  ConsumerPage,
  ListedConsumer,
} from '../../../shared/bus/commands.ts'
import { pack } from '../../../shared/bus/control.ts'
import { connectionRefusal } from '../../../shared/errors.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import { Block, Consumer } from '../../model/queue/consumer.ts'
import type { Queue } from '../../model/queue/queue.ts'
import type { ShardChannel } from '../state/connections.ts'
import type { ShardState } from '../state/shard-state.ts'
import { PageBudget } from './page-budget.ts'

/** Consumers in one answer: well below a millisecond of work. */
const consumersPerPage = 250

/** Places that are looked at for one answer. */
const placesPerPage = 5000

export function closeConnections(
  state: ShardState,
  { names, reason }: CommandOf<'closeConnections'>,
): CommandAnswer<'closeConnections'> {
  const error = connectionRefusal('ended', 'CONNECTION_FORCED', reason)
  const wanted = new Set(names)
  let closed = 0
  for (const end of state.ends) {
    for (const connection of end.connections) {
      if (connection === undefined || !wanted.has(connection.name)) continue
      closed++
      state.event(end, { event: 'connectionClosed', connection: connection.id, error })
    }
  }
  return { closed }
}

export function listConsumers(
  state: ShardState,
  command: CommandOf<'listConsumers'>,
): ConsumerPage {
  const { connection, from = 0, vhost } = command
  const { holders, topology } = state
  const items: ListedConsumer[] = []
  const end = Math.min(holders.end, from + placesPerPage)
  const budget = new PageBudget()
  let at = from
  for (; at < end && items.length < consumersPerPage && !budget.isSpent; at++) {
    const consumer = holders.get(at)
    if (!(consumer instanceof Consumer) || consumer.ended) continue
    const queue = consumer.queue as Queue
    // Queues for direct replies are nobody's to see.
    const record = topology.queuesById.get(queue.id)
    if (record === undefined || (vhost !== undefined && record.vhost.name !== vhost)) continue
    if (connection !== undefined && connectionOf(consumer).name !== connection) continue
    items.push(tell(consumer, queue, record, budget))
  }
  return { items, next: at < holders.end ? at : undefined }
}

export function queueConsumers(
  queue: Queue,
  record: QueueRecord,
  { from = 0 }: CommandOf<'queueConsumers'>,
): ConsumerPage {
  const { all } = queue.consumers
  const budget = new PageBudget()
  const items: ListedConsumer[] = []
  for (const consumer of [...all].slice(from, from + consumersPerPage))
    if (!budget.isSpent) items.push(tell(consumer, queue, record, budget))
  const to = from + items.length
  return { items, next: to < all.size ? to : undefined }
}

function tell(
  consumer: Consumer,
  queue: Queue,
  record: QueueRecord,
  budget: PageBudget,
): ListedConsumer {
  if (consumer.arguments.length > 0) budget.charge(pack(consumer.arguments).length, 0)
  const { exclusive, noAck, prefetch, tag, timeoutMs } = consumer
  const waits = (consumer.blocked & Block.waiting) !== 0
  const { givenName, name, user } = connectionOf(consumer)
  return {
    tag,
    vhost: record.vhost.name,
    queue: record.name,
    noAck,
    exclusive,
    prefetch,
    arguments: consumer.arguments,
    delivered: consumer.delivered,
    unacked: consumer.unacked,
    status: waits ? 'waiting' : queue.singleActive ? 'single_active' : 'up',
    timeoutMs: timeoutMs ?? record.settings.consumerTimeoutMs,
    user,
    connection: name,
    givenName,
    channel: (consumer.channel as ShardChannel).number,
  }
}

function connectionOf({ channel }: Consumer): ShardChannel['connection'] {
  return (channel as ShardChannel).connection
}
