// HTTP sources: whoever knows the secret of one can publish by a signed POST, without being a user.

import type { IncomingHttpHeaders } from 'node:http'
import { isDeepStrictEqual } from 'node:util'
import type { FastifyInstance } from 'fastify'
import { NodeWord } from '../../../shared/bus/link.ts'
import type { HttpSourceDefinition } from '../../../shared/links/http-source.ts'
import { readHttpSource } from '../../../shared/links/http-source.ts'
import type { BasicProperties } from '../../../shared/message/properties.ts'
import { textField } from '../../../shared/message/value.ts'
import { nodeUser } from '../../../shared/topology/permissions.ts'
import type { Api } from '../api.ts'
import { answerDone, paramsOf } from '../api.ts'
import { ApiError, notFound, unavailable } from '../api-error.ts'
import { shortTextOf } from '../body-fields.ts'
import { BusSession } from '../bus-session.ts'
import type { OutgoingMessage } from '../messages/message-head.ts'
import { publishMessage } from '../messages/publication.ts'
import { readSignedRequest } from '../messages/signed-request.ts'
import { UnverifiedBodies } from '../messages/unverified-bodies.ts'

export function addHttpSourceRoutes(server: FastifyInstance, api: Api): void {
  void server.register(async (scope) => {
    // The body is read only when the source and its limit are known.
    scope.removeAllContentTypeParsers()
    scope.addContentTypeParser('*', (_request, _body, done) => done(null))
    const bodies = new UnverifiedBodies()
    const config = { readsOwnBody: true }
    scope.post('/api/http-sources/:vhost/:name', { config }, async (request, reply) => {
      const { name = '', vhost = '' } = paramsOf(request)
      await api.catalog.loaded
      const definition = (): unknown =>
        api.topology.vhosts.get(vhost)?.parameters.get('http-source')?.get(name)
      const value = definition()
      if (value === undefined) throw notFound()
      const source = readHttpSource(value)
      const bodyBytesMax = Math.min(source.bodyBytesMax, api.settings.max_message_size)
      const now = api.host.wall()
      const { body, id } = await readSignedRequest(
        request.raw,
        { ...source, bodyBytesMax },
        now,
        bodies,
      )
      api.host.onRequestAuthenticated(request.socket)
      if (!isDeepStrictEqual(definition(), value))
        throw new ApiError(
          503,
          'service_unavailable',
          'the source was changed or deleted during this request',
        )
      const properties = propertiesOf(source, request.headers, id, now)
      await publish(api, vhost, {
        exchange: source.exchange,
        routingKey: source.routingKey,
        properties,
        body,
      })
      return answerDone(reply)
    })
  })
}

function propertiesOf(
  source: HttpSourceDefinition,
  headers: IncomingHttpHeaders,
  id: string,
  now: number,
): BasicProperties {
  const { 'content-encoding': encoding, 'content-type': type } = headers
  const copied = source.headers.filter((name) => Object.hasOwn(headers, name))
  return {
    ...(type && { contentType: shortTextOf(type, 'content-type') }),
    ...(encoding && { contentEncoding: shortTextOf(encoding, 'content-encoding') }),
    headers: [
      ['x-deduplication-header', textField(id)],
      ...copied.map((name) => [name, textField(String(headers[name]))] as const),
    ],
    deliveryMode: 2,
    messageId: shortTextOf(id, 'the id of the request'),
    timestamp: Math.floor(now / 1000),
  }
}

/** Unless a queue has the message, this throws a 503, which tells senders to try again. */
async function publish(api: Api, vhost: string, message: OutgoingMessage): Promise<void> {
  const { host, settings } = api
  if (Atomics.load(host.port.nodeWords, NodeWord.alarms) !== 0)
    throw unavailable('the broker has a memory or disk alarm')
  const user = { name: nodeUser, tags: [] }
  const isRouted = await BusSession.use(host, user, vhost, (session) =>
    publishMessage(session, user, message, settings.max_message_size),
  ).catch((error: unknown) => {
    throw error instanceof ApiError ? unavailable(error.message) : error
  })
  if (!isRouted) throw unavailable('no queue gets the messages of this source')
}
