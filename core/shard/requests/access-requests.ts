// Answers gateways that ask what the user of a connection may do.

import type {
  AccessQuestion,
  ControlOp,
  RequestId,
  TopicPublish,
  WrittenRow,
} from '../../../shared/bus/control.ts'
import type { Answer } from '../../../shared/bus/replies.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { channelRefusal } from '../../../shared/errors.ts'
import { stripLineBreaks } from '../../../shared/topology/line-breaks.ts'
import { passwordsOf } from '../../../shared/topology/passwords.ts'
import {
  checkAccess,
  checkTopicAccess,
  hasTopicPermissions,
} from '../../../shared/topology/permissions.ts'
import { checkBindingAccess } from '../../model/topology/binding-decisions.ts'
import { closed, noExchange, noSuch } from '../../model/topology/refusals.ts'
import type { GatewayEnd, ShardConnection } from '../state/connections.ts'
import type { ShardState } from '../state/shard-state.ts'

type Op<K extends ControlOp['op']> = Extract<ControlOp, { op: K }>

export function answerAccess(
  state: ShardState,
  end: GatewayEnd,
  request: RequestId<'checkAccess'>,
  op: Op<'checkAccess'>,
): void {
  const connection = end.connections[op.connection]
  if (connection === undefined) return state.refuse(end, request, closed('connection'))
  const refused = op.questions.map((question) => judge(state, connection, question) ?? null)
  state.reply(end, request, { refused })
}

export function findUser({ topology }: ShardState, name: string): Answer<'findUser'> {
  const user = topology.users.get(name)
  return user === undefined
    ? { error: noSuch('user', name) }
    : { incarnation: user.incarnation, tags: user.tags, passwords: passwordsOf(user) }
}

export function permittedRows(state: ShardState, rows: readonly WrittenRow[]): WrittenRow[] {
  return rows.flatMap(([key, value, ifPermitted]): WrittenRow[] =>
    ifPermitted === undefined || isPermitted(state, ifPermitted) ? [[key, value]] : [],
  )
}

function isPermitted({ topology: { users } }: ShardState, publish: TopicPublish): boolean {
  const { clientId, exchange, key, user, vhost } = publish
  const refusal =
    checkAccess(users, { user }, vhost, 'exchange', exchange, 'write') ??
    checkTopicAccess(users, { user, clientId }, vhost, exchange, key, 'write')
  return refusal === undefined
}

function judge(
  state: ShardState,
  connection: ShardConnection,
  question: AccessQuestion,
): Refusal | undefined {
  const { users } = state.topology
  const { vhost } = connection
  const { kind } = question
  if (kind === 'every topic') {
    const limited = hasTopicPermissions(users, connection, vhost.name, question.exchange, 'write')
    return limited
      ? channelRefusal('access', 'ACCESS_REFUSED', 'topic permissions hold')
      : undefined
  }
  if (kind === 'binding') {
    const source = stripLineBreaks(question.exchange)
    const destination = stripLineBreaks(question.queue)
    const ends = { source, kind: 'queue', destination, routingKey: question.key } as const
    const refused = checkBindingAccess(users, vhost, ends, connection)
    return refused ?? (vhost.exchanges.has(source) ? undefined : noExchange(source, vhost.name))
  }
  if (kind !== 'topic') {
    const { access, name } = question
    const refused = checkAccess(users, connection, vhost.name, kind, name, access)
    if (refused !== undefined || kind === 'queue') return refused
    const there = vhost.exchanges.has(name)
    return there ? undefined : noExchange(name, vhost.name)
  }
  const { access, exchange, key } = question
  const refused = checkTopicAccess(users, connection, vhost.name, exchange, key, access)
  // MQTT asks this for each subscription that has no binding, and then keeps its filter in memory.
  return (
    refused ?? (access === 'read' ? state.allowance.charge(connection.user, question) : undefined)
  )
}
