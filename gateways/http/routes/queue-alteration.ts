// Changes the arguments of a queue that exists, which RabbitMQ's API cannot.

import { setTimeout } from 'node:timers/promises'
import type { FastifyInstance, FastifyRequest } from 'fastify'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import { previewAlteration } from '../alteration-preview.ts'
import type { Api } from '../api.ts'
import { answerDone, bodyOf, paramsOf, queryOf } from '../api.ts'
import { badRequest } from '../api-error.ts'
import { argumentsOf, tableToJson } from '../arguments.ts'
import { booleanOf, requireFields } from '../body-fields.ts'
import { queueOf } from './queues.ts'

const management = { config: { access: 'management' } } as const

/** How long the answer waits for the messages to be sorted, and how often it looks. */
const sortWaitMs = 5000
const lookMs = 2

export function addQueueAlterationRoutes(server: FastifyInstance, api: Api): void {
  server.patch('/api/queues/:vhost/:queue', management, (request, reply) =>
    api.inVhost(request, async (session) => {
      const body = bodyOf(request)
      refuseUnknown(request)
      requireFields(body, ['arguments'])
      const isPreview = booleanOf(queryOf(request)['preview'], false, 'preview')
      const { arguments: table } = await session.ask<'queueAlter'>({
        op: 'queueAlter',
        queue: paramsOf(request)['queue'] as string,
        arguments: argumentsOf(body, 'void'),
        isPreview,
      })
      const queue = queueOf(api, request)
      if (!isPreview) {
        await sorting(api, queue)
        return answerDone(reply)
      }
      const { dropped, notes, type } = await previewAlteration(api, queue, table)
      return { type, arguments: tableToJson(table), messages_dropped: dropped, notes }
    }),
  )

  server.delete('/api/queues/:vhost/:queue/earlier-arguments', management, (request, reply) =>
    api.inVhost(request, async (session) => {
      const queue = paramsOf(request)['queue'] as string
      await session.ask<'queueAlter'>({
        op: 'queueAlter',
        queue,
        arguments: [],
        forgetsEarlier: true,
      })
      return answerDone(reply)
    }),
  )
}

/** A request for a preview that is spelt otherwise must not change the queue. */
function refuseUnknown(request: FastifyRequest): void {
  const parameter = Object.keys(queryOf(request)).find((name) => name !== 'preview')
  if (parameter !== undefined)
    throw badRequest(`there is no parameter '${parameter}': the only one is preview=true`)
  const field = Object.keys(bodyOf(request)).find((name) => name !== 'arguments')
  if (field !== undefined) throw badRequest(`only 'arguments' can be changed, and not '${field}'`)
}

/** All but long queues are sorted by the time of the answer. */
async function sorting({ host }: Api, queue: QueueRecord): Promise<void> {
  const end = host.now() + sortWaitMs
  while (queue.settings.alteration?.isUnsorted === true && !queue.deleted && host.now() < end)
    await setTimeout(lookMs, undefined, { ref: false })
}
