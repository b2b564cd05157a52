// Virtual hosts.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import { isMigrating } from '../../../shared/links/migration.ts'
import type { QueueTypeName } from '../../../shared/queue-settings.ts'
import type { VhostRecord } from '../../../shared/topology/records.ts'
import { visibleVhosts } from '../access.ts'
import type { Api, Query } from '../api.ts'
import { answerDone, answerPut, bodyOf, listFor, paramsOf, queryOf } from '../api.ts'
import { badRequest, wrongField } from '../api-error.ts'
import { booleanOf, textOf } from '../body-fields.ts'
import { isNode } from '../cluster.ts'
import { expectationOf } from '../conditions.ts'
import { declaredMarkOf, markCondition } from '../declared-marks.ts'
import type { Json } from '../lists/list.ts'
import { objectFor } from '../lists/object.ts'
import { inOrderOf } from '../lists/order.ts'
import { nodeName } from '../node-name.ts'
import { readListSpans, readSpans } from '../statistics/spans.ts'
import type { Spans } from '../statistics/statistics.ts'
import { wordsOf } from '../words.ts'

const administrator = { config: { access: 'administrator' } } as const

export function addVhostRoutes(server: FastifyInstance, api: Api): void {
  server.get('/api/vhosts', { config: { access: 'management' } }, async (request) => {
    const spans = readListSpans(queryOf(request))
    return listFor(request, {
      items: inOrderOf(visibleVhosts(api.topology, request.user), ({ name }) => name),
      nameOf: ({ name }) => name,
      render: (vhost) => renderVhost(api, vhost, spans),
    })
  })

  server.get('/api/vhosts/:vhost', administrator, (request, reply) =>
    reply.send(
      objectFor(request, {
        ...renderVhost(api, api.vhostOf(request), readSpans(queryOf(request))),
        mark: declaredMarkOf(api.vhostOf(request)),
      }),
    ),
  )

  server.put('/api/vhosts/:vhost', administrator, async (request, reply) => {
    const vhost = paramsOf(request)['vhost'] as string
    const isNew = !api.topology.vhosts.has(vhost)
    const body = bodyOf(request)
    // Without the field, the vhost is traced or not, as before.
    const traced =
      body['tracing'] === undefined ? undefined : booleanOf(body['tracing'], false, 'tracing')
    const op = isNew ? 'addVhost' : 'changeVhost'
    await api.command({ op, name: vhost, ...readVhost(body), ...expectationOf(request) })
    if (traced !== undefined) await api.command({ op: 'traceVhost', name: vhost, traced })
    const user = request.user.name
    if (isNew && request.user.grant === undefined && api.topology.users.has(user)) {
      const all = { configure: '.*', write: '.*', read: '.*' }
      await api.command({ op: 'setPermissions', user, vhost, ...all })
    }
    return answerPut(reply, isNew)
  })

  server.delete('/api/vhosts/:vhost', administrator, async (request, reply) => {
    const vhost = api.vhostOf(request)
    await api.command({ op: 'deleteVhost', name: vhost.name, ...markCondition(request, vhost) })
    return answerDone(reply)
  })

  const protect = async (request: FastifyRequest, isProtected: boolean): Promise<void> => {
    const { name } = api.vhostOf(request)
    await api.command({ op: 'changeVhost', name, isProtected })
  }
  const protection = '/api/vhosts/:vhost/deletion/protection'
  server.post(protection, administrator, async (request, reply) => {
    await protect(request, true)
    return answerDone(reply)
  })
  server.delete(protection, administrator, async (request, reply) => {
    await protect(request, false)
    return answerDone(reply)
  })

  // A vhost is there as long as its node runs, so there is never one to start.
  server.post('/api/vhosts/:vhost/start/:node', administrator, async (request, reply) => {
    const { node, vhost } = paramsOf(request) as { node: string; vhost: string }
    if (!isNode(api.host, node)) throw badRequest(`Unknown node: ${node}`)
    if (!api.topology.vhosts.has(vhost)) throw badRequest(`no vhost '${vhost}'`)
    return answerDone(reply)
  })
}

function renderVhost(
  { host, settings, statistics, topology }: Api,
  vhost: VhostRecord,
  spans: Spans,
): Json {
  const { description, isProtected, name, tags } = vhost
  const type = vhost.defaultQueueType ?? settings.default_queue_type
  const { lengths, messageStats } = statistics.ofVhosts([vhost], spans)
  const states = host.members.map((node) => [
    node.name,
    node.role === 'down' ? 'nodedown' : 'running',
  ])
  return {
    name,
    description,
    tags,
    default_queue_type: type,
    metadata: {
      description,
      tags,
      default_queue_type: type,
      ...(isProtected && { protected_from_deletion: true }),
    },
    protected_from_deletion: isProtected,
    tracing: vhost.traced,
    ...(isMigrating(topology.globalParameters, name) && { migrating: true }),
    cluster_state: { [nodeName]: 'running', ...Object.fromEntries(states) },
    ...lengths,
    message_stats: messageStats,
  }
}

const queueTypes: readonly string[] = ['classic', 'quorum', 'stream'] satisfies QueueTypeName[]

/** What a PUT does not name is cleared, but for the type of queues and the protection. */
function readVhost(body: Query): {
  readonly description: string
  readonly tags: readonly string[]
  readonly defaultQueueType: QueueTypeName | undefined
  readonly isProtected: boolean | undefined
} {
  const isProtected = body['protected_from_deletion']
  return {
    description: textOf(body['description'], 'description') ?? '',
    tags: wordsOf(body['tags']),
    // RabbitMQ 3.11 had the other name.
    defaultQueueType: readQueueType(body['default_queue_type'] ?? body['defaultqueuetype']),
    isProtected: typeof isProtected === 'boolean' ? isProtected : undefined,
  }
}

function readQueueType(type: unknown): QueueTypeName | undefined {
  if (type === undefined || type === null || type === 'undefined') return undefined
  if (type === '') throw badRequest('default_queue_type must not be an empty string')
  if (!queueTypes.includes(String(type)))
    throw wrongField('default_queue_type', 'classic, quorum or stream', type)
  return type as QueueTypeName
}
