// Publishing messages, and reading them from queues.

import { Readable } from 'node:stream'
import type { FastifyInstance, FastifyRequest } from 'fastify'
import { textInTurns } from '../../../shared/turns.ts'
import { integer } from '../../host/setting-lookup.ts'
import type { Api, Query } from '../api.ts'
import { answerDone, bodyOf, paramsOf, queryOf } from '../api.ts'
import { badRequest, noSuch } from '../api-error.ts'
import { integerOf, requireFields, shortTextOf, textOf } from '../body-fields.ts'
import type { Json } from '../lists/list.ts'
import {
  payloadFromJson,
  payloadToJson,
  textWithPayload,
  wantsBase64,
} from '../messages/payload-json.ts'
import { propertiesFromJson, propertiesToJson } from '../messages/properties-json.ts'
import { publishMessage } from '../messages/publication.ts'
import type { ReadMessage, ReadOptions } from '../messages/reading.ts'
import { acknowledgeModes, readMessages, smallAnswerBytes } from '../messages/reading.ts'
import { findExchange } from './exchanges.ts'
import { queueNameOf } from './queue-name.ts'
import { knownQueue, queueOf } from './queues.ts'

const management = { config: { access: 'management' } } as const

export function addMessageRoutes(server: FastifyInstance, api: Api): void {
  server.post('/api/exchanges/:vhost/:exchange/publish', management, (request, reply) =>
    api.inVhost(request, async (session) => {
      const exchange = findExchange(api, request)
      if (exchange === undefined) throw noSuch('exchange', paramsOf(request)['exchange'])
      const json = bodyOf(request)
      requireFields(json, ['routing_key', 'properties', 'payload', 'payload_encoding'])
      const message = {
        exchange: exchange.name,
        routingKey: shortTextOf(json['routing_key'], 'routing_key'),
        properties: propertiesFromJson(json['properties']),
        body: payloadFromJson(json),
      }
      const sizeMax = integer(api.host.settings, 'max_message_size')
      const routed = await publishMessage(session, request.user, message, sizeMax)
      return reply.send({ routed })
    }),
  )

  server.post('/api/queues/:vhost/:queue/get', management, (request, reply) =>
    api.inVhost(request, async (session) => {
      const queue = knownQueue(api, request)
      const json = bodyOf(request)
      requireFields(json, ['ackmode', 'count', 'encoding'])
      const isBase64 = wantsBase64(json['encoding'])
      const isGone = (): boolean => reply.raw.destroyed
      const options = readOptionsOf(json)
      await api.memory.claimBeforeReading('messageReads', reply)
      const mayGrow = async (): Promise<boolean> => {
        // These messages have left their queue already, and would be lost if the client gave up waiting.
        if (options.mode === 'ack_requeue_false' && api.memory.isSpent('largeMessageReads', reply))
          return false
        await api.memory.claim('largeMessageReads', reply)
        return true
      }
      const messages = await readMessages(session, queue.name, options, isGone, mayGrow)
      return reply.send(answerWith(messages, isBase64))
    }),
  )

  server.delete('/api/queues/:vhost/:queue/contents', management, async (request, reply) => {
    const mark = textOf(queryOf(request)['mark'], 'mark')
    if (mark !== undefined) return purgeMarked(api, request, mark)
    return api.inVhost(request, async (session) => {
      const { name, shard } = queueOf(api, request)
      await session.ask<'queuePurge'>({ op: 'queuePurge', queue: name }, shard)
      return answerDone(reply)
    })
  })
}

async function purgeMarked(api: Api, request: FastifyRequest, mark: string): Promise<Json> {
  const name = queueNameOf(api, request)
  await api.checkAccess(request, 'queue', name.queue, 'read')
  const { messages } = await api.command({ op: 'purgeMarked', ...name, mark })
  return { messages }
}

function readOptionsOf(json: Query): ReadOptions {
  const { ackmode: mode, truncate } = json
  const known = acknowledgeModes.find((each) => each === mode)
  if (known === undefined) {
    const valid = acknowledgeModes.join(', ')
    throw badRequest(`Invalid ackmode value: ${mode}. Valid values are: ${valid}`)
  }
  return {
    mode: known,
    count: countOf(json['count'], 'count'),
    bytesMax: truncate === undefined ? Number.POSITIVE_INFINITY : countOf(truncate, 'truncate'),
  }
}

/** A negative number stands for all that there are. */
function countOf(value: unknown, field: string): number {
  const count = integerOf(value, field)
  return count < 0 ? Number.POSITIVE_INFINITY : count
}

/** A large answer is a stream, since in one piece it would take several times as much memory as its messages. */
function answerWith(messages: readonly ReadMessage[], isBase64: boolean): Json[] | Readable {
  if (messages.reduce((sum, { body }) => sum + body.length, 0) > smallAnswerBytes)
    return Readable.from(textInTurns(piecesOf(messages, isBase64)), { highWaterMark: 1 })
  return messages.map((each) => ({ ...renderHead(each), ...payloadToJson(each.body, isBase64) }))
}

function* piecesOf(messages: readonly ReadMessage[], isBase64: boolean): Generator<string> {
  for (const [index, message] of messages.entries()) {
    yield index === 0 ? '[' : ','
    yield* textWithPayload(renderHead(message), message.body, isBase64)
  }
  yield ']'
}

function renderHead(message: ReadMessage): Json {
  return {
    payload_bytes: message.bodySize,
    redelivered: message.redelivered,
    exchange: message.exchange,
    routing_key: message.routingKey,
    message_count: message.left,
    properties: propertiesToJson(message.properties),
  }
}
