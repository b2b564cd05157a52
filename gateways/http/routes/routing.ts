// Where messages would go, and who depends on a queue or exchange. The shards' router answers, and nothing changes.
// These tell what follows from the lists of a vhost, so whoever may read those may ask.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import type { SubscriberView } from '../../../shared/bus/route-commands.ts'
import { parseWithBigints } from '../../../shared/exact-json.ts'
import type { ExchangeRecord, RouteTarget } from '../../../shared/topology/records.ts'
import { integer } from '../../host/setting-lookup.ts'
import { hasAccess } from '../access.ts'
import type { Api, Query } from '../api.ts'
import { bodyOf, listFor, queryOf } from '../api.ts'
import { badRequest } from '../api-error.ts'
import { shortTextOf, textOf } from '../body-fields.ts'
import { checkedHead } from '../messages/message-head.ts'
import { payloadFromJson } from '../messages/payload-json.ts'
import { propertiesFromJson } from '../messages/properties-json.ts'
import { renderDependant, renderSteps } from '../routing/route-json.ts'
import { summaryOf } from '../routing/route-texts.ts'
import { exchangeOf } from './exchanges.ts'
import { queueOf } from './queues.ts'

const management = { config: { access: 'management' } } as const

export function addRoutingRoutes(server: FastifyInstance, api: Api): void {
  const route = '/api/exchanges/:vhost/:exchange/route'
  server.post(route, management, (request) => tryRoute(api, request, bodyOf(request)))
  server.get(route, management, (request) => {
    const query = queryOf(request)
    return tryRoute(api, request, { ...query, properties: parsedProperties(query) })
  })

  server.get('/api/queues/:vhost/:queue/dead-letter-route', management, async (request) => {
    const { name, vhost } = queueOf(api, request)
    const subscribers = hasAccess(request.user, 'monitoring') ? 'withFilters' : 'hidden'
    const tried = await api.command({
      op: 'tryDeadLetters',
      vhost: vhost.name,
      queue: name,
      subscribers,
    })
    return renderSteps(vhost, tried)
  })

  const dependants = async (
    request: FastifyRequest,
    { kind, name, vhost }: RouteTarget,
  ): Promise<unknown> => {
    const { items } = await api.command({ op: 'listDependants', vhost: vhost.name, kind, name })
    return listFor(request, { items, nameOf: (item) => item.name, render: renderDependant })
  }
  server.get('/api/exchanges/:vhost/:exchange/dependants', management, (request) =>
    dependants(request, exchangeOf(api, request)),
  )
  server.get('/api/queues/:vhost/:queue/dependants', management, (request) =>
    dependants(request, queueOf(api, request)),
  )
}

async function tryRoute(api: Api, request: FastifyRequest, json: Query): Promise<unknown> {
  const exchange = exchangeOf(api, request)
  const { name, vhost } = exchange
  const message = {
    exchange: name,
    routingKey: shortTextOf(json['routing_key'], 'routing_key'),
    properties: propertiesFromJson(json['properties'] ?? {}),
  }
  const bodySize = bodySizeOf(json)
  const head = checkedHead(message, bodySize, request.user, {
    bodyBytesMax: integer(api.host.settings, 'max_message_size'),
    headBytesMax: api.host.port.arena.headBytesMax,
  })
  const subscribers = await subscriberView(api, request, exchange)
  const tried = await api.command({
    op: 'tryRoute',
    vhost: vhost.name,
    exchange: name,
    head,
    bodySize,
    subscribers,
  })
  return {
    outcome: tried.outcome,
    text: summaryOf(tried, subscribers !== 'hidden'),
    queues: tried.queues,
    possible_queues: tried.possibleQueues,
    full_queues: tried.fullQueues,
    mqtt_subscribers: subscribers === 'hidden' ? null : tried.hasSubscribers,
    ...renderSteps(vhost, tried),
  }
}

/** No list of a vhost tells what other users' clients subscribe to, but a real publish tells whether any does. */
async function subscriberView(
  api: Api,
  request: FastifyRequest,
  exchange: ExchangeRecord,
): Promise<SubscriberView> {
  if (hasAccess(request.user, 'monitoring')) return 'withFilters'
  return api.checkEveryKey(request, exchange, 'write').then(
    () => 'withoutFilters',
    () => 'hidden',
  )
}

function parsedProperties(query: Query): unknown {
  const text = textOf(query['properties'], 'properties') ?? '{}'
  try {
    return parseWithBigints(text)
  } catch (error) {
    throw badRequest(`properties is no valid JSON: ${(error as Error).message}`)
  }
}

function bodySizeOf(json: Query): number {
  if (json['payload'] !== undefined)
    return payloadFromJson({ payload_encoding: 'string', ...json }).length
  const size = String(json['payload_bytes'] ?? 0)
  if (!/^\d+$/.test(size)) throw badRequest('payload_bytes must be a whole number from 0')
  return Number(size)
}
