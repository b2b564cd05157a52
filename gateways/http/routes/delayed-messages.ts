// Messages that an exchange delivers later: what waits there, and what becomes of it.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import type { DelayedMessage } from '../../../shared/bus/commands.ts'
import type { Api } from '../api.ts'
import { answerDone, paramsOf, queryOf } from '../api.ts'
import { notFound } from '../api-error.ts'
import { integerOf } from '../body-fields.ts'
import type { Json } from '../lists/list.ts'
import { exchangeOf } from './exchanges.ts'

const management = { config: { access: 'management' } } as const

export function addDelayedMessageRoutes(server: FastifyInstance, api: Api): void {
  const path = '/api/exchanges/:vhost/:exchange/delayed'

  server.get(path, management, async (request) => {
    const name = exchangeNameOf(api, request)
    await api.checkEveryKey(request, exchangeOf(api, request), 'read')
    const { limit } = queryOf(request)
    const { count, items } = await api.command<'listDelayed'>({
      op: 'listDelayed',
      ...name,
      limit: limit === undefined ? undefined : integerOf(limit),
    })
    const soonestFirst = items.toSorted((one, other) => one.dueAt - other.dueAt)
    return { count, items: soonestFirst.map(renderDelayed) }
  })

  const change = async (
    request: FastifyRequest,
    op: 'cancelDelayed' | 'deliverDelayed',
  ): Promise<void> => {
    const name = exchangeNameOf(api, request)
    // The message may be that of another user, and ids can be guessed.
    await api.checkEveryKey(request, exchangeOf(api, request), 'read')
    await api.checkEveryKey(request, exchangeOf(api, request), 'write')
    const id = paramsOf(request)['id'] as string
    const { done } = await api.command({ op, ...name, id })
    if (done === 0) throw notFound()
  }
  server.delete(`${path}/:id`, management, async (request, reply) => {
    await change(request, 'cancelDelayed')
    return answerDone(reply)
  })
  server.post(`${path}/:id/deliver`, management, async (request, reply) => {
    await change(request, 'deliverDelayed')
    return answerDone(reply)
  })
}

function exchangeNameOf(api: Api, request: FastifyRequest): { vhost: string; exchange: string } {
  const { name, vhost } = exchangeOf(api, request)
  return { vhost: vhost.name, exchange: name }
}

function renderDelayed(message: DelayedMessage): Json {
  return {
    id: message.id,
    due_at: message.dueAt,
    exchange: message.exchange,
    routing_key: message.routingKey,
    payload_bytes: message.bodyBytes,
  }
}
