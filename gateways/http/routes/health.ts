// Health checks, as load balancers and monitoring ask for them: 200 if all is well, else 503 and what is wrong.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import { Alarm, NodeWord } from '../../../shared/bus/link.ts'
import { serviceListeners } from '../../../shared/config/services.ts'
import { compileSearchPattern } from '../../../shared/topology/name-matcher.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { Access } from '../access.ts'
import { seesVhost, visibleVhost } from '../access.ts'
import type { Api } from '../api.ts'
import { paramsOf } from '../api.ts'
import { badRequest, notFound } from '../api-error.ts'
import {
  askedMember,
  askedNode,
  clusterNodeOf,
  isNode,
  listenersOf,
  memberNamed,
  nodesWithAlarm,
} from '../cluster.ts'
import { criticalGroups, groupNames, groupOf, isCriticalNode, leaderOf } from '../groups.ts'
import { certificatesOf, expiriesBefore, periodMs } from '../health/certificates.ts'
import { protocolOf } from '../health/protocol-names.ts'
import type { Json } from '../lists/list.ts'
import { alarmsOfMember } from '../node-status.ts'

interface Finding {
  /** Undefined: nothing is. */
  readonly wrong?: string | undefined
  /** Further fields of the answer. */
  readonly facts?: Json
}

type Check = (api: Api, request: FastifyRequest) => Finding | Promise<Finding>

const fine: Finding = {}
const namedQueuesMax = 100

export function addHealthRoutes(server: FastifyInstance, api: Api): void {
  for (const [path, check] of Object.entries(checks)) {
    addCheck(server, api, `/api/health/checks/${path}`, 'management', check)
  }
  for (const [path, check] of Object.entries(monitoringChecks)) {
    addCheck(server, api, `/api/health/checks/${path}`, 'monitoring', check)
  }
  for (const [path, check] of Object.entries(openChecks)) {
    addCheck(server, api, `/api/health/checks/${path}`, undefined, check)
  }
  addCheck(server, api, '/api/healthchecks/node', 'management', checkNode)
  addCheck(server, api, '/api/healthchecks/node/:node', 'management', checkNode)
  addCheck(server, api, '/api/aliveness-test/:vhost', 'management', checkVhost)
}

function addCheck(
  server: FastifyInstance,
  api: Api,
  path: string,
  access: Access | undefined,
  check: Check,
): void {
  const options = access === undefined ? {} : { config: { access } }
  server.get(path, options, async (request, reply) => {
    const { facts, wrong } = await check(api, request)
    if (wrong === undefined) return { status: 'ok', ...facts }
    return reply.code(503).send({ status: 'failed', reason: wrong, ...facts })
  })
}

const checks: Readonly<Record<string, Check>> = {
  alarms: (api) => checkAlarms(alarmsOf(api), 'in the cluster'),
  'local-alarms': (api, { raw }) => checkAlarms(alarmsOn(api, askedNode(raw)), 'on the node'),
  'certificate-expiration/:within/:unit': checkCertificates,
  'port-listener/:port': checkPort,
  'protocol-listener/:protocols': checkProtocols,
  // A vhost is there as long as its node runs.
  'virtual-hosts': () => fine,
  'quorum-queues-without-elected-leaders/vhost/:vhost': checkLeaders,
  'quorum-queues-without-elected-leaders/vhost/:vhost/pattern/:pattern': checkLeaders,
  'node-is-quorum-critical': checkQuorum,
  'metadata-store/initialized': () => fine,
  'metadata-store/initialized/with-data': ({ topology }) =>
    topology.vhosts.size > 0
      ? fine
      : {
          wrong: 'Metadata store has not yet been initialized: it reports to have no virtual hosts',
        },
}

/** These name queues of every vhost. */
const monitoringChecks: Readonly<Record<string, Check>> = {
  'quorum-queues-without-elected-leaders/all-vhosts': checkLeaders,
  'quorum-queues-without-elected-leaders/all-vhosts/pattern/:pattern': checkLeaders,
}

/** Load balancers ask for these without a login. */
const openChecks: Readonly<Record<string, Check>> = {
  'is-in-service': checkService,
  'below-node-connection-limit': checkConnections,
  'ready-to-serve-clients': (api, request) => {
    const service = checkService(api, request)
    if (service.wrong !== undefined) return service
    const serves = askedListeners(api, request).some(({ protocol }) =>
      /^amqp(\/ssl)?$/.test(protocol),
    )
    return serves ? checkConnections(api) : { wrong: 'no active listeners for AMQP/AMQPS' }
  },
  'node-is-in-sync': checkSync,
  'reached-target-cluster-size': ({ host }) => {
    const down = host.members.filter(({ role }) => role === 'down').map(({ name }) => name)
    return down.length === 0 ? fine : { wrong: `nodes are down: ${down.join(', ')}` }
  },
}

function askedListeners({ host }: Api, { raw }: FastifyRequest): Api['host']['listening'] {
  return listenersOf(host, askedNode(raw))
}

/** A drained node has closed its ports for messaging. */
function activeListeners(api: Api, request: FastifyRequest): Api['host']['listening'] {
  const all = askedListeners(api, request)
  if (askedMember(api.host, request.raw)?.inService !== false) return all
  return all.filter(({ protocol }) =>
    serviceListeners.http.some((row) => row.protocol === protocol),
  )
}

interface NodeAlarm {
  readonly node: string
  readonly resource: string
}

/** The alarms that block publishers. */
function alarmsOf({ host }: Api): NodeAlarm[] {
  const alarms = Atomics.load(host.port.nodeWords, NodeWord.alarms)
  return Object.entries(Alarm)
    .filter(([, bit]) => (alarms & bit) !== 0)
    .flatMap(([resource]) => nodesWithAlarm(host, resource).map((node) => ({ node, resource })))
}

/**
 * Neither source has them all. A follower that has fallen out of sync blocks nobody, and a leader whose writes
 * fail blocks publishers although its disk is not low.
 */
function alarmsOn(api: Api, node: string): NodeAlarm[] {
  const member = memberNamed(api.host, node)
  const told = member && alarmsOfMember(member)
  const blocking = alarmsOf(api)
    .filter((each) => each.node === node)
    .map(({ resource }) => resource)
  return (['memory', 'disk'] as const)
    .filter((resource) => told?.[`${resource}Alarm`] || blocking.includes(resource))
    .map((resource) => ({ node, resource }))
}

function checkAlarms(alarms: readonly NodeAlarm[], where: string): Finding {
  return alarms.length === 0
    ? fine
    : { wrong: `There are alarms in effect ${where}`, facts: { alarms } }
}

function checkNode(api: Api, request: FastifyRequest): Finding {
  const { node = askedNode(request.raw) } = paramsOf(request)
  if (!isNode(api.host, node)) throw notFound()
  if (memberNamed(api.host, node)?.role === 'down') return { wrong: `node ${node} is down` }
  const alarms = alarmsOn(api, node).map(({ resource }) => resource)
  return alarms.length === 0 ? fine : { wrong: `resource alarm(s) in effect: ${alarms.join(', ')}` }
}

/** Opens a connection in the name of who asks. */
function checkVhost(api: Api, request: FastifyRequest): Promise<Finding> {
  return api.inVhost(request, async () => fine)
}

async function checkCertificates(api: Api, request: FastifyRequest): Promise<Finding> {
  const { unit, within } = paramsOf(request) as { unit: string; within: string }
  const period = periodMs(within, unit)
  if (typeof period === 'string') throw badRequest(period)
  const listeners = askedListeners(api, request).filter(({ protocol }) => isEncrypted(protocol))
  if (listeners.length === 0) return fine
  const node = askedNode(request.raw)
  const files = await certificatesOf(api, node)
  const servers = files.filter(({ hasAuthorities }) => !hasAuthorities)
  const authorities = files.filter(({ hasAuthorities }) => hasAuthorities)
  const time = api.host.wall() + period
  const expiries = expiriesBefore(servers, time)
  const authorityExpiries = expiriesBefore(authorities, time)
  if (expiries.length + authorityExpiries.length === 0) return fine
  const expired = listeners.map(({ address, port, protocol }) => ({
    node,
    protocol,
    interface: address,
    port,
    certfile: servers[0]?.file,
    cacertfile: authorities[0]?.file ?? '',
    certfile_expires_on: expiries,
    cacertfile_expires_on: authorityExpiries,
  }))
  return { wrong: 'Certificates expiring', facts: { expired } }
}

function isEncrypted(protocol: string): boolean {
  return protocol.endsWith('/ssl') || protocol.startsWith('https')
}

function checkPort(api: Api, request: FastifyRequest): Finding {
  const text = paramsOf(request)['port'] as string
  if (!/^\d+$/.test(text)) throw badRequest('Invalid port')
  const port = Number(text)
  const ports = [...new Set(activeListeners(api, request).map((each) => each.port))]
  if (ports.includes(port)) return { facts: { port } }
  return { wrong: 'No active listener', facts: { missing: port, ports } }
}

function checkProtocols(api: Api, request: FastifyRequest): Finding {
  const wanted = (paramsOf(request)['protocols'] as string).split(',').map(protocolOf)
  const protocols = [...new Set(activeListeners(api, request).map(({ protocol }) => protocol))]
  const missing = [...new Set(wanted)].filter((protocol) => !protocols.includes(protocol))
  if (missing.length === 0) return { facts: { protocols } }
  return { wrong: 'No active listener', facts: { missing, protocols } }
}

function checkQuorum({ host, topology }: Api, { raw, user }: FastifyRequest): Finding {
  const node = clusterNodeOf(raw)
  if (node === undefined) return { facts: { reason: 'single node cluster' } }
  const member = memberNamed(host, node)
  if (member === undefined) return { wrong: `the leader does not know node ${node} as a member` }
  const groups = criticalGroups(host.members, member)
  const stopsAll = isCriticalNode(host.members, member)
  if (!stopsAll && groups.length === 0) return fine
  const queues = topology.queuesById
    .values()
    .filter((queue) => stopsAll || groups.includes(groupOf(host, queue)))
    .filter(({ vhost }) => seesVhost(topology, user, vhost.name))
  return {
    wrong: `${stopsAll ? 'the cluster' : groupNames(groups)} would have no majority if node ${node} stopped`,
    facts: { shard_groups: groups, queues: namedQueues(queues) },
  }
}

/** Only a few are named, since there may be many. */
function namedQueues(queues: IteratorObject<QueueRecord>): Json[] {
  return queues
    .take(namedQueuesMax)
    .map(({ name, type, vhost }) => ({ name, virtual_host: vhost.name, type }))
    .toArray()
}

/** The problem itself may name files, so only `/api/nodes` tells it. */
function checkSync({ host }: Api, { raw }: FastifyRequest): Finding {
  if (clusterNodeOf(raw) === undefined) return fine
  const member = askedMember(host, raw)
  if (member !== undefined && member.problem === undefined) return fine
  return { wrong: 'this node does not count for the majority, and warren cluster status says why' }
}

/** During a takeover, the queues of one group of shards have no leader. */
function checkLeaders({ host, topology }: Api, request: FastifyRequest): Finding {
  const { vhost, pattern = '' } = paramsOf(request)
  if (vhost !== undefined) visibleVhost(topology, request.user, vhost)
  const matcher = compileSearchPattern(pattern)
  if ('problem' in matcher) throw badRequest(matcher.problem)
  const queues = [...topology.queuesById.values()]
    .filter((queue) => queue.type === 'quorum' && leaderOf(host, queue) === undefined)
    .filter((queue) => queue.vhost.name === (vhost ?? queue.vhost.name) && matcher.test(queue.name))
  if (queues.length === 0) return fine
  const facts = { queues: namedQueues(queues.values()) }
  return { wrong: 'Detected quorum queues without an elected leader', facts }
}

function checkService({ host }: Api, { raw }: FastifyRequest): Finding {
  if (Atomics.load(host.port.nodeWords, NodeWord.hungThreads) > 0)
    return { wrong: 'a thread of the broker hangs, and the log names it' }
  const isRunning = Atomics.load(host.port.nodeWords, NodeWord.shutdown) === 0
  if (askedMember(host, raw)?.inService ?? isRunning) return fine
  return { wrong: 'this rabbit node is not currently available to serve' }
}

function checkConnections(api: Api): Finding {
  const max = api.settings.max_connections
  if (max === Number.POSITIVE_INFINITY) return fine
  const { connections } = api.statistics.clientCounts()
  if (connections < max) return fine
  return { wrong: 'node connection limit is reached', facts: { connections } }
}
