// Connections of clients, and their channels.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import type { ConnectionFacts } from '../../host/client-facts.ts'
import type { Api } from '../api.ts'
import { answerDone, listFor, paramsOf, queryOf, wholeListFor } from '../api.ts'
import { ApiError, badRequest, notFound } from '../api-error.ts'
import type { Counts, TellHistory } from '../clients/client-histories.ts'
import { answerClients } from '../clients/client-page.ts'
import { connectionCounts, connectionToJson } from '../clients/connection-json.ts'
import { sessionToJson } from '../clients/session-json.ts'
import {
  readSubscriptions,
  subscriptionName,
  subscriptionToJson,
} from '../clients/subscriptions.ts'
import { checkOwner, shownUser, vhostIn } from '../clients/visibility.ts'
import type { Json } from '../lists/list.ts'
import { readSpan } from '../statistics/spans.ts'
import { listChannels } from './channels.ts'

export function addConnectionRoutes(server: FastifyInstance, api: Api): void {
  const management = { config: { access: 'management', listsClients: true } } as const
  const render = (facts: ConnectionFacts): Json =>
    connectionToJson(facts, api.rates, api.host.now())

  const list = async (request: FastifyRequest, user?: string): Promise<unknown> => {
    const filter = { vhost: vhostIn(api, request), user: user ?? shownUser(request.user) }
    return answerClients(api, request, filter, {
      kind: 'connection',
      nameOf: ({ name }) => name,
      foundNameOf: ({ connection }) => connection,
      render,
    })
  }
  server.get('/api/connections', management, (request) => list(request))
  server.get('/api/vhosts/:vhost/connections', management, (request) => list(request))

  server.get('/api/connections/username/:user', management, (request) => {
    const user = paramsOf(request)['user'] as string
    checkOwner(request.user, user, 'monitoring')
    return list(request, user)
  })

  server.delete('/api/connections/username/:user', management, async (request, reply) => {
    const user = paramsOf(request)['user'] as string
    checkOwner(request.user, user, 'administrator')
    await closeConnections(api, request, await api.clients.read('connection', { user }))
    return answerDone(reply)
  })

  server.get('/api/connections/:connection', management, async (request) => {
    const facts = await connectionOf(api, request, 'monitoring')
    const tellHistory = historyFor(api, request, facts)
    return connectionToJson(facts, api.rates, api.host.now(), tellHistory)
  })

  server.delete('/api/connections/:connection', management, async (request, reply) => {
    const facts = await connectionOf(api, request, 'administrator')
    checkSameConnection(request, facts)
    await closeConnections(api, request, [facts])
    return answerDone(reply)
  })

  server.get('/api/connections/:connection/channels', management, async (request) => {
    const { name } = await connectionOf(api, request, 'monitoring')
    return listChannels(api, request, { connection: name })
  })

  server.get('/api/connections/:connection/sessions', management, async (request) =>
    listSessions(api, request, await connectionOf(api, request, 'monitoring')),
  )

  server.get('/api/connections/:connection/subscriptions', management, async (request) => {
    const { name } = await connectionOf(api, request, 'monitoring')
    const items = await readSubscriptions(api, name)
    return listFor(request, { items, nameOf: subscriptionName, render: subscriptionToJson })
  })
}

/** A name consists of addresses and ports, so a later connection can have it too. */
function checkSameConnection(request: FastifyRequest, { connectedAt }: ConnectionFacts): void {
  const meant = queryOf(request)['connected_at']
  if (meant === undefined || Number(meant) === connectedAt) return
  const reason = 'That connection has ended, and another one has its name now. Nothing was closed.'
  throw new ApiError(412, 'precondition_failed', reason)
}

/** What the connection has counted before, if the request asks for it by `data_rates_age` and `data_rates_incr`. */
function historyFor(
  api: Api,
  request: FastifyRequest,
  facts: ConnectionFacts,
): TellHistory | undefined {
  const span = readSpan(queryOf(request), 'data_rates')
  if (span === undefined) return undefined
  const { connectedAt, name } = facts
  const read = async (): Promise<Counts | undefined> => {
    const [found] = await api.clients.read('connection', { connection: name })
    return found?.connectedAt === connectedAt ? connectionCounts(found) : undefined
  }
  const counts = connectionCounts(facts)
  const key = `connection ${name} ${connectedAt}`
  return api.clientHistories.of(key, Object.keys(counts), counts, read, span)
}

/** Answers with the sessions of a connection. */
async function listSessions(
  api: Api,
  request: FastifyRequest,
  { name, protocol }: ConnectionFacts,
): Promise<unknown> {
  if (!protocol.endsWith('AMQP 1-0')) throw badRequest('connection does not use AMQP 1.0')
  const sessions = await api.clients.read('session', { connection: name })
  return wholeListFor(request, {
    items: sessions.toSorted((a, b) => a.number - b.number),
    nameOf: ({ number }) => String(number),
    render: sessionToJson,
  })
}

/** The connection that the path names. */
async function connectionOf(
  api: Api,
  request: FastifyRequest,
  access: 'monitoring' | 'administrator',
): Promise<ConnectionFacts> {
  const connection = paramsOf(request)['connection'] as string
  const [found] = await api.clients.read('connection', { connection })
  if (found === undefined) throw notFound()
  checkOwner(request.user, found.user, access)
  return found
}

/** Closes connections. Their clients are told the reason that the request gives. */
export async function closeConnections(
  api: Api,
  request: FastifyRequest,
  connections: readonly ConnectionFacts[],
): Promise<void> {
  const reason = closeReasonOf(request)
  const names = connections.map(({ name }) => name)
  await api.command({ op: 'closeConnections', names, reason })
}

export function closeReasonOf(request: FastifyRequest): string {
  return textOfHeader(request, 'x-reason') ?? 'Closed via management plugin'
}

/** Node takes each byte of a header for a character, and clients send UTF-8. */
function textOfHeader(request: FastifyRequest, name: string): string | undefined {
  const value = request.headers[name]
  return value === undefined ? undefined : Buffer.from(String(value), 'latin1').toString()
}
