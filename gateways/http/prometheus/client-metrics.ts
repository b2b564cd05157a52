// What single connections and channels have, with RabbitMQ's names after `rabbitmq_`.

import { ExchangeColumn, QueueColumn } from '../../../shared/statistics/columns.ts'
import type { ChannelFacts, ConnectionFacts } from '../../host/client-facts.ts'
import type { MemoryParts } from '../node-memory.ts'
import type { MetricHead } from './exposition.ts'
import type { CounterMetric, Families } from './metrics.ts'

/** A number of each connection, or of each channel. */
export interface ClientMetric<T> extends MetricHead {
  readonly read: (facts: T) => number
}

/** A part of the node's memory. */
export interface MemoryMetric extends MetricHead {
  readonly part: keyof MemoryParts
}

export const connectionFamilies: Families<ClientMetric<ConnectionFacts>> = {
  connection_coarse_metrics: [
    metric('connection_incoming_bytes_total', 'Bytes received', (facts) => facts.bytesReceived),
    metric('connection_outgoing_bytes_total', 'Bytes sent', (facts) => facts.bytesSent),
  ],
  connection_metrics: [
    metric('connection_incoming_packets_total', 'Reads from the socket', (facts) => facts.reads),
    metric('connection_outgoing_packets_total', 'Writes to the socket', (facts) => facts.writes),
    metric(
      'connection_pending_packets',
      'Bytes that the client has still to take',
      (facts) => facts.bytesQueued,
    ),
    metric('connection_channels', 'Open channels', (facts) => facts.channels),
  ],
}

export const channelFamilies: Families<ClientMetric<ChannelFacts>> = {
  channel_metrics: [
    metric('channel_consumers', 'Consumers', (facts) => facts.consumers),
    metric(
      'channel_messages_unacked',
      'Messages delivered, not yet settled',
      (facts) => facts.unacknowledged,
    ),
    metric(
      'channel_messages_unconfirmed',
      'Messages published, not yet confirmed',
      (facts) => facts.unconfirmed,
    ),
    metric(
      'channel_messages_uncommitted',
      'Messages published in the open transaction',
      (facts) => facts.uncommitted,
    ),
    metric(
      'channel_acks_uncommitted',
      'Acknowledgements in the open transaction',
      (facts) => facts.uncommittedAcks,
    ),
    metric('consumer_prefetch', 'Prefetch of each new consumer', (facts) => facts.prefetch),
    metric(
      'channel_prefetch',
      'Prefetch of all consumers together',
      (facts) => facts.globalPrefetch,
    ),
  ],
  channel_exchange_metrics: [
    metric(
      'channel_messages_published_total',
      'Messages published',
      ({ counts }) => counts.published,
    ),
    metric(
      'channel_messages_confirmed_total',
      'Messages confirmed',
      ({ counts }) => counts.confirmed,
    ),
    metric(
      'channel_messages_unroutable_returned_total',
      'Mandatory messages that no queue wanted',
      ({ counts }) => counts.returned,
    ),
  ],
  channel_queue_metrics: [
    metric(
      'channel_get_ack_total',
      'Messages fetched, to be acknowledged',
      ({ counts }) => counts.got,
    ),
    metric(
      'channel_get_total',
      'Messages fetched without acknowledgement',
      ({ counts }) => counts.gotNoAck,
    ),
    metric(
      'channel_get_empty_total',
      'Fetches that found no message',
      ({ counts }) => counts.gotNothing,
    ),
    metric(
      'channel_messages_delivered_ack_total',
      'Messages sent to consumers that acknowledge',
      ({ counts }) => counts.delivered,
    ),
    metric(
      'channel_messages_delivered_total',
      'Messages sent to consumers that do not acknowledge',
      ({ counts }) => counts.deliveredNoAck,
    ),
    metric(
      'channel_messages_redelivered_total',
      'Deliveries of messages that were delivered before',
      ({ counts }) => counts.redelivered,
    ),
    metric(
      'channel_messages_acked_total',
      'Messages acknowledged',
      ({ counts }) => counts.acknowledged,
    ),
  ],
}

/**
 * What `/metrics` has for all channels together. It is read from the counters of queues and exchanges, so
 * no gateway is asked, and a channel that closes takes nothing away.
 */
export const channelSums: Readonly<Record<'exchanges' | 'queues', readonly CounterMetric[]>> = {
  exchanges: sumsOf({
    channel_messages_published_total: ExchangeColumn.published,
    channel_messages_confirmed_total: ExchangeColumn.confirmed,
    channel_messages_unroutable_returned_total: ExchangeColumn.returned,
  }),
  queues: sumsOf({
    channel_consumers: QueueColumn.consumers,
    channel_messages_unacked: QueueColumn.unacknowledged,
    channel_get_ack_total: QueueColumn.got,
    channel_get_total: QueueColumn.gotNoAck,
    channel_get_empty_total: QueueColumn.gotEmpty,
    channel_messages_delivered_ack_total: QueueColumn.delivered,
    channel_messages_delivered_total: QueueColumn.deliveredNoAck,
    channel_messages_redelivered_total: QueueColumn.redelivered,
    channel_messages_acked_total: QueueColumn.acknowledged,
  }),
}

/** Only in `/metrics/memory-breakdown`. */
export const memoryMetrics: readonly MemoryMetric[] = [
  memory('binary', 'binary_heap', 'Memory for messages that is in use'),
  memory('mgmt_db', 'management_stats_db', 'Heap of the thread that answers the HTTP API'),
  memory('other_system', 'other_system', 'Everything else'),
]

function metric<T>(name: string, help: string, read: (facts: T) => number): ClientMetric<T> {
  return { name, type: name.endsWith('_total') ? 'counter' : 'gauge', help, read }
}

function sumsOf(columns: Readonly<Record<string, number>>): CounterMetric[] {
  return Object.values(channelFamilies)
    .flat()
    .flatMap(({ help, name, type }) => {
      const column = columns[name]
      return column === undefined ? [] : [{ help, name, type, columns: [column] }]
    })
}

function memory(part: keyof MemoryParts, name: string, help: string): MemoryMetric {
  return { name: `memory_${name}_bytes`, type: 'gauge', help, part }
}
