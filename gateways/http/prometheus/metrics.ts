// The metrics that Prometheus finds here, with the names that RabbitMQ 4 has for them after `rabbitmq_`.
// Each family can be asked for by `/metrics/detailed?family=`. METRICS.md is made from these tables.

import {
  ExchangeColumn,
  NodeColumn,
  ProtocolColumn,
  QueueColumn,
} from '../../../shared/statistics/columns.ts'
import type { ExchangeRecord } from '../../../shared/topology/records.ts'
import type { Api } from '../api.ts'
import type { NodeStatus } from '../node-status.ts'
import type { LatencyName } from '../statistics/latencies.ts'
import type { CounterValues } from '../statistics/message-stats.ts'
import type { Statistics } from '../statistics/statistics.ts'
import type { MetricHead } from './exposition.ts'

export type Families<T> = Readonly<Record<string, readonly T[]>>

/** Adds up columns of counters (shared/statistics/columns.ts). */
export interface CounterMetric extends MetricHead {
  readonly columns: readonly number[]
  /** The column of ProtocolColumn that counts the same for the stream protocol, which passes by the queues. */
  readonly streamColumn?: number
}

/** What only a single queue has: it cannot be added up. */
export interface QueueMetric extends MetricHead {
  /** Undefined: the queue has no such value now. */
  readonly read: (counters: CounterValues, statistics: Statistics) => number | undefined
}

/** A histogram of times, in seconds. */
export interface LatencyMetric extends MetricHead {
  /** The name that the API has for these times. */
  readonly latency: LatencyName
}

export interface NodeMetric extends MetricHead {
  /** Undefined: this machine does not tell. */
  readonly read: (status: NodeStatus, api: Api) => number | undefined
}

export interface DeclaredMetric extends MetricHead {
  readonly read: (exchange: ExchangeRecord) => number
}

const ofQueue = QueueColumn
const ofExchange = ExchangeColumn
const ofProtocol = ProtocolColumn
const ofNode = NodeColumn
const droppedDeadLetters = 'Dead letters that reached no queue, or that one has refused'
const queueConsumers = sum('queue_consumers', 'Consumers of the queue', ofQueue.consumers)

/** What each queue has. */
export const queueFamilies: Families<CounterMetric> = {
  queue_coarse_metrics: [
    sum('queue_messages_ready', 'Messages that wait for a consumer', ofQueue.ready),
    sum('queue_messages_unacked', 'Messages delivered, not yet settled', ofQueue.unacknowledged),
    sum(
      'queue_messages',
      'Messages, ready, unsettled or delayed',
      ofQueue.ready,
      ofQueue.unacknowledged,
      ofQueue.delayed,
    ),
  ],
  queue_consumer_count: [queueConsumers],
  queue_metrics: [
    queueConsumers,
    sum('queue_messages_ready_bytes', 'Size of the bodies that wait', ofQueue.readyBytes),
    sum(
      'queue_messages_unacked_bytes',
      'Size of the bodies delivered, not yet settled',
      ofQueue.unacknowledgedBytes,
    ),
    sum(
      'queue_messages_bytes',
      'Size of all bodies in the queue',
      ofQueue.readyBytes,
      ofQueue.unacknowledgedBytes,
    ),
  ],
  queue_delivery_metrics: [
    sum('queue_get_ack_total', 'Messages fetched, to be acknowledged', ofQueue.got),
    sum('queue_get_total', 'Messages fetched without acknowledgement', ofQueue.gotNoAck),
    sum('queue_get_empty_total', 'Fetches that found no message', ofQueue.gotEmpty),
    sum(
      'queue_messages_delivered_ack_total',
      'Messages sent to consumers that acknowledge',
      ofQueue.delivered,
    ),
    sum(
      'queue_messages_delivered_total',
      'Messages sent to consumers that do not acknowledge',
      ofQueue.deliveredNoAck,
    ),
    sum(
      'queue_messages_redelivered_total',
      'Deliveries of messages that were delivered before',
      ofQueue.redelivered,
    ),
    sum('queue_messages_acked_total', 'Messages acknowledged', ofQueue.acknowledged),
    sum('queue_dead_letters_dropped_total', droppedDeadLetters, ofQueue.deadLettersDropped),
  ],
  channel_queue_exchange_metrics: [
    sum('queue_messages_published_total', 'Messages that came to the queue', ofQueue.published),
  ],
}

/** Only where each queue has values of its own. */
export const singleQueueFamilies: Families<QueueMetric> = {
  queue_metrics: [
    {
      name: 'queue_head_message_timestamp',
      type: 'gauge',
      help: 'Timestamp of the next message, if its publisher has given it one',
      read: (counters) => counters.value(ofQueue.headTimestamp) || undefined,
    },
    {
      name: 'queue_oldest_message_age_seconds',
      type: 'gauge',
      help: 'How long the oldest message has waited, unless it came before the last restart',
      read: (counters, statistics) => statistics.oldestAge(counters),
    },
  ],
}

const queueInfo: MetricHead = {
  name: 'queue_info',
  type: 'gauge',
  help: '1 for each queue, with the labels queue_type and membership',
}

export const queueInfoFamilies: Families<MetricHead> = {
  queue_coarse_metrics: [queueInfo],
  queue_consumer_count: [queueInfo],
  queue_metrics: [queueInfo],
}

/** What each exchange has. */
export const exchangeFamilies: Families<CounterMetric> = {
  exchange_metrics: [
    sum('exchange_messages_published_total', 'Messages published', ofExchange.published),
    sum(
      'exchange_messages_confirmed_total',
      'Messages published with a confirm',
      ofExchange.confirmed,
    ),
    sum(
      'exchange_messages_unroutable_returned_total',
      'Mandatory messages that no queue wanted',
      ofExchange.returned,
    ),
    sum(
      'exchange_messages_unroutable_dropped_total',
      'Other messages that no queue wanted',
      ofExchange.dropped,
    ),
    sum(
      'exchange_messages_delayed_refused_total',
      'Refused attempts to deliver delayed messages that were due',
      ofExchange.refusedWhenDue,
    ),
    sum(
      'exchange_messages_delayed_dropped_total',
      'Delayed messages that had no route when they were due, or were refused for good',
      ofExchange.droppedWhenDue,
    ),
  ],
  // No channel learns that a message was dropped, but alerts ask for this name.
  channel_exchange_metrics: [
    sum(
      'channel_messages_unroutable_dropped_total',
      'Messages that no queue wanted and that were not mandatory',
      ofExchange.dropped,
    ),
  ],
}

/** What clients of each protocol publish, with the label `protocol`. */
export const protocolMetrics: readonly CounterMetric[] = [
  sum('global_publishers', 'Channels that have published', ofProtocol.publishers),
  sum('global_messages_received_total', 'Messages published', ofProtocol.published),
  sum(
    'global_messages_received_confirm_total',
    'Messages published by clients that wait for a confirm',
    ofProtocol.toConfirm,
  ),
  sum('global_messages_confirmed_total', 'Messages confirmed', ofProtocol.confirmed),
  sum('global_messages_routed_total', 'Copies that went to queues', ofProtocol.routed),
  sum(
    'global_messages_unroutable_returned_total',
    'Mandatory messages that no queue wanted',
    ofProtocol.returned,
  ),
  sum(
    'global_messages_unroutable_dropped_total',
    'Other messages that no queue wanted',
    ofProtocol.dropped,
  ),
]

/** A histogram, also with the label `protocol`. */
export const bodySizeMetric: MetricHead = {
  name: 'message_size_bytes',
  type: 'histogram',
  help: 'Size of the bodies published',
}

/** How long messages take. RabbitMQ has nothing like it. */
export const latencyMetrics: readonly LatencyMetric[] = [
  latency(
    'message_confirm_latency_seconds',
    'publish_to_confirm',
    'From a publish until its publisher is sent the confirm',
  ),
  latency(
    'message_delivery_latency_seconds',
    'publish_to_deliver',
    'From a publish until the message is first sent to a consumer',
  ),
  latency(
    'message_acknowledgement_latency_seconds',
    'deliver_to_ack',
    'From a delivery until the consumer acknowledges it',
  ),
]

/** The same for each queue, only where it is asked for by name: each takes 60 lines. */
export const queueLatencyFamilies: Families<LatencyMetric> = {
  queue_latency_metrics: [
    latency(
      'queue_delivery_latency_seconds',
      'publish_to_deliver',
      'From a publish until the message is first sent to a consumer',
    ),
    latency(
      'queue_acknowledgement_latency_seconds',
      'deliver_to_ack',
      'From a delivery until the consumer acknowledges it',
    ),
  ],
}

/** What happens in queues, with the label `queue_type`. */
export const queueTypeMetrics: readonly CounterMetric[] = [
  {
    ...sum('global_consumers', 'Consumers', ofQueue.consumers),
    streamColumn: ofProtocol.subscriptions,
  },
  {
    ...sum(
      'global_messages_delivered_total',
      'Messages sent to clients, asked for singly or not',
      ofQueue.delivered,
      ofQueue.deliveredNoAck,
      ofQueue.got,
      ofQueue.gotNoAck,
    ),
    streamColumn: ofProtocol.delivered,
  },
  sum(
    'global_messages_delivered_consume_manual_ack_total',
    'Messages sent to consumers that acknowledge',
    ofQueue.delivered,
  ),
  sum(
    'global_messages_delivered_consume_auto_ack_total',
    'Messages sent to consumers that do not acknowledge',
    ofQueue.deliveredNoAck,
  ),
  sum(
    'global_messages_delivered_get_manual_ack_total',
    'Messages fetched, to be acknowledged',
    ofQueue.got,
  ),
  sum(
    'global_messages_delivered_get_auto_ack_total',
    'Messages fetched without acknowledgement',
    ofQueue.gotNoAck,
  ),
  sum('global_messages_get_empty_total', 'Fetches that found no message', ofQueue.gotEmpty),
  sum(
    'global_messages_redelivered_total',
    'Deliveries of messages that were delivered before',
    ofQueue.redelivered,
  ),
  sum('global_messages_acknowledged_total', 'Messages acknowledged', ofQueue.acknowledged),
  sum('global_dead_letters_dropped_total', droppedDeadLetters, ofQueue.deadLettersDropped),
]

/** Dead messages by reason, with the labels `queue_type` and `dead_letter_strategy`. */
export const deathMetrics: readonly CounterMetric[] = [
  death('expired', 'Messages dead since their time to live was over', ofQueue.expired),
  death('maxlen', 'Messages dead since their queue was full', ofQueue.diedOfLength),
  death('rejected', 'Messages dead since a consumer rejected them', ofQueue.rejected),
  death(
    'delivery_limit',
    'Messages dead since they were delivered in vain too often',
    ofQueue.diedOfDeliveries,
  ),
]

/** What the node has done since its start. */
export const churnFamilies: Families<CounterMetric> = {
  auth_attempt_metrics: [
    sum('auth_attempts_total', 'Logins', ofNode.loginsSucceeded, ofNode.loginsFailed),
    sum('auth_attempts_succeeded_total', 'Logins that succeeded', ofNode.loginsSucceeded),
    sum('auth_attempts_failed_total', 'Logins that were refused', ofNode.loginsFailed),
    sum(
      'auth_attempts_throttled_total',
      'Logins that were refused after too many wrong passwords',
      ofNode.loginsThrottled,
    ),
  ],
  connection_churn_metrics: [
    sum('connections_opened_total', 'Connections opened', ofNode.connectionsOpened),
    sum('connections_closed_total', 'Connections closed', ofNode.connectionsClosed),
    sum('channels_opened_total', 'Channels opened', ofNode.channelsOpened),
    sum('channels_closed_total', 'Channels closed', ofNode.channelsClosed),
    sum('queues_declared_total', 'Queues declared, new or not', ofNode.queuesDeclared),
    sum('queues_created_total', 'Queues created', ofNode.queuesCreated),
    sum('queues_deleted_total', 'Queues deleted', ofNode.queuesDeleted),
  ],
}

/** With the label `severity`. */
export const problemMetric: MetricHead = {
  name: 'warren_problems',
  type: 'gauge',
  help: 'Problems that `GET /api/problems` tells of',
}

/** What the node has as a process. */
export const nodeFamilies: Families<NodeMetric> = {
  node_coarse_metrics: [
    node('process_open_fds', 'Open file descriptors', (status) => status.openFiles),
    node('process_resident_memory_bytes', 'Memory in use', (status) => status.memoryUsed),
    node('disk_space_available_bytes', 'Free disk space', (status) => status.diskFree),
  ],
  node_metrics: [
    node('process_max_fds', 'Limit of open file descriptors', (status) => status.openFilesMax),
    node(
      'resident_memory_limit_bytes',
      'Memory in use above which publishers are blocked',
      (status) => status.memoryLimit,
    ),
    node(
      'disk_space_available_limit_bytes',
      'Free disk space below which publishers are blocked',
      (status) => status.diskLimit,
    ),
    node('erlang_uptime_seconds', 'Time since the start', (status) => status.uptimeMs / 1000),
  ],
  alarm_metrics: [
    node('alarms_memory_used_watermark', '1 while memory is short', (status) =>
      Number(status.memoryAlarm),
    ),
    node('alarms_free_disk_space_watermark', '1 while disk space is short', (status) =>
      Number(status.diskAlarm),
    ),
  ],
  totals: [
    node('queues', 'Queues and streams', (_status, { topology }) => {
      let count = 0
      for (const { queues } of topology.vhosts.values()) count += queues.size
      return count
    }),
    node('consumers', 'Consumers', (_status, { statistics }) => statistics.consumerCount()),
    node(
      'connections',
      'Open connections',
      (_status, { statistics }) =>
        statistics.node.value(ofNode.connectionsOpened) -
        statistics.node.value(ofNode.connectionsClosed),
    ),
    node(
      'channels',
      'Open channels',
      (_status, { statistics }) =>
        statistics.node.value(ofNode.channelsOpened) - statistics.node.value(ofNode.channelsClosed),
    ),
  ],
}

/** Only in `/metrics/detailed`, and there after `rabbitmq_cluster_`. */
export const declaredFamilies: Families<DeclaredMetric> = {
  exchange_names: [
    { name: 'exchange_name', type: 'gauge', help: '1 for each exchange', read: () => 1 },
  ],
  exchange_bindings: [
    {
      name: 'exchange_bindings',
      type: 'gauge',
      help: 'Bindings from the exchange',
      read: ({ outbound }) => outbound.size,
    },
  ],
}

/** As those of `declaredFamilies`, for each vhost. */
export const vhostStatus: MetricHead = {
  name: 'vhost_status',
  type: 'gauge',
  help: '1 for each virtual host',
}

function sum(name: string, help: string, ...columns: number[]): CounterMetric {
  return { name, type: name.endsWith('_total') ? 'counter' : 'gauge', help, columns }
}

function latency(name: string, times: LatencyName, help: string): LatencyMetric {
  return { name, type: 'histogram', help, latency: times }
}

function death(reason: string, help: string, column: number): CounterMetric {
  return sum(`global_messages_dead_lettered_${reason}_total`, help, column)
}

function node(name: string, help: string, read: NodeMetric['read']): NodeMetric {
  return { name, type: 'gauge', help, read }
}
