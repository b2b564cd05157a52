// Consumers. The shards know them that own their queues.

import type { ConsumerPage, ListedConsumer } from '../../../shared/bus/commands.ts'
import { textField } from '../../../shared/message/value.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { SubscriptionFacts } from '../../host/client-facts.ts'
import type { Api } from '../api.ts'
import { tableToJson } from '../arguments.ts'
import type { Json } from '../lists/list.ts'
import { nodeName } from '../node-name.ts'
import { connectionDetails } from './connection-json.ts'
import { withRates } from './rates.ts'

export interface ConsumerFilter {
  readonly vhost?: string | undefined
  /** The name of a connection. */
  readonly connection?: string | undefined
}

/** All consumers that the filter lets through, with the subscriptions of the stream protocol. */
export async function readConsumers(api: Api, filter: ConsumerFilter): Promise<ListedConsumer[]> {
  const subscriptions = api.clients.read('subscription', filter)
  const shards = Array.from({ length: api.host.port.shardCount }, (_, shard) => shard)
  const all = shards.map((shard) =>
    readPages((from) => api.command({ op: 'listConsumers', shard, ...filter, from })),
  )
  const consumers = (await Promise.all(all)).flat()
  return [...consumers, ...(await subscriptions).map(consumerOf)]
}

/** The field `consumer_details` of a queue. */
export async function consumerDetails(api: Api, queue: QueueRecord): Promise<Json[]> {
  const { name, type, vhost } = queue
  const consumers = await readPages((from) =>
    api.command({ op: 'queueConsumers', vhost: vhost.name, queue: name, from }),
  )
  if (type === 'stream') {
    const subscriptions = await api.clients.read('subscription', { vhost: vhost.name })
    consumers.push(...subscriptions.filter(({ stream }) => stream === name).map(consumerOf))
  }
  return consumers.map((consumer) => consumerToJson(api, consumer))
}

export function subscriptionTag(id: number): string {
  return `stream.subid-${id}`
}

/** A subscription of the stream protocol, as a consumer of its stream. */
function consumerOf(subscription: SubscriptionFacts): ListedConsumer {
  const { connection, givenName, id, properties, stream, user, vhost } = subscription
  return {
    tag: subscriptionTag(id),
    vhost,
    queue: stream,
    noAck: true,
    exclusive: false,
    prefetch: 0,
    delivered: subscription.consumed,
    unacked: 0,
    arguments: Object.entries(properties).map(([key, text]) => [key, textField(text)]),
    status: activityOf(subscription),
    user,
    connection,
    givenName,
  }
}

export function consumerToJson(api: Api, consumer: ListedConsumer): Json {
  const { channel, status, user, vhost } = consumer
  const { name, ...ofConnection } = connectionDetails(consumer)
  return {
    consumer_tag: consumer.tag,
    queue: { name: consumer.queue, vhost },
    channel_details: {
      name: channel === undefined ? '' : `${name} (${channel})`,
      number: channel ?? 0,
      node: nodeName,
      user,
      connection_name: name,
      ...ofConnection,
    },
    ack_required: !consumer.noAck,
    exclusive: consumer.exclusive,
    prefetch_count: consumer.prefetch,
    active: status !== 'waiting',
    activity_status: status,
    arguments: tableToJson(consumer.arguments),
    consumer_timeout: consumer.timeoutMs ?? api.host.settings['consumer_timeout'],
    messages_unacknowledged: consumer.unacked,
    message_stats: statsOf(api, consumer),
  }
}

/** A delivery is settled when it is acknowledged, rejected or given back, or needs no acknowledgement. */
function statsOf(api: Api, consumer: ListedConsumer): Json {
  const { channel, connection, delivered, queue, tag, unacked } = consumer
  const counts = { deliver: delivered, settle: delivered - unacked }
  const key = `consumer ${connection} ${channel} ${queue} ${tag}`
  return withRates(counts, api.rates.of(key, counts, api.host.now()))
}

async function readPages(read: (from: number) => Promise<ConsumerPage>): Promise<ListedConsumer[]> {
  const items: ListedConsumer[] = []
  let from: number | undefined = 0
  while (from !== undefined) {
    const page: ConsumerPage = await read(from)
    items.push(...page.items)
    from = page.next
  }
  return items
}

export function activityOf({
  active,
  singleActive,
}: SubscriptionFacts): 'up' | 'single_active' | 'waiting' {
  return singleActive ? (active ? 'single_active' : 'waiting') : 'up'
}
