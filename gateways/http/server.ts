// The HTTP server: reads requests, asks who sends them, and gives answers and errors the form that
// RabbitMQ's have. Endpoints are in routes/.

import type { IncomingMessage } from 'node:http'
import { Readable } from 'node:stream'
import type { FastifyError, FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import fastify from 'fastify'
import type { Config } from '../../shared/config/schema.ts'
import { nameBytesMax } from '../../shared/topology/name-lengths.ts'
import type { Access } from './access.ts'
import { checkAccess } from './access.ts'
import { trackActingUsers } from './acting-user.ts'
import { limitAnonymousRequests } from './anonymous-requests.ts'
import type { Api } from './api.ts'
import { paramsOf } from './api.ts'
import { ApiError, badRequest } from './api-error.ts'
import { auditRequests } from './audit.ts'
import { answerIfBlocked, authenticate } from './authentication.ts'
import { addDocsRoutes } from './docs-files.ts'
import { readJsonBody } from './json-body.ts'
import { keepAliveLonger } from './keep-alive.ts'
import { noSchemas } from './no-schemas.ts'
import { ApiPaths } from './other-methods.ts'
import { addPageRoutes } from './page-files.ts'
import { addRoutes } from './routes/index.ts'
import { addPortalRoute } from './routes/portal-sign-on.ts'

export type ServerSettings = Pick<
  Config,
  | 'management.path_prefix'
  | 'management.http.max_body_size'
  | 'management.cors.allow_origins'
  | 'management.cors.max_age'
  | 'management.headers.frame_options'
  | 'management.headers.referrer_policy'
  | 'management.hsts.policy'
>

/** Each byte of a name may take three characters in a URL. */
const paramLengthMax = 3 * nameBytesMax

const discardedBytesMax = 64 * 1024 * 1024

/** If a request waits longer than this for its body or for memory, its user is checked again. */
export const admissionMs = 1000
const admittedAt = new WeakMap<FastifyRequest, number>()

export async function createServer(api: Api, settings: ServerSettings): Promise<FastifyInstance> {
  const server = fastify({
    ...noSchemas,
    bodyLimit: settings['management.http.max_body_size'],
    routerOptions: { maxParamLength: paramLengthMax, ignoreTrailingSlash: true },
    forceCloseConnections: true,
  })
  server.decorateRequest('user')
  readEveryBodyAsJson(server)
  limitAnonymousRequests(server, api.settings['management.tcp.request_timeout'])
  auditRequests(server, api)
  server.addHook('onRequest', (request, reply, done) => {
    addHeaders(request, reply, settings)
    if (request.routeOptions.config.access === undefined || !answerIfBlocked(api.host, reply))
      done()
  })
  server.addHook('onRequest', async (request, reply) => {
    api.host.catchUp()
    const { access } = request.routeOptions.config
    if (access === undefined) return
    await api.catalog.loaded
    await admit(api, reply, access)
    if (request.method === 'PUT') checkNames(request)
    if (request.method === 'GET') await api.statistics.written.haveCaughtUp()
    admittedAt.set(request, performance.now())
  })
  // A client could hold back the end of a body until it has lost its rights.
  server.addHook('preValidation', (_request, reply, done) => {
    const admitted = admitAgain(api, reply)
    if (admitted === undefined) done()
    else admitted.then(() => done(), done)
  })
  api.memory.addHooks(server, (reply) => admitAgain(api, reply))
  if (api.settings['event_exchange.enabled']) trackActingUsers(server)
  // JSON is always in UTF-8, and some clients compare the type as a whole.
  server.addHook('onSend', async (_request, reply, payload) => {
    const type = reply.getHeader('content-type')
    // Long lists are sent as streams, which have no type.
    if (
      type === 'application/json; charset=utf-8' ||
      (type === undefined && payload instanceof Readable)
    ) {
      reply.header('content-type', 'application/json')
    }
  })
  server.setErrorHandler(async (error: FastifyError, request, reply) => {
    // Most clients look for an answer only when they have sent everything.
    if (error.code === 'FST_ERR_CTP_BODY_TOO_LARGE') await discardBody(request.raw)
    return answerError(api, error, reply)
  })
  const paths = new ApiPaths()
  server.setNotFoundHandler((request, reply) => {
    if (paths.answer(request, reply)) return
    reply.code(404).send({ error: 'Object Not Found', reason: 'Not Found' })
  })
  await server.register(
    async (scope) => {
      paths.collect(scope, () => addRoutes(scope, api))
      addDocsRoutes(scope)
      addPageRoutes(scope)
      addPortalRoute(scope, api)
    },
    { prefix: settings['management.path_prefix'] },
  )
  await server.ready()
  return server
}

/** Sets the user of a request. Throws unless one is proved who has the tags for `access`. */
async function admit(api: Api, reply: FastifyReply, access: Access): Promise<void> {
  const { request } = reply
  request.user =
    api.localToken.operatorOf(request.raw) ??
    (await authenticate(api.host, api.loginTokens, request.raw))
  api.host.onRequestAuthenticated(request.socket)
  keepAliveLonger(reply)
  checkAccess(request.user, access)
  if (request.user.external !== undefined) request.user = await api.withGrant(request, request.user)
}

/** An export that has an object with such a name could not be imported. */
function checkNames(request: FastifyRequest): void {
  const names = paramsOf(request)
  if (names['name'] === '') throw badRequest('the name is empty')
  if (Object.values(names).some((name = '') => Buffer.byteLength(name) > nameBytesMax))
    throw badRequest(`a name is longer than ${nameBytesMax} bytes`)
}

/** Undefined if the last check is recent enough. */
function admitAgain(api: Api, reply: FastifyReply): Promise<void> | undefined {
  const { access } = reply.request.routeOptions.config
  const at = admittedAt.get(reply.request)
  const isDue = access !== undefined && at !== undefined && performance.now() - at >= admissionMs
  return isDue ? admit(api, reply, access) : undefined
}

/** Scripts send JSON by `curl -d`, which says that it is a form. */
function readEveryBodyAsJson(server: FastifyInstance): void {
  server.removeAllContentTypeParsers()
  server.addContentTypeParser('*', { parseAs: 'string' }, (request, body, done) => {
    const { takesForm } = request.routeOptions.config
    try {
      const text = body as string
      done(null, takesForm === true ? new URLSearchParams(text) : readJsonBody(text))
    } catch (error) {
      done(error as ApiError)
    }
  })
}

/** Reads what is left of a body, up to a point where its client can no longer be meant well. */
async function discardBody(request: IncomingMessage): Promise<void> {
  let left = discardedBytesMax
  for await (const chunk of request.iterator({ destroyOnReturn: false })) {
    left -= (chunk as Buffer).length
    if (left < 0) return
  }
}

export function answerError(api: Api, error: FastifyError, reply: FastifyReply): FastifyReply {
  if (error instanceof ApiError) {
    const { headers, reason, status } = error
    return reply.code(status).headers(headers).send({ error: error.error, reason })
  }
  if (error.code === 'FST_ERR_CTP_BODY_TOO_LARGE') {
    const reason = 'Exceeded HTTP request body size limit'
    return reply.code(400).send({ error: 'bad_request', reason })
  }
  const status = error.statusCode ?? 500
  if (status < 500) return reply.code(status).send({ error: 'bad_request', reason: error.message })
  api.host.log.error('an HTTP request has failed', {
    code: 'internal_error',
    reason: error.stack ?? error.message,
  })
  return reply
    .code(500)
    .send({ error: 'internal_server_error', reason: 'see the log of the broker' })
}

function addHeaders(request: FastifyRequest, reply: FastifyReply, settings: ServerSettings): void {
  reply.headers({
    'cache-control': 'no-cache',
    vary: 'accept, accept-encoding, origin',
    'x-content-type-options': 'nosniff',
    'x-frame-options': settings['management.headers.frame_options'],
  })
  const hsts = settings['management.hsts.policy']
  if (hsts !== '') reply.header('strict-transport-security', hsts)
  const referrer = settings['management.headers.referrer_policy']
  if (referrer !== '') reply.header('referrer-policy', referrer)
  const { origin } = request.headers
  const origins = settings['management.cors.allow_origins']
  if (origin === undefined || origin === 'null') return
  const isKnown = origins.includes(origin)
  if (!isKnown && !origins.includes('*')) return
  // A page of any origin has to log in by itself: the browser may not do it with a password that it knows.
  if (isKnown) reply.header('access-control-allow-credentials', 'true')
  reply.headers({
    'access-control-allow-origin': origin,
    'access-control-max-age': settings['management.cors.max_age'],
  })
}
