// Messages that wait for their time, in an exchange or as retries of a queue: what they are, and what becomes of them.

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import type {
  DelayedMessage,
  DelayedPage,
  DelayListOptions,
  DelayPlace,
  EarlyResult,
} from '../../../shared/bus/delay-commands.ts'
import type { ExchangeRecord, QueueRecord, RouteTarget } from '../../../shared/topology/records.ts'
import type { Api } from '../api.ts'
import { answerDone, paramsOf, queryOf } from '../api.ts'
import { ApiError, badRequest, notFound } from '../api-error.ts'
import { integerOf, shortTextOf, textOf } from '../body-fields.ts'
import type { Json } from '../lists/list.ts'
import { contentToJson } from '../messages/content-json.ts'
import { mergeDelayed, placesOf } from '../messages/delayed-list.ts'
import { wantsBase64 } from '../messages/payload-json.ts'
import { exchangeOf } from './exchanges.ts'
import { queueNameOf } from './queue-name.ts'
import { queueOf } from './queues.ts'

const management = { config: { access: 'management' } } as const

const limitPreset = 100

interface ListQuery {
  readonly options: DelayListOptions & { readonly limit: number; readonly after: DelayPlace[] }
  readonly isBase64: boolean
}

/** A page of an exchange, or without one of the retries of a queue. */
interface HeldPage extends DelayedPage {
  readonly holder?: string
}

export function addDelayedMessageRoutes(server: FastifyInstance, api: Api): void {
  const path = '/api/exchanges/:vhost/:exchange/delayed'

  server.get(path, management, async (request, reply) => {
    const query = await listQueryOf(api, request, reply)
    const exchange = exchangeOf(api, request)
    await api.checkEveryKey(request, exchange, 'read')
    const page = await api.command({ op: 'listDelayed', ...nameOf(exchange), ...query.options })
    return { count: page.count, ...listToJson([{ ...page, holder: exchange.name }], query) }
  })

  server.get('/api/queues/:vhost/:queue/delayed', management, async (request, reply) => {
    const query = await listQueryOf(api, request, reply)
    const name = queueNameOf(api, request)
    await api.checkAccess(request, 'queue', name.queue, 'read')
    const retries = await api.command({ op: 'listRetries', ...name, ...query.options })
    const pages: HeldPage[] = [retries]
    const exchanges: Json[] = []
    for (const exchange of delayingBefore(queueOf(api, request))) {
      const permissions = await permissionsOn(api, request, exchange)
      const page = permissions.read
        ? await api.command({ op: 'listDelayed', ...name, ...nameOf(exchange), ...query.options })
        : undefined
      exchanges.push({ name: exchange.name, count: page?.count, permissions })
      if (page !== undefined) pages.push({ ...page, holder: exchange.name })
    }
    return { retries: retries.count, exchanges, ...listToJson(pages, query) }
  })

  const messageOf = async (
    request: FastifyRequest,
  ): Promise<{ vhost: string; exchange: string; id: string }> => {
    const exchange = exchangeOf(api, request)
    // The message may be that of another user, and ids can be guessed.
    await api.checkEveryKey(request, exchange, 'read')
    await api.checkEveryKey(request, exchange, 'write')
    return { ...nameOf(exchange), id: paramsOf(request)['id'] as string }
  }
  server.delete(`${path}/:id`, management, async (request, reply) => {
    const { done } = await api.command({ op: 'cancelDelayed', ...(await messageOf(request)) })
    if (done === 0) throw gone()
    return answerDone(reply)
  })
  server.post(`${path}/:id/deliver`, management, async (request, reply) => {
    const message = await messageOf(request)
    const { result } = await api.command<'deliverDelayed'>({
      op: 'deliverDelayed',
      ...message,
    })
    if (result === undefined) throw gone()
    if (result.outcome === 'delivered') return answerDone(reply)
    if (result.outcome === 'pending') return reply.code(202).send({ reason: reasons.pending })
    throw new ApiError(409, result.outcome, reasonOf(result))
  })
}

function nameOf({ name, vhost }: ExchangeRecord): { vhost: string; exchange: string } {
  return { vhost: vhost.name, exchange: name }
}

function gone(): ApiError {
  return notFound(
    'No delayed message has this id: it has left or was cancelled, or it has a new id since a restart.',
  )
}

/** The exchanges that delay messages and from which bindings or alternate exchanges lead to the queue. */
function delayingBefore(queue: QueueRecord): ExchangeRecord[] {
  const all = [...queue.vhost.exchanges.values()]
  if (!all.some(({ delayed }) => delayed)) return []
  const byAlternate = Map.groupBy(all, ({ alternate }) => alternate)
  const reached = new Set<RouteTarget>([queue])
  for (const target of reached) {
    for (const { source } of target.inbound) reached.add(source)
    if (target.kind === 'exchange')
      for (const source of byAlternate.get(target.name) ?? []) reached.add(source)
  }
  return all.filter((exchange) => exchange.delayed && reached.has(exchange))
}

/** Whether the user may see all messages of the exchange, and deliver or cancel them. */
async function permissionsOn(
  api: Api,
  request: FastifyRequest,
  exchange: ExchangeRecord,
): Promise<{ read: boolean; write: boolean }> {
  const may = (access: 'read' | 'write'): Promise<boolean> =>
    api.checkEveryKey(request, exchange, access).then(
      () => true,
      (error: unknown) => {
        if (error instanceof ApiError && error.status === 401) return false
        throw error
      },
    )
  return { read: await may('read'), write: await may('write') }
}

async function listQueryOf(
  api: Api,
  request: FastifyRequest,
  reply: FastifyReply,
): Promise<ListQuery> {
  await api.memory.claimBeforeReading('largeMessageReads', reply)
  const { encoding = 'auto', from, limit = limitPreset, search, truncate } = queryOf(request)
  if (integerOf(limit, 'limit') < 0) throw badRequest('limit must not be negative')
  const options = {
    limit: integerOf(limit, 'limit'),
    bytes: truncate === undefined ? undefined : integerOf(truncate, 'truncate'),
    after: placesOf(textOf(from, 'from')),
    search: shortTextOf(search, 'search'),
  }
  return { options, isBase64: wantsBase64(encoding) }
}

function listToJson(pages: readonly HeldPage[], { isBase64, options }: ListQuery): Json {
  const found = pages.flatMap(({ holder, items }) => items.map((item) => ({ ...item, holder })))
  const stops = pages.flatMap((page) => page.stops)
  const { items, next } = mergeDelayed(found, stops, options.after, options.limit)
  return { items: items.map((item) => messageToJson(item, item.holder, isBase64)), next }
}

function messageToJson(
  message: DelayedMessage,
  holder: string | undefined,
  isBase64: boolean,
): Json {
  return {
    id: message.id,
    due_at: message.dueAt,
    delayed_by: holder ?? null,
    on_disk: message.isOnDisk,
    only_to: message.onlyTo,
    delivery_count: message.deliveryCount,
    ...(message.content && contentToJson(message.content, isBase64)),
  }
}

const reasons = {
  delivered: 'The message was delivered.',
  pending:
    'The message has not left yet, since the broker holds delayed messages back, as it does during an alarm. It goes as soon as it can.',
  unroutable: 'The message was not delivered: no queue is bound for it. It stays until its time.',
  dropped:
    'The message was dropped: no queue is bound for it behind the exchange that deduplicates it.',
  duplicate: 'The message was dropped: an exchange that deduplicates has had it before.',
}

function reasonOf(result: EarlyResult): string {
  if (result.outcome !== 'refused') return reasons[result.outcome]
  const { deadLetteredBy, keptFor, taken } = result
  if (keptFor.length + deadLetteredBy.length === 0)
    return 'The message was refused on its way. It stays until its time.'
  return [
    taken === 0
      ? 'The message was not delivered.'
      : 'The message has reached only some of its queues.',
    keptFor.length > 0 &&
      `It was refused by ${queuesText(keptFor)}, for which it stays until its time.`,
    deadLetteredBy.length > 0 &&
      `It was refused and dead-lettered by ${queuesText(deadLetteredBy)}.`,
  ]
    .filter(Boolean)
    .join(' ')
}

function queuesText(names: readonly string[]): string {
  const shown = names.slice(0, 3).map((name) => `'${name}'`)
  const more = names.length > shown.length ? ` and ${names.length - shown.length} more` : ''
  return `the full queue${names.length === 1 ? '' : 's'} ${shown.join(', ')}${more}`
}
