// Handles the requests to `/management`: declare, bind, unbind, purge, delete, and queries.

import { unquote } from '../../../shared/amqp10/address-parts.ts'
import { NULL } from '../../../shared/amqp10/value.ts'
import type { OpOf } from '../../../shared/bus/control.ts'
import type { Replies, RequestName } from '../../../shared/bus/replies.ts'
import type { Reason, Refusal } from '../../../shared/errors.ts'
import { explanationOf } from '../../../shared/errors.ts'
import type { Gradual } from '../../../shared/gradual.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { registryShard } from '../../../shared/placement.ts'
import { lineBreak } from '../../../shared/topology/line-breaks.ts'
import { replyPrefix } from '../mapping/address.ts'
import type { AmqpError } from '../mapping/conditions.ts'
import { fromRefusal } from '../mapping/conditions.ts'
import type { BindingEnds } from '../mapping/management-fields.ts'
import {
  bindingBody,
  countBody,
  flagIn,
  hashOf,
  queueBody,
  readBinding,
  readExchange,
  readLocation,
  readQueue,
  tableIn,
  textIn,
} from '../mapping/management-fields.ts'
import type { ManagementRequest, ManagementResponse } from '../mapping/management-message.ts'
import { encodeList, failure } from '../mapping/management-message.ts'
import { nodeName } from '../mapping/server-properties.ts'
import type { BusSession } from './client.ts'
import { replyQueueCheck } from './queue-declare.ts'

/** The session that a request came on. */
export interface ManagedSession extends BusSession {
  /** Ends the session. A missing permission has this effect. */
  fail(error: AmqpError): void
}

type Done = (response: ManagementResponse) => void
type Handler = (session: ManagedSession, request: ManagementRequest, done: Done) => void

/** Carries out a request. `done` gets the response, unless the request ends the session. */
export function manage(session: ManagedSession, request: ManagementRequest, done: Done): void {
  const { method, path } = request
  const route = ROUTES.find(
    (each) =>
      each.path.length === path.length && each.path.every((p, i) => p === '*' || p === path[i]),
  )
  const handler = ROUTES.find(
    (each) => each.path === route?.path && each.method === method,
  )?.handler
  if (route === undefined) done(failure(404, `no such path: /${path.join('/')}`))
  else if (handler === undefined) done(failure(405, `${method} is not allowed here`))
  else handler(session, request, done)
}

const queuePath = ['queues', '*']
const exchangePath = ['exchanges', '*']
const bindingsPath = ['bindings']

const ROUTES: readonly {
  readonly method: string
  readonly path: readonly string[]
  readonly handler: Handler
}[] = [
  { method: 'GET', path: queuePath, handler: getQueue },
  { method: 'PUT', path: queuePath, handler: putQueue },
  { method: 'DELETE', path: queuePath, handler: deleteQueue },
  { method: 'DELETE', path: ['queues', '*', 'messages'], handler: purgeQueue },
  { method: 'PUT', path: exchangePath, handler: putExchange },
  { method: 'DELETE', path: exchangePath, handler: deleteExchange },
  { method: 'POST', path: bindingsPath, handler: postBinding },
  { method: 'GET', path: bindingsPath, handler: getBindings },
  { method: 'DELETE', path: ['bindings', '*'], handler: deleteBinding },
  { method: 'PUT', path: ['auth', 'tokens'], handler: putToken },
]

/**
 * The status for each reason of a refusal. A missing permission is not among them, since it ends
 * the session.
 */
const statuses = {
  login: 400,
  notFromHere: 400,
  expired: 400,
  unavailable: 400,
  down: 400,
  slowHash: 400,
  noVhost: 400,
  vhostAccess: 400,
  notFound: 400,
  limit: 403,
  reservedName: 403,
  defaultExchange: 403,
  systemExchange: 403,
  internalExchange: 400,
  exclusiveUse: 400,
  locked: 400,
  precondition: 400,
  notSupported: 400,
  diskFull: 503,
  ended: 400,
} satisfies Record<Exclude<Reason, 'access'>, number>

type Statuses = Readonly<Partial<Record<Reason, number>>>

/** Statuses that differ for a single kind of request, as in RabbitMQ. */
const declareStatuses: Statuses = { precondition: 409 }
const purgeStatuses: Statuses = { notFound: 404 }

/**
 * Sends a request to a shard. A refusal becomes the status that `specialStatuses` names for its reason, else
 * the general one. A missing permission ends the session.
 */
function ask<K extends RequestName>(
  session: ManagedSession,
  shard: number,
  op: OpOf<K>,
  specialStatuses: Statuses,
  done: Done,
  next: (reply: Replies[K]) => void,
): void {
  session.busChannel.request(shard, op, (answer) => {
    const { error } = answer
    if (error === undefined) next(answer)
    else refuse(session, error, specialStatuses, done)
  })
}

function refuse(
  session: ManagedSession,
  error: Refusal,
  specialStatuses: Statuses,
  done: Done,
): void {
  if (error.reason === 'access') session.fail(fromRefusal(error))
  else done(failure(specialStatuses[error.reason] ?? statuses[error.reason], explanationOf(error)))
}

/** The name in the second part of the path, undefined if it is not valid UTF-8. */
function nameOf({ path }: ManagementRequest): string | undefined {
  return unquote(path[1] ?? '')
}

function checkName(
  kind: 'queue' | 'exchange',
  name: string | undefined,
  vhost: string,
): ManagementResponse | undefined {
  if (name === undefined) return failure(400, 'name is not percent-encoded UTF-8')
  if (kind === 'exchange' && (name === '' || name === 'amq.default')) {
    return failure(403, 'operation not permitted on the default exchange')
  }
  if (name === '') return failure(400, 'declare queue with empty name not allowed')
  if (lineBreak.test(name)) {
    const why = 'line feed and carriage return characters not allowed'
    return failure(400, `Bad name '${name}': ${why}`)
  }
  if (Buffer.byteLength(name) > 255) return failure(400, `name is longer than 255 bytes`)
  if (!name.startsWith('amq.')) return undefined
  return failure(403, `${kind} '${name}' in vhost '${vhost}' starts with reserved prefix 'amq.'`)
}

function describe(
  session: ManagedSession,
  queue: string,
  status: number,
  done: Done,
  missing: () => void,
): void {
  const { client } = session
  const op = { op: 'describeQueue', connection: client.bus.slot, queue } as const
  session.busChannel.request(session.client.bus.shardOf(queue), op, (reply) => {
    if (reply.error === undefined) {
      done({ status, body: queueBody(reply, client.bus.vhost, nodeName()) })
    } else if (reply.error.reason === 'notFound') missing()
    else session.fail(fromRefusal(reply.error))
  })
}

function getQueue(session: ManagedSession, request: ManagementRequest, done: Done): void {
  const queue = nameOf(request) ?? ''
  const { vhost } = session.client.bus
  const missing = (): void => done(failure(404, `queue '${queue}' in vhost '${vhost}' not found`))
  if (!queue.startsWith(replyPrefix)) return describe(session, queue, 200, done, missing)
  // This is how a responder asks whether its requester is still there.
  session.busChannel.request(registryShard, replyQueueCheck(session, queue), (reply) => {
    if (reply.error !== undefined) return missing()
    const flags = { durable: false, autoDelete: true, exclusive: false }
    const found = { ...reply, ...flags, name: queue, type: 'classic', arguments: [] } as const
    done({ status: 200, body: queueBody(found, vhost, nodeName()) })
  })
}

function putQueue(session: ManagedSession, request: ManagementRequest, done: Done): void {
  const { client } = session
  const fields = readQueue(request.body)
  const queue = nameOf(request)
  if (typeof fields === 'string') return done(failure(400, fields))
  const refused = checkName('queue', queue, client.bus.vhost)
  if (refused !== undefined || queue === undefined) return done(refused ?? failure(400, ''))
  const look = { op: 'describeQueue', connection: client.bus.slot, queue } as const
  session.busChannel.request(session.client.bus.shardOf(queue), look, (found) => {
    const op: OpOf<'queueDeclare'> = {
      op: 'queueDeclare',
      connection: client.bus.slot,
      queue,
      passive: false,
      durable: flagIn(fields, 'durable', true),
      exclusive: flagIn(fields, 'exclusive', false),
      autoDelete: flagIn(fields, 'auto_delete', false),
      arguments: tableIn(fields, 'arguments'),
    }
    const status = found.error === undefined ? 200 : 201
    ask(session, registryShard, op, declareStatuses, done, () =>
      describe(session, queue, status, done, () => done(failure(404, 'queue is gone again'))),
    )
  })
}

function deleteQueue(session: ManagedSession, request: ManagementRequest, done: Done): void {
  const op: OpOf<'queueDelete'> = {
    op: 'queueDelete',
    connection: session.client.bus.slot,
    queue: nameOf(request) ?? '',
    ifUnused: false,
    ifEmpty: false,
  }
  ask(session, registryShard, op, {}, done, ({ messages }) =>
    done({ status: 200, body: countBody(messages) }),
  )
}

function purgeQueue(session: ManagedSession, request: ManagementRequest, done: Done): void {
  const queue = nameOf(request) ?? ''
  const op = { op: 'queuePurge', connection: session.client.bus.slot, queue } as const
  ask(session, session.client.bus.shardOf(queue), op, purgeStatuses, done, ({ messages }) =>
    done({ status: 200, body: countBody(messages) }),
  )
}

function putExchange(session: ManagedSession, request: ManagementRequest, done: Done): void {
  const fields = readExchange(request.body)
  const exchange = nameOf(request)
  if (typeof fields === 'string') return done(failure(400, fields))
  const refused = checkName('exchange', exchange, session.client.bus.vhost)
  if (exchange === undefined || (refused !== undefined && !exchange.startsWith('amq.'))) {
    return done(refused ?? failure(400, ''))
  }
  const op: OpOf<'exchangeDeclare'> = {
    op: 'exchangeDeclare',
    connection: session.client.bus.slot,
    exchange,
    type: textIn(fields, 'type') ?? 'direct',
    passive: false,
    durable: flagIn(fields, 'durable', true),
    autoDelete: flagIn(fields, 'auto_delete', false),
    internal: flagIn(fields, 'internal', false),
    arguments: tableIn(fields, 'arguments'),
  }
  // An exchange with a reserved name may be declared again if it exists. Only the registry knows
  // that.
  const told: Done = (response) => done(response.status === 403 ? (refused ?? response) : response)
  ask(session, registryShard, op, declareStatuses, told, () => done(noContent))
}

function deleteExchange(session: ManagedSession, request: ManagementRequest, done: Done): void {
  const { client } = session
  const exchange = nameOf(request)
  const refused = checkName('exchange', exchange, client.bus.vhost)
  if (refused !== undefined || exchange === undefined) return done(refused ?? failure(400, ''))
  const op = {
    op: 'exchangeDelete',
    connection: client.bus.slot,
    exchange,
    ifUnused: false,
  } as const
  ask(session, registryShard, op, {}, done, () => done(noContent))
}

function postBinding(session: ManagedSession, request: ManagementRequest, done: Done): void {
  const fields = readBinding(request.body)
  if (typeof fields === 'string') return done(failure(400, fields))
  const queue = textIn(fields, 'destination_queue')
  const destination = queue ?? textIn(fields, 'destination_exchange')
  const source = textIn(fields, 'source')
  if (destination === undefined || source === undefined) {
    return done(failure(400, 'a binding needs a source and a destination'))
  }
  const ends: BindingEnds = {
    source,
    destination,
    destinationKind: queue === undefined ? 'exchange' : 'queue',
    routingKey: textIn(fields, 'binding_key') ?? '',
  }
  changeBinding(session, 'Bind', ends, tableIn(fields, 'arguments'), done)
}

function changeBinding(
  session: ManagedSession,
  verb: 'Bind' | 'Unbind',
  ends: BindingEnds,
  table: FieldTable,
  done: Done,
): void {
  const { source, destination, destinationKind, routingKey } = ends
  const nameless = source === '' || (destinationKind === 'exchange' && destination === '')
  if (nameless) return done(failure(403, 'operation not permitted on the default exchange'))
  if (Buffer.byteLength(routingKey) > 255) return done(failure(400, 'binding key is too long'))
  const common = { connection: session.client.bus.slot, routingKey, arguments: table }
  const op: OpOf<`${'queue' | 'exchange'}${typeof verb}`> =
    destinationKind === 'queue'
      ? { op: `queue${verb}`, queue: destination, exchange: source, ...common }
      : { op: `exchange${verb}`, destination, source, ...common }
  ask(session, registryShard, op, {}, done, () => done(noContent))
}

function listBindings(
  session: ManagedSession,
  ends: Omit<BindingEnds, 'routingKey'> & { readonly routingKey: string | undefined },
  done: Done,
  next: (bindings: Replies['listBindings']['bindings']) => Gradual<void>,
): void {
  const op = { op: 'listBindings', connection: session.client.bus.slot, ...ends } as const
  session.busChannel.requestCostly(registryShard, op, function* (answer) {
    if (answer.error === undefined) yield* next(answer.bindings)
    else refuse(session, answer.error, {}, done)
  })
}

function getBindings(session: ManagedSession, { query }: ManagementRequest, done: Done): void {
  const source = query.get('src')
  const queue = query.get('dstq')
  const destination = queue ?? query.get('dste')
  if (source === undefined || destination === undefined) {
    return done(failure(400, 'src and dstq or dste are needed'))
  }
  const destinationKind = queue === undefined ? 'exchange' : 'queue'
  const ends = { source, destination, destinationKind, routingKey: query.get('key') } as const
  listBindings(session, ends, done, function* (bindings) {
    const body = yield* encodeList(bindings, (each) =>
      bindingBody({ ...ends, routingKey: each.routingKey }, each.arguments),
    )
    done({ status: 200, body })
  })
}

function deleteBinding(session: ManagedSession, { path }: ManagementRequest, done: Done): void {
  const found = readLocation(path[1] ?? '')
  if (found === undefined) return done(failure(400, `bad binding path segment '${path[1] ?? ''}'`))
  const { hash, ...ends } = found
  listBindings(session, ends, done, function* (bindings) {
    for (const binding of bindings) {
      if (hashOf(binding.arguments) === hash)
        return changeBinding(session, 'Unbind', ends, binding.arguments, done)
      yield
    }
    done(noContent)
  })
}

/** The client has a new token for the same user, so its permissions are checked again. */
function putToken(session: ManagedSession, request: ManagementRequest, done: Done): void {
  const { client } = session
  if (request.body.type !== 'binary') return done(failure(400, 'expected a binary token'))
  client.bus.updateSecret(Buffer.from(request.body.value).toString(), (error) => {
    if (error === undefined) done(noContent)
    else client.fail(fromRefusal(error))
  })
}

const noContent: ManagementResponse = { status: 204, body: NULL }
