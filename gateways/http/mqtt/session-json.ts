// A session of MQTT as a user may see it.

import type { WillFacts } from '../../host/mqtt-state.ts'
import { hasAccess } from '../access.ts'
import { subscriptionToJson } from '../clients/subscriptions.ts'
import type { Json } from '../lists/list.ts'
import type { MqttAccess } from './mqtt-access.ts'
import { payloadHeadToJson } from './payload.ts'
import type { Session } from './sessions.ts'
import { expiresAt } from './sessions.ts'

export interface Waiting {
  readonly ready: number
  readonly unacknowledged: number
}

const willPayloadBytes = 1024

export async function sessionToJson(
  access: MqttAccess,
  session: Session,
  { ready, unacknowledged }: Waiting,
): Promise<Json> {
  const {
    connection,
    expirySeconds,
    isOnline,
    leftAt,
    name,
    queues,
    subscriptions,
    user,
    vhost,
    will,
  } = session
  const isMonitor = hasAccess(access.user, 'monitoring')
  // As in the list of connections.
  const seesClient = isMonitor || user === access.user.name
  const shown = isMonitor
    ? subscriptions.items
    : await access.permitted(subscriptions.items, ({ filter }) => access.toRead(filter), {
        clientId: name,
      })
  return {
    client_id: name,
    vhost: vhost.name,
    online: isOnline,
    user: seesClient ? (user ?? null) : null,
    connection: seesClient ? (connection?.name ?? null) : null,
    disconnected_at: leftAt === 0 ? null : leftAt,
    expiry_interval: Number.isFinite(expirySeconds) ? expirySeconds : null,
    expires_at: expiresAt(session) ?? null,
    messages: ready + unacknowledged,
    messages_unacknowledged: unacknowledged,
    queues: queues.map((queue) => queue.name),
    subscriptions: shown.map(subscriptionToJson),
    more_subscriptions: subscriptions.hasMore || shown.length < subscriptions.items.length,
    will: will === undefined ? null : await willToJson(access, will, isMonitor),
  }
}

/** Who monitors is told topics, as of bindings. A payload needs the permission to read. */
async function willToJson(access: MqttAccess, will: WillFacts, isMonitor: boolean): Promise<Json> {
  const { delaySeconds, dueAt, payload, qos, retain, topic } = will
  const mayRead = (await access.refusalOf(access.toRead(topic))) === undefined
  return {
    topic: mayRead || isMonitor ? topic : null,
    qos,
    retain,
    delay_interval: delaySeconds,
    due_at: dueAt === 0 ? null : dueAt,
    ...(mayRead && payloadHeadToJson(payload, payload.length, willPayloadBytes)),
  }
}
