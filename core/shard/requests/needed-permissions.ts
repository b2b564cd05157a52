// The permissions that a request may need, so that a backend can be asked before it is carried out.
// This decides nothing: each request still checks its permissions, and one that is missing here is refused.

import type { AccessQuestion, ControlOp } from '../../../shared/bus/control.ts'
import { alteredArguments } from '../../../shared/bus/queue-alter.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { fieldOf, textOf } from '../../../shared/message/value.ts'
import { stripLineBreaks } from '../../../shared/topology/line-breaks.ts'
import { ACCESSES, permissionFor } from '../../../shared/topology/permissions.ts'
import type { VhostRecord } from '../../../shared/topology/records.ts'
import type { Access, Permission, ResourceKind } from '../../../shared/topology/rights.ts'
import { forwardedKeys } from '../../model/topology/binding-decisions.ts'
import { partitionsOf } from './stream-clients.ts'

export function neededPermissions(op: ControlOp, vhost: VhostRecord): Permission[] {
  switch (op.op) {
    case 'exchangeDeclare':
      return toDeclare(vhost, 'exchange', op.exchange, op, 'alternate-exchange')
    case 'queueDeclare':
      return toDeclare(vhost, 'queue', op.serverName ?? op.queue, op, 'x-dead-letter-exchange')
    case 'queueAlter': {
      const table = alteredArguments(vhost.queues.get(op.queue)?.arguments ?? [], op)
      const declared = { passive: false, arguments: table }
      return toDeclare(vhost, 'queue', op.queue, declared, 'x-dead-letter-exchange')
    }
    case 'exchangeDelete':
      return on('exchange', stripLineBreaks(op.exchange), 'configure')
    case 'queueDelete':
      return on('queue', stripLineBreaks(op.queue), 'configure')
    case 'exchangeBind':
      return [
        ...toBind(vhost, op.source, 'exchange', op.destination, op.routingKey),
        ...toForward(vhost, stripLineBreaks(op.destination), undefined),
      ]
    case 'exchangeUnbind':
      return toBind(vhost, op.source, 'exchange', op.destination, op.routingKey)
    case 'queueBind':
    case 'queueUnbind':
      return toBind(vhost, op.exchange, 'queue', op.queue, op.routingKey)
    case 'listBindings':
      return toBind(vhost, op.source, op.destinationKind, op.destination, op.routingKey)
    case 'get':
    case 'queuePurge':
      return on('queue', op.queue, 'read')
    case 'describeQueue':
      return on('queue', op.queue, ...ACCESSES)
    case 'checkTarget':
      return on('exchange', op.exchange, 'write')
    case 'checkAccess':
      return op.questions.flatMap((question) => toAnswer(vhost, question))
    // A backend was asked under the last leader, and messages follow before it could answer again.
    case 'consume':
      return op.resumed ? [] : on('queue', op.queue, 'read')
    case 'declarePublisher':
      return op.resumed ? [] : on('queue', op.stream, 'write')
    case 'streamSubscribe':
      return op.resumed ? [] : on('queue', op.stream, 'read')
    case 'publisherSequence':
      return on('queue', op.stream, 'read', 'write')
    case 'streamStoreOffset':
    case 'streamQueryOffset':
    case 'streamTracking':
    case 'streamStats':
      return on('queue', op.stream, 'read')
    case 'describeStreams':
      return op.streams.flatMap((name) => on('queue', name, 'read', 'write'))
    case 'superStream':
      return toListPartitions(vhost, op.name, op.routingKey)
    default:
      return []
  }
}

function on(kind: ResourceKind, name: string, ...accesses: readonly Access[]): Permission[] {
  return accesses.map((access) => permissionFor(kind, name, access))
}

/** `argument` names an exchange that messages are passed on to. */
function toDeclare(
  vhost: VhostRecord,
  kind: ResourceKind,
  written: string,
  op: { readonly passive: boolean; readonly arguments: FieldTable },
  argument: string,
): Permission[] {
  const name = stripLineBreaks(written)
  if (op.passive) return on(kind, name, ...ACCESSES)
  const next = textOf(fieldOf(op.arguments, argument))
  if (next === undefined) return on(kind, name, 'configure')
  const key =
    kind === 'queue' ? textOf(fieldOf(op.arguments, 'x-dead-letter-routing-key')) : undefined
  return [
    ...on(kind, name, 'configure', 'read'),
    ...on('exchange', next, 'write'),
    ...toForward(vhost, next, key),
  ]
}

function toForward(vhost: VhostRecord, exchange: string, key: string | undefined): Permission[] {
  return forwardedKeys(key).flatMap((each) => onTopic(vhost, exchange, 'write', each))
}

function toBind(
  vhost: VhostRecord,
  source: string,
  kind: ResourceKind,
  destination: string,
  key: string | undefined,
): Permission[] {
  const name = stripLineBreaks(source)
  const ends = [...on(kind, stripLineBreaks(destination), 'write'), ...on('exchange', name, 'read')]
  return key === undefined ? ends : [...ends, ...onTopic(vhost, name, 'read', key)]
}

function toListPartitions(vhost: VhostRecord, name: string, key: string | undefined): Permission[] {
  const accesses: Access[] = key === undefined ? ['read', 'write'] : ['write']
  const exchange = vhost.exchanges.get(name)
  const partitions = exchange === undefined ? [] : partitionsOf(exchange, key)
  return [
    ...on('exchange', name, ...accesses),
    ...partitions.flatMap((partition) => on('queue', partition.name, ...accesses)),
  ]
}

function onTopic(vhost: VhostRecord, name: string, access: Access, key: string): Permission[] {
  // An exchange that is not there yet may be a topic exchange whose declaration is on its way.
  const { type = 'topic' } = vhost.exchanges.get(name) ?? {}
  return type === 'topic' ? [{ kind: 'topic', name, access, key }] : []
}

function toAnswer(vhost: VhostRecord, question: AccessQuestion): Permission[] {
  if (question.kind === 'binding')
    return toBind(vhost, question.exchange, 'queue', question.queue, question.key)
  if (question.kind === 'every topic') return []
  if (question.kind !== 'topic') return on(question.kind, question.name, question.access)
  const { access, exchange, key } = question
  return [{ kind: 'topic', name: exchange, access, key }]
}
