// Passes a client's requests to declare, bind and delete on to the registry.

import type { ControlOp, RequestId } from '../../../shared/bus/control.ts'
import type { Answer } from '../../../shared/bus/replies.ts'
import { NodeColumn } from '../../../shared/statistics/columns.ts'
import { closed, noQueue } from '../../model/topology/refusals.ts'
import type { Actor, DeclareOp } from '../../model/topology/registry-op.ts'
import type { Declarations } from '../registry/declarations.ts'
import type { GatewayEnd, ShardConnection } from '../state/connections.ts'
import type { ShardRequests } from '../state/shard-requests.ts'
import { tellUnusualPlace } from './misdirected.ts'
import { isReplyName, replyTarget } from './reply-queues.ts'
import type { RequestParts } from './request-parts.ts'

export function declare(
  parts: RequestParts,
  peers: ShardRequests,
  declarations: Declarations | undefined,
  end: GatewayEnd,
  request: RequestId<DeclareOp['op']>,
  op: Extract<ControlOp, { op: DeclareOp['op'] }>,
): void {
  const { state } = parts
  const connection = end.connections[op.connection]
  if (connection === undefined || declarations === undefined)
    return state.refuse(end, request, closed('connection'))
  const reply = (answer: Answer<DeclareOp['op']>): void => state.reply(end, request, answer)
  if (op.op === 'queueDeclare' && isReplyName(op.queue))
    return declareReplyQueue(parts, peers, connection, op.queue, reply)
  const actor: Actor = {
    user: connection.user,
    rights: connection.rights,
    vhost: connection.vhost.name,
    vhostId: connection.vhost.id,
    owner: connection.owner,
    clientId: connection.clientId,
    onChange: () => state.audit?.onChange(end, request),
  }
  if (op.op !== 'queueDeclare') return declarations.run(op, actor, reply)
  state.counters.onNode(NodeColumn.queuesDeclared)
  declarations.run<'queueDeclare'>(op, actor, (answer) => {
    const queue = answer.error === undefined ? connection.vhost.queues.get(answer.queue) : undefined
    if (queue !== undefined) tellUnusualPlace(state, end, queue)
    reply(answer)
  })
}

/** Declaring a direct reply-to name creates nothing. It only checks whether that queue exists. */
function declareReplyQueue(
  { replies, state }: RequestParts,
  peers: ShardRequests,
  connection: ShardConnection,
  queue: string,
  done: (answer: Answer<'queueDeclare'>) => void,
): void {
  const finish = (isOpen: boolean): void =>
    done(
      isOpen
        ? { queue, messages: 0, consumers: 1 }
        : { error: noQueue(queue, connection.vhost.name) },
    )
  if (queue === replies.pseudoName) return finish(true)
  const shard = replyTarget(queue)?.shard
  const peer = shard === undefined ? undefined : state.peers[shard]
  if (peer === undefined) finish(replies.isOpen(queue))
  else peers.ask(peer, { peer: 'replyOpen', key: queue }, (reply) => finish(reply.open === true))
}
