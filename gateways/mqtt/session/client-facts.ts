// What operators are told of an MQTT client.

import type { FieldTable } from '../../../shared/message/value.ts'
import { textField } from '../../../shared/message/value.ts'
import { subscriptionPart } from '../../bus/subscription-part.ts'
import type { ClientFilter, MqttSubscriptionFacts, ProtocolFacts } from '../../host/client-facts.ts'
import { Version } from '../codec/constants.ts'
import { isOwnTopic, sessionQueue, sharedQueue } from '../mapping/topic.ts'
import type { Client } from './client.ts'
import { expiryOf } from './session-record.ts'
import type { Subscription } from './subscription.ts'

/** One question is put to thousands of connections. */
const wantedSessions = new WeakMap<readonly string[], ReadonlySet<string>>()

/** Undefined if the filter asks for other sessions. */
export function describeClient(
  client: Client,
  keepAliveMs: number,
  { mqttSessions, subscriptions: range }: ClientFilter,
): ProtocolFacts | undefined {
  const { clientId, expirySeconds, host, session, subscriptions, version } = client
  const wanted =
    mqttSessions && wantedSessions.getOrInsertComputed(mqttSessions, (all) => new Set(all))
  if (wanted?.has(session) === false) return undefined
  const properties: FieldTable = [['client_id', textField(clientId)]]
  return {
    protocol: `${host.peer.web === undefined ? 'MQTT' : 'Web MQTT'} ${versionNames[version]}`,
    mechanism: undefined,
    properties,
    channels: 0,
    channelMax: 0,
    frameMax: 0,
    // The client is given up after one and a half times what it has asked for.
    heartbeatSeconds: Math.round(keepAliveMs / 1500),
    mqttSession: { name: session, expirySeconds: expiryOf(expirySeconds) },
    hearsNoReason: !client.isV5 || !client.wantsProblems,
    subscriptions:
      range &&
      subscriptionPart(subscriptions.byName.values(), range, (each) =>
        describeSubscription(session, each),
      ),
  }
}

export function describeSubscription(
  session: string,
  subscription: Subscription,
): MqttSubscriptionFacts {
  const { filter, id, name, noLocal, qos, retainAsPublished, shared } = subscription
  const ownQueue = qos > 0 && !isOwnTopic(name) ? sessionQueue(session) : undefined
  const queue = shared === undefined ? ownQueue : sharedQueue(shared)
  return { name, filter, qos, noLocal, retainAsPublished, id, queue }
}

/** As RabbitMQ writes them. */
const versionNames: Readonly<Record<Version, string>> = {
  [Version.mqtt31]: '3-1',
  [Version.mqtt311]: '3-1-1',
  [Version.mqtt5]: '5-0',
}
