// What can be done to queues beyond RabbitMQ's API: pause and resume them, and look at messages without taking
// them.

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import type { PeekedMessage, TailedMessage } from '../../../shared/bus/commands.ts'
import type { Api, Query } from '../api.ts'
import { answerDone, bodyOf, queryOf } from '../api.ts'
import { badRequest } from '../api-error.ts'
import { booleanOf, shortTextOf, textOf } from '../body-fields.ts'
import { connectionDetails } from '../clients/connection-json.ts'
import type { Json } from '../lists/list.ts'
import { contentToJson } from '../messages/content-json.ts'
import { wantsBase64 } from '../messages/payload-json.ts'
import { addJobRoutes, countOf } from './queue-jobs.ts'
import { queueNameOf } from './queue-name.ts'
import { queueOf } from './queues.ts'
import { peekStream, tailStream } from './stream-contents.ts'

const management = { config: { access: 'management' } } as const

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

  const path = '/api/queues/:vhost/:queue/peek'
  server.get(path, management, (request, reply) => peek(api, request, reply, queryOf(request)))
  server.post(path, management, (request, reply) => peek(api, request, reply, bodyOf(request)))

  server.get('/api/queues/:vhost/:queue/tail', management, async (request, reply) => {
    await api.memory.claimBeforeReading('largeMessageReads', reply)
    const name = queueNameOf(api, request)
    await api.checkAccess(request, 'queue', name.queue, 'read')
    const from = countOf(queryOf(request)['from'], 'from') ?? 0
    if (queueOf(api, request).type === 'stream') return tailStream(api, name, from)
    const { items, next } = await api.command({ op: 'tailQueue', ...name, from })
    return { items: items.map(renderTailed), next }
  })

  server.get('/api/queues/:vhost/:queue/mark', management, async (request) => {
    const { name: queue, vhost } = queueOf(api, request)
    const status = await api.command<'queueStatus'>({ op: 'queueStatus', vhost: vhost.name, queue })
    return {
      mark: status.mark,
      messages_ready: status.messages,
      messages_unacknowledged: status.unacknowledged,
      consumers: status.consumers,
    }
  })

  addJobRoutes(server, api)
}

async function peek(
  api: Api,
  request: FastifyRequest,
  reply: FastifyReply,
  options: Query,
): Promise<Json> {
  await api.memory.claimBeforeReading('largeMessageReads', reply)
  const name = queueNameOf(api, request)
  await api.checkAccess(request, 'queue', name.queue, 'read')
  if (queueOf(api, request).type === 'stream') return peekStream(api, name, options)
  if (options['since'] !== undefined) throw badRequest('only a stream can be read since a time')
  const isBase64 = wantsBase64(options['encoding'] ?? 'auto')
  const unacked = booleanOf(options['unacked'], false, 'unacked')
  const search = shortTextOf(options['search'], 'search') || undefined
  const [mark, after] = [textOf(options['mark'], 'mark'), textOf(options['after'], 'after')]
  const isNarrowed = (search ?? mark ?? after) !== undefined
  if (unacked && isNarrowed)
    throw badRequest('search, mark and after are for messages that wait, and not for unacked ones')
  const found = await api.command<'peekQueue'>({
    op: 'peekQueue',
    ...name,
    unacked,
    search,
    mark,
    after,
    from: countOf(options['from'], 'from'),
    count: countOf(options['count'], 'count'),
    bytes: countOf(options['truncate'], 'truncate'),
  })
  return {
    items: found.items.map((message) => renderPeeked(message, isBase64)),
    next: found.next,
    mark: found.mark,
    messages_ready: found.marked,
    messages_on_disk: found.onDisk,
    scanned: found.scanned,
    matches: found.matches,
  }
}

function renderPeeked(message: PeekedMessage, isBase64: boolean): Json {
  return {
    id: message.id,
    position: message.position,
    persistent: message.persistent,
    delivery_count: message.deliveryCount,
    acquired_count: message.acquiredCount,
    consumer_tag: message.consumerTag,
    held_ms: message.heldMs,
    connection_details: message.holder && connectionDetails(message.holder),
    channel_number: message.holder?.channel,
    ...contentToJson(message, isBase64),
  }
}

function renderTailed(message: TailedMessage): Json {
  return {
    sequence: message.sequence,
    arrived_at: message.arrivedAt,
    ...contentToJson(message, false),
  }
}
