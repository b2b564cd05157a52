// Decides queue.bind, queue.unbind, exchange.bind and exchange.unbind.

import type { Refusal } from '../../../shared/errors.ts'
import { channelRefusal } from '../../../shared/errors.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { stripLineBreaks } from '../../../shared/topology/line-breaks.ts'
import type { Principal, UserDirectory } from '../../../shared/topology/permissions.ts'
import {
  checkAccess,
  checkTopicAccess,
  hasTopicPermissions,
} from '../../../shared/topology/permissions.ts'
import type { ExchangeRecord, RouteTarget, VhostRecord } from '../../../shared/topology/records.ts'
import { checkSameIds } from '../../../shared/topology/same-ids.ts'
import { bindingIdentity, isPacketIdBinding } from '../../../shared/topology/topology.ts'
import type { BindingChange } from '../../../shared/topology/topology-change.ts'
import { exchangeTypeOf } from '../routing/exchange-types.ts'
import { exchangesLeftUnused } from './cascade.ts'
import type { Decision, RegistryContext } from './decision.ts'
import { decided, refused, unchanged } from './decision.ts'
import { DIRECT_REPLY_TO } from './names.ts'
import {
  checkExclusive,
  defaultExchangeRefusal,
  noExchange,
  noQueue,
  preconditionFailed,
} from './refusals.ts'
import type { Actor, ExchangeBinding, QueueBinding } from './registry-op.ts'

interface BindingEnds {
  readonly source: string
  readonly kind: 'queue' | 'exchange'
  readonly destination: string
  /** Undefined stands for all keys. */
  readonly routingKey: string | undefined
}

/** What is the same in all four requests. */
interface BindingRequest extends BindingEnds {
  readonly routingKey: string
  readonly arguments: FieldTable
}

/** Makes a binding. Nothing changes if it exists already. */
export function bind(
  context: RegistryContext,
  vhost: VhostRecord,
  op: QueueBinding | ExchangeBinding,
  actor: Actor,
): Decision {
  const request = requestOf(op)
  const denied = checkBindingAccess(context.topology.users, vhost, request, actor)
  if (denied !== undefined) return refused(denied)
  const source = vhost.exchanges.get(request.source)
  if (source === undefined) return refused(noExchange(request.source, vhost.name))
  const target = targetOf(vhost, request)
  if (target === undefined) return refused(noTarget(vhost, request))
  const draft = {
    routingKey: request.routingKey,
    arguments: request.arguments,
    queueType: target.kind === 'queue' ? target.type : undefined,
  }
  const wrong = exchangeTypeOf(source.type)?.checkBinding(draft, source.arguments)
  if (typeof wrong === 'string') return refused(preconditionFailed(wrong))
  if (wrong !== undefined) return refused(preconditionFailed(...wrong))
  const locked = target.kind === 'queue' ? checkExclusive(target, actor.owner) : undefined
  if (locked !== undefined) return refused(locked)
  const change = changeOf('bound', vhost, request)
  if (source.outbound.has(bindingIdentity(change))) return unchanged()
  const unwritable =
    target.kind === 'queue'
      ? undefined
      : checkForwarding(context.topology.users, vhost, actor, target.name)
  return unwritable === undefined ? decided([change]) : refused(unwritable)
}

/** Removes a binding. As in RabbitMQ, it is no error if the binding or one of its ends does not exist. */
export function unbind(
  context: RegistryContext,
  vhost: VhostRecord,
  op: QueueBinding | ExchangeBinding,
  actor: Actor,
): Decision {
  const request = requestOf(op)
  const denied = checkBindingAccess(context.topology.users, vhost, request, actor)
  if (denied !== undefined) return refused(denied)
  const target = targetOf(vhost, request)
  const change = changeOf('unbound', vhost, request)
  const binding = vhost.exchanges.get(request.source)?.outbound.get(bindingIdentity(change))
  if (target === undefined || binding === undefined) return unchanged()
  const locked = target.kind === 'queue' ? checkExclusive(target, actor.owner) : undefined
  if (locked !== undefined) return refused(locked)
  const replaced = checkSameIds(op, binding.source, target)
  if (replaced !== undefined) return refused(replaced)
  return decided([change, ...exchangesLeftUnused([binding])])
}

function requestOf(op: QueueBinding | ExchangeBinding): BindingRequest {
  const { routingKey, arguments: args } = op
  if ('queue' in op) {
    const source = stripLineBreaks(op.exchange)
    const destination = stripLineBreaks(op.queue)
    return { source, kind: 'queue', destination, routingKey, arguments: args }
  }
  const source = stripLineBreaks(op.source)
  const destination = stripLineBreaks(op.destination)
  return { source, kind: 'exchange', destination, routingKey, arguments: args }
}

/**
 * Checks whether the user may write to the destination, read from the source, and read the topic. The
 * order is that of RabbitMQ, so that clients get the same error.
 */
export function checkBindingAccess(
  users: UserDirectory,
  vhost: VhostRecord,
  { source, kind, destination, routingKey }: BindingEnds,
  actor: Principal,
): Refusal | undefined {
  if (kind === 'queue' && destination.startsWith(DIRECT_REPLY_TO)) {
    return channelRefusal(
      'reservedName',
      'ACCESS_REFUSED',
      'cannot bind or unbind to a volatile (direct reply-to) queue',
    )
  }
  const denied = checkAccess(users, actor, vhost.name, kind, destination, 'write')
  if (denied !== undefined) return denied
  if (source === '' || (kind === 'exchange' && destination === '')) return defaultExchangeRefusal()
  // No routing key matches such a binding: it gets only what its own MQTT session publishes. Clients of other protocols
  // could name the queues of any session.
  if (actor.clientId !== undefined && isPacketIdBinding(destination, routingKey ?? ''))
    return undefined
  const unreadable = checkAccess(users, actor, vhost.name, 'exchange', source, 'read')
  if (unreadable !== undefined) return unreadable
  if (!isTopic(vhost.exchanges.get(source))) return undefined
  if (routingKey !== undefined)
    return checkTopicAccess(users, actor, vhost.name, source, routingKey, 'read')
  return hasTopicPermissions(users, actor, vhost.name, source, 'read')
    ? channelRefusal('access', 'ACCESS_REFUSED', 'a user with topic permissions has to name a key')
    : undefined
}

function isTopic(exchange: ExchangeRecord | undefined): boolean {
  return exchange?.type === 'topic'
}

function targetOf(vhost: VhostRecord, request: BindingRequest): RouteTarget | undefined {
  return request.kind === 'queue'
    ? vhost.queues.get(request.destination)
    : vhost.exchanges.get(request.destination)
}

function noTarget(vhost: VhostRecord, request: BindingRequest): Refusal {
  return request.kind === 'queue'
    ? noQueue(request.destination, vhost.name)
    : noExchange(request.destination, vhost.name)
}

function changeOf(
  change: 'bound' | 'unbound',
  vhost: VhostRecord,
  request: BindingRequest,
): BindingChange {
  return {
    change,
    vhost: vhost.id,
    source: request.source,
    destinationKind: request.kind,
    destination: request.destination,
    routingKey: request.routingKey,
    arguments: request.arguments,
  }
}

/**
 * Checks whether a user may have messages passed on to an exchange, if that is a topic exchange. Without `key`, they keep
 * their own keys.
 */
export function checkForwarding(
  users: UserDirectory,
  vhost: VhostRecord,
  actor: Principal,
  exchange: string,
  key?: string,
): Refusal | undefined {
  if (!isTopic(vhost.exchanges.get(exchange))) return undefined
  return forwardedKeys(key)
    .map((each) => checkTopicAccess(users, actor, vhost.name, exchange, each, 'write'))
    .find((refusal) => refusal !== undefined)
}

/** A backend cannot be asked about all keys. So a key of one word and a key of two stand for them. */
export function forwardedKeys(key: string | undefined): readonly string[] {
  return key === undefined ? ['#', '#.#'] : [key]
}
