// Exchanges. Publishing to them is in publish.ts.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import type { ExchangeRecord } from '../../../shared/topology/records.ts'
import type { Api } from '../api.ts'
import { answerDone, answerPut, bodyOf, listFor, paramsOf, queryOf } from '../api.ts'
import { notFound } from '../api-error.ts'
import { argumentsOf, tableToJson } from '../arguments.ts'
import {
  bindingsFrom,
  bindingsTo,
  inBindingOrder,
  listOfBindings,
} from '../bindings/binding-list.ts'
import { booleanOf, shortTextOf } from '../body-fields.ts'
import { declaredMarkOf, markCondition } from '../declared-marks.ts'
import type { Json } from '../lists/list.ts'
import { objectFor } from '../lists/object.ts'
import { readListSpans, readSpans } from '../statistics/spans.ts'
import type { Spans } from '../statistics/statistics.ts'

const management = { config: { access: 'management' } } as const

export function addExchangeRoutes(server: FastifyInstance, api: Api): void {
  const list = async (request: FastifyRequest): Promise<unknown> => {
    const spans = readListSpans(queryOf(request))
    return listFor(request, {
      items: api.listOfOpen(request, ({ exchanges }) => api.catalog.inOrder(exchanges)),
      nameOf: ({ name }) => name,
      render: (exchange) => renderExchange(api, exchange, spans),
    })
  }
  server.get('/api/exchanges', management, list)
  server.get('/api/exchanges/:vhost', management, list)

  server.get('/api/exchanges/:vhost/:exchange', management, async (request, reply) => {
    const exchange = exchangeOf(api, request)
    return reply.send(
      objectFor(request, {
        ...renderExchange(api, exchange, readSpans(queryOf(request))),
        mark: declaredMarkOf(exchange),
        permissions: await api.permissionsFor(request, 'exchange', exchange),
      }),
    )
  })

  server.get('/api/exchanges/:vhost/:exchange/bindings/source', management, (request, reply) => {
    const exchange = findExchange(api, request)
    const bindings =
      exchange === undefined
        ? []
        : api.catalog.derive(exchange, () => bindingsFrom(api.catalog, exchange))
    return reply.send(listFor(request, listOfBindings(bindings)))
  })
  server.get(
    '/api/exchanges/:vhost/:exchange/bindings/destination',
    management,
    (request, reply) => {
      const exchange = findExchange(api, request)
      const bindings = exchange === undefined ? [] : bindingsTo(exchange)
      return reply.send(listFor(request, listOfBindings(inBindingOrder(bindings))))
    },
  )

  addExchangeDeclarations(server, api)
}

function addExchangeDeclarations(server: FastifyInstance, api: Api): void {
  server.put('/api/exchanges/:vhost/:exchange', management, (request, reply) =>
    api.inVhost(request, async (session, vhost) => {
      const exchange = shortTextOf(exchangeNameOf(request), 'the name of an exchange')
      const body = bodyOf(request)
      const isNew = !vhost.exchanges.has(exchange)
      await session.ask<'exchangeDeclare'>({
        op: 'exchangeDeclare',
        exchange,
        type: shortTextOf(body['type'] ?? 'direct', 'type'),
        passive: false,
        durable: booleanOf(body['durable'], false, 'durable'),
        autoDelete: booleanOf(body['auto_delete'], false, 'auto_delete'),
        internal: booleanOf(body['internal'], false, 'internal'),
        arguments: argumentsOf(body),
      })
      return answerPut(reply, isNew)
    }),
  )

  server.delete('/api/exchanges/:vhost/:exchange', management, (request, reply) =>
    api.inVhost(request, async (session) => {
      const exchange = exchangeOf(api, request)
      const ifUnused = queryOf(request)['if-unused'] === 'true'
      await session.ask<'exchangeDelete'>({
        op: 'exchangeDelete',
        exchange: exchange.name,
        ifUnused,
        ...markCondition(request, exchange),
      })
      return answerDone(reply)
    }),
  )
}

/** The exchange that the path names. Throws a 404 if there is none. */
export function exchangeOf(api: Api, request: FastifyRequest): ExchangeRecord {
  const exchange = findExchange(api, request)
  if (exchange === undefined) throw notFound()
  return exchange
}

/** The same without the 404. */
export function findExchange(api: Api, request: FastifyRequest): ExchangeRecord | undefined {
  return api.openVhostOf(request).exchanges.get(exchangeNameOf(request))
}

function exchangeNameOf(request: FastifyRequest): string {
  return exchangeNameIn(paramsOf(request)['exchange'] as string)
}

/** The default exchange has no name, so paths call it `amq.default`. */
export function exchangeNameIn(part: string): string {
  return part === 'amq.default' ? '' : part
}

function renderExchange(api: Api, exchange: ExchangeRecord, spans: Spans): Json {
  const { autoDelete, durable, internal, name, policy, type, vhost } = exchange
  return {
    name,
    vhost: vhost.name,
    type,
    durable,
    auto_delete: autoDelete,
    internal,
    arguments: tableToJson(exchange.arguments),
    policy: policy?.name,
    alternate_exchange: exchange.alternate,
    message_stats: api.statistics.ofExchange(exchange, spans),
  }
}
