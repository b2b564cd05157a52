// Jobs on the messages of a queue: they move them, send dead letters back, delete them, or replay those of a stream.
// A queue has one at a time.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import type { JobMessages } from '../../../shared/bus/commands.ts'
import type { JobProgress } from '../../../shared/bus/job-progress.ts'
import { checkAccess } from '../access.ts'
import type { Api, Query } from '../api.ts'
import { bodyOf } from '../api.ts'
import { badRequest } from '../api-error.ts'
import { booleanOf, integerOf, requireFields, shortTextOf } from '../body-fields.ts'
import type { Json } from '../lists/list.ts'
import { setParameter } from './parameters.ts'
import type { QueueName } from './queue-name.ts'
import { queueNameOf } from './queue-name.ts'
import { queueOf } from './queues.ts'
import { replayOf } from './stream-replay.ts'

const management = { config: { access: 'management' } } as const

export function addJobRoutes(server: FastifyInstance, api: Api): void {
  const redrive = '/api/queues/:vhost/:queue/redrive'
  const move = '/api/queues/:vhost/:queue/move'
  const remove = '/api/queues/:vhost/:queue/delete-messages'
  const replay = '/api/queues/:vhost/:queue/replay'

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
    const keepDeaths = booleanOf(json['keep_deaths'], false, 'keep_deaths')
    return renderProgress(
      await api.command({
        op: 'redriveQueue',
        ...name,
        ...messagesOf(json),
        to,
        exchangeIds,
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
        ...messagesOf(json),
        to: String(json['destination']),
      }),
    )
  })

  server.post(remove, management, async (request) => {
    const name = queueNameOf(api, request)
    await api.checkAccess(request, 'queue', name.queue, 'read')
    const messages = messagesOf(bodyOf(request))
    return renderProgress(await api.command({ op: 'deleteMessages', ...name, ...messages }))
  })

  server.post(replay, management, async (request) => {
    const name = queueNameOf(api, request)
    await api.checkAccess(request, 'queue', name.queue, 'read')
    const json = bodyOf(request)
    const command = await replayOf(api, request, name)
    return renderProgress(await api.command({ ...command, ...searchAndRateOf(json) }))
  })

  for (const path of [redrive, move, remove, replay]) {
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
  const { count, from, ids, mark, positions, rate, search } = messagesOf(json)
  if ((from ?? ids ?? positions ?? search) !== undefined) {
    throw badRequest(
      'with destination_uri the oldest messages are moved, so from, ids, positions and search cannot be given',
    )
  }
  const status = await api.command({ op: 'queueStatus', vhost, queue, mark })
  const most = Math.min(count ?? Number.POSITIVE_INFINITY, status.marked ?? status.messages)
  const messages = Math.min(status.messages, most)
  const name = `Move from ${queue}`
  const value = {
    'src-uri': `amqp:///${encodeURIComponent(vhost)}`,
    'src-queue': queue,
    'src-predeclared': true,
    'src-delete-after': (count ?? mark) === undefined ? 'queue-length' : messages,
    'dest-uri': json['destination_uri'],
    'dest-queue': String(json['destination']),
    ...(rate === undefined ? {} : { 'max-rate': rate }),
  }
  await setParameter(api, request, { vhost, component: 'shovel', name, value }, 'src-uri')
  return { shovel: name, messages }
}

export function countOf(value: unknown, field: string): number | undefined {
  return value === undefined ? undefined : integerOf(value, field)
}

/** The messages that the body of a request names. Whatever is given and names none is refused: it must not mean all. */
function messagesOf(json: Query): JobMessages {
  const { count, from, ids, mark, positions, search } = json
  if (ids !== undefined && !(Array.isArray(ids) && ids.length > 0))
    throw badRequest('ids is a list of one or more ids, as peek tells them')
  if (positions !== undefined && !Array.isArray(positions))
    throw badRequest('positions is a list, as peek tells them')
  if (mark !== undefined && typeof mark !== 'string')
    throw badRequest('mark is a text, as peek tells it')
  if ([ids, positions, search].filter((given) => given !== undefined).length > 1)
    throw badRequest('only one of ids, positions and search can be given')
  return {
    ids: ids?.map(String),
    positions: positions?.map((each) => integerOf(each, 'positions')),
    ...searchAndRateOf(json),
    mark,
    count: countOf(count, 'count'),
    from: countOf(from, 'from'),
  }
}

function searchAndRateOf({ rate, search }: Query): Pick<JobMessages, 'search' | 'rate'> {
  if (search !== undefined && shortTextOf(search, 'search') === '')
    throw badRequest('search must not be empty')
  return { search: search as string | undefined, rate: countOf(rate, 'rate') }
}

function renderProgress({ endedBecause, skippedBecause, ...progress }: JobProgress): Json {
  return { ...progress, skipped_because: skippedBecause, ended_because: endedBecause }
}
