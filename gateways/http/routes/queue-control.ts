// What can be done to queues beyond RabbitMQ's API: pause and resume them, look at messages without taking
// them, move messages, and send dead letters back.

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import type {
  CommandOf,
  MessageContent,
  PeekedMessage,
  RedriveProgress,
  TailedMessage,
} from '../../../shared/bus/commands.ts'
import { checkAccess, hasAccess } from '../access.ts'
import type { Api, Query } from '../api.ts'
import { answerDone, bodyOf, queryOf } from '../api.ts'
import { badRequest, notAuthorised } from '../api-error.ts'
import { booleanOf, integerOf, requireFields } from '../body-fields.ts'
import type { Json } from '../lists/list.ts'
import { payloadToJson, wantsBase64 } from '../messages/payload-json.ts'
import { propertiesToJson } from '../messages/properties-json.ts'
import { setParameter } from './parameters.ts'
import { queueOf } from './queues.ts'

const management = { config: { access: 'management' } } as const

/** The fields by which a command names its queue. */
interface QueueName {
  readonly vhost: string
  readonly queue: string
}

export function addQueueControlRoutes(server: FastifyInstance, api: Api): void {
  for (const [action, op] of [
    ['pause', 'pauseQueue'],
    ['resume', 'resumeQueue'],
  ] as const) {
    server.put(`/api/queues/:vhost/:queue/${action}`, management, async (request, reply) => {
      const name = queueNameOf(api, request)
      await api.checkAccess(request, 'queue', name.queue, 'configure')
      await api.command({ op, ...name })
      return answerDone(reply)
    })
  }

  const peek = async (
    request: FastifyRequest,
    reply: FastifyReply,
    options: Query,
  ): Promise<Json> => {
    await api.memory.claimBeforeReading('largeMessageReads', reply)
    const name = queueNameOf(api, request)
    await api.checkAccess(request, 'queue', name.queue, 'read')
    const isBase64 = wantsBase64(options['encoding'] ?? 'auto')
    const found = await api.command<'peekQueue'>({
      op: 'peekQueue',
      ...name,
      unacked: booleanOf(options['unacked'], false),
      from: countOf(options['from']),
      count: countOf(options['count']),
      bytes: countOf(options['truncate']),
    })
    return {
      items: found.items.map((message) => renderPeeked(message, isBase64)),
      next: found.next,
      messages_on_disk: found.onDisk,
    }
  }
  const path = '/api/queues/:vhost/:queue/peek'
  server.get(path, management, (request, reply) => peek(request, reply, queryOf(request)))
  server.post(path, management, (request, reply) => peek(request, reply, bodyOf(request)))

  server.get('/api/queues/:vhost/:queue/tail', management, async (request, reply) => {
    await api.memory.claimBeforeReading('largeMessageReads', reply)
    const name = queueNameOf(api, request)
    await api.checkAccess(request, 'queue', name.queue, 'read')
    const from = countOf(queryOf(request)['from']) ?? 0
    const { items, next } = await api.command({ op: 'tailQueue', ...name, from })
    return { items: items.map(renderTailed), next }
  })

  addMoveRoutes(server, api)
}

/** Jobs that take messages out of a queue, mostly to put them into others. A queue has one at a time. */
function addMoveRoutes(server: FastifyInstance, api: Api): void {
  const redrive = '/api/queues/:vhost/:queue/redrive'
  const move = '/api/queues/:vhost/:queue/move'
  const remove = '/api/queues/:vhost/:queue/delete-messages'

  server.post(redrive, management, async (request) => {
    const name = queueNameOf(api, request)
    const json = bodyOf(request)
    const { to = 'queue' } = json
    if (to !== 'queue' && to !== 'exchange') throw badRequest("to is 'queue' or 'exchange'")
    await api.checkAccess(request, 'queue', name.queue, 'read')
    const exchangeIds: number[] = []
    // Messages tell where they go, so the user has to be allowed to publish there whatever they tell.
    if (to === 'queue') await api.checkAccess(request, 'exchange', '', 'write')
    else {
      for (const exchange of api.openVhostOf(request).exchanges.values()) {
        await api.checkEveryKey(request, exchange, 'write')
        exchangeIds.push(exchange.id)
      }
    }
    const keepDeaths = booleanOf(json['keep_deaths'], false)
    return renderProgress(
      await api.command({
        op: 'redriveQueue',
        ...name,
        ...jobOptionsOf(json),
        to,
        exchangeIds,
        positions: positionsOf(json['positions']),
        keepDeaths,
      }),
    )
  })

  server.post(move, management, async (request, reply) => {
    const name = queueNameOf(api, request)
    const json = bodyOf(request)
    requireFields(json, ['destination'])
    if (json['destination_uri'] !== undefined)
      return reply.code(202).send(await moveByShovel(api, request, name))
    await api.checkAccess(request, 'queue', name.queue, 'read')
    await api.checkAccess(request, 'exchange', '', 'write')
    return renderProgress(
      await api.command({
        op: 'moveMessages',
        ...name,
        ...jobOptionsOf(json),
        to: String(json['destination']),
        positions: positionsOf(json['positions']),
      }),
    )
  })

  server.post(remove, management, async (request) => {
    const name = queueNameOf(api, request)
    const json = bodyOf(request)
    requireFields(json, ['positions'])
    await api.checkAccess(request, 'queue', name.queue, 'read')
    const positions = positionsOf(json['positions']) ?? []
    return renderProgress(await api.command({ op: 'deleteMessages', ...name, positions }))
  })

  for (const path of [redrive, move, remove]) {
    server.get(path, management, async (request) => {
      const { name: queue, vhost } = queueOf(api, request)
      return renderProgress(await api.command({ op: 'redriveStatus', vhost: vhost.name, queue }))
    })
    server.delete(path, management, async (request) => {
      const name = queueNameOf(api, request)
      await api.checkAccess(request, 'queue', name.queue, 'read')
      return renderProgress(await api.command({ op: 'cancelRedrive', ...name }))
    })
  }
}

/** A job moves messages only within its vhost. To any other place they go by a shovel that deletes itself. */
async function moveByShovel(
  api: Api,
  request: FastifyRequest,
  { queue, vhost }: QueueName,
): Promise<Json> {
  checkAccess(request.user, 'policymaker')
  await api.checkAccess(request, 'queue', queue, 'read')
  const json = bodyOf(request)
  const { count, from, rate } = jobOptionsOf(json)
  if (from !== undefined || json['positions'] !== undefined) {
    throw badRequest(
      'with destination_uri the oldest messages are moved, so from and positions cannot be given',
    )
  }
  const ready = await api.inVhost(request, (session) =>
    session.ask<'describeQueue'>({ op: 'describeQueue', queue }, queueOf(api, request).shard),
  )
  const messages = Math.min(ready.messages, count ?? ready.messages)
  const name = `Move from ${queue}`
  const value = {
    'src-uri': `amqp:///${encodeURIComponent(vhost)}`,
    'src-queue': queue,
    'src-predeclared': true,
    'src-delete-after': count === undefined ? 'queue-length' : messages,
    'dest-uri': json['destination_uri'],
    'dest-queue': String(json['destination']),
    ...(rate === undefined ? {} : { 'max-rate': rate }),
  }
  await setParameter(api, request, { vhost, component: 'shovel', name, value }, 'src-uri')
  return { shovel: name, messages }
}

/** An exclusive queue belongs to its connection, so these endpoints are open there only to administrators. */
function queueNameOf(api: Api, request: FastifyRequest): QueueName {
  const { name, owner, vhost } = queueOf(api, request)
  if (owner !== undefined && !hasAccess(request.user, 'administrator'))
    throw notAuthorised('Only administrators have access to an exclusive queue')
  return { vhost: vhost.name, queue: name }
}

function countOf(value: unknown): number | undefined {
  return value === undefined ? undefined : integerOf(value)
}

function jobOptionsOf(json: Query): Pick<CommandOf<'redriveQueue'>, 'rate' | 'count' | 'from'> {
  const { count, from, rate } = json
  return { rate: countOf(rate), count: countOf(count), from: countOf(from) }
}

function positionsOf(value: unknown): readonly number[] | undefined {
  if (value === undefined) return undefined
  if (!Array.isArray(value)) throw badRequest('positions is a list, as peek tells them')
  return value.map(integerOf)
}

function renderProgress(progress: RedriveProgress): Json {
  const { left, moved, next, running, skipped, skippedBecause } = progress
  return { running, moved, skipped, skipped_because: skippedBecause, left, next }
}

function renderPeeked(message: PeekedMessage, isBase64: boolean): Json {
  return {
    position: message.position,
    persistent: message.persistent,
    delivery_count: message.deliveryCount,
    acquired_count: message.acquiredCount,
    consumer_tag: message.consumerTag,
    held_ms: message.heldMs,
    ...renderContent(message, isBase64),
  }
}

function renderTailed(message: TailedMessage): Json {
  return {
    sequence: message.sequence,
    arrived_at: message.arrivedAt,
    ...renderContent(message, false),
  }
}

function renderContent(message: MessageContent, isBase64: boolean): Json {
  return {
    exchange: message.exchange,
    routing_key: message.routingKey,
    properties: propertiesToJson(message.properties),
    payload_bytes: message.bodySize,
    ...payloadToJson(Buffer.from(message.body), isBase64),
  }
}
