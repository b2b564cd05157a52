// Every request of a gateway passes here. It is held back if its connection's permissions are with a
// directory or web service that has to be asked first.

import type { ControlOp } from '../../../shared/bus/control.ts'
import { stripLineBreaks } from '../../../shared/topology/line-breaks.ts'
import { permissionFor } from '../../../shared/topology/permissions.ts'
import type { Permission } from '../../../shared/topology/rights.ts'
import { generatedName, namePrefixOf } from '../../model/topology/names.ts'
import { closed } from '../../model/topology/refusals.ts'
import { senderOf } from '../dispatch/fan-out-scheduler.ts'
import type { GatewayEnd, ShardConnection } from '../state/connections.ts'
import { consumedQueues } from './connection-requests.ts'
import { neededPermissions } from './needed-permissions.ts'
import type { RequestParts } from './request-parts.ts'

export class PermissionGate {
  private readonly parts: RequestParts
  private readonly randomBytes: (size: number) => Uint8Array
  /** The connections whose close waits behind their backlog. */
  private readonly closing: WeakSet<ShardConnection> = new WeakSet()

  constructor(parts: RequestParts, randomBytes: (size: number) => Uint8Array) {
    this.parts = parts
    this.randomBytes = randomBytes
  }

  /** Calls `run` when it is the request's turn, and its permissions can be decided. */
  pass(end: GatewayEnd, request: number, given: ControlOp, run: (op: ControlOp) => void): void {
    const { backendQuestions, backlogs, state } = this.parts
    const connection = senderOf(end, given)
    if (connection !== undefined && given.op === 'recheckAccess')
      state.setGrant(connection, given.grant)
    if (connection?.rights?.answers === undefined)
      return backlogs.inOrder(end, request, given, () => run(given))
    // As in RabbitMQ, a new channel sees the permissions as they are now.
    if (given.op === 'openChannel') backendQuestions.forget(connection)
    if (given.op === 'closeConnection') this.closing.add(connection)
    const op = this.withQueueName(given)
    const needed = (): Permission[] =>
      op.op === 'recheckAccess' ? this.inUse(connection) : neededPermissions(op, connection.vhost)
    if (op.op !== 'recheckAccess' && needed().length === 0)
      return backlogs.inOrder(end, request, op, () => run(op))
    const attempt = (): boolean => {
      if (end.lost) return true
      if (this.closing.has(connection) && servesOnlyItsClient(op))
        state.refuse(end, request, closed('connection'))
      else if (backendQuestions.areAnswered(connection, needed())) run(op)
      else return false
      return true
    }
    backlogs.attemptInOrder(connection, op, attempt)
  }

  /** A backend can be asked about a server-named queue only if the name is known. */
  private withQueueName(op: ControlOp): ControlOp {
    if (op.op !== 'queueDeclare' || op.passive || stripLineBreaks(op.queue) !== '') return op
    return { serverName: generatedName(namePrefixOf(op.arguments), this.randomBytes), ...op }
  }

  /** The permissions on which the connection's consumers and stream publishers depend. */
  private inUse(connection: ShardConnection): Permission[] {
    const { state, streamClients } = this.parts
    const channels = [...connection.channels]
    const consumed = consumedQueues(state, connection).map(({ name }) => name)
    const written = channels.flatMap(({ publisher }) => publisher?.stream.name ?? [])
    return [
      ...[...consumed, ...streamClients.readBy(connection)].map((name) =>
        permissionFor('queue', name, 'read'),
      ),
      ...written.map((name) => permissionFor('queue', name, 'write')),
    ]
  }
}

/**
 * Whether a request is of no use once its client has gone. Changes still are: a client need not wait for their
 * answers, and its last messages may depend on them.
 */
function servesOnlyItsClient(op: ControlOp): boolean {
  return 'passive' in op ? op.passive : reads.has(op.op)
}

const reads: ReadonlySet<ControlOp['op']> = new Set([
  'checkAccess',
  'checkTarget',
  'describeQueue',
  'describeStreams',
  'get',
  'listBindings',
  'publisherSequence',
  'streamQueryOffset',
  'streamStats',
  'streamTracking',
  'superStream',
])
