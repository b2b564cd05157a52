// Serves the metrics on a port of their own, by default without a login, as RabbitMQ does.

import { promisify } from 'node:util'
import { constants, gzip } from 'node:zlib'
import type { FastifyError, FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import fastify from 'fastify'
import type { Config } from '../../../shared/config/schema.ts'
import { compileSearchPattern } from '../../../shared/topology/name-matcher.ts'
import { checkAccess } from '../access.ts'
import { limitAnonymousRequests } from '../anonymous-requests.ts'
import type { Api } from '../api.ts'
import { queryOf } from '../api.ts'
import { badRequest } from '../api-error.ts'
import { authenticate } from '../authentication.ts'
import { askedMember } from '../cluster.ts'
import { noSchemas } from '../no-schemas.ts'
import { nodeName } from '../node-name.ts'
import { alarmsOfMember, readNodeStatus, statusOfMember } from '../node-status.ts'
import { answerError } from '../server.ts'
import type { Endpoint } from './report.ts'
import { Report } from './report.ts'
import { ScrapeLimit } from './scrape-limit.ts'

const compress = promisify(gzip)

export async function createMetricsServer(api: Api): Promise<FastifyInstance> {
  const config = api.host.settings as Config
  const path = config['prometheus.path'].replace(/\/+$/, '')
  const main = config['prometheus.return_per_object_metrics'] ? 'per-object' : 'aggregated'
  const server = fastify({
    ...noSchemas,
    routerOptions: { ignoreTrailingSlash: true },
    forceCloseConnections: true,
  })
  limitAnonymousRequests(server, config['management.tcp.request_timeout'])
  server.setErrorHandler((error: FastifyError, _request, reply) => answerError(api, error, reply))
  server.addHook('onRequest', async ({ raw }) => {
    api.host.catchUp()
    await api.catalog.loaded
    if (config['prometheus.authentication.enabled']) {
      checkAccess(await authenticate(api.host, undefined, raw), 'monitoring')
      api.host.onRequestAuthenticated(raw.socket)
    }
    await api.statistics.written.haveCaughtUp()
  })
  server.setNotFoundHandler((_request, reply) =>
    reply.code(404).send({ error: 'Object Not Found', reason: 'Not Found' }),
  )
  const limit = new ScrapeLimit()
  const serve = (endpoint: Endpoint) => (request: FastifyRequest, reply: FastifyReply) => {
    const run = (): Promise<FastifyReply> => answer(api, endpoint, request, reply)
    return endpoint === 'per-object' || endpoint === 'detailed' ? limit.run(reply, run) : run()
  }
  server.get(path === '' ? '/' : path, serve(main))
  for (const endpoint of ['per-object', 'detailed', 'memory-breakdown'] as const)
    server.get(`${path}/${endpoint}`, serve(endpoint))
  await server.ready()
  return server
}

async function answer(
  api: Api,
  endpoint: Endpoint,
  request: FastifyRequest,
  reply: FastifyReply,
): Promise<FastifyReply> {
  const text = await reportFor(api, endpoint, request)
  reply.headers({ 'content-type': 'text/plain; version=0.0.4', vary: 'accept-encoding' })
  if (!/\bgzip\b/.test(request.headers['accept-encoding'] ?? '')) return reply.send(text)
  // Most of the text repeats itself: the fastest level makes it a tenth as long.
  const compressed = await compress(text, { level: constants.Z_BEST_SPEED })
  return reply.header('content-encoding', 'gzip').send(compressed)
}

async function reportFor(api: Api, endpoint: Endpoint, request: FastifyRequest): Promise<Buffer> {
  const report = new Report(api, endpoint, endpoint === 'detailed' ? queueTest(request) : undefined)
  report.writeMembers()
  const asked = askedMember(api.host, request.raw)
  // The leader has all queues. If each node reported them, sums over the nodes would count them several times.
  if (asked !== undefined && asked.name !== nodeName) {
    const own = statusOfMember(asked)
    if (own !== undefined) report.writeNode(own, processFamiliesFor(endpoint, request))
    report.writeIdentity(request.raw)
    return report.finish()
  }
  // The alarms in effect may be those of other nodes, which report them themselves.
  const status = { ...(await readNodeStatus(api.host)), ...(asked && alarmsOfMember(asked)) }
  const vhosts = [...api.topology.vhosts.values()]
  if (endpoint === 'detailed') {
    const { family, vhost } = queryOf(request)
    const families = valuesOf(family)
    const names = valuesOf(vhost)
    const wanted = names.size === 0 ? vhosts : vhosts.filter(({ name }) => names.has(name))
    report.writeNode(status, families)
    await report.writeObjects(wanted, families)
    report.writeQueueLatencies(wanted, families)
    await report.writeLags(wanted, families)
    report.writeDeclared(wanted, families)
    await report.writeClients(wanted, families)
  } else if (endpoint === 'memory-breakdown') report.writeMemory()
  else {
    report.writeNode(status, undefined)
    report.writeTraffic()
    report.writeLatencies()
    await report.writeProblems()
    await report.writeStandby()
    await report.writeLinks()
    await report.writeLags(vhosts, undefined)
    if (endpoint === 'aggregated') report.writeSums()
    else {
      await report.writeObjects(vhosts, undefined)
      await report.writeClients(vhosts, undefined)
    }
  }
  report.writeIdentity(request.raw)
  return report.finish()
}

/** These are about one process, so every node of a cluster has its own. */
const processFamilies = ['node_coarse_metrics', 'node_metrics', 'alarm_metrics']

function processFamiliesFor(endpoint: Endpoint, request: FastifyRequest): ReadonlySet<string> {
  if (endpoint === 'memory-breakdown') return new Set()
  const wanted = valuesOf(queryOf(request)['family'])
  return new Set(processFamilies.filter((name) => endpoint !== 'detailed' || wanted.has(name)))
}

function queueTest(request: FastifyRequest): ((name: string) => boolean) | undefined {
  const { queue = '' } = queryOf(request)
  if (typeof queue !== 'string') throw badRequest('the parameter queue can be given only once')
  if (queue === '') return undefined
  const matcher = compileSearchPattern(queue)
  if ('test' in matcher) return (name) => matcher.test(name)
  throw badRequest(`the parameter queue is no pattern: ${matcher.problem}`)
}

/** The values of a parameter that may be there many times. */
function valuesOf(parameter: unknown): ReadonlySet<string> {
  return new Set([parameter ?? []].flat().map(String))
}
