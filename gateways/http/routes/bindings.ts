// Bindings, from an exchange to a queue or to another exchange.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import type { FieldTable } from '../../../shared/message/value.ts'
import type { BindingRecord, RouteTarget, VhostRecord } from '../../../shared/topology/records.ts'
import type { SameIds } from '../../../shared/topology/same-ids.ts'
import type { Api } from '../api.ts'
import { answerDone, bodyOf, paramsOf, queryOf, wholeListFor } from '../api.ts'
import { notFound } from '../api-error.ts'
import { argumentsOf } from '../arguments.ts'
import {
  bindingsBetween,
  bindingsIn,
  inBindingOrder,
  listOfBindings,
  renderBinding,
} from '../bindings/binding-list.ts'
import { isNamed, parsePropertiesKey, pathPart, propertiesKey } from '../bindings/properties-key.ts'
import { booleanOf, shortTextOf } from '../body-fields.ts'
import type { BusSession } from '../bus-session.ts'
import { markCondition } from '../declared-marks.ts'
import { exchangeNameIn } from './exchanges.ts'

const management = { config: { access: 'management' } } as const

/** What a binding leads to, and the letter that stands for it in paths. */
const destinations = [
  { kind: 'queue', letter: 'q' },
  { kind: 'exchange', letter: 'e' },
] as const
type Destination = (typeof destinations)[number]

export function addBindingRoutes(server: FastifyInstance, api: Api): void {
  const list = async (request: FastifyRequest): Promise<unknown> => {
    const all = api.listOfOpen(request, (vhost) =>
      api.catalog.derive(vhost, () => bindingsIn(api.catalog, vhost)),
    )
    const wanted = booleanOf(queryOf(request)['implicit'], true, 'implicit')
      ? all
      : all.filter(({ source }) => source.name !== '')
    return wholeListFor(request, listOfBindings(wanted))
  }
  server.get('/api/bindings', management, list)
  server.get('/api/bindings/:vhost', management, list)
  for (const destination of destinations) addRoutesTo(server, api, destination)
}

function addRoutesTo(server: FastifyInstance, api: Api, to: Destination): void {
  const path = `/api/bindings/:vhost/e/:source/${to.letter}/:destination`

  server.get(path, management, (request, reply) => {
    const bindings = between(api.openVhostOf(request), request, to)
    return reply.send(wholeListFor(request, listOfBindings(inBindingOrder(bindings))))
  })

  server.post(path, management, (request, reply) =>
    api.inVhost(request, async (session) => {
      const { source, destination } = endsOf(request, to)
      const body = bodyOf(request)
      const routingKey = shortTextOf(body['routing_key'], 'routing_key')
      const args = argumentsOf(body)
      await bind(session, 'bind', to, { source, destination, routingKey, arguments: args })
      // The binding is one step below the path of the request, which ends with its destination.
      const below = pathPart(propertiesKey(routingKey, args))
      return reply
        .code(201)
        .header('location', `${pathPart(destination)}/${below}`)
        .send()
    }),
  )

  server.get(`${path}/:key`, management, (request, reply) =>
    reply.send(renderBinding(bindingOf(api, request, to))),
  )

  server.delete(`${path}/:key`, management, (request, reply) =>
    api.inVhost(request, async (session) => {
      const binding = bindingOf(api, request, to)
      await bind(session, 'unbind', to, {
        source: binding.source.name,
        destination: binding.destination.name,
        routingKey: binding.routingKey,
        arguments: binding.arguments,
        ...markCondition(request, binding.source, binding.destination),
      })
      return answerDone(reply)
    }),
  )
}

/** The names of the source and the destination in the path. */
function endsOf(request: FastifyRequest, to: Destination): { source: string; destination: string } {
  const { source = '', destination = '' } = paramsOf(request)
  return {
    source: exchangeNameIn(source),
    destination: to.kind === 'exchange' ? exchangeNameIn(destination) : destination,
  }
}

function between(vhost: VhostRecord, request: FastifyRequest, to: Destination): BindingRecord[] {
  const ends = endsOf(request, to)
  const source = vhost.exchanges.get(ends.source)
  const targets: ReadonlyMap<string, RouteTarget> =
    to.kind === 'queue' ? vhost.queues : vhost.exchanges
  const destination = targets.get(ends.destination)
  return source === undefined || destination === undefined
    ? []
    : bindingsBetween(source, destination)
}

/** The binding that the path names. Throws a 404 if there is none. */
function bindingOf(api: Api, request: FastifyRequest, to: Destination): BindingRecord {
  const name = parsePropertiesKey(paramsOf(request)['key'] as string)
  const found =
    name === undefined
      ? undefined
      : between(api.openVhostOf(request), request, to).find((binding) =>
          isNamed(name, binding.routingKey, binding.arguments),
        )
  if (found === undefined) throw notFound()
  return found
}

interface BindingDeclaration extends SameIds {
  readonly source: string
  readonly destination: string
  readonly routingKey: string
  readonly arguments: FieldTable
}

async function bind(
  session: BusSession,
  action: 'bind' | 'unbind',
  to: Destination,
  { source, destination, ...rest }: BindingDeclaration,
): Promise<void> {
  if (to.kind === 'queue') {
    const op = action === 'bind' ? 'queueBind' : 'queueUnbind'
    await session.ask<typeof op>({ op, queue: destination, exchange: source, ...rest })
  } else {
    const op = action === 'bind' ? 'exchangeBind' : 'exchangeUnbind'
    await session.ask<typeof op>({ op, destination, source, ...rest })
  }
}
