// What is in a stream, and how far its consumers have come.
/// <reference lib="esnext.temporal" />

import type { FastifyInstance, FastifyRequest } from 'fastify'
import type {
  StreamMessage,
  StreamReaderFacts,
  StreamSpan,
} from '../../../shared/bus/stream-commands.ts'
import type { Api, Query } from '../api.ts'
import { answerDone, bodyOf, queryOf } from '../api.ts'
import { badRequest } from '../api-error.ts'
import { booleanOf, integerOf, requireFields, shortTextOf, textOf } from '../body-fields.ts'
import { subscriptionTag } from '../clients/consumers.ts'
import type { Json } from '../lists/list.ts'
import { contentToJson } from '../messages/content-json.ts'
import { wantsBase64 } from '../messages/payload-json.ts'
import { queueOf } from './queues.ts'

const management = { config: { access: 'management' } } as const
const withConsumers = { config: { access: 'management', listsClients: true } } as const

const listedPreset = 100
const listedMax = 10_000
/** As the tail of a queue has. */
const tail = { count: 50, bytes: 4096 }

interface StreamName {
  readonly vhost: string
  readonly queue: string
}

export function addStreamContentRoutes(server: FastifyInstance, api: Api): void {
  server.get('/api/queues/:vhost/:queue/offsets', withConsumers, async (request) => {
    const stream = await readableStream(api, request)
    const query = queryOf(request)
    const limit = Math.min(countIn(query, 'limit') ?? listedPreset, listedMax)
    const name = textOf(query['name'], 'name')
    // These come first, so that none is ahead of the end that the shard tells.
    const subscriptions = await subscriptionsOf(api, stream)
    const found = await api.command({ op: 'streamOffsets', ...stream, limit, name })
    const lagOf = (next: number): number => Math.max(0, found.end - Math.max(next, found.first))
    const consumers = [...found.readers, ...subscriptions]
      .sort((one, other) => (one.next ?? found.end) - (other.next ?? found.end))
      .slice(0, limit)
    return {
      stream_id: found.id,
      ...spanToJson(found),
      messages: found.end - found.first,
      bytes: found.bytes,
      consumer_count: found.readerCount + subscriptions.length,
      consumers: consumers.map(({ connection, givenName, name, next, tag, unacked, user }) => ({
        consumer_tag: tag,
        name: name ?? null,
        connection_name: connection,
        user_provided_name: givenName ?? null,
        user,
        next_offset: next ?? null,
        lag: next === undefined ? null : lagOf(next),
        messages_unacknowledged: unacked,
      })),
      stored_offset_count: found.storedCount,
      stored_offsets: found.stored.map(({ isInUse, name, next, offset }) => ({
        name,
        offset: offset ?? null,
        next_offset: next,
        lag: lagOf(next),
        in_use: isInUse,
      })),
    }
  })

  server.post('/api/queues/:vhost/:queue/reset-offset', management, async (request, reply) => {
    // Whoever may read a stream may store an offset under any name.
    const stream = await readableStream(api, request)
    const json = bodyOf(request)
    const fields = requireFields(json, ['name', 'next_offset', 'expected'])
    await api.command({
      op: 'resetOffset',
      ...stream,
      name: shortTextOf(fields.name, 'name'),
      next: integerOf(fields.next_offset, 'next_offset'),
      expected: integerOf(fields.expected, 'expected'),
      id: countIn(json, 'stream_id'),
    })
    return answerDone(reply)
  })
}

/** What `peek` answers for a stream. The caller has checked the permission. */
export async function peekStream(api: Api, stream: StreamName, options: Query): Promise<Json> {
  if (booleanOf(options['unacked'], false, 'unacked'))
    throw badRequest('a stream keeps no unacknowledged messages apart: peek at their offsets')
  const isBase64 = wantsBase64(options['encoding'] ?? 'auto')
  const from = options['from'] === undefined ? undefined : integerOf(options['from'], 'from')
  const found = await api.command({
    op: 'peekStream',
    ...stream,
    from,
    last: from !== undefined && from < 0 ? -from : undefined,
    since: options['since'] === undefined ? undefined : timeOf(options['since']),
    count: countIn(options, 'count'),
    bytes: countIn(options, 'truncate'),
    search: shortTextOf(options['search'], 'search'),
  })
  return {
    items: found.items.map((message) => messageToJson(message, isBase64)),
    next: found.next < found.end ? found.next : undefined,
    scanned: found.looked,
    ...spanToJson(found),
  }
}

/** What `tail` answers for a stream. It has nothing to record, since it keeps its messages anyway. */
export async function tailStream(api: Api, stream: StreamName, from: number): Promise<Json> {
  const { items, next } = await api.command({
    op: 'peekStream',
    ...stream,
    ...tail,
    from,
    last: tail.count,
  })
  return {
    items: items.map((message) => ({ sequence: message.offset, ...messageToJson(message, false) })),
    next,
  }
}

async function readableStream(api: Api, request: FastifyRequest): Promise<StreamName> {
  const { name, vhost } = queueOf(api, request)
  await api.checkAccess(request, 'queue', name, 'read')
  return { vhost: vhost.name, queue: name }
}

/** The consumers of the stream protocol, of which only their gateways know how far they have come. */
async function subscriptionsOf(
  api: Api,
  { queue, vhost }: StreamName,
): Promise<StreamReaderFacts[]> {
  const all = await api.clients.read('subscription', { vhost })
  return all
    .filter(({ stream }) => stream === queue)
    .map(({ connection, givenName, id, next, properties, user }) => ({
      tag: subscriptionTag(id),
      name: properties['name'],
      connection,
      givenName,
      user,
      next,
      unacked: 0,
    }))
}

function countIn(fields: Query, name: string): number | undefined {
  const count = fields[name] === undefined ? undefined : integerOf(fields[name], name)
  if (count !== undefined && count < 0) throw badRequest(`${name} must not be negative`)
  return count
}

function timeOf(value: unknown): number {
  const time = /^\d+$/.test(String(value)) ? Number(value) : instantOf(value)
  if (time !== undefined) return time
  throw badRequest(
    'since is a time with its zone, such as 2026-01-31T12:00:00Z, or milliseconds since 1970',
  )
}

/** Milliseconds since 1970. A time without a zone gives undefined, since that of the broker need not be the user's. */
export function instantOf(value: unknown): number | undefined {
  try {
    return Temporal.Instant.from(String(value)).epochMilliseconds
  } catch {
    return undefined
  }
}

function spanToJson({ end, first }: StreamSpan): Json {
  const isEmpty = end === first
  return { first_offset: isEmpty ? null : first, last_offset: isEmpty ? null : end - 1 }
}

function messageToJson(message: StreamMessage, isBase64: boolean): Json {
  return {
    offset: message.offset,
    arrived_at: message.storedAt,
    ...contentToJson(message, isBase64),
  }
}
