// The subscriptions that a connection of MQTT or STOMP has.

import type { MqttSubscriptionFacts, StompSubscriptionFacts } from '../../host/client-facts.ts'
import type { Api } from '../api.ts'
import type { Json } from '../lists/list.ts'

type Subscription = MqttSubscriptionFacts | StompSubscriptionFacts

/** A gateway tells so much in about a millisecond. */
const partBytes = 128 * 1024

export async function readSubscriptions(api: Api, connection: string): Promise<Subscription[]> {
  const all: Subscription[] = []
  for (;;) {
    const subscriptions = { from: all.length, bytesMax: partBytes }
    const [facts] = await api.clients.read('connection', { connection, subscriptions })
    all.push(...(facts?.subscriptions?.items ?? []))
    if (facts?.subscriptions?.hasMore !== true) return all
  }
}

export function isOfMqtt(subscription: Subscription): subscription is MqttSubscriptionFacts {
  return 'filter' in subscription
}

export function subscriptionName(subscription: Subscription): string {
  return isOfMqtt(subscription) ? subscription.name : subscription.destination
}

export function subscriptionToJson(subscription: Subscription): Json {
  const common = { name: subscriptionName(subscription), queue: subscription.queue ?? null }
  if (!isOfMqtt(subscription))
    return { ...common, id: subscription.id ?? null, ack: subscription.ackMode }
  const { id, noLocal, qos, retainAsPublished } = subscription
  const options = { qos, no_local: noLocal, retain_as_published: retainAsPublished }
  return { ...common, ...options, ...(id > 0 && { identifier: id }) }
}
