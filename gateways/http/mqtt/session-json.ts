// A session of MQTT as a user may see it, and as a migration writes it.

import { isJsonObject } from '../../../shared/message/json-table.ts'
import { isFilter } from '../../../shared/message/mqtt-topic.ts'
import type {
  MqttSubscription,
  SessionClaim,
  SessionState,
  WillFacts,
} from '../../host/mqtt-state.ts'
import { hasAccess } from '../access.ts'
import type { Query } from '../api.ts'
import { wrongField } from '../api-error.ts'
import { booleanOf, integerOf, requireFields, requireTexts } from '../body-fields.ts'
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

export function sessionFromJson(
  name: string,
  body: Query,
): { state: SessionState; claim: SessionClaim } {
  const fields = requireFields(body, ['expiry_interval', 'subscriptions'])
  const { expiry_interval: expiry, subscriptions } = fields
  if (name.includes('\0')) throw wrongField('client', 'a client id', name)
  if (!Array.isArray(subscriptions)) throw wrongField('subscriptions', 'a list', subscriptions)
  const state = {
    expirySeconds: expiry === null ? Infinity : upTo(0xffff_ffff, expiry, 'expiry_interval'),
    leftAt: upTo(2 ** 48, body['disconnected_at'] ?? 0, 'disconnected_at'),
    hasQueue: booleanOf(body['has_queue'], false, 'has_queue'),
    subscriptions: subscriptions.map(subscriptionFromJson),
  }
  return { state, claim: booleanOf(body['take_over'], false, 'take_over') ? 'takeOver' : 'ifFree' }
}

function subscriptionFromJson(json: unknown): MqttSubscription {
  if (!isJsonObject(json)) throw wrongField('subscriptions', 'a list of objects', json)
  const { name } = requireTexts(json, ['name'])
  if (!isFilter(name) || name.includes('\0')) throw wrongField('name', 'a topic filter', name)
  return {
    name,
    qos: upTo(2, json['qos'] ?? 0, 'qos'),
    noLocal: booleanOf(json['no_local'], false, 'no_local'),
    retainAsPublished: booleanOf(json['retain_as_published'], false, 'retain_as_published'),
    id: upTo(0x0fff_ffff, json['identifier'] ?? 0, 'identifier'),
  }
}

function upTo(max: number, value: unknown, field: string): number {
  const number = integerOf(value, field)
  if (number < 0 || number > max) throw wrongField(field, `between 0 and ${max}`, value)
  return number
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
