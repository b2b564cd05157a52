// The sessions of MQTT clients, connected or not.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import { explanationOf } from '../../../shared/errors.ts'
import { QueueColumn } from '../../../shared/statistics/columns.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { Permission } from '../../../shared/topology/rights.ts'
import type { MqttSessions } from '../../host/mqtt-state.ts'
import { hasAccess } from '../access.ts'
import type { Api } from '../api.ts'
import { answerDone, answerPut, bodyOf, paramsOf, queryOf } from '../api.ts'
import { badRequest, notAuthorised, notFound, refusedError } from '../api-error.ts'
import type { FoundClient } from '../clients/client-lists.ts'
import { joinLists } from '../lists/list.ts'
import type { ListQuery } from '../lists/list-query.ts'
import { readListQuery } from '../lists/list-query.ts'
import { objectFor } from '../lists/object.ts'
import { answerDetailed } from '../mqtt/detailed-list.ts'
import { MqttAccess } from '../mqtt/mqtt-access.ts'
import { NameLists } from '../mqtt/name-lists.ts'
import type { Waiting } from '../mqtt/session-json.ts'
import { sessionFromJson, sessionToJson } from '../mqtt/session-json.ts'
import type { ListedSession, Session } from '../mqtt/sessions.ts'
import { expiresAt, listSessions, readListed, readSession, versionOf } from '../mqtt/sessions.ts'
import { hasChanged, meansVersion } from '../mqtt/versions.ts'
import { closeReasonOf } from './connections.ts'

const management = { config: { access: 'management', listsClients: true } } as const

export function addMqttSessionRoutes(server: FastifyInstance, api: Api): void {
  const names = new NameLists<ListedSession>(() => api.host.now())
  for (const path of ['', '/:vhost'])
    server.get(`/api/mqtt/sessions${path}`, management, (request) => list(api, request, names))

  server.get('/api/mqtt/sessions/:vhost/:client', management, async (request) => {
    const found = await sessionOf(api, request)
    const { access, session } = found
    return objectFor(request, {
      ...(await sessionToJson(access, session, await waitingNow(api, session))),
      version: versionOf(session),
      permissions: { delete: (await reasonToKeep(found)) === undefined },
    })
  })

  const administrator = { config: { access: 'administrator' } } as const
  server.put('/api/mqtt/sessions/:vhost/:client', administrator, async (request, reply) => {
    const vhost = api.vhostOf(request)
    const { sessions } = await api.loadMqtt()
    const name = sessions.nameOf(paramsOf(request)['client'] as string)
    const { claim, state } = sessionFromJson(name, bodyOf(request))
    const isNew = (await sessions.stateOf(vhost, name)) === undefined
    const outcome = await sessions.put(vhost, name, state, claim)
    if (outcome === 'stored') return answerPut(reply, isNew)
    throw outcome === 'connected' ? hasChanged('The client is connected.') : refusedError(outcome)
  })

  server.delete('/api/mqtt/sessions/:vhost/:client', management, async (request, reply) => {
    const found = await sessionOf(api, request)
    const { session, sessions } = found
    const { connection, leftAt, name, vhost } = session
    const reason = await reasonToKeep(found)
    if (reason !== undefined) throw notAuthorised(reason)
    const changed = hasChanged('The client has come, gone or changed its subscriptions meanwhile.')
    if (!meansVersion(request, versionOf(session))) throw changed
    checkMessages(request, await waitingNow(api, session))
    const presence =
      connection === undefined
        ? { leftAt }
        : { connection: connection.name, reason: closeReasonOf(request) }
    const outcome = await sessions.end(vhost, name, presence)
    if (outcome !== 'ended') throw outcome === 'changed' ? changed : refusedError(outcome)
    names.drop(vhost, (each) => each.name === name)
    return answerDone(reply)
  })
}

async function list(
  api: Api,
  request: FastifyRequest,
  names: NameLists<ListedSession>,
): Promise<unknown> {
  const query = readListQuery(queryOf(request))
  const { sessions } = await api.loadMqtt()
  const { user } = request
  const isMonitor = hasAccess(user, 'monitoring')
  const keys = new Map<string, (session: ListedSession) => unknown>([
    ['client_id', ({ name }) => name],
    ['vhost', ({ vhost }) => vhost.name],
    ['online', ({ isOnline }) => isOnline],
    ['user', (session) => (isMonitor || session.user === user.name ? session.user : undefined)],
    ['disconnected_at', ({ leftAt }) => leftAt],
    ['expires_at', expiresAt],
    [
      'messages',
      ({ name, vhost }) => {
        const queue = vhost.queues.get(sessions.queueNames(name)[0])
        const { ready, unacknowledged } = counted(api, queue === undefined ? [] : [queue])
        return ready + unacknowledged
      },
    ],
  ])
  const accesses = new Map(
    api.vhostsOf(request).map((vhost) => [vhost, new MqttAccess(api, user, vhost)]),
  )
  return answerDetailed(
    {
      items: await visibleSessions(api, sessions, [...accesses.values()], query, names),
      nameOf: ({ name }) => name,
      keyOf: (field) => keys.get(field),
      read: async (items) => {
        const found = items.length === 0 ? [] : await readListed(api, sessions, items)
        return Promise.all(
          found.map((each) =>
            sessionToJson(accesses.get(each.vhost) as MqttAccess, each, counted(api, each.queues)),
          ),
        )
      },
    },
    query,
  )
}

async function visibleSessions(
  api: Api,
  sessions: MqttSessions,
  accesses: readonly MqttAccess[],
  query: ListQuery,
  names: NameLists<ListedSession>,
): Promise<readonly ListedSession[]> {
  // The gateways are asked once, however many vhosts there are.
  let connected: Promise<Map<string, FoundClient[]>> | undefined
  const lists: (readonly ListedSession[])[] = []
  for (const access of accesses) {
    const { vhost } = access
    const all = await names.of(vhost, query.page !== undefined, async () => {
      connected ??= api.clients
        .readNames('connection', { vhost: accesses.length === 1 ? vhost.name : undefined })
        .then((clients) => Map.groupBy(clients, (client) => client.vhost))
      return listSessions(sessions, vhost, (await connected).get(vhost.name) ?? [])
    })
    lists.push(
      await onlyVisible(
        access,
        sessions,
        access.worthAsking(all, ({ name }) => name, query),
      ),
    )
  }
  return joinLists(lists)
}

/** Who does not monitor sees the sessions whose messages they may read, at QoS 0 or above. */
async function onlyVisible<T extends { readonly name: string }>(
  access: MqttAccess,
  sessions: MqttSessions,
  items: readonly T[],
): Promise<readonly T[]> {
  if (hasAccess(access.user, 'monitoring')) return items
  const needs = (item: T): Permission[] =>
    sessions.queueNames(item.name).map((name) => ({ kind: 'queue', name, access: 'read' }))
  return access.permitted(items, needs, { isAnyEnough: true })
}

interface Found {
  readonly sessions: MqttSessions
  readonly access: MqttAccess
  readonly session: Session
}

/** The session that the path names. */
async function sessionOf(api: Api, request: FastifyRequest): Promise<Found> {
  const access = new MqttAccess(api, request.user, api.vhostOf(request))
  const { sessions } = await api.loadMqtt()
  const name = sessions.nameOf(paramsOf(request)['client'] as string)
  const isVisible = (await onlyVisible(access, sessions, [{ name }])).length > 0
  // In the keys of the store, a zero byte ends the name.
  const session =
    isVisible && !name.includes('\0')
      ? await readSession(api, sessions, access.vhost, name)
      : undefined
  if (session === undefined) throw notFound(`The client '${name}' has no session.`)
  return { sessions, access, session }
}

/** To end a session is to delete its queues and to close its connection. Nobody deletes what they may not see. */
async function reasonToKeep({ access, session, sessions }: Found): Promise<string | undefined> {
  const { connection, name, queues, subscriptions } = session
  if (
    connection !== undefined &&
    connection.user !== access.user.name &&
    !hasAccess(access.user, 'administrator')
  )
    return 'Only an administrator may close the connection of another user.'
  const [stored, direct] = sessions.queueNames(name)
  const used = new Set(subscriptions.items.map(({ queue }) => queue ?? direct))
  if (used.size === 0 || queues.length > 0) used.add(stored)
  const toRead = subscriptions.items.flatMap(({ filter }) => access.toRead(filter))
  // The text of the refusal would name the filter.
  if ((await access.refusalOf(toRead, name)) !== undefined)
    return 'The session has subscribed to topics that this user may not read.'
  const refusal = await access.refusalOf(
    [...used].map((queue) => ({ kind: 'queue', name: queue, access: 'configure' })),
  )
  return refusal && explanationOf(refusal)
}

function checkMessages(request: FastifyRequest, { ready, unacknowledged }: Waiting): void {
  const { max_messages: max } = queryOf(request)
  if (max === undefined) return
  if (!/^\d+$/.test(String(max))) throw badRequest(`max_messages is a number, not '${max}'.`)
  if (ready + unacknowledged > Number(max))
    throw hasChanged(`More messages wait for the client by now: ${ready + unacknowledged}.`)
}

/** By the counters, as in the list of queues. */
function counted(api: Api, queues: readonly QueueRecord[]): Waiting {
  const sum = (column: number): number =>
    queues.reduce((all, queue) => all + api.statistics.queueCounters(queue).value(column), 0)
  return { ready: sum(QueueColumn.ready), unacknowledged: sum(QueueColumn.unacknowledged) }
}

/** By asking the queues, since the counters may be a moment behind. */
async function waitingNow(api: Api, { queues, vhost }: Session): Promise<Waiting> {
  const statuses = await Promise.all(
    queues.map(({ name }) => api.command({ op: 'queueStatus', vhost: vhost.name, queue: name })),
  )
  return {
    ready: statuses.reduce((sum, { messages }) => sum + messages, 0),
    unacknowledged: statuses.reduce((sum, { unacknowledged }) => sum + unacknowledged, 0),
  }
}
