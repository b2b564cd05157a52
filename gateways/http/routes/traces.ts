// Traces: what happens to single messages on their way, and when. The paths are those of RabbitMQ's
// tracing plugin.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import type { TracedMessage, TraceFilter, TraceStatus } from '../../../shared/bus/trace-commands.ts'
import type { Api, Query } from '../api.ts'
import { answerDone, bodyOf, paramsOf } from '../api.ts'
import { badRequest } from '../api-error.ts'
import { textOf } from '../body-fields.ts'
import type { Json } from '../lists/list.ts'

const administrator = { config: { access: 'administrator' } } as const
const secondsMax = 3600
const messagesMax = 1000

export function addTraceRoutes(server: FastifyInstance, api: Api): void {
  const list = async (vhosts: readonly string[]): Promise<Json[]> => {
    const parts = vhosts.map((vhost) => api.command({ op: 'listTraces', vhost }))
    return (await Promise.all(parts)).flatMap(({ items }) => items.map(renderStatus))
  }

  server.get('/api/traces', administrator, () => list([...api.topology.vhosts.keys()]))

  server.get('/api/traces/:vhost', administrator, (request) => list([api.vhostOf(request).name]))

  server.route({
    method: ['POST', 'PUT'],
    url: '/api/traces/:vhost/:name',
    ...administrator,
    handler: async (request, reply) => {
      const body = bodyOf(request)
      const started = await api.command({
        op: 'startTrace',
        ...traceOf(api, request),
        filter: readFilter(body),
        seconds: numberIn(body, 'seconds', 60, secondsMax),
        messages: numberIn(body, 'messages', 100, messagesMax),
      })
      return reply.code(201).send(renderStatus(started))
    },
  })

  server.get('/api/traces/:vhost/:name', administrator, async (request) => {
    const { items, ...status } = await api.command({ op: 'readTrace', ...traceOf(api, request) })
    return { ...renderStatus(status), items: items.map(renderMessage) }
  })

  server.delete('/api/traces/:vhost/:name', administrator, async (request, reply) => {
    await api.command({ op: 'deleteTrace', ...traceOf(api, request) })
    return answerDone(reply)
  })
}

function traceOf(api: Api, request: FastifyRequest): { vhost: string; name: string } {
  return { vhost: api.vhostOf(request).name, name: paramsOf(request)['name'] as string }
}

function readFilter(body: Query): TraceFilter {
  const headers = body['headers'] ?? {}
  if (typeof headers !== 'object' || headers === null) throw badRequest('headers must be an object')
  const texts = Object.entries(headers).map(([name, value]) => [name, String(value)])
  return {
    exchange: textOf(body['exchange'], 'exchange'),
    queue: textOf(body['queue'], 'queue'),
    routingKey: textOf(body['routing_key'], 'routing_key'),
    messageId: textOf(body['message_id'], 'message_id'),
    headers: Object.fromEntries(texts),
    oneOf: numberIn(body, 'one_of', 1, Number.MAX_SAFE_INTEGER),
  }
}

function numberIn(body: Query, field: string, usual: number, most: number): number {
  const value = body[field] ?? usual
  if (Number.isInteger(value) && Number(value) >= 1 && Number(value) <= most) return Number(value)
  throw badRequest(`${field} is a whole number from 1 to ${most}`)
}

function renderStatus({ endsAt, filter, messages, name, startedAt, vhost }: TraceStatus): Json {
  return {
    vhost,
    name,
    exchange: filter.exchange,
    queue: filter.queue,
    routing_key: filter.routingKey,
    message_id: filter.messageId,
    headers: filter.headers,
    one_of: filter.oneOf,
    started_at: startedAt,
    ends_at: endsAt,
    messages,
  }
}

function renderMessage({ bodySize, exchange, messageId, routingKey, steps }: TracedMessage): Json {
  return {
    message_id: messageId,
    exchange,
    routing_key: routingKey,
    payload_bytes: bodySize,
    steps: steps.map(({ at, dueAt, ...step }) => ({ ...step, timestamp: at, due_at: dueAt })),
  }
}
