// Queues and streams.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import { QueueColumn } from '../../../shared/statistics/columns.ts'
import { effectiveDefinition } from '../../../shared/topology/policy-assignment.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { Api } from '../api.ts'
import { answerDone, answerPut, bodyOf, listFor, paramsOf, queryOf } from '../api.ts'
import { badRequest, noSuch, notFound } from '../api-error.ts'
import { argumentsOf, tableToJson } from '../arguments.ts'
import { bindingsTo, inBindingOrder, listOfBindings } from '../bindings/binding-list.ts'
import { booleanOf, requireFields, shortTextOf, textOf } from '../body-fields.ts'
import { consumerDetails } from '../clients/consumers.ts'
import { holdersOf, isDown, placeOf } from '../groups.ts'
import type { Json } from '../lists/list.ts'
import { objectFor } from '../lists/object.ts'
import { effectiveSettings } from '../queue-settings.ts'
import { queueNumber } from '../statistics/message-stats.ts'
import { readListSpans, readSpans } from '../statistics/spans.ts'
import type { Spans } from '../statistics/statistics.ts'

const management = { config: { access: 'management' } } as const
const withConsumers = { config: { access: 'management', listsClients: true } } as const
const administrator = { config: { access: 'administrator' } } as const

export function addQueueRoutes(server: FastifyInstance, api: Api): void {
  const list = async (request: FastifyRequest): Promise<unknown> => {
    const { user } = paramsOf(request)
    const all = api.listOfOpen(request, ({ queues }) => api.catalog.inOrder(queues))
    const spans = readListSpans(queryOf(request))
    return listFor(request, {
      items: user === undefined ? all : all.filter(({ creator }) => creator === user),
      nameOf: ({ name }) => name,
      render: (queue) => renderQueue(api, queue, spans),
      keyOf: (field) => {
        if (field === 'name') return ({ name }) => name
        if (field === 'condition') return (queue) => conditionOf(api, queue)
        const read = queueNumber(field)
        return read && ((queue) => read(api.statistics.queueCounters(queue)))
      },
    })
  }
  server.get('/api/queues', management, list)
  server.get('/api/users/:user/queues', management, list)
  server.get('/api/queues/detailed', management, list)
  server.get('/api/queues/:vhost', management, list)
  server.get('/api/queues/:vhost/:queue/bindings', management, (request, reply) => {
    const queue = api.openVhostOf(request).queues.get(paramsOf(request)['queue'] as string)
    const bindings = queue === undefined ? [] : bindingsTo(queue)
    return reply.send(listFor(request, listOfBindings(inBindingOrder(bindings))))
  })

  server.get('/api/queues/:vhost/:queue', withConsumers, async (request) => {
    const queue = queueOf(api, request)
    const consumers = await consumerDetails(api, queue)
    const { operatorPolicy, policy } = queue
    return objectFor(request, {
      ...renderQueue(api, queue, readSpans(queryOf(request))),
      policy: policy?.name ?? null,
      operator_policy: operatorPolicy?.name ?? null,
      effective_settings: effectiveSettings(queue, api.settings.consumer_timeout),
      ...preferredConsumers(queue, consumers),
      // RabbitMQ has it for classic queues only.
      ...(queue.type === 'classic' && { idle_since: timeText(api.statistics.idleSince(queue)) }),
      // Nothing leaves a stream, so it has no such times.
      ...(queue.type !== 'stream' && { latency: api.statistics.latencyOfQueue(queue) }),
      consumer_details: consumers,
      holders: api.host.members.length > 0 ? renderHolders(api, queue) : undefined,
      permissions: {
        ...(await api.permissionsFor(request, 'queue', queue)),
        // A message that is published straight to a queue goes through the default exchange.
        publish: (await api.permissionsFor(request, 'exchange', { ...queue, name: '' })).write,
      },
    })
  })

  server.get('/api/queues/quorum/:vhost/:queue/status', management, (request, reply) => {
    const queue = queueOf(api, request)
    const { type } = queue
    if (type === 'quorum') return reply.send(memberStatus(api, queue))
    const reason = type === 'classic' ? 'classic_queue_not_supported' : 'not_quorum_queue'
    return reply.code(503).send({ status: 'failed', reason })
  })

  // RabbitMQ had actions for mirrored queues, and still has the endpoint.
  server.post('/api/queues/:vhost/:queue/actions', administrator, (request) => {
    knownQueue(api, request)
    const body = bodyOf(request)
    requireFields(body, ['action'])
    throw badRequest(`there is no action '${body['action']}'`)
  })

  addQueueDeclarations(server, api)
}

function renderHolders({ host }: Api, queue: QueueRecord): Json[] {
  return holdersOf(host, queue).map(({ name, role, isInSync }) => ({
    name,
    role,
    in_sync: isInSync,
  }))
}

/** The status of the members of a quorum queue. RabbitMQ says `noproc` of one that is down. */
function memberStatus({ host }: Api, queue: QueueRecord): object[] {
  return holdersOf(host, queue).map(({ name, role, isNew }) => ({
    'Node Name': name,
    'Raft State': role === 'down' ? 'noproc' : role,
    Membership: isNew ? 'promotable' : 'voter',
  }))
}

function addQueueDeclarations(server: FastifyInstance, api: Api): void {
  server.put('/api/queues/:vhost/:queue', management, (request, reply) =>
    api.inVhost(request, async (session, vhost) => {
      const queue = shortTextOf(paramsOf(request)['queue'], 'the name of a queue')
      const body = bodyOf(request)
      const isNew = !vhost.queues.has(queue)
      await session.ask<'queueDeclare'>({
        op: 'queueDeclare',
        queue,
        passive: false,
        exclusive: false,
        durable: booleanOf(body['durable'], true, 'durable'),
        autoDelete: booleanOf(body['auto_delete'], false, 'auto_delete'),
        arguments: argumentsOf(body),
      })
      return answerPut(reply, isNew)
    }),
  )

  server.delete('/api/queues/:vhost/:queue', management, (request, reply) =>
    api.inVhost(request, async (session) => {
      const { name } = queueOf(api, request)
      const query = queryOf(request)
      const mark = textOf(query['mark'], 'mark')
      const withLater = booleanOf(query['with-later'], false, 'with-later')
      await session.ask<'queueDelete'>({
        op: 'queueDelete',
        queue: name,
        ifUnused: query['if-unused'] === 'true',
        ifEmpty: query['if-empty'] === 'true',
        ...(mark !== undefined && { ifMarked: { mark, withLater } }),
      })
      return answerDone(reply)
    }),
  )
}

/** The queue that a POST is about. RabbitMQ's 404 is another one there. */
export function knownQueue(api: Api, request: FastifyRequest): QueueRecord {
  const queue = api.openVhostOf(request).queues.get(paramsOf(request)['queue'] as string)
  if (queue === undefined) throw noSuch('queue', paramsOf(request)['queue'])
  return queue
}

/** The queue that the path names. */
export function queueOf(api: Api, request: FastifyRequest): QueueRecord {
  const queue = api.openVhostOf(request).queues.get(paramsOf(request)['queue'] as string)
  if (queue === undefined) throw notFound()
  return queue
}

/** As RabbitMQ writes times: `2026-01-31T12:00:00.000+00:00`. */
function timeText(ms: number): string {
  return new Date(ms).toISOString().replace('Z', '+00:00')
}

/** Which consumer has a queue to itself, or is the active one of several. RabbitMQ's streams lack these fields. */
function preferredConsumers({ type }: QueueRecord, consumers: readonly Json[]): Json {
  if (type === 'stream') return {}
  const tagOf = (isPreferred: (consumer: Json) => boolean): unknown =>
    consumers.find(isPreferred)?.['consumer_tag'] ?? null
  return {
    single_active_consumer_tag: tagOf((each) => each['activity_status'] === 'single_active'),
    ...(type === 'classic' && {
      exclusive_consumer_tag: tagOf((each) => each['exclusive'] === true),
    }),
  }
}

type QueueState = 'down' | 'paused' | 'running'

function stateOf({ host }: Api, queue: QueueRecord): QueueState {
  if (isDown(host, queue)) return 'down'
  return queue.paused ? 'paused' : 'running'
}

/** Says more than RabbitMQ's `state`, whose values scripts rely on. What needs a look is sorted first. */
function conditionOf(api: Api, queue: QueueRecord): QueueState | 'no_consumer' {
  const state = stateOf(api, queue)
  // A stream keeps its messages whoever reads them.
  if (state !== 'running' || queue.type === 'stream') return state
  const counters = api.statistics.queueCounters(queue)
  const isLeft =
    counters.value(QueueColumn.ready) > 0 && counters.value(QueueColumn.consumers) === 0
  return isLeft ? 'no_consumer' : 'running'
}

function renderQueue(api: Api, queue: QueueRecord, spans: Spans): Json {
  const { autoDelete, durable, name, operatorPolicy, owner, policy, type, vhost } = queue
  const { alteration } = queue.settings
  return {
    name,
    vhost: vhost.name,
    type,
    durable,
    auto_delete: autoDelete,
    exclusive: owner !== undefined,
    arguments: tableToJson(queue.arguments),
    earlier_arguments: alteration?.earlier.length ? alteration.earlier.map(tableToJson) : undefined,
    sorting: alteration?.isUnsorted || undefined,
    state: stateOf(api, queue),
    condition: conditionOf(api, queue),
    policy: policy?.name,
    operator_policy: operatorPolicy?.name,
    effective_policy_definition: effectiveDefinition(queue),
    dead_letter_exchange: queue.settings.deadLetterExchange,
    dead_letter_routing_key: queue.settings.deadLetterRoutingKey,
    ...placeOf(api.host, queue),
    ...api.statistics.ofQueue(queue, spans),
  }
}
