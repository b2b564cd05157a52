// Puts the sessions of MQTT together. The store has those that outlive a connection, the gateways those that have
// one, and their messages are in queues.

import { hash } from 'node:crypto'
import { sortGradually } from '../../../shared/gradual.ts'
import type { QueueRecord, VhostRecord } from '../../../shared/topology/records.ts'
import { inTurns } from '../../../shared/turns.ts'
import type {
  ConnectionFacts,
  MqttSubscriptionFacts,
  SubscriptionPart,
} from '../../host/client-facts.ts'
import type { MqttSessions, WillFacts } from '../../host/mqtt-state.ts'
import type { Api } from '../api.ts'
import type { FoundClient } from '../clients/client-lists.ts'
import { isOfMqtt, readSubscriptions } from '../clients/subscriptions.ts'
import { gather } from './name-lists.ts'

/** Enough to find a session in a list. */
export interface ListedSession {
  readonly name: string
  readonly vhost: VhostRecord
  readonly user: string | undefined
  readonly isOnline: boolean
  /** These are as in SessionSummary. */
  readonly expirySeconds: number
  readonly leftAt: number
}

export interface Session extends ListedSession {
  readonly connection: ConnectionFacts | undefined
  readonly subscriptions: SubscriptionPart<MqttSubscriptionFacts>
  readonly will: WillFacts | undefined
  /** Those in which messages wait for this client alone. */
  readonly queues: readonly QueueRecord[]
}

/** About 20 subscriptions. */
const listedSubscriptionBytes = 2500

/** In the order of their names. `connected` are the clients of the vhost. */
export async function listSessions(
  sessions: MqttSessions,
  vhost: VhostRecord,
  connected: readonly FoundClient[],
): Promise<readonly ListedSession[]> {
  const stored = await gather(sessions.list(vhost), ({ name }) => name)
  const online = new Map(connected.map(({ mqttSession, user }) => [mqttSession, user]))
  const all = stored.map(({ expirySeconds, leftAt, name, user }): ListedSession => {
    const current = online.get(name)
    return {
      name,
      vhost,
      user: current ?? user,
      isOnline: online.delete(name),
      expirySeconds,
      leftAt,
    }
  })
  for (const [name, user] of online)
    if (name !== undefined)
      all.push({ name, vhost, user, isOnline: true, expirySeconds: 0, leftAt: 0 })
  if (all.length === stored.length) return all
  return inTurns(sortGradually(all, (one, other) => (one.name < other.name ? -1 : 1)))
}

/** As they are now, each with its first subscriptions. Those that have ended are left out. */
export async function readListed(
  api: Api,
  sessions: MqttSessions,
  listed: readonly Pick<ListedSession, 'name' | 'vhost'>[],
): Promise<Session[]> {
  const connections = await api.clients.read('connection', {
    mqttSessions: listed.map(({ name }) => name),
    subscriptions: { from: 0, bytesMax: listedSubscriptionBytes },
  })
  const byName = Map.groupBy(connections, ({ mqttSession }) => mqttSession?.name)
  const found = await Promise.all(
    listed.map(({ name, vhost }) => {
      const connection = byName.get(name)?.find((each) => each.vhost === vhost.name)
      return sessionOf(sessions, vhost, name, connection, listedSubscriptionBytes)
    }),
  )
  return found.filter((session) => session !== undefined)
}

/** With all its subscriptions. */
export async function readSession(
  api: Api,
  sessions: MqttSessions,
  vhost: VhostRecord,
  name: string,
): Promise<Session | undefined> {
  const connections = await api.clients.read('connection', {
    vhost: vhost.name,
    mqttSessions: [name],
  })
  const found = connections.find(({ mqttSession }) => mqttSession?.name === name)
  const connection = found && {
    ...found,
    subscriptions: { items: await readSubscriptions(api, found.name), hasMore: false },
  }
  return sessionOf(sessions, vhost, name, connection, Number.POSITIVE_INFINITY)
}

async function sessionOf(
  sessions: MqttSessions,
  vhost: VhostRecord,
  name: string,
  connection: ConnectionFacts | undefined,
  subscriptionBytesMax: number,
): Promise<Session | undefined> {
  const { stored, subscriptions, will } = await sessions.read(
    vhost,
    name,
    connection === undefined ? subscriptionBytesMax : 0,
  )
  const queues = sessions.ownQueues(vhost, name).flatMap((queue) => vhost.queues.get(queue) ?? [])
  const common = { name, vhost, connection, will, queues }
  if (connection === undefined)
    return stored && { ...stored, ...common, isOnline: false, subscriptions }
  const { hasMore = false, items = [] } = connection.subscriptions ?? {}
  return {
    ...common,
    user: connection.user,
    isOnline: true,
    expirySeconds: connection.mqttSession?.expirySeconds ?? 0,
    leftAt: 0,
    subscriptions: { items: items.filter(isOfMqtt), hasMore },
  }
}

/** Milliseconds since 1970; undefined while the time does not run. */
export function expiresAt({ expirySeconds, isOnline, leftAt }: ListedSession): number | undefined {
  return isOnline || leftAt === 0 || !Number.isFinite(expirySeconds)
    ? undefined
    : leftAt + expirySeconds * 1000
}

/** It changes whenever the client comes, goes, subscribes or unsubscribes. So no later session of the name has it. */
export function versionOf({ connection, leftAt, queues, subscriptions, vhost }: Session): string {
  const presence = connection === undefined ? leftAt : [connection.name, connection.connectedAt]
  return hash(
    'sha256',
    JSON.stringify([vhost.id, presence, queues.map(({ id }) => id), subscriptions.items]),
  )
}
