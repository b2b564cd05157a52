// Exchanges, queues and bindings that an operator declares or deletes: no connection asks for them, so no
// permissions are needed.

import type { Declaration } from '../../../shared/definitions/declared-topology.ts'
import { nodeUser } from '../../../shared/topology/permissions.ts'
import type { Topology } from '../../../shared/topology/topology.ts'
import { bindingIdentity } from '../../../shared/topology/topology.ts'
import type { QueueStats } from './decision.ts'
import type { Actor, DeclarationCommandName, DeclareOp } from './registry-op.ts'

/** What the registry is to decide. */
export interface OperatorRequest {
  readonly op: DeclareOp
  readonly actor: Actor
}

/** Operators delete queues whatever is in them. */
export const noStats: QueueStats = { messages: 0, consumers: 0 }

export type RequestFor = (topology: Topology, item: Declaration) => OperatorRequest | undefined

/** What each command makes of one of its items; undefined: nothing. */
export const requestsFor: Readonly<Record<DeclarationCommandName, RequestFor>> = {
  declareMissing: declareIfMissing,
  alterDeclared: alterAsDeclared,
  deleteDeclared: deleteIfThere,
}

/** What declares it; undefined where it is there, even if it is declared otherwise. */
export function declareIfMissing(
  topology: Topology,
  declaration: Declaration,
): OperatorRequest | undefined {
  if (isThere(topology, declaration)) return undefined
  if ('exchange' in declaration) {
    const {
      vhost,
      name,
      type,
      durable,
      autoDelete,
      internal,
      arguments: table,
    } = declaration.exchange
    return request(vhost, {
      op: 'exchangeDeclare',
      exchange: name,
      passive: false,
      ...{ type, durable, autoDelete, internal, arguments: table },
    })
  }
  if ('queue' in declaration) {
    const { vhost, name, durable, autoDelete, arguments: table } = declaration.queue
    return request(vhost, {
      op: 'queueDeclare',
      queue: name,
      passive: false,
      exclusive: false,
      ...{ durable, autoDelete, arguments: table },
    })
  }
  return bindingRequest(declaration, 'queueBind', 'exchangeBind')
}

function alterAsDeclared(_: Topology, declaration: Declaration): OperatorRequest | undefined {
  if (!('queue' in declaration)) return undefined
  const { vhost, name, arguments: table } = declaration.queue
  return request(vhost, { op: 'queueAlter', queue: name, arguments: table, replaces: true })
}

/** What deletes it, with its messages; undefined where it is not there, or another one has its name by now. */
export function deleteIfThere(
  topology: Topology,
  declaration: Declaration,
): OperatorRequest | undefined {
  if (!isThere(topology, declaration)) return undefined
  if ('exchange' in declaration) {
    const { vhost, name } = declaration.exchange
    return request(vhost, { op: 'exchangeDelete', exchange: name, ifUnused: false })
  }
  if ('queue' in declaration) {
    const { vhost, name } = declaration.queue
    return request(vhost, { op: 'queueDelete', queue: name, ifUnused: false, ifEmpty: false })
  }
  return bindingRequest(declaration, 'queueUnbind', 'exchangeUnbind')
}

function isThere(topology: Topology, declaration: Declaration): boolean {
  if ('exchange' in declaration) {
    const { id, vhost, name } = declaration.exchange
    return isMeant(topology.vhosts.get(vhost)?.exchanges.get(name), id)
  }
  if ('queue' in declaration) {
    const { id, vhost, name } = declaration.queue
    return isMeant(topology.vhosts.get(vhost)?.queues.get(name), id)
  }
  const { vhost, source } = declaration.binding
  const exchange = topology.vhosts.get(vhost)?.exchanges.get(source)
  return exchange?.outbound.has(bindingIdentity(declaration.binding)) === true
}

function isMeant(found: { readonly id: number } | undefined, id: number | undefined): boolean {
  return found !== undefined && (id ?? found.id) === found.id
}

function bindingRequest(
  { binding }: Extract<Declaration, { readonly binding: unknown }>,
  forQueue: 'queueBind' | 'queueUnbind',
  forExchange: 'exchangeBind' | 'exchangeUnbind',
): OperatorRequest {
  const { vhost, source, destinationKind, destination, routingKey } = binding
  const key = { routingKey, arguments: binding.arguments }
  return destinationKind === 'queue'
    ? request(vhost, { op: forQueue, queue: destination, exchange: source, ...key })
    : request(vhost, { op: forExchange, destination, source, ...key })
}

function request(vhost: string, op: DeclareOp): OperatorRequest {
  return { op, actor: { user: nodeUser, vhost, owner: '' } }
}
