// Super streams, and what streams remember of their publishers and consumers.

import type { FastifyInstance } from 'fastify'
import { registryShard } from '../../../shared/placement.ts'
import type { VhostRecord } from '../../../shared/topology/records.ts'
import { isUnfinished } from '../../../shared/topology/super-streams.ts'
import type { SuperStream, SuperStreamRequest } from '../../bus/stream-declarations.ts'
import {
  hasLineBreak,
  missingPermission,
  requestsToCreate,
  requestsToDelete,
  requestsToUndo,
  requestToCheck,
  streamArguments,
} from '../../bus/stream-declarations.ts'
import { integer } from '../../host/setting-lookup.ts'
import type { Api, Query } from '../api.ts'
import { answerDone, bodyOf, paramsOf, queryOf } from '../api.ts'
import { ApiError, badRequest, notFound, refusedError } from '../api-error.ts'
import { integerOf, shortTextOf } from '../body-fields.ts'
import type { BusSession } from '../bus-session.ts'
import { wordsOf } from '../words.ts'
import { queueOf } from './queues.ts'

const management = { config: { access: 'management' } } as const

export function addStreamRoutes(server: FastifyInstance, api: Api): void {
  const path = '/api/stream/super-streams/:vhost/:name'

  server.put(path, management, (request, reply) =>
    api.inVhost(request, async (session, vhost) => {
      const name = paramsOf(request)['name'] as string
      const partitionsMax = integer(api.host.settings, 'stream.max_super_stream_partitions')
      const wanted = superStreamFrom(name, bodyOf(request), partitionsMax)
      await checkPermitted(session, name, wanted.partitions)
      const isNew = checkNames(vhost, wanted)
      const succeeded: SuperStreamRequest[] = []
      try {
        for (const step of requestsToCreate(session.bus.slot, wanted)) {
          await run(session, [step])
          succeeded.push(step)
        }
      } catch (error) {
        // The streams of an earlier attempt may have messages by now.
        if (isNew) await run(session, requestsToUndo(succeeded)).catch(() => undefined)
        throw error
      }
      return answerDone(reply)
    }),
  )

  server.delete(path, management, (request, reply) =>
    api.inVhost(request, async (session, vhost) => {
      const name = paramsOf(request)['name'] as string
      const marks = vhost.exchanges.get(name)?.arguments ?? []
      if (!marks.some(([key]) => key === 'x-super-stream')) throw notFound()
      const { streams } = await session.ask<'superStream'>({
        op: 'superStream',
        name,
        routingKey: undefined,
      })
      await checkPermitted(session, name, streams)
      await run(session, requestsToDelete(session.bus.slot, name, streams))
      return answerDone(reply)
    }),
  )

  server.get('/api/stream/:vhost/:queue/tracking', management, (request, reply) =>
    api.inVhost(request, async (session) => {
      const { name, shard, type: queueType } = queueOf(api, request)
      if (queueType !== 'stream') {
        throw new ApiError(503, 'service_unavailable', 'The stream leader is not available')
      }
      const op = { op: 'streamTracking', stream: name } as const
      const { offsets, sequences } = await session.ask<'streamTracking'>(op, shard)
      const { type } = queryOf(request)
      return reply.send({
        ...(type === 'writer' ? {} : { offsets: Object.fromEntries(offsets) }),
        ...(type === 'offset' ? {} : { writers: Object.fromEntries(sequences) }),
      })
    }),
  )
}

/** Reads what a PUT wants: so many partitions, or one for each binding key. */
function superStreamFrom(name: string, json: Query, partitionsMax: number): SuperStream {
  const { arguments: given, 'binding-keys': keys, partitions: count } = json
  if ((count === undefined) === (keys === undefined)) {
    throw badRequest('Either partitions or binding-keys are needed, not both')
  }
  const size = count === undefined ? wordsOf(keys).length : integerOf(count, 'partitions')
  if (size < 1 || size > partitionsMax) {
    throw badRequest(`A super stream has 1 to ${partitionsMax} partitions, not ${size}`)
  }
  const bindingKeys =
    count === undefined ? wordsOf(keys) : Array.from({ length: size }, (_, index) => `${index}`)
  const args = streamArguments(
    new Map(Object.entries(given ?? {}).map(([key, value]) => [key, String(value)])),
  )
  if (args === undefined) throw badRequest('arguments of the streams are not valid')
  const partitions = bindingKeys.map((key) => shortTextOf(`${name}-${key}`, 'the name of a stream'))
  return { name: shortTextOf(name, 'the name'), partitions, bindingKeys, arguments: args }
}

async function checkPermitted(
  session: BusSession,
  name: string,
  partitions: readonly string[],
): Promise<void> {
  const op = requestToCheck(session.bus.slot, name, partitions)
  const refusal = missingPermission(await session.ask<'checkAccess'>(op))
  if (refusal !== undefined) throw refusedError(refusal)
}

/** Throws if a name is in use. Returns false if that is only by an earlier attempt which was cut short. */
function checkNames({ exchanges, queues }: VhostRecord, wanted: SuperStream): boolean {
  const { name, partitions } = wanted
  if (new Set(partitions).size < partitions.length) throw badRequest('binding-keys has a key twice')
  if (hasLineBreak({ name, partitions })) throw badRequest('a name has a line break')
  const exchange = exchanges.get(name)
  if (exchange !== undefined && isUnfinished(exchange, wanted)) return false
  if (exchange !== undefined) throw badRequest(`there is an exchange '${name}' already`)
  const taken = partitions.find((partition) => queues.has(partition))
  if (taken !== undefined) throw badRequest(`there is a queue '${taken}' already`)
  return true
}

/** Sends one request after the other. Throws an ApiError for the first that is refused. */
async function run(session: BusSession, requests: readonly SuperStreamRequest[]): Promise<void> {
  for (const request of requests) {
    await session.answered<object>((done) =>
      session.bus.requestMeanwhile(registryShard, request, done),
    )
  }
}
